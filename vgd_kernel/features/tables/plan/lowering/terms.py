"""`Term`, a pandas subexpression translated to polars, and the operators on terms."""

from __future__ import annotations

import ast
import operator
from collections.abc import Callable
from dataclasses import replace
from decimal import Decimal
from typing import Any

import numpy as np
import pandas as pd
import polars as pl

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.plan.lowering.dtypes import is_text_list, polars_type
from vgd_kernel.features.tables.plan.lowering.floats import divide
from vgd_kernel.features.tables.plan.lowering.query import NotLowered

OPERATORS: dict[type[ast.AST], Callable[[Any, Any], Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul,
    ast.Div: operator.truediv, ast.FloorDiv: operator.floordiv, ast.Mod: operator.mod,
    ast.Pow: operator.pow, ast.BitAnd: operator.and_, ast.BitOr: operator.or_,
    ast.Eq: operator.eq, ast.NotEq: operator.ne, ast.Lt: operator.lt, ast.LtE: operator.le,
    ast.Gt: operator.gt, ast.GtE: operator.ge,
}  # fmt: skip
_UNITS = ("ms", "us", "ns")


@dataclass(frozen=True, slots=True)
class Term:
    """A column or a single value.

    Attributes:
        value: What pandas makes of it on the probe.
        source: Its expression; None for a constant, which is ``value``.
        days: The column of days, if it was converted from one; that is compared faster.
        formula: Its operands and sign, if it is a calculation with floats, which gives no NaN.
        null_is_false: It is a condition that is false where ``source`` is null.
    """

    value: Any
    source: pl.Expr | None = None
    null_is_false: bool = False
    days: pl.Expr | None = None
    formula: tuple[Term, str, Term] | None = None

    @property
    def dtype(self) -> Any:
        """Its pandas dtype."""
        return self._column().dtype

    def _column(self) -> pd.Series[Any]:
        if isinstance(self.value, pd.Series):
            return self.value
        return pd.Series(self.value if isinstance(self.value, np.ndarray) else [self.value])

    @property
    def type(self) -> pl.DataType:
        """Its polars type; `NotLowered` is raised if it has none."""
        if self.dtype == object and (column := self._column()).count():
            first = column.dropna().iloc[0]
            if isinstance(first, Decimal) and first.is_finite():
                return pl.Decimal(38, max(0, -int(first.as_tuple().exponent)))
        if is_text_list(self.dtype):
            return pl.List(pl.String)
        if (kind := polars_type(self._column().dtype)) is None:
            raise NotLowered(f"Only pandas can calculate with values of type {self.dtype}.")
        return kind

    @property
    def raw(self) -> pl.Expr:
        """The expression in its simplest form, by which polars can skip row groups."""
        if self.source is not None:
            return self.source
        if not pd.api.types.is_scalar(self.value):
            raise NotLowered("Only pandas can calculate this expression.")
        return pl.lit(None) if pd.isna(self.value) else pl.lit(self._plain(), self.type)

    def _plain(self) -> Any:
        return self.value.item() if isinstance(self.value, np.generic) else self.value

    @property
    def exact(self) -> pl.Expr:
        """The expression, null exactly where pandas has an empty cell."""
        if self.null_is_false:
            return self.raw.fill_null(value=False)
        is_float = self.source is not None and self.dtype.kind == "f" and not self.formula
        return self.raw.fill_nan(None) if is_float else self.raw


def operator_of(sign: str) -> Any:
    """Return the syntax node of an operator such as ``+`` or ``<=``."""
    node: Any = ast.parse(f"a {sign} b", mode="eval").body
    return node.ops[0] if isinstance(node, ast.Compare) else node.op


def compare(sign: ast.cmpop, left: Term, right: Term, value: Any) -> Term:
    """Return a comparison; polars takes NaN for the largest number, and equal to itself."""
    if left.dtype.kind == "M" and right.source is None:
        moment = pd.Timestamp(right.value)
        zone = getattr(left.dtype, "tz", None)
        right = Term(moment.tz_convert(zone) if moment.tzinfo else moment.tz_localize(zone))
        if moment == moment.normalize() and zone is None and moment.tzinfo is None:
            right = replace(right, days=pl.lit(moment.date()))
    if left.days is not None and right.days is not None:
        sides = [left.days, right.days]
    else:
        sides = [_comparable(each, other) for each, other in ((left, right), (right, left))]
    is_strict = Term(value).dtype == bool
    if not is_strict and "f" in (left.dtype.kind, right.dtype.kind):
        sides = [side.fill_nan(None) for side in sides]
    if not is_strict:
        return Term(value, OPERATORS[type(sign)](*sides))
    claim = OPERATORS[ast.Eq if isinstance(sign, ast.NotEq) else type(sign)](*sides)
    for each in (left, right):
        if each.source is not None and each.dtype.kind == "f" and not each.formula:
            claim &= each.source.is_not_nan()
    if isinstance(sign, ast.NotEq):
        return Term(value, ~claim.fill_null(value=False))
    return Term(value, claim, null_is_false=True)


def _comparable(term: Term, other: Term) -> pl.Expr:
    own, others = term.type, other.type
    expression = term.exact if term.null_is_false else term.raw
    if isinstance(own, pl.Datetime) and isinstance(others, pl.Datetime):
        zone = own.time_zone if own.time_zone == others.time_zone else "UTC"
        return expression.cast(pl.Datetime(_finest_unit(term, other), zone))
    if isinstance(own, pl.Duration):
        return in_one_unit(term, other)[0]
    return expression.cast(pl.Float64) if pl.Float64 in (own, others) else expression


def in_one_unit(*terms: Term) -> list[pl.Expr]:
    """Return `Term.exact`, with times in their finest unit; polars would choose the coarsest."""
    if not all(x.dtype.kind in "Mm" and hasattr(x.type, "time_unit") for x in terms):
        return [each.exact for each in terms]
    return [each.raw.cast(each.type).dt.cast_time_unit(_finest_unit(*terms)) for each in terms]


def _finest_unit(*terms: Any) -> Any:
    return max((each.type.time_unit for each in terms), key=_UNITS.index)


def calculate(sign: ast.operator, left: Term, right: Term, value: Any) -> Term | None:
    """Return the result of an operator; None if polars would give another one."""
    kind, work = Term(value).type, OPERATORS[type(sign)]
    if kind == pl.Boolean:
        is_loose = all(each.null_is_false or each.dtype == bool for each in (left, right))
        sides = [each.raw if is_loose else each.exact for each in (left, right)]
        return Term(value, work(*sides), is_loose)
    if kind.is_decimal():
        return None
    if left.type.is_temporal() or right.type.is_temporal():
        return _calculate_times(sign, left, right, value)
    first, second = left.raw.cast(kind), right.raw.cast(kind)
    if isinstance(sign, ast.Div):
        return Term(value, divide(first, second))
    if isinstance(sign, ast.Pow):
        return Term(value, first * first) if right.source is None and right.value == 2 else None
    if isinstance(sign, ast.FloorDiv | ast.Mod) and kind.is_float():
        return None
    return Term(value, work(first, second))


def _calculate_times(sign: ast.operator, left: Term, right: Term, value: Any) -> Term | None:
    kind, work = Term(value).type, OPERATORS[type(sign)]
    units = {getattr(each.type, "time_unit", None) for each in (left, right)}
    if None in units:
        return None
    unit = _finest_unit(left, right)
    is_shift = left.type != right.type != kind and len(units) == 1
    if unit == "ns" and not is_shift:  # pandas reports an overflow, from 292 years on
        return None
    first, second = (each.to_physical() for each in in_one_unit(left, right))
    if isinstance(sign, ast.Div):
        return Term(value, divide(first.cast(pl.Float64), second.cast(pl.Float64)))
    if isinstance(sign, ast.Add | ast.Sub) and getattr(kind, "time_unit", None) == unit:
        return Term(value, work(first, second).cast(kind))
    return None
