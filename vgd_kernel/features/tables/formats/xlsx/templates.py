"""Puts a table into a sheet of a template, whose formatting stays and extends to new rows.

The table goes below the row that has the most of its column names, or else to A1. Its area is as
wide as the adjoining headings. What is above or beside it stays, and what is below it moves. Cells
with formulas only get their places here, and their text from `ranges`.
"""

import re
from collections.abc import Collection, Sequence
from functools import cache, partial
from itertools import count
from typing import Any

from openpyxl.styles.numbers import BUILTIN_FORMATS, is_date_format

from vgd_kernel.features.tables.formats.options import listed, quoted
from vgd_kernel.features.tables.formats.xlsx.areas import move_areas
from vgd_kernel.features.tables.formats.xlsx.extent import Extent, unfit
from vgd_kernel.features.tables.formats.xlsx.formulas import Formula, cell_formulas
from vgd_kernel.features.tables.formats.xlsx.package import (
    STYLES,
    UNSUPPORTED,
    Package,
    element,
    number_formats,
    style_index,
)
from vgd_kernel.features.tables.formats.xlsx.references import LAST_ROW, Box, References
from vgd_kernel.features.tables.formats.xlsx.samples import Samples
from vgd_kernel.features.tables.formats.xlsx.worksheet import (
    Row,
    Worksheet,
    attribute,
    with_formula,
    with_style,
    without_result,
)

_OF_ROW_STATE = re.compile(r'\s(?:hidden|collapsed)="[^"]*"')


