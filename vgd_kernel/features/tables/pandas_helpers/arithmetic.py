"""Column arithmetic, rounding and comparisons that avoid float errors and integer overflow."""

import decimal
import operator
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.decimals import (
    arrow_math,
    cast_decimals,
    common_digits,
    decimal_digits,
    decimal_floats,
    from_unscaled,
    is_arrow_decimal,
    unscaled,
)
from vgd_kernel.features.tables.pandas_helpers.noise import float_formula

_OVERFLOW = "An integer result exceeds 9.2e18. Calculate with floats instead."


def to_decimal(value: Any) -> Any:
    """Return a number with the digits that it shows, or None if it is no number."""
    try:
        number = decimal.Decimal(int(value) if isinstance(value, bool) else str(value))
    except decimal.InvalidOperation:
        return None
    return None if number.is_nan() or "_" in str(value) else number


def decimal_objects(values: Any) -> Any:
    """Return a column as Decimal objects."""
    return pd.Series([to_decimal(value) for value in values], index=values.index, dtype=object)


def as_decimals(values: Any, digits: Any = None) -> Any:
    """Return a column as decimals: Arrow's if it has those, or fits a precision and scale."""
    if not digits and is_arrow_decimal(values):
        return values
    cast = cast_decimals(values, digits, values.index) if digits else None
    return decimal_objects(values) if cast is None else cast


def padded_decimals(values: Any) -> Any:
    """Return floats as decimals with 8 places; unchanged unless these hold all that they show."""
    numbers = values.fillna(0).to_numpy("float64")
    if not (abs(numbers) < 1e7).all():
        return values
    units = np.rint(numbers * 1e8)
    if not np.array_equal(units / 1e8, numbers):
        return values
    return from_unscaled(units.astype("int64"), (15, 8), values.isna().to_numpy(), values.index)


