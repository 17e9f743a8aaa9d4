"""Exact decimal arithmetic in polars. An overflow fails the query, and pandas takes over."""

from collections.abc import Callable
from typing import Any

import polars as pl

from vgd_kernel.features.tables.plan.lowering.terms import OPERATORS, Term, operator_of

_WHOLE_DIGITS = 15
"""The fast product admits at least so many digits before the point in each factor."""


def _type(term: Term) -> Any:
    return term.type if term.type.is_decimal() else pl.Decimal(19 + (term.dtype.kind == "u"), 0)


def decimal_math(left: Term, sign: str, right: Term, kind: Any) -> pl.Expr:
    """Calculate like the pandas helper; polars itself would round a product."""
    a, b = _type(left), _type(right)
    if sign != "*":
        sides = left.raw.cast(a), right.raw.cast(b)
        result: pl.Expr = OPERATORS[type(operator_of(sign))](*sides)
        return result.to_physical().reinterpret(dtype=kind)
    first, second = (min(each.precision, each.scale + _WHOLE_DIGITS) for each in (a, b))
    if first + second > 38:
        return (left.raw.cast(a) * right.raw.cast(pl.Decimal(38, kind.scale))).cast(kind)
    first = min(a.precision, 38 - second)
    second = min(b.precision, 38 - first)
    x, y = left.raw.cast(pl.Decimal(first, a.scale)), right.raw.cast(pl.Decimal(second, b.scale))
    return (x.to_physical() * y.to_physical()).reinterpret(dtype=kind)  # six times as fast


def sum_parts(values: Term) -> tuple[list[pl.Expr], Callable[..., pl.Expr]]:
    """Return the partial aggregations of a group's sum, and the function that combines them."""
    kind, column = _type(values), values.raw
    if kind.precision <= 28:  # a query has fewer than 10^10 rows
        return [column.sum()], lambda total: total

    def finish(total: pl.Expr, largest: pl.Expr, count: pl.Expr) -> pl.Expr:
        return total + largest.fill_null(0) * count * 0  # unlike a sum, this fails on overflow

    return [column.sum(), column.abs().max(), pl.len().cast(pl.Int64)], finish
