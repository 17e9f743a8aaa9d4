"""Moves and extends what belongs to a filled sheet's cells, such as rules, tables and charts."""

import re
from typing import Any

from vgd_kernel.features.tables.formats.xlsx.extent import Extent, unfit
from vgd_kernel.features.tables.formats.xlsx.package import Package, text_of
from vgd_kernel.features.tables.formats.xlsx.references import Box
from vgd_kernel.features.tables.formats.xlsx.samples import anchors

_WITH_REFERENCES = ("table", "pivotTable", "comments", "threadedComment")
LINKED_AREAS = (*_WITH_REFERENCES, "drawing", "vmlDrawing")
"""The kinds of a sheet's parts that have places in it."""

_RIGID = {"mergeCell", "hyperlink", "location", "comment", "threadedComment", "sparkline"}
"""These never grow. A location is that of a pivot table."""

_COMMENT_SHAPE = re.compile(rb"(<\w+:Row>)(\d+)(</\w+:Row>\s*<\w+:Column>(\d+))")


def move_areas(book: Package, title: str, extent: Extent, first: int) -> None:
    """Fit a sheet's areas to a table that was written from the row ``first`` on.

    Raises:
        RefusalError: Merged cells or a table would be torn apart.
    """
    part, sheet, rows = book.sheets()[title], title.lower(), extent.last - extent.end
    below = extent.below(sheet)
    written = extent.samples(sheet)._replace(top=first)
    if not extent.moved_left:
        written = written._replace(bottom=max(extent.end, extent.last))

    def fitted(area: str, tag: str) -> str:
        cells = Box.of(sheet, area)
        is_rigid = tag in _RIGID or (tag == "table" and cells.top != extent.top)
        if is_rigid and extent.tears(cells):
            problem = "belong together, but only those below the table move. Move them apart."
            raise unfit(f"the cells {title}!{cells.address}", problem)
        new = cells if is_rigid and not below.contains(cells) else extent.fitted(cells)
        return area if new == cells else new.address

    for link in (part, *book.linked(part, *_WITH_REFERENCES)):
        for node in book.find(link, "*"):
            tag, area = node.localName, node.getAttribute("ref")
            is_of_cells = tag in ("mergeCell", "hyperlink") and first <= written.bottom
            if tag == "dimension" or (is_of_cells and Box.of(sheet, area).overlaps(written)):
                _remove(node)
            elif tag == "sqref":
                owner = node.parentNode.localName
                node.firstChild.data = " ".join(fitted(x, owner) for x in text_of(node).split())
            elif tag == "brk" and node.parentNode.localName == "rowBreaks":
                if extent.moved_left and (row := int(node.getAttribute("id"))) >= extent.end:
                    node.setAttribute("id", str(row + rows))
            elif tag != "selection" and (areas := area or node.getAttribute("sqref")):
                new = " ".join(fitted(x, tag) for x in areas.split())
                node.setAttribute("ref" if area else "sqref", new)

    def is_below(column: Any, row: Any) -> bool:  # drawings count from 0
        return below.contains(Box(sheet, *[int(column) + 1, int(row) + 1] * 2))

    for link, *corners in anchors(book, part):
        if is_below(*map(text_of, corners[0])):
            book.touch(link)
            for _, row in corners:
                row.firstChild.data = str(int(text_of(row)) + rows)

    def moved_shape(match: re.Match[bytes]) -> bytes:
        row = int(match[2]) + (rows if is_below(match[4], match[2]) else 0)
        return b"%b%d%b" % (match[1], row, match[3])

    for link in book.linked(part, "vmlDrawing"):  # Excel does not always write it as valid XML
        book.put(link, _COMMENT_SHAPE.sub(moved_shape, book.parts[link]))


def _remove(node: Any) -> None:
    """Remove an element, and a list that it leaves empty, which Excel would refuse."""
    parent = node.parentNode
    parent.removeChild(node)
    if parent.hasAttribute("count"):
        parent.removeAttribute("count")
    if not parent.getElementsByTagName("*"):
        parent.parentNode.removeChild(parent)
