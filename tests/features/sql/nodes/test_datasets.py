"""The tables and files that the sql node records in a job's run."""

import re
from contextlib import closing

import duckdb
import pandas as pd
import pytest
import sqlalchemy
from recorded_datasets import Record

from vgd_kernel import Flow
from vgd_kernel.features.sql import recorded_sql

pytestmark = pytest.mark.integration


class Recording:
    """Runs SQL in which ``@`` begins the names of this test's tables."""

    def __init__(self, desk, record):
        self.desk, self.record = desk, record

    def accesses(self, query="", payload=None, **config):
        config = {"setup": "", **config}
        config = {key: x.replace("@", self.desk.table) for key, x in config.items()}
        flow = Flow()
        flow.add("sql", id="node", **self.desk.entry(query, **config)) >> flow.add("debug")
        flow.add("inject") >> flow["node"]  # so that it does not start by itself
        flow.add("catch") >> flow.add("debug")
        return self.record.run(flow, node={"payload": payload})

    def short(self, dataset):
        return dataset.name.rpartition(".")[2].replace(self.desk.table, "@")

    def __call__(self, query="", payload=None, **config):
        accesses = self.accesses(query, payload, **config)
        assert not any(each.unknown for each in accesses), accesses
        return sorted(
            (x.mode or x.action, self.short(x.dataset), x.rows, x.is_changed) for x in accesses
        )


@pytest.fixture
def record(stack, monkeypatch):
    return Record(monkeypatch)


@pytest.fixture
def sql(desk, record):
    sql = Recording(desk, record)
    rows = [{"id": 1, "day": 1}, {"id": 2, "day": 1}, {"id": 3, "day": 2}]
    assert sql(payload=rows, table="@_orders") == [("append", "@_orders", 3, True)]
    return sql


def test_a_notebook_s_own_connection_gives_a_table_the_same_name(sql, desk, request):
    fixture = {"postgresql": "url", "mariadb": "mariadb_url"}.get(desk.engine)
    [written] = sql.accesses(payload=[{"id": 4, "day": 2}], table="@_orders")
    table, driver = f"{desk.table}_orders", {"url": "+psycopg", "mariadb_url": "+pymysql"}
    url = "sqlite:///plant.db"
    if fixture:
        url = re.sub(r"(\+\w+)?://", f"{driver[fixture]}://", request.getfixturevalue(fixture))
    if desk.engine == "duckdb":
        connection, url = duckdb.connect("plant.db"), ""
    else:
        pooled = sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool).raw_connection()
        pooled.detach()
        connection = pooled.dbapi_connection
    with closing(connection):
        for each in (url, "") if desk.engine == "postgresql" else (url,):
            query = f"SELECT * FROM {table} WHERE id = %(id)s"
            [read] = recorded_sql.accesses(connection, each, query)
            [write] = recorded_sql.accesses(connection, each, table=("", table), mode="replace")
            assert read.dataset == write.dataset == written.dataset


def test_a_query_reads_the_table_under_the_name_by_which_it_was_written(sql, desk, record):
    [written] = sql.accesses(payload=[{"id": 4, "day": 2}], table="@_orders")
    [read] = sql.accesses("SELECT * FROM @_orders WHERE day = 2")
    assert (read.action, read.dataset, read.rows) == ("read", written.dataset, 2)
    assert read.time > written.time
    name = record.name(read.dataset).replace(desk.table, "@")
    if desk.engine in ("sqlite", "duckdb"):
        schema = "main." if desk.engine == "duckdb" else ""
        assert name == f"{desk.engine}://plant.db/{schema}@_orders"
    else:
        place = desk.config["credentials"]["url"].rpartition("@")[2].partition("?")[0]
        is_mysql = desk.engine == "mariadb"
        expected = (
            f"mysql://{place}.@_orders" if is_mysql else f"postgres://{place}.public.@_orders"
        )
        assert name == expected


def test_each_kind_of_write_has_its_mode_and_rows(sql):
    assert sql("CREATE TABLE @_mart AS SELECT * FROM @_orders") == [
        ("read", "@_orders", None, True),
        ("replace", "@_mart", 3, True),
    ]
    refill = "DELETE FROM @_mart {0}; INSERT INTO @_mart SELECT * FROM @_orders WHERE day = 1"
    assert sql(refill.format(""))[1] == ("replace", "@_mart", 2, True)
    assert sql(refill.format("WHERE id = 1"))[1] == ("upsert", "@_mart", 2, True)
    assert sql("UPDATE @_mart SET day = 9 WHERE id = 1") == [("update", "@_mart", 1, True)]
    assert sql("DELETE FROM @_mart WHERE id = 7") == [("delete", "@_mart", 0, False)]
    assert sql("DROP TABLE @_mart") == [("drop", "@_mart", None, True)]


def test_an_append_of_no_rows_changes_nothing(sql):
    assert sql(payload=[], table="@_orders") == [("append", "@_orders", 0, False)]
    setup = "CREATE TABLE IF NOT EXISTS @_orders (id INTEGER, day INTEGER)"
    query = "INSERT INTO @_orders SELECT 5, 5 WHERE 1 = 0"
    assert [each[1:] for each in sql(query, setup=setup)] == [("@_orders", 0, False)]


