"""Rewrites JSONata expressions so that the Python library behaves like jsonata.js in Node-RED.

A registered function cannot return undefined, so ``$flowContext(x)`` becomes an optional property
of an object. ``$moment(x)`` and its method calls, whose syntax is unique in JSONata, become calls
of registered functions. Their arguments are passed in an object too, where undefined ones are
absent. ``$keys()`` gets the context value that the library omits, and ``$now(picture, timezone)``
is expanded. Regular expressions, ``$number`` and ranges are also corrected.
"""

import base64
import json
import math
import re
from collections.abc import Callable, Iterable, Iterator
from random import SystemRandom
from typing import Any, Literal, NamedTuple
from urllib.parse import quote

from vgd_kernel.model.message import clone_value
from vgd_kernel.toolkit.js.regex import compile_regex, translate
from vgd_kernel.toolkit.js.text import decode_component, from_base64

_DECIMAL = re.compile(r"-?[0-9]+(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?")
_WITH_BASE = re.compile(r"0(?:[xX][0-9a-fA-F]+|[oO][0-7]+|[bB][01]+)")

_URL = ";,/?:@&=+$-_.!~*'()#"
"""The characters that ``encodeURI`` leaves unescaped."""
_COMPONENT = "-_.!~*'()"


def _decoding(name: str) -> Callable[[str], str]:
    def decode(text: str) -> str:
        decoded = decode_component(text)
        if decoded is None:
            raise ValueError(f'D3140: Malformed URL passed to ${name}(): "{text}"')
        return decoded

    return decode


def _decode_base64(text: str) -> str:
    """Decode like Node.js's Buffer, which ignores invalid characters and a partial byte."""
    return from_base64(text).decode("latin-1")


_OF_TEXTS: dict[str, Callable[[str], str]] = {
    "base64decode": _decode_base64,
    "base64encode": lambda text: base64.b64encode(
        bytes(ord(character) & 255 for character in text)
    ).decode(),
    "decodeUrl": _decoding("decodeUrl"),
    "decodeUrlComponent": _decoding("decodeUrlComponent"),
    "encodeUrl": lambda text: quote(text, safe=_URL),
    "encodeUrlComponent": lambda text: quote(text, safe=_COMPONENT),
}


def _of_text(function: Callable[[str], str]) -> Callable[[Any], str]:
    def apply(value: Any) -> str:
        if not isinstance(value, str):
            raise ValueError("T0410: Argument 1 must be String")
        return function(value)

    return apply


def _clone(value: Any) -> Any:
    if not isinstance(value, (dict, list)):
        raise ValueError("T0410: Argument 1 must be Object")
    return clone_value(value)


def read_numeral(text: str) -> float:
    """Return ``$number(text)`` for a string.

    Raises:
        ValueError: With the library's error message.
    """
    if _WITH_BASE.fullmatch(text):
        return int(text, 0)
    number = float(text) if _DECIMAL.fullmatch(text) else math.inf
    if math.isinf(number):
        raise ValueError(f"D3030: Cannot convert '{text}' to number")
    return int(number) if number == int(number) and abs(number) < 2**53 else number


FUNCTIONS: dict[str, Callable[[Any], Any]] = {
    "clone": _clone,
    "numeral": lambda value: read_numeral(value) if isinstance(value, str) else value,
    **{name: _of_text(function) for name, function in _OF_TEXTS.items()},
}
"""Replacement functions by name. Each takes one defined value."""

_OURS = f"{'|'.join(FUNCTIONS)}|flowContext|globalContext"
_OF_CONTEXT = "keys|spread"
_NAMES = re.compile(rf"\$(?:moment|now|{_OF_CONTEXT}|{_OURS})\b")
_PIECE = re.compile(
    r"/\*.*?\*/|\"(?:\\.|[^\"\\])*\"|'(?:\\.|[^'\\])*'|`[^`]*`"
    rf"|\$(?:moment\s*\(|(?:now|{_OURS})\s*\((?!\s*\))|(?:{_OF_CONTEXT})\s*\(\s*\))"
    r"|\.\s*[a-zA-Z]\w*\s*\(|~>\s*|.",
    re.DOTALL,
)
_Kind = Literal["plain", "maybe", "value", "arguments"]

