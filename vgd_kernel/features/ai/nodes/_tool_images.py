"""The images in a tool's result, as LangChain's standard content blocks."""

from __future__ import annotations

import hashlib
import io
import re
from typing import Any

from vgd_kernel.features.ai.nodes._turns import MOST_IMAGES, _image_type, _image_url
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.tools import ToolResult

_DATA_URL = re.compile(r"data:image/(png|jpeg|gif|webp);base64,[A-Za-z0-9+/=]+")

_MOST_DEPTH = 20
"""Nesting in which images are looked for."""


def split_images(result: ToolResult) -> tuple[Any, dict[str, dict[str, str]]]:
    """Return a result's value with a label in place of each image, and the images by label.

    Raises:
        FlowError: There are too many images, or one is too large.
    """
    blocks: dict[str, dict[str, str]] = {}

    def add(image: Any) -> str:
        url = _image_url(image)
        label = f"[image {hashlib.sha256(url.encode()).hexdigest()[:8]}]"
        mime_type, _, data = url.removeprefix("data:").partition(";base64,")
        blocks[label] = {"type": "image", "mime_type": mime_type, "base64": data}
        if len(blocks) > MOST_IMAGES:
            raise FlowError(f"The tool ran, but returned more than {MOST_IMAGES} images.")
        return label

    def labeled(value: Any, parents: tuple[int, ...]) -> Any:
        if not isinstance(value, (dict, list, tuple)):
            return add(image) if (image := _as_image(value)) else value
        if id(value) in parents or len(parents) >= _MOST_DEPTH:
            return value
        parents = (*parents, id(value))
        if isinstance(value, dict):
            return {key: labeled(item, parents) for key, item in value.items()}
        return [labeled(item, parents) for item in value]

    value = labeled(result.value, ())
    for image in filter(None, map(_as_image, result.images)):
        add(image)
    return value if blocks else result.value, blocks


def _as_image(value: Any) -> Any:
    """Return the bytes or the data URL of an image; None for any other value."""
    if isinstance(value, str):
        return value if _DATA_URL.fullmatch(value) else None
    if hasattr(type(value), "savefig"):  # Matplotlib
        value.savefig(file := io.BytesIO(), format="png")
        return file.getvalue()
    if hasattr(type(value), "_repr_png_"):  # Pillow
        value = value._repr_png_()
    return value if _image_type(value) else None
