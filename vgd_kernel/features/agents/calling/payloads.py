"""Encodes and decodes payloads for protocols that carry raw bytes."""

import contextlib
import json
import math
import re
from typing import Any

import msgspec

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.values.table_values import native_value, spelled_number
from vgd_kernel.toolkit.values.well_formed import well_formed

JSON = "application/json"


def as_json(payload: Any) -> Any:
    """Return a payload as JSON data: a table as rows, bytes as Base64, NaN as null.

    Raises:
        CallFailedError: It is not JSON serializable.
    """
    return msgspec.json.decode(_json_bytes(payload))


def _json_bytes(payload: Any) -> bytes:
    try:
        with contextlib.suppress(UnicodeEncodeError):  # lone surrogates from JavaScript
            return msgspec.json.encode(payload, enc_hook=_simpler)
        return msgspec.json.encode(well_formed(payload))
    except (TypeError, ValueError, RecursionError) as error:
        text = f"The payload is not JSON serializable ({error}). Convert it first."
        raise CallFailedError(text, "EINVAL") from None


def _simpler(value: Any) -> Any:
    if value is UNDEFINED:
        return None
    if hasattr(value, "itertuples"):
        return _rows(value)
    for method in ("to_dicts", "to_pylist", "tolist", "to_list"):  # polars, Arrow, NumPy, Series
        if hasattr(value, method):
            return getattr(value, method)()
    if type(value).__module__.partition(".")[0] in ("pandas", "numpy"):  # a time, period or dtype
        text = value.isoformat() if hasattr(value, "isoformat") else str(value)
        return None if native_value(value) is None else text
    raise TypeError(f"it contains a value of type {type(value).__name__}")


def _rows(table: Any) -> Any:
    """Return a DataFrame's rows as JSON data, preserving values that ``to_json`` would corrupt."""
    table = table.copy(deep=False)
    for position, (_, column) in enumerate(table.items()):
        if str(getattr(column.dtype, "tz", "UTC")) != "UTC":
            table.isetitem(position, column.map(lambda time: time.isoformat(), na_action="ignore"))
        elif column.dtype.name.startswith(("period", "interval", "category")):
            table.isetitem(position, column.astype(object).map(_label, na_action="ignore"))
        elif column.dtype.kind == "f" and column.abs().eq(math.inf).any():
            table.isetitem(position, column.astype(object).map(spelled_number))
    options = {"date_format": "iso", "double_precision": 15, "default_handler": str}
    return json.loads(table.to_json(orient="records", **options))


def _label(value: Any) -> Any:
    return str(value) if type(value).__name__ in ("Period", "Interval") else value


def encode(payload: Any) -> tuple[bytes, str]:
    """Return bytes as they are, a text as UTF-8 and all else as JSON, each with its media type."""
    if isinstance(payload, (bytes, bytearray, memoryview)):
        return bytes(payload), "application/octet-stream"
    if isinstance(payload, str):
        return well_formed(payload).encode(), "text/plain; charset=utf-8"
    return _json_bytes(payload), JSON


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
