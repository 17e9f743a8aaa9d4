"""Messages as bytes: what survives, what travels apart, what cannot be sent."""

import datetime
import math
import threading

import msgpack
import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.services.message_serialization import APART_BYTES, Packer, Unpacker, join
from vgd_kernel.services.tables.columns import put_together
from vgd_kernel.toolkit.js.kinds import BigInt, ObjectValue
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse

DAY = datetime.date(2026, 12, 17)
FRAME = pd.DataFrame(
    {
        "number": [1, 2],
        "text": ["ü", None],
        "zoned": pd.to_datetime(["2026-01-01", "2026-07-01"]).tz_localize("Europe/Berlin"),
        "kind": pd.Categorical(["u", "v"]),
        "holes": pd.array([1, None], dtype="Int64"),
        "float": [1.5, math.nan],
        "flag": [True, False],
    }
)


def lend(response):
    return 7


def borrow(name, request):
    assert name == 7
    return HttpResponse(request, lambda *answer: True)


def travel(*payloads, max_bytes=10**9, arrow=False):
    pack = Packer(lend, max_bytes, arrow=arrow).pack
    parcels = [pack({"payload": payload}) for payload in payloads]
    apart = [part for parcel in parcels for part in parcel[1:]]
    messages = Unpacker().unpack(join(parcels), [bytes(part) for part in apart], borrow)
    return [msg["payload"] for msg in messages]


@pytest.mark.exhaustive_after(6)
@pytest.mark.parametrize(
    "value",
    [
        b"\0", b"x" * APART_BYTES, [{"a": b"y" * APART_BYTES}], UNDEFINED, None, True, 1.5,
        math.inf, 2**80, "ü", "\ud800", (1, {2}), {1: "one"}, DAY,
        datetime.datetime(2026, 1, 1, 12, 0, 0, 1, datetime.UTC), datetime.timedelta(days=1),
        BigInt(0), BigInt(-128), BigInt(2**80), -(2**71), 2**71,
    ],
    ids=lambda value: type(value).__name__,
)  # fmt: skip
def test_a_value_comes_as_it_went(value):
    (came,) = travel(value)
    assert came == value
    assert type(came) is type(value)


@pytest.mark.parametrize(
    "array",
    [
        np.arange(6).reshape(2, 3), np.arange(6).reshape(2, 3).T, np.zeros((0, 3), "f4"),
        np.array(5), np.array(["2026-01-01"], "M8[ns]"), np.array([[1, "a"]], object),
    ],
    ids=lambda array: f"{array.dtype}{array.shape}",
)  # fmt: skip
def test_an_array_comes_as_it_went_and_may_be_changed(array):
    (came,) = travel(array)
    assert came.dtype == array.dtype
    np.testing.assert_array_equal(came, array)
    assert came.flags.writeable


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize("arrow", [False, True], ids=["columns", "Arrow"])
@pytest.mark.parametrize(
    "frame",
    [
        FRAME, FRAME.set_index("number"), FRAME.set_index(["number", "text"]), FRAME[:0],
        pd.DataFrame(), pd.concat([FRAME, FRAME], axis=1),
        pd.DataFrame({"any": [{"a": 1}, [b"x" * APART_BYTES]], "number": [1, 2]}),
    ],
    ids=["plain", "index", "levels", "no rows", "nothing", "equal names", "objects"],
)  # fmt: skip
def test_a_table_comes_as_it_went_and_may_be_changed(frame, arrow):
    (came,) = travel(frame, arrow=arrow)
    pd.testing.assert_frame_equal(came, frame)
    if len(came):
        came.iloc[0] = came.iloc[1]
        assert [*came.iloc[0].astype(str)] == [*frame.iloc[1].astype(str)]


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    "column",
    [
        pd.Series([[[1], []], None], dtype=pd.ArrowDtype(pa.list_(pa.list_(pa.int64())))),
        pd.Series([{"a": 1, "b": "x"}, {"b": "y"}],
                  dtype=pd.ArrowDtype(pa.struct({"a": pa.int64(), "b": pa.string()}))),
        pd.Series(["1.10", None], dtype=pd.ArrowDtype(pa.decimal128(5, 2))),
        pd.Series(pd.array([2**62 + 1, None], dtype="Int64")),
        pd.Series(pd.array([True, None], dtype="boolean")),
        pd.Series(pd.array(["ü", None], dtype="string")),
        pd.Series(pd.Categorical([2, None], [3, 2], ordered=True)),
        pd.Series(pd.to_datetime(["2026-10-25T02:30+02:00", None], utc=True)
                  .tz_convert("Europe/Berlin").as_unit("ms")),
        pd.Series(pd.period_range("2026-12", periods=2, freq="M")),
        pd.Series(pd.interval_range(0, 2, closed="left")),
        pd.Series(pd.to_timedelta([1.5, None], unit="s")),
    ],
    ids=lambda column: str(column.dtype),
)  # fmt: skip
def test_arrow_keeps_the_type_of_a_column(column):
    pd.testing.assert_series_equal(travel(column, arrow=True)[0], column)


