"""Calls, loops and other code whose inside was not watched.

Their rows are known in one case. pandas makes a new index whenever it moves rows, so a table that
still has the very index of an input has that input's rows.
"""

from typing import Any

from vgd_kernel.features.tables.watching.relations.matching import row_ids, shared_columns
from vgd_kernel.features.tables.watching.relations.relation import Relation, UnknownRelationError
from vgd_kernel.features.tables.watching.relations.request import Request, value_of
from vgd_kernel.features.tables.watching.relations.same import identity

REASONS = {
    "loop": "the inside of its loop was not watched",
    "call": "the inside of its function was not watched",
    "missed": "it ran in code that was not watched",
    "unseen": "code that was not watched has made or changed the table",
}


def unwatched(request: Request) -> Relation:
    step, operation = request.step, request.operation
    if not step.inputs and operation.kind in ("loop", "call"):  # as one that loads a file
        return Relation("source", reason=REASONS[operation.kind])
    for source in step.inputs:
        table = value_of(source)
        is_own_table = operation.is_in_place and source is operation.receiver
        has_index = request.result.index.is_(table.index)
        if has_index and (is_own_table or _has_rows_of(table, request.result)):
            return Relation("same", [source], [identity(len(table))], reads_other_rows=True)
    raise UnknownRelationError(REASONS[operation.kind])


def _has_rows_of(table: Any, result: Any) -> bool:
    """Return whether the cells agree too, because other rows can be given a table's index."""
    ours, theirs = shared_columns(table, result)
    unchanged = [one for one, other in zip(ours, theirs, strict=True) if one.equals(other)]
    if not unchanged:
        return False
    if len(unchanged) == len(ours):
        return True
    ids, _ = row_ids(unchanged, [column.iloc[:0] for column in unchanged])
    return bool(ids.max(initial=-1) == len(table) - 1)  # they tell all rows apart
