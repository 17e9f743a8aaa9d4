"""Encodes values for Node-RED's editor as a string and a format, truncating long ones.

An example is ``{"msg": "[1,2]", "format": "array[2]"}``. Nested values that JSON cannot represent
become ``{"__enc__": true, "type": ...}``. Source: Node-RED, ``encodeObject`` in
``util/lib/util.js``.
"""

import datetime
import math
from collections.abc import Mapping
from typing import Any

from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.kinds import BigInt, ErrorValue, ObjectValue
from vgd_kernel.toolkit.js.values import (
    is_number,
    number_text,
    to_iso,
    to_json_text,
    to_text,
    whole,
)
from vgd_kernel.toolkit.net.http import HttpResponse
from vgd_kernel.toolkit.values.serialize import to_jsonable

LENGTH = 1000
"""The limit for string characters and array items, like Node-RED's ``debugMaxLength``."""

_MAX_DEPTH = 200
_CUT = "..."

Ancestors = tuple[tuple[int, str], ...]
"""The ID and key of each object that contains a value, outermost first."""


class Encoded(dict[str, Any]):
    """A result of `encode` from another process, which is not encoded again."""


def encode(value: Any, length: int = LENGTH) -> dict[str, Any]:
    """Encode a value, truncating strings and arrays at ``length``. A BigInt becomes a marker."""
    if isinstance(value, Encoded):
        return dict(value)
    text, name = _encode(value, length)
    return {"msg": text, "format": name}


def _encode(value: Any, length: int) -> tuple[Any, str]:
    if value is None or value is UNDEFINED:
        return "(undefined)", "null" if value is None else "undefined"
    if isinstance(value, bool):
        return "true" if value else "false", "boolean"
    if isinstance(value, str):
        return _cut(value, length), f"string[{_units(value)}]"
    if isinstance(value, BigInt):
        return _mark("bigint", data=str(value)), "bigint"
    if is_number(value):
        return number_text(value), "number"
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value).hex()[:length], f"buffer[{len(value)}]"
    if isinstance(value, datetime.datetime) or (
        isinstance(value, ObjectValue) and value.kind == "date"
    ):
        return to_text(value), "Date"
    if isinstance(value, (BaseException, ErrorValue)):
        return to_json_text(_error(value)), "error"
    if callable(value):
        return "[function]", "function"
    if (
        isinstance(value, ObjectValue)
        and value.kind in ("regexp", "instance")
        and value.name != "Object"
    ):
        return to_text(value), value.name or value.kind
    return to_json_text(_inner(value, length, ())), _format(value)


def _format(value: Any) -> str:
    if isinstance(value, (list, tuple)):
        return f"array[{len(value)}]"
    if isinstance(value, (set, frozenset)):
        return f"set[{len(value)}]"
    if isinstance(value, ObjectValue) and value.kind != "instance":
        size = len(value) if value.is_array else len(value.held)
        return "map" if value.kind == "map" else f"{value.kind}[{size}]"
    return "Object"


def _cut(text: str, length: int) -> str:
    return text if len(text) <= length else text[:length] + _CUT


def _units(text: str) -> int:
    """Return the length of a text as JavaScript counts it: in UTF-16 units."""
    return len(text) if text.isascii() else len(text.encode("utf-16-le", "surrogatepass")) // 2


def _mark(kind: str, **more: Any) -> dict[str, Any]:
    return {"__enc__": True, "type": kind, **more}


def _error(error: BaseException | ErrorValue) -> dict[str, Any]:
    if isinstance(error, ErrorValue):
        return _mark("error", data={**error.summary(), "stack": error.stack or error.text()})
    name = type(error).__name__
    return _mark("error", data={"name": name, "message": str(error), "stack": f"{name}: {error}"})


def _circular_marker(value: Any, ancestors: Ancestors) -> str | None:
    """Return the placeholder for a circular reference, or None if the value is not one."""
    for level, (around, _) in enumerate(ancestors):
        if around == id(value):
            return f"[Circular {'.'.join(['~', *(key for _, key in ancestors[:level])])}]"
    return None


def _inner(value: Any, length: int, ancestors: Ancestors) -> Any:
    """Return a value inside an object or array, in the types that JSON has."""
    if isinstance(value, ObjectValue):
        value = value.for_json()
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, str):
        return _cut(value, length)
    if isinstance(value, BigInt):
        return _mark("bigint", data=str(value))
    if is_number(value):
        if isinstance(value, float) and not math.isfinite(value):
            return _mark("number", data=number_text(value))
        return whole(value)
    if len(ancestors) > _MAX_DEPTH:
        return _mark("internal")
    if (circle := _circular_marker(value, ancestors)) is not None:
        return circle
    if isinstance(value, ErrorValue):
        return _error(value)
    if isinstance(value, ObjectValue) and value.kind != "instance":
        return _object(value, length, ancestors)
    own = id(value)
    if isinstance(value, Mapping):
        items = ((str(key), item) for key, item in value.items())
        return {
            key: _mark("internal")
            if key in ("_req", "_res")
            else _inner(item, length, (*ancestors, (own, key)))
            for key, item in items
        }
    if isinstance(value, (list, tuple)):
        shown = [
            _inner(item, length, (*ancestors, (own, str(index))))
            for index, item in enumerate(value[:length])
        ]
        if len(value) > length:
            return _mark("array", data=shown, length=len(value))
        return shown
    return _other(value, length, ancestors)


def _object(value: ObjectValue, length: int, ancestors: Ancestors) -> dict[str, Any]:
    """Return a Map, a Set, a typed array or a regular expression inside of another value."""
    if value.kind == "regexp":
        return _mark("regexp", data=value.text())
    inside = (*ancestors, (id(value), "data"))
    if value.kind == "map":
        pairs = {to_text(key): _inner(item, length, inside) for key, item in value.held[:length]}
        return _mark("map", data=pairs, length=len(value.held))
    items = list(value.values()) if value.is_array else value.held
    shown = [_inner(item, length, inside) for item in items[:length]]
    return _mark("array" if value.is_array else "set", data=shown, length=len(items))


def _other(value: Any, length: int, ancestors: Ancestors) -> Any:
    if value is UNDEFINED:
        return _mark("undefined")
    if isinstance(value, (bytes, bytearray, memoryview)):
        data = list(bytes(value[:length]))
        return {"type": "Buffer", "data": data, "__enc__": True, "length": len(value)}
    if isinstance(value, datetime.datetime):
        return to_iso(value)
    if isinstance(value, (set, frozenset)):
        shown = [_inner(item, length, ancestors) for item in list(value)[:length]]
        return _mark("set", data=shown, length=len(value))
    if isinstance(value, BaseException):
        return _error(value)
    if isinstance(value, HttpResponse):
        return {"_res": _mark("internal")}
    if callable(value):
        return _mark("function")
    return _inner(to_jsonable(value), length, ancestors)
