"""The histograms, sums and frequent values that the grid shows."""

from datetime import date
from decimal import Decimal
from itertools import pairwise

import pandas as pd
import pyarrow as pa
import pytest

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.node_data import (
    DataQuestions,
    NodeData,
    PortData,
    RetainedMessage,
)
from vgd_kernel.services.inspection.table_view import TableView
from vgd_kernel.toolkit.security.redaction import FOR_EDITORS

UNSORTED = {"sort": None, "descending": False, "search": ""}


def statistics(values, dtype=None, top=8):
    answer = TableView(pd.DataFrame({"a": pd.Series(values, dtype=dtype)})).statistics(0, top)
    return answer | answer.get(FOR_EDITORS, {})


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("values", "dtype", "read"),
    [
        ([0.1, 0.3, 0.7, None, 1.9], None, float),
        ([0.1, 0.3, 0.7, 1.9], "float32", float),
        ([-5, 0, 18, 1000, None], "Int64", int),
        ([-5, 0, 18, 1000, None], "int64[pyarrow]", int),
        ([2**62, 2**62 + 1, 2**62 + 7], None, int),
        ([0, 255], "uint8", int),
        ([4.5, 4.5], None, float),
        ([Decimal("0.10"), Decimal("19.90")], object, Decimal),
        (["2024-01-31", "2024-02-01", "2025-06-30", None], "datetime64[s]", pd.Timestamp),
        (["1969-12-31 23:10", "1970-01-01 08:00"], "datetime64[ns]", pd.Timestamp),
        (["2024-03-30 23:30", "2024-04-09"], "datetime64[us, Europe/Berlin]", str),
        ([date(1950, 5, 1), date(2024, 1, 1)], object, date.fromisoformat),
        ([date(2024, 1, 1), date(2024, 1, 9)], pd.ArrowDtype(pa.date32()), date.fromisoformat),
    ],
)
def test_a_bar_counts_the_rows_that_a_filter_on_its_edges_keeps(values, dtype, read):
    column, answer = pd.Series(values, dtype=dtype).dropna(), statistics(values, dtype)
    bars = pairwise(map(read, answer["edges"]))
    assert answer["histogram"] == [((column >= low) & (column < high)).sum() for low, high in bars]
    assert sum(answer["histogram"]) == len(column)


def test_edges_are_round():
    assert statistics([18, 31, 97])["edges"][:3] == ["15", "20", "25"]
    assert statistics([1.0, 2.0, None])["edges"] == ["1", "2", "3"]
    months = statistics(["2024-01-15", "2024-11-02"], "datetime64[s]")
    assert months["edges"][:2] == ["2024-01-01", "2024-02-01"]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("values", "dtype", "total"),
    [
        ([0.1] * 1000 + [None], None, "100"),
        ([100.1, -100], None, "0.1"),
        ([0.1, 0.2], "float32", "0.3"),
        ([2**62, 2**62, 1], None, str(2**63 + 1)),
        ([10**30, 1], object, str(10**30 + 1)),
        ([Decimal("0.10"), Decimal("19.95"), None], object, "20.05"),
        ([1.0, float("inf")], None, "inf"),
        ([float("inf"), float("-inf")], None, "nan"),
        ([1e308, -1e308], None, "0"),
        ([5, -5], None, "0"),
    ],
)
def test_a_sum_has_no_overflow_and_no_noise(values, dtype, total):
    assert statistics(values, dtype)["sum"] == total


def test_a_selection_is_summed_in_the_order_of_the_grid():
    table = pd.DataFrame({"n": [1, 30, 200, None], "mixed": [0.5, "7", True, 4], "t": [*"abab"]})
    view = TableView(table)

    def total(rows, columns, **order):
        answer = view.sum(rows, columns, **UNSORTED | order)
        return answer["numbers"], answer[FOR_EDITORS]["sum"]

    assert total(range(4), [0, 1, 2]) == (5, "235.5")
    assert total(range(2), [0], sort=0, descending=True) == (2, "230")
    assert total(range(1, 9), [0, 1], search="b") == (1, "4")
    assert total(range(9, 12), [0, 1]) == (0, "0")


def test_distinct_values_are_listed_up_to_a_limit():
    values = [f"v{number}" for number in range(30)] + ["v7", None]
    answer = statistics(values, top=1000)
    assert (answer["top"][0], len(answer["top"]), answer["missing"]) == (["v7", 2], 30, 1)
    with pytest.raises(FlowError, match="1,000"):
        statistics(values, top=1001)


@pytest.mark.parametrize("dtype", [None, object, "category", "string"])
def test_text_without_characters_is_counted_for_the_grid(dtype):
    answer = statistics(["a", "", None], dtype)
    assert (answer["count"], answer["missing"], answer["blank"]) == (2, 1, 1)


def test_a_long_cell_says_that_it_is_shortened_and_is_copied_whole():
    view = TableView(pd.DataFrame({"a": ["x" * 1500, None]}, dtype=object))
    assert view.statistics(0)["top"][0][0].endswith("x… (1,500 characters)")
    assert view.whole_cells(range(2), range(1), **UNSORTED) == {"cells": [["x" * 1500], [["None"]]]}


@pytest.mark.asyncio
@pytest.mark.parametrize("omitted", ["", "Only the first rows were retained."])
async def test_a_table_says_whether_it_was_cut(omitted):
    class Source:
        def node_data(self, node):
            message = RetainedMessage({"payload": [{"a": 1}]}, omitted=omitted)
            return NodeData(outputs=[PortData(1, [message])])

    ask = DataQuestions(Source()).questions()
    ref = ask["data.node"]("a")["outputs"][0]["messages"][0]["ref"]
    assert (await ask["data.table"]("a", ref)).get("is_cut", False) == bool(omitted)
