"""Lossless encoding of context values as MessagePack with extension types.

Supported are None, booleans, integers of any size, floats (including NaN and infinities), strings
(including lone surrogates), bytes, dates and times, UNDEFINED, and lists, tuples, sets and dicts of
these, with any such key. Sockets, tables and cyclic values are not. Decoding never runs code.
"""

import datetime
import gc
from collections.abc import Callable, Iterable
from functools import reduce
from typing import Any

from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.kinds import (
    ArrayValue,
    BigInt,
    ErrorValue,
    Lent,
    ObjectValue,
    subclass_of,
)
from vgd_kernel.toolkit.values.table_values import native_value

Encode = Callable[[Any], bytes]
Decode = Callable[[bytes], Any]

_INTEGER, _TUPLE, _SET, _FROZEN_SET, _DATETIME, _DATE, _TIME, _DELTA, _UNDEFINED, _TEXT = range(10)
_JAVASCRIPT = 32
"""Codes of the extensions: part of what is stored, never to be changed."""

_TYPED = (ArrayValue, ErrorValue, ObjectValue)


class _UnsupportedError(ValueError):
    """A value has an unsupported type; unlike MessagePack's errors, this one says which."""


def encode(value: Any, default: Callable[[Any], Any] | None = None) -> bytes:
    """Encode a value; ``default`` replaces `extend`.

    Raises:
        ValueError: The value has an unsupported type or contains itself.
    """
    import msgpack

    try:
        packed: bytes = msgpack.packb(
            value, default=default or extend, strict_types=True, unicode_errors="strict"
        )
    except UnicodeEncodeError:
        return _encode_surrogates(value, default)
    except (TypeError, OverflowError, _UnsupportedError) as error:
        raise _UnsupportedError(str(error)) from None
    except ValueError, RecursionError:
        raise ValueError("it is nested too deeply or contains itself") from None
    return packed


def encode_typed(value: Any) -> bytes:
    """Like `encode`, but a JavaScript value keeps its type, or else is rejected."""
    return encode(value, extend_javascript)


def encode_context(value: Any) -> bytes:
    """Like `encode_typed`, but an object at several places is decoded as one object."""
    import msgpack

    data = encode_typed(value)
    if not _has_repeats(value):
        return data
    return encode(msgpack.ExtType(_JAVASCRIPT, encode(["shared", data, _repeats(value)])))


def _has_repeats(value: Any) -> bool:
    """Return whether a dict or list occurs twice; this costs a fraction of `_repeats`."""
    seen, count, level = set[int](), 0, [value]
    while count == len(seen) and (level := [p for p in level if isinstance(p, (dict, list))]):
        seen.update(map(id, level))
        count, level = count + len(level), gc.get_referents(*level)
    return count > len(seen)


def _repeats(value: Any) -> list[list[list[Any]]]:
    """Return the path of each repeated object, with the path of its first occurrence."""
    first, repeats = dict[int, list[Any]](), []
    places: list[tuple[list[Any], Any]] = [([], value)]
    for path, part in places:
        if first.setdefault(id(part), path) is not path:
            repeats.append([path, first[id(part)]])
            continue
        for key, item in part.items() if isinstance(part, dict) else enumerate(part):
            if isinstance(item, (dict, list)) and type(key) in (str, int):
                places.append(([*path, key], item))
        if isinstance(part, ObjectValue) and part.held:
            places.append(([*path, None], part.held))
    return repeats


def _part(value: Any, key: Any) -> Any:
    return value.held if key is None else value[key]


def extend_javascript(value: Any, nested: Callable[[Any], bytes] = encode_typed) -> Any:
    """Like `extend`, but a JavaScript value keeps its type."""
    import msgpack

    parts: list[Any]
    is_instance = isinstance(value, ObjectValue) and value.kind == "instance"
    if is_instance or subclass_of(value):
        name = value.name if is_instance else subclass_of(value)
        raise TypeError(f"an object with a class or prototype ({name}) cannot be restored")
    if isinstance(value, ObjectValue):
        parts = [value.kind, value.held, dict(value)]
    elif isinstance(value, ArrayValue):
        parts = ["array", len(value), value.properties()]
    elif isinstance(value, ErrorValue):
        parts = ["error", dict(value) | ({"[stack]": value.stack} if value.stack else {})]
    else:
        return extend(value, nested)
    return msgpack.ExtType(_JAVASCRIPT, nested(parts))


def _javascript(data: bytes, decode: Decode) -> Any:
    value: Any
    match decode(data):
        case ["bigint", number]:
            return BigInt(number)
        case ["shared", tree, repeats]:
            value = decode(tree)
            for (*path, key), first in repeats:
                reduce(_part, path, value)[key] = reduce(_part, first, value)
        case ["array", length, properties]:
            value = ArrayValue()
            value.fill(length, properties)
        case ["error", properties]:
            value = ErrorValue("")
            value.stack = properties.pop("[stack]", None)
            value.update(properties)
        case [kind, held, properties]:
            value = ObjectValue(kind)
            value.held = held
            value.update(properties)
        case _:
            raise ValueError("invalid stored value: unknown JavaScript type")
    return value


