"""Maps pandas dtypes to polars types, converts results, and builds synthetic probe rows."""

from __future__ import annotations

import pickle
import re
from collections.abc import Collection, Mapping, Sequence
from datetime import time
from decimal import Decimal
from functools import lru_cache
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa

from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    stored_nans,
    to_arrow,
    uuid_array,
)
from vgd_kernel.features.tables.pandas_helpers.gaps import allow_gaps
from vgd_kernel.features.tables.pandas_helpers.strings import is_strings
from vgd_kernel.features.tables.plan.lowering.query import HIDDEN, LABEL, NotLowered
from vgd_kernel.features.tables.steps.table import kind_of
from vgd_kernel.toolkit.units.times import zone_name

WORDS = ("ab", "cd", "ef", "gh")
_ROWS = len(WORDS)
_INDEX = pd.RangeIndex(_ROWS)
"""Of all made-up columns, so that pandas need not align them."""
_NAMED: Mapping[str, pl.DataType] = {
    str(each).lower(): each()
    for each in (
        pl.Int8, pl.Int16, pl.Int32, pl.Int64, pl.UInt8, pl.UInt16, pl.UInt32, pl.Float64,
        pl.Boolean, pl.String,
    )
} | {"bool": pl.Boolean(), "bool[pyarrow]": pl.Boolean(), "str": pl.String()}  # fmt: skip
_DAYS = "date32[day][pyarrow]"


@lru_cache(256, typed=True)
def polars_type(dtype: Any) -> pl.DataType | None:
    """Return the type in which polars calculates as pandas does; None if there is none."""
    if isinstance(dtype, pd.ArrowDtype) and pa.types.is_decimal128(arrow := dtype.pyarrow_dtype):
        return pl.Decimal(arrow.precision, arrow.scale) if arrow.scale >= 0 else None
    if dtype.kind in "Mm" and not isinstance(dtype, pd.ArrowDtype):
        unit: Any = getattr(dtype, "unit", None) or np.datetime_data(dtype)[0]
        unit, zone = "ms" if unit == "s" else unit, getattr(dtype, "tz", None)
        if zone is not None and zone_name(zone).startswith(("UTC+", "UTC-")):
            return None
        return pl.Duration(unit) if dtype.kind == "m" else pl.Datetime(unit, zone and str(zone))
    if dtype.name.startswith(("time32", "time64")):
        return pl.Time()
    return pl.Date() if dtype.name == _DAYS else _NAMED.get(dtype.name.lower())


def is_text_list(dtype: Any) -> bool:
    """Return whether a dtype has a list of strings in each cell, as split text does."""
    return re.fullmatch(r"(large_)?list<\w+: (large_)?string>\[pyarrow\]", dtype.name) is not None


def is_text(column: pd.Series[Any]) -> bool:
    """Return whether a column holds strings, or unordered categories that are strings."""
    dtype = column.dtype
    if isinstance(dtype, pd.CategoricalDtype):
        return not dtype.ordered and kind_of(column) == "text"
    return is_strings(column)


def is_arrow_text(dtype: Any) -> bool:
    """Return whether pandas stores a dtype's strings in an Arrow array."""
    return isinstance(dtype, pd.StringDtype) and dtype.storage == "pyarrow"


def cells(probe: pd.DataFrame, name: str) -> pl.Expr:
    """Return a column for comparing, sorting and counting, with null for every empty cell.

    Raises:
        NotLowered: polars compares its type differently.
    """
    column = probe[name]
    if column.dtype.kind == "f":
        return pl.col(name).fill_nan(None)
    is_plain = column.dtype == object and kind_of(column) in ("date", "number")
    if is_plain or is_text(column) or polars_type(column.dtype) is not None:
        return pl.col(name)
    raise unsupported(name, column.dtype)


def unsupported(name: str, dtype: Any) -> NotLowered:
    """Return the `NotLowered` error for a column type that only pandas supports."""
    return NotLowered(f'Only pandas can do this with column "{name}" of type {dtype}.')


