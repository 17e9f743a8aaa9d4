"""Removes the stored results of the formulas that depend on changed cells, also from charts.

Excel recalculates a workbook that asks for it, but LibreOffice, previews and libraries show the
stored results. LibreOffice calculates those that are missing.
"""

import html
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from openpyxl.utils import column_index_from_string

from vgd_kernel.features.tables.formats.options import listed, quoted
from vgd_kernel.features.tables.formats.xlsx.package import BOOK, CELL, FORMULA, Package, attribute
from vgd_kernel.features.tables.formats.xlsx.references import (
    LAST_ROW,
    Box,
    Precedents,
    References,
)

_ANY_FORMULA = re.compile(rb"<(?:\w+:)?f[\s>]")
_RESULT = re.compile(r"(?s)<(v|is)\b[^>]*?(?:/>|>.*?</\1>)")
_CHART_CACHE = re.compile(
    r"(?s)(?P<source><(?:\w+:)?f>(?P<text>[^<]*)</(?:\w+:)?f>)\s*"
    r"<(?P<tag>(?:\w+:)?\w+Cache)>.*?</(?P=tag)>"
)
_LEVELS = LAST_ROW.bit_length()

_Place = tuple[str, int, int]
"""The sheet, column and row of a cell."""


@dataclass(slots=True, eq=False)
class _Formula:
    """A formula; ``cells`` are several for an array formula."""

    label: str
    cells: Box
    precedents: Precedents
    has_result: bool


def remove_stale_results(book: Package, title: str, changed: list[Box]) -> list[str]:
    """Remove the results that depend on the changes to a sheet; warn of what cannot be followed."""
    references, sheets = References(book), book.sheets()
    formulas, unread = list[_Formula](), list[str]()
    for each, part in sheets.items():
        if "worksheets/" in part and (count := len(_ANY_FORMULA.findall(book.parts[part]))):
            own = list(_formulas_of(each, book.parts[part].decode(), references))
            formulas += own
            unread += [each] if len(own) < count else []
    stale = _dependents(formulas, changed)
    stale_sheets = {sheet for sheet, _, _ in stale}
    for each, part in sheets.items():
        if each.lower() in stale_sheets:
            book.parts[part] = _without_results(each.lower(), book.parts[part].decode(), stale)
    _remove_chart_caches(book, references, changed, stale)
    doubts = []
    touched = stale_sheets | {box.sheet for box in changed}
    if cells := [x.label for x in formulas if _may_be_stale(x, stale, touched)]:
        doubts.append(f"the formulas in {listed(cells)}, which use INDIRECT or OFFSET")
    if unread:
        doubts.append(f"the formulas of {listed(unread)}, which could not be read")
    warnings = [
        f"Results may be out of date in {doubt}. They stay until a spreadsheet application "
        f"recalculates the workbook, also if they depend on sheet {quoted(title)}."
        for doubt in doubts
    ]
    if any(_is_changed(source, changed, stale) for source in _pivot_sources(book, references)):
        warnings.append(
            f"A pivot table that depends on sheet {quoted(title)} shows its old numbers until it "
            "is refreshed in a spreadsheet application."
        )
    return warnings


def _formulas_of(title: str, xml: str, references: References) -> Iterator[_Formula]:
    sheet, shared = title.lower(), dict[str, tuple[str, int, int]]()
    for cell in CELL.finditer(xml):
        if not (formula := FORMULA.search(cell["body"] or "")):
            continue
        column, row = column_index_from_string(cell["column"]), int(cell["row"])
        cells = own = Box(sheet, column, row, column, row)
        text, kind, shift = html.unescape(formula[1] or ""), attribute(formula[0], "t"), (0, 0)
        if kind == "shared":  # only the first cell of a filled range has the text
            first = shared.setdefault(attribute(formula[0], "si"), (text, column, row))
            if not text:
                text, shift = first[0], (column - first[1], row - first[2])
        elif kind in ("array", "dataTable") and (area := attribute(formula[0], "ref")):
            cells = Box.of(sheet, area)
        precedents = references.of(text, own, shift)
        if kind == "dataTable":  # its formulas and inputs are above it and to its left
            precedents.boxes.append(cells._replace(left=cells.left - 1, top=max(1, cells.top - 1)))
        has_result = bool(re.search(r"<v>[^<]", cell["body"]))
        yield _Formula(f"{title}!{cell['column']}{row}", cells, precedents, has_result)