def repeat_decimal(value: Any, index: Any, precision: int = 0) -> Any:
    """Return a column of one number, with the digits that it shows."""
    if (number := to_decimal(value)) is not None and number.is_finite():
        whole, _, fraction = f"{number:f}".lstrip("-0").partition(".")
        if (count := len(whole + fraction)) <= 38:
            import pyarrow as pa

            cell = pa.scalar(number, pa.decimal128(max(1, count, precision), len(fraction)))
            chunk = pa.repeat(cell, min(len(index), 2**16))  # all chunks share its memory
            cells = pa.chunked_array([chunk] * (len(index) // 2**16 + 1))[: len(index)]
            return pd.Series(pd.arrays.ArrowExtensionArray(cells), index)
    return pd.Series(number, index=index, dtype=object)


def as_floats(values: Any) -> Any:
    """Return a column of numbers as an array, with NaN for empty cells."""
    values = decimal_floats(values) if is_arrow_decimal(values) else values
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
    if (cells := pd.Series(result, copy=False)).dtype in ("float64", "Float64"):
        sides = [as_floats(pd.Series(side)) for side in (left, right)]
        clean = float_formula((0, sign, 1), sides)
        result = (
            pd.Series(clean, cells.index, cells.dtype, copy=False) if np.ndim(result) else clean[0]
        )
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


def decimal_remainder(left: Any, right: Any) -> Any:
    """Return the exact % of two columns; it has the sign of the divisor, and is empty for 0."""
    digits = common_digits(left, right)
    if decimal_digits(left) and decimal_digits(right):
        (a, a_size), (b, b_size) = (unscaled(each, digits[1]) for each in (left, right))
        if max(a_size, b_size) < 2**63:
            is_empty = left.isna().to_numpy() | (b == 0)
            return from_unscaled(a % np.where(is_empty, 1, b), digits, is_empty, left.index)
    pairs = zip(decimal_objects(left), decimal_objects(right), strict=True)
    with decimal.localcontext(decimal.Context(100, traps=[])):
        rests = [(None if a is None or not b else a % b, b) for a, b in pairs]
        cells = [rest + b if rest and (rest < 0) != (b < 0) else rest for rest, b in rests]
        # abs() turns -0 into 0.
        cells = [None if x is None or x.is_nan() else (x or abs(x)) for x in cells]
    return as_decimals(pd.Series(cells, left.index, object), digits)


def integer_divisor(values: Any, has_gaps: bool = False) -> Any:
    """Return integers as floats if one is 0, or with gaps for 0; pandas' nullable 1 // 0 is 0."""
    if not has_gaps and pd.Series(values == 0).any():
        return values * 1.0
    if not np.ndim(values) or not (is_void := values.fillna(0) == 0).any():
        return values
    return values.mask(is_void, 1).astype("Int64").mask(is_void)  # pandas sees a 0 behind a gap too


def decimal_math(left: Any, sign: str, right: Any) -> Any:
    """Calculate with two columns, or compare them, without rounding any exact value."""
    if (result := arrow_math(left, sign, right)) is not None:
        return result
    pairs = zip(decimal_objects(left), decimal_objects(right), strict=True)
    with decimal.localcontext(decimal.Context(100, traps=[])):  # 0 times infinity is empty
        cells = [None if a is None or b is None else apply_operator(a, sign, b) for a, b in pairs]
    # a float such as 86 / 60 has only 15 reliable digits, so the rest of a round product is noise
    plain, short, full = (decimal.Context(digits, traps=[]) for digits in (13, 15, 17))
    for side in (side for side in (left, right) if sign == "*" and side.dtype.kind == "f"):
        for at, factor in enumerate(decimal_objects(side)):
            if (product := cells[at]) is not None and short.plus(factor) != factor:
                is_noise = plain.plus(product) == short.plus(product)
                cells[at] = (short if is_noise else full).plus(product)
    cells = [None if isinstance(x, decimal.Decimal) and x.is_nan() else x for x in cells]
    return pd.Series(cells, index=left.index, dtype=object)


def decimal_abs(values: Any) -> Any:
    """Return the absolute values of decimals; Python's own would be rounded to 28 digits."""
    with decimal.localcontext(prec=100):
        return values.abs() if is_arrow_decimal(values) else values.fillna(np.nan).abs()


def decimal_extreme(function: str, *columns: Any) -> Any:
    """Return the exact min or max of one column, or of each row of several."""
    digits, index = common_digits(*columns), columns[0].index
    cells = [as_decimals(each, digits) for each in columns]
    if all(map(is_arrow_decimal, cells)):
        import pyarrow as pa
        from pyarrow import compute

        arrays, name = [pa.array(each) for each in cells], f"{function}_element_wise"
        result = compute.call_function(name if len(cells) > 1 else function, arrays)
        return cast_decimals(
            result if len(cells) > 1 else pa.repeat(result, len(index)), digits, index
        )
    pick, cells = min if function == "min" else max, [decimal_objects(each) for each in columns]
    rows: Any = cells if len(cells) == 1 else zip(*cells, strict=True)
    picks = [pick((cell for cell in row if cell is not None), default=None) for row in rows]
    return pd.Series(picks[0] if len(cells) == 1 else picks, index=index, dtype=object)


def widen_floats(values: Any, other: Any, by_row: bool = False) -> Any:
    """Return float32 with the digits that it shows, to match it with decimals or text.

    A cell whose binary value is in the other column keeps that: 1234567.125 shows as 1234567.1.
    """
    if values.dtype.kind != "f" or values.dtype.itemsize != 4 or other.dtype.kind not in "OU":
        return values
    ours = as_floats(values)
    theirs = as_floats(other if is_arrow_decimal(other) else pd.to_numeric(other, errors="coerce"))
    if by_row:
        is_changed = (ours != theirs) & np.isclose(ours, theirs, rtol=1e-6, atol=0)
    else:
        is_changed = ~pd.Index(ours).isin(theirs)
    distinct, places = np.unique(ours[is_changed].astype("float32"), return_inverse=True)
    result = pd.Series(ours, values.index, copy=True)
    result[is_changed] = distinct.astype(str).astype("float64")[places]
    return result


def compare_exactly(left: Any, sign: str, right: Any) -> Any:
    """Compare two columns as numbers, including the digits that a float cannot hold."""
    has_arrow = is_arrow_decimal(left) or is_arrow_decimal(right)
    if has_arrow and (result := arrow_math(left, sign, right)) is not None:
        return result
    left, right = widen_floats(left, right, by_row=True), widen_floats(right, left, by_row=True)
    first, second = (
        as_floats(side if is_arrow_decimal(side) else pd.to_numeric(side, errors="coerce"))
        for side in (left, right)
    )
    result = apply_operator(first, sign, second)
    is_close = np.isclose(first, second, rtol=1e-14, atol=0)
    if "O" not in (left.dtype.kind, right.dtype.kind):
        is_close &= abs(first) >= 2**53
    ties = decimal_objects(left[is_close]), sign, right[is_close]
    result[is_close] = decimal_math(*ties).to_numpy(bool)
    return pd.Series(result, index=left.index)


def is_among(values: Any, numbers: Any) -> Any:
    """Return for each cell whether it is exactly one of some numbers."""
    if not is_arrow_decimal(values):
        return decimal_objects(values).isin(numbers)
    import pyarrow as pa
    from pyarrow import compute

    casts = (cast_decimals([each], decimal_digits(values), None) for each in numbers)
    items = pa.array([each[0] for each in casts if each is not None], values.dtype.pyarrow_dtype)
    return pd.Series(np.array(compute.is_in(pa.array(values), items)), values.index)


def round_decimal(values: Any, digits: int = 0, half_even: bool = False, mode: str = "") -> Any:
    """Round by digits, as SQL does: 1.005 becomes 1.01. Decimals also have modes down and up."""
    mode = mode or ("half_to_even" if half_even else "half_towards_infinity")
    modes = {"down": "FLOOR", "up": "CEILING", "half_to_even": "HALF_EVEN"}
    context = decimal.Context(400, f"ROUND_{modes.get(mode, 'HALF_UP')}")

    def exact(value: Any) -> Any:
        if (number := to_decimal(value)) is None or number.is_infinite():
            return number
        return context.add(context.quantize(number, decimal.Decimal(1).scaleb(-digits)), 0)

    if values.dtype.kind in "iu":
        if digits >= 0:
            return values
        cells = [None if pd.isna(value) else int(exact(value)) for value in values]
        return pd.Series(cells, index=values.index, dtype=values.dtype)
    if is_arrow_decimal(values):
        import pyarrow as pa
        from pyarrow import compute

        (precision, scale), places = decimal_digits(values), max(digits, 0)
        wide = pa.array(values).cast(pa.decimal256(76, scale))
        rounded = compute.round(wide, digits, mode)
        size = min(38, precision - scale + places + 1), places
        if (cast := cast_decimals(rounded, size, values.index)) is not None:
            return cast
    if values.dtype.kind != "f":
        objects = pd.Series([exact(value) for value in values], index=values.index, dtype=object)
        return as_decimals(objects, (38, max(digits, 0)))
    numbers, is_short = as_floats(values), values.dtype.itemsize < 8
    if is_short:
        numbers = numbers.astype("float32").astype(str).astype("float64")
    up, down = 10.0 ** max(digits, 0), 10.0 ** max(-digits, 0)
    scaled = abs(numbers) * up / down
    fraction, whole = np.modf(scaled)
    is_tie = abs(fraction - 0.5) <= np.minimum(scaled * 2.0**-51, 2.0**-9)  # apart from noise
    is_tie |= (whole + 0.5) * down / up == abs(numbers)
    whole += np.where(is_tie, whole % 2 if half_even else 1, fraction > 0.5)
    result = np.copysign(whole * down / up, numbers) + 0.0
    result[scaled >= 1e14] = [float(exact(value)) for value in numbers[scaled >= 1e14]]
    return pd.Series(result, index=values.index, dtype="float64" if is_short else values.dtype)


def round_quotient(left: Any, right: Any, digits: int, mode: str, is_used: Any) -> Any:
    """Divide two columns, and round the exact quotients in a mode of Python's decimals.

    In a row that is not used, a division by zero is empty; an infinity would change the type.
    """
    if not np.all(is_used):
        left = left.mask((as_floats(right) == 0) & ~np.asarray(is_used, bool))
    right = padded_decimals(right) if right.dtype in ("float64", "Float64") else right
    if digits >= 0 and common_digits(left, right):
        scale = max(decimal_digits(left)[1] - digits, decimal_digits(right)[1])
        (a, a_size), (b, b_size) = unscaled(left, scale + digits), unscaled(right, scale)
        is_empty = left.isna().to_numpy() | right.isna().to_numpy()
        b[is_empty] = 1
        if max(a_size, b_size) < 2**62 and b.all():
            floor, rest = np.divmod(a * np.sign(b), abs(b))
            breaks_tie = floor % 2 if mode == "HALF_EVEN" else floor >= 0
            step = {"FLOOR": 0, "CEILING": rest > 0}.get(mode, 2 * rest + breaks_tie > abs(b))
            return from_unscaled(floor + step, (38, digits), is_empty, left.index)
    pairs = zip(decimal_objects(left), decimal_objects(right), strict=True)
    with decimal.localcontext(decimal.Context(100, f"ROUND_{mode}", traps=[])):
        unit = decimal.Decimal(1).scaleb(-digits)
        cells = [None if a is None or b is None else a / b for a, b in pairs]
        cells = [x.quantize(unit) if x is not None and x.is_finite() else x for x in cells]
    return as_decimals(decimal_objects(pd.Series(cells, left.index, object)), (38, max(digits, 0)))


def round_down(values: Any) -> Any:
    """Return the floor; before version 2.1, NumPy turns integers into floats."""
    if values.dtype.kind == "O":
        return round_decimal(values, mode="down")
    return values if values.dtype.kind in "iu" else np.floor(values)


def round_up(values: Any) -> Any:
    """Return the ceiling; integers keep their type."""
    if values.dtype.kind == "O":
        return round_decimal(values, mode="up")
    return values if values.dtype.kind in "iu" else np.ceil(values)


def clean_sum(totals: Any, magnitudes: Any) -> Any:
    """Round sums to 15 digits where that only removes binary noise: 26.099999999999998 is 26.1."""
    total, magnitude = as_floats(totals), as_floats(magnitudes)
    with np.errstate(all="ignore"):
        places = np.clip(14 - np.floor(np.log10(magnitude)), 0, 22).astype("int64")
        scale = (10.0 ** np.arange(23.0)).take(places, mode="clip")  # any one will do for NaN
        rounded = np.rint(total * scale) / scale + 0.0
        share = np.where((rounded == 0) & (magnitude >= 1e6), 0.375, 1.0)  # large terms that cancel
        is_noise = (abs(rounded - total) <= magnitude * share * 2.0**-51) & (magnitude < 1e14)
    return pd.Series(np.where(is_noise, rounded, total), index=totals.index, dtype=totals.dtype)


__all__ = (
    "apply_operator",
    "as_decimals",
    "as_floats",
    "clean_sum",
    "compare_exactly",
    "decimal_abs",
    "decimal_extreme",
    "decimal_math",
    "decimal_objects",
    "decimal_remainder",
    "expect_negatable",
    "float_divmod",
    "float_math",
    "integer_divisor",
    "integer_math",
    "is_among",
    "padded_decimals",
    "repeat_decimal",
    "round_decimal",
    "round_down",
    "round_quotient",
    "round_up",
    "to_decimal",
)