def make_probe(
    like: pd.DataFrame,
    gaps: Collection[str] = (),
    *,
    origins: Sequence[pd.DataFrame] = (),
) -> pd.DataFrame:
    """Return synthetic rows, so that a step's generated code does not depend on a data sample.

    Args:
        like: Has the columns and dtypes.
        gaps: The columns that get an empty cell, if their dtype allows.
        origins: Supply Python objects, such as dates, of which ``like`` has none left.
    """
    columns = {}
    for name, dtype in like.dtypes.items():
        has_gap = name in gaps and not (isinstance(dtype, np.dtype) and dtype.kind in "iub")
        if dtype.kind in "iufbMm" or polars_type(dtype) is not None:
            columns[name] = _made_up(dtype, has_gap)
            continue
        if not (column := like[name]).count():
            own = (each[name] for each in origins if name in each)
            column = next((each for each in own if dtype in (object, each.dtype)), column).astype(
                dtype
            )
        known = dtype.categories if isinstance(dtype, pd.CategoricalDtype) else column.dropna()
        values = WORDS if is_strings(column) else ((list(known[:_ROWS]) or [None]) * _ROWS)[:_ROWS]
        columns[name] = _column(list(values), dtype, has_gap)
    return pd.DataFrame(columns, index=_INDEX, copy=False)


@lru_cache(256, typed=True)
def _made_up(dtype: Any, has_gap: bool) -> pd.Series[Any]:
    numbers = np.arange(1, _ROWS + 1)
    values: Any = list(WORDS)
    if dtype.kind in "iufb":
        values = {"f": numbers + 0.25, "b": numbers % 2 == 1}.get(dtype.kind, numbers)
    elif isinstance(kind := polars_type(dtype), pl.Decimal):
        values = [Decimal(int(each)).scaleb(-kind.scale) for each in numbers]
    elif kind == pl.Time:
        values = [time(each, each, each) for each in numbers]
    elif dtype.kind in "Mm":
        values = pd.to_timedelta(numbers * 90_061, unit="s")
        if dtype.kind == "M":
            values += pd.Timestamp("2024-01-01", tz=getattr(dtype, "tz", None))
    return _column(values, dtype, has_gap)


def _column(values: Any, dtype: Any, has_gap: bool) -> pd.Series[Any]:
    if "arrow.uuid" in dtype.name:  # Arrow 18 takes only bytes for these, and cannot set a cell
        values = [*values[:-1], None] if has_gap else values
        return pd.Series(pd.arrays.ArrowExtensionArray(uuid_array(values, dtype.pyarrow_dtype)))
    column: pd.Series[Any] = pd.Series(values, _INDEX, dtype)
    if has_gap:
        column.iloc[-1] = None
    return column


def nullable(dtype: Any) -> Any:
    """Return the dtype of a column once it has an empty cell."""
    is_strict = isinstance(dtype, np.dtype) and dtype.kind in "iub"
    return allow_gaps(pd.Series([], dtype=dtype)).dtype if is_strict else dtype


def from_pandas(frame: pd.DataFrame) -> pl.DataFrame:
    """Return a table for a query; objects such as lists and dicts pass through it as bytes.

    Raises:
        NotLowered: A column cannot be restored afterward.
    """
    columns = []
    for name, column in frame.items():
        kind = pd.api.types.infer_dtype(column) if column.dtype == object else ""
        try:
            if re.search("decimal256|<.*extension<", column.dtype.name):  # polars fails on these
                raise TypeError(kind)
            if stored_nans(column) is not None:
                columns.append(pl.DataFrame(to_arrow(column.to_frame())).to_series())
            elif kind in ("", "string", "date", "boolean", "integer", "floating"):
                columns.append(pl.from_pandas(column.to_frame()).to_series())
            elif kind_of(column) in ("number", "date"):
                raise TypeError(kind)
            else:
                dumps = [None if each is None else pickle.dumps(each) for each in column]
                columns.append(pl.Series(str(name), dumps, pl.Binary))
        except Exception:  # noqa: BLE001 - an object may raise anything when it is pickled
            raise NotLowered(f'Column "{name}" has values that only pandas supports.') from None
    return pl.DataFrame(columns)


