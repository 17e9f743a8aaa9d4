"""Mustache templates, compiled once into closures, with mustache.js's rules for values.

Node-RED looks names up in the message, then in ``env.``, ``flow.`` and ``global.``; eight
characters are escaped, and numbers, lists and objects are written as JavaScript does.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import UNDEFINED, Message
from vgd_kernel.toolkit.js.text import from_code_units
from vgd_kernel.toolkit.js.values import is_number, to_text, truthy
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.table_values import native_list

LookUp = Callable[[str], Any]
"""Returns the value of a name that is not in the message, or UNDEFINED."""

Write = Callable[[str, Any], str]
"""Returns the text for a variable, given its name and value."""

_Stack = tuple[Any, ...]
_Part = Callable[[_Stack], str]

_HTML = str.maketrans(
    {
        "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;", "/": "&#x2F;",
        "`": "&#x60;", "=": "&#x3D;",
    }
)  # fmt: skip
_JSON = str.maketrans(
    {"\\": "\\\\", "\n": "\\n", "\t": "\\t", "\r": "\\r", "\f": "\\f", "\b": "\\b"}
)


_SPECIAL = re.compile("[&<>\"'/`=]")
_SAFE = 2**53
"""Smaller integers are formatted the same way in JavaScript."""

Token = tuple[str, str]
"""Kind and value: ``text``; ``name`` and ``&`` (unescaped); ``#``, ``^`` and ``/`` of a section."""

_KIND = re.compile(r"[#^/>{&=!]")
_ADVICE = "expected a mustache template. Close every {{tag}} and every {{#section}}."


def compile_template(
    text: str,
    look_up: LookUp,
    *,
    json: bool = False,
    escape: bool = True,
    write: Write | None = None,
    rewrite: Callable[[str], str] | None = None,
) -> Callable[[Message], str]:
    """Return a function that renders a template.

    Args:
        look_up: Resolves names that are not in the message.
        json: Escape line breaks and backslashes, so that values can be used in JSON strings.
        escape: Escape ``{{name}}`` for HTML. If False, it is the same as ``{{{name}}}``.
        write: Formats variables, instead of JavaScript's rules and escaping.
        rewrite: Changes each piece of text between the tags.

    Raises:
        ExpressionError: A tag or section is not closed.
    """
    tokens = tuple(tokenize(text))
    if rewrite is not None:
        tokens = tuple((kind, rewrite(key) if kind == "text" else key) for kind, key in tokens)
    if not escape:
        tokens = tuple(("&" if kind == "name" else kind, key) for kind, key in tokens)
    parts = tuple(_parts(iter(tokens), look_up, json=json, write=write))
    names = [place for place, (kind, _) in enumerate(tokens) if kind != "text"]
    if len(names) == 1 and not json and write is None:
        return _one_variable(tokens, names[0], parts[names[0]])
    if all(kind in ("text", "name", "&") for kind, _ in tokens):
        return _flat(tokens, tuple(parts[place] for place in names))

    def render(msg: Message) -> str:
        stack = (msg,)
        return from_code_units("".join([part(stack) for part in parts]))

    return render


def _flat(tokens: Sequence[Token], variables: tuple[_Part, ...]) -> Callable[[Message], str]:
    """Return the renderer of a template without sections, which uses one format string."""
    texts = (text.replace("%", "%%") if kind == "text" else "%s" for kind, text in tokens)
    pattern = "".join(texts)

    def render(msg: Message) -> str:
        stack = (msg,)
        return from_code_units(pattern % tuple([variable(stack) for variable in variables]))

    return render


def _one_variable(tokens: Sequence[Token], place: int, variable: _Part) -> Callable[[Message], str]:
    """Return the renderer of the most common template: text with a single variable."""
    before, after = (
        "".join(text for _, text in side) for side in (tokens[:place], tokens[place + 1 :])
    )
    kind, name = tokens[place]
    if "." in name:
        return lambda msg: f"{before}{variable((msg,))}{after}"
    html = kind == "name"

    def render(msg: Message) -> str:
        value: Any = msg.get(name)
        kind = type(value)
        if (kind is int and -_SAFE < value < _SAFE) or (
            kind is str and (value.isalnum() or not (html and _SPECIAL.search(value)))
        ):
            return f"{before}{value}{after}"
        return f"{before}{variable((msg,))}{after}"

    return render


