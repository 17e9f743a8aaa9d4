"""Finds the cells that an Excel formula refers to, also through defined names and Excel tables.

openpyxl's tokenizer splits a formula. The grammar of its operands is that of ECMA-376, part 1,
18.17, in which files store formulas in every language.
"""

import re
from collections.abc import Container, Iterator
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

from openpyxl.formula.tokenizer import Token, Tokenizer, TokenizerError
from openpyxl.utils import column_index_from_string, get_column_letter, range_boundaries

from vgd_kernel.features.tables.formats.xlsx.package import BOOK, Package, text_of

LAST_ROW, LAST_COLUMN = 1_048_576, 16_384

_COLUMN, _ROW = r"\$?[A-Za-z]{1,3}", r"\$?\d+"
_OPERAND = re.compile(
    r"(?:(?P<sheets>'(?:[^']|'')+'|(?:\[\d+\])?[\w.]+(?::[\w.]+)?|\[\d+\])!)?"
    rf"(?:(?P<cells>{_COLUMN}{_ROW}(?::(?:(?P=sheets)!)?{_COLUMN}{_ROW})?|{_COLUMN}:{_COLUMN}"
    rf"|{_ROW}:{_ROW})(?![\w.\[])|(?P<name>[\w\\][\w.\\?]*)(?P<selector>\[.*\])?)"
)
_CORNER = re.compile(rf"({_COLUMN}|)({_ROW}|)(?::(?:.*!)?({_COLUMN}|)({_ROW}|))?")
_SHAPE = str.maketrans("023456789\r\n\t", "111111111   ")
"""Filled-down formulas then share their tokens. The tokenizer also misplaces line breaks."""

_Operand = tuple[int, int, bool, bool]
"""Its span, and whether it is aggregated or text."""

_ARGUMENTS = range(255)
_AGGREGATES: dict[str, Container[int]] = {
    name: positions
    for names, positions in {
        "SUM SUMSQ SUMPRODUCT PRODUCT COUNT COUNTA COUNTBLANK ROWS MIN MINA MAX MAXA": _ARGUMENTS,
        "AVERAGE AVERAGEA MEDIAN MODE GEOMEAN HARMEAN STDEV STDEVP VAR VARP AVEDEV": _ARGUMENTS,
        "SUBTOTAL AGGREGATE NPV": _ARGUMENTS[1:],
        "TEXTJOIN": _ARGUMENTS[2:],
        "LARGE SMALL PERCENTILE QUARTILE": (0,),
        "RANK": (1,),
        "SUMIF AVERAGEIF": (0, 2),
        "COUNTIF COUNTIFS": _ARGUMENTS[::2],
        "SUMIFS AVERAGEIFS MINIFS MAXIFS": (0, *_ARGUMENTS[1::2]),
    }.items()
    for name in names.split()
}
"""The functions that aggregate, with the positions of the arguments that they aggregate."""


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

    @property
    def address(self) -> str:
        """Its reference, such as ``A1:C9`` or ``A1``."""
        corners = (self.left, self.top), (self.right, self.bottom)
        return ":".join(f"{get_column_letter(x)}{row}" for x, row in dict.fromkeys(corners))

    def contains(self, other: Box) -> bool:
        return (
            self.sheet == other.sheet
            and self.left <= other.left <= other.right <= self.right
            and self.top <= other.top <= other.bottom <= self.bottom
        )

    def overlaps(self, other: Box) -> bool:
        return (
            self.sheet == other.sheet
            and self.left <= other.right
            and other.left <= self.right
            and self.top <= other.bottom
            and other.top <= self.bottom
        )


class Reference(NamedTuple):
    """A cell, a range or a name in the text of a formula.

    Attributes:
        start: The position of its cells, after the name of its sheets.
        corners: Their columns and rows as they are written, such as ``("$B", "4")``.
        name: A defined name or an Excel table, in lowercase, which may have a ``selector``.
        is_aggregated: A function such as SUM takes it as a list of values.
        is_text: It is the constant argument of INDIRECT, which does not move with its formula.
    """

    sheets: str | None
    start: int
    end: int
    corners: list[tuple[str, str]]
    name: str
    selector: str
    is_aggregated: bool
    is_text: bool

    def text(self, formula: str) -> str:
        return (f"{self.sheets}!" if self.sheets else "") + formula[self.start : self.end]

    def box(self, sheet: str, columns: int = 0, rows: int = 0) -> Box:
        """Return its cells, after its formula was copied by some columns and rows."""
        corners = self.moved(columns, rows) if columns or rows else self.corners
        (left, top), (right, bottom) = corners[0], corners[-1]
        xs = [column_index_from_string(x.lstrip("$")) for x in (left, right) if x] or [
            1,
            LAST_COLUMN,
        ]
        ys = [int(y.lstrip("$")) for y in (top, bottom) if y] or [1, LAST_ROW]
        return Box(sheet, min(xs), min(ys), max(xs), max(ys))

    def moved(self, columns: int, rows: int) -> list[tuple[str, str]]:
        """Return its corners with their relative parts shifted, around the sheet's edge."""
        corners = []
        for x, y in self.corners:
            if columns and x.isalpha() and not self.is_text:
                x = get_column_letter((column_index_from_string(x) + columns - 1) % LAST_COLUMN + 1)
            if y.isdigit() and not self.is_text:
                y = str((int(y) + rows - 1) % LAST_ROW + 1)
            corners.append((x, y))
        return corners


