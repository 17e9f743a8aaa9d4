"""Encodes values for Node.js as MessagePack; ``scripts/codec.js`` is the counterpart.

Other types use extensions: a simple value is a bare extension (`Atom`), and a compound one is an
array that starts with its `Form`. Both sides number objects and arrays in order of appearance, so
cycles and shared references survive. A value that cannot be copied is sent as a numeric handle,
which is valid until the other side releases it.
"""

import datetime
import itertools
import json
import math
from collections import deque
from collections.abc import Iterable, Mapping
from enum import IntEnum
from typing import Any
from weakref import WeakKeyDictionary

import msgpack

from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.kinds import (
    ArrayValue,
    BigInt,
    ErrorValue,
    FunctionValue,
    Lent,
    ObjectValue,
    SymbolValue,
    subclass_of,
)
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.net.http import HttpRequest
from vgd_kernel.toolkit.values.table_values import native_value

MAX_DEPTH = 200
"""Levels of nesting; Python's stack has room for this walk, Node.js's for many more."""

MAX_BYTES = 256 * 2**20
"""Maximum size of one call; V8's longest string is twice that."""

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
_MILLISECOND = datetime.timedelta(milliseconds=1)
_LEAVES = frozenset({str, int, float, bool, bytes, type(None)})


class Atom(IntEnum):
    """Extensions that encode a complete value: decimal milliseconds, hex digits or UTF-16."""

    UNDEFINED = 1
    DATE = 2
    BIGINT = 3
    UTF16 = 4


class Form(IntEnum):
    """Extensions without data that begin an array, and what follows them there."""

    AGAIN = 16  # number of an object that stood before
    ERROR = 17  # stack or nil, properties
    SET = 18  # items
    MAP = 19  # key, value, key, value, and last its properties, if any
    REGEXP = 20  # source, flags
    TYPED = 21  # name of the class, items
    INSTANCE = 22  # number, class name, text, JSON (back: is a clone), getters…, properties
    LENT = 23  # Node.js's number, typeof, text
    HELD = 24  # Python's number, name of the class, properties or nil
    ARRAY = 25  # length, properties; for an array with holes or named keys
    SUBCLASS = 26  # Node.js's number, class name (not back), the form of its built-in type


_MARKS = {form: msgpack.ExtType(form, b"") for form in Form}


