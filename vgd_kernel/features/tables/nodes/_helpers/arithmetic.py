"""Arithmetic by decimal digits, and comparisons that use every digit."""

from __future__ import annotations

import decimal
import operator
from typing import Any

import numpy as np
import pandas as pd

_OVERFLOW = "An integer result exceeds 9.2e18. Calculate with floats instead."


def to_decimal(value: Any) -> Any:
    """Return a number with the digits that it shows, or None if it is no number."""
    try:
        number = decimal.Decimal(int(value) if isinstance(value, bool) else str(value))
    except decimal.InvalidOperation:
        return None
    return None if number.is_nan() or "_" in str(value) else number


def as_decimals(values: Any) -> Any:
    """Return a column as Decimal objects."""
    return pd.Series([to_decimal(value) for value in values], index=values.index, dtype=object)


def as_floats(values: Any) -> Any:
    """Return a column of numbers as an array, with NaN for empty cells."""
    return values.to_numpy(dtype="float64", na_value=np.nan)


def apply_operator(left: Any, sign: str, right: Any, *more: Any) -> Any:
    """Return the result of a binary operator, or of several from left to right."""
    names = {"+": "add", "-": "sub", "*": "mul", "**": "pow", "==": "eq", "!=": "ne"}
    names |= {"/": "truediv", "<": "lt", "<=": "le", ">": "gt", ">=": "ge"}
    result = operator.attrgetter(names[sign])(operator)(left, right)
    return apply_operator(result, *more) if more else result


def integer_math(left: Any, sign: str, right: Any, *more: Any) -> Any:
    """Calculate with integers, and raise where pandas would wrap around."""
    result = apply_operator(left, sign, right)
    if pd.Series(abs(apply_operator(left * 1.0, sign, right) - result) > 2**62).any():
        raise OverflowError(_OVERFLOW)
    return integer_math(result, *more) if more else result


def expect_negatable(values: Any) -> Any:
    """Return integers, after checking that none wraps around when its sign changes."""
    if pd.Series(values == -(2**63)).any():
        raise OverflowError(_OVERFLOW)
    return values


def float_math(left: Any, sign: str, right: Any, *more: Any) -> Any:
    """Calculate without binary noise, from left to right: 3 * 1.1 is 3.3."""
    result = apply_operator(left, sign, right)
    if (cells := pd.Series(result)).dtype in ("float64", "Float64"):
        size = abs(left * 1.0) + abs(right * 1.0) if sign in "+-" else abs(result)
        clean = drop_noise(as_floats(cells), as_floats(pd.Series(size)))
        result = pd.Series(clean, cells.index, cells.dtype) if np.ndim(result) else clean[0]
    return float_math(result, *more) if more else result


