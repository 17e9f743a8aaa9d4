"""The parts of an xlsx file, the links between them, and its list of styles."""

import io
import posixpath
import re
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from xml.dom import minidom

from vgd_kernel.features.tables.formats.sources import MAX_BYTES
from vgd_kernel.features.tables.formats.xlsx.worksheet import Worksheet

BOOK, LINKS = "xl/workbook.xml", "xl/_rels/workbook.xml.rels"
STYLES, TYPES = "xl/styles.xml", "[Content_Types].xml"
RELATIONS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
UNSUPPORTED = "its structure is not supported. Save it again in Excel, or choose another file"

_SHEET = re.compile(r"worksheets/[^/]+$")
_FIRST_OWN_FORMAT = 164


class Package:
    """The parts of an xlsx file. minidom keeps the namespace prefixes on which Excel relies."""

    def __init__(self, source: Path | io.BytesIO) -> None:
        with zipfile.ZipFile(source) as archive:
            if sum(each.file_size for each in archive.infolist()) > MAX_BYTES:
                raise ValueError("the workbook is too large to change. Choose another file")
            self.parts = {name: archive.read(name) for name in archive.namelist()}
        self._trees: dict[str, Any] = {}
        self._sheets: dict[str, Worksheet] = {}
        self._touched: set[str] = set()

    def find(self, part: str, tag: str) -> list[Any]:
        """Return elements that may be changed, since their part is then written anew."""
        self.touch(part)
        return self.read(part, tag)

    def read(self, part: str, tag: str) -> list[Any]:
        """Return elements, whose part keeps its bytes unless it is touched. A sheet has no rows."""
        if part not in self._trees:
            is_sheet = _SHEET.search(part)
            text = self.sheet(part).frame if is_sheet else self.parts[part].decode("utf-8-sig")
            if "<!DOCTYPE" in text:
                raise ValueError(UNSUPPORTED)
            self._trees[part] = minidom.parseString(text)  # noqa: S318 - it has no entities
        return list(self._trees[part].getElementsByTagName(tag))

    def touch(self, part: str) -> None:
        """Have a part written anew, since its elements change."""
        self.read(part, "")
        self._touched.add(part)

    def put(self, part: str, data: bytes) -> None:
        """Replace a part, and forget its changes."""
        self.parts[part] = data
        self._trees.pop(part, None)
        self._sheets.pop(part, None)
        self._touched.discard(part)

    def sheet(self, part: str) -> Worksheet:
        if part not in self._sheets:
            self._sheets[part] = Worksheet(self.parts[part].decode("utf-8-sig"))
        return self._sheets[part]

    def worksheets(self) -> dict[str, str]:
        """Return those `sheets` that have cells."""
        return {title: part for title, part in self.sheets().items() if _SHEET.search(part)}

    def sheets(self) -> dict[str, str]:
        """Return the part of each sheet by its title, in the order of the tabs."""
        links = {link.getAttribute("Id"): link for link in self.read(LINKS, "Relationship")}
        return {
            sheet.getAttribute("name"): _target(links[sheet.getAttributeNS(RELATIONS, "id")], "xl")
            for sheet in self.read(BOOK, "sheet")
        }

    def charts(self) -> list[str]:
        """Return the parts of all charts."""
        drawings = (x for sheet in self.sheets().values() for x in self.linked(sheet, "drawing"))
        links = (x for drawing in drawings for x in self.linked(drawing, "chart", "chartEx"))
        return [part for part in links if part in self.parts]

    def linked(self, part: str, *kinds: str) -> Iterator[str]:
        """Yield the parts of some kinds, such as ``table``, to which a part links."""
        folder, name = posixpath.split(part)
        links = f"{folder}/_rels/{name}.rels"
        for link in self.read(links, "Relationship") if links in self.parts else ():
            if link.getAttribute("Type").rpartition("/")[2] in kinds:
                yield _target(link, folder)

    def save(self, path: Path) -> None:
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
            for part in self.parts:
                archive.writestr(part, self._content(part))

    def _content(self, part: str) -> bytes:
        sheet, is_touched = self._sheets.get(part), part in self._touched
        data: bytes = self._trees[part].toxml("UTF-8") if is_touched else self.parts[part]
        if sheet and (is_touched or sheet.is_changed):
            return sheet.xml(data.decode() if is_touched else sheet.frame).encode()
        return data


def _target(link: Any, folder: str) -> str:
    return posixpath.normpath(posixpath.join(folder, str(link.getAttribute("Target")))).lstrip("/")


def text_of(node: Any) -> str:
    return "".join(getattr(child, "data", "") for child in node.childNodes)


def element(parent: Any, tag: str, before: Any = None, **attributes: object) -> Any:
    """Add a child element, at the end or before another one."""
    child = parent.insertBefore(parent.ownerDocument.createElement(tag), before)
    for name, value in attributes.items():
        child.setAttribute(name, str(value))
    return child


def number_formats(book: Package) -> dict[int, str]:
    """Return the codes of the number formats that are not built in, by their IDs."""
    formats = (f for f in book.find(STYLES, "numFmt") if f.parentNode.tagName == "numFmts")
    return {int(each.getAttribute("numFmtId")): each.getAttribute("formatCode") for each in formats}


def format_id(book: Package, code: str) -> int:
    """Return the ID of a number format, adding it if needed."""
    for number, known in number_formats(book).items():
        if known == code:
            return number
    taken = (int(each.getAttribute("numFmtId")) for each in book.find(STYLES, "numFmt"))
    number, root = max([_FIRST_OWN_FORMAT, *taken]) + 1, book.find(STYLES, "styleSheet")[0]
    (formats,) = book.find(STYLES, "numFmts") or [element(root, "numFmts", root.firstChild)]
    element(formats, "numFmt", numFmtId=number, formatCode=code)
    formats.setAttribute("count", str(len(number_formats(book))))
    return number


def style_index(book: Package, tag: str, item: Any) -> str:
    """Return the index of a font or style in the workbook's list, adding it if needed."""
    parent = book.find(STYLES, tag)[0]
    items = [each.toxml() for each in parent.childNodes if each.nodeType == each.ELEMENT_NODE]
    if item.toxml() not in items:
        parent.appendChild(parent.ownerDocument.importNode(item, deep=True))
        items.append(item.toxml())
        parent.setAttribute("count", str(len(items)))
    return str(items.index(item.toxml()))