def decode(data: bytes) -> Any:
    """Return the value of bytes.

    Raises:
        ValueError: `encode` did not write them.
    """
    import msgpack

    try:
        return msgpack.unpackb(data, ext_hook=restore, strict_map_key=False)
    except (msgpack.UnpackException, TypeError, OverflowError, RecursionError) as error:
        raise ValueError(f"invalid stored value: {error}") from None


def extend(value: Any, encode: Encode = encode) -> Any:
    """Return the MessagePack extension for a value, using ``encode`` for its contents.

    Raises:
        TypeError: The type is not supported.
    """
    import msgpack

    if value is UNDEFINED:
        return msgpack.ExtType(_UNDEFINED, b"")
    if isinstance(value, Lent):
        raise TypeError("a JavaScript function or symbol does not outlive its process")
    code, write = _WRITERS.get(type(value), (-1, None))
    if write is not None:
        return msgpack.ExtType(code, write(value, encode))
    if isinstance(value, (bytearray, memoryview)):
        return bytes(value)
    if (own := native_value(value, zone=None)) is not value:
        return extend(own, encode) if type(own) in _WRITERS else own
    kind = type(value)
    plain = next((base for base in _BASES if issubclass(kind, base)), None)
    if plain is None:
        raise TypeError(f"a {kind.__module__}.{kind.__qualname__} cannot be stored")
    return plain(value)


def _integer(value: int, encode: Encode) -> bytes:
    """A redundant byte marks a BigInt."""
    size = value.bit_length() // 8 + 1 + isinstance(value, BigInt)
    return value.to_bytes(size, "big", signed=True)


def _read_integer(data: bytes, decode: Decode) -> int:
    value = int.from_bytes(data, "big", signed=True)
    return BigInt(value) if len(data) > value.bit_length() // 8 + 1 else value


def _items(value: Iterable[Any], encode: Encode) -> bytes:
    return encode(list(value))


def _iso(value: datetime.date | datetime.time, encode: Encode) -> bytes:
    return value.isoformat().encode()


def _delta(value: datetime.timedelta, encode: Encode) -> bytes:
    return encode([value.days, value.seconds, value.microseconds])


_BASES: tuple[type[Any], ...] = (str, int, float, dict, list, bytes)
"""Base types that subclasses, such as NumPy floats and enumerations, are stored as."""

_WRITERS: dict[type, tuple[int, Callable[[Any, Encode], bytes]]] = {
    int: (_INTEGER, _integer),
    BigInt: (_INTEGER, _integer),
    tuple: (_TUPLE, _items),
    set: (_SET, _items),
    frozenset: (_FROZEN_SET, _items),
    datetime.datetime: (_DATETIME, _iso),
    datetime.date: (_DATE, _iso),
    datetime.time: (_TIME, _iso),
    datetime.timedelta: (_DELTA, _delta),
}

_READERS: dict[int, Callable[[bytes, Decode], Any]] = {
    _INTEGER: _read_integer,
    _TUPLE: lambda data, decode: tuple(decode(data)),
    _SET: lambda data, decode: set(decode(data)),
    _FROZEN_SET: lambda data, decode: frozenset(decode(data)),
    _DATETIME: lambda data, decode: datetime.datetime.fromisoformat(data.decode()),
    _DATE: lambda data, decode: datetime.date.fromisoformat(data.decode()),
    _TIME: lambda data, decode: datetime.time.fromisoformat(data.decode()),
    _DELTA: lambda data, decode: datetime.timedelta(*decode(data)),
    _UNDEFINED: lambda data, decode: UNDEFINED,
    _TEXT: lambda data, decode: data.decode("utf-8", "surrogatepass"),
    _JAVASCRIPT: _javascript,
}


def restore(code: int, data: bytes, decode: Decode = decode) -> Any:
    """Decode an extension that `extend` wrote, using ``decode`` for its contents.

    Raises:
        ValueError: The code is unknown.
    """
    read = _READERS.get(code)
    if read is None:
        raise ValueError(f"invalid stored value: unknown kind {code}")
    return read(data, decode)


def _encode_surrogates(value: Any, default: Callable[[Any], Any] | None) -> bytes:
    typed = _TYPED if default is extend_javascript else ()
    try:
        return encode(escape_surrogates(value, typed), default)
    except RecursionError:
        raise ValueError("it is nested too deeply or contains itself") from None


def escape_surrogates(value: Any, skipped: tuple[type, ...] = ()) -> Any:
    """Return a value with strings that contain lone surrogates replaced by extensions."""
    import msgpack

    if isinstance(value, str):
        try:
            value.encode()
        except UnicodeEncodeError:
            return msgpack.ExtType(_TEXT, value.encode("utf-8", "surrogatepass"))
        return value
    if isinstance(value, skipped):  # encoded separately
        return value
    if isinstance(value, dict):
        return {
            escape_surrogates(key): escape_surrogates(item, skipped) for key, item in value.items()
        }
    if isinstance(value, list):
        return [escape_surrogates(item, skipped) for item in value]
    return value
