"""Translates one aggregation to polars, for groups and for windows."""

from collections.abc import Callable, Sequence

import pandas as pd
import polars as pl

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.pandas_helpers.decimals import is_arrow_decimal
from vgd_kernel.features.tables.pandas_helpers.times import is_time_of_day
from vgd_kernel.features.tables.plan.lowering.decimals import sum_parts
from vgd_kernel.features.tables.plan.lowering.dtypes import (
    cells,
    is_text,
    unsupported,
)
from vgd_kernel.features.tables.plan.lowering.floats import clean_sum, divide, drop_noise, split
from vgd_kernel.features.tables.plan.lowering.query import (
    NotLowered,
)
from vgd_kernel.features.tables.plan.lowering.reference import TABLE
from vgd_kernel.features.tables.plan.lowering.terms import Term
from vgd_kernel.features.tables.steps.columns import exact_numbers, numbers
from vgd_kernel.features.tables.steps.summaries import Aggregation
from vgd_kernel.features.tables.steps.table import Table

Parse = Callable[[str], Term]


@dataclass(frozen=True, slots=True)
class _Aggregate:
    """One column of the result.

    Attributes:
        parts: Aggregations of the rows.
        merge: Aggregates a part's values from several partitions; None if that is impossible.
        finish: Makes the column of the parts.
    """

    parts: Sequence[pl.Expr]
    merge: Callable[[pl.Expr], pl.Expr] | None = None
    finish: Callable[..., pl.Expr] = lambda part: part


_PICKS: dict[str, Callable[[pl.Expr], pl.Expr]] = {
    "min": pl.Expr.min,
    "max": pl.Expr.max,
    "first": lambda column: column.first(ignore_nulls=True),
    "last": lambda column: column.last(ignore_nulls=True),
}


def aggregate_of(probe: pd.DataFrame, aggregation: Aggregation, parse: Parse) -> _Aggregate:
    """Return the polars form of an aggregation; ``parse`` translates code for the probe."""
    function, name = aggregation.function, aggregation.column
    if function == "count":
        return _Aggregate([pl.len()], _add_counts)
    column = cells(probe, name)
    if function == "filled":
        return _Aggregate([column.count()], _add_counts)
    if function == "distinct":
        return _Aggregate([column.n_unique() - (column.null_count() > 0).cast(pl.UInt32)])
    if function in _PICKS:
        return _Aggregate([_PICKS[function](column)], _PICKS[function])
    if function in ("any", "all"):
        test = pl.Expr.any if function == "any" else pl.Expr.all
        return _Aggregate([test(column.cast(pl.Boolean))], test)
    if function == "mode":
        chosen = column.filter(cells(probe, aggregation.other)) if aggregation.other else column
        return _Aggregate([chosen.mode(maintain_order=True).first()])
    if function == "join":
        if not is_text(probe[name]):
            raise unsupported(name, probe[name].dtype)
        parts = [column.str.join(aggregation.separator), column.count()]
        return _Aggregate(parts, finish=lambda text, count: pl.when(count > 0).then(text))
    if function == "sum":
        return _sum(_numbers(probe, name, parse, exact_numbers))
    return _statistic(probe, aggregation, parse)


def _add_counts(counts: pl.Expr) -> pl.Expr:
    return counts.cast(pl.Int64).sum()


def _numbers(
    probe: pd.DataFrame, name: str, parse: Parse, write: Callable[..., str] = numbers
) -> Term:
    if probe[name].dtype.kind in "Mm" or is_text(probe[name]) or is_time_of_day(probe[name]):
        raise unsupported(name, probe[name].dtype)
    return parse(write(Table(TABLE, probe), name, ""))


def _sum(values: Term) -> _Aggregate:
    column, kind = values.exact, values.type
    if kind.is_float():
        return _Aggregate([x.sum() for x in (*split(column), column.abs())], pl.Expr.sum, clean_sum)
    if kind.is_decimal():
        parts, finish = sum_parts(values)
        return _Aggregate(parts, pl.Expr.sum, finish)
    wide = pl.Int128() if kind == pl.Int64 else pl.Int64()
    return _Aggregate([column.cast(wide).sum()], pl.Expr.sum)


def _statistic(probe: pd.DataFrame, aggregation: Aggregation, parse: Parse) -> _Aggregate:
    name = aggregation.column
    is_exact = aggregation.function == "mean" and is_arrow_decimal(probe[name])
    values = _numbers(probe, name, parse, exact_numbers if is_exact else numbers)
    column, is_float = values.exact.cast(pl.Float64), values.type.is_float()
    match aggregation.function:
        case "mean" if is_float or is_exact:
            total = _sum(values)
            return _Aggregate(
                [values.exact.count().cast(pl.Float64), *total.parts],
                pl.Expr.sum,
                lambda count, *sums: drop_noise(
                    divide(total.finish(*sums).cast(pl.Float64), count)
                ),
            )
        case "mean":
            return _Aggregate([column.sum(), column.count().cast(pl.Float64)], pl.Expr.sum, divide)
        case "median":
            return _Aggregate([column.median()], finish=drop_noise)
        case "quantile":
            (method,) = aggregation.settings or ("linear",)
            return _Aggregate([column.quantile(aggregation.fraction, method)], finish=drop_noise)
        case "std":
            return _Aggregate([column.std(*aggregation.settings)])
        case "var":
            return _Aggregate([column.var(*aggregation.settings)])
        case "correlation":
            other = _numbers(probe, aggregation.other, parse)
            return _correlation(column, other.exact.cast(other.type).cast(pl.Float64))
    raise NotLowered(f'Only pandas can calculate "{aggregation.function}".')


def _correlation(first: pl.Expr, second: pl.Expr) -> _Aggregate:
    """Return Pearson's correlation; that of a constant is empty, not rounding noise."""
    paired = first + second * 0, second + first * 0
    return _Aggregate(
        [pl.corr(first, second), *(each.min() < each.max() for each in paired)],
        finish=lambda value, *varies: pl.when(*varies).then(value.fill_nan(None).clip(-1, 1)),
    )
