"""Type-preserving JSON encoding for message values that leave a worker.

Plain JSON serialization (`vgd_kernel.toolkit.values.serialize`) simplifies dates, arrays and tables
for canvases and other programs. This encoding is sent alongside it, so that a notebook gets the
original value. Nothing is unpickled.
"""

import base64
import datetime
import io
import math
from collections.abc import Callable, Mapping
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.services.tables.columns import put_together, take_apart
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.serialize import MAX_ROWS, to_jsonable

MARK = "$python"
"""The key that holds the type name of an encoded value."""

MAX_CELLS = 10_000
"""`exact_parts` truncates tables to this many cells (a year of days with 27 columns), but to at
least `MAX_ROWS` rows. A debug node is for inspection, not for data transfer."""

_CONTAINERS: dict[str, Callable[[Any], Any]] = {"tuple": tuple, "set": set, "frozenset": frozenset}
_FROM_TEXT: dict[str, type[Any]] = {"Decimal": Decimal, "UUID": UUID, "Path": Path}

OnCut = Callable[[int, int], None]
"""Called for a truncated table with the received and total row counts."""


def exact_parts(msg: Mapping[str, Any]) -> dict[str, Any]:
    """Encode the properties that plain JSON cannot represent. ``msg`` must have no cycles."""
    return {key: write(value, truncate=True) for key, value in msg.items() if not _is_plain(value)}


def without_exact(body: Mapping[str, Any]) -> dict[str, Any]:
    """Return a debug message's JSON without the exact values, for non-Python clients."""
    return {key: value for key, value in body.items() if key != "exact"}


def _is_plain(value: Any) -> bool:
    match value:
        case None | bool() | str():
            return True
        case int() | float():
            return type(value) in (int, float) and math.isfinite(value)
        case list():
            return all(map(_is_plain, value))
        case dict():
            return MARK not in value and all(
                type(key) is str and _is_plain(item) for key, item in value.items()
            )
    return value is UNDEFINED


def write(value: Any, *, truncate: bool = False) -> Any:
    """Return a value as JSON data from which `read` makes it again; secrets are left out.

    With ``truncate``, each table is limited to `MAX_CELLS`.
    """
    if isinstance(value, str):
        return redact(value)
    if type(value) is float and not math.isfinite(value):
        return {MARK: "float", "text": repr(value)}
    if _is_plain(value) and not isinstance(value, (list, dict)):
        return None if value is UNDEFINED else value
    inner = partial(write, truncate=truncate)
    if isinstance(value, list):
        return [inner(item) for item in value]
    if isinstance(value, dict):
        items = {key: item for key, item in value.items() if item is not UNDEFINED}
        if MARK not in items and all(type(key) is str for key in items):
            return {redact(key): inner(item) for key, item in items.items()}
        return {MARK: "dict", "items": [[inner(key), inner(item)] for key, item in items.items()]}
    if type(value).__name__ in _CONTAINERS and isinstance(value, (tuple, set, frozenset)):
        return {MARK: type(value).__name__, "items": [inner(item) for item in value]}
    if isinstance(value, (bytes, bytearray, memoryview)):
        return {MARK: "bytes", "data": base64.b64encode(value).decode()}
    try:
        return _write_other(value, truncate=truncate)
    except TypeError, ValueError:  # a kind of table or array that only its own library knows
        return to_jsonable(value)


def _write_other(value: Any, *, truncate: bool) -> Any:
    home = type(value).__module__.partition(".")[0]
    if isinstance(value, (datetime.datetime, datetime.date, datetime.time)):
        kind = "Timestamp" if home == "pandas" else type(value).__name__
        tzinfo = getattr(value, "tzinfo", None)
        zone = getattr(tzinfo, "key", "") or getattr(tzinfo, "zone", "") or ""  # or of pytz
        return {MARK: kind, "text": value.isoformat(), "zone": zone}
    if type(value) is datetime.timedelta:
        return {MARK: "timedelta", "parts": [value.days, value.seconds, value.microseconds]}
    for name, scalar in _FROM_TEXT.items():
        if isinstance(value, scalar):
            return {MARK: name, "text": redact(str(value))}
    if home == "pandas" and hasattr(value, "head"):
        columns = value.shape[1] if len(value.shape) > 1 else 1
        head = value.head(max(MAX_ROWS, MAX_CELLS // max(1, columns))) if truncate else value
        parts = write(take_apart(head), truncate=truncate)
        return {MARK: "table", "parts": parts, "rows": len(value)}
    if home == "numpy":
        if value.dtype.kind in "OSTU":  # strings, which need redaction
            items, shape = write(value.ravel().tolist(), truncate=truncate), list(value.shape)
            return {MARK: "objects", "dtype": str(value.dtype), "shape": shape, "items": items}
        import numpy

        file = io.BytesIO()
        numpy.save(file, value, allow_pickle=False)
        return {MARK: "array", "data": base64.b64encode(file.getvalue()).decode()}
    if hasattr(value, "to_plotly_json"):
        return {MARK: "figure", "data": to_jsonable(value.to_plotly_json())}
    if hasattr(value, "columns") and not truncate:  # plain JSON has only its first rows
        raise MessageError(f"A {home} table cannot be encoded whole. Use a pandas DataFrame.")
    return to_jsonable(value)


def read(data: Any, on_cut: OnCut = lambda rows, of: None) -> Any:
    """Decode the result of `write`, calling ``on_cut`` for each truncated table.

    Raises:
        ImportError: The value needs a library that is not installed.
    """
    if isinstance(data, list):
        return [read(item, on_cut) for item in data]
    if not isinstance(data, dict):
        return data
    kind = data.get(MARK)
    if kind is None:
        return {key: read(item, on_cut) for key, item in data.items()}
    if kind in _CONTAINERS:
        return _CONTAINERS[kind](read(data["items"], on_cut))
    if kind in _FROM_TEXT:
        return _FROM_TEXT[kind](data["text"])
    match kind:
        case "timedelta":
            return datetime.timedelta(*data["parts"])
        case "dict":
            return {read(key, on_cut): read(item, on_cut) for key, item in data["items"]}
        case "float":
            return float(data["text"])
        case "bytes":
            return base64.b64decode(data["data"])
        case "date" | "time":
            return getattr(datetime, kind).fromisoformat(data["text"])
        case "datetime":
            moment = datetime.datetime.fromisoformat(data["text"])
            return moment.astimezone(ZoneInfo(data["zone"])) if data["zone"] else moment
    return _read_other(kind, data, on_cut)


def _read_other(kind: str, data: dict[str, Any], on_cut: OnCut) -> Any:
    if kind == "figure":
        import plotly.graph_objects

        return plotly.graph_objects.Figure(data["data"], skip_invalid=True)
    if kind == "Timestamp":
        import pandas

        moment = pandas.Timestamp(data["text"])
        return moment.tz_convert(data["zone"]) if data["zone"] else moment
    if kind == "table":
        table = put_together(read(data["parts"]))
        if len(table) < data["rows"]:
            on_cut(len(table), data["rows"])
        return table
    import numpy

    if kind == "objects":
        return numpy.array(read(data["items"]), dtype=data["dtype"]).reshape(data["shape"])
    return numpy.load(io.BytesIO(base64.b64decode(data["data"])), allow_pickle=False)[()]
