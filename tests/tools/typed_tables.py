"""Seeded random tables of declared types, and the check that they survive being stored."""

import datetime
import math
import random
import uuid
from decimal import Decimal
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd
import pyarrow as pa

BERLIN = ZoneInfo("Europe/Berlin")
MOMENTS = [*map(datetime.datetime.fromisoformat, ("2024-03-31 00:30", "2024-04-01 00:00:01.25"))]
COLUMNS = {
    "count": (pa.int64(), [0, -7, 12, 2**40]),
    "small": (pa.int16(), [1, -300]),
    "serial": (pa.int64(), [2**60 + 1, 5]),
    "ratio": (pa.float64(), [0.1, -2.5, 3.0, 1e-7, 1 / 3]),
    "amount": (pa.decimal128(15, 2), [Decimal("1.50"), Decimal("-1250.00"), Decimal("0.07")]),
    "fortune": (pa.decimal128(30, 4), [Decimal("12345678901234567890.1234"), Decimal("1.0000")]),
    "paid": (pa.bool_(), [True, False]),
    "word": (pa.string(), ["Bonn", " Bonn ", "Äpfel, grün", "=1+1", 'a "b"\nc', "NULL", "NA"]),
    "release": (pa.string(), ["3.1", "3.10", "10115", "007", "NULL"]),
    "born": (pa.date32(), [datetime.date(2024, 2, 29), datetime.date(1969, 1, 1)]),
    "seen": (pa.timestamp("us"), MOMENTS),
    "local": (pa.timestamp("us", "Europe/Berlin"), [at.replace(tzinfo=BERLIN) for at in MOMENTS]),
    "took": (pa.duration("us"), [datetime.timedelta(hours=30), datetime.timedelta(hours=26.5)]),
    "tiny": (pa.int8(), [127, -128, 0]),
    "hash": (pa.uint64(), [2**64 - 1, 7]),
    "single": (pa.float32(), [0.5, 16777216.0]),
    "share": (
        pa.decimal128(38, 18),
        [Decimal("1.000000000000000001"), Decimal(0), Decimal("-2.5")],
    ),
    "noon": (pa.timestamp("ms"), [pd.Timestamp(2024, 2, 29, hour) for hour in (0, 12)]),
    "instant": (pa.timestamp("ns", "Asia/Tokyo"), [1000, 10**18]),
    "clock": (pa.time64("us"), [datetime.time(8), datetime.time(23, 59, 1)]),
    "size": (pa.dictionary(pa.int32(), pa.string()), ["S", "XL"]),
    "days": (pa.list_(pa.date32()), [[datetime.date(2024, 2, 29)], []]),
    "moments": (pa.list_(pa.timestamp("us")), [MOMENTS]),
    "void": (pa.null(), [None]),
    "blob": (pa.binary(), [b"a", b"\xff\x00"]),
    "ids": (pa.list_(pa.int64()), [[2**60 + 1, None], []]),
    "ref": (pa.struct({"id": pa.int64()}), [{"id": 2**60 + 1}, {"id": None}]),
}
STORED_COLUMNS = COLUMNS | {  # for round trips only: DuckDB calculates differently with NaN
    "extreme": (pa.float64(), [math.inf, -math.inf, -0.0, 1.5, 5e-324, 1.7976931348623157e308]),
    "undefined": (pa.float64(), [math.nan, 2.5]),
    "half": (pa.float16(), [np.float16(0.5), np.float16(2048)]),
    "byte": (pa.uint8(), [255, 0]),
    "address": (pa.uint32(), [2**32 - 1, 1]),
    "alarm": (pa.time32("ms"), [datetime.time(7, 30, 0, 250_000)]),
    "lag": (pa.duration("ms"), [datetime.timedelta(-2, 5.5), datetime.timedelta(days=400)]),
    "early": (pa.duration("us"), [datetime.timedelta(minutes=-90), datetime.timedelta(0, -0.25)]),
    "keys": (pa.list_(pa.uuid()), [[uuid.UUID(int=1).bytes, None], []]),
    "key": (pa.uuid(), [uuid.UUID(int=1).bytes, uuid.UUID(int=2**127 + 255).bytes]),
    "grade": (pa.dictionary(pa.int8(), pa.string(), ordered=True), ["low", "high"]),
    "stock": (pa.map_(pa.string(), pa.int64()), [[("a", 2**60 + 1), ("b", None)], [("c", 1)], []]),
    "names": (pa.map_(pa.int32(), pa.string()), [[(1, "a")], [(2, "b"), (3, None)]]),
    "prices": (pa.list_(pa.decimal128(20, 2)), [[Decimal("12345678901234567.89"), None], []]),
    "readings": (pa.list_(pa.float64()), [[1.5, math.inf], [math.nan]]),
    "line": (
        pa.struct({"net": pa.decimal128(9, 2), "due": pa.date32()}),
        [{"net": Decimal("1.50"), "due": datetime.date(2024, 2, 29)}],
    ),
}


def typed_array(values, kind):
    """Return an Arrow array; Arrow builds lists of UUIDs only by a cast."""
    is_uuid_list = kind == pa.list_(pa.uuid())
    return pa.array(values, pa.list_(pa.binary(16)) if is_uuid_list else kind).cast(kind)


def typed_table(seed, without=()):
    """Return an Arrow table of up to five random columns, some with nulls."""
    rng = random.Random(seed)
    rows, columns = rng.choice([1, 3, 12]), {}
    for name in rng.sample([x for x in STORED_COLUMNS if x not in without], rng.randint(1, 5)):
        kind, values = STORED_COLUMNS[name]
        values = rng.choice([values, values, [*values, None], [*values, None], [None]])
        columns[name] = typed_array(rng.choices(values, k=rows), kind)
    return pa.table(columns)


def comparable(cell):
    """Return a cell's value apart from its representation; a time includes its UTC offset."""
    if isinstance(cell, list | tuple | np.ndarray):
        return [comparable(item) for item in cell]
    if isinstance(cell, dict):
        return {key: comparable(item) for key, item in cell.items()}
    if pd.isna(cell):
        return None
    if isinstance(cell, np.datetime64):
        return comparable(pd.Timestamp(cell))
    if isinstance(cell, bool | np.bool_):
        return int(cell)
    if isinstance(cell, int | float | Decimal | np.number):
        return Decimal(str(cell))
    return ("time", pd.Timestamp(cell).isoformat()) if isinstance(cell, datetime.date) else cell


def changed_columns(table, frame, warnings, names=None):
    """Return the columns that have other values in a DataFrame, and that no warning names."""
    changed = {}
    for name in table.column_names if names is None else names:
        before = comparable(table[name].to_pylist())
        after = comparable(frame[name].tolist()) if name in frame else None
        if (
            name in ("hash", "clock", "alarm", "key") and after
        ):  # most formats have only text for these
            before, after = ([x if x is None else str(x) for x in each] for each in (before, after))
        if name in ("days", "moments") and after:  # JSON has only text for their items
            after = [
                [comparable(pd.Timestamp(y)) if isinstance(y, str) else y for y in x]
                if isinstance(x, list)
                else x
                for x in after
            ]
        if before != after and not any(f'"{name}"' in text for text in warnings):
            changed[name] = before, after
    return changed
