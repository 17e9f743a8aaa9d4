"""Gives deferred tables the refusals of `steps.join_gaps`.

A query only says whether a join has unmatched rows, and the steps' code whether a sum may be 0
because of them. If both hold, pandas repeats the steps from the join on, provided that they fit.
"""

import contextlib
from collections.abc import Sequence
from typing import Any
from weakref import WeakKeyDictionary

import pandas as pd

from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.plan.function_table import FunctionTable
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.table import LazyTable, StepTable, TableFailedError
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps.frames import to_table
from vgd_kernel.features.tables.steps.gap_notes import Gaps, named
from vgd_kernel.features.tables.steps.join_gaps import Followed, follow, gaps_of_join
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import kind_of
from vgd_kernel.model.errors import FlowError

_COPIES = 3
"""A step in pandas needs room for about this many copies of its tables."""

_followed: WeakKeyDictionary[StepTable, Followed | None] = WeakKeyDictionary()


def has_gaps(*values: Any) -> bool:
    """Return whether a join has left gaps in the plans of some tables that have run."""
    steps = (step for each in values if isinstance(each, LazyTable) for step in each.steps())
    return any(_has_unmatched(step) or any(step.input_gaps) for step in steps)


def outline_of(table: StepTable) -> Gaps:
    """Return the gaps in a table, as if any empty cell of their columns were due to the join."""
    followed = _outline(table)
    gaps = followed.gaps if followed else {}
    return {join: {x: (gap[0], None) for x, gap in each.items()} for join, each in gaps.items()}


def gaps_for_step(
    step: TableStep, values: Sequence[Any], known: Sequence[Gaps], work: Work
) -> list[Gaps]:
    """Return the gaps in the inputs of a step that runs in memory; exactly, if it may fail."""
    gaps = _outlines(values, known)
    with contextlib.suppress(FlowError):
        if follow(step, _without_rows(values), gaps).may_fail:
            return [_repeat(values[0], work).gaps]
    return gaps


def check_sums(last: LazyTable, work: Work, result: pd.DataFrame | None = None) -> None:
    """Fail the first step of a plan whose sum is 0 because of gaps; ``result`` is the plan's."""
    for table in last.steps():
        followed = _outline(table)
        if not (followed and followed.may_fail and table.outcome):
            continue
        shows_sums = table is last and type(table.step) is GroupRows  # without formulas of them
        if shows_sums and result is not None and not _has_zero(result):
            continue
        try:
            _repeat(table, work)
        except RefusalError as error:
            for later in (each for each in last.steps() if table in each.walk()):
                later.outcome = None  # the query's result does not count
            raise TableFailedError(table, error) from None
        except FlowError:  # above all, the tables may not fit
            continue


def _outlines(values: Sequence[Any], known: Sequence[Gaps]) -> list[Gaps]:
    gaps = [*known, *[Gaps()] * len(values)]
    return [outline_of(x) if isinstance(x, StepTable) else gaps[at] for at, x in enumerate(values)]


def _outline(table: StepTable) -> Followed | None:
    """Follow the gaps through a step without any rows; None if there are none."""
    if isinstance(table, FunctionTable) or not has_gaps(table):  # a function may fill them
        return None
    if table not in _followed:
        gaps, _followed[table] = _outlines(table.inputs, table.input_gaps), None
        with contextlib.suppress(FlowError):  # the step needs rows to know its types
            _followed[table] = _follow(table, _without_rows(table.inputs), gaps)
    return _followed[table]


def _repeat(table: StepTable, work: Work) -> Followed:
    frames, gaps = [], _outlines(table.inputs, table.input_gaps)
    for at, value in enumerate(table.inputs):
        if isinstance(value, StepTable) and gaps[at]:
            followed = _repeat(value, work)
            frames.append(followed.result.frame)
            gaps[at] = followed.gaps
        else:
            frames.append(value.evaluate(work) if isinstance(value, LazyTable) else value)
    work.progress("checking the rows without a match")
    work.need(_COPIES * sum(frame.memory_usage().sum() for frame in frames))
    return _follow(table, frames, gaps)


def _follow(table: StepTable, frames: Sequence[pd.DataFrame], gaps: Sequence[Gaps]) -> Followed:
    followed = follow(table.step, frames, gaps)
    if isinstance(table.step, JoinTables) and _has_unmatched(table):
        own = gaps_of_join(table.step, frames, followed.result.frame)
        return followed._replace(gaps=followed.gaps | named(table.origin.ctx, table.step, own))
    return followed


def _has_unmatched(table: StepTable) -> bool:
    return table.outcome is not None and table.outcome.keeps_unmatched


def _without_rows(values: Sequence[Any]) -> list[Any]:
    return [(x.query.sample if isinstance(x, LazyTable) else to_table(x)).head(0) for x in values]


def _has_zero(groups: pd.DataFrame) -> bool:
    """Return whether groups may have an empty sum, which is 0 of whatever type."""
    zeros: dict[str, Any] = {"number": 0, "duration": pd.Timedelta(0)}
    columns = ((column, kind_of(column)) for _, column in groups.items())
    return any((column == zeros[kind]).any() for column, kind in columns if kind in zeros)
