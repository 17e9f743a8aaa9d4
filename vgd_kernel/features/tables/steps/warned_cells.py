"""Collects all the cells behind warnings, whose text names only the first few.

Nothing is collected in a run. `inspection.warned_rows` repeats a step to find them.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, NamedTuple


class WarnedCells(NamedTuple):
    """The cells that a warning is about.

    Attributes:
        text: The warning, or the part of it that names these cells.
        columns: Their columns, if they are known.
        index: The index of the table that has them; for a reader, the range of its rows.
        positions: Their rows' positions in that table.
        is_second: That table is the second one of a join.
    """

    text: str
    columns: Sequence[str]
    index: Any
    positions: Any
    is_second: bool = False


_collected: ContextVar[list[WarnedCells] | None] = ContextVar("warned_cells", default=None)


@contextmanager
def collecting() -> Iterator[list[WarnedCells]]:
    """Collect the cells that are noted within the block."""
    collected: list[WarnedCells] = []
    token = _collected.set(collected)
    try:
        yield collected
    finally:
        _collected.reset(token)


def note_cells(cells: WarnedCells) -> None:
    """Add cells to those of the enclosing `collecting`, if there is one."""
    if (collected := _collected.get()) is not None:
        collected.append(cells)
