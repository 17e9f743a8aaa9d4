"""A table as a form shows it."""

import datetime
import decimal
import json

import pandas as pd
import pytest

from vgd_kernel.features.tables.inspection.summary import SHOWN_COLUMNS, frequent_values, summarize

DAY = datetime.date(2025, 3, 1)


@pytest.mark.parametrize(
    ("cells", "kind", "counted", "spread"),
    [
        ([1.0, 2.0, None, float("inf")], "number", 2, "1 to 2"),
        ([7, 7], "number", 2, "7"),
        ([-1e308, 1e308], "number", 2, "-1e+308 to 1e+308"),
        ([decimal.Decimal("1.5"), None], "number", 1, "1.5"),
        (pd.array([20_000, None, 30_000], dtype="Int64"), "number", 2, "20,000 to 30,000"),
        ([DAY, DAY.replace(month=4)], "date", 2, "2025-03-01 to 2025-04-01"),
        (pd.to_datetime(["2025-03-01 08:00Z", None]), "date", 1, "2025-03-01T08:00"),
        ([pd.Timestamp("2025-03-01 00:30", tz="Europe/Berlin")], "date", 1, "2025-03-01T00:30"),
        ([True, False, True], "boolean", 3, "2 values"),
        (pd.Categorical(["a"], categories=["a", "b"]), "text", 1, "1 value"),
        ([[1], {"a": 2}, [1]], "text", 3, "2 values"),
        ([None, None], "text", 0, "0 values"),
    ],
)
def test_every_kind_of_column_has_a_histogram(cells, kind, counted, spread):
    summary = json.loads(json.dumps(summarize(pd.DataFrame({"c": cells})), allow_nan=False))
    [column] = summary["columns"]
    assert (column["type"], column["range"]) == (kind, spread)
    assert sum(count for _, count in column["bars"]) == counted
    assert sum(row == [None] for row in summary["head"]) == column["missing"]


def test_bars_divide_the_range_evenly():
    [column] = summarize(pd.DataFrame({"c": [0, 0.5, 6.5, 12]}))["columns"]
    assert [count for _, count in column["bars"]] == [2, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1]


def test_a_wide_table_offers_all_columns_and_shows_the_first():
    summary = summarize(pd.DataFrame([range(100)], columns=["same"] * 100))
    assert (len(summary["columns"]), len(summary["head"][0])) == (100, SHOWN_COLUMNS)


def test_values_are_offered_whole_and_only_of_the_columns_asked_for():
    table = pd.DataFrame({"long": ["x" * 200], "exact": [0.123456789], "other": [1]})
    assert frequent_values(table, {"long", "exact"}) == {
        "long": [("x" * 200, 1)],
        "exact": [("0.123456789", 1)],
    }
