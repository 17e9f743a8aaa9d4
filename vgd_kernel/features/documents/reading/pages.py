"""Reads the visible text of HTML pages by heading, without menus and scripts."""

import base64
import codecs
import re
from string import ascii_lowercase
from typing import Any

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading import ocr
from vgd_kernel.features.documents.reading.context import ReadContext
from vgd_kernel.features.documents.reading.notation import (
    SUBSCRIPT,
    SUPERSCRIPT,
    write_checkbox,
    write_table,
)
from vgd_kernel.features.documents.reading.sections import Sections
from vgd_kernel.features.documents.reading.tables import MAX_LABEL

_UNSEEN = (
    "script, style, template, noscript, nav, [role=navigation], [hidden], a.headerlink, datalist, "
    "svg title, svg desc, svg metadata, .katex-html, input[type=hidden], input[type=password]"
)
_FOOTNOTES = ".footnotes, #footnotes, [role=doc-endnotes], [role=doc-footnote]"
_MAIN = "main, [role=main]"
_FRAME = (
    "header, footer, aside, dialog, button, body > a, .header, .footer, .sidebar, #header, "
    "#footer, #sidebar, [role=banner], [role=contentinfo], [role=complementary], [role=search], "
    "[role=dialog]"
)
_ROMAN = ("", "i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix")
_LABELS = {
    "a": list(ascii_lowercase),
    "i": ["x" * (n // 10) + _ROMAN[n % 10] for n in range(1, 40)],
}
_AROUND = {
    "sup": SUPERSCRIPT, "sub": SUBSCRIPT, "del": ("~~", "~~"), "s": ("~~", "~~"),
    "strike": ("~~", "~~"), "td": ("", " | "), "th": ("", " | "), "br": ("\0", ""),
    "text": (" ", " "), "textarea": (" ", " "), "msqrt": ("sqrt(", ")"), "mfenced": ("(", ")"),
    "mtd": ("", " "), "mtr": ("[", "]"),
}  # fmt: skip
_FORMULAS = {
    "mfrac": ("(", ")/(", ")"), "mroot": ("(", ")^(1/", ")"), "msup": ("", *SUPERSCRIPT),
    "mover": ("", *SUPERSCRIPT), "msub": ("", "_(", ")"), "munder": ("", "_(", ")"),
    "msubsup": ("", "_(", ")^(", ")"), "munderover": ("", "_(", ")^(", ")"),
}  # fmt: skip
"""The text before, between and after the operands of each MathML element."""

_SELF_CLOSED = re.compile(r"<(title|script|style|textarea|iframe|sup|sub|a)(\s[^<>]*)?/>")
_MAX_COLUMNS = 200
_BLOCKS = frozenset({
    "address", "article", "aside", "blockquote", "caption", "dd", "details", "div", "dl", "dt",
    "figcaption", "figure", "footer", "form", "header", "hr", "li", "ol", "p", "section", "summary",
    "table", "tr", "ul", "main",
})  # fmt: skip
_CHARSET = re.compile(rb"""<meta[^>]{0,200}charset\s*=\s*["']?([\w-]+)""", re.I)


def declared_encoding(data: bytes) -> str:
    """Return the codec that a page declares, if any."""
    declared = _CHARSET.search(data, 0, 2048)
    name = codec_of(declared[1].decode()) if declared else ""
    return (
        "" if name.startswith("utf-16") else name
    )  # or the declaration could not be read as ASCII


def codec_of(charset: str) -> str:
    """Return the codec that browsers use for a charset; empty if it is ASCII or unknown."""
    try:
        name = codecs.lookup(charset).name
    except LookupError, ValueError:
        return ""
    return {"ascii": "", "gb2312": "gb18030", "iso8859-1": "cp1252"}.get(name, name)


def read_html(text: str, reading: ReadContext, *, is_book: bool = False) -> list[Document]:
    """Return the sections of a page; ``anchor`` is the id that a link to one can name."""
    from selectolax.lexbor import LexborHTMLParser

    page = LexborHTMLParser(_SELF_CLOSED.sub(r"<\1\2></\1>", text))
    has_scripts = page.css_first("script") is not None
    for node in reversed(page.css(_UNSEEN)):  # inner ones first
        node.remove()
    if not is_book and not reading.is_message:
        _remove_site_frame(page)
    for node in reversed(page.css("ol")):
        _number_items(node)
    documents = _sections([page.body or page.root], reading)
    if not documents and not is_book and (has_scripts or page.css_first("img")):
        reading.gaps.append("it has only scripts or linked images. Print it to a PDF")
    return documents


def _remove_site_frame(page: Any) -> None:
    """Remove what a site repeats around the content of each page."""
    mains = page.css(_MAIN)
    inside = {node.mem_id for each in page.css(f"{_MAIN}, article") for node in each.css(_FRAME)}
    has_title = not mains or any(main.css_first("h1") for main in mains)
    content = f"{_MAIN}, {_FOOTNOTES}" + ("" if has_title else ", h1")
    frame = {node.mem_id: node for node in page.css(_FRAME if mains else "body > footer")}
    for id, node in reversed(frame.items()):
        if id not in inside and node.css_first(content) is None:
            node.remove()


def _number_items(element: Any) -> None:
    """Write the numbers or letters of an ordered list, by which other text refers to its items."""
    items = [node for node in element.iter() if node.tag == "li"]
    kind = element.attributes.get("type") or "1"
    step = -1 if "reversed" in element.attributes else 1
    number = _integer(element, "start", len(items) if step < 0 else 1)
    for item in items:
        number = _integer(item, "value", number)
        texts = (node for node in item.traverse(include_text=True) if node.tag == "-text")
        if first := next((node for node in texts if (node.text_content or "").strip()), None):
            labels = _LABELS.get(kind.lower(), ())
            label = labels[number - 1] if 0 < number <= len(labels) else str(number)
            first.insert_before(f"{label.upper() if kind.isupper() else label}. ")
        number += step


def _integer(element: Any, name: str, default: int) -> int:
    digits = re.match(r"\d{1,4}", element.attributes.get(name) or "")
    return int(digits[0]) if digits else default


def _sections(roots: list[Any], reading: ReadContext) -> list[Document]:
    sections = Sections()
    words: list[str] = []

    def end_block() -> None:
        lines = re.sub(r"\s+", " ", "".join(words)).split("\0")
        sections.text("\n".join(line.strip() for line in lines).removesuffix("|"))
        words.clear()

    waiting: list[Any] = roots[::-1]
    while waiting:  # no recursion: pages nest as deep as they like
        node = waiting.pop()
        if node is None:
            end_block()
        elif isinstance(node, str):
            words.append(node)
        elif node.tag == "table" and _is_data(node):
            end_block()
            sections.text(" ".join(_line(each, reading) for each in node.css("caption")))
            sections.text(_table(node, reading))
        elif node.tag == "pre":
            end_block()
            sections.text(node.text())
        elif re.fullmatch("h[1-6]", node.tag or ""):
            end_block()
            section = node.parent.id if node.parent.tag == "section" else None
            sections.heading(int(node.tag[1]), _line(node, reading), anchor=node.id or section)
        else:
            waiting += reversed(_content(node, reading))
    end_block()
    return sections.documents()


def _content(node: Any, reading: ReadContext) -> list[Any]:
    """Return what a node shows: strings, nodes, and None at the edges of a block."""
    tag = node.tag or ""
    if not tag[:1].isalpha():
        return [node.text_content or ""] if tag == "-text" else []
    if (text := _replacement(node, reading)) is not None:
        return [f" {text} "] if text else []
    if (marks := _FORMULAS.get(tag)) and len(operands := list(node.iter())) == len(marks) - 1:
        return [each for pair in zip(marks, [*operands, ""], strict=True) for each in pair]
    before, after = (None, None) if tag in _BLOCKS else _AROUND.get(tag, ("", ""))
    if shift := re.search(r"vertical-align:\s*(sup|sub)", node.attributes.get("style") or ""):
        before, after = _AROUND[shift[1]]
    return [before, *node.iter(include_text=True), after]


def _replacement(node: Any, reading: ReadContext) -> str | None:
    """Return the text of an element that shows something other than its children."""
    attributes, text = node.attributes, None
    source = attributes.get("src") or attributes.get("data") or ""
    match node.tag:
        case "input" if attributes.get("type") in ("checkbox", "radio"):
            text = write_checkbox("checked" in attributes)
        case "input":
            text = attributes.get("value") or ""
        case "select":
            options = node.css("option[selected]") or node.css("option")[:1]
            text = ", ".join(option.text() for option in options)
        case "math" if tex := node.css_first('annotation[encoding="application/x-tex"]'):
            text = f"${tex.text().strip()}$"
        case "annotation" | "annotation-xml":
            text = ""
        case "img":
            text = attributes.get("alt") or ""
            if source.startswith("data:image/") and ";base64," in source[:40]:
                digits = re.sub(r"[^A-Za-z0-9+/]", "", source.partition(",")[2])
                data = base64.b64decode(digits + "A" * (-len(digits) % 4))
                text += " " + ocr.picture_text(data, text or "in the page", reading)
        case "iframe" | "frame" | "embed" | "object" if source:
            reading.gaps.append(
                f"the embedded page {source[:100]} was not read. Load it separately"
            )
    return text


def _line(element: Any, reading: ReadContext) -> str:
    words, waiting = [], list(element.iter(include_text=True))[::-1]
    while waiting:
        if (node := waiting.pop()) is None or isinstance(node, str):
            words.append(" " if node in (None, "\0") else node)
        else:
            waiting += reversed(_content(node, reading))
    return "".join(words).strip()


def _is_data(table: Any) -> bool:
    """Distinguish a data table from a layout table."""
    return (
        table.attributes.get("role") != "presentation"
        and table.css_first("td + td, th") is not None
        and len(table.css("table, h1, h2, h3, h4, h5, h6, pre")) == 1
    )


def _table(table: Any, reading: ReadContext) -> str:
    lines = table.css("tr")
    rows: list[dict[int, str]] = [{} for _ in lines]
    header_rows = 0
    for number, line in enumerate(lines):
        cells, at = [cell for cell in line.iter() if cell.tag in ("td", "th")], 0
        is_header = line.parent.tag == "thead" or all(cell.tag == "th" for cell in cells)
        header_rows += is_header and header_rows == number
        for cell in cells:
            while at in rows[number]:
                at += 1
            text = _line(cell, reading)
            covered = range(at, min(at + _span(cell, "colspan"), _MAX_COLUMNS))
            for row in rows[number : number + _span(cell, "rowspan")]:
                row.update(dict.fromkeys(covered, text if len(text) <= MAX_LABEL else ""))
            rows[number][at] = text
    grid = [[row.get(at, "") for at in range(max(row) + 1)] for row in rows if row]
    return write_table(grid, header_rows)


def _span(cell: Any, name: str) -> int:
    return _integer(cell, name, 1) or 1
