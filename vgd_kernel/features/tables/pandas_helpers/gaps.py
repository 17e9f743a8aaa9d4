"""Builds, parses and pivots tables, preserving integers and booleans beside missing values."""

import io
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.decimals import decimal_floats, is_arrow_decimal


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
    return data.astype(pd.array(np.empty(0, data.dtype)).dtype)


def unstack_cells(cells: Any) -> Any:
    """Turn the last level of the index into columns."""
    wide = allow_gaps(cells).unstack()
    return wide if wide.size > len(cells) else wide.astype(cells.dtype)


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
    if values.empty and values.dtype.kind in "OU":  # the same type as for empty cells
        return numbers.astype("float64" if isinstance(numbers.dtype, np.dtype) else "Float64")
    is_read = numbers.notna().to_numpy()
    if numbers.dtype.kind != "f" or is_read.all() or not is_read.any():
        return numbers
    filled = pd.to_numeric(values.reset_index(drop=True)[is_read], errors="coerce")
    if filled.dtype.kind not in "iu":
        return numbers
    return allow_gaps(filled).reindex(range(len(values))).set_axis(values.index)


def nan_as_empty(values: Any) -> Any:
    """Turn NaN into an empty cell; to a file, it is a value."""
    if isinstance(values, np.ndarray) and values.dtype.kind == "f":
        return np.where(np.isnan(values), np.nan, values)
    if not isinstance(values, pd.Series) or values.dtype.kind != "f":
        return values
    is_nan = values.ne(values)
    return values.mask(is_nan) if is_nan.any() else values


def keep_integers(values: Any) -> Any:
    """Return counts or date parts as integers, which pandas makes floats beside an empty cell."""
    if values.dtype.kind == "f":
        return values.astype("Int64")
    return values.astype("int64") if values.dtype == "int32" else values


def filled_if_needed(values: Any, filled: Any) -> Any:
    """Return the filled copy of a column only if it has empty cells, so integers stay integers."""
    return filled if values.hasnans else values


def expect_filled(values: Any, is_required: Any) -> Any:
    """Return the result of a strict function, after checking that no row has lost its value."""
    if count := (values.isna() & is_required).sum():
        raise ValueError(f"A strict function has no result for {count} of the rows.")
    return values


__all__ = (
    "allow_gaps",
    "expect_filled",
    "filled_if_needed",
    "keep_integers",
    "make_table",
    "nan_as_empty",
    "parse_csv",
    "parse_numbers",
    "unstack_cells",
)
