"""Parses, reads and writes Node-RED's property paths, such as ``a.b[0]["c d"]``.

A path is a name followed by ``.name``, ``[0]``, ``["name"]`` or ``[msg.other.path]``, which reads
its key from the message on each use. A parsed path is a tuple of strings, integers and references.
`getter` and `setter` parse once and return closures for the hot path.

Reading follows JavaScript: lists and strings have a ``length`` and accept indices, and a dict
converts an integer key to a string. A missing value is ``UNDEFINED``. Source: Node-RED,
``getObjectProperty`` and ``setObjectProperty``.
"""

import logging
import re
from collections.abc import Callable, Iterable, Mapping, MutableMapping
from functools import lru_cache
from math import isfinite
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.kinds import ArrayValue, ObjectValue
from vgd_kernel.toolkit.js.text import code_units
from vgd_kernel.toolkit.js.values import number_text, to_number, to_text

logger = logging.getLogger("vgd_kernel.model.values.paths")  # users configure it by this name

_DIGITS = re.compile(r"[0-9]+\Z")

ADVICE = 'expected a path such as payload.items[0]["a name"]. Fix the path.'

_AFTER_DOT = re.compile(r"[a-zA-Z0-9$_]")
_AFTER_BRACKET = re.compile(r"[\"'0-9]")
_INDEX = re.compile(r"[0-9]+\Z")
_NESTED = re.compile(r"msg[.\[]")


class MissingReferenceError(ThrownError):
    """A path takes a key from a property that the message does not have."""


@dataclass(frozen=True, slots=True)
class Reference:
    """A key that is read from the message: ``[msg.topic]``.

    Attributes:
        keys: The path to the key in the message.
        position: Its offset in the path, for error messages.
    """

    keys: tuple[str | int | Reference, ...]
    position: int

    def error(self) -> ThrownError:
        """Return the error for a key that the message does not have."""
        text = f"Invalid expression started at position {self.position}"
        return MissingReferenceError(text, code="INVALID_EXPR", advice=ADVICE)


Key = str | int | Reference
"""One step of a path."""

Path = tuple[Key, ...]


def _error(text: str) -> ThrownError:
    return ThrownError(f"Invalid property expression: {text}", code="INVALID_EXPR", advice=ADVICE)


def _unexpected(seen: str, position: int) -> ThrownError:
    return _error(f"unexpected {seen} at position {position}")


def _array_expression(position: int) -> ThrownError:
    return _error(f"unexpected array expression at position {position}")


