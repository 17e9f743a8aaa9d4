"""Sorts groups after they are loaded, which costs a fraction of sorting them in the query."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.nodes._helpers.ordering import sorts_as_words
from vgd_kernel.features.tables.nodes._interpreter import work_out
from vgd_kernel.features.tables.nodes._table import Table
from vgd_kernel.features.tables.nodes._text_order import groups_in_order
from vgd_kernel.features.tables.plan.lowering.dtypes import is_text
from vgd_kernel.features.tables.plan.lowering.query import Query
from vgd_kernel.features.tables.plan.lowering.reference import TABLE


def without_group_order(query: Query) -> tuple[Query, Sequence[str]]:
    """Return a query without its final sort of groups, and the keys for `in_group_order`."""
    if query.inputs and (last := query.inputs[0]).sorts_groups_by:
        return replace(query, inputs=last.inputs), last.sorts_groups_by
    return query, ()


def in_group_order(
    groups: pd.DataFrame, keys: Sequence[str], progress: Callable[[], None] = lambda: None
) -> pd.DataFrame:
    """Return groups in the reference's order. To save memory, this consumes ``groups``."""
    if not keys or groups.empty:
        return groups
    names, texts = list(groups.columns), {}
    packed, combinations = np.zeros(len(groups), np.int64), 1
    for name in keys:
        progress()
        codes, distinct = _encoded(groups[name])
        if is_text(groups[name]):
            texts[name] = codes, distinct
            del groups[name]
        if combinations * len(distinct) >= 2**63:
            packed, combinations = np.unique(packed, return_inverse=True)[1], len(groups)
        packed *= len(distinct)
        packed += codes
        combinations *= len(distinct)
        del codes
    order, columns = packed.argsort(), {}
    del packed
    for name in names:
        progress()
        if name in texts:  # the distinct values are likely to be in the processor's cache
            values, rows = texts[name][1], texts[name][0].take(order)
        else:
            values, rows = groups.pop(name), order
        columns[name] = pd.Series(values.array.take(rows), dtype=values.dtype, copy=False)
    result = pd.DataFrame(columns, copy=False)
    if not all(sorts_as_words(distinct) for _, distinct in texts.values()):
        result = work_out(groups_in_order(Table(TABLE, result), keys), {TABLE: result})
    return result


def _encoded(column: pd.Series[Any]) -> tuple[Any, Any]:
    """Return each cell's position among sorted values, with the empty one last, and the values."""
    if column.dtype == np.int64:
        numbers = column.to_numpy()
        low, high = int(numbers.min()), int(numbers.max())
        if high - low < len(numbers):
            return numbers - low, range(low, high + 1)
    codes, distinct = column.array.factorize()
    order = np.append(distinct.argsort(), -1)  # the code of an empty cell
    positions = np.empty(len(order), np.min_scalar_type(len(order)))
    positions[order] = np.arange(len(order))
    return positions[codes], pd.Series(distinct.take(order, allow_fill=True))


__all__ = ("in_group_order", "without_group_order")
