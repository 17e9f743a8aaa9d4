"""Recovers the text that converters omit from the XML of Office and OpenDocument files.

Superscripts and slide numbers are marked in the text before conversion. Afterward, each paragraph
of the file is looked up in the result, and those that are missing are added.
"""

import io
import posixpath
import re
import zipfile
from collections import defaultdict
from collections.abc import Iterator
from typing import Any
from urllib.parse import unquote

from lxml import etree

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading.context import PROTECTED, ReadContext
from vgd_kernel.features.documents.reading.notation import SUBSCRIPT, SUPERSCRIPT, write_checkbox

SLIDE = "\ufdd4"
"""Precedes the number of a slide, in a paragraph of its own."""

_PARTS = {
    "Headers and footers": r"word/(header|footer)\d*|styles",
    "Comments": r"(word|ppt|xl)/(comments/\w+|comments\d*)",
    "Charts": r"\w+/charts/chart(Ex)?\d*|Object \d+/content",
    "Other text": r"word/(document\d*|footnotes|endnotes)|content|xl/sharedStrings"
    r"|\w+/(slides|notesSlides|drawings|slideMasters|slideLayouts)/\w+|\w+/diagrams/data\d*",
}
_SCRIPTS = {"superscript": SUPERSCRIPT, "subscript": SUBSCRIPT}
_ODF = "{{urn:oasis:names:tc:opendocument:xmlns:{}:1.0}}{}".format
_DRAWING = "{http://schemas.openxmlformats.org/drawingml/2006/main}"
_PARAGRAPHS = ("{*}p", "{*}h", "{*}text", "{*}tx")


def open_zip(data: bytes, reading: ReadContext) -> zipfile.ZipFile:
    """Open an archive.

    Raises:
        ValueError: It unpacks to too much.
    """
    archive = zipfile.ZipFile(io.BytesIO(data))
    reading.unpack(sum(entry.file_size for entry in archive.infolist()))
    return archive


def parse_xml(data: bytes) -> Any:
    """Return the root element, without resolving entities."""
    parser = etree.XMLParser(resolve_entities=False, remove_comments=True, remove_pis=True)
    return etree.fromstring(data, parser)


def resolve(part: str, target: str) -> str:
    """Return the name of the part that another one refers to."""
    return posixpath.normpath(posixpath.join(posixpath.dirname(part), unquote(target))).lstrip("/")