def _dependents(formulas: list[_Formula], changed: list[Box]) -> set[_Place]:
    """Return the cells of the formulas that depend on some boxes, directly or through each other.

    A range is filed under a few aligned blocks of rows, as in a segment tree. So a cell finds the
    ranges that contain it without a search, even in a long column of running totals.
    """
    readers: dict[tuple[str, int, int], dict[tuple[int, int], list[_Formula]]] = {}
    pending = []
    for formula in formulas:
        boxes = formula.precedents.boxes
        if any(box.overlaps(each) for box in boxes for each in changed):
            pending.append(formula)
            continue
        for box in boxes:
            for level, block in _blocks(box.top, box.bottom):
                by_columns = readers.setdefault((box.sheet, level, block), defaultdict(list))
                by_columns[box.left, box.right].append(formula)
    stale, seen = set[_Place](), set(pending)
    while pending:
        for sheet, column, row in _places(pending.pop().cells):
            stale.add((sheet, column, row))
            for level in range(_LEVELS):
                by_columns = readers.get((sheet, level, (row - 1) >> level), {})
                for left, right in list(by_columns):
                    if left <= column <= right:
                        reached = set(by_columns.pop((left, right))) - seen
                        seen |= reached
                        pending += reached
    return stale


def _blocks(top: int, bottom: int) -> Iterator[tuple[int, int]]:
    """Yield the level and index of the fewest aligned blocks of 2**level rows that make a range."""
    start, end, level = top - 1, bottom, 0
    while start < end:
        if start % 2:
            yield level, start
        if end % 2:
            yield level, end - 1
        start, end, level = (start + 1) // 2, end // 2, level + 1


def _places(box: Box) -> Iterator[_Place]:
    for row in range(box.top, box.bottom + 1):
        for column in range(box.left, box.right + 1):
            yield box.sheet, column, row


def _without_results(sheet: str, xml: str, stale: set[_Place]) -> bytes:
    def cleared(cell: re.Match[str]) -> str:
        if (sheet, column_index_from_string(cell["column"]), int(cell["row"])) not in stale:
            return cell[0]
        start = re.sub(r'\s(?:t|vm)="[^"]*"', "", cell["start"])  # they describe the result
        return f"{start}>{_RESULT.sub('', cell['body'] or '')}</c>"

    return CELL.sub(cleared, xml).encode()


def _remove_chart_caches(
    book: Package, references: References, changed: list[Box], stale: set[_Place]
) -> None:
    """Remove the copies that charts keep of outdated cells, which previews would draw."""

    def cleared(cache: re.Match[str]) -> str:
        boxes = references.of(html.unescape(cache["text"]), Box("", 1, 1, 1, 1)).boxes
        return cache["source"] if any(_is_changed(x, changed, stale) for x in boxes) else cache[0]

    for part in book.charts():
        book.parts[part] = _CHART_CACHE.sub(cleared, book.text(part)).encode()


def _may_be_stale(formula: _Formula, stale: set[_Place], touched_sheets: set[str]) -> bool:
    """Return whether a formula keeps its result, but calculates which cells it reads."""
    precedents = formula.precedents
    if not formula.has_result or next(_places(formula.cells)) in stale:
        return False
    is_near = precedents.has_offset and any(x.sheet in touched_sheets for x in precedents.boxes)
    return precedents.is_indirect or is_near


def _pivot_sources(book: Package, references: References) -> Iterator[Box]:
    for part in book.linked(BOOK, "pivotCacheDefinition"):
        for source in book.read(part, "worksheetSource"):
            if not source.hasAttribute("r:id"):  # which leads to another workbook
                corner = Box(source.getAttribute("sheet").lower(), 1, 1, 1, 1)
                cells = source.getAttribute("ref") or source.getAttribute("name")
                yield from references.of(cells, corner).boxes


def _is_changed(box: Box, changed: list[Box], stale: set[_Place]) -> bool:
    own, left, top, right, bottom = box
    return any(map(box.overlaps, changed)) or any(
        sheet == own and left <= column <= right and top <= row <= bottom
        for sheet, column, row in stale
    )
