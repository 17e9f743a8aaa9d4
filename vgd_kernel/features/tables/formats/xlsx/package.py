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

BOOK, LINKS = "xl/workbook.xml", "xl/_rels/workbook.xml.rels"
STYLES, TYPES = "xl/styles.xml", "[Content_Types].xml"
RELATIONS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
UNSUPPORTED = "its structure is not supported. Save it again in Excel, or choose another file"

DATA = re.compile(r"(?s)<sheetData\s*/>|<sheetData>(.*)</sheetData>")
ROW = re.compile(r'(?s)<row\b[^>]*?\br="(\d+)"[^>]*?(?:/>|>.*?</row>)')
CELL = re.compile(
    r'(?s)(?P<start><c\b[^>]*?\br="(?P<column>[A-Z]+)(?P<row>\d+)"[^>]*?)(?:/>|>(?P<body>.*?)</c>)'
)
FORMULA = re.compile(r"(?s)<f\b[^>]*?(?:/>|>(.*?)</f>)")

_FIRST_OWN_FORMAT = 164


class Package:
    """The parts of an xlsx file. minidom keeps the namespace prefixes on which Excel relies."""

    def __init__(self, source: Path | io.BytesIO) -> None:
        with zipfile.ZipFile(source) as archive:
            if sum(each.file_size for each in archive.infolist()) > MAX_BYTES:
                raise ValueError("the workbook is too large to change. Choose another file")
            self.parts = {name: archive.read(name) for name in archive.namelist()}
        self._trees: dict[str, Any] = {}

    def find(self, part: str, tag: str) -> list[Any]:
        """Return elements that may be changed, since their part is then written anew."""
        if part not in self._trees:
            self._trees[part] = self._parse(part)
        return self.read(part, tag)

    def read(self, part: str, tag: str) -> list[Any]:
        """Return elements that are only looked at, so that their part keeps its bytes."""
        tree = self._trees.get(part) or self._parse(part)
        return list(tree.getElementsByTagName(tag))

    def text(self, part: str) -> str:
        """Return a part with its changes so far. From then on, `parts` has it again."""
        if tree := self._trees.pop(part, None):
            self.parts[part] = tree.toxml("UTF-8")
        return self.parts[part].decode()

    def _parse(self, part: str) -> Any:
        if "<!DOCTYPE" in (text := self.parts[part].decode("utf-8-sig")):
            raise ValueError(UNSUPPORTED)
        return minidom.parseString(text)  # noqa: S318 - it has no entities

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
        links = (x for drawing in drawings for x in self.linked(drawing, "chart"))
        return [part for part in links if part in self.parts]

    def linked(self, part: str, kind: str) -> Iterator[str]:
        """Yield the parts of a kind, such as ``table``, to which a part links."""
        folder, name = posixpath.split(part)
        links = f"{folder}/_rels/{name}.rels"
        for link in self.read(links, "Relationship") if links in self.parts else ():
            if link.getAttribute("Type").endswith(f"/{kind}"):
                yield _target(link, folder)

    def save(self, path: Path) -> None:
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
            for name, data in self.parts.items():
                tree = self._trees.get(name)
                archive.writestr(name, tree.toxml("UTF-8") if tree else data)


def _target(link: Any, folder: str) -> str:
    return posixpath.normpath(posixpath.join(folder, str(link.getAttribute("Target")))).lstrip("/")


def attribute(xml: str, name: str) -> str:
    """Return an attribute of the element with which some XML begins; empty if it has none."""
    match = re.match(rf'<[^>]*?\s{name}="([^"]*)"', xml)
    return match[1] if match else ""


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