class _Parser:
    """Parses a path like Node-RED's ``normalisePropertyExpression``, with its error messages.

    That is more lenient than Node-RED's editor: ``a[0]b`` is ``a``, ``0``, ``b``. Flows see the
    messages in ``msg.error.message``. ``start`` is the offset of the current key.
    """

    def __init__(self, text: str) -> None:
        self.text = text
        self.keys: list[Key] = []
        self.position = self.start = 0
        self.in_brackets = False

    def parse(self) -> Path:
        if not self.text:
            raise _error("zero-length")
        while self.position < len(self.text):
            character = self.text[self.position]
            if character in "'\"":
                self._quoted(character)
            elif character == ".":
                self._dot()
            elif character == "[":
                self._open()
            elif character == "]":
                self._close()
            elif character == " ":
                raise _unexpected("' '", self.position)
            self.position += 1
        if self.in_brackets:
            raise _error("unterminated expression")
        if self.start < len(self.text):
            self.keys.append(self.text[self.start :])
        return tuple(self.keys)

    def _following(self) -> str:
        return self.text[self.position + 1 : self.position + 2]

    def _require_following(self) -> None:
        if not self._following():
            raise _error("unterminated expression")

    def _quoted(self, quote: str) -> None:
        if self.position != self.start:
            raise _unexpected(quote, self.position)
        start = self.position + 1
        end = self.text.find(quote, start)
        if end < 0:
            raise _error("unterminated expression")
        if end == start:
            raise _error(f"zero-length string at position {start}")
        self.keys.append(self.text[start:end])
        self.position = end
        following = self._following()
        if self.in_brackets and following != "]":
            raise _array_expression(start)
        if not self.in_brackets and following and following not in "[.":
            raise _error(f"unexpected {following} expression at position {end + 1}")
        self.start = end + 1

    def _dot(self) -> None:
        if self.position == 0:
            raise _unexpected(".", 0)
        if self.start != self.position:
            name = self.text[self.start : self.position]
            self.keys.append(int(name) if _INDEX.match(name) else name)
        self._require_following()
        if not _AFTER_DOT.match(self._following()):
            raise _unexpected(self._following(), self.position + 1)
        self.start = self.position + 1

    def _open(self) -> None:
        if self.position == 0:
            raise _unexpected("[", 0)
        if self.start != self.position:
            self.keys.append(self.text[self.start : self.position])
        self._require_following()
        if _NESTED.match(self.text, self.position + 1):
            self._reference()
            return
        if not _AFTER_BRACKET.match(self._following()):
            raise _unexpected(self._following(), self.position + 1)
        self.start = self.position + 1
        self.in_brackets = True

    def _reference(self) -> None:
        begin, depth = self.position + 1, 1
        for index in range(begin, len(self.text)):
            depth += {"[": 1, "]": -1}.get(self.text[index], 0)
            if depth == 0:
                inner = self.text[begin:index].removeprefix("msg.")
                try:
                    self.keys.append(Reference(parse_path(inner), begin))
                except ThrownError:
                    raise Reference((), begin).error() from None
                self.in_brackets = False
                self.position, self.start = index, index + 1
                return
        raise _error(f"unmatched '[' at position {self.position}")

    def _close(self) -> None:
        if not self.in_brackets:
            raise _unexpected("]", self.position)
        if self.start != self.position:
            number = self.text[self.start : self.position]
            if not _INDEX.match(number):
                raise _array_expression(self.start)
            self.keys.append(int(number))
        self.start = self.position + 1
        self.in_brackets = False


def parse_path(text: str) -> Path:
    """Return a path as its keys.

    Raises:
        ThrownError: With Node-RED's text; names the position.
    """
    return _Parser(text).parse()


def parse(text: str) -> Path:
    """Return a path as its keys.

    >>> parse('a["b c"][0].d')
    ('a', 'b c', 0, 'd')
    >>> parse("a[msg.topic]")
    ('a', Reference(keys=('topic',), position=2))

    Raises:
        ThrownError: With Node-RED's text; names the position.
    """
    return parse_path(text)


def parse_message_path(text: str) -> Path:
    """Return a path into a message: as `parse`, but a leading ``msg.`` is dropped.

    Raises:
        ThrownError: As `parse`.
    """
    return parse(text.removeprefix("msg."))


def child_path(path: str, key: Any) -> str | None:
    """Return the path of an object's entry; None if no path names exactly that key.

    >>> child_path("a", "b.c"), child_path("a", "length")
    ('a["b.c"]', None)
    """
    if type(key) is not str or key in ("", "length", "size") or '"' in key:
        return None
    return f'{path}["{key}"]'


def _parsed(path: str | Path) -> Path:
    return parse(path) if isinstance(path, str) else path


def read(value: Any, key: Any) -> Any:
    """Return ``value[key]`` by JavaScript's rules, or UNDEFINED."""
    if type(value) is dict or isinstance(value, Mapping):
        item = value.get(key, UNDEFINED)
        if item is UNDEFINED and type(value) is ObjectValue and type(key) is str:
            return value.inherited(key)
        return value.get(str(key), UNDEFINED) if item is UNDEFINED and type(key) is int else item
    if isinstance(value, (list, str, bytes, tuple, bytearray)):
        value = code_units(value) if isinstance(value, str) else value
        if key == "length":
            return len(value)
        if type(value) is ArrayValue and key in value.named:
            return value.named[key]
        if type(key) is int:
            index = key
        elif _is_index(key):
            index = int(key)
        else:
            return UNDEFINED
        return value[index] if 0 <= index < len(value) else UNDEFINED
    return UNDEFINED