class Codec:
    """Encodes values for one process, and holds the objects that it has handles to.

    Attributes:
        let_go: Handles of Node.js objects that Python no longer references.
    """

    def __init__(self) -> None:
        self.let_go: deque[int] = deque()
        self._held: dict[int, Any] = {}
        self._numbers = itertools.count(1)
        self._lent: WeakKeyDictionary[Lent, int] = WeakKeyDictionary()
        self._packer = msgpack.Packer()
        self._has_forms = False

    def release(self, numbers: Iterable[int]) -> None:
        """Forget objects that Node.js has collected."""
        for number in numbers:
            self._held.pop(number, None)

    def pack(self, value: Any) -> bytes:
        """Return the bytes of a value.

        Raises:
            ThrownError: It is nested too deeply, or too large.
        """
        try:
            data: bytes = self._packer.pack(value) if _is_tree(value, set(), 0) else b""
        except OverflowError, UnicodeEncodeError:
            data = b""
        data = data or self._packer.pack(self._packed(value, {}, 0))
        if len(data) > MAX_BYTES:
            self._packer = msgpack.Packer()  # its buffer never shrinks
            raise _refused(f"is {len(data) >> 20} MB", f"{MAX_BYTES >> 20} MB")
        return data

    def unpack(self, data: bytes | bytearray | memoryview) -> Any:
        self._has_forms = False
        value = msgpack.unpackb(data, ext_hook=self._extension, strict_map_key=False)
        return self._revived(value, []) if self._has_forms else value

    def _packed(self, value: Any, seen: dict[int, tuple[int, Any]], depth: int) -> Any:
        atom = _atom(value)
        if atom is not NotImplemented:
            return atom
        if id(value) in seen:
            return [_MARKS[Form.AGAIN], seen[id(value)][0]]
        if depth > MAX_DEPTH:
            raise _refused("is nested too deeply", f"{MAX_DEPTH} levels")
        seen[id(value)] = len(seen), value  # held, so that its id stays its own
        form, head, parts = self._taken_apart(value)
        body: Any = parts
        if isinstance(parts, Mapping):
            named = {k if type(k) is str else to_text(k): item for k, item in parts.items()}
            body = {_atom(key): self._packed(item, seen, depth + 1) for key, item in named.items()}
        elif parts is not None:
            body = [self._packed(item, seen, depth + 1) for item in parts]
        packed = body if form is None else [_MARKS[form], *map(_atom, head), body]
        if (subclass := subclass_of(value)) is not None and subclass in self._lent:
            return [_MARKS[Form.SUBCLASS], self._lent[subclass], packed]
        return packed

    def _taken_apart(self, value: Any) -> tuple[Form | None, tuple[Any, ...], Any]:
        """Return the form of a value (None: an object or array), its head and its parts."""
        if isinstance(value, ObjectValue):
            return self._object_apart(value)
        if isinstance(value, ErrorValue):
            return Form.ERROR, (value.stack,), value
        if isinstance(value, HttpRequest):
            return Form.HELD, self._hold(value), value
        if isinstance(value, ArrayValue):
            return Form.ARRAY, (len(value),), value.properties()
        if isinstance(value, (dict, list, tuple)):
            return None, (), value
        if isinstance(value, (set, frozenset)):
            return Form.SET, (), value
        if isinstance(value, Lent) and value in self._lent:
            return Form.LENT, (self._lent[value], "", ""), None
        return Form.HELD, self._hold(value), None

    def _object_apart(self, value: ObjectValue) -> tuple[Form | None, tuple[Any, ...], Any]:
        if value.kind == "set":
            return Form.SET, (), value.held
        if value.kind == "map":
            properties = [dict(value)] if len(value) else []
            return Form.MAP, (), itertools.chain(*value.held, properties)
        if value.kind == "regexp":
            return Form.REGEXP, (), value.held
        if value.is_array:
            return Form.TYPED, (value.kind,), list(value.values())
        if value.lent is None or value.lent not in self._lent:  # of an isolate or another process
            return (Form.HELD, self._hold(value), None) if value.is_whole else (None, (), value)
        if value.is_whole:
            return Form.LENT, (self._lent[value.lent], "", ""), None
        return Form.INSTANCE, (self._lent[value.lent], value.name, None, value.is_clone), value

    def _hold(self, value: Any) -> tuple[int, str]:
        number = next(self._numbers)
        self._held[number] = value
        return number, type(value).__name__

    def _extension(self, code: int, data: bytes) -> Any:
        match code:
            case Atom.UNDEFINED:
                return UNDEFINED
            case Atom.DATE if data.startswith(b"["):  # one that Python lacks
                date, (ms, *texts) = ObjectValue("date"), json.loads(data)
                date.held = [float(ms), *texts]
                return date
            case Atom.DATE:
                return _EPOCH + int(data) * _MILLISECOND
            case Atom.BIGINT:
                return BigInt(data, 16)
            case Atom.UTF16:
                return data.decode("utf-16-le", "surrogatepass")
        self._has_forms = True
        return Form(code)

    def _revived(self, value: Any, seen: list[Any]) -> Any:
        if type(value) is dict:
            seen.append(value)
            return self._filled(value, value, seen)
        if type(value) is not list:
            return value
        if value and type(value[0]) is Form:
            return seen[value[1]] if value[0] is Form.AGAIN else self._formed(value, seen)
        seen.append(value)
        if not _LEAVES.issuperset(map(type, value)):
            value[:] = [self._revived(item, seen) for item in value]
        return value

    def _filled(self, target: dict[str, Any], parts: dict[str, Any], seen: list[Any]) -> Any:
        for key, item in parts.items():
            target[key] = self._revived(item, seen)
        return target

    def _formed(self, value: list[Any], seen: list[Any]) -> Any:
        form, *head, parts = value
        if form is Form.SUBCLASS:
            target = self._formed(parts, seen)
            target.subclass = self._borrow(Lent, *head)
            return target
        target = self._shell(form, head, parts)
        seen.append(target)
        if form is Form.ARRAY:
            target.fill(head[0], self._filled({}, parts, seen))
        elif isinstance(parts, dict):
            properties = self._filled({}, parts, seen)
            target.clear()
            target.update(properties)
        elif form in (Form.SET, Form.MAP, Form.REGEXP):
            items = [self._revived(item, seen) for item in parts]
            pairs = zip(items[::2], items[1::2], strict=False)
            target.held = list(map(list, pairs)) if form is Form.MAP else items
            target.update(items[-1] if form is Form.MAP and len(items) % 2 else {})  # properties
        return target

    def _shell(self, form: Form, head: list[Any], parts: Any) -> Any:
        """Create a form's empty object, so that its contents can refer to it."""
        match form:
            case Form.ERROR:
                error = ErrorValue("")
                error.stack = head[0] if head else None  # older journals have none
                return error
            case Form.ARRAY:
                return ArrayValue()
            case Form.TYPED:
                return ObjectValue.array(head[0], parts)
            case Form.HELD:
                return self._held.get(head[0], None if parts is None else {})
            case Form.INSTANCE:
                value = ObjectValue("instance", name=head[1], lent=self._borrow(Lent, head[0], ""))
                value.own_text, value.own_json, *value.getters = head[2:]
                return value
            case Form.LENT if head[1] == "object":
                lent = self._borrow(Lent, head[0], head[2])
                return ObjectValue("instance", name=head[2], lent=lent, is_whole=True)
            case Form.LENT:
                kind = FunctionValue if head[1] == "function" else SymbolValue
                return self._borrow(kind, head[0], head[2])
        return ObjectValue(form.name.lower())

    def _borrow(self, kind: type[Lent], number: int, text: str) -> Lent:
        """Return a proxy for a Node.js object; its ID is negative, unlike an isolate's."""
        let_go = self.let_go
        lent = kind(-number, lambda negative: let_go.append(-negative), text)
        self._lent[lent] = number
        return lent


