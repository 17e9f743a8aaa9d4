"""Converts, replaces, joins and compares cells as polars does, each row by itself."""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.strings import spell_cells


def numerals(texts: Any) -> Any:
    """Return the strings that are plain numbers, such as -1.5 or 1e3; the others become empty."""
    texts = texts.astype("string")
    pattern = r"[-+]?(?:(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]+)?|(?i:inf|infinity))"
    return texts.where(texts.str.fullmatch(pattern, na=False))


def cast_floats(values: Any) -> Any:
    """Convert numbers, booleans or `numerals` to floats."""
    return pd.Series(values.to_numpy("float64", na_value=np.nan), values.index)


def cast_integers(values: Any) -> Any:
    """Convert to integers, dropping fractions; what is no 64-bit integer becomes empty."""
    if values.dtype.kind in "ib":
        return values.astype("int64" if isinstance(values.dtype, np.dtype) else "Int64")
    if values.dtype.kind == "f":
        whole = np.trunc(cast_floats(values))
        return whole.where((whole >= -(2.0**63)) & (whole < 2.0**63)).astype("Int64")
    codes, texts = values.astype("string").factorize()
    is_whole = texts.str.fullmatch(r"[-+]?0*[0-9]{1,19}")
    numbers = (int(text) if fits else 2**63 for text, fits in zip(texts, is_whole, strict=True))
    integers = pd.array([x if -(2**63) <= x < 2**63 else None for x in numbers], dtype="Int64")
    return pd.Series(integers.take(codes, allow_fill=True), values.index)


def cast_texts(values: Any) -> Any:
    """Convert to strings; unlike in `spell_cells`, a whole float is 2.0 and a boolean is true."""
    if values.dtype.kind != "f":
        texts = spell_cells(values)
        is_boolean = pd.api.types.infer_dtype(values) == "boolean"
        return texts.str.lower() if is_boolean else texts
    codes, numbers = cast_floats(values).factorize()
    texts = [
        np.format_float_positional(number, trim="0")
        if number == 0 or 1e-5 <= abs(number) < 1e16
        else np.format_float_scientific(number, trim="-", exp_digits=1)
        for number in numbers + 0.0  # no -0.0, which `factorize` takes for 0.0
    ]
    return pd.Series(pd.array(texts, dtype="string").take(codes, allow_fill=True), values.index)


def replace_values(values: Any, old: list[Any], new: list[Any], dtype: str) -> Any:
    """Return the new value for each cell that is among the old ones; the others become empty."""
    places = {value: at for at, value in enumerate(old)}
    codes, distinct = values.factorize()  # an empty cell has the code -1
    positions = np.array([places.get(value, -1) for value in [*distinct, None]])
    cells = pd.Series(new, dtype=dtype).array.take(positions[codes], allow_fill=True)
    return pd.Series(cells, values.index)


def join_texts(*columns: Any, separator: str, ignore_nulls: bool) -> Any:
    """Join the strings of each row. An empty cell is skipped, or else makes the result empty."""
    parts = [separator + column.astype("string") for column in columns]
    joined, *others = [part.fillna("") for part in parts] if ignore_nulls else parts
    for part in others:
        joined = joined + part
    return joined.str.slice(len(separator))


def extreme_texts(name: str, *columns: Any) -> Any:
    """Return the "min" or "max" of the strings of each row, skipping empty cells."""
    extreme, *others = (column.astype("string") for column in columns)
    for other in others:
        is_beyond = other < extreme if name == "min" else other > extreme
        extreme = extreme.mask(is_beyond.fillna(False) | extreme.isna(), other)
    return extreme


def are_close(first: Any, second: Any, abs_tol: float, rel_tol: float) -> Any:
    """Test two columns of floats as `math.isclose` does."""
    tolerance = np.maximum(rel_tol * np.maximum(first.abs(), second.abs()), abs_tol)
    return (first == second) | (((first - second).abs() <= tolerance) & (tolerance < np.inf))


__all__ = (
    "are_close",
    "cast_floats",
    "cast_integers",
    "cast_texts",
    "extreme_texts",
    "join_texts",
    "numerals",
    "replace_values",
)
