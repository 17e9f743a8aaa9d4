"""Names the first few cells behind a warning or an error, and collects all of them.

Nothing is collected in a run. `inspection.warned_rows` repeats a step to find them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, NamedTuple

from vgd_kernel.features.tables.steps.file_rows import row_name

if TYPE_CHECKING:
    import pandas as pd

_NAMED_CELLS = 3


class Accepted(str):
    """A warning about cells that the step's settings let it empty. It reaches no report."""

    __slots__ = ()


accepted_warnings: deque[str] = deque(maxlen=1000)
"""The latest ones. A message has them as plain strings, for the data panel and other processes."""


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


def cells(column: pd.Series[Any], mask: Any, *, is_second: bool = False) -> str:
    """Return ``"n/a" in row 3`` for the first cells in a boolean mask.

    Steps keep the index, so rows have the numbers that they had when the table was read.
    """
    places = mask.nonzero()[0]
    named = []
    for place in places[:_NAMED_CELLS]:
        row = column.index[place] if column.index.dtype.kind in "iu" else place
        named.append(f'"{str(column.iloc[place])[:40]}" in {row_name(row, is_second=is_second)}')
    rest = len(places) - _NAMED_CELLS
    text = ", ".join(named) + (f" and {rest:,} more" if rest > 0 else "")
    if named:
        note_cells(WarnedCells(text, [str(column.name)], column.index, places, is_second))
    return text
