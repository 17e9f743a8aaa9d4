"""Reads Office, OpenDocument and RTF files by heading, slide or row, mostly with anydoc."""

import html
import io
import posixpath
import re
import struct
from collections.abc import Iterable, Iterator

import anydoc
import olefile

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading import ocr, tables
from vgd_kernel.features.documents.reading.context import PROTECTED, ReadContext
from vgd_kernel.features.documents.reading.notation import (
    SUBSCRIPT,
    SUPERSCRIPT,
    write_checkbox,
    write_table,
)
from vgd_kernel.features.documents.reading.office_xml import SLIDE, Package
from vgd_kernel.features.documents.reading.sections import Sections

_NUMERALS = {
    "m": 1000, "cm": 900, "d": 500, "cd": 400, "c": 100, "xc": 90, "l": 50, "xl": 40,
    "x": 10, "ix": 9, "v": 5, "iv": 4, "i": 1,
}  # fmt: skip


def read_office(data: bytes, reading: ReadContext) -> list[Document]:
    """Return the sections, slides or rows of a file; the format is detected from the content.

    Raises:
        ValueError: It is damaged, protected, or exceeds a limit.
    """
    package = Package(data, reading) if data.startswith(b"PK\3\4") else None
    if data.startswith(OLE_SIGNATURE):
        reading.gaps += _legacy_gaps(data)
    format = anydoc.format_from_bytes(data)
    if format is None:
        raise ValueError("it is corrupted, or is not a Word or Excel file or another known format")
    if package:
        data = package.marked()
    elif format == "rtf":
        data = marked_rtf(data)
    has_cells = format in ("xlsx", "ods")
    if package and b"/spreadsheetml/2006/" in package.parts.get("xl/workbook.xml", b""):
        documents = tables.read_workbook(data, reading.columns)
    elif has_cells:
        _convert(data)  # for its limits: calamine expands repeated cells without any
        documents = tables.read_other_workbook(data, reading.columns)
    else:
        is_deck = format in ("ppt", "pptx", "odp")
        documents = Writer(_convert(data), reading, is_deck=is_deck).documents()
    if package:
        documents += package.remainder(documents, has_cells=has_cells) + package.inserted()
        if not has_cells and any("/charts/chartEx" in part for part in package.parts):
            reading.gaps.append("the values of a waterfall, treemap or similar chart were not read")
        documents += _around_cells(package, reading) if has_cells else []
    return documents


def _convert(data: bytes) -> anydoc.Document:
    try:
        return anydoc.to_document(data)
    except anydoc.EncryptedError:
        raise ValueError(PROTECTED) from None
    except anydoc.ResourceLimitError as error:
        raise ValueError(f"it is too large or too deeply nested ({error})") from None


def _around_cells(package: Package, reading: ReadContext) -> Iterator[Document]:
    """Yield the pictures, embedded files, headers and footers of a workbook."""
    margins = []
    for part, data in package.parts.items():
        folder, name = posixpath.split(part)
        if folder in ("xl/media", "Pictures") and name:
            yield from ocr.read_pictures([(name, data)], reading)
        elif folder == "xl/embeddings" and name:
            yield from reading.attachment(name, data)
        elif re.fullmatch(r"xl/comments\d*\.bin", part):
            reading.gaps.append("its comments were not read. Save it as .xlsx")
        elif folder == "xl/worksheets":
            margins += re.findall(rb"<(?:odd|even|first)(?:Header|Footer)[^<>]*>([^<]+)", data)
            if _UNCALCULATED.search(data):
                reading.gaps.append("some formulas have no saved result. Open and save it in Excel")
    codes = r'&(?:(&)|"[^"]*"|K[\w+-]{6}|\d+|\w)'
    texts = (re.sub(codes, r" \1", html.unescape(each.decode())).split() for each in margins)
    lines = dict.fromkeys(" ".join(words) for words in texts if words not in ([], ["Page"]))
    if lines:
        yield {"text": "\n\n".join(lines), "metadata": {"heading": "Headers and footers"}}


_UNCALCULATED = re.compile(rb'<c (?![^<>]*t="str")[^<>]*><f[^<]*(?:</f>)?(?:<v ?/>|<v></v>)?</c>')


