"""Float arithmetic in polars that matches the results of the pandas steps digit for digit."""

from collections.abc import Callable

import polars as pl

_LARGEST_FLOAT32 = 3e38


def divide(left: pl.Expr, right: pl.Expr) -> pl.Expr:
    """Return a quotient; given one divisor, polars multiplies by its inexact reciprocal."""
    return left / (right * (left.is_null().cast(pl.Float64) + 1))


def split(numbers: pl.Expr) -> tuple[pl.Expr, pl.Expr]:
    """Return the leading 24 bits, whose sum is rarely rounded, and the tiny rest.

    Adding them up separately is as accurate as pandas' compensated sum, in any order.
    """
    high = numbers.clip(-_LARGEST_FLOAT32, _LARGEST_FLOAT32).cast(pl.Float32).cast(pl.Float64)
    return high, numbers - high


def clean_sum(high: pl.Expr, low: pl.Expr, magnitude: pl.Expr) -> pl.Expr:
    """Combine the sums of `split` and of the absolute values like the pandas helper."""
    total, size, scale, rounded = map(pl.field, ("total", "size", "scale", "rounded"))
    share = pl.when(rounded == 0, size >= 1e6).then(0.375).otherwise(1.0)
    is_noise = ((rounded - total).abs() <= size * share * 2.0**-51) & (size < 1e14)
    return (
        pl.struct(total=high + low, size=magnitude)
        .struct.with_fields(scale=10.0 ** (14 - size.log10().floor()).clip(0, 22))
        .struct.with_fields(rounded=divide((total * scale).round(), scale))
        .struct.with_fields(total=pl.when(is_noise).then(_unsigned_zero(rounded)).otherwise(total))
        .struct.field("total")
    )


def float_sum(numbers: pl.Expr, add: Callable[[pl.Expr], pl.Expr] = pl.Expr.sum) -> pl.Expr:
    """Return the sum, or with ``add`` other sums, of floats that have no NaN."""
    return clean_sum(*map(add, (*split(numbers), numbers.abs())))


def round_half_up(numbers: pl.Expr, digits: int) -> pl.Expr:
    """Round like the pandas helper ``round_decimal``, where the result has up to 14 digits."""
    scaled = numbers.abs() * 10.0**digits
    whole = scaled.floor()
    noise, scale = (scaled * 2.0**-51).clip(upper_bound=2.0**-9), pl.lit(10.0**digits)
    is_up = (scaled - whole - 0.5 >= -noise) | (divide(whole + 0.5, scale) == numbers.abs())
    return _unsigned_zero(divide(whole + is_up.cast(pl.Float64), scale) * numbers.sign())


def _unsigned_zero(numbers: pl.Expr) -> pl.Expr:
    return pl.when(numbers == 0).then(0.0).otherwise(numbers)


def drop_noise(numbers: pl.Expr) -> pl.Expr:
    """Round a product or quotient like the pandas helper; fields avoid repeating parts."""
    result, scale, rounded = map(pl.field, ("result", "scale", "rounded"))
    size = result.abs()
    choice = pl.when(size < 1e6).then(1e8).when(size < 1e10).then(1e4).when(size < 1e13).then(1e2)
    is_noise = (rounded - result).abs() <= size * 2.0**-51
    clean = pl.when(is_noise).then(_unsigned_zero(rounded)).otherwise(result)
    fields = pl.struct(result=numbers).struct.with_fields(scale=choice)
    fields = fields.struct.with_fields(rounded=divide((result * scale).round(), scale))
    return fields.struct.with_fields(result=clean).struct.field("result")
