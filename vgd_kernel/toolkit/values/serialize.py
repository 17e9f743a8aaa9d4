"""Converts message values to JSON for the CLI, REST, the canvas and files, with secrets redacted.

The forms are Node-RED's: a Buffer is ``{"type": "Buffer", "data": [...]}``, a date is its ISO
string, and undefined is omitted. NaN and infinities are null, as in `JSON.stringify`, or on request
``{"$vgd": "number", "text": "NaN"}`` (`Numbers`), so that the canvas can distinguish them. A
Decimal is a number, or a string if a float would change its digits. A UUID or a path is a string, a
timedelta is in seconds, and an open request is ``{"type": "request"}``. A DataFrame is ``{"type":
"DataFrame", "columns": [...], "data": [[...]], "rows": N}``, up to `MAX_ROWS` rows.
"""

import datetime
import json
import math
from decimal import Decimal
from pathlib import Path
from typing import Any, Literal
from uuid import UUID

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.kinds import FunctionValue, Lent, ObjectValue
from vgd_kernel.toolkit.security.redaction import redact, spared

MARK = "$vgd"
"""The key that marks a value without a JSON form. `preview` uses it for more kinds."""

Numbers = Literal["null", "marked", "kept"]
"""The form of NaN and infinities: null, an object with `MARK`, or unchanged."""

Strictness = bool | Literal["python"]
"""Whether a value without a JSON form is an error; with ``python``, only a Python object is."""

_ODD = {"NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}

MAX_ROWS = 200
"""Rows of a DataFrame that are written out; the whole table stays in the process."""

MAX_DEPTH = 100
"""Nesting that is followed; deeper (or cyclic) values are an error."""


def to_jsonable(value: Any, *, strict: Strictness = False, numbers: Numbers = "null") -> Any:
    """Return ``value`` in the types that JSON has.

    Args:
        value: Anything that a message can carry.
        strict: Raise for what has no JSON form instead of writing ``{"type": NAME, "repr": TEXT}``.
        numbers: What becomes of NaN and infinities.

    Raises:
        MessageError: With ``strict``, names the path and the type that cannot be serialised.
    """
    return _convert(value, "msg", (), strict=strict, numbers=numbers)


def to_unredacted(value: Any, *, strict: bool = False) -> tuple[Any, list[str]]:
    """Return `to_jsonable` with secrets left in, and those secrets."""
    token = spared.set(secrets := list[str]())
    try:
        return to_jsonable(value, strict=strict), list(dict.fromkeys(secrets))
    finally:
        spared.reset(token)


def to_line(value: Any) -> str:
    """Format a value as one line of JSON for display, keeping NaN and infinities.

    >>> to_line({"a": float("nan"), "b": [None, float("-inf")]})
    '{"a": NaN, "b": [null, -Infinity]}'
    """
    return json.dumps(to_jsonable(value, numbers="kept"), ensure_ascii=False)


def number_name(value: float) -> str:
    """Return the name of NaN or an infinity."""
    if math.isnan(value):
        return "NaN"
    return "Infinity" if value > 0 else "-Infinity"


def from_jsonable(value: Any) -> Any:
    """Restore the bytes and marked numbers in a JSON value.

    >>> from_jsonable({"payload": {"type": "Buffer", "data": [104, 105]}})
    {'payload': b'hi'}
    """
    if isinstance(value, list):
        return [from_jsonable(item) for item in value]
    if not isinstance(value, dict):
        return value
    data = value.get("data")
    if value.get("type") == "Buffer" and len(value) == 2 and isinstance(data, list):
        return bytes(data)
    if _is_marked_number(value):
        return _ODD[value["text"]]
    return {key: from_jsonable(item) for key, item in value.items()}


def with_null_numbers(data: Any) -> Any:
    """Return JSON data with null in place of each marked number.

    >>> with_null_numbers({"celsius": [1.5, {"$vgd": "number", "text": "NaN"}]})
    {'celsius': [1.5, None]}
    """
    if isinstance(data, list):
        return [with_null_numbers(item) for item in data]
    if not isinstance(data, dict):
        return data
    if _is_marked_number(data):
        return None
    return {key: with_null_numbers(item) for key, item in data.items()}


def key_text(key: Any, *taken: dict[Any, Any]) -> str:
    """Convert a dict key to a string, and append its type if that string is already a key."""
    name = str(key)
    while any(name in keys for keys in taken):
        name += f" ({type(key).__name__})"
    return name


def _is_marked_number(data: dict[str, Any]) -> bool:
    return data.get(MARK) == "number" and len(data) == 2 and str(data.get("text")) in _ODD


def _convert(
    value: Any, path: str, around: tuple[int, ...], *, strict: Strictness, numbers: Numbers
) -> Any:
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, str):
        return redact(value)
    if isinstance(value, int):
        return int(value)
    if isinstance(value, float):
        if math.isfinite(value) or numbers == "kept":
            return float(value)
        return {MARK: "number", "text": number_name(value)} if numbers == "marked" else None
    if len(around) > MAX_DEPTH or id(value) in around:
        if strict:
            text = f"{path} is nested deeper than {MAX_DEPTH} levels or contains itself"
            raise MessageError(
                f"{text}. Remove the circular reference or reduce the nesting before sending the "
                "message."
            )
        return {"type": type(value).__name__, "repr": "…"}
    inside = (*around, id(value))
    if type(value) is ObjectValue and (data := value.for_display()) is not value:
        return _convert(data, path, inside, strict=strict, numbers=numbers)
    if isinstance(value, dict):
        converted: dict[str, Any] = {}
        for key, item in value.items():
            if item is not UNDEFINED:
                name = str(key) if isinstance(key, str) else key_text(key, value, converted)
                converted[redact(name)] = _convert(
                    item, f"{path}.{key}", inside, strict=strict, numbers=numbers
                )
        return converted
    if isinstance(value, (list, tuple)):
        return [
            _convert(item, f"{path}[{index}]", inside, strict=strict, numbers=numbers)
            for index, item in enumerate(value)
        ]
    return _convert_other(value, path, inside, strict=strict, numbers=numbers)


