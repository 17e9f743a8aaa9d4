"""A table without declared types, as 9f3c9dd7 packed it for a wire, an outbox and history."""

import datetime
import json
from pathlib import Path

import msgspec
import pandas as pd
import pytest

from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.services import lossless
from vgd_kernel.services.message_serialization import Unpacker

FIXTURE = Path(__file__).with_name("fixtures") / "tables-9f3c9dd7.msgpack"
"""Its "parcel" is in the form of an outbox's row, which a wire sends in parts."""


@pytest.mark.parametrize("form", ["parcel", "arrow parcel", "history"])
def test_a_table_of_the_last_release_opens_and_reaches_a_step(form):
    data = msgspec.msgpack.decode(FIXTURE.read_bytes())[form]
    if form == "history":
        msg = lossless.read(json.loads(data))
    else:
        body, *apart = msgspec.msgpack.decode(data)
        (msg,) = Unpacker().unpack(body, apart, id)
    moments = pd.to_datetime(["2024-10-27 00:30", None], utc=True)
    expected = {
        "n": pd.array([2**60 + 1, None], "Int64"),
        "text": ["ü", None],
        "day": [datetime.date(2024, 2, 29), None],
        "at": moments.tz_convert("Europe/Berlin"),
        "ref": [{"id": 1}, None],
        "size": pd.Categorical(["S", "XL"]),
    }
    table, _ = SortRows(by=[{"column": "day"}]).apply(msg["payload"])
    is_same_pandas = not pd.__version__.startswith("2.")
    pd.testing.assert_frame_equal(
        table, pd.DataFrame(expected), check_dtype=is_same_pandas, check_categorical=is_same_pandas
    )
