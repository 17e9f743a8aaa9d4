"""Reads plain text, Markdown, reStructuredText and notebooks into sections by heading."""

from __future__ import annotations

import json
import re
from itertools import pairwise

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading.sections import Sections

_FRONT_MATTER = re.compile(r"\A---[ \t]*\n(?=[\w-]+:)(.*?\n)(?:---|\.\.\.)[ \t]*$", re.S | re.M)
_UNDERLINE = re.compile(r"""([=\-~^*#+"'`:._])\1{2,}\s*""")


def read_plain(text: str) -> list[Document]:
    """Return a text as one document."""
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