class Package:
    """The unpacked ZIP parts of one Office or OpenDocument file."""

    def __init__(self, data: bytes, reading: ReadContext) -> None:
        """Unpack a file and mark its text.

        Raises:
            ValueError: It is encrypted, or unpacks to too much.
        """
        with open_zip(data, reading) as archive:
            self.parts = {name: archive.read(name) for name in archive.namelist()}
        if re.search(rb"<\w+:encryption-data ", self.parts.get("META-INF/manifest.xml", b"")):
            raise ValueError(PROTECTED)
        self._reading = reading
        self._slides: dict[str, int] = {}
        self._trees = {
            name: (heading, tree)
            for heading, pattern in _PARTS.items()
            for name in sorted(self.parts)
            if re.fullmatch(rf"({pattern})\.xml", name) and (tree := self._tree(name)) is not None
        }
        styles = dict(self._script_styles())
        for _, tree in self._trees.values():
            _remove_unseen(tree)
            _move_comments(tree)
            _write_form_values(tree)
            _mark_scripts(tree, styles)
        self._mark_slides()

    def marked(self) -> bytes:
        """Return the file for its converter."""
        file = io.BytesIO()
        with zipfile.ZipFile(file, "w") as archive:
            for name, data in self.parts.items():
                entry = self._trees.get(name)
                archive.writestr(
                    name, etree.tostring(entry[1], encoding="utf-8") if entry else data
                )
        return file.getvalue()

    def remainder(self, documents: list[Document], *, has_cells: bool = False) -> list[Document]:
        """Return the text that is not in the converted documents."""
        converted = " ".join(
            f"{each['metadata'].get('heading', '')} {each['text']}" for each in documents
        )
        words = set(re.findall(r"\w+", converted.replace("\xad", "")))
        vocabulary = " ".join(words)  # a run may hold part of a word
        texts: dict[tuple[str, int], dict[str, None]] = defaultdict(dict)
        for name, (part_heading, tree) in self._trees.items():
            for paragraph in tree.iter(*_PARAGRAPHS):
                parent = _name(paragraph.getparent())
                if has_cells and parent.endswith("table-cell"):
                    continue
                heading = "Comments" if parent == "annotation" else part_heading
                runs = list(_runs(paragraph))
                is_missing = (
                    heading != "Other text"
                    or has_cells
                    or any(
                        word not in words and word not in vocabulary
                        for word in re.findall(r"\w+", " ".join(runs))
                    )
                )
                text = " ".join("".join(runs).split())
                if is_missing and re.search(r"\w", text) and not _is_filler(name, paragraph, text):
                    texts[heading, self._slides.get(name, 0)][text] = None
        return [
            {
                "text": "\n\n".join(each),
                "metadata": {"heading": heading} | ({"slide": slide} if slide else {}),
            }
            for (heading, slide), each in texts.items()
        ]

    def inserted(self) -> list[Document]:
        """Return the files that Word shows as part of a document."""
        return [
            document
            for _, kind, part in self._relations("word/document.xml")
            if kind == "aFChunk"
            for document in self._reading.attachment(posixpath.basename(part), self.parts[part])
        ]

    def _tree(self, name: str) -> Any:
        try:
            return parse_xml(self.parts[name]) if name in self.parts else None
        except etree.XMLSyntaxError:
            self._reading.gaps.append(f"its part {name} is damaged, so text may be missing")
            return None

    def _relations(self, part: str) -> Iterator[tuple[str, str, str]]:
        """Yield the id, the kind and the name of each part that a part refers to."""
        folder, name = posixpath.split(part)
        tree = self._tree(f"{folder}/_rels/{name}.rels")
        if tree is None:
            return
        for each in tree:
            kind, target = (
                posixpath.basename(each.get("Type", "")),
                resolve(part, each.get("Target", "")),
            )
            if target in self.parts:
                yield each.get("Id"), kind, target
            elif kind in ("slide", "chart", "footnotes", "endnotes", "subDocument", "aFChunk"):
                self._reading.gaps.append(f"its part {each.get('Target')} is not in the file")

    def _script_styles(self) -> Iterator[tuple[str, tuple[str, str]]]:
        trees = [
            self._trees[name][1] for name in ("styles.xml", "content.xml") if name in self._trees
        ]
        for tree in (*trees, self._tree("word/styles.xml")):
            if tree is None:
                continue
            for style in tree.iter("{*}style"):
                position = _attribute(style.find("{*}text-properties"), "text-position")
                marks = _SCRIPTS.get(
                    _attribute(style.find("{*}rPr/{*}vertAlign"))
                ) or _script_markers(position)
                if marks:
                    yield _attribute(style, "styleId") or _attribute(style, "name"), marks

    def _mark_slides(self) -> None:
        if content := self._trees.get("content.xml"):
            for number, page in enumerate(list(content[1].iter(_ODF("drawing", "page"))), 1):
                page.addprevious(marker := etree.Element(page.tag))
                tags = _ODF("drawing", "frame"), _ODF("drawing", "text-box"), _ODF("text", "p")
                _nest(marker, *tags).text = f"{SLIDE}{number}"
        if (presentation := self._tree("ppt/presentation.xml")) is None:
            return
        parts = {id: part for id, _, part in self._relations("ppt/presentation.xml")}
        shown = set()
        for number, entry in enumerate(presentation.iterfind("{*}sldIdLst/{*}sldId"), 1):
            part = next((parts[id] for id in entry.values() if id in parts), "")
            self._slides[part] = number
            for _, kind, target in self._relations(part):
                shown.add(target)
                if kind not in ("slide", "slideLayout"):
                    self._slides[target] = number
            if part not in self._trees:
                continue
            for shapes in self._trees[part][1].findall("*/{*}spTree"):
                space = shapes.tag.removesuffix("spTree")
                shapes.insert(0, marker := etree.Element(f"{space}sp"))
                tags = f"{_DRAWING}p", f"{_DRAWING}r", f"{_DRAWING}t"
                _nest(marker, f"{space}txBody", *tags).text = f"{SLIDE}{number}"
        for name in self._trees.keys() - shown - self._slides.keys():
            if not name.startswith("ppt/slideMasters"):  # deleted slides and unused layouts
                del self._trees[name]


def _name(element: Any) -> str:
    return str(element.tag).rpartition("}")[2]


