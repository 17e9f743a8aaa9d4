"""Reads text formats: plain text, Markdown, reStructuredText, notebooks and JSON."""

import json
import math
import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading.sections import Sections

_FRONT_MATTER = re.compile(r"\A---[ \t]*\n(?=[\w-]+:)(.*?\n)(?:---|\.\.\.)[ \t]*$", re.S | re.M)
_UNDERLINE = re.compile(r"""([=\-~^*#+"'`:._])\1{2,}\s*""")


def read_plain(text: str) -> list[Document]:
    sections = Sections()
    sections.text(text)
    return sections.documents()


def read_markdown(text: str) -> list[Document]:
    """Return the sections of a Markdown text; its front matter stays text."""
    sections = Sections()
    if front := _FRONT_MATTER.match(text):
        sections.text(front[1])
        text = text[front.end() :]
    _add_markdown(sections, text)
    return sections.documents()


def _add_markdown(sections: Sections, text: str) -> None:
    from markdown_it import MarkdownIt

    parser, lines, done = MarkdownIt().disable("inline"), text.split("\n"), 0
    links: dict[str, object] = {}
    inline = MarkdownIt()
    for token, content in pairwise(parser.parse(text, links)):
        if token.type == "heading_open" and token.map and not token.level:
            sections.text("\n".join(lines[done : token.map[0]]))
            parts = inline.parseInline(content.content, links)[0].children or []
            words = [
                " " if part.type == "softbreak" else part.content
                for part in parts
                if part.type in ("text", "code_inline", "softbreak")
            ]
            sections.heading(int(token.tag[1]), "".join(words))
            done = token.map[1]
    sections.text("\n".join(lines[done:]))


def read_rst(text: str) -> list[Document]:
    """Return the sections of reStructuredText: a level is a style of underline, by first use."""
    sections, lines, done = Sections(), text.split("\n"), 0
    styles: dict[tuple[str, bool], int] = {}
    for at, (title, below) in enumerate(pairwise(lines)):
        is_underlined = _UNDERLINE.fullmatch(below) and len(below.rstrip()) >= len(title.rstrip())
        if at < done or not is_underlined or not title.strip() or _UNDERLINE.fullmatch(title):
            continue
        is_overlined = at > done and lines[at - 1].rstrip() == below.rstrip()
        sections.text("\n".join(lines[done : at - is_overlined]))
        sections.heading(styles.setdefault((below[0], is_overlined), len(styles) + 1), title)
        done = at + 2
    sections.text("\n".join(lines[done:]))
    return sections.documents()


def read_notebook(text: str) -> list[Document]:
    """Return the cells of a notebook under their headings, with the text of their outputs.

    Raises:
        ValueError: It is no notebook.
    """
    notebook = json.loads(text)
    cells = notebook.get("cells") if isinstance(notebook, dict) else None
    if not isinstance(cells, list):
        raise ValueError("it has no cells; expected a notebook in format version 4")
    sections = Sections()
    for number, cell in enumerate(cells, 1):
        sections.move(cell=number)
        source = "".join(cell.get("source", ""))
        if cell.get("cell_type") == "markdown":
            _add_markdown(sections, source.replace("\r\n", "\n").replace("\r", "\n"))
        else:
            sections.text(source)
        for output in cell.get("outputs", ()):
            shown = output.get("data", {})
            text = output.get("text") or shown.get("text/markdown") or shown.get("text/plain")
            sections.text("".join(text or output.get("evalue", "")))
    return sections.documents()


# Reads JSON and JSON Lines as text, with one line for each key path and its value.

_SPACE = re.compile(r"\s*")


class Number(str):
    """A number as it was written, so that 1.10 keeps its digits."""

    __slots__ = ()


def read_json(text: str, columns: Sequence[str], gaps: list[str]) -> list[Document]:
    """Return a document for each record of a list; invalid JSON is read as plain text."""
    # objects become tuples of pairs, which keeps repeated keys
    decoder = json.JSONDecoder(object_pairs_hook=tuple, parse_float=Number, strict=False)
    values, at, text = [], 0, text.strip()
    records: list[tuple[Any, dict[str, int]]]
    try:
        while at < len(text):
            value, at = decoder.raw_decode(text, at)
            values.append(value)
            at = space.end() if (space := _SPACE.match(text, at)) else at
        if len(values) == 1 and not _is_table(values[0]):
            records = [(values[0], {})]
        else:
            rows = values[0] if len(values) == 1 else values
            records = [(row, {"record": number}) for number, row in enumerate(rows, 1)]
        return [
            {"text": lines, "metadata": dict(_fields(record, columns)) | place}
            for record, place in records
            if (lines := "\n".join(_lines(record, "")).strip())
        ]
    except (ValueError, RecursionError) as error:
        if columns:
            gaps.append(f"its metadata columns were not read. Correct the JSON ({error})")
        return read_plain(text)


def _is_table(value: Any) -> bool:
    return isinstance(value, list) and any(isinstance(each, (tuple, list)) for each in value)


def _lines(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, tuple) and value:
        for key, each in value:
            yield from _lines(each, f"{path}.{key}" if path else key)
    elif _is_table(value):
        for at, each in enumerate(value):
            yield from _lines(each, f"{path}[{at}]")
            yield ""  # chunk cuts between records
    else:
        items = value if isinstance(value, (list, tuple)) else [value]
        text = ", ".join(each if isinstance(each, str) else json.dumps(each) for each in items)
        yield f"{path}: {text}" if path else text


def _fields(record: Any, columns: Sequence[str]) -> Iterator[tuple[str, Any]]:
    requested = {column.casefold(): column for column in columns}
    if not isinstance(record, tuple):
        return
    for key, value in record:
        if (name := requested.get(key.casefold())) and isinstance(value, Number):
            yield name, float(value) if math.isfinite(float(value)) else str(value)
        elif name and isinstance(value, (str, int)):
            yield name, value
