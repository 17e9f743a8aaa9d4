"""Converts payloads, properties and topics between flow messages and MQTT."""

import re
from collections.abc import Mapping, MutableMapping
from typing import Any

from vgd_kernel.model import UNDEFINED, Message
from vgd_kernel.model.errors import ExpressionError, FlowError
from vgd_kernel.nodes.network._tcp_values import buffer_from
from vgd_kernel.toolkit.js.text import readable
from vgd_kernel.toolkit.js.values import parse_float, to_json_text, to_text, type_name
from vgd_kernel.toolkit.net.mqtt import MqttMessage
from vgd_kernel.toolkit.telemetry.tracing import TraceContext
from vgd_kernel.toolkit.values.typed_inputs import parse_json
from vgd_kernel.toolkit.values.well_formed import to_utf8

_TEXT_PROPERTIES = ("responseTopic", "contentType", "reasonString")
_NOT_PUBLISHABLE = re.compile(r"[+#\b\f\n\r\t\v\0]")
_OBJECT = re.compile(r" *\{")
_MEDIA_TYPES = {
    "text/css": "string", "text/html": "string", "text/plain": "string",
    "application/xml": "string", "application/json": "json",
}  # fmt: skip
_BINARY_TYPES = frozenset(
    {
        "application/octet-stream", "application/pdf", "application/x-gtar", "application/x-gzip",
        "application/x-tar", "application/zip", "audio/aac", "audio/ac3", "audio/basic",
        "audio/mp4", "audio/ogg", "image/bmp", "image/gif", "image/jpeg", "image/tiff", "image/png",
    }
)  # fmt: skip
QOS_LABELS = {"0": "0: at most once", "1": "1: at least once", "2": "2: exactly once"}


def can_publish(topic: Any) -> bool:
    return isinstance(topic, str) and topic != "" and not _NOT_PUBLISHABLE.search(topic)


def as_sent(value: Any) -> str | bytes:
    """Convert a payload for publishing: objects become JSON, and other values text."""
    if isinstance(value, (bytes, bytearray)):
        return bytes(value)
    if value is None or value is UNDEFINED:
        return ""
    return to_json_text(value) if type_name(value) == "object" else to_text(value)


def to_payload(value: Any) -> bytes:
    """Return a payload as bytes."""
    sent = as_sent(value)
    return to_utf8(sent) if isinstance(sent, str) else sent


def user_properties(values: Any) -> dict[str, str]:
    """Return user properties, with non-string values as JSON. A string is parsed first."""
    if isinstance(values, str):
        if not _OBJECT.match(values):
            return {}
        try:
            values = parse_json(values)
        except ExpressionError:
            return {}
    if not isinstance(values, Mapping):
        return {}
    return {
        key: value if isinstance(value, str) else to_json_text(value)
        for key, value in values.items()
        if value is not None and value is not UNDEFINED
    }


def put_number(
    properties: MutableMapping[str, Any],
    name: str,
    value: Any,
    low: float = 0,
    high: float = 2**32 - 1,
) -> None:
    """Store the value as an integer if it is a number within the limits."""
    number = parse_float(value) if value not in (None, UNDEFINED) else float("nan")
    if low <= number <= high:
        properties[name] = int(number)


def properties_of(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the MQTT 5 properties that a message, a will or a birth message names."""
    result: dict[str, Any] = {}
    for name in ("responseTopic", "contentType"):
        if isinstance(values.get(name), str) and values[name]:
            result[name] = values[name]
    data = values.get("correlationData")
    if data:
        result["correlationData"] = buffer_from(data)
    put_number(result, "messageExpiryInterval", values.get("messageExpiryInterval"))
    put_number(result, "willDelayInterval", values.get("willDelayInterval"))
    pairs = user_properties(values.get("userProperties"))
    if (trace := TraceContext.carried(values)) is not None:
        pairs = {**(pairs or {}), **trace.headers()}
    if pairs:
        result["userProperties"] = pairs
    indicator = values.get("payloadFormatIndicator")
    if isinstance(indicator, bool) or indicator in ("true", "false"):
        result["payloadFormatIndicator"] = indicator in (True, "true")
    return result


_JSON_START = re.compile(r'[ \t\r\n]*(?:[{\["0-9-]|true|false|null)')
"""Matches the start of JSON. Most payloads are not JSON, and parsing costs ten times as much."""


def read_payload(message: MqttMessage, kind: str, *, version: int) -> Any:
    """Decode a message's payload into the requested type.

    Args:
        kind: ``auto-detect``, ``auto``, ``utf8``, ``buffer``, ``base64`` or ``json``.
        version: The protocol level. With 5, the message's content type is honored.

    Raises:
        FlowError: JSON was expected, and the payload is not valid JSON.
    """
    data = message.payload
    if kind == "buffer":
        return data
    if kind == "base64":
        import base64

        return base64.b64encode(data).decode()
    if kind == "utf8":
        return data.decode("utf-8", "replace")
    properties = message.properties if version == 5 else {}
    is_text = properties.get("payloadFormatIndicator") is True
    if kind == "json":
        text = _text(data, is_text=is_text)
        if text is None:
            raise FlowError("Invalid JSON string")
        return _json(text)
    media = str(properties.get("contentType", "")).lower()
    if media in _BINARY_TYPES:
        return data
    known = _MEDIA_TYPES.get(media)
    if known is not None:
        text = data.decode("utf-8", "replace")
        value = _json(text) if known == "json" else text
        return value if kind == "auto-detect" else text
    decoded = _text(data, is_text=is_text)
    if decoded is None:
        return data
    if kind == "auto-detect" and _JSON_START.match(decoded):
        try:
            return parse_json(decoded)
        except ExpressionError:
            return decoded
    return decoded


def _text(data: bytes, *, is_text: bool) -> str | None:
    return data.decode("utf-8", "replace") if is_text else readable(data)


def _json(text: str) -> Any:
    try:
        return parse_json(text)
    except ExpressionError:
        raise FlowError("Failed to parse JSON string") from None


def add_properties(msg: Message, message: MqttMessage) -> None:
    """Write the properties of MQTT 5 into a message of the flow."""
    properties = message.properties
    for name in _TEXT_PROPERTIES:
        if properties.get(name):
            msg[name] = properties[name]
    for name in ("correlationData", "messageExpiryInterval", "payloadFormatIndicator"):
        if name in properties:
            msg[name] = properties[name]
    if pairs := user_properties(properties.get("userProperties")):
        msg["userProperties"] = pairs
