"""Puts a table into a sheet of a template, whose formatting stays and extends to new rows.

The table goes below the row that has the most of its column names, or else to A1. Its area is as
wide as the adjoining headings. All cells above or beside that area stay as they are.
"""

import html
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from functools import cache, partial
from itertools import count
from typing import Any

from openpyxl.formula.tokenizer import TokenizerError
from openpyxl.formula.translate import Translator
from openpyxl.styles.numbers import BUILTIN_FORMATS, is_date_format
from openpyxl.utils import column_index_from_string, get_column_letter

from vgd_kernel.features.tables.formats.options import listed, quoted
from vgd_kernel.features.tables.formats.xlsx.notes import Extent
from vgd_kernel.features.tables.formats.xlsx.package import (
    BOOK,
    CELL,
    DATA,
    FORMULA,
    ROW,
    STYLES,
    UNSUPPORTED,
    Package,
    attribute,
    number_formats,
    style_index,
)
from vgd_kernel.features.tables.formats.xlsx.references import LAST_ROW, Box

_COLUMN = re.compile(r"<col\b[^>]*?(?:/>|>\s*</col>)")
_RANGE_LISTS = re.compile(r'(\bsqref="|<xm:sqref>|<autoFilter\b[^>]*?\bref=")([^"<]*)')
_OF_CELLS = re.compile(r"(?s)<(mergeCell|hyperlink)\b[^>]*?(?:/>|>.*?</\1>)")
_EMPTY_LISTS = re.compile(r"<(mergeCells|hyperlinks)\b[^>]*>\s*</\1>")
_RANGE = re.compile(r"(\$?[A-Z]+\$?\d+)(?::(\$?[A-Z]+\$?)\d+)?")
_FILLED = r"<(?:v|is|f)\b"
_OF_ROW_STATE = re.compile(r'\s(?:r|spans|hidden|collapsed)="[^"]*"')


@dataclass(slots=True)
class _Row:
    """A row of a sheet: its attributes without its number, and the XML of its cells by column."""

    attributes: str = ""
    cells: dict[int, str] = field(default_factory=dict)

    def style(self, column: int) -> str:
        """Return the index of a cell's style; empty for the default."""
        return attribute(self.cells.get(column, ""), "s").lstrip("0")

    def xml(self, number: int) -> str:
        cells = "".join(self.cells[column] for column in sorted(self.cells))
        return f'<row r="{number}"{self.attributes}>{cells}</row>'