def _is_tree(value: Any, seen: set[int], depth: int) -> bool:
    """Return whether plain MessagePack can encode a value, as for most messages."""
    kind = type(value)
    if kind is dict:
        items = value.values()
        for key in value:
            if type(key) is not str:
                return False
    elif kind is list or kind is tuple:
        items = value
    else:
        return kind in _LEAVES
    if id(value) in seen or depth > MAX_DEPTH:
        return False
    seen.add(id(value))
    if not _LEAVES.issuperset(map(type, items)):
        for item in items:
            if type(item) not in _LEAVES and not _is_tree(item, seen, depth + 1):
                return False
    return True


def _atom(value: Any) -> Any:
    """Return the encoding of a scalar value; NotImplemented for a compound one."""
    if isinstance(value, str):
        try:
            value.encode()
        except UnicodeEncodeError:
            return msgpack.ExtType(Atom.UTF16, value.encode("utf-16-le", "surrogatepass"))
        return value
    if isinstance(value, BigInt):
        return msgpack.ExtType(Atom.BIGINT, b"%x" % value)
    if isinstance(value, int):
        if -(2**63) <= value < 2**64:
            return value
        return float(value) if value.bit_length() < 1024 else math.inf * (1 if value > 0 else -1)
    if value is None or isinstance(value, (float, bytes, bytearray, memoryview)):
        return value
    if value is UNDEFINED:
        return msgpack.ExtType(Atom.UNDEFINED, b"")
    if isinstance(value, ObjectValue) and value.kind == "date":
        return msgpack.ExtType(Atom.DATE, to_text(value.held[0]).encode())
    if isinstance(value, (dict, list)):
        return NotImplemented
    if (own := native_value(value)) is not value:
        return _atom(own)
    if isinstance(value, datetime.datetime):
        aware = value if value.tzinfo else value.astimezone()
        return msgpack.ExtType(Atom.DATE, b"%d" % ((aware - _EPOCH) // _MILLISECOND))
    return NotImplemented


def _refused(seen: str, limit: str) -> ThrownError:
    return ThrownError(
        f"A value for Node.js {seen}, and the limit is {limit}. Send it in chunks",
        kind="RangeError",
    )
