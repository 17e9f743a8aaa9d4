"""The place of a table in a template's sheet, and where the cells around it go."""

from typing import NamedTuple

from vgd_kernel.features.tables.formats.xlsx.references import LAST_ROW, Box
from vgd_kernel.features.tables.refusal import RefusalError


class Extent(NamedTuple):
    """A table's columns and rows, numbered from 1. Like an Excel table, it has at least one row.

    Attributes:
        top: The row of its header.
        end: Its last sample row.
        last: Its last row once it is filled.
        moved_left: The first column in which the cells below it move; 0 if it has nothing below.
    """

    left: int
    top: int
    right: int
    end: int
    last: int
    moved_left: int = 0
    moved_right: int = 0

    def samples(self, sheet: str) -> Box:
        return Box(sheet, self.left, self.top + 1, self.right, self.end)

    def below(self, sheet: str) -> Box:
        """Return the cells that move, at their places in the template."""
        return Box(sheet, self.moved_left, self.end + 1, self.moved_right, LAST_ROW)

    def changed(self, sheet: str, top: int) -> list[Box]:
        """Return the cells that are written from a row on, or moved."""
        moved = self.below(sheet)._replace(top=min(self.end, self.last) + 1)
        return [Box(sheet, self.left, top, self.right), moved]

    def tears(self, cells: Box) -> bool:
        """Return whether some of the cells move, and others stay."""
        below = self.below(cells.sheet)
        return self.last != self.end and below.overlaps(cells) and not below.contains(cells)

    def fitted(self, cells: Box) -> Box:
        """Return an area after filling. If it reached the last sample, it reaches the last row."""
        top, bottom = cells.top, cells.bottom
        if cells.overlaps(self.below(cells.sheet)):
            top = self._moved(top) if top > self.end else min(top, self.last + 1)
            bottom = self._moved(bottom)
        elif cells.overlaps(self.samples(cells.sheet)):
            if bottom > self.end:
                bottom = max(bottom, self.last)
            else:
                top = min(top, self.last)
                bottom = self.last if bottom == self.end else min(bottom, self.last)
        return cells._replace(top=top, bottom=bottom)

    def _moved(self, row: int) -> int:
        return row if row == LAST_ROW else min(row + self.last - self.end, LAST_ROW)


def unfit(subject: str, problem: str) -> RefusalError:
    """Return the error for a part of the template that cannot be kept right."""
    return RefusalError(f"In the template, {subject} {problem}", field="template")