class TemplateSheet:
    """A formatted sheet, and the place of a table in it.

    Attributes:
        area: The cells from the header to the last row that had values.
        headings: The text of the header's cells, by column.
        columns: The sheet's column for each of the table's.
    """

    def __init__(self, title: str, xml: str, grid: list[list[str]], names: Sequence[str]) -> None:
        """Find the place of the columns ``names``; ``grid`` has the text of the sheet's cells."""
        if not (data := DATA.search(xml)):
            raise ValueError(UNSUPPORTED)
        self._head, self._tail = xml[: data.start()], xml[data.end() :]
        self._rows = {int(row[1]): _parsed(row[0]) for row in ROW.finditer(data[1] or "")}
        self._names = names
        top, self.headings = _header(grid, names)
        self._sample = self._rows.get(top + 1, _Row())
        formulas = {
            column: f"={html.unescape(formula[1])}"
            for column in self.headings
            if (formula := FORMULA.search(self._sample.cells.get(column, ""))) and formula[1]
        }
        self.columns = _columns_of(names, self.headings, reserved=formulas)
        try:
            self._formulas = {
                column: Translator(text, f"{get_column_letter(column)}{top + 1}")
                for column, text in formulas.items()
                if column not in self.columns
            }
        except TokenizerError:
            raise ValueError(
                f"a formula in row {top + 1} of the template cannot be filled down. Move it to "
                "another sheet"
            ) from None
        self._new_headings = {
            column
            for column, name in zip(self.columns, names, strict=True)
            if _key(self.headings.get(column, "")) != _key(name)
        }
        ends = [*self.headings, *self.columns] or [1]
        self._span = range(min(ends), max(ends) + 1)
        used = (number for number, row in self._rows.items() if self._has(row, _FILLED))
        self.area = Box(title.lower(), min(ends), top, max(ends), max([top, *used]))
        self._last = self.area.bottom

    def _has(self, row: _Row, pattern: str) -> bool:
        return any(re.search(pattern, row.cells.get(column, "")) for column in self._span)

    def fill(
        self, book: Package, part: str, fresh: str, formatted: Collection[str], *, appends: bool
    ) -> tuple[Box, list[str]]:
        """Store the sheet with a table as a part; return the changed cells, and warnings.

        Args:
            fresh: The table as a plain sheet, with the styles of ``book``.
            formatted: The columns whose number format there overrides the template's.

        Raises:
            ValueError: The table does not fit the sheet.
        """
        header, *body = [row[0] for row in ROW.finditer(fresh)] or [""]
        area, style_of = self.area, cache(partial(_merged_style, book))
        first = area.bottom + 1 if appends else area.top + 1
        last = first + len(body) - 1
        if last > LAST_ROW:
            raise ValueError(f"the sheet would exceed {LAST_ROW:,} rows. Use Parquet or CSV")
        if appends and area.bottom > area.top and self._new_headings:
            raise ValueError(
                f"it has the columns {listed([*self.headings.values()])}, but the table has "
                f'{listed([*self._names])}. Match them with "select columns"'
            )
        self._resize_tables(book, part, last)
        lost = [] if appends else self._lost_formulas()
        self._write_header(_parsed(header))
        defaults = {x: self._sample.style(x) or self._column_style(x) for x in self._span}
        overrides = {
            x for x, name in zip(self.columns, self._names, strict=True) if name in formatted
        }
        rows = {number: row.xml(number) for number, row in self._rows.items() if number < first}
        for number, xml in enumerate(body, first):
            old = self._rows.get(number, _Row(self._sample.attributes))
            model = self._sample if number in lost else old  # a total row is no model for data
            row = _Row(_OF_ROW_STATE.sub("", model.attributes), self._beside(old))
            cells = {self.columns[x - 1]: cell for x, cell in _parsed(xml).cells.items()}
            for column in self._span:
                cell = cells.get(column) or self._formula_cell(column, number)
                style = model.style(column) or defaults[column]
                style = style_of(style, attribute(cell, "s"), column in overrides)
                row.cells[column] = _placed(cell, column, number, style)
            rows[number] = row.xml(number)
        for number, old in self._rows.items():
            if number > last and (cells := old.cells if appends else self._beside(old)):
                rows[number] = _Row(old.attributes, cells).xml(number)
        head = self._new_head(fresh)
        data = "".join(rows[number] for number in sorted(rows))
        tail = self._new_tail(first, last)
        book.parts[part] = f"{head}<sheetData>{data}</sheetData>{tail}".encode()
        text = (
            f"The template's formulas in row {', '.join(map(str, lost[:8]))} were replaced by "
            "the table. Move them above it, beside it or to another sheet."
        )
        self._last = last
        changed = area._replace(top=first if appends else area.top, bottom=LAST_ROW)
        return changed, [text] if lost else []

    def extent(self) -> Extent:
        """Return the place of the table after `fill`. Like an Excel table, it keeps one row."""
        area, first = self.area, self.area.top + 1
        total = min(self._lost_formulas(), default=LAST_ROW)
        above = (x for x, row in self._rows.items() if x < total and self._has(row, _FILLED))
        ends = {max(first, area.bottom), max([first, *above])}
        return Extent(area.left, area.top, area.right, sorted(ends), max(first, self._last))

    def extend_print_area(self, book: Package, original: Package) -> None:
        """Let the print area and the filter's name include the rows that `fill` has added."""
        own = self._built_in_names(book.find(BOOK, "definedName"), book)
        for name, model in self._built_in_names(
            original.read(BOOK, "definedName"), original
        ).items():
            if name in own:
                own[name].firstChild.data = re.sub(
                    r"(?<=!)[$A-Z\d:]+(?=,|$)",
                    lambda cells: self._extended(cells[0], self._last),
                    model.firstChild.data,
                )

    def _built_in_names(self, names: list[Any], book: Package) -> dict[str, Any]:
        scope = str([title.lower() for title in book.sheets()].index(self.area.sheet))
        own = {x.getAttribute("name"): x for x in names if x.getAttribute("localSheetId") == scope}
        return {name: x for name, x in own.items() if name.startswith("_xlnm.") and x.firstChild}

    def _resize_tables(self, book: Package, part: str, last: int) -> None:
        """Let the Excel tables of the area end at the last row."""
        for link in book.linked(part, "table"):
            (table,) = book.read(link, "table")
            cells = Box.of(self.area.sheet, table.getAttribute("ref"))
            if not cells.overlaps(self.area._replace(bottom=max(last, self.area.bottom))):
                continue
            is_renamed = any(cells.left <= x <= cells.right for x in self._new_headings)
            if (
                is_renamed
                or cells.top != self.area.top
                or int(table.getAttribute("totalsRowCount") or 0)
            ):
                raise ValueError(
                    f"the Excel table {quoted(table.getAttribute('displayName'))} of the template "
                    "has other headings or a total row. Give it the names of the columns, and move "
                    "totals above it"
                )
            for each in (*book.find(link, "table"), *book.find(link, "autoFilter")):
                end = str(max(last, cells.top + 1))
                each.setAttribute("ref", re.sub(r"\d+$", end, each.getAttribute("ref")))

    def _extended(self, ranges: str, last: int) -> str:
        """Let the ranges that cover the template's rows end at a later row."""

        def longer(cells: re.Match[str]) -> str:
            box = Box.of(self.area.sheet, cells[0])
            covers = box.top <= below.top and box.overlaps(below)
            if not (covers and self.area.bottom <= box.bottom < last):
                return cells[0]
            return f"{cells[1]}:{cells[2] or cells[1].rstrip('0123456789')}{last}"

        below = self.area._replace(top=self.area.top + 1, bottom=LAST_ROW)
        return _RANGE.sub(longer, ranges)

    def _new_head(self, fresh: str) -> str:
        """Return the settings before the cells, with fitted widths for the added columns."""
        head = re.sub(r"<dimension\b[^>]*>(?:</dimension>)?", "", self._head)
        tags = _COLUMN.findall(head)
        for column, fitted in zip(self.columns, _COLUMN.findall(fresh), strict=True):
            if column in self._new_headings and not self._column_tag(column):
                width = attribute(fitted, "width")
                tags.append(f'<col min="{column}" max="{column}" width="{width}" customWidth="1"/>')
        tags.sort(key=lambda tag: int(attribute(tag, "min")))
        head = re.sub(r"(?s)<cols>.*</cols>", "", head)
        return f"{head}<cols>{''.join(tags)}</cols>" if tags else head

    def _new_tail(self, first: int, last: int) -> str:
        """Return the settings after the cells, with the ranges of the new rows."""
        written = self.area._replace(top=first, bottom=max(last, self.area.bottom))

        def unless_written(item: re.Match[str]) -> str:
            cells = Box.of(written.sheet, attribute(item[0], "ref"))
            return "" if cells.overlaps(written) else item[0]

        tail = _EMPTY_LISTS.sub("", _OF_CELLS.sub(unless_written, self._tail))
        tail = re.sub(r'(<mergeCells) count="\d+"', r"\1", tail)
        return _RANGE_LISTS.sub(lambda ranges: ranges[1] + self._extended(ranges[2], last), tail)

    def _write_header(self, header: _Row) -> None:
        row = self._rows.setdefault(self.area.top, _Row())
        for position, column in enumerate(self.columns, 1):
            if column in self._new_headings:
                cell = header.cells[position]
                style = row.style(column) or row.style(column - 1) or attribute(cell, "s")
                row.cells[column] = _placed(cell, column, self.area.top, style)

    def _beside(self, row: _Row) -> dict[int, str]:
        return {column: cell for column, cell in row.cells.items() if column not in self._span}

    def _column_tag(self, column: int) -> str:
        """Return the element with the width and style of a column; empty if it has none."""
        for tag in _COLUMN.findall(self._head):
            if int(attribute(tag, "min")) <= column <= int(attribute(tag, "max")):
                return str(tag)
        return ""

    def _column_style(self, column: int) -> str:
        return attribute(self._column_tag(column), "style").lstrip("0")

    def _formula_cell(self, column: int, row: int) -> str:
        """Return the cell of a column that the table lacks: the template's formula, or nothing."""
        if column not in self._formulas:
            return "<c/>"
        formula = self._formulas[column].translate_formula(f"{get_column_letter(column)}{row}")
        return f"<c><f>{html.escape(formula[1:], quote=False)}</f></c>"

    def _lost_formulas(self) -> list[int]:
        """Return the rows with a formula in a column whose first row has none, such as a total."""
        plain = [x for x in self._span if not FORMULA.search(self._sample.cells.get(x, ""))]
        return [
            number
            for number, row in self._rows.items()
            if number > self.area.top and any(FORMULA.search(row.cells.get(x, "")) for x in plain)
        ]


def _parsed(row: str) -> _Row:
    attributes = re.sub(r'\s(?:r|spans)="[^"]*"', "", row.partition(">")[0][4:].rstrip("/"))
    cells = {column_index_from_string(cell["column"]): cell[0] for cell in CELL.finditer(row)}
    return _Row(attributes, cells)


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


def _placed(cell: str, column: int, row: int, style: str) -> str:
    """Return a cell at another place and with another style."""
    if cell == "<c/>" and not style:
        return ""
    start, end, rest = cell.partition(">")
    others = re.sub(r'\s[rs]="[^"]*"', "", start[2:])
    return f'<c r="{get_column_letter(column)}{row}" s="{style or 0}"{others}{end}{rest}'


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
