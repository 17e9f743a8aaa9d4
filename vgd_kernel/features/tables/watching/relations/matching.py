"""Finds the rows of one table in another, and checks a relation against the recorded result."""

from collections.abc import Sequence
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import NO_ROW, Positions
from vgd_kernel.features.tables.watching.relations.relation import require
from vgd_kernel.features.tables.watching.relations.request import as_frame

POSITION = "(position of the row)"
"""The name of a hidden column."""

_CHECKED_ROWS = 256
"""A rule that does not apply is wrong about most rows, so a spread of them reveals it."""


def positions_of(table: Any) -> Any:
    """Return a Series with a table's index, and the position of each row as its value."""
    return pd.Series(np.arange(len(table)), index=table.index)


def positions_in(values: Any) -> Positions:
    """Return such values after pandas has moved them, where an empty cell stands for no row."""
    positions: Positions = values.fillna(NO_ROW).to_numpy("int64")
    return positions


def levels_of(index: Any) -> list[Any]:
    return [index.get_level_values(at) for at in range(index.nlevels)]


def row_ids(ours: Sequence[Any], theirs: Sequence[Any]) -> tuple[Positions, Positions]:
    """Number the distinct rows of some columns, and find those of other columns among them.

    Empty cells equal each other. One of their rows that is not among ours gets `NO_ROW`.
    """
    our_ids, their_ids = np.zeros(len(ours[0]), "int64"), np.zeros(len(theirs[0]), "int64")
    for our_column, their_column in zip(ours, theirs, strict=True):
        our_codes, their_codes, count = _codes(our_column, their_column)
        is_known = (their_ids != NO_ROW) & (their_codes != NO_ROW)
        our_ids, distinct = pd.factorize(our_ids * count + our_codes)
        found_ids = pd.Index(distinct).get_indexer(pd.Index(their_ids * count + their_codes))
        their_ids = np.where(is_known, found_ids, NO_ROW)
    return our_ids, their_ids


def _codes(ours: Any, theirs: Any) -> tuple[Positions, Positions, int]:
    our_codes, our_values = pd.factorize(ours)
    their_codes, their_values = pd.factorize(theirs)
    # As objects, values are looked up by equality, and not as text of a date or in an interval.
    known, sought = (
        pd.Index(values, dtype=object, tupleize_cols=False) for values in (our_values, their_values)
    )
    empty = len(known)
    translated = np.append(known.get_indexer(sought), empty)
    return np.where(our_codes < 0, empty, our_codes), translated[their_codes], empty + 1


def first_rows(our_ids: Positions, their_ids: Positions) -> Positions:
    """Return our first row with each of their IDs."""
    firsts: Positions = np.full(len(our_ids) + 1, NO_ROW)  # the last one is for NO_ROW
    rows = np.flatnonzero(~pd.Index(our_ids).duplicated() & (our_ids != NO_ROW))
    firsts[our_ids[rows]] = rows
    return firsts[their_ids]


def rows_by_label(index: Any, labels: Sequence[Any]) -> Positions:
    """Return the position of each label in an index; the labels have an array for each level."""
    require(index.is_unique, "the labels in its input's index repeat")
    if index.nlevels == 1 and index.dtype.kind == "i" and labels[0].dtype.kind == "i":
        positions: Positions = index.get_indexer(labels[0])
        return positions
    return first_rows(*row_ids(levels_of(index), labels))


def rows_by_content(table: Any, result: Any, *, has_labels: bool, keeps_order: bool) -> Positions:
    """Return the positions of rows that were copied from a table, if they can be told apart."""
    if has_labels and table.index.is_unique:
        return rows_by_label(table.index, levels_of(result.index))
    ours, theirs = shared_columns(table, result)
    if has_labels:
        ours, theirs = ours + levels_of(table.index), theirs + levels_of(result.index)
    our_ids, their_ids = row_ids(ours, theirs)
    require(NO_ROW not in their_ids)
    candidates = np.flatnonzero(np.isin(our_ids, their_ids))
    if keeps_order and np.array_equal(our_ids[candidates], their_ids):
        return candidates
    require(pd.Index(our_ids[candidates]).is_unique, "it has chosen among identical rows")
    return first_rows(our_ids, their_ids)


def shared_columns(table: Any, result: Any) -> tuple[list[Any], list[Any]]:
    """Return the columns of two tables that have the same name, and no other has."""
    frames = as_frame(table), as_frame(result)
    ours, theirs = (frame.columns[~frame.columns.duplicated(keep=False)] for frame in frames)
    names = [name for name in ours if name in set(theirs)] if not ours.equals(theirs) else ours
    return [frames[0][name] for name in names], [frames[1][name] for name in names]


def check_cells(table: Any, result: Any, rows: Positions) -> None:
    """Check that the columns of a result hold the cells of some rows of a table."""
    require(len(rows) == len(result))
    sample = _sample(rows)
    ours, theirs = shared_columns(table.take(rows[sample]), result.take(sample))
    require(all(map(have_equal_cells, ours, theirs)))


def check_labels(index: Any, labels: Sequence[Any], rows: Positions) -> None:
    """Check that a result has the labels of some rows of a table."""
    require(len(labels) == index.nlevels and len(rows) == len(labels[0]))
    sample = _sample(rows)
    ours = levels_of(index.take(rows[sample]))
    require(all(map(have_equal_cells, ours, (level.take(sample) for level in labels))))


def _sample(rows: Positions) -> Positions:
    linked = np.flatnonzero(rows != NO_ROW)
    return linked[:: max(1, len(linked) // _CHECKED_ROWS)]


def have_equal_cells(ours: Any, theirs: Any) -> bool:
    """Compare two columns by position, whose types may differ, as after a left join."""
    if ours.dtype == theirs.dtype and ours.array.equals(theirs.array):
        return True
    is_empty = np.asarray(ours.isna())
    if not np.array_equal(is_empty, theirs.isna()):
        return False
    pairs = zip(ours[~is_empty], theirs[~is_empty], strict=True)
    return all(one is other or np.array_equal(one, other) for one, other in pairs)
