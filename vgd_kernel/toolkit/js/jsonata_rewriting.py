"""Splits JSONata expressions into tokens, and rewrites ``$moment`` into calls of our functions.

``$moment(x)`` and its method calls, whose syntax is unique in JSONata, become calls of registered
functions. Their arguments are passed in an object, where undefined ones are absent.
"""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

_PIECE = re.compile(
    r"/\*.*?\*/|\"(?:\\.|[^\"\\])*\"|'(?:\\.|[^'\\])*'|`[^`]*`"
    r"|\$moment\s*\(|\.\s*[a-zA-Z]\w*\s*\(|.",
    re.DOTALL,
)
_TOKEN = re.compile(
    r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|\.\.|[\w$]+|\S""", re.DOTALL
)
_OPERAND = re.compile(r"[\w$)\]}\"'`]\Z")
_OPERATORS = frozenset({"and", "or", "in"})


def with_moment_calls(expression: str) -> str:
    """Return an expression in which ``$moment`` and its methods are calls of our functions.

    >>> with_moment_calls('$moment(a, "x").format("L") & "."')
    '$_moment({"0":a,"1": "x"}).$_call("format",{"0":$,"1":"L"}) & "."'
    """
    return "".join(_written(_PIECE.findall(expression)))


def _written(pieces: list[str]) -> Iterator[str]:
    brackets: list[int | None] = []  # the number of the last argument, in a rewritten call
    for place, piece in enumerate(pieces):
        is_method = piece[0] == "." and piece[-1] == "("
        if is_method or piece.startswith("$moment"):
            name = piece[1:-1].strip()
            yield f'.$_call("{name}",{{"0":$' if is_method else "$_moment({"
            brackets.append(1 if is_method else 0)
            if not _has_no_arguments(pieces, place + 1):
                yield ',"1":' if is_method else '"0":'
        elif piece in ("(", "[", "{"):
            yield piece
            brackets.append(None)
        elif piece in (")", "]", "}") and brackets:
            yield piece if brackets.pop() is None else "})"
        elif piece == "," and brackets and (number := brackets[-1]) is not None:
            brackets[-1] = number + 1
            yield f',"{number + 1}":'
        else:
            yield piece


def _has_no_arguments(pieces: list[str], place: int) -> bool:
    """Return whether a call has no argument."""
    return next((piece for piece in pieces[place:] if not piece.isspace()), ")") == ")"


# A JSONata tokenizer, which distinguishes regular expressions from divisions.


def _pattern(expression: str, start: int) -> str:
    """Return the regular expression that begins at a slash; empty when it has no end.

    A slash in brackets does not end it, as in jsonata.js.
    """
    if expression.startswith("//", start):
        return "//"
    depth = 0
    for place in range(start + 1, len(expression)):
        character = expression[place]
        if expression[place - 1] == "\\":
            continue
        if character == "/" and depth == 0:
            return expression[start : len(expression) - len(expression[place + 1 :].lstrip("im"))]
        depth += (character in "([{") - (character in ")]}")
    return ""


class Token(NamedTuple):
    """A token of an expression. Comments are skipped.

    Attributes:
        after_value: Whether it follows a value.
    """

    text: str
    start: int
    is_pattern: bool
    after_value: bool


def tokens(expression: str) -> Iterator[Token]:
    is_value, place = False, 0
    while match := _TOKEN.search(expression, place):
        start = match.start()
        pattern = _pattern(expression, start) if match[0] == "/" and not is_value else ""
        part = pattern or match[0]
        place = start + len(part)
        if part.startswith("/*"):
            continue
        yield Token(part, start, bool(pattern), is_value)
        is_value = bool(pattern) or (
            part not in _OPERATORS
            and (_OPERAND.search(part) is not None or (part in "*%" and not is_value))
        )


def replaced(expression: str, changes: Iterable[tuple[Token, str]]) -> str:
    """Return an expression with some tokens replaced. The changes must be in source order."""
    parts, place = list[str](), 0
    for token, text in changes:
        parts += [expression[place : token.start], text]
        place = token.start + len(token.text)
    return "".join(parts) + expression[place:]