def test_incoming_temporary_and_with_tables_are_no_datasets(sql):
    query = (
        "CREATE TEMPORARY TABLE scratch AS SELECT * FROM payload; "
        "WITH @_orders AS (SELECT * FROM scratch) SELECT * FROM @_orders"
    )
    assert sql(query, [{"id": 1}]) == []
    query = "WITH @_orders AS (SELECT * FROM {}@_orders) SELECT * FROM @_orders"
    qualified = query.format("main." if sql.desk.engine == "sqlite" else "")
    assert sql(qualified) == [("read", "@_orders", 3, True)]


def test_a_view_names_the_tables_behind_it_through_other_views(sql):
    sql("CREATE TABLE @_days (day INTEGER)")
    sql("CREATE VIEW @_joined AS SELECT id FROM @_orders o JOIN @_days d ON o.day = d.day")
    [created] = sql.accesses("CREATE VIEW @_outer AS SELECT * FROM @_joined")
    [read] = sql.accesses("SELECT * FROM @_outer")
    assert (created.action, read.action, read.dataset) == ("write", "read", created.dataset)
    assert sorted(map(sql.short, read.tables)) == ["@_days", "@_orders"]
    assert not read.unknown


def test_a_failed_transaction_records_only_its_committed_setup(sql):
    failing = "INSERT INTO @_orders VALUES (8, 8); SELECT nothing FROM @_orders"
    assert sql(failing) == []
    assert sql(failing, setup="DELETE FROM @_orders") == [("replace", "@_orders", 0, True)]


@pytest.mark.needs("postgresql")
@pytest.mark.parametrize("desk", ["postgresql"], indirect=True)
def test_procedures_and_functions_are_unknown_but_a_refresh_is_not(sql):
    sql("CREATE FUNCTION @_count() RETURNS bigint AS 'SELECT count(*) FROM @_orders' LANGUAGE sql")
    [access] = sql.accesses("SELECT @_count()")
    assert "_count() may use other tables" in access.unknown
    [access] = sql.accesses("DO $$ BEGIN DELETE FROM @_orders WHERE id = 3; END $$")
    assert (access.dataset.kind, "cannot analyze" in access.unknown) == ("other", True)
    sql("CREATE MATERIALIZED VIEW @_totals AS SELECT * FROM @_orders")
    assert sql("REFRESH MATERIALIZED VIEW @_totals") == [
        ("read", "@_orders", None, True),
        ("replace", "@_totals", 2, True),
    ]


@pytest.mark.needs("postgresql")
@pytest.mark.parametrize("desk", ["postgresql"], indirect=True)
def test_an_unqualified_name_follows_the_search_path(sql):
    sql("CREATE SCHEMA @_mart; CREATE TABLE @_mart.@_orders (id INTEGER)")
    [read] = sql.accesses("SELECT * FROM @_ORDERS", setup="SET search_path = @_mart, public")
    assert read.dataset.name.endswith(f"{sql.desk.table}_mart.{sql.desk.table}_orders")


@pytest.mark.parametrize("desk", ["sqlite", "duckdb"], indirect=True)
def test_a_database_in_memory_has_no_datasets(desk, record):
    assert Recording(desk, record)("CREATE TABLE t AS SELECT 1; SELECT * FROM t", file="") == []


@pytest.mark.parametrize("desk", ["sqlite", "duckdb"], indirect=True)
def test_sandboxed_sql_records_the_same_datasets(sql, desk, record):
    query = "DELETE FROM @_orders WHERE id = 1; INSERT INTO @_orders VALUES (1, 1), (4, 4)"
    flow = Flow()
    sandbox = flow.sandbox(write="plant.db", cpu_s=60, time_s=120)
    flow.add("inject") >> flow.add(
        "sql", id="node", **desk.entry(query, setup="", sandbox=sandbox.id)
    )
    [written] = record.run(flow, node={})
    assert (sql.short(written.dataset), written.mode, written.rows) == ("@_orders", "upsert", 2)


@pytest.mark.parametrize("desk", ["duckdb"], indirect=True)
def test_the_files_that_duckdb_reads_and_writes_are_datasets(sql, record):
    for name in ("a-1.csv", "a-2.csv", "b.csv"):
        pd.DataFrame({"id": [1]}).to_csv(name, index=False)
    query = "COPY (SELECT * FROM read_csv('a-*.csv') JOIN 'b.csv' USING (id)) TO 'out.parquet'"
    accesses = sql.accesses(query, file="")
    assert record.lines(accesses) == [
        ("read", "a-*.csv", None),
        ("read", "b.csv", None),
        ("replace", "out.parquet", None),
    ]
    assert sorted(len(each.files) for each in accesses) == [1, 1, 2]
    sql("CREATE VIEW @_file AS SELECT * FROM read_parquet('out.parquet')")
    [read] = sql.accesses("SELECT * FROM @_file")
    assert list(map(record.name, read.tables)) == ["out.parquet"]
    [access] = sql.accesses("SELECT * FROM read_csv(:name)", {"name": "b.csv"})
    assert "parameter" in access.unknown


@pytest.mark.parametrize("desk", ["sqlite", "duckdb"], indirect=True)
def test_a_table_of_an_attached_database_has_the_name_of_its_own_file(sql):
    [own] = sql.accesses("SELECT * FROM @_orders")
    [attached] = sql.accesses("SELECT * FROM p.@_orders", file="", setup="ATTACH 'plant.db' AS p")
    assert attached.dataset == own.dataset
