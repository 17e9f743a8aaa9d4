"""A nightly copy equals its source after each run, or that run names the difference."""

import json
import random
import re
import shlex
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import psycopg
import pytest
from postgres_server import postgres
from psycopg.rows import dict_row
from pyarrow import dataset
from servers import TOKEN, always_up

import vgd_kernel as vgd
from vgd_kernel.cli.main import main
from vgd_kernel.services.client import Client

pytestmark = [pytest.mark.needs("postgresql"), pytest.mark.exhaustive]

TABLES = [
    "orders", "payments", "customers", "products", "prices", "refunds", "stock", "visits",
    "invoices", "shipments",
]  # fmt: skip
PARQUET = {"payments": {"partition_by": "site"}, "visits": {}}
MARKED = {"customers", "visits"}
MARK = "vgd_deleted_at"

EVENTS = {
    "rename": ("ALTER TABLE {} RENAME amount TO total", 'missing the column "amount"'),
    "new column": ("ALTER TABLE {} ADD currency text DEFAULT 'EUR'", 'new column "currency"'),
    "type": ("ALTER TABLE {} ALTER amount TYPE numeric(12, 1)", '"amount" has changed from'),
    "future": ("INSERT INTO {} VALUES (9999, 'a', 1, '2062-03-01 12:00Z')", "(id 9999: 2062-03-01"),
}
"""A change of the source, and what the run must say about it."""


class Site:
    """A shop's database, its copies in a warehouse and in Parquet, and the job between them."""

    def __init__(self, url, shop, tables):
        self.shop, self.tables = shop, tables
        self.rng, self.last_id = random.Random(7), 0
        shop.execute("CREATE SCHEMA warehouse")
        flow = vgd.Flow("copy")
        for table in tables:
            shop.execute(
                f"CREATE TABLE {table} (id integer PRIMARY KEY, site text, amount numeric(12, 2), "
                "updated_at timestamptz)"
            )
            rows = flow.sql(
                f"SELECT * FROM {table}", url=url, output="dataframe", exact_decimals=True,
                since="updated_at", lookback="1d", name=table,
            )  # fmt: skip
            options = {"keys": ["id"], "if_deleted": "mark" if table in MARKED else "remove"}
            if table in PARQUET:
                rows.write_table(f"{table}.parquet", **options, **PARQUET[table])
            else:
                rows.sql(table=f"warehouse.{table}", if_exists="upsert", url=url, **options)
        self.job = flow.schedule(None)

    def trade(self, day):
        """Insert, update and delete rows. On every third day, rows are only deleted."""
        noon = datetime(2026, 3, 1, 12, tzinfo=UTC) + timedelta(days=day)
        for table in self.tables:
            ids = [row["id"] for row in self.source(table) if row["id"] != 9999]
            deleted, moved = self.rng.sample(ids, 2) if ids else (0, 0)
            self.shop.execute(f"DELETE FROM {table} WHERE id = %s", [deleted])
            if day % 3 == 0:
                continue
            update = f"UPDATE {table} SET site = %s, updated_at = %s WHERE id = %s"
            self.shop.execute(update, [self.rng.choice("abc"), noon, moved])
            for age in range(3 if ids else 30):  # the first day brings the history
                self.last_id += 1
                amount = Decimal(self.rng.randrange(10**5)) / 100
                time = noon if ids else noon - timedelta(days=age)
                values = [self.last_id, self.rng.choice("abc"), amount, time]
                self.shop.execute(f"INSERT INTO {table} VALUES (%s, %s, %s, %s)", values)

    def source(self, table):
        return self.shop.execute(f"SELECT * FROM {table} ORDER BY id").fetchall()

    def copy(self, table):
        if table in PARQUET:
            files = dataset.dataset(f"{table}.parquet", partitioning="hive")
            rows = files.to_table().sort_by("id").to_pylist()
        else:
            rows = self.source(f"warehouse.{table}")
        return [row for row in rows if table not in MARKED or row.pop(MARK) is None]