class TemplateSheet:
    """A formatted sheet, and the place of a table in it.

    Attributes:
        headings: The text of the header's cells, by column.
        columns: The sheet's column for each of the table's.
        extent: The place of its present rows, and after `fill` also of the new ones.
    """

    def __init__(
        self,
        book: Package,
        title: str,
        grid: list[list[str]],
        names: Sequence[str],
        known: Extent | None,
    ) -> None:
        """Find the place of the columns ``names``.

        Args:
            grid: The text of the sheet's cells.
            known: The extent with which its present rows were written.
        """
        self._book, self._title, self._part, self._names = book, title, book.sheets()[title], names
        self._sheet = book.sheet(self._part)
        if not self._sheet.is_readable:
            raise ValueError(UNSUPPORTED)
        self._rows = self._sheet.rows
        top, self.headings = _header(grid, names)
        formulas = list(cell_formulas(title, self._sheet))
        self._place(top, [x for x in formulas if x.cells.top == top + 1])
        if known:
            self.extent = known._replace(end=known.last)
        else:
            self.extent = Samples(book, title, self._header, self.columns).extent()
        samples = self.extent.samples(title.lower())
        self._place(top, [x for x in formulas if x.cells.overlaps(samples)])
        right = self._header.right  # it has grown if later sample rows have more formulas
        moved_right = self.extent.moved_right and max(self.extent.moved_right, right)
        self.extent = self.extent._replace(right=right, moved_right=moved_right)
        self._formulas = formulas
        self._new_headings = {
            column
            for column, name in zip(self.columns, names, strict=True)
            if _key(self.headings.get(column, "")) != _key(name)
        }

    def _place(self, top: int, formulas: list[Formula]) -> None:
        """Choose the table's columns, of which only those with its names replace formulas."""
        taken = {x for each in formulas for x in range(each.cells.left, each.cells.right + 1)}
        self.columns = _columns_of(self._names, self.headings, taken & self.headings.keys())
        ends = [*self.headings, *self.columns] or [1]
        self._span = range(min(ends), max(ends) + 1)
        self._header = Box(self._title.lower(), min(ends), top, max(ends), top)

    def fill(self, fresh: Worksheet, formatted: Collection[str], *, appends: bool) -> list[Box]:
        """Write a table into the sheet, and return the changed cells.

        Args:
            fresh: The table as a plain sheet, with the styles of the workbook.
            formatted: The columns whose number format there overrides the template's.

        Raises:
            ValueError: The table does not fit the sheet.
            RefusalError: A part of the template cannot be kept right.
        """
        header, *body = [*fresh.rows.values()] or [Row()]
        top, end = self.extent.top, self.extent.end
        sample = self._rows.get(top + 1, Row())
        has_rows = end > top + 1 or bool({*sample.kinds(self._span).values()} - {"formula"})
        first = end + 1 if appends and has_rows else top + 1
        self.extent = extent = self.extent._replace(last=max(top + 1, first + len(body) - 1))
        lowest = max(self._rows) + extent.last - end if extent.moved_left else extent.last
        if lowest > LAST_ROW:
            raise ValueError(f"the sheet would exceed {LAST_ROW:,} rows. Use Parquet or CSV")
        if appends and has_rows and self._new_headings:
            raise ValueError(
                f"it has the columns {listed([*self.headings.values()])}, but the table has "
                f'{listed([*self._names])}. Match them with "select columns"'
            )
        self._refuse_other_tables()
        self._refuse_broken_formulas(first)
        calculated = self._calculated_cells()
        self._write_header(header, fresh)
        sample = Row(sample.attributes, dict(sample.cells))
        self._move_rows_below()
        if body or not appends:
            self._write_rows(body or [Row()], first, sample, calculated if body else {}, formatted)
        move_areas(self._book, self._title, extent, first)
        self._sheet.is_changed = self._sheet.has_formulas = True
        return extent.changed(self._title.lower(), first if appends else top)

    def _refuse_other_tables(self) -> None:
        """Raise `RefusalError` if an Excel table in the table's place has another header."""
        area = self._header._replace(bottom=self.extent.end)
        for link in self._book.linked(self._part, "table"):
            (table,) = self._book.read(link, "table")
            cells = Box.of(area.sheet, table.getAttribute("ref"))
            is_renamed = any(cells.left <= x <= cells.right for x in self._new_headings)
            if cells.overlaps(area) and (is_renamed or cells.top != area.top):
                name = f"the Excel table {quoted(table.getAttribute('displayName'))}"
                raise unfit(name, "has other headings. Give it the names of the columns.")

    def _refuse_broken_formulas(self, first: int) -> None:
        """Raise `RefusalError` if the rows from ``first`` on would destroy a formula's meaning."""
        samples, references = self.extent.samples(self._header.sheet), References(self._book)
        for formula in self._formulas:
            cells, is_sample = formula.cells, formula.cells.overlaps(samples)
            written = [x in self.columns for x in range(cells.left, cells.right + 1)]
            is_whole = cells.top == cells.bottom or cells[2::2] == samples[2::2]
            is_cut = not (samples.contains(cells) and is_whole) or any(written) != all(written)
            if is_cut if is_sample else self.extent.tears(cells):
                problem = "is an array formula that the table would cut apart."
                raise unfit(formula.label, f"{problem} Let it cover one sample row, or all.")
            if not (is_sample and written[0] and cells.top >= first):
                continue
            if self.headings and cells.left not in self.headings:
                name = quoted(self._names[self.columns.index(cells.left)])
                problem = f"has a formula where the column {name} would go."
                raise unfit(formula.label, f"{problem} Give that column a heading, or drop it.")
            column = cells._replace(top=samples.top, bottom=LAST_ROW)
            boxes = references.of(formula.text, cells).boxes
            if any(column.contains(x) and x.top < x.bottom for x in boxes):
                problem = "sums up its column among the sample rows."
                raise unfit(formula.label, f"{problem} Move it above the header or below them.")

    def _calculated_cells(self) -> dict[tuple[int, int], str]:
        """Return the cells of the columns that the table lacks, by column and row.

        Each sample row keeps its formula, or else gets that of the row above, as do all new rows.
        Values above a column's first formula stay, such as an opening balance.
        """
        samples, sources = self.extent.samples(self._header.sheet), dict[int, dict[int, Box]]()
        for cells in (x.cells for x in self._formulas):
            if samples.contains(cells) and cells.left not in self.columns:
                sources.setdefault(cells.left, {})[cells.top] = cells
        calculated = {}
        for column, formulas in sources.items():
            following = None
            for number in range(samples.top, self.extent.last + 1):
                cell = self._rows[number].cells.get(column, "") if number in self._rows else ""
                if own := formulas.get(number):
                    cell = with_formula(without_result(cell), "<f/>")
                    following = cell if own.top == own.bottom else ""
                elif following is not None:
                    cell = following
                calculated[column, number] = cell
        return calculated

    def _move_rows_below(self) -> None:
        """Move what is below the samples, and clear the sample rows that are left over."""
        extent, rows, moved = self.extent, self._rows, dict[int, Row]()
        columns = range(extent.moved_left, extent.moved_right + 1)
        for number in [x for x in rows if x > min(extent.end, extent.last)]:
            row = rows[number]
            if not extent.moved_left and number > extent.end:
                continue  # rows that are only formatted are the model of the new ones
            leaving = [x for x in row.cells if x in columns or x in self._span]
            taken = Row(row.attributes, {x: row.cells.pop(x) for x in leaving})
            if number > extent.end:
                moved[number + extent.last - extent.end] = taken
            if not row.cells:
                del rows[number]
        for number, row in moved.items():
            row.cells |= rows[number].cells if number in rows else {}
            rows[number] = row

    def _write_rows(
        self,
        body: list[Row],
        first: int,
        sample: Row,
        calculated: dict[tuple[int, int], str],
        formatted: Collection[str],
    ) -> None:
        style_of = cache(partial(_merged_style, self._book))
        defaults = {x: sample.style(x) or self._column_style(x) for x in self._span}
        positions = {column: position for position, column in enumerate(self.columns, 1)}
        overrides = {x for x, at in positions.items() if self._names[at - 1] in formatted}
        moved = range(self.extent.moved_left, self.extent.moved_right + 1)
        margins = {
            x: cell for x, cell in sample.cells.items() if x in moved and x not in self._span
        }
        for number, values in enumerate(body, first):
            row = self._rows.setdefault(number, Row())
            row.cells = margins | row.cells
            is_formatted = any(column in row.cells for column in self._span)
            attributes = row.attributes if is_formatted else sample.attributes or row.attributes
            row.attributes = _OF_ROW_STATE.sub("", attributes)
            for column in self._span:
                style = (is_formatted and row.style(column)) or defaults[column]
                if cell := values.cells.pop(positions.get(column, 0), ""):
                    style = style_of(style, attribute(cell, "s"), column in overrides)
                else:
                    cell = calculated.get((column, number), "")
                if cell or style:
                    row.cells[column] = with_style(cell or "<c/>", style)
                else:
                    row.cells.pop(column, None)

    def _write_header(self, header: Row, fresh: Worksheet) -> None:
        """Write the headings that the sheet lacks, and fit the widths of the added columns."""
        row = self._rows.setdefault(self.extent.top, Row())
        widths = re.findall(r'<col [^>]*?\bwidth="([^"]*)"', fresh.frame)
        for position, column in enumerate(self.columns, 1):
            if column not in self._new_headings:
                continue
            cell = header.cells[position]
            style = row.style(column) or row.style(column - 1) or attribute(cell, "s")
            row.cells[column] = with_style(cell, style)
            if not self._column(column):
                (data,) = self._book.find(self._part, "sheetData")
                columns = self._book.find(self._part, "cols") or [
                    element(data.parentNode, "cols", data)
                ]
                later = (
                    x
                    for x in self._book.find(self._part, "col")
                    if int(x.getAttribute("min")) > column
                )
                size = {
                    "min": column,
                    "max": column,
                    "width": widths[position - 1],
                    "customWidth": 1,
                }
                element(columns[0], "col", next(later, None), **size)

    def _column(self, column: int) -> Any:
        """Return the element with the width and style of a column, if it has one."""
        for each in self._book.read(self._part, "col"):
            if int(each.getAttribute("min")) <= column <= int(each.getAttribute("max")):
                return each
        return None

    def _column_style(self, column: int) -> str:
        return str(own.getAttribute("style")).lstrip("0") if (own := self._column(column)) else ""


