"""A query with a watermark delivers each new or changed row once, on all four databases."""

import pandas as pd
import pytest
from job_nights import night  # noqa: F401 - a fixture

from vgd_kernel import Flow
from vgd_kernel.features.sql.running.increments import bounded_query
from vgd_kernel.features.tables.incremental.window import Window
from vgd_kernel.model.errors import NodeConfigError, RunFailedError
from vgd_kernel.toolkit.runtime.watermarks import Watermark

# ruff: noqa: F811 - night is a fixture


def loader(desk, night, column_type, **fields):
    """Return a function that inserts rows, runs the job, and returns the IDs that it has read."""
    desk.config["setup"] = ""
    desk.rows(f"CREATE TABLE @ (id INTEGER, n INTEGER, changed {column_type})")

    def load(values=""):
        if values:
            desk.rows(f"INSERT INTO @ VALUES {values}")
        flow = Flow()
        query = "SELECT * FROM @; -- all of them"
        read = flow.add("sql", id="read", **desk.entry(query, since="changed", **fields))
        read >> flow.add("debug", id="out")
        [msg] = night(flow).messages("out")
        rows = msg["payload"]
        table = rows.to_pandas() if hasattr(rows, "to_pandas") else pd.DataFrame(rows)
        assert msg["sql"]["count"] == len(table)
        return sorted(table.get("id", ()))

    return load


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "output",
    ["dataframe", *(pytest.param(x, marks=pytest.mark.exhaustive) for x in ("rows", "arrow"))],
)
def test_late_rows_and_rows_of_the_same_time_arrive_once(desk, night, output):
    load = loader(desk, night, "TIMESTAMP", lookback=3600, output=output)
    assert load("(1, NULL, '2026-03-01 08:00:00'), (2, 5, '2026-03-01 12:00:00')") == [1, 2]
    assert load("(3, 5, '2026-03-01 12:00:00'), (4, 5, '2026-03-01 11:30:00')") == [3, 4]
    assert load() == []


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("type", "values"),
    [
        ("INTEGER", ["8", "9", "10"]),
        ("DATE", ["'2026-02-28'", "'2026-03-01'", "'2026-03-02'"]),
        ("TEXT", ["'2026-03-01T01:00Z'", "'2026-03-02T01:00Z'", "'2026-03-01T23:00-05:00'"]),
    ],
)
def test_numbers_dates_and_text_begin_at_the_start_value(desk, night, type, values):
    before, start, later = values
    load = loader(desk, night, type, sinceStart=start.strip("'"))
    assert load(f"(1, 0, {before}), (2, 0, {start})") == [2]
    assert load(f"(3, 0, {start}), (4, 0, {later})") == [3, 4]
    with pytest.raises(RunFailedError, match="Cannot tell what is new from the value null"):
        load("(5, 0, NULL)")


def test_the_database_filters_timestamps_exactly():
    start = Watermark("", "at", "2026-03-01 12:00:00.5+01:00", [], schema="timestamp")
    query = bounded_query("SELECT ';' FROM t;", Window("at", start, lookback=60), "postgresql")
    assert "SELECT ';' FROM t\n" in query
    assert """vgd_increment."at" >= '2026-03-01 10:59:00+00:00'""" in query


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("query", "error"),
    [("SELECT '9' AS id", "CAST it in the query"), ("SELECT 1 AS ID_", '"id"')],
)
def test_a_column_that_cannot_be_a_watermark_is_named(query, error):
    with pytest.raises(RunFailedError, match=error):
        Flow().sql(query, since="id").output()


@pytest.mark.parametrize(
    "fields",
    [
        {"lookback": "2h"},
        {"since": "id", "table": "t"},
        {"since": "id", "query": "DELETE FROM t RETURNING id"},
        {"since": "id", "query": "SELECT 1; SELECT 2"},
    ],
)
def test_a_watermark_without_effect_is_refused(fields):
    with pytest.raises(NodeConfigError, match="watermark"):
        Flow().sql(**fields)


def test_the_check_warns_where_an_increment_would_replace_earlier_rows():
    flow = Flow()
    rows = flow.sql("SELECT * FROM t", file="a.db", since="id")
    file = rows.write_table("t.parquet")
    table = rows.sql(table="t", file="b.db", if_exists="replace")
    rows.write_table("kept.parquet", keys=["id"])
    flow.sql("SELECT * FROM t", file="a.db").write_table("whole.parquet")
    warned = {each.node for each in flow.check() if each.field in ("append", "if_exists")}
    assert warned == {file.id, table.id}
