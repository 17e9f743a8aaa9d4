"""Upserts give the same table on all four databases."""

from datetime import datetime

import pandas as pd
import pytest
from sql_nodes import call

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.exhaustive


def upsert(desk, *tables, keys=("id",), columns="", if_exists="upsert"):
    """Send tables to one node, and return the error of each, or ""."""
    desk.config["setup"] = columns and f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    with desk.start("", table=desk.table, if_exists=if_exists, keys=list(keys)) as live:
        answers = [call(live, payload=table) for table in tables]
    return [msg.get("error", {}).get("message", "") for msg in answers]


def stored(desk, columns="*"):
    return [tuple(row.values()) for row in desk.rows(f"SELECT {columns} FROM @ ORDER BY 1, 2")]


def test_a_new_table_gets_its_key_and_later_rows_update_or_add(desk):
    first = pd.DataFrame(
        {"id": [1, 1], "shop": ["a", "A"], "n: %?": [1.5, 2.5], "tags": [[1], [2]]}
    )
    second = pd.DataFrame({"tags": [[3], []], "n: %?": [None, 4.5], "shop": "a", "ID": [1, 2]})
    assert upsert(desk, [], first, second, second, first[:0], keys=["id", "shop"]) == [""] * 5
    assert [row[:3] for row in stored(desk)] == [(1, "A", 2.5), (1, "a", None), (2, "a", 4.5)]
    assert "error" in desk.ask("INSERT INTO @ (id, shop) VALUES (2, 'a')")


def test_a_table_without_an_index_keeps_the_columns_that_are_not_sent(desk):
    rows = [{"id": 1, "name": "bolt", "n": 1}], {"id": 1, "n": 2}, [{"id": 1}]
    assert upsert(desk, *rows, columns="id INTEGER, name TEXT NOT NULL, n INTEGER") == [""] * 3
    assert stored(desk) == [(1, "bolt", 2)]


def test_bad_keys_are_named_and_a_failure_writes_nothing(desk):
    good = {"id": 1, "n": 1}
    errors = upsert(
        desk,
        [good],
        [{"id": 7, "n": 1}, {"id": 7, "n": 2}],
        [good, {"id": None, "n": 2}],
        [{"n": 2}],
        [{"id": "8"}, {"id": "+8"}],
        [{"id": 1, "n": 5}, {"id": 2, "n": -1}],
        [{"id": 3, "n": 3}],
        columns="id INTEGER PRIMARY KEY, n INTEGER, CHECK (n > 0)",
    )
    expected = ["key (id): 7.", "empty in row 2", 'no key column "id"', "(id): 8"]
    for text, error in zip([*expected, "constraint"], errors[1:-1], strict=True):
        assert text in error.lower()
    assert stored(desk) == [(1, 1), (3, 3)]


def test_iso_text_goes_into_date_and_timestamp_columns(desk):
    type = "DATETIME" if desk.engine == "mariadb" else "TIMESTAMP"
    rows = [{"day": "2026-03-01", "seen": f"2026-03-01T0{hour}:30:00Z"} for hour in (7, 8)]
    assert upsert(desk, *rows, keys=["day"], columns=f"day DATE, seen {type}") == ["", ""]
    [(day, seen)] = stored(desk)
    assert day == "2026-03-01"
    assert pd.Timestamp(seen).tz_localize(None) == datetime.fromisoformat("2026-03-01T08:30")


def test_an_object_that_becomes_null_clears_its_flattened_columns(desk):
    assert upsert(desk, {"id": 1, "user.name": "Ada"}, {"id": 1, "user": None}) == ["", ""]
    assert stored(desk) == [(1, None)]


def test_an_append_stores_iso_text_in_date_and_timestamp_columns(desk):
    type = "DATETIME" if desk.engine == "mariadb" else "TIMESTAMP"
    rows = [{"day": "2026-03-01", "seen": "2026-03-01T08:30:00Z"}]
    fields = {"keys": [], "columns": f"day DATE, seen {type}", "if_exists": "append"}
    assert upsert(desk, rows, pd.DataFrame(rows), **fields) == ["", ""]
    times = [(day, pd.Timestamp(seen).tz_localize(None)) for day, seen in stored(desk)]
    assert times == [("2026-03-01", pd.Timestamp("2026-03-01T08:30"))] * 2


def test_a_column_is_added_with_the_type_of_its_first_values(desk):
    first = pd.DataFrame({"id": [1, 2], "goal": None, "n": None})
    second = pd.DataFrame({"id": [2], "goal.title": "v1", "n": 10, "tags": [[{"a": "b"}]]})
    assert upsert(desk, first, second) == ["", ""]
    assert list(desk.rows("SELECT * FROM @")[0]) == list(second)
    assert [row[:3] for row in stored(desk)] == [(1, None, None), (2, "v1", 10)]


def test_lists_that_were_empty_at_first_take_any_items(desk):
    rows = {"id": 1, "a": []}, {"id": 1, "b": []}, {"id": 1, "a": [{"name": "bug"}], "b": ["new"]}
    assert upsert(desk, *rows) == [""] * 3
    a, b = desk.rows("SELECT a, b FROM @")[0].values()
    assert ("bug" in str(a), "new" in str(b)) == (True, True)


def test_a_failure_rolls_new_columns_back_where_the_database_can(desk):
    rows = {"id": 1, "n": 1}, {"id": 1, "n": -1, "new": 2}
    assert "constraint" in upsert(desk, *rows, columns="id INT, n INT, CHECK (n > 0)")[1].lower()
    assert stored(desk) == [(1, 1, None) if desk.engine == "mariadb" else (1, 1)]


def test_a_null_object_with_a_stored_column_clears_its_children_too(desk):
    rows = {"id": 1, "goal.title": "v1"}, {"id": 1, "goal": None}
    assert upsert(desk, *rows, columns="id INT, goal TEXT") == ["", ""]
    assert stored(desk) == [(1, None, None)]


def test_many_rows_are_matched_by_a_time(desk):
    table = pd.DataFrame({"t": pd.date_range("2026-01-01", periods=20_000, freq="min"), "n": 1})
    assert upsert(desk, table[:15_000], table[5_000:].assign(n=2), keys=["t"]) == ["", ""]
    assert stored(desk, "count(*) AS a, sum(n) AS b") == [(20_000, 35_000)]


@pytest.mark.parametrize("fields", [{"if_exists": "upsert"}, {"if_exists": "append", "keys": "id"}])
def test_an_upsert_and_its_keys_need_each_other(fields):
    with pytest.raises(FlowError, match="keys"):
        Flow().sql(table="t", **fields)
