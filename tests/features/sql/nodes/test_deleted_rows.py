"""An upsert of increments removes or marks the rows that its source has deleted."""

import sqlite3
from contextlib import closing

import duckdb
import pandas as pd
import pytest
from job_nights import warned_night  # noqa: F401 - a fixture
from pyarrow import parquet
from recorded_datasets import Record
from sql_nodes import Desk

from vgd_kernel import Flow, col
from vgd_kernel.model.errors import NodeConfigError, RunFailedError
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError
from vgd_kernel.toolkit.runtime.datasets import read_accesses
from vgd_kernel.toolkit.runtime.watermarks import RunWatermarks

# ruff: noqa: F811 - warned_night is a fixture

ORDERS = "SELECT * FROM orders"
MARK = "vgd_deleted_at"


@pytest.fixture
def shop(warned_night):
    with closing(sqlite3.connect("shop.db", isolation_level=None)) as shop:
        shop.execute("CREATE TABLE orders (id INTEGER, site TEXT, version INTEGER)")
        shop.execute("INSERT INTO orders VALUES (1, 'a', 1), (2, 'a', 2), (3, 'b', 3), (4, 'c', 4)")
        yield shop


def orders(flow, query=ORDERS, **fields):
    return flow.sql(query, file="shop.db", since="version", id="orders", **fields)


class Table:
    """A copy in a database."""

    def __init__(self, desk):
        self.desk = desk
        desk.config["setup"] = ""

    def store(self, rows, keys=("id",), **fields):
        entry = self.desk.config | {"table": self.desk.table, "if_exists": "upsert"}
        rows >> rows.flow.add("sql", keys=list(keys), **entry, **fields)

    def read(self):
        with self.desk.stack:  # a sandbox would wait for DuckDB's file
            return self.desk.rows("SELECT * FROM @", output="dataframe")


class Files:
    """A copy in a Parquet file, or in a partitioned folder."""

    def __init__(self, **fields):
        self.fields = fields

    def store(self, rows, keys=("id",), **fields):
        rows.write_table("copy.parquet", keys=list(keys), **self.fields, **fields)

    def read(self):
        return parquet.read_table("copy.parquet").to_pandas()


def nightly(night, copy, source=orders, **fields):
    """Return a function that runs the job, and returns the live IDs and the warnings."""

    def run(**changes):
        copy.store(source(flow := Flow()), **fields | changes)
        _, warnings = night(flow)
        table = copy.read()
        live = table[table[MARK].isna()] if MARK in table else table
        return sorted(live["id"]), warnings

    return run


def check_removal(shop, run):
    assert run() == ([1, 2, 3, 4], [])
    shop.execute("DELETE FROM orders WHERE id IN (1, 4)")  # exactly half, and no row is new
    assert run() == ([2, 3], [])
    shop.execute("UPDATE orders SET id = 5, version = 5 WHERE id = 2")
    assert run() == ([3, 5], [])

    shop.execute("INSERT INTO orders VALUES (1, 'a', 1)")  # restored, with its old version
    ids, [warning] = run()
    assert (ids, "1 row from before its watermark" in warning) == ([3, 5], True)
    shop.execute("DELETE FROM orders WHERE id = 1")

    shop.execute("UPDATE orders SET id = id + 10, version = 6")
    with pytest.raises(RunFailedError, match=r"2 of the 2 rows.*allow_mass_deletion=True"):
        run()
    assert run(allow_mass_deletion=True) == ([13, 15], [])
    shop.execute("DELETE FROM orders")
    assert run(allow_mass_deletion=True) == ([], [])


def check_marks(shop, run, copy):
    assert run() == ([1, 2, 3, 4], [])
    assert MARK in copy.read()
    shop.execute("DELETE FROM orders WHERE id IN (1, 4)")
    assert run() == ([2, 3], [])
    marks = copy.read().set_index("id")[MARK]
    assert abs(pd.to_datetime(marks[1], utc=True) - pd.Timestamp.now("UTC")) < pd.Timedelta("1h")

    # One comes back as it was, and a new column arrives in the same run.
    shop.execute("ALTER TABLE orders ADD note TEXT")
    shop.execute("INSERT INTO orders VALUES (4, 'c', 0, NULL), (5, 'c', 5, 'new')")
    shop.execute("DELETE FROM orders WHERE id = 2")
    assert run()[0] == [3, 4, 5]
    assert copy.read().set_index("id")[MARK][1] == marks[1]
    assert len(copy.read()) == 5


