"""Sorts groups after they are loaded, which costs a fraction of sorting them in the query."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa

from vgd_kernel.features.tables.pandas_helpers.ordering import sorts_as_words
from vgd_kernel.features.tables.plan.lowering.dtypes import is_arrow_text, is_text
from vgd_kernel.features.tables.plan.lowering.query import Query
from vgd_kernel.features.tables.plan.lowering.reference import TABLE
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.features.tables.steps.text_order import groups_in_order


def without_group_order(query: Query) -> tuple[Query, Sequence[str]]:
    """Return a query without its final sort of groups, and the keys for `in_group_order`."""
    if query.inputs and (last := query.inputs[0]).sorts_groups_by:
        return replace(query, inputs=last.inputs), last.sorts_groups_by
    return query, ()


def in_group_order(
    groups: pd.DataFrame, keys: Sequence[str], progress: Callable[[], None] = lambda: None
) -> pd.DataFrame:
    """Return a copy of groups in pandas' order. To save memory, it consumes ``groups``."""
    if not keys or groups.empty:
        return groups
    names, encoded = list(groups.columns), {}
    texts = [name for name in keys if is_text(groups[name])]
    packed, combinations = np.zeros(len(groups), np.int64), 1
    for name in keys:
        progress()
        codes, distinct = _encoded(groups[name])
        if name in texts or groups[name].dtype == np.int64:  # equal values are identical
            encoded[name] = codes, distinct
            del groups[name]
        if combinations * len(distinct) >= 2**63:
            packed, combinations = np.unique(packed, return_inverse=True)[1], len(groups)
        packed *= len(distinct)
        packed += codes
        combinations *= len(distinct)
    order, columns = argsort_distinct(packed, combinations), {}
    del packed
    for name in names:
        progress()
        if name in encoded:  # codes and distinct values are likely to be in the processor's cache
            columns[name] = _take(encoded[name][1], encoded[name][0].take(order))
        else:
            columns[name] = _take(groups.pop(name), order)
    result = pd.DataFrame(columns, copy=False)
    if not all(sorts_as_words(encoded[name][1]) for name in texts):
        result = evaluate(groups_in_order(Table(TABLE, result), keys), {TABLE: result})
    return result


def argsort_distinct(numbers: Any, limit: int) -> Any:
    """Return the order of distinct integers from 0 to below ``limit``.

    NumPy sorts values four times as fast as positions, so each value carries its position in its
    low bits. The few that differ only in the bits that made room for it are sorted again.
    """
    position_bits = len(numbers).bit_length()
    dropped_bits = max(0, limit.bit_length() + position_bits - 63)
    order = np.arange(len(numbers), dtype=np.int64)
    tagged = numbers >> dropped_bits
    tagged <<= position_bits
    tagged |= order
    tagged.sort()
    np.bitwise_and(tagged, 2**position_bits - 1, out=order)
    if dropped_bits:
        tagged >>= position_bits
        is_tied = np.append(tagged[:-1] == tagged[1:], False)
        is_tied[1:] |= is_tied[:-1]
        tied = order[is_tied]
        order[is_tied] = tied[numbers[tied].argsort()]
    return order


def _take(values: pd.Series[Any], rows: Any) -> pd.Series[Any]:
    """Select valid positions; pandas would check them, and convert them to 64 bits."""
    if is_arrow_text(values.dtype):
        taken: Any = pd.array(pa.chunked_array(values).take(rows), values.dtype)
    else:
        taken = values.to_numpy()[rows] if values.dtype == np.int64 else values.array.take(rows)
    return pd.Series(taken, dtype=values.dtype, copy=False)


def _encoded(column: pd.Series[Any]) -> tuple[Any, pd.Series[Any]]:
    """Return each cell's position among sorted values, with the empty one last, and the values."""
    if column.dtype == np.int64:
        numbers = column.to_numpy()
        low, high = int(numbers.min()), int(numbers.max())
        if high - low < 8 * len(numbers):
            codes: Any = np.empty(len(numbers), np.min_scalar_type(high - low))
            np.subtract(numbers, low, out=codes, casting="unsafe")
            return codes, pd.Series(np.arange(high - low + 1, dtype=np.int64) + low)
    if is_arrow_text(column.dtype):
        chunks = pa.chunked_array(column).dictionary_encode("encode").chunks
        parts = [chunk.indices.to_numpy() for chunk in chunks]
        distinct: Any = pd.array(chunks[-1].dictionary, column.dtype)  # all chunks share it
    else:
        codes, distinct = column.array.factorize()
        parts = [codes]
    order = distinct.argsort()
    if parts[0].min() < 0:  # the code that pandas gives an empty cell
        order = np.append(order, -1)
    positions = np.empty(len(order), np.min_scalar_type(len(order)))
    positions[order] = np.arange(len(order))
    codes = np.concatenate([positions[part] for part in parts])
    return codes, pd.Series(distinct.take(order, allow_fill=True))