def to_pandas(table: pl.DataFrame, dtypes: Mapping[Any, Any]) -> pd.DataFrame:
    """Return a result in the pandas dtypes, with its labels as the index.

    Raises:
        NotLowered: A categorical column has values that its first rows did not announce.
    """
    columns = {
        column.name: _converted(column, dtypes.get(column.name))
        for column in table
        if not column.name.startswith(HIDDEN)
    }
    frame = pd.DataFrame(columns, copy=False)
    if LABEL in table.columns and table.height:
        labels = table[LABEL]
        if labels[-1] != table.height - 1 or not labels.is_sorted():
            frame.index = pd.Index(labels.cast(pl.Int64).to_numpy())
    return frame


def copy_of_arrow(name: str, column: Any, dtype: Any) -> pd.Series[Any]:
    """Convert a chunked array like `to_pandas`, to a column that shares no memory with it."""
    values: Any
    kind, chunks = column.type, column.chunks or [pa.array([], column.type)]
    if isinstance(dtype, pd.ArrowDtype) and dtype.pyarrow_dtype == kind:
        return pd.Series(pd.arrays.ArrowExtensionArray(pa.concat_arrays(chunks)))
    if dtype.kind == "f" and pa.types.is_floating(kind):
        values = np.concatenate([each.to_numpy(zero_copy_only=False) for each in chunks])
    elif dtype.kind in "iu" and pa.types.is_integer(kind):
        filled = (each.fill_null(0) if each.null_count else each for each in chunks)
        values = np.concatenate([each.to_numpy() for each in filled])
        if column.null_count:
            values = pd.arrays.IntegerArray(values, np.array(column.is_null()))
            dtype = nullable(dtype)
    elif isinstance(dtype, pd.StringDtype) and pa.types.is_large_string(kind):
        values = pd.array(pa.concat_arrays(chunks), dtype)
    else:
        return _converted(pl.Series(name, pa.concat_arrays(chunks)), dtype)
    return pd.Series(values, copy=False).astype(dtype)


def _converted(column: pl.Series, dtype: Any) -> pd.Series[Any]:
    if isinstance(dtype, pd.ArrowDtype):
        try:
            array = column.to_arrow().cast(dtype.pyarrow_dtype)
        except pa.ArrowInvalid, pa.ArrowTypeError:
            if "not null" not in dtype.name:  # polars has nulls in all fields of an empty struct
                raise
            array = pa.array(column.to_arrow().to_pylist(), dtype.pyarrow_dtype)
        return pd.Series(pd.arrays.ArrowExtensionArray(array))
    if dtype is not None and dtype == np.dtype(object):
        if column.dtype == pl.Binary:  # see `from_pandas`
            return pd.Series([each and pickle.loads(each) for each in column], dtype=object)  # noqa: S301
        objects = column.to_arrow().to_pandas(integer_object_nulls=True)
        return pd.Series(objects, dtype=object)
    if isinstance(dtype, pd.CategoricalDtype):
        codes = dtype.categories.get_indexer(pd.Index(column.to_pandas()))
        if (codes < 0).sum() > column.null_count():
            raise NotLowered(f'The categories of column "{column.name}" vary within the source.')
        return pd.Series(pd.Categorical.from_codes(codes, dtype=dtype))
    if column.dtype.is_integer() or column.dtype == pl.Boolean:
        values: Any = column.fill_null(strategy="zero").to_numpy(writable=True)
        if column.has_nulls():
            values, dtype = pd.array(values, copy=False), nullable(dtype)
            values[column.is_null().to_numpy()] = pd.NA
        series = pd.Series(values, copy=False)
    elif column.dtype.is_float():
        series = pd.Series(column.to_numpy(writable=True), copy=False)
    else:
        series = column.to_pandas()
        series = series.copy() if column.dtype.is_temporal() else series  # Arrow's is read-only
    return series if dtype is None else series.astype(dtype)
