"""Converts messages to model input (text, images, untrusted flag), and renumbers citations."""

import base64
import json
import re
from typing import Any

from vgd_kernel.features.ai.attachments import ATTACHED
from vgd_kernel.features.ai.chat_models import Turn
from vgd_kernel.features.tables.preview import ROW_PROMPT
from vgd_kernel.model import UNDEFINED, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.encodings import marked_encoding
from vgd_kernel.toolkit.llm.tools import media_type_of
from vgd_kernel.toolkit.values.serialize import to_jsonable
from vgd_kernel.toolkit.values.table_values import labeled_table, native_list

MAX_CHARACTERS = 4_000_000
"""The limit for one question: about a million tokens, the largest model context."""

MAX_IMAGES, MAX_IMAGE_BYTES = 20, 20 * 1024 * 1024
"""Per question, and per image; providers take about as much."""

_BYTES = (bytes, bytearray, memoryview)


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
    return as_text(json.dumps(to_jsonable(native_list(labeled_table(value))), ensure_ascii=False))


def system_turns(*parts: Any) -> list[Turn]:
    """Join texts into a single system turn; return an empty list if all are empty."""
    text = "\n\n".join(filter(None, (as_text(part).strip() for part in parts)))
    return [{"role": "system", "content": text}] if text else []


def question_turn(msg: Message) -> Turn:
    """Return the user's turn, made of ``payload`` and ``images``.

    Raises:
        FlowError: There is nothing to ask, or too much, or an image is none.
    """
    if ROW_PROMPT in msg:
        raise FlowError(
            "The prompt names columns, but this node cannot work row by row. Use a chat, classify "
            "or structured output node, or split the table first."
        )
    payload, attached = msg.get("payload"), msg.get("images") or []
    images = list(attached) if isinstance(attached, (list, tuple)) else [attached]
    if image_type(payload):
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
    blocks = [{"type": "image_url", "image_url": {"url": image_url(image)}} for image in images]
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


def image_type(value: Any) -> str:
    """Return the media type of an image's bytes; empty for any other value."""
    media_type = media_type_of(bytes(value[:12])) if isinstance(value, _BYTES) else ""
    return media_type if media_type.startswith("image/") else ""


def image_url(image: Any) -> str:
    """Return the URL of an image, which for bytes is a data URL.

    Raises:
        FlowError: It is not an image, or it is too large.
    """
    is_url = isinstance(image, str) and image.startswith(("data:image/", "https://", "http://"))
    if not is_url and not image_type(image):
        raise FlowError(
            f"Invalid image {image!r:.40}; expected the bytes of a PNG, JPEG, GIF or WebP file, "
            "or a data: or http(s) URL. Use a file in node to read files."
        )
    size = len(image) * 3 // 4 if is_url else len(image)
    if size > MAX_IMAGE_BYTES:
        raise FlowError(f"An image is {size:,} bytes; the limit is {MAX_IMAGE_BYTES:,}. Resize it.")
    if is_url:
        return str(image)
    return f"data:{image_type(image)};base64,{base64.b64encode(image).decode()}"


def renumbered(text: str, sources: list[Any], earlier: list[Any]) -> tuple[str, list[Any]]:
    """Return an answer and its sources with citation numbers that no earlier source has.

    >>> renumbered("Yes [1], `a[1]`", [{"number": 1, "text": "b"}], [{"number": 1, "text": "a"}])
    ('Yes [2], `a[1]`', [{'number': 2, 'text': 'b'}])
    """
    used = [each["number"] for each in earlier if type(each.get("number")) is int]
    own = [each for each in sources if type(each.get("number")) is int]
    clashes = [each["number"] for each in own if each["number"] in used and each not in earlier]
    if not clashes:
        return text, sources
    last = max(*used, *(each["number"] for each in own))
    new = {str(old): number for number, old in enumerate(clashes, last + 1)}

    def marker(match: re.Match[str]) -> str:
        return match[1] or re.sub(r"\d+", lambda old: str(new.get(old[0], old[0])), match[0])

    return re.sub(r"(`+[^`]*`+)|\[\d+(?:, ?\d+)*\]", marker, text), [
        each | {"number": new[old]} if (old := str(each.get("number"))) in new else each
        for each in sources
    ]
