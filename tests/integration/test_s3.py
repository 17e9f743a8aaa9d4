"""Tables and reports on a real S3 server, and the manual's nightly copy from PostgreSQL."""

import asyncio
import gc
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import pandas as pd
import psycopg
import pytest
from job_nights import night  # noqa: F401 - a fixture
from page_checks import labeled_blocks
from postgres_server import postgres
from pyarrow import dataset
from s3_server import KEY_ID, SECRET, s3_server
from waiting import wait_until

import vgd_kernel
from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.sources import file_system
from vgd_kernel.model.errors import RunFailedError

pytestmark = pytest.mark.needs("seaweedfs")

SALES = pd.DataFrame({"id": [1, 2, 3], "shop": ["north", "a/b ü", "north"]})


@pytest.fixture(scope="module")
def s3():
    with s3_server() as server:
        yield server


@pytest.fixture
def sales(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    SALES.to_parquet("sales.parquet")
    return lambda: Flow().read_table("sales.parquet")


def read(s3, url):
    return Flow().read_table(url, **s3.arguments).output().sort_values("id")


def test_partitions_are_replaced_kept_and_appended_as_in_a_local_folder(s3, sales):
    url, fields = "s3://lake/sales/", {"partition_by": "shop", **s3.arguments}
    s3.files().pipe_file("lake/sales-old/shop=east/part-0.parquet", b"another table")
    sales().write_table(url, **fields).output()
    assert read(s3, url).to_dict("list") == SALES.to_dict("list")

    sales().filter_rows("id == 1").write_table(url, keep_partitions=True, **fields).output()
    assert list(read(s3, url)["id"]) == [1, 2]
    sales().filter_rows("id == 3").write_table(url, append=True, **fields).output()
    assert list(read(s3, url)["id"]) == [1, 2, 3]
    with pytest.raises(RunFailedError, match="remove_partitions=True"):
        sales().filter_rows("id == 3").write_table(url, **fields).output()
    assert list(read(s3, url)["id"]) == [1, 2, 3]
    sales().filter_rows("id == 3").write_table(url, remove_partitions=True, **fields).output()
    assert s3.files().find("lake/sales") == ["lake/sales/shop=north/part-0.parquet"]
    assert s3.files().exists("lake/sales-old/shop=east/part-0.parquet")


@pytest.mark.exhaustive
def test_a_report_replaces_its_own_sheets_and_no_others(s3, sales):
    url = "s3://lake/shops.xlsx"
    fields = {"workbook": url, "sheets_by": "shop", **s3.arguments}
    sales().report("Shops", **fields).output()
    sales().filter_rows("id == 1").report("Shops", **fields).output()
    sales().write_table(url, sheet="Notes", **s3.arguments).output()
    with pytest.raises(RunFailedError, match='would delete the sheet "Notes",'):
        sales().report("Shops", **fields).output()
    with s3.files().open("lake/shops.xlsx") as file, pd.ExcelFile(file, "openpyxl") as book:
        assert book.sheet_names == ["north", "Notes"]


@pytest.mark.exhaustive
def test_a_connection_that_is_collected_in_a_flow_s_loop_is_closed_in_its_own(s3):
    storage = {"endpoint_url": s3.endpoint, "key": KEY_ID, "secret": SECRET}
    systems = [file_system("s3://lake", "s3", Options(storage=storage))[0]]
    systems[0].ls("lake")
    (session,) = systems[0].s3._endpoint.http_session._sessions.values()

    async def tasks_after_collecting():
        systems.clear()
        gc.collect()
        return len(asyncio.all_tasks())

    gc.collect()  # the file systems of other tests
    assert asyncio.run(tasks_after_collecting()) == 1
    wait_until(lambda: session.closed, "the end of the session")


@pytest.mark.exhaustive
def test_a_file_is_updated_by_key_and_takes_no_partitions(s3, sales):
    url = "s3://lake/one.parquet"
    sales().write_table(url, keys=["id"], **s3.arguments).output()
    sales().filter_rows("id > 1").write_table(url, keys=["id"], **s3.arguments).output()
    assert list(read(s3, url)["id"]) == [1, 2, 3]
    with pytest.raises(RunFailedError, match="Partitions need a folder"):
        sales().write_table(url, partition_by="shop", **s3.arguments).output()


def test_a_report_goes_to_the_bucket(s3, sales):
    report = sales().report("Sales", path="s3://lake/reports/sales", **s3.arguments)
    page = report.output()
    assert s3.files().cat_file("lake/reports/sales.report.html").decode() == page
    assert [path.name for path in Path().glob("[!.]*")] == ["sales.parquet"]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "step",
    [
        lambda rows, **fields: Flow().read_table("s3://lake/a.csv", **fields),
        lambda rows, **fields: Flow().read_table("s3://lake/a/*.csv", **fields),
        lambda rows, **fields: rows.write_table("s3://lake/a.csv", **fields),
        lambda rows, **fields: rows.write_table("s3://lake/a", partition_by="shop", **fields),
        lambda rows, **fields: rows.report("A", path="s3://lake/a", **fields),
    ],
)
def test_only_a_refused_anonymous_request_names_own_keys(s3, sales, step):
    with pytest.raises(RunFailedError, match="own_keys=True"):
        step(sales(), endpoint=s3.endpoint).output()
    with pytest.raises(RunFailedError, match="Check the URL, the endpoint and the credentials"):
        step(sales(), **s3.arguments | {"s3_secret": "a-wrong-secret"}).output()