def float_divmod(left: Any, sign: str, right: Any) -> Any:
    """Return // or % by the decimal digits: 0.3 // 0.1 is 3, and 0.3 % 0.1 is 0."""
    result = left // right if sign == "//" else left % right
    if (cells := pd.Series(result)).dtype not in ("float64", "Float64"):
        return result
    a, b = (as_floats(pd.Series(side, cells.index)) for side in (left, right))
    clean = as_floats(cells)
    with np.errstate(all="ignore"):
        for scale in (1e12, 1e8, 1e4, 1e2):
            x, y = np.rint(a * scale), np.rint(b * scale)
            is_exact = (x / scale == a) & (y / scale == b) & (abs(x) + abs(y) < 1e15)
            clean = np.where(is_exact, x // y if sign == "//" else x % y / scale, clean)
    return pd.Series(clean, cells.index, cells.dtype) if np.ndim(result) else clean[0]


def drop_noise(numbers: Any, sizes: Any) -> Any:
    """Round an array to 8 decimal places (large sizes to fewer) where only binary noise is lost."""
    scale: Any = 1e8
    if (sizes >= 1e6).any():
        scale = np.select([sizes < 1e6, sizes < 1e10, sizes < 1e13], [1e8, 1e4, 1e2], np.nan)
    with np.errstate(all="ignore"):
        rounded = np.rint(numbers * scale) / scale + 0.0
        return np.where(abs(rounded - numbers) <= sizes * 2.0**-51, rounded, numbers)


def integer_divisor(values: Any) -> Any:
    """Return integers as floats if one is 0, because pandas' nullable 1 // 0 is 0."""
    return values * 1.0 if pd.Series(values == 0).any() else values


def decimal_math(left: Any, sign: str, right: Any) -> Any:
    """Calculate with two columns, or compare them, without rounding."""
    pairs = zip(as_decimals(left), as_decimals(right), strict=True)
    with decimal.localcontext(prec=100):
        cells = [None if a is None or b is None else apply_operator(a, sign, b) for a, b in pairs]
    return pd.Series(cells, index=left.index, dtype=object)


def decimal_extreme(function: str, *columns: Any) -> Any:
    """Return the exact min or max of one column, or of each row of several."""
    pick, cells = min if function == "min" else max, [as_decimals(each) for each in columns]
    rows: Any = cells if len(cells) == 1 else zip(*cells, strict=True)
    picks = [pick((cell for cell in row if cell is not None), default=None) for row in rows]
    return pd.Series(picks[0] if len(cells) == 1 else picks, index=cells[0].index, dtype=object)


def compare_exactly(left: Any, sign: str, right: Any) -> Any:
    """Compare two columns as numbers, including the digits that a float cannot hold."""
    first, second = (as_floats(pd.to_numeric(side, errors="coerce")) for side in (left, right))
    result = apply_operator(first, sign, second)
    is_close = np.isclose(first, second, rtol=1e-14, atol=0)
    if "O" not in (left.dtype.kind, right.dtype.kind):
        is_close &= abs(first) >= 2**53
    result[is_close] = decimal_math(left[is_close], sign, right[is_close]).to_numpy(bool)
    return pd.Series(result, index=left.index)


def round_decimal(values: Any, digits: int = 0, half_even: bool = False) -> Any:
    """Round by decimal digits, as Excel and SQL do: 1.005 becomes 1.01."""
    context = decimal.Context(400, decimal.ROUND_HALF_EVEN if half_even else decimal.ROUND_HALF_UP)

    def exact(value: Any) -> Any:
        if (number := to_decimal(value)) is None or number.is_infinite():
            return number
        return context.add(context.quantize(number, decimal.Decimal(1).scaleb(-digits)), 0)

    if values.dtype.kind in "iu":
        if digits >= 0:
            return values
        cells = [None if pd.isna(value) else int(exact(value)) for value in values]
        return pd.Series(cells, index=values.index, dtype=values.dtype)
    if values.dtype.kind != "f":
        return pd.Series([exact(value) for value in values], index=values.index, dtype=object)
    numbers, is_short = as_floats(values), values.dtype.itemsize < 8
    if is_short:
        numbers = numbers.astype("float32").astype(str).astype("float64")
    up, down = 10.0 ** max(digits, 0), 10.0 ** max(-digits, 0)
    scaled = abs(numbers) * up / down
    fraction, whole = np.modf(scaled)
    is_tie = abs(fraction - 0.5) <= scaled * 2.0**-51
    whole += np.where(is_tie, whole % 2 if half_even else 1, fraction > 0.5)
    result = np.copysign(whole * down / up, numbers) + 0.0
    result[scaled >= 1e14] = [float(exact(value)) for value in numbers[scaled >= 1e14]]
    return pd.Series(result, index=values.index, dtype="float64" if is_short else values.dtype)


def round_down(values: Any) -> Any:
    """Return the floor; before version 2.1, NumPy turns integers into floats."""
    return values if values.dtype.kind in "iu" else np.floor(values)


def round_up(values: Any) -> Any:
    """Return the ceiling; integers keep their type."""
    return values if values.dtype.kind in "iu" else np.ceil(values)


def clean_sum(totals: Any, magnitudes: Any) -> Any:
    """Round sums to 15 digits where that only removes binary noise: 26.099999999999998 is 26.1."""
    total, magnitude = as_floats(totals), as_floats(magnitudes)
    with np.errstate(all="ignore"):
        scale = 10.0 ** np.clip(14 - np.floor(np.log10(magnitude)), 0, 22)
        rounded = np.rint(total * scale) / scale + 0.0
        is_noise = (abs(rounded - total) <= magnitude * 2.0**-51) & (magnitude < 1e14)
    return pd.Series(np.where(is_noise, rounded, total), index=totals.index, dtype=totals.dtype)


__all__ = (
    "apply_operator",
    "as_decimals",
    "as_floats",
    "clean_sum",
    "compare_exactly",
    "decimal_extreme",
    "decimal_math",
    "drop_noise",
    "expect_negatable",
    "float_divmod",
    "float_math",
    "integer_divisor",
    "integer_math",
    "round_decimal",
    "round_down",
    "round_up",
    "to_decimal",
)
