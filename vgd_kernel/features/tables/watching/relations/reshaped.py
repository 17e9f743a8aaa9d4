"""Operations that make several rows of one."""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import NO_ROW, Link, Positions
from vgd_kernel.features.tables.watching.relations.grouped import unstacked
from vgd_kernel.features.tables.watching.relations.keys import key_values
from vgd_kernel.features.tables.watching.relations.matching import (
    check_cells,
    check_labels,
    levels_of,
    rows_by_label,
)
from vgd_kernel.features.tables.watching.relations.relation import Relation, require
from vgd_kernel.features.tables.watching.relations.request import Request, listed, value_of


def _reshaped(request: Request, rows: Positions) -> Relation:
    require(len(rows) == request.step.row_count and NO_ROW not in rows)
    return request.relation("reshaped", Link(len(request.table), rows))


def _tiled(request: Request) -> Positions:
    """Return all rows in their order, once for each column that has become rows."""
    row_count = len(request.table)
    return np.tile(np.arange(row_count), request.step.row_count // max(row_count, 1))


def melted(request: Request) -> Relation:
    table, rows = request.table, _tiled(request)
    ids = request.arguments.get("id_vars")
    ids = list(ids) if pd.api.types.is_list_like(ids) else listed(ids)
    check_cells(table.loc[:, table.columns.isin(ids)], request.result, rows)
    return _reshaped(request, rows)


def unstack(request: Request) -> Relation:
    index = request.table.index
    if index.nlevels > 1:
        return unstacked(request)
    rows = _tiled(request)  # a plain index moves behind the names of the columns
    check_labels(index, levels_of(request.result.index)[-1:], rows)
    return _reshaped(request, rows)


def exploded(request: Request) -> Relation:
    table, options = request.table, {}
    others = table.to_frame().iloc[:, :0] if table.ndim == 1 else table
    if table.ndim == 2:
        options["column"] = column = request.arguments.get("column")
        table, others = table[listed(column)], table.drop(columns=listed(column))
    rows = table.reset_index(drop=True).explode(**options).index.to_numpy("int64")
    check_cells(others, request.result, rows)
    return _reshaped(request, rows)


def by_leading_labels(request: Request) -> Relation:
    """Relate the rows after ``stack`` or ``str.extractall``, which add levels to the index."""
    index = request.table.index
    labels = levels_of(request.result.index)[: index.nlevels]
    if index.is_unique:
        return _reshaped(request, rows_by_label(index, labels))
    target: Any = request.table.reset_index(drop=True)
    method = getattr(target.str if request.operation.pending else target, request.name)
    result = method(*value_of(request.operation.args), **value_of(request.operation.kwargs))
    rows = result.index.get_level_values(0).to_numpy("int64")
    check_labels(index, labels, rows)
    return _reshaped(request, rows)


def wide_to_long(request: Request) -> Relation:
    ids = pd.MultiIndex.from_arrays(key_values(request.table, request.arguments.get("i")))
    return _reshaped(request, rows_by_label(ids, levels_of(request.result.index)[: ids.nlevels]))