_TOKEN = re.compile(
    r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|\.\.|[\w$]+|\S""", re.DOTALL
)
_OPERAND = re.compile(r"[\w$)\]}\"'`]\Z")
_OPERATORS = frozenset({"and", "or", "in"})

_OF_PATH = re.compile(r"\$number\(\s*([A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*)\s*\)")
_NESTED = re.compile(r"[\w)\]]\s*[\[{]|\.\s*[$(\[{]")
"""Matches filters and steps, in which a path does not start at the message."""

_HARD = re.compile(r"\(\?(?:[=!]|<[=!])|\\[1-9k]")
"""Matches what the library does not support: lookaround and backreferences."""

_MATCHER = (
    'function($s){{($m:=$_matches({source},"{flags}",$s);$n:=function($i){{$i<$count($m)?'
    '($x:=$m[$i];$i>0 and $x.match=""?$_stuck():{{"match":$x.match,"start":$x.start,'
    '"end":$x.end,"groups":[$x.groups],"next":function(){{$n($i+1)}}}})}};$n(0))}}'
)
_TAKING = {
    "$contains": "function($s,$p)<s-(sf):b>{$exists($s)?"
    '($type($p)="string"?$contains($s,$p):$exists($p($s)))}',
    "$split": "function($s,$p,$l)<s-(sf)n?:a<s>>{$exists($s)?"
    '($type($p)="string"?($exists($l)?$split($s,$p,$l):$split($s,$p))'
    ':$_pieces({"text":$s,"found":[$match($s,$p)],"most":$l}))}',
}
"""Replacements for the functions that accept a matcher function only in jsonata.js."""

_CLOSING = {"(": ")", "[": "]", "{": "}"}


def rewritten(expression: str) -> str:
    """Return an expression with unsupported features replaced by calls of our functions.

    >>> rewritten('$moment(a, "x").format("L") & "."')
    '$_moment({"0":a,"1": "x"}).$_call("format",{"0":$,"1":"L"}) & "."'
    >>> rewritten('$flowContext("a").b'), rewritten("payload.a")
    ('$_flowContext("a").v.b', 'payload.a')
    >>> rewritten("payload.$keys()"), rewritten("$clone(payload)")
    ('payload.$keys($)', '$_clone({"0":payload}).v')
    >>> rewritten('$now("[H01]:[m01]")'), rewritten("$now()")
    ('$fromMillis($millis(),"[H01]:[m01]")', '$now()')
    """
    if _NAMES.search(expression) is None:
        return expression
    pieces = _PIECE.findall(expression)
    return "".join(_written(pieces, with_methods="$moment" in expression))


def _written(pieces: list[str], *, with_methods: bool) -> Iterator[str]:
    brackets: list[tuple[_Kind, int]] = []  # with the number of the last argument
    for place, piece in enumerate(pieces):
        is_method = with_methods and piece[0] == "." and piece[-1] == "("
        if is_method or piece.startswith("$moment"):
            name = piece[1:-1].strip()
            yield f'.$_call("{name}",{{"0":$' if is_method else "$_moment({"
            brackets.append(("arguments", 1 if is_method else 0))
            if not _has_no_arguments(pieces, place + 1):
                yield ',"1":' if is_method else '"0":'
        elif piece[0] == "$" and piece[-1] == ")":
            is_chained = place > 0 and pieces[place - 1].startswith("~>")
            yield piece if is_chained else f"{piece[:-1]}$)"
        elif piece.startswith("$now"):
            yield "$fromMillis($millis(),"
            brackets.append(("plain", 0))
        elif piece[0] == "$" and len(piece) > 1:
            takes_value = piece[1:-1].strip() in FUNCTIONS
            yield f'$_{piece[1:]}{{"0":' if takes_value else f"$_{piece[1:]}"
            brackets.append(("value" if takes_value else "maybe", 0))
        elif piece[-1] in "([{":
            yield piece
            brackets.append(("plain", 0))
        elif piece in (")", "]", "}") and brackets:
            kind, _ = brackets.pop()
            yield {"plain": piece, "maybe": ").v", "value": "}).v", "arguments": "})"}[kind]
        elif piece == "," and brackets and brackets[-1][0] == "arguments":
            kind, number = brackets.pop()
            brackets.append((kind, number + 1))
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


# Functions of jsonata.js that the library lacks or implements differently.


def _with_optional_argument(
    function: Callable[[Any], Any],
) -> Callable[[dict[str, Any]], dict[str, Any]]:
    return lambda arguments: {"v": function(arguments["0"])} if "0" in arguments else {}


def register_functions(expression: Any) -> None:
    for name, function in FUNCTIONS.items():
        expression.register(f"_{name}", _with_optional_argument(function))
    expression.register("clone", lambda value, *_: _clone(value))  # for use as a value
    expression.register_override("random", lambda *_: SystemRandom().random())


# The library's ``$number`` accepts strings that jsonata.js rejects: ``" 5"``, ``.5``, ``5.``,
# ``+5``. The strict replacement is several times slower, so it is used only when a message has such
# a string at a path that the expression converts: ``$number(payload.value)``, or when the
# argument is not such a path.


def with_numerals(text: str, compile: Callable[[str], Callable[..., Any]]) -> Callable[..., Any]:
    """Return an evaluator whose ``$number`` is strict for strings in the message."""
    quick, exact = compile(text), list[Callable[..., Any]]()
    paths = [path.split(".") for path in _OF_PATH.findall(text)]
    if "$number" not in text:
        return quick
    if len(paths) < text.count("$number") or _NESTED.search(text):
        return compile(_exact(text))

    def evaluate(msg: Any, bindings: dict[str, Any] | None = None) -> Any:
        for keys in paths:
            value = msg
            for key in keys:
                value = value.get(key) if type(value) is dict else None
            if type(value) is str and not _DECIMAL.fullmatch(value):
                if not exact:
                    exact.append(compile(_exact(text)))
                return exact[0](msg, bindings)
        return quick(msg, bindings)

    return evaluate


def _exact(text: str) -> str:
    """Return an expression in which our function reads the argument of each ``$number``."""
    changes, is_call, previous = list[tuple[Token, str]](), list[bool](), ""
    for token in tokens(text):
        if token.text == "(":
            is_call.append(previous == "$number")
            changes.append((token, "($numeral(" if is_call[-1] else "("))
        elif token.text == ")" and is_call and is_call.pop():
            changes.append((token, "))"))
        previous = token.text
    return replaced(text, changes)


# The library uses Rust's regular expressions, whose ``\w`` matches all Unicode letters, and which
# have no lookaround or backreferences. Most JavaScript patterns are translated. The others become
# matcher functions that use `js.regex`, which JSONata also accepts.


def with_patterns(expression: str) -> str:
    r"""Return an expression whose regular expressions the library reads as JavaScript would.

    Raises:
        ThrownError: One is wrong.

    >>> with_patterns(r"$match(a, /\w+/i)"), with_patterns("a / b / c")
    ('$match(a, /[A-Za-z0-9_]+/i)', 'a / b / c')
    """
    if "/" not in expression:
        return expression
    changes, has_hard = list[tuple[Token, str]](), False
    for token in tokens(expression):
        opens_comment = expression.startswith("/*", token.start)
        if token.text == "/" and not token.after_value and not opens_comment:
            raise ValueError("S0302: No terminating / in regular expression")
        if token.is_pattern:
            if token.text == "//":
                raise ValueError("S0301: Empty regular expressions are not allowed")
            source, _, flags = token.text[1:].rpartition("/")
            pattern = compile_regex(source, ignore_case="i" in flags, flags="g")
            is_hard = "m" in flags or _HARD.search(source) is not None or _may_be_empty(pattern)
            has_hard = has_hard or is_hard
            written = (
                _MATCHER.format(source=json.dumps(source), flags=flags)
                if is_hard
                else f"/{_in_rust(source)}/{flags}"
            )
            changes.append((token, written))
    whole = replaced(expression, changes)
    if not has_hard:
        return whole
    names = {name: f"$_{name[1:]}" for name in _TAKING}
    renames = ((token, names[token.text]) for token in tokens(whole) if token.text in names)
    defined = "".join(f"{names[name]}:={body};" for name, body in _TAKING.items())
    return f"({defined}({replaced(whole, renames)}\n))"


def _may_be_empty(pattern: re.Pattern[str]) -> bool:
    """Return whether a pattern can match an empty string, after which the library continues."""
    return any(not match[0] for text in ("", "a b") for match in pattern.finditer(text))


def _in_rust(source: str) -> str:
    """Return a JavaScript pattern in the library's syntax."""
    written = translate(source).replace(r"\Z", r"\z").replace("(?a:", "(?-u:")
    return re.sub(r"\\?/", r"\\x2F", written)


def _matches(source: str, flags: str, text: str) -> list[dict[str, Any]]:
    """Return the matches in a string, up to a repeated empty match, which makes no progress."""
    pattern = compile_regex(source, ignore_case="i" in flags, several_lines="m" in flags)
    matches, place = list[dict[str, Any]](), 0
    while match := pattern.search(text, place):
        place, groups = match.end(), list(match.groups())
        item = {"match": match[0], "start": match.start(), "end": place, "groups": groups}
        matches.append(item)
        if place >= len(text) or (len(matches) > 1 and not match[0]):
            break
    return matches


def _stuck() -> None:
    raise ValueError("D1004: Regular expression matches zero length string")


def _pieces(arguments: dict[str, Any]) -> list[str]:
    """Return the substrings between matches, as ``$split`` does."""
    text, most, place = arguments["text"], arguments.get("most"), 0
    pieces = list[str]()
    for match in arguments["found"]:
        pieces.append(text[place : match["index"]])
        place = match["index"] + len(match["match"])
    pieces.append(text[place:])
    return pieces if most is None else pieces[: int(most)]


def register_patterns(expression: Any) -> None:
    """Register the functions that `with_patterns` expressions call."""
    expression.register("_matches", _matches)
    expression.register("_pieces", _pieces)
    expression.register("_stuck", _stuck)


# jsonata.js allows ``..`` only in a list constructor, but the library allows it anywhere. So
# ``a[0..1]`` must be an error, and ``a[[0..1]]`` is the valid form.


def wrong_range(expression: str) -> str:
    """Return the jsonata.js error for the first misplaced ``..``, or an empty string.

    >>> wrong_range("a[0..1]"), wrong_range("a[[0..1]]"), wrong_range("x in [1..3, 5..7]")
    ('S0202: Expected "]", got ".."', '', '')
    """
    if ".." not in expression:
        return ""
    opened: list[str] = []  # a list that has a range since its last comma is "["
    for part, _, _, is_value in tokens(expression):
        if part in _CLOSING:
            opened.append("list" if part == "[" and not is_value else part)
        elif part in _CLOSING.values() and opened:
            opened.pop()
        elif part == "," and opened and opened[-1] == "[":  # filters have no commas
            opened[-1] = "list"
        elif part == "..":
            if not opened:
                return 'S0201: Syntax error: ".."'
            if opened[-1] != "list":
                return f'S0202: Expected "{_CLOSING[opened[-1]]}", got ".."'
            opened[-1] = "["
    return ""
