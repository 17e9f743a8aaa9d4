"""Removes float rounding noise from arithmetic. It avoids pandas, since polars queries call it."""

from typing import Any

import numpy as np

_CHUNK = 15_000
"""The intermediate results for so many rows stay in the processor's cache and the heap."""


def drop_noise(numbers: Any, sizes: Any) -> Any:
    """Round an array to 8 decimal places (large sizes to fewer) where only binary noise is lost."""
    scale: Any = 1e8
    if not sizes.max(initial=0) < 1e6 and (is_large := sizes >= 1e6).any():
        scale = np.where(is_large, 1e4, 1e8)
        if (is_huge := sizes >= 1e10).any():
            scale[is_huge] = np.where(sizes[is_huge] < 1e13, 1e2, np.nan)
        # terms that cancel bring only their own rounding, less than a microsecond of epoch seconds
        sizes = sizes - 0.75 * is_large * (sizes - abs(numbers))
    rounded = numbers * scale
    np.rint(rounded, out=rounded)
    rounded /= scale
    rounded += 0.0
    error = rounded - numbers
    np.abs(error, out=error)
    error *= 2.0**51
    is_noise = (error <= sizes) & ((rounded != 0) | (numbers == 0))
    return rounded if is_noise.all() else np.where(is_noise, rounded, numbers)


def float_formula(formula: Any, columns: Any) -> Any:
    """Calculate nested tuples of (left, sign, right); an integer is the position of a column."""
    operations = {"+": np.add, "-": np.subtract, "*": np.multiply, "/": np.divide}
    arrays = np.broadcast_arrays(*(np.atleast_1d(np.asarray(each, "float64")) for each in columns))

    def value(part: Any, rows: slice) -> Any:
        if not isinstance(part, tuple):
            return arrays[part][rows] if isinstance(part, int) else part
        left, sign, right = value(part[0], rows), part[1], value(part[2], rows)
        numbers = operations[sign](left, right)
        return drop_noise(numbers, abs(left) + abs(right) if sign in "+-" else abs(numbers))

    result = np.empty(len(arrays[0]))
    with np.errstate(all="ignore"):
        for start in range(0, len(result), _CHUNK):
            rows = slice(start, start + _CHUNK)
            result[rows] = value(formula, rows)
    return result


__all__ = ("drop_noise",)
