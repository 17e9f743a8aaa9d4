"""The keys by which a grouping, a count or a pivot puts rows together, as pandas finds them."""

import copy
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import Positions
from vgd_kernel.features.tables.watching.relations.relation import require
from vgd_kernel.features.tables.watching.relations.request import (
    Request,
    as_frame,
    is_table,
    listed,
    step_of,
    value_of,
)
from vgd_kernel.features.tables.watching.steps import Call, Step


@dataclass(frozen=True, slots=True)
class Grouping:
    """The keys of each row of a step.

    Attributes:
        row_keys: A Series for each key that labels the result's rows.
        column_keys: Likewise for its columns, in a pivot.
        required: The keys without which a row is left out.
    """

    step: Step
    row_keys: Sequence[Any]
    column_keys: Sequence[Any] = ()
    required: Sequence[Any] = ()

    def empty_rows(self) -> Positions:
        """Return the rows that are left out because a key is empty."""
        return empty_rows(self.required)

    def names(self) -> list[str]:
        return names_of([*self.row_keys, *self.column_keys])


def empty_rows(keys: Sequence[Any]) -> Positions:
    return np.flatnonzero(np.any([pd.isna(key) for key in keys], axis=0))


def names_of(keys: Sequence[Any]) -> list[str]:
    return [str(key.name) for key in keys if key.name is not None]


def grouping_of(request: Request) -> Grouping | None:
    """Return the keys of an operation that leaves out rows with empty keys by default."""
    pending = request.operation.pending
    if pending and pending[0].name == "groupby":
        return _of_groupby(request, pending[0])
    if pending and pending[0].name == "resample":
        key = _resampled(request, pending[0])
        return Grouping(step_of(request.receiver), [key], required=[key])
    if pending or request.name not in ("value_counts", "pivot_table", "crosstab"):
        return None
    arguments = request.arguments
    if request.name == "crosstab":
        step, row_keys, column_keys = _of_crosstab(request)
    elif request.name == "pivot_table":
        step = step_of(request.receiver)
        row_keys, column_keys = (
            key_values(request.table, arguments.get(name)) for name in ("index", "columns")
        )
    else:
        step = step_of(request.receiver)
        row_keys, column_keys = _counted(request.table, arguments.get("subset")), []
    required = [*row_keys, *column_keys] if arguments.get("dropna") else []
    return Grouping(step, row_keys, column_keys, required)


def _of_groupby(request: Request, groupby: Call) -> Grouping:
    table, arguments = request.table, request.arguments_of(groupby)
    require(not arguments.has_columns_axis(), "it groups columns")
    keys = key_values(table, arguments.get("by"))
    level = arguments.get("level")
    require(not keys or level is None, "it groups by keys and levels at once")
    levels = list(level) if isinstance(level, tuple) else listed(level)
    keys += [_column(table.index.get_level_values(each)) for each in levels]
    required = list(keys) if arguments.get("dropna") else []
    if request.name == "value_counts":
        options = request.operation.kwargs
        names = list(request.result.index.names[len(keys) :])
        require(names and not options.get("bins"), "the counted values are not in its index")
        values = _counted(table, names)
        keys += values
        required += values if options.get("dropna", True) else []
    return Grouping(step_of(request.receiver), keys, required=required)


def _counted(table: Any, subset: Any) -> list[Any]:
    if table.ndim == 1:
        return [table]
    return key_values(table, list(table.columns) if subset is None else subset)


def _of_crosstab(request: Request) -> tuple[Step, list[Any], list[Any]]:
    rows, columns = (listed(request.arguments.recorded[name]) for name in ("index", "columns"))
    steps = {step_of(key) for key in [*rows, *columns] if is_table(key)}
    require(len(steps) == 1, "its keys are not columns of one table")
    step = steps.pop()
    frame = as_frame(value_of(next(filter(is_table, [*rows, *columns]))))
    return step, key_values(frame, value_of(rows)), key_values(frame, value_of(columns))


def key_values(table: Any, keys: Any) -> list[Any]:
    """Return a Series with the value in each row for each key, which is anything pandas takes."""
    keys = listed(keys)
    are_labels = all(map(pd.api.types.is_scalar, keys))
    if keys and are_labels and len(keys) == len(table) and not all(_has(table, x) for x in keys):
        return [pd.Series(keys)]  # it is a list with the key of each row
    return [_key_value(table, key) for key in keys]


def _has(table: Any, label: Any) -> bool:
    return label in table.index.names or (table.ndim == 2 and label in table.columns)


def _key_value(table: Any, key: Any) -> Any:
    if isinstance(key, pd.Grouper):
        return _of_grouper(table, key)
    if isinstance(key, pd.Series):
        return key if key.index.equals(table.index) else key.reindex(table.index)
    if isinstance(key, dict):
        return _column(table.index.map(key))
    if pd.api.types.is_list_like(key) and not isinstance(key, tuple):
        require(len(key) == len(table))
        return _column(key)
    if table.ndim == 2 and key in table.columns:
        return table[key]
    return _column(table.index.get_level_values(key))


def _column(values: Any) -> Any:
    return pd.Series(values, name=getattr(values, "name", None))


def _column_or_level(table: Any, column: Any, level: Any) -> Any:
    if column is not None:
        return _key_value(table, column)
    return _column(table.index if level is None else table.index.get_level_values(level))


def _of_grouper(table: Any, grouper: Any) -> Any:
    values = _column_or_level(table, grouper.key, grouper.level)
    if grouper.freq is None:
        return values
    by_index = copy.copy(grouper)
    by_index.key = by_index.level = None
    return _periods(values, lambda times: times.groupby(by_index))


def _resampled(request: Request, resample: Call) -> Any:
    options = value_of(dict(resample.kwargs))
    times = _column_or_level(request.table, options.pop("on", None), options.pop("level", None))
    return _periods(times, lambda each: each.resample(*value_of(resample.args), **options))


def _periods(times: Any, group: Callable[[Any], Any]) -> Any:
    """Return the label of each time's period. In order of time, the periods follow each other."""
    in_order = times.reset_index(drop=True).dropna().sort_values()
    sizes = group(pd.Series(0, index=pd.Index(in_order))).size()
    labels = pd.Series(sizes.index.repeat(sizes), index=in_order.index, name=times.name)
    return labels.reindex(range(len(times)))
