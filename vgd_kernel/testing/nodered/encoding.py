"""Encodes values and run events in the JSON format of the conformance records.

Buffer ``{"$t": "buffer", "hex"}``, Date ``{"$t": "date", "v"}``, NaN and infinities
``{"$t": "number", "v"}``, requests ``{"$t": "req"}``; generated ids ``{"$id"}``.
"""

from __future__ import annotations

import datetime
import math
import re
from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.nodered.admin.encoding import encode as encode_value
from vgd_kernel.model.js.kinds import BigInt, ErrorValue, Lent, ObjectValue
from vgd_kernel.model.js.values import in_order, number_text, to_iso, to_text, type_name
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.telemetry.events import DebugMessage, LogRecord, StatusChanged

_ID_PARENTS = frozenset({"parts", "_session", "_linkSource"})
_OPEN = frozenset({"req", "res"})


def encode(value: Any, path: tuple[Any, ...] = ()) -> Any:
    """Return a value as a record holds it.

    Args:
        value: A message, or a part of one.
        path: Keys that led to the value; empty for a message itself.
    """
    if value is None or isinstance(value, (bool, str)):
        return value
    if isinstance(value, BigInt):
        return {"$t": "bigint", "v": str(value)}
    if isinstance(value, (int, float)):
        if isinstance(value, float) and not math.isfinite(value):
            name = "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
            return {"$t": "number", "v": name}
        text = number_text(value)
        return int(text) if text.lstrip("-").isdecimal() else value
    if value is UNDEFINED:
        return {"$t": "undefined"}
    if isinstance(value, (bytes, bytearray)):
        return {"$t": "buffer", "hex": bytes(value).hex()}
    if isinstance(value, datetime.datetime):
        return {"$t": "date", "v": to_iso(value)}
    if isinstance(value, ErrorValue):
        return {"$t": "error", **value.summary()}
    if isinstance(value, BaseException):
        return {"$t": "error", "name": type(value).__name__, "message": str(value)}
    if isinstance(value, (list, tuple)):
        return [
            None if item is UNDEFINED else encode(item, (*path, index))
            for index, item in enumerate(value)
        ]
    if isinstance(value, ObjectValue) and value.is_array:
        return {"$t": value.kind, "v": [encode(item, path) for item in value.values()]}
    if isinstance(value, ObjectValue) and value.kind in ("map", "set"):
        return {"$t": value.kind, "v": [encode(item, path) for item in value.held]}
    if isinstance(value, Lent):
        return {"$t": type_name(value)}
    if isinstance(value, Mapping):
        return _encode_object(value, path)
    if isinstance(value, re.Pattern):
        return {}  # an object without keys
    return {"$t": type(value).__name__}


def _encode_object(value: Mapping[str, Any], path: tuple[Any, ...]) -> dict[str, Any]:
    parents = [str(key) for key in path if not isinstance(key, int)]
    encoded: dict[str, Any] = {}
    for key, item in value.items():
        if item is UNDEFINED or key == "stack" or (not path and key == "_event"):
            continue
        is_id = key == "_msgid" or (key == "id" and parents[-1:] and parents[-1] in _ID_PARENTS)
        if not path and key in _OPEN:
            encoded[key] = {"$t": key}
        elif is_id and isinstance(item, str):
            encoded[key] = {"$id": item}
        else:
            encoded[key] = encode(item, (*path, key))
    return encoded


def decode(value: Any) -> Any:
    """Decode a value from a case file."""
    if isinstance(value, list):
        return [decode(item) for item in value]
    if not isinstance(value, dict):
        return value
    match value.get("$t"):
        case "undefined":
            return UNDEFINED
        case "buffer":
            return bytes.fromhex(value["hex"])
        case "number":
            return float(value["v"].replace("Infinity", "inf"))
        case "date":
            return datetime.datetime.fromisoformat(value["v"])
        case "error":
            return ErrorValue(value.get("message", ""))
    return {key: decode(item) for key, item in in_order(value).items()}


_UNSTEADY = frozenset({"_session", "ip", "port"})
"""Details of a status that differ from run to run; the recorder of the cases drops them too."""


def status_record(event: StatusChanged) -> dict[str, Any]:
    """Return a status in Node-RED's event format, without unset fields."""
    status = {"fill": event.fill, "shape": event.shape, "text": event.text}
    shown = {key: value for key, value in status.items() if value}
    details = {key: value for key, value in event.details.items() if key not in _UNSTEADY}
    return {"id": event.node, "status": {**shown, **encode(details, ("status",))}}


def log_record(event: LogRecord) -> dict[str, Any]:
    """Return a line of the log."""
    return {"level": event.level, "id": event.node, "msg": event.text}


def debug_record(event: DebugMessage, entry: Mapping[str, Any], path: str) -> dict[str, Any]:
    """Return a debug panel entry. ``path`` has the IDs of the enclosing tab and instances."""
    record: dict[str, Any] = {"id": event.node, "path": path, **encode_value(event.value)}
    if "name" in entry:
        record["name"] = event.name
    if "topic" in event.msg:
        record["topic"] = encode(event.msg["topic"], ("topic",))
    if entry.get("targetType") == "jsonata":
        if not entry.get("complete"):
            record["property"] = None
    elif to_text(entry.get("complete")) != "true":
        record["property"] = event.property
    return record
