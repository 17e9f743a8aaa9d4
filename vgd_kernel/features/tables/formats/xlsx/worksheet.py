"""The rows and cells of a sheet. Cells stay XML text, since a tree of them needs gigabytes."""

import re
from collections.abc import Iterable, Iterator
from functools import cached_property
from itertools import batched
from typing import Literal

from openpyxl.utils import column_index_from_string, get_column_letter

NO_DATA = "<sheetData/>"

_DATA = re.compile(r"(?s)<sheetData\s*/>|<sheetData>(.*)</sheetData>")
_ROW = re.compile(r'<row\b(?:([^>]*?)\sr="(\d+)")?([^>]*?)/?>')
_SPANS = re.compile(r'\sspans="[^"]*"')
_CELL = re.compile(r'(?s)<c\b(?:([^>]*?)\sr="([A-Z]+)\d+")?([^>]*?(?:/>|>.*?</c>))')
_FORMULA = re.compile(r"(?s)<f\b([^>]*?)(?:/>|>(.*?)</f>)")
_RESULT = re.compile(r"(?s)<(v|is)\b[^>]*?(?:/>|>.*?</\1>)")

CellKind = Literal["", "formula", "text", "number"]


class Row:
    """A row's attributes and its cells, which stay as they were read until they are used."""

    def __init__(self, attributes: str = "", cells: dict[int, str] | None = None) -> None:
        self.attributes, self._number, self._body = attributes, 0, ""
        if cells is not None:
            self.cells = cells

    @classmethod
    def stored(cls, number: int, attributes: str, body: str) -> Row:
        row = cls(attributes)
        row._number, row._body = number, body
        return row

    @cached_property
    def cells(self) -> dict[int, str]:
        """Its cells by column. They lack an address, so that they can move."""
        cells, column = {}, 0
        for before, letters, rest in _CELL.findall(self._body):
            column = column_index_from_string(letters) if letters else column + 1
            cells[column] = f"<c{before}{rest}"
        self._body = ""
        return cells

    def style(self, column: int) -> str:
        """Return the index of a cell's style; empty for the default."""
        return attribute(self.cells.get(column, ""), "s").lstrip("0")

    def kinds(self, columns: Iterable[int]) -> dict[int, CellKind]:
        """Return what the filled cells among some columns hold."""
        return {x: kind for x in columns if (kind := _kind(self.cells.get(x, "")))}

    def xml(self, number: int) -> str:
        body = self._body
        if number != self._number or "cells" in vars(self):
            cells = sorted(self.cells.items())
            body = "".join([f'<c r="{get_column_letter(x)}{number}"{xml[2:]}' for x, xml in cells])
        return f'<row r="{number}"{self.attributes}>{body}</row>'


class Worksheet:
    """A sheet's XML, whose rows are parsed on demand.

    Attributes:
        frame: All but the rows, with `NO_DATA` in their place.
        is_readable: It has rows in the usual spelling, without a namespace prefix.
        has_formulas: It had a formula when it was read.
        is_changed: Set it after changing `rows`.
    """

    def __init__(self, xml: str) -> None:
        data = _DATA.search(xml)
        self.frame = xml[: data.start()] + NO_DATA + xml[data.end() :] if data else xml
        self._data = data[1] or "" if data else ""
        self.is_readable, self.is_changed = bool(data), False
        self.has_formulas = bool(formula_of(self._data) if data else re.search(r"[<:]f[\s>/]", xml))

    @cached_property
    def rows(self) -> dict[int, Row]:
        """The rows by number. One without an address follows the one before, as does a cell."""
        rows, number = {}, 0
        for before, address, after, rest in batched(_ROW.split(self._data)[1:], 4, strict=True):
            number = int(address or number + 1)
            attributes = _SPANS.sub("", (before or "") + after)
            rows[number] = Row.stored(number, attributes, rest.partition("</row>")[0])
        return rows

    def uncalculated(self) -> Iterator[tuple[int, int]]:
        """Yield the row and column of each formula without a result. Empty text is a result."""
        for number, row in self.rows.items() if self.has_formulas else ():
            for column, cell in row.cells.items():
                if formula_of(cell) and not has_result(cell) and attribute(cell, "t") in ("", "n"):
                    yield number, column

    def xml(self, frame: str) -> str:
        """Return a frame with the rows."""
        data = self._data
        if self.is_changed:
            data = "".join([self.rows[number].xml(number) for number in sorted(self.rows)])
        return frame.replace(NO_DATA, f"<sheetData>{data}</sheetData>", 1)


def attribute(xml: str, name: str) -> str:
    """Return an attribute of the element with which some XML begins; empty if it has none."""
    end = xml.find(">")
    return xml[: end if end >= 0 else None].partition(f' {name}="')[2].partition('"')[0]


def formula_of(cell: str) -> tuple[str, str] | None:
    """Return the attributes and the escaped text of a cell's formula, if it has one."""
    match = _FORMULA.search(cell) if "<f" in cell else None
    return (match[1], match[2] or "") if match else None


def with_formula(cell: str, element: str) -> str:
    return _FORMULA.sub(lambda _: element, cell, count=1)


def with_style(cell: str, style: str) -> str:
    start, end, rest = cell.partition(">")
    own = attribute(start, "s")
    return f'<c s="{style or 0}"{start[2:].replace(f' s="{own}"', "")}{end}{rest}'


def has_result(cell: str) -> bool:
    return bool(re.search(r"<v\b[^>/]*>[^<]|<is\b", cell))


def without_result(cell: str) -> str:
    start, end, rest = cell.partition(">")
    start = re.sub(r'\s(?:t|vm)="[^"]*"', "", start)  # they describe the result
    return start + end + _RESULT.sub("", rest)


def _kind(cell: str) -> CellKind:
    if formula_of(cell):
        return "formula"
    if not has_result(cell):
        return ""
    return "text" if attribute(cell, "t") in ("s", "str", "inlineStr") else "number"
