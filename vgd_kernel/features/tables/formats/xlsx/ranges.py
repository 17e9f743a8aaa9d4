"""Derives the formulas of a filled workbook from its template's, so that they keep their meaning.

A reference either follows its formula from row to row, as in a running balance, or is fixed. A
fixed one grows if it covers the sample rows, and moves with the cells below them.
"""

import html
import re
from collections import defaultdict
from collections.abc import Mapping
from itertools import pairwise

from vgd_kernel.features.tables.formats.options import quoted
from vgd_kernel.features.tables.formats.xlsx.extent import Extent, unfit
from vgd_kernel.features.tables.formats.xlsx.formulas import Formula, cell_formulas, other_formulas
from vgd_kernel.features.tables.formats.xlsx.package import UNSUPPORTED, Package
from vgd_kernel.features.tables.formats.xlsx.references import (
    LAST_ROW,
    Box,
    Reference,
    References,
    is_valid,
    references_in,
    shifted,
)
from vgd_kernel.features.tables.formats.xlsx.worksheet import Worksheet, formula_of, with_formula

_Pieces = list[str | int]
"""A formula's text, in which the numbers are the rows that follow it when it is filled down."""

_ALL_SAMPLES = "Let a range cover all sample rows."


def fit_formulas(
    template: Package, book: Package, extents: Mapping[str, Extent], title: str
) -> list[str]:
    """Replace the formulas of a workbook whose cells are in place; return warnings about a sheet.

    Args:
        extents: The tables of all filled sheets, by their titles in lowercase.

    Raises:
        RefusalError: A formula cannot be kept right.
    """
    fitter = _Fitter(template, extents, title)
    for each, part in template.worksheets().items():
        pieces = {formula: fitter.pieces(formula) for formula in fitter.in_cells[each]}
        is_same = all(_text(own) == formula.text for formula, own in pieces.items())
        if each.lower() in extents or not is_same or book.parts[part] != template.parts[part]:
            _write_cells(book.sheet(part), pieces, extents.get(each.lower()))
    for model, (part, formula) in zip(fitter.others, other_formulas(book), strict=True):
        if (text := _text(fitter.pieces(model))) != formula.text:
            formula.replace_text(text)
            book.touch(part)
    return fitter.warnings()


def _text(pieces: _Pieces, rows: int = 0) -> str:
    return "".join([x if isinstance(x, str) else str(x + rows) for x in pieces])


def _write_cells(sheet: Worksheet, formulas: dict[Formula, _Pieces], extent: Extent | None) -> None:
    """Give each cell that has a formula the text of the template's, from which it has come."""
    following: dict[int, int] = {}  # by column, the next sample row with a formula of its own
    for formula, pieces in reversed(formulas.items()):
        cells = formula.cells
        rows = range(cells.top, cells.top + 1)
        if extent and extent.samples(cells.sheet).contains(cells):
            rows = range(cells.top, min(following.get(cells.left, LAST_ROW + 1), extent.last + 1))
            following[cells.left] = cells.top
            cells = extent.fitted(cells) if cells.top < cells.bottom else cells
        elif extent and extent.below(cells.sheet).contains(cells):
            cells = extent.fitted(cells)
            rows = range(cells.top, cells.top + 1)
        for step, number in enumerate(rows):
            row = sheet.rows.get(number)
            if row and formula_of(cell := row.cells.get(cells.left, "")):
                attributes = formula.attributes and _array_attributes(formula, cells, step, extent)
                text = html.escape(_text(pieces, step), quote=False)
                row.cells[cells.left] = with_formula(cell, f"<f{attributes}>{text}</f>")
                sheet.is_changed |= row.cells[cells.left] != cell