def _attribute(element: Any, name: str = "val") -> str:
    items = () if element is None else element.items()
    return next((value for key, value in items if key.rpartition("}")[2] == name), "")


def _is_on(element: Any) -> bool:
    return element is not None and _attribute(element) not in ("0", "false", "off")


def _nest(element: Any, *tags: str) -> Any:
    for tag in tags:
        element = etree.SubElement(element, tag)
    return element


def _script_markers(position: str) -> tuple[str, str] | None:
    if re.match(r"super|[1-9]", position):
        return SUPERSCRIPT
    return SUBSCRIPT if position.startswith(("sub", "-")) else None


def _remove_unseen(tree: Any) -> None:
    """Accept tracked changes, and remove hidden text."""
    for path in (".//{*}r/{*}rPr/{*}vanish", ".//{*}trPr/{*}del"):
        for mark in filter(_is_on, tree.findall(path)):
            mark.getparent().getparent().tag = "del"
    etree.strip_elements(tree, "{*}del", "{*}moveFrom", "{*}tracked-changes", with_tail=False)


def _move_comments(tree: Any) -> None:
    """Take OpenDocument's comments out of the sentences and cells that they belong to."""
    comments = list(tree.iter(tag := _ODF("office", "annotation")))
    etree.strip_elements(tree, tag, with_tail=False)
    tree.extend(comments)


def _write_form_values(tree: Any) -> None:
    """Write out Word's legacy check boxes and lists, whose values are not text."""
    for field in tree.findall(".//{*}fldChar/{*}ffData/*"):
        states = [
            each
            for tag in ("checked", "result", "default")
            for each in field.findall(f"{{*}}{tag}")
        ]
        if _name(field) == "checkBox":
            value = write_checkbox(any(map(_is_on, states[:1])))
        elif entries := field.findall("{*}listEntry"):
            chosen = int(_attribute(states[0]) or 0) if states else 0
            value = "".join(map(_attribute, entries[chosen : chosen + 1]))
        else:
            continue
        run = field.getparent().getparent().getparent()
        run.addprevious(written := etree.Element(run.tag))
        _nest(written, f"{run.tag[:-1]}t").text = value


def _mark_scripts(tree: Any, styles: dict[str, tuple[str, str]]) -> None:
    for properties in tree.iter("{*}rPr"):
        if alignment := _attribute(properties.find("{*}vertAlign")):
            marks = _SCRIPTS.get(alignment)
        else:
            style = _attribute(properties.find("{*}rStyle"))
            marks = _script_markers(properties.get("baseline", "")) or styles.get(style)
        if marks:
            for text in properties.itersiblings(f"{properties.tag[:-3]}t"):
                text.text = (text.text or "").join(marks)
    for span in tree.iter("{*}span"):
        if (marks := styles.get(_attribute(span, "style-name"))) and span.find(
            ".//{*}note"
        ) is None:
            for each in span.iter():
                each.text = each.text and each.text.join(marks)


def _runs(element: Any) -> Iterator[str]:
    """Yield the text of a paragraph, without the paragraphs inside it and without fields."""
    is_odf = str(element.tag).startswith(_ODF("text", ""))
    if is_odf or _name(element) in ("t", "text", "v"):
        yield element.text or ""
    for child in element:
        if _name(child) in _NOT_RUNS:
            yield " "
        else:
            yield from _runs(child)
        if is_odf:
            yield child.tail or ""


_NOT_RUNS = frozenset({
    "p", "h", "br", "cr", "tab", "ptab", "s", "line-break", "fld", "oMath", "note", "annotation",
    "page-number", "page-count", "sheet-name", "date", "time", "title", "table", "list",
    "table-of-content", "alphabetical-index", "illustration-index", "bibliography", "section",
})  # fmt: skip


def _is_filler(part: str, paragraph: Any, text: str) -> bool:
    """Return whether a paragraph is a marker, a page number, or a prompt of a template."""
    if SLIDE in text or re.fullmatch(r"(Page|Seite)\W*(\d+( \w+ \d+)?)?", text):
        return True
    is_template = re.match(r"ppt/slide(Master|Layout)|styles", part)
    return bool(is_template) and any(
        each.find("{*}nvSpPr/{*}nvPr/{*}ph") is not None
        or _attribute(each, "class") in ("title", "outline", "notes")
        or _attribute(each, "display") == "false"
        for each in paragraph.iterancestors()
    )