@pytest.fixture
def start(tmp_path, monkeypatch):
    (folder := tmp_path / "flows").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("VGD_HTTP_PORT", "0")
    with ExitStack() as stack:
        url = stack.enter_context(postgres())
        shop = stack.enter_context(psycopg.connect(url, autocommit=True, row_factory=dict_row))
        shop.prepare_threshold = None  # the tables change
        server = stack.enter_context(always_up(folder))
        monkeypatch.setenv("VGD_SERVER_URL", server.api)
        monkeypatch.setenv("VGD_SERVER_TOKEN", TOKEN)
        client = stack.enter_context(Client(server.api, TOKEN))
        monkeypatch.setattr("vgd_kernel.notebook.server._connected", [client])
        yield lambda tables: Site(url, shop, tables)


def warnings_by_step(run):
    parts = re.split(r'(?:^| )"(\w+)": ', run.get("warning", ""))
    assert parts[0] == "", run["warning"]
    return dict(zip(parts[1::2], parts[2::2], strict=True))


@pytest.mark.parametrize(
    ("table_count", "day_count", "events"),
    [
        pytest.param(
            4, 4,
            {2: {"orders": "rename", "payments": "new column", "customers": "future"},
             3: {"products": "type"}},
            id="four tables",
        ),
        pytest.param(
            10, 14,
            {3: {"orders": "rename"}, 5: {"payments": "new column", "prices": "future"},
             6: {"stock": "new column"}, 8: {"refunds": "type", "invoices": "future"},
             10: {"customers": "rename", "visits": "type"}, 12: {"payments": "future"}},
            id="ten tables", marks=pytest.mark.long,
        ),
    ],
)  # fmt: skip
def test_each_copy_equals_its_source_or_the_run_names_the_difference(
    start, capsys, table_count, day_count, events
):
    site = start(TABLES[:table_count])

    def follow_advice(table, text):
        [command] = set(re.findall(r"`vgd (.*?)`", text))
        before = site.job.watermarks()
        capsys.readouterr()
        assert main([*shlex.split(command), "--json"]) == 0
        reset = json.loads(capsys.readouterr().out)
        assert reset["step"] == table
        assert site.job.watermarks() == [each for each in before if each != reset]

    for day in range(1, day_count + 1):
        # 1. The source changes, and the job runs.
        site.trade(day)
        today = dict(events.get(day, {}))
        for table, event in today.items():
            site.shop.execute(EVENTS[event][0].format(table))
        watermarks, run = site.job.watermarks(), site.job.run()

        # 2. A rename fails the run, until someone has adjusted the copy and reset the step.
        for table in [table for table, event in today.items() if event == "rename"]:
            assert EVENTS[today.pop(table)][1] in run["error"]
            assert site.job.watermarks() == watermarks
            site.shop.execute(f"ALTER TABLE warehouse.{table} DROP amount")
            follow_advice(table, run["error"])
            run = site.job.run()
        assert run["state"] == "succeeded", run["error"]

        # 3. Exactly the changed tables are named, and all others are equal.
        warnings = warnings_by_step(run)
        assert warnings.keys() == today.keys(), (day, warnings)
        for table in site.tables:
            if table in today:
                assert EVENTS[today[table]][1] in warnings[table]
            is_equal = site.copy(table) == site.source(table)
            assert is_equal == (today.get(table, "future") == "future"), (day, table)

        # 4. Someone follows each warning's advice. That of a future row is for a corrected one.
        for table in (table for table, event in today.items() if event != "future"):
            follow_advice(table, warnings[table])

    assert main(["job", "watermarks", site.job.id]) == 0
    assert re.search(r"orders +updated_at +2026-03-", capsys.readouterr().out)
    assert main(["job", "reset-watermarks", site.job.id, "odrers"]) == 2
    assert '"orders"' in capsys.readouterr().err
    site.job.reset_watermarks("orders")
    assert "orders" not in [each["step"] for each in site.job.watermarks()]
    assert main(["job", "reset-watermarks", site.job.id, "--all"]) == 0
    assert site.job.watermarks() == []
