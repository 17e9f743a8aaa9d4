"""Operations whose rows each stand for a group of rows: aggregations, counts and pivots."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import NO_ROW, Link, Positions
from vgd_kernel.features.tables.watching.relations.chosen import (
    chosen,
    copied,
    rows_by_trailing_labels,
)
from vgd_kernel.features.tables.watching.relations.keys import (
    Grouping,
    empty_rows,
    grouping_of,
    key_values,
)
from vgd_kernel.features.tables.watching.relations.matching import (
    first_rows,
    have_equal_cells,
    levels_of,
    positions_in,
    row_ids,
)
from vgd_kernel.features.tables.watching.relations.relation import Name, Relation, require
from vgd_kernel.features.tables.watching.relations.request import (
    Request,
    listed,
    step_of,
    value_of,
)
from vgd_kernel.features.tables.watching.relations.same import same

REDUCTIONS = frozenset(
    """agg aggregate all any corr count cov describe idxmax idxmin kurt max mean median min mode
    nunique prod product quantile sem skew std sum var""".split()  # noqa: SIM905 - to be short
)
WINDOWS = ("rolling", "expanding", "ewm")

_GROUP_REDUCTIONS = REDUCTIONS | {"first", "last", "ohlc", "size", "unique", "value_counts"}
_GROUP_TRANSFORMS = frozenset(
    """bfill cumcount cummax cummin cumprod cumsum diff ffill fillna ngroup pct_change rank shift
    transform""".split()  # noqa: SIM905 - likewise
)


@dataclass(frozen=True, slots=True)
class _LinkWithTotal(Link):
    """That of a pivot whose last row, its margin, stands for the rows of all others."""

    total_rows: Positions = field(kw_only=True)

    def follow(self, positions: Positions) -> Positions:
        rows = Link.follow(self, positions)
        return np.union1d(rows, self.total_rows) if len(self.rows) - 1 in positions else rows


def whole(request: Request, name: Name = "grouped") -> Relation:
    """Relate rows that each stand for a column, and so for all rows of the table."""
    row_count = step_of(request.receiver).row_count
    rows = np.full(request.step.row_count, 0 if row_count else NO_ROW)
    return request.relation(name, Link(row_count, rows, np.zeros(row_count, "int64")))


def reduced(request: Request) -> Relation:
    """Relate the rows after ``apply`` or one of `REDUCTIONS` on a whole table."""
    if request.arguments.has_columns_axis():
        return same(request)
    table, result = request.table, request.result
    if request.name != "apply":
        is_by_row = request.name.startswith("agg") and result.index.is_(table.index)
        require(not is_by_row, "its rows depend on a function")
        return whole(request)
    if table.ndim == 1:
        return same(request)
    if result.ndim == 1:
        require(result.index.equals(table.columns))
        return whole(request)
    require(result.index.equals(table.index), "its rows depend on a function")
    return request.relation("same", same(request).links[0], reads_other_rows=True)


def after_groupby(request: Request) -> Relation:
    """Relate the rows after a method of ``groupby(…)`` or ``resample(…)``."""
    name, (first, *others) = request.name, request.operation.pending
    methods = [call.name for call in others if call.kind == "method"]
    if methods:
        require(methods[0] in WINDOWS, "it groups twice")
        require(all("on" not in call.kwargs for call in others), "its window replaces the index")
        link = Link(len(request.table), rows_by_trailing_labels(request))
        return request.relation("chosen", link, reads_other_rows=True)
    if first.name == "groupby":
        if name in _GROUP_TRANSFORMS:
            return request.relation("same", same(request).links[0], reads_other_rows=True)
        if name in ("filter", "sample", "get_group"):
            return copied(request)
        if name in ("nlargest", "nsmallest"):
            return chosen(request, rows_by_trailing_labels(request))
    grouping = _grouping(request)
    if name in ("head", "tail", "nth"):
        return _first_or_last(request, grouping)
    require(name in _GROUP_REDUCTIONS or name == "apply", f"there is no rule for {name}")
    return _relation("grouped", grouping, _link(grouping, _result_keys(request, grouping)))


def _grouping(request: Request) -> Grouping:
    grouping = grouping_of(request)
    assert grouping is not None, "the operation groups rows"
    return grouping


def _regrouped(request: Request, grouping: Grouping) -> Any:
    """Return the rows' positions, in the groups that the user's ``groupby`` has."""
    arguments = request.arguments_of(request.operation.pending[0])
    options = {name: arguments.get(name) for name in ("sort", "dropna", "observed")}
    keys = [key.reset_index(drop=True) for key in grouping.row_keys]
    return pd.Series(np.arange(grouping.step.row_count)).groupby(keys, **options)


def _first_or_last(request: Request, grouping: Grouping) -> Relation:
    method = getattr(_regrouped(request, grouping), request.name)
    positions = method(*value_of(request.operation.args), **value_of(request.operation.kwargs))
    require(request.table.index[positions].equals(request.result.index))
    return chosen(request, positions_in(positions), keys=[grouping.names()])


def _result_keys(request: Request, grouping: Grouping) -> list[Any]:
    """Return the keys of each row of a result."""
    first, result, keys = request.operation.pending[0], request.result, grouping.row_keys
    arguments = request.arguments_of(first)
    has_index = arguments.get("as_index", default=True)
    if request.name == "apply":  # the function's own index may follow the keys, or replace them
        require(has_index and arguments.get("group_keys"), "its rows depend on a function")
    if has_index:
        require(list(result.index.names[: len(keys)]) == [key.name for key in keys])
        return levels_of(result.index)[: len(keys)]
    # A column with the name of a key may hold an aggregate of it, so only the order tells.
    labels = levels_of(_regrouped(request, grouping).size().index)
    require(len(labels[0]) == len(result))
    shown = [level for level in labels if level.name in list(result.columns)]
    require(all(have_equal_cells(level, result[level.name]) for level in shown))
    return labels


def _link(grouping: Grouping, result_keys: Sequence[Any], *, has_all: bool = True) -> Link:
    """Link each row of a result to the rows with its keys; ``has_all`` groups must be in it."""
    groups, result_groups = row_ids(grouping.row_keys, result_keys)
    groups[grouping.empty_rows()] = NO_ROW
    link = Link(len(groups), first_rows(groups, result_groups), groups)
    require(not has_all or np.isin(groups[groups != NO_ROW], result_groups).all())
    return link


def _relation(name: Name, grouping: Grouping, link: Link) -> Relation:
    return Relation(name, [grouping.step], [link], keys=[grouping.names()])


def value_counts(request: Request) -> Relation:
    require(request.arguments.get("bins") is None, "it counts in bins")
    grouping = _grouping(request)
    return _relation("grouped", grouping, _link(grouping, levels_of(request.result.index)))


def pivot_table(request: Request) -> Relation:
    """Relate the rows of ``pivot_table`` or ``crosstab``, which omit groups without a value."""
    grouping, index = _grouping(request), request.result.index
    row_count = grouping.step.row_count
    if not grouping.row_keys:  # it has a row for each column of values
        grouping = Grouping(grouping.step, [pd.Series(0, range(row_count))], (), grouping.required)
        return _relation("reshaped", grouping, _link(grouping, [np.zeros(len(index), "int64")]))
    has_total = request.arguments.get("margins") and len(index)
    link = _link(grouping, levels_of(index[:-1] if has_total else index), has_all=False)
    is_empty_group = (link.rows == NO_ROW).any()
    has_categories = any(key.dtype == "category" for key in grouping.row_keys)
    require(not is_empty_group or has_categories or not request.arguments.get("dropna"))
    if has_total:
        rows = np.append(link.rows, NO_ROW)
        link = _LinkWithTotal(row_count, rows, link.groups, total_rows=_totaled(request, grouping))
    return _relation("reshaped", grouping, link)


def _totaled(request: Request, grouping: Grouping) -> Positions:
    """Return the rows in a pivot's margin. With ``dropna``, they have no empty value at all."""
    arguments, values = request.arguments, []
    if arguments.get("dropna") and request.name == "crosstab":
        values = listed(arguments.get("values"))
    elif arguments.get("dropna"):
        names = listed(arguments.get("values")) or list(request.table.columns)
        values = key_values(request.table, names)
    is_totaled = np.ones(grouping.step.row_count, bool)
    is_totaled[empty_rows([*grouping.required, *values])] = False
    return np.flatnonzero(is_totaled)


def pivot(request: Request) -> Relation:
    table, index = request.table, request.arguments.get("index")
    return _widened(request, levels_of(table.index) if index is None else key_values(table, index))


def unstacked(request: Request) -> Relation:
    """Relate the rows after some levels of the index have become columns."""
    index, level = request.table.index, request.arguments.get("level")
    levels = list(level) if isinstance(level, tuple) else listed(level)
    names = list(index.names)
    moved = {names.index(each) if each in names else each % index.nlevels for each in levels}
    keys = [values for at, values in enumerate(levels_of(index)) if at not in moved]
    require(keys, "it unstacks every level")
    return _widened(request, keys)


def _widened(request: Request, keys: Sequence[Any]) -> Relation:
    grouping = Grouping(step_of(request.receiver), keys)
    link = _link(grouping, levels_of(request.result.index))
    require(NO_ROW not in link.rows)
    return _relation("reshaped", grouping, link)
