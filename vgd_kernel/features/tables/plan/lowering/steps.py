"""Builds a polars query: starts it from a source, and translates and adds one step at a time."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.formulas.strictness import made_up_rows
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.append_tables import AppendTables
from vgd_kernel.features.tables.nodes.check_table import CheckTable
from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.features.tables.nodes.unique_rows import UniqueRows
from vgd_kernel.features.tables.nodes.window import Window
from vgd_kernel.features.tables.plan.lowering.calculated_columns import lower_sort_by_formulas
from vgd_kernel.features.tables.plan.lowering.dtypes import make_probe, polars_type
from vgd_kernel.features.tables.plan.lowering.grouping import Aggregating, lower_group
from vgd_kernel.features.tables.plan.lowering.joins import lower_append, lower_join
from vgd_kernel.features.tables.plan.lowering.query import (
    HIDDEN,
    NotLowered,
    Probes,
    Query,
)
from vgd_kernel.features.tables.plan.lowering.reference import (
    next_probe,
    result_of,
)
from vgd_kernel.features.tables.plan.lowering.row_steps import (
    lower_add_column,
    lower_clean,
    lower_code,
)
from vgd_kernel.features.tables.plan.lowering.splitting import lower_dates_and_texts
from vgd_kernel.features.tables.plan.lowering.validation import lower_check
from vgd_kernel.features.tables.plan.lowering.windows import lower_window
from vgd_kernel.features.tables.steps.step import TableStep

_LOWERINGS: dict[type[TableStep], Callable[..., Query]] = {
    AddColumn: lower_add_column,
    Aggregating: lower_group,
    AppendTables: lower_append,
    CheckTable: lower_check,
    CleanTable: lower_clean,
    DatesAndTexts: lower_dates_and_texts,
    FilterRows: lower_code,
    GroupRows: lower_group,
    JoinTables: lower_join,
    SelectColumns: lower_code,
    SortRows: lower_sort_by_formulas,
    UniqueRows: lower_code,
    Window: lower_window,
}


def scan(frame: pl.LazyFrame, sample: pd.DataFrame, rows: int = 0) -> Query:
    """Return the query for a source.

    Args:
        frame: Reads it.
        sample: Its first rows, in the dtypes that the reference reader gives the whole source.
        rows: The number of all rows, if the sample has fewer.

    Raises:
        NotLowered: polars cannot address its columns.
    """
    _check_names(sample)
    casts = {}
    # a scan whose schema was collected no longer numbers its own rows, and then skips no files
    for name, kind in frame.clone().collect_schema().items():
        is_category = isinstance(kind, pl.Categorical | pl.Enum)
        target = pl.String() if is_category else polars_type(sample[name].dtype)
        if target is not None and target != kind:
            casts[name] = pl.selectors.by_name(name).cast(target)
    probes = Probes(make_probe(sample), make_probe(sample, sample.columns))
    return Query(
        frame.clone, renumbers=True, probes=probes, rows=rows or len(sample), conversions=casts
    )


def lower(step: TableStep, inputs: Sequence[Query]) -> Query:
    """Return the query for a step's result; no data is read.

    Raises:
        NotLowered: The step needs the table in memory.
        ExpressionError: The step does not suit the columns.
    """
    try:
        with made_up_rows():
            return _lower(step, inputs)
    except NotLowered as refusal:
        refusal.step = step
        raise


def _lower(step: TableStep, inputs: Sequence[Query]) -> Query:
    if (lowering := _LOWERINGS.get(type(step))) is None:
        raise NotLowered("This step needs all rows at once.")
    samples = [each.sample for each in inputs]
    wide = result_of(step, samples)
    _check_names(wide)
    if isinstance(step, AddColumn | GroupRows):
        lowering = partial(lowering, result=wide)
    try:
        query = lowering(step, *inputs)
        names = query.frame.collect_schema().names()
    except (pl.exceptions.PolarsError, OverflowError, OSError) as error:
        raise NotLowered("Only pandas can run this step on these column types.") from error
    if names != list(wide.columns):
        raise NotLowered("The columns of its result depend on the rows.")
    query = _attributed(query, step, {each: each for each in inputs})
    probes = inputs[0].probes
    if not isinstance(step, FilterRows | SortRows):  # which change no column
        own = list(query.walk(set(inputs)))
        retyped = {name: change for each in own for name, change in each.may_retype.items()}
        narrows = [each.probes.narrow for each in inputs if each.probes]
        is_as_wide = (
            isinstance(step, JoinTables)
            and step.how != "append"
            and all(a.dtypes.equals(b.dtypes) for a, b in zip(narrows, samples, strict=True))
        )  # to a join, empty cells make no difference
        narrow = make_probe(wide, origins=narrows) if is_as_wide else next_probe(step, narrows, {})
        dtypes = {name: change(wide[name].dtype) for name, change in retyped.items()}
        wide = wide.astype(dtypes) if dtypes else wide
        probes = Probes(narrow, make_probe(wide, set(names), origins=samples))
    return Query(lambda table: table, [query], step=step, probes=probes, arguments=inputs)


def _attributed(query: Query, step: TableStep, copies: dict[Query, Query]) -> Query:
    if query not in copies:
        inputs = [_attributed(each, step, copies) for each in query.inputs]
        # probes would mark it as the end of a step
        copies[query] = replace(query, step=step, inputs=inputs, probes=None)
    return copies[query]


def _check_names(table: pd.DataFrame) -> None:
    if table.columns.empty or table.columns.has_duplicates or any(table.index.names):
        raise NotLowered("The table has no columns, repeated column names or a named index.")
    for name in table.columns.tolist():
        if not isinstance(name, str) or name == "*" or name.startswith(("^", HIDDEN)):
            raise NotLowered(f'The column name "{name}" has a special meaning in a query.')