FILES = [
    pytest.param({}, ["id"], id="file"),
    pytest.param({"partition_by": "site"}, ["id"], id="folder"),
    pytest.param({"partition_by": "site"}, ["site", "id"], id="key in the folders' names"),
]


@pytest.mark.exhaustive
@pytest.mark.parametrize("keys", [["id"], ["site", "ID"]])
def test_a_table_loses_the_deleted_rows(desk, shop, warned_night, keys):
    check_removal(shop, nightly(warned_night, Table(desk), if_deleted="remove", keys=keys))


@pytest.mark.exhaustive
def test_a_table_marks_the_deleted_rows(desk, shop, warned_night):
    copy = Table(desk)
    check_marks(shop, nightly(warned_night, copy, if_deleted="mark"), copy)


@pytest.mark.exhaustive
@pytest.mark.parametrize(("fields", "keys"), FILES)
def test_parquet_loses_the_deleted_rows(shop, warned_night, fields, keys):
    check_removal(shop, nightly(warned_night, Files(**fields), if_deleted="remove", keys=keys))


@pytest.mark.exhaustive
@pytest.mark.parametrize(("fields", "keys"), FILES)
def test_parquet_marks_the_deleted_rows(shop, warned_night, fields, keys):
    copy = Files(**fields)
    check_marks(shop, nightly(warned_night, copy, if_deleted="mark", keys=keys), copy)


@pytest.mark.exhaustive
@pytest.mark.parametrize("output", ["rows", "dataframe"])
def test_keys_of_all_types_match_their_stored_form(desk, warned_night, output):
    with duckdb.connect("shop.duckdb") as source:
        source.execute(
            "CREATE TABLE orders AS SELECT range AS id, uuid() AS guid, '00' || range AS code, "
            "DATE '2026-03-01' + range::INT AS day, (range / 10)::DECIMAL(9, 2) AS price, "
            "TIMESTAMPTZ '2026-03-01 08:00:00.25+01' + to_hours(range) AS sold FROM range(4)"
        )
    keys = ["guid", "code", "day", "price", "sold"]

    def copy_all():
        flow = Flow()
        rows = flow.sql(ORDERS, engine="duckdb", file="shop.duckdb", since="id", output=output)
        for copy in (table, files):
            copy.store(rows, keys, if_deleted="remove")
        warned_night(flow)
        return [sorted(copy.read()["id"]) for copy in (table, files)]

    table, files = Table(desk), Files(partition_by="day")
    assert copy_all() == [[0, 1, 2, 3]] * 2
    with duckdb.connect("shop.duckdb") as source:
        source.execute("DELETE FROM orders WHERE id = 1")
    assert copy_all() == [[0, 2, 3]] * 2


@pytest.mark.integration
@pytest.mark.parametrize("engine", ["sqlite", "duckdb", ""])
def test_a_sandboxed_flow_marks_the_deleted_rows(stack, shop, warned_night, engine):
    copy = Table(Desk(stack, engine=engine, file="copy.db")) if engine else Files()

    def source(flow):
        flow.add("sandbox", read="shop.db", write="copy.db, copy.parquet", cpu_s=60, time_s=120)
        return orders(flow)

    check_marks(shop, nightly(warned_night, copy, source, if_deleted="mark"), copy)


@pytest.mark.exhaustive
def test_the_keys_are_read_from_before_the_start_value(shop, warned_night):
    assert nightly(warned_night, Files())() == ([1, 2, 3, 4], [])
    shop.execute("DELETE FROM orders WHERE id = 2")
    run = nightly(warned_night, Files(), lambda x: orders(x, since_start="4"), if_deleted="remove")
    assert run() == ([1, 3, 4], [])


def test_nothing_is_written_if_the_keys_cannot_be_read(shop, warned_night):
    nightly(warned_night, Files())()
    shop.execute("UPDATE orders SET id = 5, version = 5 WHERE id = 1")
    run = nightly(warned_night, Files(), lambda x: orders(x, max_rows=3), if_deleted="remove")
    with pytest.raises(RunFailedError, match=r'more than 3 rows.*set if_deleted="keep"'):
        run()
    assert sorted(Files().read()["id"]) == [1, 2, 3, 4]


