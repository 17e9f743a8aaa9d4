"""Encodes and decodes payloads for protocols that carry raw bytes."""

from __future__ import annotations

import contextlib
import json
import re
from typing import Any

import msgspec

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.values.table_values import labeled_table
from vgd_kernel.model.values.well_formed import well_formed

JSON = "application/json"


def as_json(payload: Any) -> Any:
    """Return a payload as JSON data: a table as rows, bytes as Base64, NaN as null.

    Raises:
        CallFailedError: It is not JSON serializable.
    """
    return msgspec.json.decode(_json_bytes(payload))


def _json_bytes(payload: Any, *, keeps_labels: bool = False) -> bytes:
    hook = (lambda value: _simpler(labeled_table(value))) if keeps_labels else _simpler
    try:
        with contextlib.suppress(UnicodeEncodeError):  # lone surrogates from JavaScript
            return msgspec.json.encode(payload, enc_hook=hook)
        return msgspec.json.encode(well_formed(payload))
    except (TypeError, ValueError, RecursionError) as error:
        text = f"The payload is not JSON serializable ({error}). Convert it first."
        raise CallFailedError(text, "EINVAL") from None


def _simpler(value: Any) -> Any:
    if value is UNDEFINED:
        return None
    if hasattr(value, "to_dict") and hasattr(value, "columns"):
        return json.loads(value.to_json(orient="records", date_format="iso", double_precision=15))
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(f"it contains a value of type {type(value).__name__}")


def encode(payload: Any, *, keeps_labels: bool = False) -> tuple[bytes, str]:
    """Return bytes as they are, a text as UTF-8 and all else as JSON, each with its media type.

    With ``keeps_labels``, the row labels of a Series or DataFrame become columns.
    """
    if isinstance(payload, (bytes, bytearray, memoryview)):
        return bytes(payload), "application/octet-stream"
    if isinstance(payload, str):
        return well_formed(payload).encode(), "text/plain; charset=utf-8"
    return _json_bytes(payload, keeps_labels=keeps_labels), JSON


def decode(data: bytes, content_type: str) -> Any:
    """Parse JSON or decode text by the media type; without a type, detect the format.

    Raises:
        CallFailedError: It is said to be JSON, and is not.
    """
    kind = content_type.partition(";")[0].strip().lower()
    if data and (kind == JSON or kind.endswith("+json") or not kind):
        try:
            return json.loads(data)
        except (ValueError, RecursionError) as error:
            if kind:
                text = (
                    f"The response is not valid JSON ({error!s:.100}), although its content type "
                    f"is {kind}."
                )
                raise CallFailedError(text, "EPROTO") from None
    charset = re.search(r'charset="?([\w-]+)', content_type, re.IGNORECASE)
    if charset or not data or not kind or kind.startswith("text/") or kind.endswith("xml"):
        with contextlib.suppress(UnicodeError, LookupError):
            return data.decode(charset[1] if charset else "utf-8").removeprefix("\ufeff")
    return data