class Writer:
    """Writes anydoc's blocks as sections; a footnote follows the paragraph that refers to it."""

    def __init__(self, document: anydoc.Document, reading: ReadContext, *, is_deck: bool) -> None:
        self._blocks, self._reading, self._is_deck = document.blocks, reading, is_deck
        self._assets = {asset.id: asset for asset in document.assets}
        self._notes = {note.id: note for note in document.notes}
        self._numbers: dict[str, int] = {}
        self._due: list[str] = []
        self._attached: list[Document] = []

    def documents(self) -> list[Document]:
        """Return the sections, followed by those of embedded files."""
        documents, sections = [], Sections()
        for block in self._blocks:
            text = self._block(block)
            if slide := re.search(rf"{SLIDE}(\d+)", text):
                documents += sections.documents()
                sections = Sections()
                sections.move(slide=int(slide[1]))
            elif block.kind == "heading":
                sections.heading(block.level or 1, text)
                sections.text(self._footnotes())
            else:
                separator = "\n\n" if block.kind == "table" else "\n"
                sections.text(text + separator + self._footnotes())
        for id in list(self._assets):
            sections.text(self._asset(id))
        return documents + sections.documents() + self._attached

    def _footnotes(self) -> str:
        lines = []
        while self._due:
            if note := self._notes.pop(id := self._due.pop(0), None):
                lines.append(f"[^{self._numbers[id]}]: {self._text(note.blocks)}")
        return "\n".join(lines)

    def _text(self, blocks: Iterable[anydoc.Block], separator: str = "\n") -> str:
        return separator.join(map(self._block, blocks)).strip()

    def _block(self, block: anydoc.Block) -> str:
        if table := block.table:
            return self._table(table)
        if items := block.list:
            return "\n".join(
                f"{item.marker_label or _marker(items.marker, number)} "
                + self._text(item.blocks).replace("\n", "\n  ")
                for number, item in enumerate(items.items, items.start)
            )
        if block.kind == "block_quote":
            return ("Notes: " if self._is_deck else "") + self._text(block.blocks or ())
        if block.kind == "math":
            return f"$${block.text}$$"
        return block.text or "".join(map(self._inline, block.content or ())).replace("~~~~", "")

    def _table(self, table: anydoc.Table) -> str:
        rows: list[list[str]] = []
        grid = table.grid
        for slots in grid:
            rows.append([])
            for slot in slots:
                if cell := slot.cell:
                    rows[-1].append(self._text(cell.blocks, "\n\n"))
                else:  # a merged label applies to each row and column that it covers
                    label = rows[slot.origin_row or 0][slot.origin_col or 0]
                    rows[-1].append(label if len(label) <= tables.MAX_LABEL else "")
        if table.kind == "layout" or all(len(row) < 2 for row in rows):
            return "\n\n".join(cell for row in rows for cell in row if cell)
        spans = (slot.cell.row_span for slot in grid[0] if slot.cell)
        return write_table(rows, max([table.header_rows, *spans]))

    def _inline(self, inline: anydoc.Inline) -> str:
        match inline.kind:
            case "link":
                text = "".join(map(self._inline, inline.content or ()))
            case "image":
                content = self._asset(inline.source.asset_id if inline.source else None)
                text = "".join(f"\n{each}\n" for each in (inline.alt, content) if each)
            case "note_ref":
                self._due.append(id := inline.note_id or "")
                text = f"[^{self._numbers.setdefault(id, len(self._numbers) + 1)}]"
            case "line_break":
                text = "\n"
            case "math":
                text = f"${inline.text}$"
            case "checkbox":
                text = f"{write_checkbox(bool(inline.checked))} "
            case _:
                text = inline.text or ""
        return f"~~{text}~~" if inline.style and inline.style.strike and text.strip() else text

    def _asset(self, id: int | None) -> str:
        if id is None or (asset := self._assets.pop(id, None)) is None:
            return ""
        name = posixpath.basename(asset.origin_part)
        if asset.origin_part.startswith(("ObjectReplacements/", "Pictures/TablePreview")):
            return ""
        if asset.media_type.startswith("image/"):
            return ocr.picture_text(asset.data, name, self._reading)
        self._attached += self._reading.attachment(name, asset.data)
        return ""


