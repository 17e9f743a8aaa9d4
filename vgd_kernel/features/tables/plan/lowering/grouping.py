"""Translates the *group rows* step to a polars query."""

from collections.abc import Callable, Iterator
from typing import Any

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.pandas_helpers.ordering import base_letters
from vgd_kernel.features.tables.plan.lowering.aggregates import aggregate_of
from vgd_kernel.features.tables.plan.lowering.calculated_columns import with_calculated
from vgd_kernel.features.tables.plan.lowering.dtypes import (
    cells,
    is_text,
    polars_type,
    to_pandas,
)
from vgd_kernel.features.tables.plan.lowering.expressions import OVERFLOW, Translator
from vgd_kernel.features.tables.plan.lowering.ordering import (
    holds_words,
    may_be_number,
    sort_distinct,
    sort_key,
    with_text_ranks,
)
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    Check,
    Evidence,
    NotLowered,
    Query,
    refuse_if,
)
from vgd_kernel.features.tables.plan.lowering.reference import TABLE
from vgd_kernel.features.tables.plan.lowering.row_steps import lower_code, translate, warning_if
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.features.tables.steps.text_order import groups_in_order


def fitted_sums(source: Query, names: list[str]) -> Query:
    """Return integer sums in 64 bits, or leave them to pandas."""
    overflows = pl.sum_horizontal((~pl.col(names).is_between(-(2**63), 2**63 - 1)).sum())
    return Query(
        lambda table: table.with_columns(pl.col(names).cast(pl.Int64, strict=False)),
        [source],
        reads=frozenset(names),
        checks=[refuse_if(overflows, OVERFLOW)],
    )


class Aggregating(GroupRows):
    """The part of "group rows" that a query computes, if formulas of aggregates follow."""

    def write(self, table: Table) -> Iterator[str]:
        grouping = self.grouping()
        yield from grouping.prepare(table)
        yield from grouping.aggregate(table)
        yield groups_in_order(table, grouping.keys)


class Finishing(GroupRows):
    """The rest of that step, which takes the result of `Aggregating`."""

    def write(self, table: Table) -> Iterator[str]:
        return self.grouping().finish(table)


def lower_group(step: GroupRows, source: Query, *, result: pd.DataFrame) -> Query:
    """Return the query for "group rows"; ``result`` is what it makes of the source's sample."""
    grouping = step.grouping()
    if not grouping.results:
        return lower_code(step, source)
    if step.order_by or step.order_labels:
        raise NotLowered("Only pandas orders labels by their dates.")
    if not (grouping.is_finished or isinstance(step, Aggregating)):
        raise NotLowered("Only pandas calculates formulas of aggregates.")
    source = with_calculated(source, grouping.inputs, aggregated=grouping.columns)
    probe, names, aggregations = source.sample, grouping.keys, grouping.aggregations
    table = Table(TABLE)
    for line in grouping.drop_empty_keys(table):
        ((test, reason),) = table.conditions.items()
        source = translate(line, warning_if(test, reason, source, probe), probe)
    keys = [cells(probe, name) for name in names]
    parts, merges, columns, sums = [], [], [], []
    for name, aggregation in aggregations.items():
        aggregate = aggregate_of(probe, aggregation, Translator(probe).parse)
        labels = [f"{HIDDEN}{name} {at}" for at in range(len(aggregate.parts))]
        parts += [part.alias(label) for part, label in zip(aggregate.parts, labels, strict=True)]
        merges += [aggregate.merge(pl.col(label)) for label in labels if aggregate.merge]
        column, dtype = aggregate.finish(*map(pl.col, labels)).alias(name), result[name].dtype
        if aggregation.function == "sum" and dtype.kind in "iu":
            sums.append(name)
        elif (kind := polars_type(dtype)) is not None:
            column = column.cast(kind)
        columns.append(column)

    def grouped(values: list[pl.Expr]) -> Callable[[pl.LazyFrame], pl.LazyFrame]:
        return lambda table: table.group_by(keys).agg(values) if keys else table.select(values)

    compared = [each.column for each in aggregations.values() if each.function in ("min", "max")]
    checks = [holds_words(name, needs_values=True) for name in compared if is_text(probe[name])]
    can_merge = len(merges) == len(parts)
    query = Query(
        grouped(parts),
        [source],
        "keys" if (keys or can_merge) and not checks else "all",
        [keys],
        reads=frozenset(name for each in (*keys, *parts) for name in each.meta.root_names()),
        passes=False,
        needs_rows=(0,) if keys else (),
        renumbers=True,
        checks=checks,
        partial=(grouped(parts), grouped(merges)) if can_merge else None,
    )
    shown = [  # never -0.0
        pl.when(pl.col(x) == 0).then(pl.col(x).abs()).otherwise(x)
        if probe[x].dtype.kind == "f"
        else pl.col(x)
        for x in names
    ]
    query = Query(
        lambda table: table.select(*shown, *columns),
        [query],
        "order",
        reads=None,
        renumbers=True,
    )
    query = fitted_sums(query, sums) if sums else query
    return _in_key_order(query, probe, names) if names else query


def _in_key_order(groups: Query, probe: pd.DataFrame, names: list[str]) -> Query:
    """Sort the groups; pandas confirms the order of categories and numeric strings."""
    texts = [name for name in names if is_text(probe[name])]
    enums = {name: kind for name in texts if (kind := _category_order(probe[name].dtype))}
    keys = [pl.col(x).cast(enums[x]) if x in enums else sort_key(probe, x) for x in names]
    has_own_order = any(
        probe[x].dtype == "category" and not probe[x].cat.categories.is_monotonic_increasing
        for x in texts
    )

    def measure(table: pl.LazyFrame, _: pl.LazyFrame) -> pl.LazyFrame:
        is_doubtful = pl.any_horizontal(may_be_number(pl.col(texts)).any()) | has_own_order
        return table.select(names).filter(is_doubtful)

    def judge(evidence: Evidence) -> list[str]:
        if evidence.rows.height:
            sorted_keys = to_pandas(evidence.rows, dict(probe.dtypes.items()))
            if not GroupRows(by=names).apply(sorted_keys)[0][names].equals(sorted_keys):
                raise NotLowered("Its keys are categories or numbers as text, which pandas sorts.")
        return []

    return Query(
        with_text_ranks(
            lambda table: sort_distinct(table, keys),
            probe,
            [x for x in texts if x not in enums],
        ),
        [groups],
        "order",
        reads=None,
        renumbers=True,
        checks=[Check(measure, judge)] if texts else [],
        sorts_groups_by=names,
    )


def _category_order(dtype: Any) -> pl.Enum | None:
    """Return the order of categories, unless their case or accents make pandas sort them."""
    if not isinstance(dtype, pd.CategoricalDtype):
        return None
    is_sorted = base_letters(dtype.categories.sort_values().to_series()).is_monotonic_increasing
    return pl.Enum(list(dtype.categories)) if is_sorted else None
