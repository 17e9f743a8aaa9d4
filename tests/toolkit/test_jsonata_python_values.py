"""Values of NumPy, pandas and `decimal` in JSONata."""

import datetime
from decimal import Decimal

import numpy as np
import pandas as pd
import pytest

from vgd_kernel import Flow, expr
from vgd_kernel.toolkit.js.jsonata import compile_jsonata


@pytest.mark.parametrize("three", [np.int64(3), np.uint8(3), np.float32(3), Decimal("3.00")])
def test_numbers_and_booleans_count_as_such_beside_a_date(three):
    day = datetime.date(2026, 1, 2)
    evaluate = compile_jsonata("[day, n = 3, n * 2, no ? 1 : 0]")
    assert evaluate({"day": day, "n": three, "no": np.False_}) == [day, True, 6, 0]


@pytest.mark.parametrize(
    ("text", "warnings"),
    [("$sum(payload.a)", 1), ("$count(payload)", 1), ("payload[0].a", 1), ("[1 + 1, payload]", 0)],
)
def test_looking_into_a_table_is_reported_once(text, warnings):
    flow = Flow("table")
    flow.inject(name="in").change(result=expr.jsonata(text))
    with flow.run() as run:
        for _ in range(2):
            run.send("in", {"payload": pd.DataFrame({"a": [1, 2]})})
        assert run.wait(60)
        assert sum("cannot read the DataFrame" in str(line) for line in run.logs()) == warnings


@pytest.mark.parametrize("value", [b"ab", datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)])
@pytest.mark.parametrize(
    ("text", "warnings"),
    [("$keys(payload)", 1), ("$substring('a' & payload, 2)", 1), ("[1 + 1, payload]", 0)],
)
def test_looking_into_a_buffer_or_date_is_reported(value, text, warnings):
    flow = Flow("buffer")
    flow.inject(name="in").change(result=expr.jsonata(text))
    with flow.run() as run:
        run.send("in", {"payload": value})
        assert run.wait(60)
        assert sum("cannot look into" in str(line) for line in run.logs()) == warnings
