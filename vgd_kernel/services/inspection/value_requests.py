"""Handles the ``value.*`` requests, which expand, copy and render values that a canvas previews."""

import base64
import contextlib
import io
import json
from collections.abc import Mapping
from typing import Any

from vgd_kernel.engine.debugging.buffers import Path, ValueCache
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.questions import Ask, ReadOnly
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.preview import picture_type, preview, table_rows
from vgd_kernel.toolkit.values.serialize import MARK, to_jsonable

MAX_TEXT_CHARS = 200_000
"""The maximum number of characters of a string in one response."""

MAX_BYTES = 8 * 1024 * 1024
"""The maximum size of an image or a copied value."""

_PLOTLY = "application/vnd.plotly.v1+json"


def value_questions(values: ValueCache) -> Mapping[str, Ask]:
    def get(ref: int, path: Path = (), start: int = 0, count: int = 100) -> Any:
        return page(values.find(ref, path), start, count)

    def text(ref: int, path: Path = ()) -> str:
        return whole_text(values.find(ref, path))

    def image(ref: int, path: Path = ()) -> dict[str, Any]:
        return bundle(values.find(ref, path))

    return {
        "value.get": ReadOnly(get),
        "value.text": ReadOnly(text),
        "value.bundle": ReadOnly(image),
    }


def page(value: Any, start: int, count: int, *, exact: bool = False) -> Any:
    """Return a preview of ``count`` items of a value, from ``start`` on.

    Of tables and arrays, the answer's ``start`` holds the items. See `preview` for ``exact``.
    """
    if isinstance(value, str):
        text = redact(value)
        part = text[start : start + MAX_TEXT_CHARS]
        return {MARK: "text", "size": len(text), "start": part, "from": start}
    items = _page(value, start, count)
    shown = preview(items, most=2_000, exact=exact)
    if isinstance(shown, list):
        shown = {MARK: "array", "start": shown}
    elif MARK not in shown:
        shown = {MARK: "object", "start": shown}
    if shown[MARK] == "table":
        return {**shown, "start": table_rows(items, exact=exact), "rows": len(value), "from": start}
    return {**shown, "size": len(value), "from": start}


def whole_text(value: Any) -> str:
    """Return a whole value as JSON text, to be copied."""
    if isinstance(value, str):
        return redact(value)
    text = json.dumps(_redact_buffers(to_jsonable(value)), indent=2, ensure_ascii=False)
    if len(text) > MAX_BYTES:
        raise FlowError(
            f"The value is {len(text) // 2**20} MB as text, which exceeds the limit of "
            f"{MAX_BYTES // 2**20} MB. Copy only part of it."
        )
    return text


def _redact_buffers(data: Any) -> Any:
    if isinstance(data, list):
        return [_redact_buffers(item) for item in data]
    if not isinstance(data, dict):
        return data
    if data.keys() == {"type", "data"} and data["type"] == "Buffer":
        with contextlib.suppress(TypeError, ValueError):  # it only looks like one
            text = redact(bytes(data["data"]).decode("latin-1"))
            return {**data, "data": list(text.encode("latin-1"))}
    return {key: _redact_buffers(item) for key, item in data.items()}


def is_figure(value: Any) -> bool:
    return hasattr(value, "to_plotly_json") or hasattr(value, "savefig") or _is_plotly_dict(value)


def _is_plotly_dict(value: Any) -> bool:
    """Return whether a value is a figure as plain data, as *plot* sends it."""
    return (
        isinstance(value, dict)
        and isinstance(value.get("layout"), dict)
        and isinstance(value.get("data"), list)
        and all(isinstance(trace, dict) and "type" in trace for trace in value["data"])
    )


def _page(value: Any, start: int, count: int) -> Any:
    if isinstance(value, dict):
        return dict(list(value.items())[start : start + count])
    if isinstance(value, (set, frozenset)):
        return list(value)[start : start + count]
    if hasattr(value, "iloc"):
        return value.iloc[start : start + count]
    if isinstance(value, (list, tuple)) or hasattr(value, "shape"):
        return value[start : start + count]
    raise FlowError(
        f"A {type(value).__name__} cannot be expanded. Only lists, objects, tables and text can."
    )


def bundle(value: Any) -> dict[str, Any]:
    """Return a chart or an image as a MIME bundle."""
    if hasattr(value, "to_plotly_json"):
        return {_PLOTLY: to_jsonable(value.to_plotly_json())}
    if _is_plotly_dict(value):
        return {_PLOTLY: to_jsonable(value)}
    if hasattr(value, "savefig"):
        file = io.BytesIO()
        value.savefig(file, format="png")
        value = file.getvalue()
    elif hasattr(value, "_repr_png_"):
        value = value._repr_png_()
    if isinstance(value, (bytes, bytearray, memoryview)):
        data = bytes(value)
        mime = picture_type(data)
        if mime and len(data) <= MAX_BYTES:
            if mime == "image/svg+xml":
                return {mime: redact(data.decode("utf-8", "replace"))}
            return {mime: base64.b64encode(data).decode("ascii")}
    raise FlowError(
        "This value is not an image. Use a Plotly figure, or PNG, JPEG, GIF, WebP or SVG up to "
        f"{MAX_BYTES // 2**20} MB."
    )
