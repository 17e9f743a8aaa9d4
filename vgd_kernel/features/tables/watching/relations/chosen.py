"""Operations that keep some or all rows of a table, in any order.

Unique labels in the index tell the rows. Otherwise the operation is applied to their positions,
unless it samples or calls the user's code; then their cells must tell them apart.
"""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import NO_ROW, Link, Positions
from vgd_kernel.features.tables.watching.relations.matching import (
    check_cells,
    levels_of,
    positions_in,
    positions_of,
    rows_by_content,
    rows_by_label,
)
from vgd_kernel.features.tables.watching.relations.relation import Relation, require
from vgd_kernel.features.tables.watching.relations.request import Request, listed, value_of
from vgd_kernel.features.tables.watching.relations.same import same
from vgd_kernel.features.tables.watching.steps import Opaque

BY_CELLS = ("sort_values", "nlargest", "nsmallest", "drop_duplicates", "dropna")
BY_LABELS = (
    *("head", "tail", "take", "drop", "filter", "reindex", "sort_index", "truncate", "xs"),
    *("at_time", "between_time", "first", "last", "asfreq", "repeat"),
)

_NOT_ABOUT_ROWS = ("inplace", "ignore_index", "columns", "fill_value", "axis", "copy")


def chosen(request: Request, rows: Positions, **more: Any) -> Relation:
    check_cells(request.table, request.result, rows)
    return request.relation("chosen", Link(len(request.table), rows), **more)


def copied(request: Request) -> Relation:
    """Relate the rows that ``sample``, ``query`` or a function has chosen, without repeating it."""
    options = request.operation.kwargs
    if options.get("axis") in (1, "columns"):
        return same(request)
    rows = rows_by_content(
        request.table,
        request.result,
        has_labels=not options.get("ignore_index"),
        keeps_order=request.name in ("query", "filter"),
    )
    return chosen(request, rows)


def by_cells(request: Request) -> Relation:
    """Relate the rows after one of `BY_CELLS`."""
    table, arguments = request.table, request.arguments
    if arguments.has_columns_axis():
        return same(request)
    has_labels = table.index.is_unique and not arguments.get("ignore_index")
    if has_labels:
        rows = rows_by_content(table, request.result, has_labels=True, keeps_order=False)
    elif arguments.recorded.get("key"):
        return copied(request)
    else:
        numbered = table.set_axis(_with_positions(table.index))
        rows = _repeated(request, numbered).index.get_level_values(-1).to_numpy("int64")
    keys = [str(name) for name in listed(arguments.get("subset"))]
    return chosen(request, rows, keys=[keys])


def _with_positions(index: Any) -> Any:
    positions = pd.RangeIndex(len(index))
    if not any(name is not None for name in index.names):  # else a level may be sorted by
        return positions
    return pd.MultiIndex.from_arrays([*levels_of(index), positions])


def _repeated(request: Request, table: Any) -> Any:
    """Call the step's method on another table, without the options that do not choose rows."""
    options = dict(request.operation.kwargs)
    for name in _NOT_ABOUT_ROWS:
        if name != "columns" or request.name in BY_LABELS:  # nlargest sorts by its columns
            options.pop(name, None)
    return getattr(table, request.name)(*value_of(request.operation.args), **value_of(options))


def by_labels(request: Request) -> Relation:
    """Relate the rows after one of `BY_LABELS`."""
    if _chooses_columns(request):
        return same(request)
    if request.arguments.recorded.get("key") and request.name == "sort_index":
        return copied(request)
    return _selected(request, _repeated(request, positions_of(request.table)))


def _chooses_columns(request: Request) -> bool:
    arguments = request.arguments
    if request.table.ndim == 1:
        return False
    if request.name == "filter":
        return arguments.get("axis") not in (0, "index", "rows")
    if request.name in ("drop", "reindex") and arguments.recorded["index"] is None:
        return arguments.recorded["labels"] is None or arguments.has_columns_axis()
    return arguments.has_columns_axis()


def _selected(request: Request, selection: Any) -> Relation:
    """Relate the rows, given what the same selection makes of `positions_of` the table."""
    table, result = request.table, request.result
    if not isinstance(selection, pd.Series):  # one row, whose cells have become rows
        require(result.ndim == 1)
        return request.relation("reshaped", Link(len(table), np.full(len(result), selection)))
    if not request.operation.kwargs.get("ignore_index"):
        require(selection.index.equals(result.index))
    return chosen(request, positions_in(selection))


def subscripted(request: Request) -> Relation:
    """Relate the rows after ``table[key]``."""
    (key,) = request.operation.args
    if isinstance(key, Opaque):
        return copied(request)
    key = value_of(key)
    if request.table.ndim == 2 and not isinstance(key, slice) and not _is_mask(key):
        return same(request)
    return _selected(request, positions_of(request.table)[key])


def _is_mask(key: Any) -> bool:
    is_list = pd.api.types.is_list_like(key) and not isinstance(key, tuple | pd.DataFrame)
    if not is_list or getattr(key, "ndim", 1) != 1:
        return False
    return pd.api.types.infer_dtype(key) == "boolean"


def located(request: Request) -> Relation:
    """Relate the rows after ``table.loc[key]`` or ``table.iloc[key]``."""
    table, (key,) = request.table, request.operation.args
    indexer = request.operation.pending[0].name
    probe = getattr(positions_of(table), indexer)
    if isinstance(key, tuple) and table.ndim == 2:
        if indexer == "loc" and _is_one_label(key, table.index):
            return _selected(request, probe[key])
        key = key[0]
    if isinstance(key, Opaque):
        return copied(request)
    if isinstance(key, slice) and key == slice(None):
        return same(request)
    if table.ndim == 1:
        return _selected(request, probe[value_of(key)])
    # Unlike a Series, a DataFrame keeps the levels that a tuple of slices has selected from.
    selection = getattr(positions_of(table).to_frame(), indexer)[value_of(key), :]
    return _selected(request, selection.iloc[:, 0] if selection.ndim == 2 else selection.iloc[0])


def _is_one_label(key: tuple[Any, ...], index: Any) -> bool:
    """Return whether pandas reads ``loc[a, b]`` as the levels of a row, not as row and column."""
    return index.nlevels > 1 and all(map(pd.api.types.is_scalar, key)) and key in index


def rows_by_trailing_labels(request: Request) -> Positions:
    """Return the rows whose labels follow the keys of their groups in the result's index."""
    index = request.table.index
    labels = levels_of(request.result.index)[-index.nlevels :]
    rows = rows_by_label(index, labels)
    require(NO_ROW not in rows)
    return rows
