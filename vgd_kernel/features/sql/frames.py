"""Results as DataFrames, in which a NULL never changes the other values of its column."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

_QUOTIENT_SCALE = 12
"""PostgreSQL gives averages and quotients this many decimal places, or more."""

_KEPT = frozenset({int, float, str, bytes, bool, date, datetime, time, timedelta, Decimal})
_PARSERS: dict[str, Callable[[Any], Any]] = {
    "DATE": date.fromisoformat,
    "TIME": time.fromisoformat,
    **dict.fromkeys(("DATETIME", "TIMESTAMP", "TIMESTAMPTZ"), datetime.fromisoformat),
    "INTERVAL": lambda seconds: timedelta(seconds=seconds),
    "BOOLEAN": {0: False, 1: True}.__getitem__,
}


def fits_float(value: Decimal | None) -> bool:
    """Return whether a float preserves all digits of a decimal."""
    return value is None or not value.is_finite() or Decimal(repr(float(value))) == value


def restored(cells: list[Any], declared: str) -> list[Any]:
    """Convert a SQLite column to its declared type, unless some value does not fit."""
    parse = _PARSERS.get(declared.upper())
    if match := re.fullmatch(
        r"(?i)(?:DECIMAL|DECIMAL REAL|NUMERIC)\s*\(\d+,\s*(\d\d?)\)", declared
    ):
        zero = Decimal(0).scaleb(-int(match[1]))
        parse = lambda number: Decimal(repr(number)) + zero  # noqa: E731 - as the other parsers
    try:
        return [None if cell is None else parse(cell) for cell in cells] if parse else cells
    except (ValueError, TypeError, LookupError, ArithmeticError):
        return cells


def frame_of(
    names: Sequence[str],
    columns: Sequence[Any],
    plain: Callable[[Any], Any],
    *,
    exact_decimals: bool,
) -> Any:
    """Return lists or Arrow arrays as a DataFrame; ``plain`` converts values of unusual types."""
    import pandas as pd
    import pyarrow
    from pyarrow import types

    series = {}
    for name, column in zip(names, columns, strict=True):
        if isinstance(column, list):
            series[name] = _series(column, plain, exact_decimals)
        elif types.is_decimal(column.type):
            cells = column.to_pylist()  # DuckDB divides in floats, so all digits are data
            series[name] = _series(cells, plain, exact_decimals or not all(map(fits_float, cells)))
        elif types.is_interval(column.type) and not any(x and x.months for x in column.to_pylist()):
            spans = [x and timedelta(x.days, 0, x.nanoseconds // 1000) for x in column.to_pylist()]
            series[name] = pd.Series(spans, dtype="timedelta64[us]")
        elif column.null_count and (types.is_integer(column.type) or types.is_boolean(column.type)):
            others = {pyarrow.bool_(): pd.BooleanDtype(), pyarrow.uint64(): pd.UInt64Dtype()}
            dtype = others.get(column.type, pd.Int64Dtype())
            series[name] = column.to_pandas(types_mapper={column.type: dtype}.get)
        else:
            series[name] = column.to_pandas(use_threads=False, integer_object_nulls=True)
    return pd.DataFrame(series)


def _series(cells: list[Any], plain: Callable[[Any], Any], exact_decimals: bool) -> Any:
    import pandas as pd

    present = [cell for cell in cells if cell is not None]
    kinds, has_nulls = set(map(type, present)), len(present) < len(cells)
    dtype: Any = None
    if not kinds <= _KEPT:
        cells = list(map(plain, cells))
    elif kinds == {Decimal}:
        if all(cell.as_tuple().exponent == 0 for cell in present):  # as sums of integers are
            return _series(list(map(plain, cells)), plain, exact_decimals)
        # a quotient has more digits than a float, but they are not data
        if not exact_decimals and all(
            fits_float(cell) or cell.as_tuple().exponent <= -_QUOTIENT_SCALE for cell in present
        ):
            dtype = float
    elif kinds == {int}:
        is_int64 = min(present) >= -(2**63) and max(present) < 2**63
        dtype = object if not is_int64 else "Int64" if has_nulls else "int64"
    elif kinds == {bool} and has_nulls:
        dtype = "boolean"
    elif kinds == {int, float} and any(float(cell) != cell for cell in present):
        dtype = object
    elif kinds == {datetime}:
        zones = {cell.tzinfo for cell in present}
        if len(zones) > 1 and None not in zones:
            cells, zones = [cell and cell.astimezone(UTC) for cell in cells], {UTC}
        if len(zones) == 1:  # pandas 2 infers nanoseconds, which end in 2262
            dtype = pd.DatetimeTZDtype("us", zone) if (zone := zones.pop()) else "datetime64[us]"
    return pd.Series(cells, dtype=dtype)
