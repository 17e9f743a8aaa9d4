"""The chunk node: splits documents into passages that fit an embedding model."""

import asyncio
import re
from collections.abc import Iterator
from itertools import zip_longest
from typing import Any

from pydantic import Field

from vgd_kernel.features.documents.model import Document, documents_of
from vgd_kernel.features.documents.nodes._specs import COLOR
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive
from vgd_kernel.model.form import hint

_BOUNDARIES = tuple(map(re.compile, (r"\n[ \t]*\n", r"[.!?]\s|[。！？]", r"\n", r"\s")))
"""Paragraphs, sentences, lines, words. Lines come late: in a PDF they end anywhere."""

_TABLE = re.compile(r"^(?=.*\|)(.+)\n(?=.*\|)(?=.*-)([-|: \t\r]+)((?:\n(?=.*\|).+)+)", re.M)
"""The header, the delimiter row and the rows of a Markdown table."""


class Chunk(Node):
    """Splits documents into chunks: at paragraphs where possible, otherwise at sentences or words.

    **Input**: `payload` is a string, a document (`{text, metadata}`), or a list of either.

    **Output**: `payload` is a list of documents, each with the metadata of the document that it
    came from. No passage spans two pages or headings, so its citation is exact. The overlap is
    never more than half a passage. A table is split between rows, and each passage repeats its
    header.

    The default embedding model was trained on texts of up to about 1,000 characters.
    """

    spec = NodeSpec(
        type="chunk",
        category="documents",
        color=COLOR,
        icon="split",
        reaches="nothing",
        tags=("rag", "text splitter", "passages"),
        form={"size": hint(half=True), "overlap": hint(half=True)},
    )

    size: int = Field(
        default=800, ge=20, title="Size", description="Maximum number of characters per passage."
    )
    overlap: int = Field(
        default=100,
        ge=0,
        title="Overlap",
        description="Maximum number of characters shared by consecutive passages.",
    )

    def start(self, ctx: Context) -> Receive:
        """Split in a thread, since a book takes a while."""

        async def work(msg: Message) -> Message:
            msg["payload"] = await asyncio.to_thread(self._cut, msg.get("payload"))
            return msg

        return ctx.parallel(work, at_once=1)

    def _cut(self, payload: Any) -> list[Document]:
        return [
            {"text": text, "metadata": dict(document["metadata"])}
            for document in documents_of(payload)
            for text in split_text(document["text"], self.size, self.overlap)
        ]


def split_text(text: str, size: int, overlap: int) -> list[str]:
    """Split text into chunks of at most `size` characters that overlap by at most `overlap`.

    >>> split_text("One two three. Four. Five six.", 22, 8)
    ['One two three. Four.', 'Four. Five six.']
    """
    if len(text) <= size or "|" not in text:
        return _split_prose(text, size, overlap)
    parts, done = [], 0
    for table in _TABLE.finditer(text):
        parts += [
            _split_prose(text[done : table.start()], size, overlap),
            _split_table(table, size),
        ]
        done = table.end()
    chunks: list[str] = []
    for part in (*parts, _split_prose(text[done:], size, overlap)):
        if chunks and part and len(chunks[-1]) + len(part[0]) + 2 <= size:
            chunks[-1] += f"\n\n{part.pop(0)}"
        chunks += part
    return chunks


def _split_table(table: re.Match[str], size: int) -> list[str]:
    """Return groups of rows under the header; a row that does not fit there names its columns."""
    names, *rows = re.sub(" {2,}", " ", table[1] + table[3]).split("\n")
    header = f"{names}\n{re.sub('-{4,}', '---', table[2])}"
    chunks: list[str] = []
    for row in rows:
        if chunks and chunks[-1].startswith(header) and len(chunks[-1]) + len(row) < size:
            chunks[-1] += f"\n{row}"
        elif len(header) + len(row) < size:
            chunks.append(f"{header}\n{row}")
        else:
            for at, line in enumerate(_named_cells(names, row, size)):
                if at and len(chunks[-1]) + len(line) < size:
                    chunks[-1] += f"\n{line}"
                else:
                    chunks.append(line)
    return chunks


def _named_cells(header: str, row: str, size: int) -> Iterator[str]:
    names, cells = (
        re.split(r"(?<!\\)\|", line.strip().removeprefix("|")) for line in (header, row)
    )
    for name, cell in zip_longest(names, cells, fillvalue=""):
        label = f"{name.strip()}: " if name.strip() else ""
        if len(label) > size // 2 or not cell.strip():
            yield from _split_prose(label + cell.strip(), size, 0)
        else:
            yield from (label + text for text in _split_prose(cell, size - len(label), 0))


def _split_prose(text: str, size: int, overlap: int) -> list[str]:
    text, chunks, start, end = text.strip(), [], 0, 0
    while len(text) - start > size:
        end = _end(text, max(start + size // 3, end + 1), start + size)
        chunks.append(text[start:end])
        start = _start(text, max(end - overlap, (start + end + 1) // 2), end)
    chunks.append(text[start:])
    return [chunk.strip() for chunk in chunks if chunk.strip()]


def _end(text: str, earliest: int, latest: int) -> int:
    for boundary in _BOUNDARIES:
        if ends := [match.end() for match in boundary.finditer(text, earliest, latest)]:
            return ends[-1]
    return latest


def _start(text: str, earliest: int, end: int) -> int:
    """Return where the overlap begins: with a sentence if it can, never within a word."""
    for boundary in _BOUNDARIES:
        match = boundary.search(text, max(0, earliest - 2), end)
        if match and earliest <= match.end() < end:
            return match.end()
    return end