def _marker(kind: str, number: int) -> str:
    """Return the label of a list item.

    >>> _marker("upper_roman", 14), _marker("lower_alpha", 2)
    ('XIV.', 'b.')
    """
    if kind == "bullet":
        return "-"
    label = ""
    if kind == "decimal" or not 0 < number < 4000:
        label = str(number)
    elif kind.endswith("alpha"):
        label = chr(ord("a") + (number - 1) % 26) * ((number + 25) // 26)
    else:
        for numeral, value in _NUMERALS.items():
            count, number = divmod(number, value)
            label += numeral * count
    return f"{label.upper() if kind.startswith('upper') else label}."


# Office 97 and RTF files: detects or recovers the content that their converters omit.

OLE_SIGNATURE = b"\xd0\xcf\x11\xe0"

_WORD_STORIES = {"headers and footers": (0x54, 16), "comments": (0x5C, 0), "text boxes": (0x64, 0)}
"""Where a file records the length of each ([MS-DOC] FibRgLw97), and the length of an empty one."""

_WORD_SUPERSCRIPT = b"\x48\x2a\x01"  # sprmCIss
_EXCEL_RECORDS = {
    0x14: "headers", 0x15: "footers", 0x5D: "comments, text boxes or images", 0x1002: "charts",
}  # fmt: skip
_RTF_SCRIPT = re.compile(
    rb"(?<!\\)(\\(super|sub)(?![a-z]) ?"
    rb"(?:\\(?!u-?\d|nosupersub|plain|chftn)[a-z]+-?\d* ?|[\r\n])*)"
    rb"((?:[^\\{}]|\\'\w\w|\\u-?\d+)*)"
)
_RTF_ASIDE = re.compile(rb"(?<!\\)\{(?:\\\*)?\\(?:(header|footer)[lrf]?|annotation)(?![a-z]) ?")


def _legacy_gaps(data: bytes) -> list[str]:
    """Return what an Office 97 file has that is not read.

    Raises:
        ValueError: It is encrypted or damaged.
    """
    try:
        file = olefile.OleFileIO(io.BytesIO(data))
    except OSError, ValueError:
        raise ValueError("it is password-protected or in Office 97 format and damaged") from None
    with file:
        if file.exists("EncryptedPackage"):
            raise ValueError(PROTECTED)
        if file.exists("WordDocument"):
            parts, suffix = list(_word(file.openstream("WordDocument").read())), ".docx"
            if any(path[0] == "ObjectPool" for path in file.listdir()):
                parts.append("equations or embedded files")
        elif file.exists("Workbook"):
            parts, suffix = sorted(set(_excel(file.openstream("Workbook").read()))), ".xlsx"
        elif file.exists("PowerPoint Document"):
            parts = [
                "slide numbers and any charts, comments, master text or superscript formatting"
            ]
            suffix = ".pptx"
        else:
            return []
    return [f"these parts were not read: {', '.join(parts)}. Save it as {suffix}"] if parts else []


def _word(stream: bytes) -> Iterator[str]:
    for name, (offset, empty) in _WORD_STORIES.items():
        if struct.unpack_from("<i", stream, offset)[0] > empty:
            yield name
    if _WORD_SUPERSCRIPT in stream:
        yield "superscript formatting (10^6 reads as 106)"


def _excel(stream: bytes) -> Iterator[str]:
    at = 0
    while at + 4 <= len(stream):
        kind, size = struct.unpack_from("<HH", stream, at)
        if kind in _EXCEL_RECORDS and size > 5:
            yield _EXCEL_RECORDS[kind]
        at += 4 + size


def marked_rtf(data: bytes) -> bytes:
    """Mark superscripts, and turn headers, footers and comments into text that is converted."""

    def script(match: re.Match[bytes]) -> bytes:
        marks = SUPERSCRIPT if match[2] == b"super" else SUBSCRIPT
        start, end = (rb"{\uc1\u%d?}" % (ord(mark) - 2**16) for mark in marks)
        return match[1] + start + match[3] + end if match[3] else match[0]

    data = _RTF_ASIDE.sub(
        lambda match: rb"{\footnote " + (match[1] or b"comment").title() + b": ", data
    )
    return _RTF_SCRIPT.sub(script, data)