def _is_index(key: Any) -> bool:
    if isinstance(key, str):
        return bool(_DIGITS.match(key))
    return type(key) is int and key >= 0


def resolve(root: Any, key: Key) -> str | int:
    """Return a path's key, reading it from the message if it is a reference.

    Raises:
        ThrownError: The message has no such property.
    """
    if not isinstance(key, Reference):
        return key
    try:
        value = get(root, key.keys, strict=True)
    except ThrownError:
        value = UNDEFINED
    if value is UNDEFINED:
        raise key.error()
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        return int(value) if value == value // 1 else number_text(value)
    return to_text(value)


def get(obj: Any, path: str | Path, *, strict: bool = False) -> Any:
    """Return the value at a path, or UNDEFINED.

    Args:
        obj: The root, usually a message.
        path: Text or parsed path.
        strict: Raise when a parent is missing, as Node-RED's typed input ``msg`` does.

    Raises:
        ThrownError: Bad text, an undefined ``[msg.…]`` key, or (strict) a missing parent.
    """
    return _walk(obj, _keys(obj, path), strict=strict)


def _walk(value: Any, keys: Iterable[Any], *, strict: bool) -> Any:
    for key in keys:
        if strict and (value is UNDEFINED or value is None):
            kind = "null" if value is None else "undefined"
            text = f"Cannot read properties of {kind} (reading '{key}')"
            raise ThrownError(text, kind="TypeError")
        value = read(value, key)
    return value


def _keys(obj: Any, path: str | Path) -> list[str | int]:
    return [resolve(obj, key) for key in _parsed(path)]


def set(obj: Any, path: str | Path, value: Any) -> bool:
    """Set the value at a path. Missing parents are created, as lists if the next key is a number.

    Args:
        obj: The root, usually a message.
        path: A string or a parsed path.
        value: The new value. UNDEFINED deletes the property.

    Returns:
        False if a parent exists but cannot have properties (a string, a number, null).

    Raises:
        ThrownError: The path is invalid, or a ``[msg.…]`` key is undefined.
    """
    if value is UNDEFINED:
        return delete(obj, path)
    root, keys = obj, _keys(obj, path)
    for index, key in enumerate(keys[:-1]):
        child = _own(obj, key)
        if child is UNDEFINED and isinstance(obj, Mapping) and key in obj:
            return False  # undefined, but there
        if child is UNDEFINED:
            child = {} if isinstance(keys[index + 1], str) else []
            _write(obj, key, child)
        elif not holds_properties(child):
            return False
        elif not isinstance(child, (Mapping, ArrayValue)) and _is_name(keys[index + 1]):
            _warn_of_name(str(key), is_array=type(child) is list)
            if type(child) is list:
                _write(obj, key, child := ArrayValue(child))
        obj = child
    if isinstance(obj, bytes) and _is_index(keys[-1]):
        return set(root, tuple(keys[:-1]), _with_byte(obj, int(keys[-1]), value))
    _write(obj, keys[-1], value)
    return True


def _is_name(key: Any) -> bool:
    return isinstance(key, str) and key != "length" and not _is_index(key)


@lru_cache(256)
def _warn_of_name(parent: str, *, is_array: bool) -> None:
    """Warn once that a Python value cannot take a named property in place."""
    if is_array:
        text = "the array %r. Unlike in Node-RED, other references to that array do not get it"
    else:
        text = "%r, which is a buffer, a date or a similar value. Unlike in Node-RED, it is lost"
    logger.warning(f"A named property was set on {text}. Use an object instead.", parent)  # noqa: G004


