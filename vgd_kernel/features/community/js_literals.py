"""Parses the literal values in JavaScript source without running it. No I/O."""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

_TOKEN = re.compile(
    r"""\s+|//[^\n]*|/\*.*?(?:\*/|\Z)|("""
    r"""'[^'\\\n]*(?:\\.[^'\\\n]*)*'|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|`[^`\\]*(?:\\.[^`\\]*)*`"""
    r"|\d[\w.]*|[\w$]+|.)",
    re.DOTALL,
)
_REGEX = re.compile(r"/(?:[^/\\\[\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])+/")
_BEFORE_REGEX = frozenset((*"(,=:[!&|?{;>", "return"))
_DEPTH = {**dict.fromkeys("([{", 1), **dict.fromkeys(")]}", -1)}
_MAX_NESTING = 12
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r"}

Tokens = Sequence[str]


def tokenize(code: str) -> list[str]:
    """Return the tokens of a script, without comments."""
    tokens, at = [";"], 0
    while match := _TOKEN.match(code, at):
        if match[1] == "/" and tokens[-1] in _BEFORE_REGEX:
            match = _REGEX.match(code, at) or match
            tokens.append(match[0])
        elif match[1]:
            tokens.append(match[1])
        at = match.end()
    return tokens[1:]


def expressions(tokens: Tokens, start: int) -> Iterator[Tokens]:
    """Yield the comma-separated expressions from a position to the end of their list."""
    depth = 0
    for at in range(start, len(tokens) + 1):
        token = tokens[at] if at < len(tokens) else ";"
        depth += _DEPTH.get(token, 0)
        if depth < 0 or (depth == 0 and token in (",", ";")):
            if at > start:
                yield tokens[start:at]
            if token != ",":  # noqa: S105 - not a password
                return
            start = at + 1


def literal(tokens: Tokens, nesting: int = 0) -> Any:
    """Return the value of an expression, with None for each part that is computed.

    >>> literal(tokenize("{a: [1, 'b'], /* } */ c: !0, d: v => /}/.test(v), e() { f(1, 2) }}"))
    {'a': [1, 'b'], 'c': True, 'd': None, 'e': None}
    """
    if not tokens or nesting > _MAX_NESTING:
        return None
    if (tokens[0], tokens[-1]) == ("[", "]"):
        return [literal(item, nesting + 1) for item in expressions(tokens, 1)]
    if (tokens[0], tokens[-1]) == ("{", "}"):
        items = (item for item in expressions(tokens, 1) if item[0] not in (".", "["))
        return {item[0].strip("'\""): literal(item[2:], nesting + 1) for item in items}
    text = "".join(tokens)
    if len(tokens) == 1 and (text[0] in "'\"" or (text[0] == "`" and "${" not in text)):
        return re.sub(r"\\(.)", lambda match: _ESCAPES.get(match[1], match[1]), text[1:-1])
    with suppress(ValueError, RecursionError):
        return json.loads(text, parse_constant=lambda _: None)
    return {"!0": True, "!1": False}.get(text)
