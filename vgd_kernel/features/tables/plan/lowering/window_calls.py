"""Translates the calls of `over_rows` and `summary_by_row` in formulas to polars windows.

Operands and results are hidden columns, since polars would apply a window to all that is inside it.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.plan.lowering.aggregates import aggregate_of
from vgd_kernel.features.tables.plan.lowering.dtypes import is_text
from vgd_kernel.features.tables.plan.lowering.floats import float_sum
from vgd_kernel.features.tables.plan.lowering.ordering import holds_words
from vgd_kernel.features.tables.plan.lowering.query import NotLowered, refuse_if
from vgd_kernel.features.tables.plan.lowering.terms import Term
from vgd_kernel.features.tables.steps.summaries import Aggregation

if TYPE_CHECKING:
    from vgd_kernel.features.tables.plan.lowering.expressions import Translator

Over = Callable[[pl.Expr], pl.Expr]

_IN_PANDAS = "Only pandas can calculate this window function."


def window_call(translator: Translator, call: ast.Call, value: Any) -> Term:
    """Return the translation of a call whose result on the probe is ``value``.

    Raises:
        NotLowered: There is none.
    """
    options = {str(each.arg): each.value for each in call.keywords}
    over = _window(translator, options)
    if "apply" in options:
        result = _ordered(translator, call.args[0], options, over)
    else:
        result = _summary(translator, call.args, over)
    translator.is_row_wise = False
    # too large a sum must reach its check, instead of failing here
    return translator.stored(Term(value, result.cast(Term(value).type, strict=False)))


def _window(translator: Translator, options: dict[str, ast.expr]) -> Over:
    """Take the options that define the window, and return what applies an expression to it."""
    keys = [translator.stored(translator.term(x)).raw for x in _items(options.pop("by", None))]
    nulls_last = "nulls_last" in options and translator.value(options.pop("nulls_last"))
    order: list[pl.Expr] = []
    for column, ascends in map(_items, _items(options.pop("order", None))):
        key = translator.stored(translator.term(column))
        if key.type.is_decimal():
            raise NotLowered(_IN_PANDAS)
        numbers = key.raw.to_physical()
        if not translator.value(ascends):
            numbers = -numbers if key.type.is_float() else ~numbers
        order += [key.raw.is_null() if nulls_last else key.raw.is_not_null(), numbers]
    if order:  # ties keep the order of the table
        order.append(translator.stored(Term(pd.Series([0]), pl.int_range(pl.len()))).raw)

    def over(expression: pl.Expr) -> pl.Expr:
        if order:
            fields = pl.struct(each.alias(str(at)) for at, each in enumerate(order))
            return expression.over(keys or None, order_by=fields)
        return expression.over(keys) if keys else expression

    return over


def _items(node: ast.expr | None) -> list[ast.expr]:
    return node.elts if isinstance(node, ast.List | ast.Tuple) else []


def _ordered(
    translator: Translator, operand: ast.expr, options: dict[str, ast.expr], over: Over
) -> pl.Expr:
    function = ast.unparse(options.pop("apply"))
    named = {name: translator.value(code) for name, code in options.items()}
    values, reverse = translator.stored(translator.term(operand)), named.get("reverse", False)
    column = values.raw
    match function:
        case "row_numbers":
            return over(column.is_null().cum_count(reverse=reverse))
        case "shifted":
            return over(column.shift(named["count"]))
        case "carried_forward":
            fill = column.backward_fill if reverse else column.forward_fill
            return over(fill(named.get("limit")))
        case "running_counts":
            return over(column.cum_count(reverse=reverse))
        case "running_extremes" if values.dtype.kind in "iuf":
            extreme = column.cum_min if named["function"] == "min" else column.cum_max
            return over(extreme(reverse=reverse))
        case "running_sums" if values.dtype.kind in "iu":
            translator.limit(column.cast(pl.Float64).abs().sum())
            return over(column.cast(pl.Int64).cum_sum(reverse=reverse))
        case "running_sums" if values.dtype.kind == "f":
            reason = "It adds up infinite values."
            translator.checks.append(refuse_if(column.is_infinite().sum(), reason))
            return float_sum(column, lambda part: over(part.cum_sum(reverse=reverse)))
        case "ranked" if not is_text(values.value):
            return over(column.rank(named["method"], descending=named["descending"]))
    raise NotLowered(_IN_PANDAS)


def _summary(translator: Translator, arguments: list[ast.expr], over: Over) -> pl.Expr:
    operand, function, *rest = arguments
    match operand:
        case ast.Call(
            ast.Name("comparable_text"),
            [
                ast.Call(
                    ast.Name("expect_values"), [ast.Subscript(_, ast.Constant(str(name))) as text]
                )
            ],
        ):
            translator.checks.append(holds_words(name, needs_values=True))
            operand = text
    probe: dict[str, Any] = {}

    def column(code: ast.expr) -> str:
        term = translator.stored(translator.term(code))
        probe[term.raw.meta.output_name()] = term.value
        return term.raw.meta.output_name()

    method, name = translator.value(function), column(operand)
    settings: dict[str, Any] = {}
    if method == "correlation":
        settings["other"] = column(rest[0])
    elif method in ("quantile", "join"):
        settings["fraction" if method == "quantile" else "separator"] = translator.value(rest[0])
        settings["settings"] = tuple(map(translator.value, rest[1:]))
    elif method != "mode":
        settings["settings"] = tuple(map(translator.value, rest))
    elif rest:
        raise NotLowered(_IN_PANDAS)
    if method == "sum" and probe[name].dtype.kind in "iu":
        translator.limit(pl.col(name).cast(pl.Float64).abs().sum())
    summary = {"size": "count", "count": "filled", "nunique": "distinct"}.get(method, method)
    operands, aggregation = pd.DataFrame(probe), Aggregation(summary, name, "", **settings)
    aggregate = aggregate_of(operands, aggregation, type(translator)(operands).parse)
    return aggregate.finish(*map(over, aggregate.parts))
