"""Builds, appends and reshapes tables, preserving integers and booleans beside empty cells."""

from __future__ import annotations

import io
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.nodes._helpers.decimals import decimal_floats, is_arrow_decimal


def allow_gaps(data: Any) -> Any:
    """Return a column or table in types that can hold empty cells."""
    if isinstance(data, pd.DataFrame):
        result = data.copy(deep=False)
        for at, dtype in enumerate(data.dtypes):
            if dtype.kind in "iub":
                result.isetitem(at, allow_gaps(data.iloc[:, at]))
        return result
    if not isinstance(data.dtype, np.dtype) or data.dtype.kind not in "iub":
        return data
    return data.astype({"bool": "boolean", "uint64": "UInt64"}.get(data.dtype.name, "Int64"))


def restore_types(result: Any, *sources: Any) -> Any:
    """Give columns that have gained no empty cell the plain type that they had in the sources."""
    for name, dtype in result.dtypes.items():
        if dtype.kind in "iubf" and not isinstance(dtype, np.dtype):
            before = [source[name].dtype for source in sources if name in source]
            is_plain = before and all(isinstance(each, np.dtype) for each in before)
            if is_plain and (dtype.kind == "f" or not result[name].hasnans):
                is_same = len(set(before)) == 1
                result[name] = result[name].astype(before[0] if is_same else dtype.numpy_dtype)
    return result


def common_type(*columns: Any) -> list[Any]:
    """Return columns in types that can be combined without changing a value."""
    filled = [column for column in columns if column.count()]
    if not filled or len({column.dtype for column in columns}) == 1:
        return list(columns)
    empty = allow_gaps(filled[0].head(0)).reset_index(drop=True)
    parts = [
        allow_gaps(each) if each.count() else empty.reindex(range(len(each))).set_axis(each.index)
        for each in columns
    ]
    kinds = {part.dtype.kind for part in parts}
    integers = [column for column in filled if column.dtype.kind in "iu"]
    if len(kinds) > 1 and any(each.max() > 2**53 or each.min() < -(2**53) for each in integers):
        return [part.astype(object) for part in parts]
    if kinds == {"M"} and all(part.dt.tz is not None for part in parts):
        return [part.dt.tz_convert(parts[0].dt.tz) for part in parts]
    return parts


def append_rows(*tables: Any) -> Any:
    """Return tables one below the other, with their columns matched by name."""
    columns = {}
    for name in dict.fromkeys(name for table in tables for name in table.columns):
        parts = [t[name] if name in t else pd.Series(np.nan, index=t.index) for t in tables]
        columns[name] = pd.concat(common_type(*parts), ignore_index=True)
    return restore_types(pd.DataFrame(columns, copy=False), *(t for t in tables if len(t)))


def unstack_cells(cells: Any) -> Any:
    """Turn the last level of the index into columns."""
    wide = allow_gaps(cells).unstack()
    return wide if wide.size > len(cells) else wide.astype(cells.dtype)


def melt_columns(table: Any, id_vars: list[str], value_vars: Any = None, **names: str) -> Any:
    """Turn columns into rows."""
    chosen = value_vars or list(table.columns.drop(id_vars))
    result = table.melt(id_vars, chosen, **names)
    if table[chosen].dtypes.nunique() > 1:
        parts = [table[name].to_frame("value") for name in chosen]
        result[names["value_name"]] = append_rows(*parts)["value"]
    return result


def make_table(data: Any) -> Any:
    """Return a table of a list of rows or a dict of columns."""
    table = pd.DataFrame(data)
    suspects = [at for at, dtype in enumerate(table.dtypes) if dtype in ("float64", "object")]
    suspects = [at for at in suspects if table.iloc[:, at].hasnans]
    cells = pd.DataFrame(data, dtype=object) if suspects else table
    for at in suspects:
        column = cells.iloc[:, at]
        kind = pd.api.types.infer_dtype(filled := column.dropna())
        if kind in ("boolean", "integer"):
            dtype = allow_gaps(filled.infer_objects()).dtype
            table.isetitem(at, pd.array(column.where(column.notna(), None).tolist(), dtype=dtype))
    return table


def parse_csv(text: str) -> Any:
    """Return a table of CSV text."""
    table = pd.read_csv(io.StringIO(text))
    if table.isna().to_numpy().any():
        for name, column in pd.read_csv(io.StringIO(text), dtype_backend="numpy_nullable").items():
            if column.dtype.kind in "iub" and 0 < column.count() < len(column):
                table[name] = column.array
    return table


def parse_numbers(values: Any) -> Any:
    """Convert to numbers; an invalid cell becomes empty, and integers stay integers."""
    if values.dtype.name == "null[pyarrow]":
        return values.astype("float64")
    if is_arrow_decimal(values):
        return decimal_floats(values)
    numbers = pd.to_numeric(values, errors="coerce")
    is_read = numbers.notna().to_numpy()
    if numbers.dtype.kind != "f" or is_read.all() or not is_read.any():
        return numbers
    filled = pd.to_numeric(values.reset_index(drop=True)[is_read], errors="coerce")
    if filled.dtype.kind not in "iu":
        return numbers
    return allow_gaps(filled).reindex(range(len(values))).set_axis(values.index)


def drop_fractions(values: Any) -> Any:
    """Return floats as integers if all of them are whole."""
    filled = values.dropna()
    is_whole = ((filled == filled.round()) & (filled.abs() < 2**53)).all()
    return values.astype("Int64") if is_whole else values


def nan_as_empty(values: Any) -> Any:
    """Turn NaN into an empty cell; the nullable types of pandas 2 treat it as a value."""
    if isinstance(values.dtype, np.dtype) or values.dtype.kind != "f":
        return values
    is_nan = values.ne(values)
    return values.mask(is_nan) if is_nan.any() else values


def keep_integers(values: Any) -> Any:
    """Return counts or date parts as integers, which pandas makes floats beside an empty cell."""
    return values.astype("Int64") if values.dtype.kind == "f" else values


__all__ = (
    "allow_gaps",
    "append_rows",
    "common_type",
    "drop_fractions",
    "keep_integers",
    "make_table",
    "melt_columns",
    "nan_as_empty",
    "parse_csv",
    "parse_numbers",
    "restore_types",
    "unstack_cells",
)