def references_in(formula: str, *, is_array: bool = False) -> list[Reference]:
    """Return the references of a formula, in the order of its text; none unless `is_valid`."""
    references = []
    for start, end, *flags in (_tokens(formula.translate(_SHAPE), is_array) or ([],))[0]:
        for match in _OPERAND.finditer(formula, start, end):
            parts = _CORNER.fullmatch(match["cells"] or "-")
            corners = [
                (parts[x], parts[x + 1]) for x in (1, 3) if parts and any(parts.group(x, x + 1))
            ]
            name, selector = (match["name"] or "").lower(), (match["selector"] or "").lower()
            span = match.span("cells")
            references.append(Reference(match["sheets"], *span, corners, name, selector, *flags))
    return references


def is_valid(formula: str) -> bool:
    return _tokens(formula.translate(_SHAPE), False) is not None


def shifted(formula: str, columns: int, rows: int) -> str:
    """Return a formula as it is after it was copied by some columns and rows."""
    for each in reversed(references_in(formula)):
        if each.corners:
            cells = ":".join(map("".join, each.moved(columns, rows)))
            formula = formula[: each.start] + cells + formula[each.end :]
    return formula


@lru_cache(maxsize=4096)
def _tokens(shape: str, is_array: bool) -> tuple[list[_Operand], set[str]] | None:
    """Return the operands with references and the called functions; None if it is not valid."""
    try:
        tokens = [x for x in Tokenizer(f"={shape}").items if x.type != Token.WSPACE]
    except TokenizerError, IndexError:  # the latter for a stray parenthesis
        return None
    operands, functions, calls, end = [], set[str](), list[tuple[str, int]](), 0
    for at, token in enumerate(tokens):
        start = shape.index(token.value, end)
        end = start + len(token.value)
        if token.subtype == Token.OPEN:
            cells, _, function = token.value[:-1].rpartition(":")  # as in A1:INDEX(
            operands += [(start, start + len(cells), False, False)] if cells else []
            calls.append((function.upper().removeprefix("_XLFN.").partition(".")[0], 0))
        elif token.subtype == Token.CLOSE:
            functions.add(calls.pop()[0])
        elif token.type == Token.SEP and calls:
            calls[-1] = calls[-1][0], calls[-1][1] + 1
        elif token.type == Token.OPERAND:
            before, after = (
                tokens[at + step].value if calls and tokens[at + 1 :] else "" for step in (-1, 1)
            )
            is_argument = before.endswith(("(", ",")) and after in (",", ")")
            if token.subtype == Token.RANGE:
                aggregates = [position in _AGGREGATES.get(name, ()) for name, position in calls]
                is_elementwise = is_array or any(name == "SUMPRODUCT" for name, _ in calls)
                is_aggregated = (
                    any(aggregates) if is_elementwise else is_argument and aggregates[-1]
                )
                operands.append((start, end, is_aggregated, False))
            elif (before.upper(), after) == ("INDIRECT(", ")") and _OPERAND.fullmatch(
                token.value[1:-1]
            ):
                operands.append((start + 1, end - 1, False, True))
                calls[-1] = "", 0
    return operands, functions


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
            self._names[key] = text_of(name)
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

    def of(self, formula: str, cell: Box) -> Precedents:
        """Return the precedents of a cell's formula; all sheets if it cannot be read."""
        precedents, seen_names = Precedents(), set[tuple[str, str]]()
        pending = [(formula, (0, 0))]
        while pending:
            formula, shift = pending.pop()
            if not (tokens := _tokens(formula.translate(_SHAPE), False)):
                return Precedents([Box(sheet) for sheet in self._sheets])
            precedents.is_indirect |= "INDIRECT" in tokens[1]
            precedents.has_offset |= "OFFSET" in tokens[1]
            for each in references_in(formula):
                sheets, name = self.sheets_of(each.sheets, cell.sheet), each.name
                if each.corners:
                    precedents.boxes += (each.box(sheet, *shift) for sheet in sheets)
                elif sheets and name in self._tables:
                    precedents.boxes += _table_cells(self._tables[name], each.selector, cell.top)
                elif sheets:  # else it is in another workbook
                    key = (sheets[0] if (sheets[0], name) in self._names else "", name)
                    if key in self._names and key not in seen_names:
                        seen_names.add(key)
                        # the relative references of a name are stored as seen from A1
                        pending.append((self._names[key], (cell.left - 1, cell.top - 1)))
        return precedents

    def sheets_of(self, prefix: str | None, own: str) -> list[str]:
        """Return the sheets of ``Data`` or ``Jan:Dec``; none for another workbook."""
        if prefix is None or prefix == "[0]":
            return [own]
        if prefix.startswith("'"):
            prefix = prefix[1:-1].replace("''", "'")
        ends = [self._sheets.index(x) for x in prefix.lower().split(":") if x in self._sheets]
        return self._sheets[min(ends) : max(ends) + 1] if ends and "[" not in prefix else []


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
