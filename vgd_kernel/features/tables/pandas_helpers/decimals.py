"""Exact arithmetic on Arrow's decimal columns, without a Python object for each cell.

As in SQL, a result's precision and scale follow from those of the operands. A function that returns
None leaves the work to Python's Decimals, which have no limit of 38 digits.
"""

from typing import Any

import numpy as np
import pandas as pd


def decimal_digits(values: Any) -> Any:
    """Return the precision and scale of Arrow decimals or of integers; None for other columns."""
    if values.dtype.kind in "iu":
        return 19 + (values.dtype.kind == "u"), 0
    kind: Any = getattr(values.dtype, "pyarrow_dtype", "")
    return (kind.precision, kind.scale) if str(kind).startswith("decimal128") else None


def is_arrow_decimal(values: Any) -> bool:
    """Return whether a column holds Arrow decimals."""
    return values.dtype.kind == "O" and decimal_digits(values) is not None


def common_digits(*columns: Any) -> Any:
    """Return a precision and scale for the values of all columns."""
    digits = [decimal_digits(each) for each in columns]
    if None in digits:
        return None
    scale = max(own for _, own in digits)
    return min(38, max(precision - own for precision, own in digits) + scale), scale


def cast_checked(array: Any, kind: Any) -> Any:
    """Cast an Arrow array. Arrow's own cast can wrap around when it adds decimal places."""
    import pyarrow as pa

    own = array.type
    if pa.types.is_integer(own) and pa.types.is_decimal(kind):
        array = array.cast(own := pa.decimal128(20))
    is_rescaled = pa.types.is_decimal128(own) and pa.types.is_decimal128(kind)
    if is_rescaled and own.precision - own.scale + kind.scale > 38:
        array = array.cast(pa.decimal256(76, kind.scale))
    return array.cast(kind)


def cast_decimals(values: Any, digits: Any, index: Any) -> Any:
    """Return a column or an Arrow array as decimals of a precision and scale, if all values fit."""
    import pyarrow as pa

    try:
        array = values if isinstance(values, pa.Array | pa.ChunkedArray) else pa.array(values)
        cast = cast_checked(array, pa.decimal128(*digits))
        return pd.Series(pd.arrays.ArrowExtensionArray(cast), index)
    except ValueError, TypeError:
        return None


def _empty_integers(count: int) -> Any:
    """Return an array from Arrow's pool, which unlike NumPy reuses large blocks of memory."""
    import pyarrow as pa

    return np.frombuffer(pa.allocate_buffer(8 * count), "<i8")


def unscaled(values: Any, scale: int) -> Any:
    """Return decimals or integers in units of 10^-scale, and their largest size.

    Empty cells are 0. If the integers need over 63 bits, they are invalid and the size is infinite.
    """
    if (kind := values.dtype.kind) in "iu":
        numbers = values.to_numpy(f"{kind}8", na_value=0).astype("int64")  # a copy
        if kind == "u" and numbers.min(initial=0) < 0:
            return numbers, np.inf
    else:
        import pyarrow as pa

        array, numbers, start = pa.array(values), _empty_integers(len(values)), 0
        for chunk in filter(len, getattr(array, "chunks", [array])):
            chunk = chunk.fill_null(pa.scalar(0, chunk.type)) if chunk.null_count else chunk
            words = np.frombuffer(chunk.buffers()[1], "<i8", 2 * len(chunk), 16 * chunk.offset)
            low = numbers[start : (start := start + len(chunk))]
            low[:] = words[::2]
            if chunk.type.precision > 18 and not np.array_equal(words[1::2], low >> 63):
                return numbers, np.inf
    factor = 10 ** (scale - decimal_digits(values)[1])
    size = max(int(numbers.max(initial=1)), -int(numbers.min(initial=0))) * factor
    if size >= 2**63:
        return numbers, np.inf
    if factor > 1:
        numbers *= factor
    return numbers, size