def _key(heading: str) -> str:
    return " ".join(heading.split()).casefold()


def _header(grid: list[list[str]], names: Sequence[str]) -> tuple[int, dict[int, str]]:
    """Return the number of the header row, and its adjoining headings by column."""
    keys = set(map(_key, names)) - {""}
    matches = [len(keys.intersection(map(_key, row))) for row in grid]
    top = matches.index(max(matches)) if grid else 0
    texts = {x: text for x, text in enumerate(grid[top] if grid else (), 1) if text}
    columns = [x for x, text in texts.items() if _key(text) in keys] or [1]
    left, right = min(columns), max(columns)
    while left - 1 in texts:
        left -= 1
    while right + 1 in texts:
        right += 1
    return top + 1, {x: text for x, text in texts.items() if left <= x <= right}


def _columns_of(
    names: Sequence[str], headings: dict[int, str], reserved: Collection[int]
) -> list[int]:
    """Return the column with each name. The other names take the free columns from the left."""
    by_key = {_key(text): column for column, text in reversed(headings.items())}
    matches = [by_key.pop(_key(name), 0) for name in names]
    free = (x for x in count(min(headings, default=1)) if x not in matches and x not in reserved)
    return [column or next(free) for column in matches]


def _merged_style(book: Package, template: str, own: str, overrides: bool) -> str:
    """Return a template's style, with a cell's own number format if it needs that."""
    if not (template and own):
        return template or own
    styles = book.find(STYLES, "cellXfs")[0].getElementsByTagName("xf")
    style, number = styles[int(template)].cloneNode(deep=True), styles[int(own)]
    codes = BUILTIN_FORMATS | number_formats(book)
    # the built-in formats that openpyxl does not know are dates of East Asian locales
    shows_dates = is_date_format(codes.get(int(style.getAttribute("numFmtId") or 0), "yyyy"))
    if shows_dates and not overrides:
        return template
    style.setAttribute("numFmtId", number.getAttribute("numFmtId"))
    style.setAttribute("applyNumberFormat", "1")
    return style_index(book, "cellXfs", style)