def _with_byte(data: bytes, index: int, value: Any) -> bytes:
    """Return a buffer with one byte replaced. An index past the end is ignored."""
    number = to_number(value)
    byte = int(number) & 255 if isfinite(number) else 0
    return data[:index] + bytes((byte,)) + data[index + 1 :] if index < len(data) else data


def _own(value: Any, key: str | int) -> Any:
    """Return an own property of an object, such as the length of a list."""
    return read(value, key) if not isinstance(value, str) else UNDEFINED


def holds_properties(value: Any) -> bool:
    """Return whether a value is a JavaScript object, which can have any property."""
    return value is not None and not isinstance(value, (bool, int, float, str))


def _write(obj: Any, key: str | int, value: Any) -> None:
    """Set ``obj[key]``. Keys that only a JavaScript object could hold are ignored."""
    if isinstance(obj, MutableMapping):
        obj[str(key) if type(key) is int else key] = value
    elif isinstance(obj, list) and _is_index(key):
        index = int(key)
        if index >= len(obj):
            obj.extend([None] * (index + 1 - len(obj)))
        obj[index] = value
    elif isinstance(obj, list) and key == "length":
        if not 0 <= (length := to_number(value)) < 2**24 or length % 1:
            raise ThrownError("Invalid array length", kind="RangeError")
        obj[int(length) :] = [None] * (int(length) - len(obj))
    elif isinstance(obj, ArrayValue):
        obj.named[str(key)] = value


def delete(obj: Any, path: str | Path) -> bool:
    """Delete the value at a path. Deleting a list item shifts the following ones.

    Returns:
        False when a parent is not there.

    Raises:
        ThrownError: Bad text or an undefined ``[msg.…]`` key.
    """
    keys = _keys(obj, path)
    for key in keys[:-1]:
        obj = read(obj, key)
        if obj is UNDEFINED or not holds_properties(obj):
            return False
    last = keys[-1]
    if isinstance(obj, MutableMapping):
        obj.pop(str(last) if type(last) is int else last, None)
    elif isinstance(obj, list) and type(last) is int:
        obj[last : last + 1 or None] = []
    elif isinstance(obj, list) and _is_index(last) and int(last) < len(obj):
        obj[int(last)] = None
    elif isinstance(obj, ArrayValue):
        obj.named.pop(str(last), None)
    return True


def getter(path: str | Path, *, strict: bool = False) -> Callable[[Any], Any]:
    """Return a closure ``(message) -> value`` for a path; see `get`.

    Raises:
        ThrownError: Bad text.
    """
    parsed = _parsed(path)
    if len(parsed) == 1 and isinstance(parsed[0], str):
        return _named(parsed[0])
    if any(isinstance(key, Reference) for key in parsed):
        return lambda msg: get(msg, parsed, strict=strict)

    def walk(msg: Any) -> Any:
        value = msg
        for key in parsed:
            if type(value) is dict and type(key) is str:
                value = value.get(key, UNDEFINED)
            else:
                return _walk(msg, parsed, strict=strict)
        return value

    return walk


@lru_cache(4096)
def _named(name: str) -> Callable[[Any], Any]:
    """Return the getter of a top-level property, which all callers share."""
    return lambda msg: msg.get(name, UNDEFINED)


def setter(path: str | Path) -> Callable[[Any, Any], bool]:
    """Return a closure ``(message, value) -> set or not`` for a path; see `set`.

    Raises:
        ThrownError: Bad text.
    """
    parsed = _parsed(path)
    if len(parsed) == 1 and isinstance(parsed[0], str):
        name = parsed[0]

        def assign(msg: Any, value: Any) -> bool:
            if value is UNDEFINED:
                msg.pop(name, None)
            else:
                msg[name] = value
            return True

        return assign
    *parents, last = parsed

    def put(msg: Any, value: Any) -> bool:
        obj = msg
        for key in parents:
            obj = obj.get(key) if type(obj) is dict else None
        if type(obj) is not dict or type(last) is not str or value is UNDEFINED:
            return set(msg, parsed, value)
        obj[last] = value
        return True

    return put
