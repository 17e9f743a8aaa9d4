"""Selects HTML elements and extracts their content, matching Node-RED's html node."""

import re
from collections.abc import Callable
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.nodes.parser._csv_reader import JAVASCRIPT_SPACE

_POSITION = re.compile(
    r"(.*):(first|last|even|odd|(?:eq|lt|gt)\(\s*(-?[0-9]+)\s*\))\s*\Z", re.DOTALL
)
_CONTAINS = re.compile(r""":contains\(\s*(?:"([^"]*)"|'([^']*)'|([^)"']*))\s*\)""")
_BARE_VALUE = re.compile(r"""\[\s*([\w:-]+)\s*([~|^$*]?=)\s*([^\]"'\s]+)\s*\]""")
_CLASS_OR_ID = re.compile(r"""\[[^\]]*\]|"[^"]*"|'[^']*'|([.#])([^\W\d][\w-]*)(?!\\)""")
_NAMED_SETS = (
    (re.compile(r":header\b"), ":is(h1, h2, h3, h4, h5, h6)"),
    (re.compile(r":input\b"), ":is(input, select, textarea, button)"),
    (re.compile(r":parent\b"), ":not(:empty)"),
)
_SPECIAL = re.compile("[&<>\"']")
_NAMED = {"&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&apos;"}
_TRIMMED = JAVASCRIPT_SPACE.replace("\xa0", "")  # it is &nbsp; when Node-RED trims
_SILENT = frozenset({"script", "style"})


def select(document: str, selector: str) -> list[Any]:
    """Return the elements of a document that a selector finds, in document order.

    Besides CSS the selector may hold ``:contains(text)`` and end with ``:first``, ``:last``,
    ``:eq(n)``, ``:lt(n)``, ``:gt(n)``, ``:even`` or ``:odd``.

    Raises:
        ExpressionError: The selector is wrong.
    """
    from selectolax.lexbor import LexborHTMLParser, SelectolaxError  # heavy: only html nodes

    if not selector.strip():
        return []
    position = _POSITION.match(selector)
    css = _BARE_VALUE.sub(r'[\1\2"\3"]', position[1] if position else selector)
    css = _CLASS_OR_ID.sub(_exact, css)
    for pattern, meaning in _NAMED_SETS:
        css = pattern.sub(meaning, css)
    try:
        elements = _query(LexborHTMLParser(document or "<html></html>"), css.strip() or "*")
    except SelectolaxError:
        raise ExpressionError(
            f"Invalid CSS selector {selector!r}. Use a selector such as ul > li.item."
        ) from None
    return _at(elements, position[2], position[3]) if position else elements


def _exact(match: re.Match[str]) -> str:
    """Rewrite a class or ID as an attribute selector. Without a doctype, lexbor ignores case."""
    if match[1] is None:
        return match[0]
    return f'[{"class~" if match[1] == "." else "id"}="{match[2]}"]'


def _query(tree: Any, css: str) -> list[Any]:
    """Run a selector, temporarily marking the elements that match ``:contains``."""
    texts: list[str] = []

    def mark(match: re.Match[str]) -> str:
        texts.append(next(group for group in match.groups() if group is not None).strip())
        return f"[vgd-contains-{len(texts) - 1}]"

    css = _CONTAINS.sub(mark, css)
    marked = [
        (element, f"vgd-contains-{number}")
        for number, text in enumerate(texts)
        for element in tree.css("*")
        if text in element.text()
    ]
    for element, name in marked:
        element.attrs[name] = ""
    elements: list[Any] = tree.css(css)
    for element, name in marked:
        del element.attrs[name]
    return elements


def _at(elements: list[Any], word: str, number: str | None) -> list[Any]:
    index = int(number or 0)
    kind = word.partition("(")[0]
    if kind in ("first", "last", "eq"):
        index = -1 if kind == "last" else index
        return elements[index:][:1] if -len(elements) <= index < len(elements) else []
    slices = {
        "even": slice(0, None, 2),
        "odd": slice(1, None, 2),
        "lt": slice(0, index),
        "gt": slice(index + 1, None),
    }
    return elements[slices[kind]]


def attributes(element: Any) -> dict[str, str]:
    """Return the attributes of an element; those without a value are empty."""
    return {key: value or "" for key, value in element.attributes.items()}


def inner_html(element: Any) -> str:
    return (element.inner_html or "").strip()


def text(element: Any) -> str:
    """Return the text of an element and its descendants, excluding scripts and styles."""
    pieces: list[str] = []
    if element.tag not in _SILENT:
        _walk(
            element,
            lambda node: pieces.append(node.text_content or "") if node.is_text_node else None,
            silent=_SILENT,
        )
    return "".join(pieces)


def inner_xml(element: Any) -> str:
    """Return an element's content as XML, with all tags closed.

    As in Node-RED's html node, the content is reparsed as an HTML fragment: script content becomes
    elements, and a document's outer elements are dropped.
    """
    if element.tag == "html":
        return "".join(inner_xml(part) for part in element.iter())
    if element.tag in _SILENT:
        from selectolax.lexbor import LexborHTMLParser

        element = LexborHTMLParser(f"<body>{element.text_content or element.text()}").body
    pieces: list[str] = []

    def begin(node: Any) -> None:
        if node.is_text_node:
            pieces.append(_escaped(node.text_content or ""))
        elif node.is_comment_node:
            pieces.append(node.html or "")
        else:
            named = "".join(f' {k}="{_escaped(v)}"' for k, v in attributes(node).items())
            pieces.append(f"<{node.tag}{named}{'' if node.child else '/'}>")

    def end(node: Any) -> None:
        if node.child:
            pieces.append(f"</{node.tag}>")

    _walk(element, begin, end)
    return "".join(pieces).strip(_TRIMMED)


def _walk(
    element: Any,
    begin: Callable[[Any], None],
    end: Callable[[Any], None] | None = None,
    *,
    silent: frozenset[str] = frozenset(),
) -> None:
    """Visit an element's descendants iteratively, because pages may be deeply nested."""
    stack = [(element.child, None)]
    while stack:
        node, opened = stack.pop()
        if opened is not None and end is not None:
            end(opened)
        if node is None:
            continue
        begin(node)
        stack.append((node.next, node if node.is_element_node else None))
        if node.is_element_node and node.tag not in silent:
            stack.append((node.child, None))


def _escaped(value: str) -> str:
    return _SPECIAL.sub(lambda match: _NAMED[match[0]], value)
