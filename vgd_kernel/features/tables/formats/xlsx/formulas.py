"""Finds all formulas of a workbook, in its cells and in its other parts, and replaces them."""

import html
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Literal

from vgd_kernel.features.tables.formats.options import quoted
from vgd_kernel.features.tables.formats.xlsx.package import BOOK, Package, text_of
from vgd_kernel.features.tables.formats.xlsx.references import Box, shifted
from vgd_kernel.features.tables.formats.xlsx.worksheet import Worksheet, attribute, formula_of

_TAGS = {"f", "formula", "formula1", "formula2", "calculatedColumnFormula", "totalsRowFormula"}
_NOWHERE = Box("", 1, 1, 1, 1)


@dataclass(slots=True, eq=False)
class Formula:
    """A formula, without its equals sign.

    Attributes:
        kind: A rule is a conditional format, a validation or a column of an Excel table. An area is
            a name that Excel keeps, such as the print area. A title is that of a chart or a series.
        cells: Its cell, or those of an array formula. Relative references are seen from the first.
        is_filled: It is stored once for several rows.
        attributes: Those of an array formula or a data table.
        spills: It is a dynamic array formula, which Excel resizes.
        node: Its element, unless it is in a cell.
    """

    kind: Literal["cell", "rule", "name", "area", "series", "title", "pivot"]
    text: str
    cells: Box
    sheet_title: str = ""
    is_filled: bool = False
    attributes: str = ""
    spills: bool = False
    node: Any = None

    @property
    def label(self) -> str:
        """Its place, for messages."""
        if self.kind in ("name", "area"):
            return f"the name {quoted(self.node.getAttribute('name'))}"
        if self.kind in ("cell", "rule"):
            place = f"{self.sheet_title}!{self.cells.address.partition(':')[0]}"
            return place if self.kind == "cell" else f"a rule of {place}"
        return "a pivot table" if self.kind == "pivot" else "a chart"

    def replace_text(self, text: str) -> None:
        """Change its `node`. The caller must `Package.touch` its part."""
        if self.kind == "pivot":
            self.node.setAttribute("ref", text)
        else:
            self.node.normalize()
            self.node.firstChild.data = text


def cell_formulas(title: str, sheet: Worksheet) -> Iterator[Formula]:
    """Yield the formula of each cell. Cells that share one get their own text."""
    key, shared = title.lower(), dict[str, Formula]()
    for number, row in sheet.rows.items() if sheet.has_formulas else ():
        for column, cell in row.cells.items():
            if not (element := formula_of(cell)):
                continue
            attributes, text = element
            own = Box(key, column, number, column, number)
            formula = Formula("cell", html.unescape(text), own, title)
            kind, area = (attribute(attributes, x) if attributes else "" for x in ("t", "ref"))
            if kind == "shared":  # only the first cell of a filled range has the text
                first = shared.setdefault(attribute(attributes, "si"), formula)
                cells = Box.of(key, area) if area else own
                formula.is_filled = first.is_filled or cells.top < cells.bottom
                shift = column - first.cells.left, number - first.cells.top
                formula.text = formula.text or shifted(first.text, *shift)
            elif kind in ("array", "dataTable") and area:
                formula.cells, formula.attributes = Box.of(key, area), attributes
                formula.spills = bool(attribute(cell, "cm"))
            yield formula


def other_formulas(book: Package) -> Iterator[tuple[str, Formula]]:
    """Yield the formulas outside of cells with their parts, in an order that filling keeps."""
    titles = list(book.sheets())
    for node in book.read(BOOK, "definedName"):
        scope, is_own = node.getAttribute("localSheetId"), "_xlnm." in node.getAttribute("name")
        cell = _NOWHERE._replace(sheet=titles[int(scope)].lower()) if scope else _NOWHERE
        yield BOOK, Formula("area" if is_own else "name", text_of(node), cell, node=node)
    for title, sheet in book.worksheets().items():
        for part in (sheet, *book.linked(sheet, "table")):
            for node in _formula_nodes(book, part):
                cells = _cells_of_rule(title.lower(), node)
                first = cells._replace(right=cells.left, bottom=cells.top)
                is_filled = cells.top < cells.bottom
                yield part, Formula("rule", text_of(node), first, title, is_filled, node=node)
    for part in book.charts():
        for node in _formula_nodes(book, part):
            is_title = node.parentNode.parentNode.localName == "tx"
            yield (
                part,
                Formula("title" if is_title else "series", text_of(node), _NOWHERE, node=node),
            )
    for part in book.linked(BOOK, "pivotCacheDefinition"):
        for node in book.read(part, "worksheetSource"):
            if not node.hasAttribute("r:id"):  # which leads to another workbook
                text = node.getAttribute("ref") or node.getAttribute("name")
                cell = _NOWHERE._replace(sheet=node.getAttribute("sheet").lower())
                yield part, Formula("pivot", text, cell, node=node)


def _formula_nodes(book: Package, part: str) -> list[Any]:
    return [x for x in book.read(part, "*") if x.localName in _TAGS and text_of(x).strip()]


def _cells_of_rule(sheet: str, node: Any) -> Box:
    """Return the first area to which the formula in an element applies."""
    is_total = node.localName == "totalsRowFormula"
    while (node := node.parentNode).nodeType == node.ELEMENT_NODE:
        if node.localName == "table":
            cells = Box.of(sheet, node.getAttribute("ref"))
            return cells._replace(top=cells.bottom if is_total else cells.top + 1)
        listed = (text_of(child) for child in node.childNodes if child.localName == "sqref")
        if areas := node.getAttribute("sqref") or next(listed, ""):
            return Box.of(sheet, areas.split()[0])
    return _NOWHERE._replace(sheet=sheet)
