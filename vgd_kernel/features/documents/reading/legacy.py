"""Office 97 and RTF files: detects or recovers the content that their converters omit."""

from __future__ import annotations

import io
import re
import struct
from collections.abc import Iterator

import olefile

from vgd_kernel.features.documents.reading.context import PROTECTED
from vgd_kernel.features.documents.reading.notation import SUBSCRIPT, SUPERSCRIPT

SIGNATURE = b"\xd0\xcf\x11\xe0"

_WORD_STORIES = {"headers and footers": (0x54, 16), "comments": (0x5C, 0), "text boxes": (0x64, 0)}
"""Where a file records the length of each ([MS-DOC] FibRgLw97), and the length of an empty one."""

_WORD_SUPERSCRIPT = b"\x48\x2a\x01"  # sprmCIss
_EXCEL_RECORDS = {
    0x14: "headers", 0x15: "footers", 0x5D: "comments, text boxes or pictures", 0x1002: "charts",
}  # fmt: skip
_RTF_SCRIPT = re.compile(
    rb"(?<!\\)(\\(super|sub)(?![a-z]) ?"
    rb"(?:\\(?!u-?\d|nosupersub|plain|chftn)[a-z]++-?\d*+ ?|[\r\n])*+)"
    rb"((?:[^\\{}]|\\'\w\w|\\u-?\d+)*)"
)
_RTF_ASIDE = re.compile(rb"(?<!\\)\{(?:\\\*)?\\(?:(header|footer)[lrf]?|annotation)(?![a-z]) ?")


def gaps(data: bytes) -> list[str]:
    """Return what an Office 97 file has that is not read.

    Raises:
        ValueError: It is encrypted or damaged.
    """
    try:
        file = olefile.OleFileIO(io.BytesIO(data))
    except (OSError, ValueError):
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