def _convert_other(
    value: Any, path: str, around: tuple[int, ...], *, strict: Strictness, numbers: Numbers
) -> Any:
    if value is UNDEFINED:
        return None
    if isinstance(value, Lent) and strict is not True:
        return "[function]" if isinstance(value, FunctionValue) else redact(value.text)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return {"type": "Buffer", "data": list(bytes(value))}
    if isinstance(value, datetime.datetime):
        moment = value.astimezone(datetime.UTC) if value.tzinfo else value
        text = moment.isoformat(timespec="milliseconds")
        return text.replace("+00:00", "Z") if value.tzinfo else text
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if isinstance(value, Decimal):
        number = math.nan if value.is_nan() else float(value)
        if value.is_finite() and Decimal(repr(number)) != value:
            return str(value)
        if value.as_tuple().exponent == 0:
            return int(value)
        return _convert(number, path, around, strict=strict, numbers=numbers)
    if isinstance(value, (UUID, Path)):
        return redact(str(value))
    if type(value) is datetime.timedelta:
        return value.total_seconds()
    if isinstance(value, (set, frozenset)):
        return [_convert(item, path, around, strict=strict, numbers=numbers) for item in value]
    if hasattr(value, "to_dict") and hasattr(value, "columns"):
        head = value.head(MAX_ROWS)
        if hasattr(head, "itertuples") and head.to_numpy().dtype.kind == "f":
            head = head.astype(object)  # a common type would round long integers
        return {
            "type": "DataFrame",
            "columns": [redact(str(column)) for column in head.columns],
            "data": _convert(head.to_numpy().tolist(), path, around, strict=False, numbers=numbers),
            "rows": len(value),
        }
    if hasattr(value, "tolist"):  # NumPy arrays and scalars
        return _convert(value.tolist(), path, around, strict=strict, numbers=numbers)
    if hasattr(value, "to_plotly_json"):
        return _convert(value.to_plotly_json(), path, around, strict=strict, numbers=numbers)
    if strict:
        text = f"{path} is a {type(value).__module__}.{type(value).__qualname__}"
        raise MessageError(
            f"{text}, which cannot be serialized. Convert it to a string, number, boolean, list, "
            "dict, bytes, date, array or DataFrame before the message leaves the process."
        )
    return {"type": type(value).__name__, "repr": redact(repr(value))[:200]}
