"""Questions about values that a canvas shows in part."""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping
from typing import Any

from vgd_kernel.engine.kept import KeptValues, Path
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.preview import MARK, picture_type, preview
from vgd_kernel.model.serialise import to_jsonable
from vgd_kernel.services.inspection.questions import Ask, ReadOnly

LONGEST_TEXT = 200_000
"""Characters of one text that are handed out at once."""

LARGEST_BYTES = 8 * 1024 * 1024
"""Pictures and copies that are larger stay in the process."""


def value_questions(values: KeptValues) -> Mapping[str, Ask]:
    """Return the questions about kept values."""

    def get(ref: int, path: Path = (), start: int = 0, count: int = 100) -> Any:
        """Return a part of a value: of a long one ``count`` items from ``start`` on.

        The answer is a preview; of tables and arrays ``start`` holds the items asked for.
        """
        value = values.find(ref, path)
        if isinstance(value, str):
            part = value[start : start + LONGEST_TEXT]
            return {MARK: "text", "size": len(value), "start": part, "from": start}
        page = _page(value, start, count)
        shown = preview(page, most=2_000)
        if isinstance(shown, list):
            shown = {MARK: "array", "start": shown}
        elif MARK not in shown:
            shown = {MARK: "object", "start": shown}
        if shown[MARK] == "table":
            rows = to_jsonable(page.to_numpy().tolist(), numbers="marked")
            return {**shown, "start": rows, "rows": len(value), "from": start}
        return {**shown, "size": len(value), "from": start}

    def text(ref: int, path: Path = ()) -> str:
        """Return a whole value as JSON text, to be copied."""
        value = values.find(ref, path)
        if isinstance(value, str):
            return value
        found = json.dumps(to_jsonable(value), indent=2, ensure_ascii=False)
        if len(found) > LARGEST_BYTES:
            raise FlowError(
                f"the value has {len(found) // 2**20} MB as text; expected at most "
                f"{LARGEST_BYTES // 2**20}. Copy a part of it."
            )
        return found

    def bundle(ref: int, path: Path = ()) -> dict[str, Any]:
        """Return a picture as a MIME bundle."""
        return _bundle(values.find(ref, path))

    return {
        "value.get": ReadOnly(get),
        "value.text": ReadOnly(text),
        "value.bundle": ReadOnly(bundle),
    }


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
        f"a {type(value).__name__} has no parts; expected a list, an object, a table or text."
    )


def _bundle(value: Any) -> dict[str, Any]:
    if hasattr(value, "to_plotly_json"):
        return {"application/vnd.plotly.v1+json": to_jsonable(value.to_plotly_json())}
    if hasattr(value, "_repr_png_"):
        value = value._repr_png_()
    if isinstance(value, (bytes, bytearray, memoryview)):
        data = bytes(value)
        mime = picture_type(data)
        if mime and len(data) <= LARGEST_BYTES:
            if mime == "image/svg+xml":
                return {mime: data.decode("utf-8", "replace")}
            return {mime: base64.b64encode(data).decode("ascii")}
    raise FlowError(
        "this value is not an image; expected a Plotly figure, or PNG, JPEG, GIF, WebP or SVG of "
        f"at most {LARGEST_BYTES // 2**20} MB."
    )


__all__ = ("LARGEST_BYTES", "LONGEST_TEXT", "value_questions")
