"""Parses query strings and forms as Express does: ``a[b]=1&c=2&c=3``; no I/O.

Source: the package qs, with the options of Express for queries and of body-parser for forms.
"""

import re
from functools import reduce
from typing import Any

from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.text import decode_component

_DEPTH, _FORM_DEPTH = 5, 32
_LIST_LIMIT, _FORM_LIST_LIMIT = 1000, 100
_PARAMETERS = 1000
_SPECIAL = re.compile(r"[%+\[\]]")
_BRACKETS = {"%5B": "[", "%5b": "[", "%5D": "]", "%5d": "]"}
_ESCAPED_BRACKET = re.compile("%5[BbDd]")


def parse_query(text: str, *, form: bool = False) -> dict[str, Any]:
    """Return the values of a query string, or of a form.

    >>> parse_query("a=1&b[c]=x%20y&d=1&d=2&e[]=3")
    {'a': '1', 'b': {'c': 'x y'}, 'd': ['1', '2'], 'e': ['3']}
    """
    if not _SPECIAL.search(text) and text.count("&") < _PARAMETERS:
        flat: dict[str, Any] = {}
        for pair in text.split("&"):
            key, _, value = pair.partition("=")
            if key in flat:
                break
            if key:
                flat[key] = value
        else:
            return flat
    limit = max(_FORM_LIST_LIMIT, text.count("&") + 1) if form else _LIST_LIMIT
    depth = _FORM_DEPTH if form else _DEPTH
    nested = (
        _nested(_segments(key, depth), _limited(values, limit) if values[1:] else values[0], limit)
        for key, values in _values(text).items()
    )
    merged: dict[str, Any] = reduce(lambda one, other: _merge(one, other, limit), nested, {})
    return {key: _compact(value) for key, value in merged.items()}


def _values(text: str) -> dict[str, list[Any]]:
    """Return the values of each key as it is written, brackets included."""
    values: dict[str, list[Any]] = {}
    for raw in text.split("&", _PARAMETERS)[:_PARAMETERS]:
        pair = _ESCAPED_BRACKET.sub(lambda match: _BRACKETS[match[0]], raw)
        at = pair.find("=")
        if "]=" in pair and ("[" in pair[:at] or "]=" in raw):  # a key such as a[>=]
            at = pair.find("]=") + 1
        key = _decoded(pair if at < 0 else pair[:at])
        if key:
            values.setdefault(key, []).append("" if at < 0 else _decoded(pair[at + 1 :]))
    return values


def _decoded(text: str) -> str:
    text = text.replace("+", " ")
    decoded = decode_component(text)
    return text if decoded is None else decoded


def _segments(key: str, depth: int) -> list[str]:
    """Return the parts of a key: ``a[b][]`` has ``a``, ``[b]`` and ``[]``."""
    start = key.find("[")
    parts = [key[:start] if start >= 0 else key] if start else []
    while start >= 0 and depth > 0:
        level, end = 1, start
        while level and end + 1 < len(key):
            end += 1
            level += {"[": 1, "]": -1}.get(key[end], 0)
        if level:
            return [*parts, f"[{key[start:]}]"]
        parts.append(key[start : end + 1])
        start, depth = key.find("[", end), depth - 1
    return [*parts, f"[{key[start:]}]"] if start >= 0 else parts


def _nested(parts: list[str], value: Any, limit: int) -> Any:
    """Nest a value in the objects and lists that its key's parts specify; lists may be sparse."""
    for part in reversed(parts):
        name = part[1:-1] if part[:1] == "[" and part[-1:] == "]" else part
        if part == "[]":
            value = value if isinstance(value, list) else [value]
        elif name != part and name.isdecimal() and str(int(name)) == name and int(name) < limit:
            value = [*[UNDEFINED] * int(name), value]
        else:
            value = {} if name == "__proto__" else {name: value}
    return value


def _limited(values: list[Any], limit: int) -> Any:
    """Return the list, or an object keyed by index if the list exceeds the limit."""
    return values if len(values) <= limit else _by_index(values)


def _by_index(values: list[Any]) -> dict[str, Any]:
    return {str(index): item for index, item in enumerate(values) if item is not UNDEFINED}


def _merge(target: Any, source: Any, limit: int) -> Any:
    """Merge two values of the same key."""
    if not isinstance(source, (dict, list)):
        return _limited([*target, source], limit) if isinstance(target, list) else [target, source]
    if not isinstance(target, (dict, list)):
        return _limited([target, *(source if isinstance(source, list) else [source])], limit)
    if isinstance(target, list) and isinstance(source, list):
        for index, item in enumerate(source):
            if item is UNDEFINED:
                continue
            if index >= len(target):
                target += [UNDEFINED] * (index + 1 - len(target))
            known = target[index]
            if known is UNDEFINED:
                target[index] = item
            elif isinstance(known, (dict, list)) and isinstance(item, (dict, list)):
                target[index] = _merge(known, item, limit)
            else:
                target.append(item)
        return _limited(target, limit)
    merged = _by_index(target) if isinstance(target, list) else target
    for key, item in (_by_index(source) if isinstance(source, list) else source).items():
        merged[key] = _merge(merged[key], item, limit) if key in merged else item
    return merged


def _compact(value: Any) -> Any:
    """Return a value without the holes of its lists."""
    if isinstance(value, list):
        return [_compact(item) for item in value if item is not UNDEFINED]
    return {k: _compact(v) for k, v in value.items()} if isinstance(value, dict) else value
