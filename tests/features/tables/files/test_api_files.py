"""The increments of read api in files."""

from pathlib import Path

import duckdb
import pandas as pd
import pytest
from orders_api import order, orders_api
from pyarrow import parquet

from vgd_kernel import Flow
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS_VARIABLE, RunWatermarks, WatermarkLog
from vgd_kernel.toolkit.telemetry.events import LogRecord

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Run a flow as a scheduled notebook does, and commit its watermark.

    It must not warn, except of the ``missing`` fields, which every earlier record had.
    """
    monkeypatch.chdir(tmp_path)
    log = WatermarkLog(tmp_path / "watermarks")
    monkeypatch.setenv(WATERMARKS_VARIABLE, str(log.file))

    def load(path, *orders, missing="", **fields):
        api.orders += orders
        flow = Flow()
        rows = flow.read_api(f"{api.url}/link", since="id", id="orders")
        rows.write_table(path, **fields)
        rows.sql(table="t", if_exists="upsert", keys=["id"], engine="duckdb", file="shop.duckdb")
        logs = [each for each in flow.run(wait=True).events() if isinstance(each, LogRecord)]
        warnings = [each.text for each in logs if each.level == "warn"]
        assert [missing in text for text in warnings] == ([True] if missing else []), warnings
        run = log.read()
        log.file.write_bytes(RunWatermarks(run.stored | run.proposed).to_line())

    with orders_api() as api:
        yield load


def test_days_without_rows_or_values_keep_the_columns_and_types(load):
    load("0.parquet")
    assert not Path("0.parquet").exists()
    goal = {"title": "v1", "n": 1, "open": True, "day": "2026-03-01", "tags": [{"a": "b"}]}
    load("1.parquet", order(1, goal=goal, note=None))
    load("1.parquet")
    load("2.parquet")
    load("3.parquet", order(2, goal=None), missing='the column "note",')
    load("4.parquet")
    load("5.parquet", order(3, goal={"tags": []}))
    for day in (2, 3, 4, 5):
        assert parquet.read_schema(f"{day}.parquet") == parquet.read_schema("1.parquet")
    load("6.parquet", order(4, note="late"))
    with duckdb.connect() as database:
        query = """SELECT id, "goal.n" FROM '*.parquet' ORDER BY id"""
        assert database.sql(query).fetchall() == [(1, 1), (2, None), (3, None), (4, None)]
        query = "SELECT max(note) FROM read_parquet('*.parquet', union_by_name=true)"
        assert database.sql(query).fetchall() == [("late",)]


@pytest.mark.parametrize(("path", "read"), [("a.csv", pd.read_csv), ("a.parquet", pd.read_parquet)])
def test_appended_increments_may_bring_new_columns(load, path, read):
    text = 'two,\r\n"lines"'
    load(path, append=True)
    load(path, order(1, goal=None, closed=None, body=text, votes={"+1": 1}), append=True)
    second = order(2, goal={"n": 7, "title": "v1"}, closed="2026-03-01T08:00:00Z")
    load(path, second, append=True, missing='the columns "body", "votes.+1",')
    load(path, append=True)
    load(path, order(3, goal=None), append=True, missing='the column "closed",')
    table = read(path)
    assert list(table["id"]) == [1, 2, 3]
    assert list(table["goal.n"].fillna(0)) == [0, 7, 0]
    assert list(table["closed"].notna()) == [False, True, False]
    assert table["body"][0] == text


def test_appended_lists_may_bring_new_fields(load):
    for id, tags in enumerate([[], [{"a": "x"}], [], [{"b": 1, "a": None}]]):
        load("a.parquet", order(id, tags=tags), append=True)
    stored = parquet.read_table("a.parquet")["tags"].to_pylist()
    assert stored == [[], [{"a": "x", "b": None}], [], [{"a": None, "b": 1}]]


def test_the_check_reports_only_files_in_which_increments_would_collide():
    flow = Flow()
    rows = flow.read_api("http://127.0.0.1/orders", since="id")
    daily = rows.sort_rows("id").write_table("{date}.csv")
    rows.write_table("all.csv", append=True)
    rows.write_table("{date:%Y-%m-%d_%H%M%S}.csv")
    rows.sql(table="t", file="a.db").sql("SELECT * FROM t", file="a.db").write_table("whole.csv")
    flow.gather(rows, flow.read_table("merged.csv")).append_tables().write_table("merged.csv")
    flow.read_api("http://127.0.0.1/shops").write_table("shops.csv")
    assert [each.node for each in flow.check() if each.field == "append"] == [daily.id]
