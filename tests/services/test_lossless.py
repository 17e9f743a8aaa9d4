"""Values that are stored without loss, and those that are refused."""

import collections
import datetime
import json
import uuid
from decimal import Decimal
from pathlib import Path
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd
import plotly.express as px
import pyarrow as pa
import pytest

from vgd_kernel.model.errors import MessageError
from vgd_kernel.services import lossless
from vgd_kernel.toolkit.js.kinds import ErrorValue
from vgd_kernel.toolkit.security.redaction import conceal

MOMENT = datetime.datetime(2026, 10, 25, 2, 30, 0, 123456, ZoneInfo("Europe/Berlin"), fold=1)
DAYS = pd.date_range("2026-03-28", periods=3, tz="Europe/Berlin", name="day")
TABLE = pd.DataFrame(
    {
        "category": pd.Categorical(["b", None, "a"], ["b", "a", "unused"], ordered=True),
        "bins": pd.cut([1, 5, 9], 2),
        "zoned": DAYS,
        "offset": pd.to_datetime(["2026-01-01T00:00+05:30", None, None]),
        "naive": np.array(["2026-01-01", "NaT", "1500-01-01"], "datetime64[s]"),
        "duration": pd.to_timedelta([1, None, 3], unit="ns"),
        "month": pd.period_range("2026-01", periods=3, freq="M"),
        "nullable": pd.array([2**62 + 1, None, 3], "Int64"),
        "flag": pd.array([True, None, False], "boolean"),
        "unsigned": np.array([2**64 - 1, 0, 1], "uint64"),
        "single": np.array([0.1, np.nan, np.inf], "float32"),
        "decimal": [Decimal("0.10"), None, Decimal("1E+40")],
        "big": [10**30, 1, -1],
        "date": [MOMENT.date(), None, MOMENT.date()],
        "text": ["ä", None, "${HOME}"],
        "string": pd.array(["a", None, ""], "string[python]"),
        "lists": [[1, 2], [3, 4], [5, 6]],
        "arrow": pd.array([Decimal("1.50"), None, None], pd.ArrowDtype(pa.decimal128(9, 2))),
        7: [None, np.nan, pd.NA],
    }
)


def restored(value):
    return lossless.read(json.loads(json.dumps(lossless.write(value), allow_nan=False)))


@pytest.mark.exhaustive_after(10)
@pytest.mark.parametrize(
    "value",
    [
        10**40, 1.0, -0.0, float("nan"), float("-inf"), 1 + 2j, Decimal("1.10"), "\ud800",
        b"\x00\xff", bytearray(b"a"), (1, [2]), {3}, {"b": 1, "a": 2}, {1: 2, (3,): 4},
        {"$python": "bytes"}, {"type": "Buffer", "data": [1]}, collections.Counter("aab"),
        collections.OrderedDict(a=1), collections.defaultdict(list, a=[1]), ErrorValue("no"),
        MOMENT, MOMENT.date(), MOMENT.time().replace(fold=0), datetime.timedelta(1, 2, 3),
        uuid.UUID(int=7), Path("a/b"), np.float32(0.1), np.int8(1), np.array([[1.5, np.nan]]),
        np.array(["a", "bc"]), np.zeros((0, 3)), np.array([(1, "a")], "i4,U2"), pd.NA, pd.NaT,
        pd.Timestamp("2026-01-01 00:00:00.000000001", tz="Asia/Tokyo"), pd.Timedelta(1, "ns"),
        pd.Period("2026Q1"), DAYS,
    ],
    ids=lambda value: type(value).__name__,
)  # fmt: skip
def test_a_value_comes_back_with_its_type(value):
    back = restored(value)
    assert (type(back), repr(back)) == (type(value), repr(value))


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    "table",
    [
        TABLE,
        TABLE.iloc[:0],
        TABLE.iloc[::2, :2],
        TABLE.iloc[:, 7:9].set_axis(DAYS),
        TABLE[["category", "month", "big"]].set_index(["category", "month"]),
        TABLE[["big", "big"]],
        TABLE.pivot_table(index="text", columns="bins", values=["single"], observed=False),
        pd.DataFrame(),
    ],
)
def test_a_table_keeps_its_index_columns_and_types(table):
    pd.testing.assert_frame_equal(restored(table), table, check_exact=True, check_index_type=True)


def test_a_series_keeps_its_name_and_its_kinds_of_missing_values():
    back = restored(TABLE[7])
    assert (back.name, repr(back.tolist())) == (7, "[None, nan, <NA>]")


@pytest.mark.exhaustive
def test_a_figure_keeps_its_arrays():
    back = restored(px.bar(x=["a", "b"], y=np.array([1.5, np.nan]), title="two"))
    np.testing.assert_array_equal(back.data[0].y, [1.5, np.nan])
    assert back.layout.title.text == "two"


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ([object()], r"msg.payload\[0\] is a builtins.object"),
        (np.ma.masked_array([1], [True]), "MaskedArray"),
        (pd.DataFrame({"f": [print]}), r"msg.payload\['f'\]\[0\] is a builtins"),
    ],
)
def test_what_cannot_be_stored_is_named(value, text):
    with pytest.raises(MessageError, match=text):
        lossless.write({"payload": value})


def test_a_cycle_is_refused():
    cycle = []
    cycle.append(cycle)
    with pytest.raises(MessageError, match="contains itself"):
        lossless.write(cycle)


def test_a_secret_is_refused_wherever_it_is():
    secret = "lossless-secret-4711"
    conceal(secret)
    for value in (f"a {secret}", secret.encode(), {secret: 1}, pd.DataFrame({"key": [secret]})):
        with pytest.raises(MessageError, match="contains a secret"):
            lossless.write(value)