@pytest.mark.exhaustive
@pytest.mark.needs("postgresql")
def test_the_nightly_copy_of_the_manual_equals_its_source_after_each_of_ten_days(
    s3,
    night,  # noqa: F811 - the fixture
    monkeypatch,
):
    (example,) = labeled_blocks("databases-and-s3.md", "nightly copy")
    assert len(example.splitlines()) + 2 <= 8  # with the URL and the line that schedules it
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", KEY_ID)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)

    with postgres() as url, psycopg.connect(url, autocommit=True) as shop:
        variables = {"vgd": vgd_kernel, "shop": url}
        exec(
            example.replace("own_keys=True", f"own_keys=True, endpoint={s3.endpoint!r}"), variables
        )
        shop.execute(
            "CREATE TABLE orders (id integer PRIMARY KEY, day date, amount numeric(12, 2), "
            "items integer, note text, updated_at timestamptz, "
            "rate numeric DEFAULT 1, meta jsonb)"
        )

        def add(id, day, time, items=None, note=None):
            values = [id, date(2026, 3, day), id**3 + Decimal("0.10"), items, note, time]
            shop.execute("INSERT INTO orders VALUES (%s, %s, %s, %s, %s, %s)", values)

        def correct(id, change, time):
            shop.execute(f"UPDATE orders SET {change}, updated_at = %s WHERE id = %s", [time, id])

        for day in range(1, 11):
            noon = datetime(2026, 3, day, 12, tzinfo=UTC)
            if day not in (5, 9):
                add(day * 10, day, noon, items=day)
            if day not in (2, 5, 9):
                add(day * 10 + 1, day, noon, note="gift" if day > 3 else None)
            if day == 3:  # it was committed late, with a time below the watermark
                add(19, 1, noon - timedelta(days=2, hours=1))
            elif day == 4:
                correct(10, "amount = 99.99, items = NULL, rate = 2", noon)
                correct(30, """meta = '{"n": 1}'""", noon)
            elif day == 5:  # the day's only change
                shop.execute("DELETE FROM orders WHERE id = 41")
            elif day == 6:  # it leaves a partition that has other rows
                correct(11, "day = '2026-03-04', rate = 0.1", noon)
            elif day == 7:  # it leaves its partition empty, for a new one
                correct(20, "day = '2026-02-28'", noon)
            elif day == 8:
                correct(30, """rate = 12345.678, meta = '{"n": 2, "src": "app"}'""", noon)
            elif day == 9:  # the day's only change is late, too
                correct(80, "day = '2026-03-01'", noon - timedelta(days=2))
            elif day == 10:  # a whole partition
                shop.execute("DELETE FROM orders WHERE day = '2026-03-06'")

            night(variables["copy"])

            columns = "id, amount, items, note, updated_at, rate, meta, day::text"
            source = shop.execute(f"SELECT {columns} FROM orders ORDER BY id")
            copy = dataset.dataset("lake/orders", filesystem=s3.files(), partitioning="hive")
            rows = copy.to_table().sort_by("id").to_pylist()
            assert [tuple(row.values()) for row in rows] == source.fetchall(), f"day {day}"
        days = shop.execute("SELECT DISTINCT day FROM orders ORDER BY 1").fetchall()
    assert sorted(copy.files) == [f"lake/orders/day={day}/part-0.parquet" for (day,) in days]
    assert len(read(s3, "s3://lake/orders")) == len(rows)
