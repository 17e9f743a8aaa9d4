r"""Compiles Express route patterns, such as ``/a/:name``, ``*`` and ``(group)``; no I/O.

Source: path-to-regexp 0.1, which Express 4 and so Node-RED use.
"""

import re
from collections.abc import Callable, Iterable

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.js.text import decode_component
from vgd_kernel.toolkit.python.patterns import compile_pattern

Match = Callable[[str], dict[str, str] | None]
"""Give the parameters of a path that matches, else None."""

_TOKEN = re.compile(r"(\\.)|(/)?(\.)?:(\w+)(\((?:\\.|[^()\\])+\))?(\*)?(\?)?|(/\()|([/.])|(\*)|(.)")


class UndecodableError(FlowError):
    """A path parameter has invalid percent-encoding."""


def compile_route(url: str) -> Match:
    """Return the function that matches paths with a pattern.

    >>> match = compile_route("/hold/:area/item")
    >>> match("/HOLD/north%20side/item/"), match("/hold/x")
    ({'area': 'north side'}, None)

    Raises:
        FlowError: The pattern is wrong. The function raises `UndecodableError` for a path that
            matches with a parameter that is no text.
    """
    names: list[str] = []
    pattern = "".join(_part(token, names) for token in _TOKEN.finditer(url.rstrip("/")))
    try:
        compiled = compile_pattern(pattern + "/?", re.IGNORECASE)
    except re.error as error:
        raise FlowError(
            f'The URL "{url}" is not a valid path pattern: {error}. Use a path such as /a/:name.'
        ) from None
    names.extend(str(number) for number in range(compiled.groups - len(names)))

    def match(path: str) -> dict[str, str] | None:
        matched = compiled.fullmatch(path)
        if matched is None:
            return None
        if not names:
            return {}
        values = zip(names, matched.groups(), strict=False)
        return {name: _decoded(value) for name, value in values if value is not None}

    return match


def _decoded(value: str) -> str:
    decoded = decode_component(value)
    if decoded is None:
        raise UndecodableError(f"Failed to decode param '{value}'")
    return decoded


def _part(token: re.Match[str], names: list[str]) -> str:
    escaped, slash, dot, name, capture, star, optional, group, separator, any_, other = (
        token.groups()
    )
    if escaped:
        return str(escaped)
    if name:
        names.append(name)
        if capture == "(*)":  # the rest of the path, which also gets the number of a plain *
            names.append(str(sum(known.isdigit() for known in names)))
            capture = "((.*))"
        inner = capture or ("([^/.]+?)" if dot else "([^/]+?)")
        tail = "((?:[/.].+?)?)" if star else ""
        before = re.escape((slash or "") + (dot or ""))
        if star:
            names.append("0")
        if optional:
            return f"(?:{before}{inner}{tail})?"
        return before + inner + tail
    if group:
        return "/(?:"
    if separator:
        return re.escape(separator)
    if any_:
        names.append(str(sum(known.isdigit() for known in names)))
        return "(.*)"
    return str(other)  # a part of a regular expression


def allowed_methods(methods: Iterable[str]) -> str:
    """Return the value of the Allow header; where GET is served, HEAD is too."""
    names = (name for m in methods for name in ((m, "HEAD") if m == "GET" else (m,)))
    return ",".join(dict.fromkeys(names))


def below(root: str, path: str) -> str:
    """Return the part of a path below a root, or an empty string if it is outside.

    >>> below("/api", "/api/flows"), below("/api", "/api"), below("/api", "/apis")
    ('/flows', '/', '')
    """
    if path[: len(root)].lower() != root.lower():
        return ""
    rest = path[len(root) :]
    if not rest:
        return "/"
    return rest if rest[0] == "/" else ""
