"""HTML pages: what a reader sees of them, without menus and scripts, by heading."""

from __future__ import annotations

import re
from typing import Any

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading.sections import Sections

_UNSEEN = (
    "script, style, template, noscript, svg, nav, [role=navigation], [hidden], a.headerlink, "
    "body > footer"
)
_BLOCKS = frozenset({
    "address", "article", "aside", "blockquote", "caption", "dd", "details", "div", "dl", "dt",
    "figcaption", "figure", "footer", "form", "header", "hr", "li", "ol", "p", "section", "summary",
    "table", "tr", "ul",
})  # fmt: skip
_CHARSET = re.compile(rb"""<meta[^>]{0,200}charset\s*=\s*["']?([\w-]+)""", re.I)


def declared_encoding(data: bytes) -> str:
    """Return the encoding that a page names for itself, unless it is UTF-8, which is seen."""
    declared = _CHARSET.search(data, 0, 2048)
    name = declared[1].decode().lower() if declared else ""
    try:
        data.decode()
    except UnicodeDecodeError:
        return "" if name.startswith("utf") else {"iso-8859-1": "cp1252"}.get(name, name)
    return ""


def read_html(text: str) -> list[Document]:
    """Return the sections of a page; ``anchor`` is the id that a link to one can name."""
    from selectolax.lexbor import LexborHTMLParser

    page = LexborHTMLParser(text)
    for node in reversed(page.css(_UNSEEN)):  # inner ones first
        node.remove()
    sections = Sections()
    words: list[str] = []

    def end_block() -> None:
        lines = re.sub(r"\s+", " ", "".join(words)).split("\0")
        sections.text("\n".join(line.strip() for line in lines).removesuffix("|"))
        words.clear()

    waiting: list[Any] = [page.css_first("main, [role=main]") or page.body]
    while waiting:  # no recursion: pages nest as deep as they like
        node = waiting.pop()
        if node is None:
            end_block()
        elif isinstance(node, str):
            words.append(node)
        elif node.tag == "-text":
            words.append(node.text_content or "")
        elif node.tag == "br":
            words.append("\0")
        elif node.tag == "pre":
            end_block()
            sections.text(node.text())
        elif re.fullmatch("h[1-6]", node.tag or ""):
            end_block()
            section = node.parent.id if node.parent.tag == "section" else None
            sections.heading(int(node.tag[1]), node.text(), anchor=node.id or section)
        elif node.tag and node.tag[0].isalpha():
            if node.tag in _BLOCKS:
                end_block()
                waiting.append(None)
            elif node.tag in ("td", "th"):
                waiting.append(" | ")
            waiting += reversed(list(node.iter(include_text=True)))
    end_block()
    return sections.documents()


__all__ = ("declared_encoding", "read_html")