def _parts(
    tokens: Iterator[tuple[str, str]], look_up: LookUp, *, json: bool, write: Write | None
) -> Iterator[_Part]:
    for kind, key in tokens:
        if kind == "text":
            yield _literal(key)
        elif kind in ("name", "&") and write is not None:
            yield _written(key, _value(key, look_up, json=json), write)
        elif kind in ("name", "&"):
            yield _variable(key, look_up, html=kind == "name", json=json)
        elif kind in ("#", "^"):
            inner = tuple(_parts(tokens, look_up, json=json, write=write))
            yield _section(key, inner, look_up, json=json, inverted=kind == "^")
        else:
            return


def _literal(text: str) -> _Part:
    return lambda stack: text


def _written(name: str, value: Callable[[_Stack], Any], write: Write) -> _Part:
    return lambda stack: write(name, value(stack))


def _value(name: str, look_up: LookUp, *, json: bool) -> Callable[[_Stack], Any]:
    """Return the closure that looks a name up: innermost section first, then outside."""
    if name == ".":
        return lambda stack: stack[0]
    keys = tuple(name.split(".")) if name.find(".") > 0 else (name,)

    def value(stack: _Stack) -> Any:
        for view in stack:
            hit, item = _find(view, keys)
            if hit and item is not UNDEFINED:
                # Node-RED escapes for JSON outside of sections only.
                escape = json and len(stack) == 1 and isinstance(item, str)
                return item.translate(_JSON) if escape else item
            if hit:
                break
        return look_up(name)

    return value


def _find(view: Any, keys: tuple[str, ...]) -> tuple[bool, Any]:
    if len(keys) == 1:
        if view is None:  # an item of a list
            raise ExpressionError(f"Cannot read properties of null (reading '{keys[0]}')")
        value = paths.read(view, keys[0]) if isinstance(view, (Mapping, list)) else UNDEFINED
        return value is not UNDEFINED, value
    for key in keys:
        if view is None or view is UNDEFINED:
            return False, UNDEFINED
        view = paths.read(view, key)
    return view is not UNDEFINED, view


def _variable(name: str, look_up: LookUp, *, html: bool, json: bool) -> _Part:
    value = _value(name, look_up, json=json)
    keys = () if json or name.find(".") == 0 else tuple(name.split("."))

    def variable(stack: _Stack) -> str:
        item: Any = stack[0] if keys else None
        for key in keys:
            if type(item) is not dict:
                break
            item = item.get(key)
        else:  # the common case: a short string or number in the message
            kind = type(item)
            if kind is int and -_SAFE < item < _SAFE:
                return str(item)
            if kind is str and (item.isalnum() or not (html and _SPECIAL.search(item))):
                return str(item)
        item = value(stack)
        if item is None or item is UNDEFINED:
            return ""
        if html and not is_number(item):
            return to_text(item).translate(_HTML)
        return to_text(item)

    return variable


def _section(
    name: str, inner: tuple[_Part, ...], look_up: LookUp, *, json: bool, inverted: bool
) -> _Part:
    value = _value(name, look_up, json=json)

    def write(stack: _Stack) -> str:
        return "".join([part(stack) for part in inner])

    def section(stack: _Stack) -> str:
        current = native_list(value(stack))
        if not truthy(current):
            return ""
        if isinstance(current, (list, tuple)):
            return "".join([write((item, *stack)) for item in current])
        return write(stack if current is True else (current, *stack))

    def otherwise(stack: _Stack) -> str:
        current = native_list(value(stack))
        return write(stack) if not truthy(current) or current == [] else ""

    return otherwise if inverted else section


# The tokenizer, with the whitespace rules and error messages of ``parseTemplate`` in mustache.js 4.
# A tag that is alone on its line removes that line.


