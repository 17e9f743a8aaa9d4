"""The help of a community node, which is HTML, as Markdown for the help panel."""

from __future__ import annotations

import re
import textwrap

from selectolax.lexbor import LexborHTMLParser, LexborNode

_AROUND = {"b": "**", "strong": "**", "i": "*", "em": "*"}
_BLOCKS = frozenset({"p", "div", "ul", "ol", "dl", "table", "tr", "section", "blockquote"})
_DEEPEST = 60


def markdown(html: str) -> str:
    r"""Convert a node's HTML help to Markdown: headings, paragraphs, lists, links and code.

    >>> markdown("<p>Sends <code>a</code>.</p><ul><li>one</li></ul>")
    'Sends `a`.\n\n- one'
    """
    body = LexborHTMLParser(html).body
    text = _inside(body, 0) if body is not None else ""
    text = re.sub(r"(?m)^(- .*?:) +", r"\1 ", text)
    return re.sub(r"\n{3,}", "\n\n", re.sub(r"(?m) +$|^ (?=\S)", "", text)).strip()


def _inside(element: LexborNode, depth: int) -> str:
    if depth > _DEEPEST:
        return element.text()
    return "".join(_element(child, depth + 1) for child in element.iter(include_text=True))


def _element(element: LexborNode, depth: int) -> str:
    tag = element.tag or ""
    if tag == "-text":
        return re.sub(r"\s+", " ", element.text())
    if tag in ("script", "style", "-comment"):
        return ""
    if tag == "pre":
        return f"\n\n```\n{textwrap.dedent(element.text()).strip()}\n```\n\n"
    if tag == "code":
        return f"`{' '.join(element.text().split())}`"
    inner = _inside(element, depth)
    line = " ".join(inner.split())
    link = element.attributes.get("href") or ""
    if tag == "a" and link.startswith(("https://", "http://")):
        return f"[{line}]({link})"
    if tag in _AROUND and line:
        return f"{_AROUND[tag]}{line}{_AROUND[tag]}"
    if re.fullmatch(r"h[1-6]", tag):
        return f"\n\n**{line}**\n\n"
    if "property-type" in (element.attributes.get("class") or ""):
        return f" ({line})"
    marks = {
        "li": f"\n- {line}",
        "dt": f"\n- {line}:",
        "dd": f" {line}",
        "br": "\n",
        "td": f"{line} ",
    }
    return marks.get(tag, f"\n\n{inner}\n\n" if tag in _BLOCKS else inner)