def by_site(flow):
    flow["tab"].configure(parameters={"SKIPPED": "none"})
    values = flow.inject({}).python("return {'payload': {'skipped': env.get('SKIPPED')}}")
    query = f"{ORDERS} WHERE site <> :skipped"
    return values.sql(query, file="shop.db", since="version", id="orders")


def test_a_run_of_a_job_with_overridden_parameters_removes_nothing(shop, warned_night):
    run = nightly(warned_night, Files(), if_deleted="remove")
    run()
    shop.execute("DELETE FROM orders WHERE id = 1")
    warned_night.log.add(RunWatermarks(overrides="other"))
    assert run() == ([1, 2, 3, 4], [])
    assert run() == ([2, 3, 4], [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("skipped", "ids"), [("none", [2, 3, 4]), ("c", [1, 2, 3, 4])])
def test_outside_a_job_only_the_defaults_remove_rows(shop, monkeypatch, skipped, ids):
    monkeypatch.delenv("VGD_WATERMARKS")
    Files().store(by_site(flow := Flow()), if_deleted="remove")
    flow.run(wait=True)
    shop.execute("DELETE FROM orders WHERE id = 1")
    flow.run(wait=True, parameters={"SKIPPED": skipped})
    assert sorted(Files().read()["id"]) == ids


def test_a_filter_may_come_between_but_keys_must_not_change(shop, warned_night):
    def filtered(flow):
        return orders(flow).filter_rows(col("site") != "c")

    run = nightly(warned_night, Files(), filtered, if_deleted="remove")
    run()
    shop.execute("DELETE FROM orders WHERE id = 1")
    assert run() == ([2, 3], [])

    def shifted(flow):
        return orders(flow).add_column(id=col("id") + 100)

    shop.execute("UPDATE orders SET version = 5 WHERE id = 2")
    with pytest.raises(RunFailedError, match="does not have the incoming key 102"):
        nightly(warned_night, Files(), shifted, if_deleted="remove")()


@pytest.mark.parametrize(
    "write",
    [
        lambda x: x.sql(table="t", file="a.db", if_exists="append", if_deleted="remove"),
        lambda x: x.sql(table="t", if_exists="upsert", keys=["id"], allow_mass_deletion=True),
        lambda x: x.write_table("t.parquet", if_deleted="mark"),
        lambda x: x.write_table("t.parquet", keys=["id"], allow_mass_deletion=True),
    ],
)
def test_an_option_without_effect_is_refused(write):
    with pytest.raises((NodeArgumentError, NodeConfigError), match=r"has no effect|found by key"):
        write(orders(Flow()))


def test_the_check_refuses_a_copy_without_a_watermark():
    flow = Flow()
    Files().store(flow.sql(ORDERS, file="shop.db"), if_deleted="remove")
    [problem] = [each for each in flow.check() if each.field == "ifDeleted"]
    assert problem.severity == "error"


def check_recorded_deletion(shop, run, record):
    def is_changed():
        record.file.unlink(missing_ok=True)
        run()
        [written] = [each for each in read_accesses(record.file) if each.action == "write"]
        return written.is_changed

    assert (is_changed(), is_changed()) == (True, False)
    shop.execute("DELETE FROM orders WHERE id = 1")
    assert (is_changed(), is_changed()) == (True, False)


@pytest.mark.exhaustive
@pytest.mark.parametrize("action", ["remove", "mark"])
def test_a_run_that_only_deletes_has_changed_its_table(
    desk, shop, warned_night, monkeypatch, action
):
    run = nightly(warned_night, Table(desk), if_deleted=action)
    check_recorded_deletion(shop, run, Record(monkeypatch))


@pytest.mark.exhaustive
@pytest.mark.parametrize("action", ["remove", "mark"])
@pytest.mark.parametrize("fields", [{}, {"partition_by": "site"}])
def test_a_run_that_only_deletes_has_changed_its_files(
    shop, warned_night, monkeypatch, fields, action
):
    run = nightly(warned_night, Files(**fields), if_deleted=action)
    check_recorded_deletion(shop, run, Record(monkeypatch))
