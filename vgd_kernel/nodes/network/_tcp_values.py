"""Parses ports and delimiters, and converts payloads to bytes, for the TCP and UDP nodes."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.model import Label
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.fields import number
from vgd_kernel.toolkit.js.kinds import ObjectValue
from vgd_kernel.toolkit.js.text import from_base64
from vgd_kernel.toolkit.js.values import is_number, to_text, type_name
from vgd_kernel.toolkit.values.typed_inputs import to_buffer
from vgd_kernel.toolkit.values.well_formed import to_utf8

BYTES_LABELS = {"buffer": "Buffer", "utf8": "Text", "base64": "Base64 text"}
TCP_LABELS = (Label("tcp:{host}:{port}"), Label("tcp:{port}"))


def port_of(text: str) -> int:
    """Parse a port field. Return 0 if it is not a valid port."""
    value = number(text)
    return int(value) if 0 < value < 65536 else 0


def count_text(count: int) -> str:
    """Return how many connections there are, in words."""
    return f"{count} connection" + ("" if count == 1 else "s")


def unescape(text: str) -> str:
    """Return a delimiter with its escapes resolved."""
    return text.replace("\\n", "\n").replace("\\r", "\r").replace("\\t", "\t")


def to_text_bytes(payload: Any, *, base64: bool) -> bytes:
    """Return a payload as bytes to send."""
    if isinstance(payload, (bytes, bytearray)):
        return bytes(payload)
    text = to_text(payload)
    if base64 and isinstance(payload, str):
        return from_base64(text)
    return to_utf8(text)


def datagram(payload: Any, *, base64: bool) -> bytes:
    """Return a payload as a datagram. With ``base64``, non-strings go through ``Buffer.from``."""
    if base64 and not isinstance(payload, str):
        return buffer_from(payload)
    return to_text_bytes(payload, base64=base64)


def buffer_from(value: Any) -> bytes:
    """Return ``Buffer.from(value)``.

    Raises:
        ThrownError: There are no bytes in such a value.
    """
    if isinstance(value, (bytes, bytearray)):
        return bytes(value)
    items = _items(value) if isinstance(value, Mapping) else value
    if isinstance(items, (str, list)):
        return to_buffer(items)
    kind = type_name(value)
    seen = f"type {kind} ({to_text(value)})"
    if kind in ("object", "undefined"):
        seen = "an instance of Object" if isinstance(value, Mapping) else to_text(value)
    raise ThrownError(
        "The first argument must be of type string or an instance of Buffer, ArrayBuffer, or Array "
        f"or an Array-like Object. Received {seen}",
        kind="TypeError [ERR_INVALID_ARG_TYPE]",
        code="ERR_INVALID_ARG_TYPE",
    )


def _items(value: Mapping[str, Any]) -> list[Any] | None:
    """Return the bytes in an object: a typed array, a buffer that went through JSON, a list."""
    if isinstance(value, ObjectValue) and value.is_array:
        return list(value.values())
    if value.get("type") == "Buffer" and isinstance(value.get("data"), list):
        return list(value["data"])
    length = value.get("length")
    if length is None:
        return None
    return [value.get(str(index), 0) for index in range(int(length) if is_number(length) else 0)]
