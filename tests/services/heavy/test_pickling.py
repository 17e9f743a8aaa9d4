"""Values as pickles: tables in them are Arrow streams, and stay what they were."""

import pickle
import sys
from types import ModuleType

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

from vgd_kernel.services.heavy import pickling
from vgd_kernel.services.heavy.pickling import Packed, pack, unpack
from vgd_kernel.services.tables import arrow

DAYS = pd.date_range("2026-12-17", periods=3, freq="D", name="day")
TABLE = pd.DataFrame(
    {
        ("a", 1): np.arange(3.0),
        ("a", 2): pd.Series(["ü", None, "x"], DAYS, object),
        ("b", 1): pd.Series(["ü", np.nan, "x"], DAYS, object),
        ("b", 2): [print, {1: (2, 3)}, None],
        ("c", 1): pd.array([1, None, 3], dtype="Int64"),
    },
    index=DAYS,
)
TABLE.attrs["unit"] = "m"


def test_a_value_is_packed_while_another_thread_imports_pandas(monkeypatch):
    monkeypatch.setitem(sys.modules, "pandas", ModuleType("pandas"))
    assert unpack(pack({"payload": 1}, arrow=True)) == {"payload": 1}


def test_a_table_in_a_message_travels_as_arrow_and_stays_what_it_was():
    data, *buffers = pack({"payload": [TABLE]})
    begin = next(i for i, part in enumerate(buffers) if bytes(part[:4]) == b"\xff\xff\xff\xff")
    stream = pa.ipc.open_stream(b"".join(buffers[begin:]))
    assert [str(field.type) for field in stream.schema] == [
        "double", "large_string", "large_string", "int64",
    ]  # fmt: skip
    (came,) = unpack([data, *buffers])["payload"]
    pd.testing.assert_frame_equal(came, TABLE, check_freq=True)
    assert came.attrs == {"unit": "m"}
    assert came["a"][2].tolist()[1] is None
    assert came["b"][1].tolist()[1] is not None, "NaN stays NaN"
    came.iloc[0, 0] = 7
    assert TABLE.iloc[0, 0] == 0


def test_a_table_for_a_reader_without_pyarrow_needs_none():
    data, *_ = pack([TABLE["c"], TABLE["a"][2]], arrow=False)
    assert b"pyarrow" not in bytes(data)


@pytest.mark.parametrize(("knows", "protocol"), [(True, 4), (True, 5), (False, 5)])
def test_somebody_elses_pickles_carry_a_packed_value(knows, protocol, monkeypatch):
    monkeypatch.setattr(pickling, "knows_arrow", lambda: knows)
    packed = Packed(*pack({"payload": TABLE}))
    for _ in ("to the scheduler", "to the worker"):
        packed = pickle.loads(pickle.dumps(packed, protocol))
    pd.testing.assert_frame_equal(packed.open()["payload"], TABLE)


def test_whether_pyarrow_is_there_is_told_without_importing_it(monkeypatch):
    monkeypatch.setitem(sys.modules, "pyarrow", None)
    arrow.knows_arrow.cache_clear()
    assert not arrow.knows_arrow()
    arrow.knows_arrow.cache_clear()