def _array_attributes(formula: Formula, cells: Box, step: int, extent: Extent | None) -> str:
    """Return the attributes with the new area, and with the new input cells of a data table."""

    def moved(match: re.Match[str]) -> str:
        if match[1] == "ref":
            area = cells._replace(top=cells.top + step, bottom=cells.bottom + step)
            return f'ref="{area.address}"'
        cell = Box.of(cells.sheet, match[2])
        is_below = extent and extent.below(cell.sheet).contains(cell)
        return f'{match[1]}="{extent.fitted(cell).address}"' if extent and is_below else match[0]

    return re.sub(r'\b(ref|r1|r2)="([^"]+)"', moved, formula.attributes)


def _refuse_short_array(formula: Formula, samples: Box) -> None:
    """Raise `RefusalError` for an array formula outside the table with a result for each sample."""
    cells, rows = formula.cells, samples.bottom - samples.top
    is_fixed = not (formula.spills or samples.contains(cells))
    if is_fixed and rows and rows in (cells.bottom - cells.top, cells.right - cells.left):
        problem = "is an array formula with a cell for each sample row, and cannot grow."
        raise unfit(formula.label, f"{problem} Move it into a column of the table.")


class _Fitter:
    """The formulas of a template, and what becomes of their references."""

    def __init__(self, template: Package, extents: Mapping[str, Extent], title: str) -> None:
        self._extents, self._title, self._references = extents, title, References(template)
        sheets = {each: template.sheet(part) for each, part in template.worksheets().items()}
        if any(sheet.has_formulas and not sheet.is_readable for sheet in sheets.values()):
            raise ValueError(UNSUPPORTED)
        self.in_cells = {each: list(cell_formulas(each, sheet)) for each, sheet in sheets.items()}
        self.others = [formula for _, formula in other_formulas(template)]
        in_cells = [formula for formulas in self.in_cells.values() for formula in formulas]
        self._by_place = {formula.cells[:3]: formula for formula in in_cells}
        self._parsed = {formula: self._parse(formula) for formula in (*in_cells, *self.others)}
        self._name_uses: dict[str, set[bool]] = defaultdict(set)
        for formula, references in self._parsed.items():
            for each in (x for x in references if x.name):
                self._name_uses[each.name].add(self._is_aggregated(formula, each))
        self._partial_ranges: list[str] = []
        self._series: dict[tuple[object, ...], dict[int, Formula]] = defaultdict(dict)
        """The columns of formulas outside a table that follow its rows, by the rows they read."""

    def _parse(self, formula: Formula) -> list[Reference]:
        references = references_in(formula.text, is_array=bool(formula.attributes))
        is_near = (x == formula.cells.sheet or x in formula.text.lower() for x in self._extents)
        if not references and not is_valid(formula.text) and any(is_near):
            raise unfit(formula.label, "has a formula that cannot be read. Correct or remove it.")
        return references

    def _is_aggregated(self, formula: Formula, reference: Reference) -> bool:
        return reference.is_aggregated or formula.kind in ("series", "pivot")

    def _is_sample(self, formula: Formula) -> bool:
        """Return whether a formula belongs to one sample row, and so may be filled down."""
        cells, extent = formula.cells, self._extents.get(formula.cells.sheet)
        is_one_row = formula.kind in ("cell", "rule") and cells.top == cells.bottom
        return bool(is_one_row and extent and extent.samples(cells.sheet).contains(cells))

    def pieces(self, formula: Formula) -> _Pieces:
        """Return a formula as it is in the filled workbook."""
        pieces: _Pieces = []
        position, is_sample, lone_cells = 0, self._is_sample(formula), set[Box]()
        for at, reference in enumerate(self._parsed[formula]):
            sheets = self._references.sheets_of(reference.sheets, formula.cells.sheet)
            is_affected = is_sample or not self._extents.keys().isdisjoint(sheets)
            if not (is_affected and reference.corners and reference.corners[0][1]):
                continue
            box = reference.box(sheets[0] if sheets else "")
            corners = sorted(reference.corners, key=lambda corner: int(corner[1].lstrip("$")))
            corners = [corners[0], corners[-1]]
            follows = self._follows(formula, at, box, is_sample=is_sample)
            moves = [follows and not row.startswith("$") for _, row in corners]
            results = {(box.top, box.bottom)}
            if sheets and not (is_sample and all(moves)):
                boxes = (box._replace(sheet=sheet) for sheet in sheets)
                results = {self._rows(formula, reference, each, moves) for each in boxes}
            if len(results) > 1:
                problem = "reads several sheets at once, whose rows then differ."
                raise unfit(formula.label, f"{problem} Name each sheet by itself.")
            rows = results.pop()
            if not any(moves) and box.top == box.bottom:
                lone_cells.add(box)
            if rows == (box.top, box.bottom) and not (is_sample and any(moves)):
                continue
            pieces.append(formula.text[position : reference.start])
            position = reference.end
            for side in range(2 if reference.corners[1:] or rows[0] != rows[1] else 1):
                column, row = corners[side]
                pieces.append(":" * side + column + "$" * row.startswith("$"))
                pieces.append(int(row) if is_sample and moves[side] else str(rows[side]))
        self._refuse_listed_samples(formula, lone_cells)
        return [*pieces, formula.text[position:]]

    def _follows(self, formula: Formula, at: int, box: Box, *, is_sample: bool) -> bool:
        """Return whether the rows without $ of a reference go down with its formula's row."""
        references, (sheet, column, row) = self._parsed[formula], formula.cells[:3]
        if references[at].is_text or formula.kind not in ("cell", "rule"):
            return False
        if formula.is_filled:
            return True
        neighbors = {
            step: other
            for step in (-1, 1)
            if formula.kind == "cell" and (other := self._by_place.get((sheet, column, row + step)))
            if self._is_sample(other) == is_sample
        }
        if any(shifted(other.text, 0, -step) == formula.text for step, other in neighbors.items()):
            return True
        if not is_sample:  # the sum of its own row, beside the table
            is_own_row = box.sheet == sheet and box.top == box.bottom == row
            return is_own_row and box.left < box.right and references[at].is_aggregated
        extent = self._extents[sheet]
        if box.top == box.bottom and extent.samples(sheet).overlaps(box):
            return True
        for step, other in neighbors.items():  # the same reference of a similar formula decides
            if len(theirs := self._parsed[other]) == len(references) and theirs[at].corners:
                if theirs[at].box(box.sheet, 0, -step) == box:
                    return True
                if theirs[at].text(other.text) == references[at].text(formula.text):
                    return False
        return not extent.below(sheet).contains(box)

    def _rows(
        self, formula: Formula, reference: Reference, box: Box, moves: list[bool]
    ) -> tuple[int, int]:
        """Return the new top and bottom of a reference, whose corners may follow its formula."""
        extent, same = self._extents.get(box.sheet), (box.top, box.bottom)
        if not extent or extent.last == extent.end:
            return same
        samples, below = extent.samples(box.sheet), extent.below(box.sheet)
        (top, bottom), text = extent.fitted(box)[2::2], reference.text(formula.text)
        if formula.kind == "area":  # it must not lose the cells that stay beside the table
            moved = (below if extent.moved_left else samples)._replace(top=1, bottom=box.bottom)
            return top, bottom if moved.contains(box) else max(bottom, box.bottom)
        if box.top > extent.end and extent.tears(box):
            problem = f"reads {text}, of which only the cells below the table move."
            raise unfit(formula.label, f"{problem} Split the range.")
        if box.overlaps(below):
            return top, bottom
        is_in_table = formula.kind == "rule" or self._is_sample(formula)
        columns = samples._replace(bottom=LAST_ROW)
        if (moves[1] and is_in_table) or not box.overlaps(columns if moves[1] else samples):
            return same
        reaches_end, is_listed = box.bottom >= extent.end, False
        if moves[1]:
            series = self._series[formula.cells.sheet, formula.cells.left, *box[:2]]
            series[box.bottom], is_listed = formula, box.bottom - 1 in series
        elif reaches_end and (moves[0] or self._grows(formula, reference, box, samples)):
            if box.top > samples.top and box.bottom == extent.end and not moves[0]:
                problem = f"reads only the last sample rows, {text}."
                raise unfit(formula.label, f"{problem} {_ALL_SAMPLES}")
            _refuse_short_array(formula, samples)
            return top, bottom
        is_one_row = box.top == box.bottom
        if is_one_row and samples.top < box.top == extent.end and not is_listed:
            return extent.last, extent.last  # such as a closing balance
        if extent.moved_left and box.top > extent.last:
            problem = f"reads {text}, but the table has fewer rows."
            raise unfit(formula.label, f"{problem} Use INDEX with a range of all sample rows.")
        is_partial = not (is_one_row or moves[1]) and box.bottom < extent.last
        if is_partial and box.sheet == self._title.lower():
            self._partial_ranges.append(f"{text} in {formula.label}")
        return (box.top, min(box.bottom, extent.last)) if extent.moved_left else same

    def _grows(self, formula: Formula, reference: Reference, box: Box, samples: Box) -> bool:
        """Return whether a reference that reaches the last sample row stands for several rows."""
        if box.top < box.bottom:
            return True
        is_values = formula.kind == "series" and formula.node.parentNode.localName == "numRef"
        if is_values and box.left < box.right:
            problem = f"has the sample row {reference.text(formula.text)} as a series."
            raise unfit(formula.label, f"{problem} Give it a series for each column.")
        if samples.top < samples.bottom or formula.kind == "title":
            return False
        if reference.corners[1:] or self._is_aggregated(formula, reference):
            return True
        if formula.kind != "name":
            return False
        uses = self._name_uses[formula.node.getAttribute("name").lower()]
        if len(uses) > 1:
            problem = "stands both for one cell and for its column."
            raise unfit(formula.label, f"{problem} Add a second sample row.")
        return True in uses

    def _refuse_listed_samples(self, formula: Formula, cells: set[Box]) -> None:
        """Raise `RefusalError` for a formula such as ``B2+B3+B4``, which would miss new rows."""
        for cell in cells:
            if (extent := self._extents.get(cell.sheet)) and cell.top == extent.end != extent.last:
                above = cell._replace(top=cell.top - 1, bottom=cell.top - 1)
                if above in cells and extent.samples(cell.sheet).overlaps(above):
                    raise unfit(formula.label, f"reads sample rows one by one. {_ALL_SAMPLES}")

    def warnings(self) -> list[str]:
        """Return the warnings about what has two readings, once all formulas are fitted."""
        extent, warnings = self._extents[self._title.lower()], []
        for (*_, sheet, _), series in self._series.items() if extent.last > extent.end else ():
            if sheet == self._title.lower() and len(series) > 1 and max(series) == extent.end:
                self._partial_ranges.append(f"the formulas down to {series[extent.end].label}")
        if ranges := list(dict.fromkeys(self._partial_ranges)):
            warnings.append(
                f"Sheet {quoted(self._title)} now ends in row {extent.last}, but these keep "
                f"reading only some rows: {', '.join(ranges[:8])}. {_ALL_SAMPLES}"
            )
        columns = defaultdict(list)
        for formula in filter(self._is_sample, self.in_cells[self._title]):
            columns[formula.cells.left].append(formula)
        for formulas in columns.values() if extent.last > extent.end else ():
            for above, last in pairwise(formulas[1:][-2:]):  # the first may open a balance
                rows = last.cells.top - above.cells.top
                is_filled = shifted(above.text, 0, rows) == last.text
                if not is_filled and _text(self.pieces(above), rows) != _text(self.pieces(last)):
                    warnings.append(
                        f"The formulas in {above.label} and {last.label} of the template differ, "
                        "and the last was filled down. Let the last two sample rows agree."
                    )
        return warnings
