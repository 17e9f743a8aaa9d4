"""Converts messages and tool results to model input: text, images and the untrusted flag."""

from __future__ import annotations

import base64
import hashlib
import io
import json
import re
from typing import Any

from vgd_kernel.features.ai.attachments import ATTACHED
from vgd_kernel.features.ai.chat_models import Turn
from vgd_kernel.model import UNDEFINED, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.llm.tools import ToolResult
from vgd_kernel.model.values.serialize import to_jsonable
from vgd_kernel.model.values.table_values import native_list
from vgd_kernel.system.encodings import marked_encoding

MAX_CHARACTERS = 4_000_000
"""The limit for one question: about a million tokens, the largest model context."""

MAX_IMAGES, MAX_IMAGE_BYTES = 20, 20 * 1024 * 1024
"""Per question, and per image; providers take about as much."""

_BYTES = (bytes, bytearray, memoryview)
_MAGIC = {b"\x89PNG": "png", b"\xff\xd8\xff": "jpeg", b"GIF8": "gif"}


def as_text(value: Any) -> str:
    """Return a value as a model reads it: text as it is, a table as rows, the rest as JSON.

    Raises:
        FlowError: It is bytes that are not text.
    """
    if isinstance(value, str):
        return value.encode("utf-8", "replace").decode()  # a lone surrogate cannot be sent
    if value is None or value is UNDEFINED:
        return ""
    if isinstance(value, _BYTES):
        data = bytes(value)
        try:
            return data.decode(marked_encoding(data) or "utf-8")
        except UnicodeDecodeError:
            raise FlowError(
                f"Got {len(data):,} bytes that are neither UTF-8 text nor a PNG, JPEG, GIF or "
                "WebP image. Convert them first, for example with a load node."
            ) from None
    if hasattr(value, "model_dump"):
        value = value.model_dump()
    return as_text(json.dumps(to_jsonable(native_list(value)), ensure_ascii=False))


def system_turns(*parts: Any) -> list[Turn]:
    """Return the one system turn that some texts make; none when all are empty."""
    text = "\n\n".join(filter(None, (as_text(part).strip() for part in parts)))
    return [{"role": "system", "content": text}] if text else []


def question_turn(msg: Message) -> Turn:
    """Return the user's turn, made of ``payload`` and ``images``.

    Raises:
        FlowError: There is nothing to ask, or too much, or an image is none.
    """
    payload, attached = msg.get("payload"), msg.get("images") or []
    images = list(attached) if isinstance(attached, (list, tuple)) else [attached]
    if _image_type(payload):
        payload, images = msg.get("question"), [payload, *images]
    text = as_text(payload)
    if isinstance(payload, list) and isinstance(msg.get("question"), str):  # from a retrieve node
        text = f"{text}\n\n{msg['question']}"
    if not text.strip() and not images:
        raise FlowError("msg.payload is empty. Send a question for the model.")
    if len(text) > MAX_CHARACTERS:
        raise FlowError(
            f"The question has {len(text):,} characters; the limit is {MAX_CHARACTERS:,}. Split "
            "it, or retrieve only the relevant passages."
        )
    if len(images) > MAX_IMAGES:
        raise FlowError(f"msg.images has {len(images)} images; the limit is {MAX_IMAGES}.")
    blocks = [{"type": "image_url", "image_url": {"url": _image_url(image)}} for image in images]
    words = [{"type": "text", "text": text}] if text.strip() else []
    return {"role": "user", "content": [*words, *blocks] if blocks else text}


def is_untrusted(msg: Message) -> bool:
    """Return whether a message holds retrieved text, which may contain a prompt injection."""
    return bool(msg.get("untrusted") or msg.get(ATTACHED) or sources_of(msg))


def sources_of(msg: Message) -> list[Any]:
    """Return the sources of a message: ``sources``, or else the passages that are its payload."""
    sources, payload = msg.get("sources"), msg.get("payload")
    if sources is not None:
        return list(sources) if isinstance(sources, (list, tuple)) else [sources]
    passages = payload if isinstance(payload, list) else ()
    return [each for each in passages if isinstance(each, dict) and "citation" in each]


def _image_type(value: Any) -> str:
    head = bytes(value[:12]) if isinstance(value, _BYTES) else b""
    if head[:4] == b"RIFF" and head[8:] == b"WEBP":
        return "webp"
    return next((kind for magic, kind in _MAGIC.items() if head.startswith(magic)), "")


def _image_url(image: Any) -> str:
    is_url = isinstance(image, str) and image.startswith(("data:image/", "https://", "http://"))
    if not is_url and not _image_type(image):
        raise FlowError(
            f"Invalid image {image!r:.40}; expected the bytes of a PNG, JPEG, GIF or WebP file, "
            "or a data: or http(s) URL. Use a file in node to read files."
        )
    size = len(image) * 3 // 4 if is_url else len(image)
    if size > MAX_IMAGE_BYTES:
        raise FlowError(f"An image is {size:,} bytes; the limit is {MAX_IMAGE_BYTES:,}. Resize it.")
    if is_url:
        return str(image)
    return f"data:image/{_image_type(image)};base64,{base64.b64encode(image).decode()}"


_DATA_URL = re.compile(r"data:image/(png|jpeg|gif|webp);base64,[A-Za-z0-9+/=]+")

_MAX_DEPTH = 20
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
        if len(blocks) > MAX_IMAGES:
            raise FlowError(f"The tool ran, but returned more than {MAX_IMAGES} images.")
        return label

    def labeled(value: Any, parents: tuple[int, ...]) -> Any:
        if not isinstance(value, (dict, list, tuple)):
            return add(image) if (image := _as_image(value)) else value
        if id(value) in parents or len(parents) >= _MAX_DEPTH:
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
