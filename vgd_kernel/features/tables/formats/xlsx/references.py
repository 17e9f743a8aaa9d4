"""Finds the cells that an Excel formula refers to, also through defined names and Excel tables.

The grammar is that of ECMA-376, part 1, 18.17, in which files store formulas in every language.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from openpyxl.utils import column_index_from_string, range_boundaries

from vgd_kernel.features.tables.formats.xlsx.package import BOOK, Package

LAST_ROW, LAST_COLUMN = 1_048_576, 16_384

_COLUMN, _ROW = r"\$?[A-Za-z]{1,3}", r"\$?\d+"
_BRACKETS = r"\[(?:'.|[^\[\]']|\[(?:'.|[^\[\]'])*\])*\]"
_TOKEN = re.compile(
    r'"(?:[^"]|"")*"'
    r"|(?:(?P<sheets>'(?:[^']|'')+'|(?:\[\d+\])?[\w.]+(?::[\w.]+)?|\[\d+\]|#REF)!)?"
    rf"(?:(?P<cells>{_COLUMN}{_ROW}(?::{_COLUMN}{_ROW})?|{_COLUMN}:{_COLUMN}|{_ROW}:{_ROW})"
    rf"(?![\w.(\[])|(?P<name>[\w\\][\w.\\?]*)(?P<rest>\(|{_BRACKETS})?)"
)
_CORNER = re.compile(r"(?:(\$?)([A-Za-z]+))?(?:(\$?)(\d+))?")
_FIXED_INDIRECT = re.compile(r'(?i)\bINDIRECT\(\s*"([^"]*![$A-Z\d:]+)"\s*\)')


class Box(NamedTuple):
    """A rectangle of cells, numbered from 1; ``sheet`` is a title in lowercase."""

    sheet: str
    left: int = 1
    top: int = 1
    right: int = LAST_COLUMN
    bottom: int = LAST_ROW

    @classmethod
    def of(cls, sheet: str, cells: str) -> Box:
        """Parse a reference such as ``A1:C9`` or ``B:B``."""
        left, top, right, bottom = range_boundaries(cells)
        return cls(sheet, left or 1, top or 1, right or LAST_COLUMN, bottom or LAST_ROW)

    def overlaps(self, other: Box) -> bool:
        return (
            self.sheet == other.sheet
            and self.left <= other.right
            and other.left <= self.right
            and self.top <= other.bottom
            and other.top <= self.bottom
        )


@dataclass(slots=True)
class Precedents:
    """The cells that a formula uses.

    Attributes:
        is_indirect: It calculates a reference from text, which may lead anywhere.
        has_offset: It moves a reference, which may lead anywhere on the sheets of its boxes.
    """

    boxes: list[Box] = field(default_factory=list)
    is_indirect: bool = False
    has_offset: bool = False


class _Table(NamedTuple):
    cells: Box
    body: Box
    columns: list[str]


class References:
    """The sheets, names and tables of one workbook."""

    def __init__(self, book: Package) -> None:
        parts = {title.lower(): part for title, part in book.sheets().items()}
        self._sheets = list(parts)
        self._names: dict[tuple[str, str], str] = {}  # by sheet, which is empty for the workbook
        for name in book.read(BOOK, "definedName"):
            scope = name.getAttribute("localSheetId")
            key = self._sheets[int(scope)] if scope else "", name.getAttribute("name").lower()
            self._names[key] = "".join(text.data for text in name.childNodes)
        self._tables: dict[str, _Table] = {}
        for sheet, part in parts.items():
            for table in (
                x for link in book.linked(part, "table") for x in book.read(link, "table")
            ):
                cells = Box.of(sheet, table.getAttribute("ref"))
                body = cells._replace(
                    top=cells.top + int(table.getAttribute("headerRowCount") or 1),
                    bottom=cells.bottom - int(table.getAttribute("totalsRowCount") or 0),
                )
                columns = table.getElementsByTagName("tableColumn")
                names = [column.getAttribute("name").lower() for column in columns]
                self._tables[table.getAttribute("displayName").lower()] = _Table(cells, body, names)

    def of(self, formula: str, cell: Box, shift: tuple[int, int] = (0, 0)) -> Precedents:
        """Return the precedents of a cell's formula.

        Args:
            shift: The columns and rows between the cell and the one whose formula it shares.
        """
        precedents, seen_names = Precedents(), set[tuple[str, str]]()
        pending = [(formula, shift)]
        while pending:
            formula, shift = pending.pop()
            for token in _TOKEN.finditer(_FIXED_INDIRECT.sub(_fixed_reference, formula)):
                sheets = self._sheets_of(token["sheets"], cell.sheet)
                name, rest = (token["name"] or "").lower(), token["rest"] or ""
                if token["cells"]:
                    precedents.boxes += (_moved(each, token["cells"], shift) for each in sheets)
                elif not (name and sheets):
                    continue  # it is a string, or is in another workbook
                elif rest == "(" and name in ("indirect", "offset"):
                    precedents.is_indirect |= name == "indirect"
                    precedents.has_offset |= name == "offset"
                elif rest != "(" and name in self._tables:
                    precedents.boxes += _table_cells(self._tables[name], rest.lower(), cell.top)
                else:
                    key = (sheets[0] if (sheets[0], name) in self._names else "", name)
                    if key in self._names and key not in seen_names:
                        seen_names.add(key)
                        # the relative references of a name are stored as seen from A1
                        pending.append((self._names[key], (cell.left - 1, cell.top - 1)))
        return precedents

    def ranges(self, formula: str, own: str) -> Iterator[tuple[re.Match[str], Box]]:
        """Yield the ranges that a formula spells out, with their ``sheets`` and ``cells``."""
        for token in _TOKEN.finditer(formula):
            if ":" in (token["cells"] or ""):
                for sheet in self._sheets_of(token["sheets"], own):
                    yield token, _moved(sheet, token["cells"], (0, 0))

    def _sheets_of(self, prefix: str | None, own: str) -> list[str]:
        """Return the sheets of ``Data`` or ``Jan:Dec``; none for another workbook."""
        if prefix is None or prefix == "[0]":
            return [own]
        if prefix.startswith("'"):
            prefix = prefix[1:-1].replace("''", "'")
        ends = [self._sheets.index(x) for x in prefix.lower().split(":") if x in self._sheets]
        return self._sheets[min(ends) : max(ends) + 1] if ends and "[" not in prefix else []


def _fixed_reference(call: re.Match[str]) -> str:
    """Return the text of an INDIRECT as a reference, which does not move with its formula."""
    sheet, _, cells = call[1].rpartition("!")
    return sheet + "!" + re.sub(r"\$?([A-Za-z]+|\d+)", r"$\1", cells)


def _moved(sheet: str, cells: str, shift: tuple[int, int]) -> Box:
    """Return the cells of a reference whose relative parts are shifted, around the sheet's edge."""
    columns, rows = [], []
    for corner in filter(None, map(_CORNER.fullmatch, cells.split(":"))):
        is_fixed_column, letters, is_fixed_row, digits = corner.groups()
        if letters:
            column = column_index_from_string(letters) + (0 if is_fixed_column else shift[0])
            columns.append((column - 1) % LAST_COLUMN + 1)
        if digits:
            rows.append((int(digits) + (0 if is_fixed_row else shift[1]) - 1) % LAST_ROW + 1)
    columns, rows = columns or [1, LAST_COLUMN], rows or [1, LAST_ROW]
    return Box(sheet, min(columns), min(rows), max(columns), max(rows))


def _table_cells(table: _Table, selector: str, own_row: int) -> Iterator[Box]:
    """Yield the cells of a structured reference, such as ``[[#totals],[price]]``."""
    items = re.findall(r"\[((?:'.|[^\[\]'])*)\]", selector)
    names = {re.sub(r"'(.)", r"\1", item) for item in items}
    cells, body = table.cells, table.body
    every_column = [cells.left, cells.right]
    columns = [x for x, name in enumerate(table.columns, cells.left) if name in names]
    rows = {
        "#all": (cells.top, cells.bottom),
        "#data": (body.top, body.bottom),
        "#headers": (cells.top, cells.top),
        "#totals": (cells.bottom, cells.bottom),
        "#this row": (own_row, own_row),
    }
    for top, bottom in [rows[item] for item in items if item in rows] or [rows["#data"]]:
        yield Box(
            cells.sheet, min(columns or every_column), top, max(columns or every_column), bottom
        )