def test_the_numbers_and_texts_of_a_large_table_are_not_copied_into_a_parcel():
    table = pd.DataFrame({"number": np.arange(50_000), "text": ["x" * 10] * 50_000})
    _, *apart = Packer(lend, 10**9, arrow=True).pack({"payload": table})
    (numbers,) = (part for part in apart if len(part) == 8 * len(table))
    assert np.shares_memory(np.frombuffer(numbers, np.int64), table["number"].to_numpy())
    stream = pa.ipc.open_stream(b"".join(apart)).read_all()
    assert stream.column_names == ["number", "text"]


def test_a_column_whose_type_is_not_known_here_comes_with_its_values():
    column = ["list<item: int64>[pyarrow]", [[1], [2]]]
    came = put_together(["frame", ["a"], [None], [column], None, [None], 2])
    pd.testing.assert_frame_equal(came, pd.DataFrame({"a": [[1], [2]]}))


def test_a_column_comes_as_it_went():
    pd.testing.assert_series_equal(travel(FRAME["zoned"])[0], FRAME["zoned"])


def test_values_that_travel_apart_find_their_places():
    big, array = b"x" * APART_BYTES, np.arange(3)
    came = travel([array, b"small"], big, {"a": FRAME}, array)
    np.testing.assert_array_equal(came[0][0], array)
    assert came[1] == big
    pd.testing.assert_frame_equal(came[2]["a"], FRAME)
    np.testing.assert_array_equal(came[3], array)


def test_a_request_stays_one_and_its_response_is_lent():
    request = HttpRequest({"query": {"a": "1"}})
    came, response = travel(request, HttpResponse(request, lambda *answer: True))
    assert (type(came), came) == (HttpRequest, request)
    assert response.request == request


def itself():
    value = []
    value.append(value)
    return value


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (threading.Lock(), "a _thread.lock cannot be stored"),
        ({"deep": [print]}, "builtin_function_or_method cannot be stored"),
        (itself(), "it is nested too deeply or contains itself"),
        (np.zeros(1, [("a", "i4")]), "a record array has no portable representation"),
        (pd.Timestamp, "a builtins.type cannot be stored"),
    ],
    ids=["lock", "function", "cycle", "records", "class"],
)
def test_what_cannot_travel_is_named(value, reason):
    pack = Packer(lend, 10**9).pack
    with pytest.raises(MessageError, match=r"msg\.payload cannot be sent") as raised:
        pack({"topic": "x", "payload": value})
    assert reason in str(raised.value)
    assert pack({"payload": 1}) == (b"\x81\xa7payload\x01",), "the packer is as new"


def test_a_message_over_the_limit_says_how_large_it_is():
    with pytest.raises(MessageError, match=r"is 20,01. bytes, .* carries at most 10,000"):
        travel(b"x" * 20_000, max_bytes=10_000)


def test_a_javascript_map_keeps_its_entries():
    seen = ObjectValue("map")
    seen.held = [["kitchen", [DAY]]]
    (arrived,) = travel(seen)
    assert (arrived.kind, arrived.held) == ("map", seen.held)


def test_an_earlier_release_reads_a_bigint_as_an_integer():
    (data,) = Packer(lend, 100).pack({"payload": BigInt(-300)})
    code, digits = msgpack.unpackb(data)["payload"]
    assert (code, int.from_bytes(digits, "big", signed=True)) == (0, -300)