class _Tags:
    """The patterns of the tags, which a template may change: ``{{=<% %>=}}``."""

    def __init__(self, opening: str, closing: str) -> None:
        self.opening = re.compile(re.escape(opening) + r"\s*")
        self.closing = re.compile(r"\s*" + re.escape(closing))
        self.closing_curly = re.compile(r"\s*" + re.escape("}" + closing))


class _Reader:
    def __init__(self, text: str) -> None:
        self.text = text
        self.position = 0
        self.tags = _Tags("{{", "}}")
        self.tokens: list[Token | None] = []
        self.spaces: list[int] = []  # indexes of this line's whitespace tokens
        self.has_tag = self.has_other = False
        self.sections: list[str] = []
        self.has_partial = False

    def read(self) -> list[Token]:
        while self.position < len(self.text):
            self.literal(self.until(self.tags.opening))
            start = self.position
            if not self.take(self.tags.opening):
                break
            self.tag(start)
        self.end_line()
        if self.sections:
            raise _error(f'Unclosed section "{self.sections[-1]}" at {self.position}')
        if self.has_partial:
            raise _error("tokens.forEach is not a function")  # Node-RED: there are no partials
        return _joined(self.tokens)

    def until(self, pattern: re.Pattern[str]) -> str:
        match = pattern.search(self.text, self.position)
        start, self.position = self.position, match.start() if match else len(self.text)
        return self.text[start : self.position]

    def take(self, pattern: re.Pattern[str]) -> str:
        match = pattern.match(self.text, self.position)
        if match is None:
            return ""
        self.position = match.end()
        return match[0]

    def literal(self, text: str) -> None:
        for character in text:
            if character.isspace():
                self.spaces.append(len(self.tokens))
            else:
                self.has_other = True
            self.tokens.append(("text", character))
            if character == "\n":
                self.end_line()

    def end_line(self) -> None:
        if self.has_tag and not self.has_other:
            for place in self.spaces:
                self.tokens[place] = None
        self.spaces.clear()
        self.has_tag = self.has_other = False

    def tag(self, start: int) -> None:
        self.has_tag = True
        kind = self.take(_KIND) or "name"
        self.take(re.compile(r"\s*"))
        if kind == "=":
            value = self.until(re.compile(r"\s*="))
            self.take(re.compile(r"\s*="))
            self.until(self.tags.closing)
        elif kind == "{":
            value = self.until(self.tags.closing_curly)
            self.take(re.compile(r"\s*\}"))
            self.until(self.tags.closing)
            kind = "&"
        else:
            value = self.until(self.tags.closing)
        if not self.take(self.tags.closing):
            raise _error(f"Unclosed tag at {self.position}")
        self.tokens.append((kind, value))
        self.note(kind, value, start)

    def note(self, kind: str, value: str, start: int) -> None:
        """Apply the effect of a tag on the open sections and the delimiters."""
        if kind in ("#", "^"):
            self.sections.append(value)
        elif kind == "/":
            if not self.sections:
                raise _error(f'Unopened section "{value}" at {start}')
            opened = self.sections.pop()
            if opened != value:
                raise _error(f'Unclosed section "{opened}" at {start}')
        elif kind in ("name", "&"):
            self.has_other = True
        elif kind == "=":
            words = value.split()
            if len(words) != 2:
                raise _error(f"Invalid tags: {value}")
            self.tags = _Tags(*words)
        elif kind == ">":
            self.has_partial = True


def _error(text: str) -> ExpressionError:
    return ExpressionError(text, advice=_ADVICE)


def _joined(tokens: list[Token | None]) -> list[Token]:
    """Merge adjacent text tokens and drop comments."""
    merged: list[Token] = []
    for token in tokens:
        if token is None or token[0] in "!=":
            continue
        if token[0] == "text" and merged and merged[-1][0] == "text":
            merged[-1] = ("text", merged[-1][1] + token[1])
        else:
            merged.append(token)
    return merged


def tokenize(text: str) -> list[Token]:
    """Return the tokens of a template.

    Raises:
        ExpressionError: A tag or section is not closed; says where.
    """
    return _Reader(text).read()
