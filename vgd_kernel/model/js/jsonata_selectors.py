"""Evaluates JSONata expressions that only select values from a message, without copying them.

jsonata.js returns the message's own objects, but the library returns copies. So paths, filters,
lists and objects of paths, and conditionals between paths are evaluated here.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from itertools import compress
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.js.jsonata_rewriting import tokens
from vgd_kernel.model.message import UNDEFINED, Message, clone_value

Evaluate = Callable[..., Any]
"""``evaluate(msg, bindings=None)``; raises ExpressionError."""

Compile = Callable[[str], Evaluate]

LEGACY = re.compile(r"(^|[^a-zA-Z0-9_'\".])msg([^a-zA-Z0-9_'\"]|$)")
"""An expression that names ``msg`` itself."""

_NAMED = r"\s*[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*\s*"
_PATH = re.compile(rf"{_NAMED}\Z")
_PAIR = re.compile(rf"""\s*(["'])([^"'\\]*)\1\s*:({_NAMED})(?:,(?!\s*\Z)|\Z)""")
"""A name and a path, in the braces of an object."""
_LIST = re.compile(rf"\s*\[({_NAMED}(?:,{_NAMED})*)\]\s*\Z")
_FILTER = re.compile(rf"({_NAMED})\[([^][(){{}}?%#@]*[=<>][^][(){{}}?%#@]*)\]\s*\Z")
"""A path and a comparison, which cannot be an index."""
_CONSTANT = re.compile(
    r"""\s*(?:-?[0-9]+(?:\.[0-9]+)?|"[^"\\]*"|'[^'\\]*'|true|false|null|\[\s*\]|\{\s*\})\s*\Z"""
)
_KEYWORDS = frozenset({"and", "or", "in", "true", "false", "null", "msg"})


def compile_selector(text: str, compile: Compile) -> Evaluate | None:
    """Return an evaluator for an expression that only selects values, or None for any other.

    Args:
        compile: Compiles a subexpression with the library, such as a path through a list.
    """
    if LEGACY.search(text):
        return None
    if path := _path(text, compile):
        return path
    if (parts := _FILTER.match(text)) and (rows := _path(parts[1], compile)):
        return _filter(compile(text), rows, compile(f"{parts[1]}.(({parts[2]}) ? 1 : 0)"))
    if pairs := _pairs(text):
        return _object_builder(
            {key: _path(part, compile) or compile(part) for key, part in pairs.items()}
        )
    if items := _LIST.match(text):
        paths = [_path(item, compile) for item in items[1].split(",")]
        return _list_builder([path for path in paths if path]) if all(paths) else None
    return _choice(text, compile) if "?" in text and "??" not in text else None


def _path(text: str, compile: Compile) -> Evaluate | None:
    """Return an evaluator that follows a path, or None if the text is not a path."""
    keys = [key.strip() for key in text.split(".")]
    if _PATH.match(text) is None or not _KEYWORDS.isdisjoint(keys):
        return None
    evaluate = compile(text)

    def follow(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
        value: Any = msg
        for key in keys:
            if type(value) is not dict:
                return evaluate(msg, bindings)  # usually a list
            value = value.get(key, UNDEFINED)
        return value

    return follow


def _filter(whole: Evaluate, rows_of: Evaluate, flags_of: Evaluate) -> Evaluate:
    """Return an evaluator that picks the objects of a list for which a comparison holds."""

    def pick(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
        rows = rows_of(msg, bindings)
        if type(rows) is list and len(rows) > 1 and all(type(row) is dict for row in rows):
            with suppress(ExpressionError):  # the whole expression has the right position
                matches = list(compress(rows, flags_of(msg, bindings)))
                return matches if len(matches) > 1 else next(iter(matches), UNDEFINED)
        return whole(msg, bindings)

    return pick


def _pairs(text: str) -> dict[str, str]:
    """Return the paths of an object constructor by key, or nothing if it has other values."""
    inner, place, pairs = text.strip(), 1, dict[str, str]()
    if not (inner.startswith("{") and inner.endswith("}")):
        return {}
    inner = inner[:-1]
    while place < len(inner):
        match = _PAIR.match(inner, place)
        if match is None or match[2] in pairs or match[3].strip() in _KEYWORDS:
            return {}
        pairs[match[2]], place = match[3], match.end()
    return pairs


def _object_builder(values: dict[str, Evaluate]) -> Evaluate:
    """Return a closure that makes an object of values."""

    def build(msg: Message, bindings: dict[str, Any] | None = None) -> dict[str, Any]:
        results = {key: value(msg, bindings) for key, value in values.items()}
        return {key: value for key, value in results.items() if value is not UNDEFINED}

    return build


def _list_builder(values: list[Evaluate]) -> Evaluate:
    """Return an evaluator that builds a list of values, flattening nested lists."""

    def build(msg: Message, bindings: dict[str, Any] | None = None) -> list[Any]:
        results = [value(msg, bindings) for value in values]
        lists = [item if isinstance(item, list) else [item] for item in results]
        return [item for items in lists for item in items if item is not UNDEFINED]

    return build


def _choice(text: str, compile: Compile) -> Evaluate | None:
    """Return a closure that chooses between paths and constants: ``topic = "a" ? payload : 1``."""
    condition, *parts = _branches(text)
    values = [value for part in parts if (value := _option(part, compile))]
    if not parts or len(values) < len(parts):
        return None
    compile(text)  # raises for a syntax error
    holds = compile(f"$boolean(({condition}))")

    def choose(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
        if holds(msg, bindings) is True:
            return values[0](msg, bindings)
        return values[1](msg, bindings) if len(values) > 1 else UNDEFINED

    return choose


def _option(text: str, compile: Compile) -> Evaluate | None:
    if _CONSTANT.match(text):
        constant = compile(text)({})
        return lambda msg, bindings=None: clone_value(constant)
    return _path(text, compile) or _choice(text, compile)


def _branches(text: str) -> list[str]:
    """Split a conditional into its condition and branches. Anything else is one part.

    >>> _branches("a ? b : c ? d : e"), _branches("a ? b"), _branches("a[b ? 1 : 2]")
    (['a ', ' b ', ' c ? d : e'], ['a ', ' b'], ['a[b ? 1 : 2]'])
    """
    depth, choices, question = 0, 0, -1
    for part, start, _, _ in tokens(text):
        if part in ("(", "[", "{"):
            depth += 1
        elif part in (")", "]", "}"):
            depth -= 1
        elif depth == 0 and part == "?":
            question = start if choices == 0 else question
            choices += 1
        elif depth == 0 and part == ":":
            choices -= 1
            if choices < 0:
                break
            if choices == 0:
                return [text[:question], text[question + 1 : start], text[start + 1 :]]
    return [text] if question < 0 else [text[:question], text[question + 1 :]]
