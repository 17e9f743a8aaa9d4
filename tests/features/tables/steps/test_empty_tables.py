"""A table without rows keeps its columns and types, and an empty list does not fail a run."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow, col

pytestmark = [pytest.mark.usefixtures("in_empty_folder"), pytest.mark.exhaustive]

SALES = pd.DataFrame(
    {
        "id": [1, 2, 3],
        "region": ["north", "south", "north"],
        "units": [3, 5, 7],
        "price": [1.5, 2.5, 3.25],
        "day": pd.to_datetime(["2026-01-01", "2026-01-02", "2026-02-03"]),
        "paid": [True, False, True],
    }
)
SETUP = "CREATE TABLE IF NOT EXISTS t (id INTEGER, region TEXT)"


def regions(flow):
    return flow.add(pd.DataFrame({"region": ["north", "south"], "head": ["Ada", "Bo"]}))


def query(sql, engine):
    return lambda rows: rows.sql(sql, engine=engine, output="dataframe")


def written(suffix):
    return lambda rows: rows.write_table(f"out.{suffix}").read_table(f"out.{suffix}")


STEPS = {
    "filter": lambda rows: rows.filter_rows("paid and units > 1"),
    "add column": lambda rows: rows.add_column(total=col("units") * col("price")),
    "group": lambda rows: rows.group_rows("region", units=col("units").sum(), n=col.count()),
    "join": lambda rows: rows.join_tables(regions(rows.flow), on="region").add_column(
        twice=col("units") * 2
    ),
    "append": lambda rows: rows.flow.gather(rows, rows.sort_rows("id")).append_tables(),
    "sort": lambda rows: rows.sort_rows(col("units").desc()),
    "unique": lambda rows: rows.unique_rows("region"),
    "select": lambda rows: rows.select_columns("day", "id", renames={"id": "key"}),
    "unpivot": lambda rows: rows.pivot_table(action="unpivot", rows=["id"], columns=["price"]),
    "clean": lambda rows: rows.clean_table(["trim", {"action": "mean", "columns": ["price"]}]),
    "date": lambda rows: rows.dates_and_text("day", action="part", part="year", to="year"),
    "text": lambda rows: rows.dates_and_text("region", action="upper"),
    "window": lambda rows: rows.window("running sum", "units", by="region", order="day"),
    "resample": lambda rows: rows.resample("day", "month", price=col("price").mean()),
    "check": lambda rows: rows.check_table([{"test": "has columns", "columns": ["id"]}]),
    "pipe": lambda rows: rows.pipe(lambda df: df.assign(twice=df["units"] * 2)),
    "sqlite": query("SELECT id, price FROM payload WHERE units > 1", "sqlite"),
    "duckdb": query("SELECT id, price * 2 AS p FROM payload WHERE year(day) > 2000", "duckdb"),
    "parquet": written("parquet"),
    "feather": written("feather"),
}
"""The steps whose columns and types do not depend on the values."""

OTHER_STEPS = {
    "pivot": lambda rows: rows.pivot_table(rows=["day"], column="region", values="units"),
    "dataframe": lambda rows: rows.dataframe(columns="id, units", types="units: float"),
    "anomaly": lambda rows: rows.anomaly(column="units", time_column="day"),
    "plot": lambda rows: rows.plot("bar", x="region", y="units").report("Chart"),
    "automatic plot": lambda rows: rows.plot(),
    "report": lambda rows: rows.report("Rows"),
    "partitions": lambda rows: rows.write_table("parts", format="parquet", partition_by=["region"]),
    **{
        suffix: lambda rows, suffix=suffix: rows.write_table(f"out.{suffix}")
        for suffix in ("csv", "xlsx", "json", "jsonl", "db")
    },
}

SOURCES = {
    "rows": lambda flow: flow.read_table("sales.parquet"),
    "no match": lambda flow: flow.read_table("sales.parquet").filter_rows("id > 9"),
    "empty query": lambda flow: query("FROM 'sales.parquet' WHERE id > 9", "duckdb")(
        flow.inject(once=True)
    ),
    "header": lambda flow: flow.read_table("header.csv"),
    "empty rows": lambda flow: flow.inject(once=True).sql(
        "FROM 'sales.parquet' WHERE id > 9", engine="duckdb"
    ),
    "empty list": lambda flow: flow.inject([], once=True),
    "named list": lambda flow: flow.inject([], once=True).select_columns(*SALES),
}


def payloads(*nodes):
    """Run the flow, which must not fail, and return the payload that each node sends."""
    debugs = [node.debug() for node in nodes]
    with nodes[0].flow.run() as run:
        run.wait(60)
        assert [str(failure) for failure in run.verdict().failures] == []
        return [run.messages(debug)[0]["payload"] for debug in debugs]


def results(source, steps):
    SALES.to_parquet("sales.parquet")
    SALES[:0].to_csv("header.csv", index=False)
    rows = SOURCES[source](Flow("f"))
    return dict(zip(steps, payloads(*(step(rows) for step in steps.values())), strict=True))


def types_of(tables):
    return {step: list(table.dtypes.astype(str).items()) for step, table in tables.items()}


def empty_list():
    return Flow("f").inject([], once=True)


def stored(sql, file="w.db"):
    with closing(sqlite3.connect(file)) as database, database:
        return database.execute(sql).fetchall()


@pytest.mark.integration
@pytest.mark.parametrize("source", ["no match", "empty query"])
def test_steps_give_the_same_columns_and_types_without_rows(source):
    expected, tables = results("rows", STEPS), results(source, STEPS)
    assert types_of(tables) == types_of(expected)
    assert all(table.empty for table in tables.values())


@pytest.mark.long
@pytest.mark.integration
@pytest.mark.parametrize("source", ["header", "empty rows", "named list"])
def test_steps_give_the_same_columns_if_the_source_has_no_types(source):
    expected, tables = results("rows", STEPS), results(source, STEPS)
    for step, table in tables.items():
        assert (step, list(table), len(table)) == (step, list(expected[step]), 0)


@pytest.mark.long
@pytest.mark.integration
@pytest.mark.parametrize("source", SOURCES)
def test_no_step_fails_without_rows(source):
    steps = STEPS | OTHER_STEPS if source == "empty list" else OTHER_STEPS
    assert results(source, steps).keys() == steps.keys()


def test_select_columns_names_the_columns_of_an_empty_list():
    rows = empty_list().select_columns("id", "title", renames={"title": "name"})
    checked = rows.check_table([{"test": "exact columns", "columns": ["id", "name"]}])
    table, page = payloads(checked.write_table("rows.csv"), checked.report("Rows"))
    assert (list(table), len(table)) == (["id", "name"], 0)
    assert Path("rows.csv").read_text().splitlines() == ["id,name"]
    assert ">name</th>" in page


def test_an_empty_list_still_fails_a_row_count():
    checked = empty_list().check_table([{"test": "row count", "min": "1"}])
    with pytest.raises(AssertionError, match="row count is 0"):
        payloads(checked)


@pytest.mark.parametrize("step", [STEPS["sort"], OTHER_STEPS["plot"]], ids=["sort", "plot"])
def test_a_misspelled_column_is_an_error_without_rows_too(step):
    with pytest.raises(AssertionError, match='no column "units"'):
        payloads(step(Flow("f").add(SALES[["id", "region"]][:0])))


def test_a_function_that_needs_types_does_not_fail_on_an_empty_list():
    rows = empty_list().select_columns("day").pipe(lambda df: df.assign(year=df["day"].dt.year))
    [table] = payloads(rows.select_columns("year"))
    assert (list(table), len(table)) == (["year"], 0)


@pytest.mark.long
@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
@pytest.mark.parametrize(
    ("sql", "remaining"),
    [
        ("INSERT INTO t SELECT * FROM payload", 1),
        ("INSERT INTO t SELECT *, 'east' FROM payload", 1),
        ("INSERT INTO t (id) SELECT * FROM payload WHERE id > 0", 1),
        ('INSERT INTO t SELECT "order id" + 1, upper(area) FROM payload', 1),
        ("INSERT INTO t SELECT p.id, region FROM payload AS p JOIN t ON t.id = p.id", 1),
        ("INSERT INTO t SELECT id, area FROM payload JOIN t USING (id)", 1),
        ("INSERT INTO t SELECT count(*), 'none' FROM payload", 2),
        ("DELETE FROM t; INSERT INTO t SELECT * FROM payload", 0),
        ("DELETE FROM t WHERE region IN (SELECT area FROM payload)", 1),
        ("DELETE FROM t WHERE id NOT IN (SELECT id FROM payload)", 0),
        ("SELECT upper(area) AS k, count(*) n FROM payload GROUP BY k HAVING n > 1", 1),
    ],
)
def test_sql_runs_on_an_empty_list(sql, remaining, engine):
    setup = f"{SETUP}; INSERT INTO t VALUES (1, 'north')"
    step = empty_list().sql(f"{sql}; SELECT count(*) AS n FROM t", engine=engine, setup=setup)
    assert payloads(step) == [[{"n": remaining}]]


@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
@pytest.mark.parametrize("output", ["rows", "dataframe", "arrow"])
def test_all_columns_of_an_empty_list_are_an_empty_list(engine, output):
    selected = empty_list().sql("SELECT * FROM payload WHERE id > 1", engine=engine, output=output)
    [table] = payloads(selected.sort_rows("region"))
    assert table.shape == (0, 0)


@pytest.mark.parametrize(
    "store",
    [
        lambda rows: rows.sql(table="t", file="w.db", if_exists="replace"),
        lambda rows: rows.write_table("w.db", sheet="t"),
    ],
    ids=["sql", "write table"],
)
def test_replacing_with_an_empty_list_removes_the_rows_and_keeps_the_columns(store):
    payloads(store(Flow("f").add(SALES[["id", "region"]])))
    payloads(store(empty_list()))
    assert stored("SELECT count(id), count(region) FROM t") == [(0, 0)]


@pytest.mark.parametrize(
    "store",
    [
        lambda rows: rows.sql(table="t", file="w.db"),
        lambda rows: rows.write_table("w.db", sheet="t", append=True),
    ],
    ids=["sql", "write table"],
)
def test_an_empty_first_day_does_not_decide_the_stored_types(store):
    payloads(store(empty_list().select_columns("id")))
    payloads(store(Flow("f").add(SALES[["id"]])))
    assert stored("SELECT DISTINCT typeof(id) FROM t") == [("integer",)]


@pytest.mark.long
@pytest.mark.parametrize("suffix", ["csv", "parquet", "feather", "xlsx", "jsonl"])
@pytest.mark.parametrize("columns", [(), ("id", "price")], ids=["blank", "named"])
def test_rows_are_appended_between_empty_days(columns, suffix):
    for rows in (empty_list(), Flow("f").add(SALES[["id", "price"]]), empty_list()):
        payloads(rows.select_columns(*columns).write_table(f"out.{suffix}", append=True))
    [table] = payloads(Flow("f").read_table(f"out.{suffix}"))
    assert table.to_dict("list") == SALES[["id", "price"]].to_dict("list")


def test_the_empty_result_of_an_insert_does_not_replace_a_table():
    loaded = Flow("f").add(SALES[["id"]]).sql(table="t", file="w.db")
    with pytest.raises(AssertionError, match="node before returns no rows"):
        payloads(loaded.sql(table="t", file="w.db", if_exists="replace"))
    assert stored("SELECT count(*) FROM t") == [(3,)]


def test_an_empty_list_after_unrelated_sql_is_a_day_without_rows():
    prepared = Flow("f").inject(once=True).sql(SETUP, file="w.db")
    fetched = prepared.python("return msg | {'payload': []}")
    assert payloads(fetched.sql("INSERT INTO t SELECT * FROM payload", file="w.db")) == [[]]


NO_ROWS = "SELECT 1 a, 2 b WHERE 0"


@pytest.mark.integration
@pytest.mark.parametrize("append", [False, True])
def test_a_query_without_rows_is_written_with_its_columns(append):
    Path("t.csv").write_text("a,b\n1,2\n")
    flow = Flow()
    flow.inject(once=True).sql("SELECT 1 a, 2 b WHERE 0").write_table("t.csv", append=append)
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert not [line for line in run.logs() if line.level == "error"]
    assert Path("t.csv").read_text().split() == ["a,b", "1,2"][: 1 + append]


@pytest.mark.integration
def test_steps_and_queries_get_the_columns_of_a_query_without_rows():
    Path("t.csv").write_text("a,c\n1,2\n")
    flow = Flow()
    empty = flow.inject(once=True).sql(NO_ROWS)
    joined = flow.read_table("t.csv").join_tables(empty, on="a", how="left")
    counted = empty.group_rows(n=col.count())
    queried = empty.sql("SELECT count(b) n FROM payload")
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert list(run.output(joined)) == ["a", "c", "b"]
        assert run.output(counted).to_dict("records") == run.output(queried) == [{"n": 0}]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("if_exists", "queries", "rows"),
    [
        ("append", [NO_ROWS, "SELECT 1 a, 2 b"], [(1, 2)]),
        ("replace", ["SELECT 1 a, 2 b", NO_ROWS], []),
    ],
)
def test_a_query_without_rows_is_stored(if_exists, queries, rows):
    for query in queries:
        flow = Flow()
        table = flow.inject(once=True).sql(query).sort_rows("a")
        table.sql(file="t.db", table="t", if_exists=if_exists)
        with flow.run() as run:
            assert run.wait(PATIENCE_S)
    with closing(sqlite3.connect("t.db")) as database:
        assert database.execute("SELECT a, b FROM t").fetchall() == rows
