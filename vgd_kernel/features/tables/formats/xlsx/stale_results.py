"""Removes the stored results of the formulas that depend on changed cells, also from charts.

Excel recalculates a workbook that asks for it, but LibreOffice, previews and libraries show the
stored results. LibreOffice calculates those that are missing.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from vgd_kernel.features.tables.formats.options import listed, quoted
from vgd_kernel.features.tables.formats.xlsx.formulas import Formula, cell_formulas, other_formulas
from vgd_kernel.features.tables.formats.xlsx.package import Package
from vgd_kernel.features.tables.formats.xlsx.references import (
    LAST_ROW,
    Box,
    Precedents,
    References,
)
from vgd_kernel.features.tables.formats.xlsx.worksheet import attribute, has_result, without_result

_LEVELS = LAST_ROW.bit_length()

_Place = tuple[str, int, int]
"""The sheet, column and row of a cell."""


@dataclass(slots=True, eq=False)
class _Formula:
    source: Formula
    precedents: Precedents
    has_result: bool


def remove_stale_results(
    book: Package, title: str, changed: list[Box], *, refreshes_pivots: bool
) -> list[str]:
    """Remove the results that depend on the changes to a sheet; warn of what cannot be followed."""
    references = References(book)
    sheets = {each: book.sheet(part) for each, part in book.worksheets().items()}
    unread = [each for each, x in sheets.items() if x.has_formulas and not x.is_readable]
    formulas = []
    for each, sheet in sheets.items():
        for formula in cell_formulas(each, sheet):
            cells = formula.cells
            is_calculated = has_result(sheet.rows[cells.top].cells[cells.left])
            if is_calculated or not any(box.contains(cells) for box in changed):
                formulas.append(_Formula(formula, _precedents(formula, references), is_calculated))
    stale = _dependents(formulas, changed)
    stale_sheets = {sheet for sheet, _, _ in stale}
    by_key = {each.lower(): sheet for each, sheet in sheets.items()}
    for key, column, number in stale:
        if (row := by_key[key].rows.get(number)) and has_result(row.cells.get(column, "")):
            row.cells[column], by_key[key].is_changed = without_result(row.cells[column]), True
    has_old_pivot = _outdate_copies(book, references, changed, stale, refreshes_pivots)
    doubts = []
    touched = stale_sheets | {box.sheet for box in changed}
    if labels := [x.source.label for x in formulas if _may_be_stale(x, stale, touched)]:
        doubts.append(f"the formulas in {listed(labels)}, which use INDIRECT or OFFSET")
    if unread:
        doubts.append(f"the formulas of {listed(unread)}, which could not be read")
    warnings = [
        f"Results may be out of date in {doubt}. They stay until a spreadsheet application "
        f"recalculates the workbook, also if they depend on sheet {quoted(title)}."
        for doubt in doubts
    ]
    if has_old_pivot:
        warnings.append(
            f"A pivot table that depends on sheet {quoted(title)} shows its old numbers until it "
            "is refreshed in a spreadsheet application."
        )
    return warnings


def _precedents(formula: Formula, references: References) -> Precedents:
    cells = formula.cells
    precedents = references.of(formula.text, cells)
    if attribute(formula.attributes, "t") == "dataTable":  # it reads above it and to its left
        precedents.boxes.append(cells._replace(left=cells.left - 1, top=max(1, cells.top - 1)))
    return precedents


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
        for sheet, column, row in _places(pending.pop().source.cells):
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


def _outdate_copies(
    book: Package, references: References, changed: list[Box], stale: set[_Place], refreshes: bool
) -> bool:
    """Remove the charts' copies of outdated cells; return whether a pivot table keeps its own."""
    has_old_pivot = False
    for part, formula in other_formulas(book):
        if formula.kind not in ("series", "title", "pivot"):
            continue
        if not any(_is_changed(x, changed, stale) for x in _precedents(formula, references).boxes):
            continue
        if formula.kind == "pivot":
            cache = formula.node.ownerDocument.documentElement
            if refreshes:
                cache.setAttribute("refreshOnLoad", "1")
                book.touch(part)
            has_old_pivot |= cache.getAttribute("refreshOnLoad") not in ("1", "true")
        for node in list(formula.node.parentNode.childNodes):
            if node.nodeName.endswith("Cache"):
                node.parentNode.removeChild(node)
                book.touch(part)
    return has_old_pivot


def _may_be_stale(formula: _Formula, stale: set[_Place], touched_sheets: set[str]) -> bool:
    """Return whether a formula keeps its result, but calculates which cells it reads."""
    precedents = formula.precedents
    if not formula.has_result or next(_places(formula.source.cells)) in stale:
        return False
    is_near = precedents.has_offset and any(x.sheet in touched_sheets for x in precedents.boxes)
    return precedents.is_indirect or is_near


def _is_changed(box: Box, changed: list[Box], stale: set[_Place]) -> bool:
    own, left, top, right, bottom = box
    return any(map(box.overlaps, changed)) or any(
        sheet == own and left <= column <= right and top <= row <= bottom
        for sheet, column, row in stale
    )
