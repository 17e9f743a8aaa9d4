"""Tells a template's sample rows from what stands below and beside them."""

from collections.abc import Collection, Iterator
from typing import Any

from vgd_kernel.features.tables.formats.xlsx.extent import Extent
from vgd_kernel.features.tables.formats.xlsx.formulas import Formula, cell_formulas
from vgd_kernel.features.tables.formats.xlsx.package import Package, text_of
from vgd_kernel.features.tables.formats.xlsx.references import (
    LAST_COLUMN,
    LAST_ROW,
    Box,
    References,
    references_in,
    shifted,
)
from vgd_kernel.features.tables.formats.xlsx.worksheet import CellKind, Row


class Samples:
    """The rows of an Excel table, or else those below a header up to a gap, a total or a note."""

    def __init__(self, book: Package, title: str, header: Box, written: Collection[int]) -> None:
        """``written`` are the columns that get the table's values."""
        self._book, self._header, self._written = book, header, set(written)
        self._part, self._references = book.sheets()[title], References(book)
        sheet = book.sheet(self._part)
        self._rows, self._span = sheet.rows, range(header.left, header.right + 1)
        self._formulas = {(x.cells.left, x.cells.top): x for x in cell_formulas(title, sheet)}

    def extent(self) -> Extent:
        """Return their place. What is below them moves, with each side that has nothing beside."""
        sheet, left, top, right, _ = self._header
        end, is_followed = self._end_of_excel_table() or (self._end(), False)
        used = list(self._used_cells(end))
        if not is_followed and not any(map(Box(sheet, left, end + 1, right).overlaps, used)):
            return Extent(left, top, right, end, end)
        beside = [cells for cells in used if cells.overlaps(Box(sheet, top=top, bottom=end))]
        moved_left = left if any(cells.right < left for cells in beside) else 1
        moved_right = right if any(cells.left > right for cells in beside) else LAST_COLUMN
        return Extent(left, top, right, end, end, moved_left, moved_right)

    def _end_of_excel_table(self) -> tuple[int, bool] | None:
        """Return the last row of data, and whether a total row follows."""
        for link in self._book.linked(self._part, "table"):
            (table,) = self._book.read(link, "table")
            cells = Box.of(self._header.sheet, table.getAttribute("ref"))
            if cells.overlaps(self._header):
                totals = int(table.getAttribute("totalsRowCount") or 0)
                return max(cells.bottom - totals, self._header.top + 1), bool(totals)
        return None

    def _end(self) -> int:
        first = end = self._header.top + 1
        if not self._kinds(first):  # it is only formatted, or parts the header from the samples
            if not self._written <= self._kinds(first + 1).keys() or self._totals(first + 1):
                return first
            first = end = first + 1
        while self._kinds(end + 1) and not self._totals(end + 1):
            end += 1
        totals = self._totals(end + 1)
        if summed := [x.bottom for x in totals if x.top <= first < x.bottom]:
            last = max(summed)  # a row that the total leaves out, such as a discount, is no sample
            is_other = self._kinds(last + 1) != self._kinds(last)
            return last if is_other or any(x.top > last for x in totals) else end
        if len(self._kinds(first)) > 1:
            while [*self._kinds(end).values()] == ["text"]:  # a note
                end -= 1
        return end

    def _kinds(self, row: int) -> dict[int, CellKind]:
        return self._rows.get(row, Row()).kinds(self._span)

    def _totals(self, row: int) -> list[Box]:
        """Return the cells above that a row sums up; none if it continues the samples."""
        own, above = self._kinds(row), self._kinds(row - 1)
        is_complete = all(own.get(x) in (above[x], "formula") for x in self._written & above.keys())
        table = self._header._replace(top=self._header.top + 1, bottom=row - 1)
        totals = []
        for formula in filter(None, (self._formulas.get((column, row)) for column in own)):
            previous = self._formulas.get((formula.cells.left, row - 1))
            if previous and shifted(previous.text, 0, 1) == formula.text:
                continue
            boxes = self._references.of(formula.text, formula.cells).boxes
            read = [x for x in boxes if x.overlaps(table) and x.bottom < row]
            is_own_row = any(map(table._replace(top=row, bottom=row).contains, boxes))
            if not is_own_row and (not is_complete or self._is_sum(formula, read)):
                totals += read
        return totals

    def _is_sum(self, formula: Formula, read: list[Box]) -> bool:
        """Return whether a formula combines the rows above, unlike ``A2+1`` or ``SUM(B$2:B2)``."""
        references = [x for x in references_in(formula.text) if x.corners]
        is_running = any("$" in x.corners[0][1] and "$" not in x.corners[-1][1] for x in references)
        if is_running and formula.cells.left not in self._written:
            return False
        aggregated = (x.box(formula.cells.sheet) for x in references if x.is_aggregated)
        rows = {row for x in read for row in (x.top, x.bottom)}
        return len(rows) > 1 or any(x in read for x in aggregated)

    def _used_cells(self, end: int) -> Iterator[Box]:
        """Yield the filled cells beside and below the samples, and the places of drawings."""
        sheet, top = self._header.sheet, self._header.top
        for number, row in self._rows.items():
            if number >= top:
                columns = (x for x in row.cells if number > end or x not in self._span)
                yield from (Box(sheet, x, number, x, number) for x in row.kinds(columns))
        for _, start, *others in anchors(self._book, self._part):
            column, first = (int(text_of(x)) + 1 for x in start)
            last = int(text_of(others[0][1])) + 1 if others else LAST_ROW
            yield Box(sheet, column, first, column, first if column in self._span else last)


def anchors(book: Package, sheet: str) -> Iterator[tuple[Any, ...]]:
    """Yield for each chart or picture its part, and the column and row elements of its corners."""
    for part in book.linked(sheet, "drawing"):
        for start in (x for x in book.read(part, "*") if x.localName == "from"):
            corners = (x for x in start.parentNode.childNodes if x.localName in ("from", "to"))
            yield (
                part,
                *([x for x in at.childNodes if x.localName in ("col", "row")] for at in corners),
            )