def from_unscaled(numbers: Any, digits: Any, is_empty: Any, index: Any) -> Any:
    """Undo `unscaled`."""
    import pyarrow as pa

    words = _empty_integers(2 * len(numbers)).reshape(-1, 2)
    words[:, 0] = numbers
    np.right_shift(numbers, 63, out=words[:, 1])
    valid = pa.py_buffer(np.packbits(~is_empty, bitorder="little")) if is_empty.any() else None
    array = pa.Array.from_buffers(pa.decimal128(*digits), len(words), [valid, pa.py_buffer(words)])
    return pd.Series(pd.arrays.ArrowExtensionArray(array), index)


def decimal_floats(values: Any) -> Any:
    """Return the floats that are closest to decimals; Arrow's own conversion is often not."""
    if not is_arrow_decimal(values):
        return values.astype("float64")
    numbers, size = unscaled(values, scale := decimal_digits(values)[1])
    if size > 2**53 or not 0 <= scale <= 22:
        import pyarrow as pa

        floats = pa.array(values).cast("string").cast("float64")
        return pd.Series(floats.to_numpy(zero_copy_only=False), values.index)
    return pd.Series(numbers / 10.0**scale, values.index).mask(values.isna().to_numpy())


def arrow_math(left: Any, sign: str, right: Any) -> Any:
    """Add, subtract, multiply or compare decimals; an empty cell differs from all others."""
    if not (decimal_digits(left) and decimal_digits(right)):
        return None
    import pyarrow as pa
    from pyarrow import compute

    names = {"+": "add", "-": "subtract", "*": "multiply", "==": "equal", "!=": "not_equal"}
    names |= {"<": "less", "<=": "less_equal", ">": "greater", ">=": "greater_equal"}
    (p, s), (q, t) = decimal_digits(left), decimal_digits(right)
    common = common_digits(left, right)
    digits = (min(38, p + q), s + t) if sign == "*" else (min(38, common[0] + 1), common[1])
    is_crowded = sign == "*" and p + q > 38 and s + t > 36  # it would overflow at 10
    if is_crowded or not 0 <= digits[1] <= 38:
        return None
    (a, a_size), (b, b_size) = map(
        unscaled, (left, right), (s, t) if sign == "*" else [max(s, t)] * 2
    )
    is_empty = left.isna().to_numpy() | right.isna().to_numpy()
    is_small = (a_size * b_size if sign == "*" else a_size + b_size) < 2**63
    if is_small:
        result = getattr(np, names[sign])(
            a, b, out=_empty_integers(len(a)) if sign in "+-*" else None
        )
    else:
        try:
            wide = (
                pa.array(left).cast(pa.decimal256(37, s)),
                pa.array(right).cast(pa.decimal256(37, t)),
            )
            result = compute.call_function(names[sign], list(wide))
        except ValueError:
            return None
    if sign not in "+-*":
        claims = np.where(is_empty, sign == "!=", result if is_small else result.fill_null(False))
        return pd.Series(claims, left.index)
    if is_small:
        return from_unscaled(result, digits, is_empty, left.index)
    return cast_decimals(result, digits, left.index)


def arrow_sums(values: Any, add: Any, running: bool) -> Any:
    """Return the sums of decimals, given a function that adds up a column."""
    numbers, size = unscaled(values, scale := decimal_digits(values)[1])
    if size * len(values) < 2**63:
        sums = add(pd.Series(numbers, values.index))
        is_empty = values.isna().to_numpy() if running else np.zeros(1, bool)
        return from_unscaled(sums.to_numpy(), (38, scale), is_empty, sums.index)
    if running or not decimal_floats(values).abs().sum() < 9 * 10.0 ** (37 - scale):
        return None  # Arrow would wrap around
    sums = add(values).fillna(0)
    return cast_decimals(sums, (38, scale), sums.index)


__all__ = ("common_digits", "decimal_floats")
