"""Operations that leave every row at its position."""

from functools import lru_cache

import numpy as np

from vgd_kernel.features.tables.lineage.links import NO_ROW, Link
from vgd_kernel.features.tables.watching.relations.relation import Relation, require
from vgd_kernel.features.tables.watching.relations.request import Request, step_of, value_of

CELL_METHODS = frozenset(
    """abs applymap assign astype between bfill case_when clip convert_dtypes copy cummax cummin
    cumprod cumsum cut diff duplicated eval ffill fillna from_dummies get get_dummies infer_objects
    insert interpolate isin isna isnull map mask notna notnull pct_change pop qcut rank replace
    round select_dtypes set_flags squeeze to_datetime to_frame to_numeric to_timedelta transform
    update where""".split()  # noqa: SIM905 - a list would take a page
)
"""They change cells or columns, and keep the index."""

LABEL_METHODS = frozenset(
    """add_prefix add_suffix droplevel rename rename_axis reorder_levels reset_index set_axis
    set_index shift swaplevel to_period to_timestamp tz_convert tz_localize
    """.split()  # noqa: SIM905 - likewise
)
"""They may also change the index."""


@lru_cache(maxsize=4)
def identity(row_count: int) -> Link:
    """Return the link of unmoved rows, which the many such steps of one table share."""
    return Link(row_count, np.arange(row_count))


def relabeled(request: Request) -> Relation:
    row_count = step_of(request.receiver).row_count
    require(request.step.row_count == row_count)
    return request.relation("same", identity(row_count))


def same(request: Request) -> Relation:
    relation = relabeled(request)
    indexes = (step.table for step in (request.step, *relation.inputs))
    after, before = (None if table is None else table.index for table in indexes)
    if request.receiver is not relation.inputs[0] and request.receiver.values is not None:
        before = request.receiver.values.index
    require(before is None or after is None or before.equals(after))
    return relation


def assigned(request: Request) -> Relation:
    """Relate the rows after assignments, which may also set the index or add rows."""
    before = step_of(request.receiver)
    if any(call.name == "index=" for call in request.operation.assignments):
        return relabeled(request)
    if before.row_count == request.step.row_count:
        return same(request)
    if not before.row_count:
        require(len(request.step.inputs) == 1, "it fills an empty table from other tables")
        return Relation("source")
    require(request.result.index[: before.row_count].equals(value_of(before).index))
    rows = np.arange(request.step.row_count)
    rows[before.row_count :] = NO_ROW
    return request.relation("appended", Link(before.row_count, rows), reads_other_rows=True)
