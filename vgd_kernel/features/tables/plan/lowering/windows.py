"""Translates the *window* step (ranks, top rows, window functions) to a polars query."""

import ast
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import polars as pl

from vgd_kernel.features.tables.nodes.window import Window
from vgd_kernel.features.tables.plan.lowering.calculated_columns import with_calculated
from vgd_kernel.features.tables.plan.lowering.dtypes import cells, is_text, unsupported
from vgd_kernel.features.tables.plan.lowering.expressions import Translator, refuse_infinite
from vgd_kernel.features.tables.plan.lowering.floats import divide, drop_noise, float_sum
from vgd_kernel.features.tables.plan.lowering.grouping import fitted_sums
from vgd_kernel.features.tables.plan.lowering.ordering import holds_words, sort_key, with_text_ranks
from vgd_kernel.features.tables.plan.lowering.query import HIDDEN, NotLowered, Query, refuse_if
from vgd_kernel.features.tables.plan.lowering.reference import TABLE, code_of
from vgd_kernel.features.tables.plan.lowering.row_steps import lower_code
from vgd_kernel.features.tables.plan.lowering.terms import Term
from vgd_kernel.features.tables.steps.code_tree import named_arguments
from vgd_kernel.features.tables.steps.table import Table

_RANKS: dict[str, Any] = {
    "rank": "min",
    "dense rank": "dense",
    "row number": "ordinal",
    "top": "ordinal",
}
_MAX_WINDOW_ROWS = 2000
_ROW = f"{HIDDEN}row"


def lower_window(step: Window, source: Query) -> Query:
    """Return the query for "window"."""
    plain_step, formulas = step.with_plain_columns(Table(TABLE, source.sample))
    lower = lower_code if step.is_aggregate else _lower_rows
    query = lower(plain_step, with_calculated(source, formulas))
    return Query(lambda table: table.drop(*formulas), [query]) if formulas else query


def _lower_rows(step: Window, source: Query) -> Query:
    probe, lines = source.sample, code_of(step, Table(TABLE, source.sample))
    if not lines:
        return source
    order = [(key.column, key.order == "descending") for key in step.order if key.column]
    order = (
        [(step.column, step.descending), *order]
        if step.column and step.function in _RANKS
        else order
    )
    keys = {f"{HIDDEN}order {at}": _ascending(source, *key) for at, key in enumerate(order)}
    by = [cells(probe, name) for name in dict.fromkeys(step.by)]
    checks = [holds_words(name) for name, _ in order if is_text(probe[name])]

    def query(apply: Callable[[pl.LazyFrame], pl.LazyFrame]) -> Query:
        return Query(
            with_text_ranks(
                lambda table: apply(table.with_columns(**keys).with_row_index(_ROW)).drop(
                    _ROW, *keys
                ),
                probe,
                dict(order),
            ),
            [source],
            "keys" if by and not checks else "all",
            [by],
            reads=frozenset((step.column, *step.by, *dict(order))),
            checks=checks,
        )

    code = ast.parse(lines[0], mode="eval").body
    if not isinstance(code, ast.Call):
        size = step.size
        return query(lambda table: _top(table, by, list(keys), size))
    ((name, call),) = named_arguments(code.keywords)
    assert isinstance(call, ast.Call), "it is one of `over_window`"
    if step.function in _RANKS:
        ranks = _rank(by, list(keys), _RANKS[step.function]).cast(pl.Int64).alias(name)
        return query(lambda table: table.with_columns(ranks))
    translator = Translator(probe)
    values = translator.term(call.args[2])
    column = _function(step, values, by, [*keys, _ROW] if keys else []).alias(name)
    result = query(lambda table: table.with_columns(column))
    if values.dtype.kind == "f" and step.function in ("running sum", "moving average"):
        translator.checks.append(refuse_infinite(values.raw))
    if isinstance(kind := values.type, pl.Decimal) and step.function in ("running sum", "share"):
        may_overflow = values.raw.cast(pl.Float64).abs().sum() > 10.0 ** (37 - kind.scale)
        translator.checks.append(refuse_if(may_overflow, "Its sums may have over 38 digits."))
    result = replace(result, checks=[*checks, *translator.checks])
    if step.function == "running sum" and values.dtype.kind in "iub":
        return fitted_sums(result, [name])
    return result


def _ascending(source: Query, name: str, descends: bool) -> pl.Expr:
    """Return numbers that ascend in a column's order."""
    key = sort_key(source.sample, name).to_physical()
    if not descends:
        return key
    return -key if source.sample[name].dtype.kind == "f" else ~key


def _over(column: pl.Expr, by: Sequence[pl.Expr], order: Sequence[str] = ()) -> pl.Expr:
    if not order:
        return column.over(by) if by else column
    return column.over(by or None, order_by=_empty_last(order))


def _empty_last(order: Sequence[str]) -> pl.Expr:
    parts = ((pl.col(name).is_null().name.suffix(" is empty"), pl.col(name)) for name in order)
    return pl.struct(each for pair in parts for each in pair)


def _rank(by: Sequence[pl.Expr], order: Sequence[str], method: Any) -> pl.Expr:
    if method == "ordinal":
        return _over(pl.int_range(pl.len()) + 1, by, [*order, _ROW] if order else [])
    return _over(_empty_last(order).rank(method), by)


def _top(
    table: pl.LazyFrame, by: Sequence[pl.Expr], order: Sequence[str], size: int
) -> pl.LazyFrame:
    if order:  # ranking only the candidates is much faster
        key = pl.col(order[0])
        table = table.filter(key.is_null() | (key <= _over(key.bottom_k(size).max(), by)))
    return table.filter(_rank(by, order, "ordinal") <= size)


def _function(step: Window, values: Term, by: Sequence[pl.Expr], order: Sequence[str]) -> pl.Expr:
    column = values.exact
    if step.function in ("previous", "next"):
        return _over(
            column.shift(step.offset * (1 if step.function == "previous" else -1)), by, order
        )
    if (kind := values.type).is_temporal() or (kind.is_decimal() and values.dtype == object):
        raise unsupported(step.column, values.dtype)
    floats = column.cast(pl.Float64)

    def sums(add: Callable[[pl.Expr], pl.Expr]) -> pl.Expr:
        if isinstance(kind, pl.Decimal):
            return add(column.cast(pl.Decimal(38, kind.scale)))
        return float_sum(column, add) if values.type.is_float() else add(column.cast(pl.Int128))

    match step.function:
        case "running sum":
            return sums(lambda each: _over(each.cum_sum().forward_fill(), by, order))
        case "moving average" if step.size <= _MAX_WINDOW_ROWS:

            def moving(each: pl.Expr) -> pl.Expr:
                ones = [1.0] * step.size  # else polars keeps one running sum, and its errors
                return _over(
                    each.fill_null(0).rolling_sum(step.size, ones, min_samples=1), by, order
                )

            counts = moving(floats.is_not_null().cast(pl.Float64))
            return drop_noise(divide(float_sum(floats, moving), counts))
        case "share":
            totals = sums(lambda each: _over(each.sum(), by)).cast(pl.Float64)
            return divide(floats, totals.replace(0, None))
    raise NotLowered(f'Only pandas can calculate "{step.function}".')
