"""Converts a conversation to the LangChain messages that a given provider accepts."""

import copy
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelError, ModelSettings, Turn

_TAKE_TOOL_IMAGES = ("anthropic", "bedrock")
_NEED_IMAGE_DATA = ("bedrock", "gemini", "ollama")
"""They fetch no URL. LangChain would do it for Gemini, without asking the sandbox's guard."""


def author_of(settings: ModelSettings) -> str:
    """Return the tag of a model's turns; another model would reject their signatures."""
    return f"{settings.provider}:{settings.model}"


def last_question(turns: Sequence[Turn]) -> int:
    return max((index for index, turn in enumerate(turns) if turn["role"] == "user"), default=0)


EARLIER_TEXT = (
    "The model wrote nothing after the result of its tools. The answer is the text that it wrote "
    "before, which may not answer the question."
)


def said_with_calls(turns: Sequence[Turn]) -> str:
    """Return the text that a model wrote beside its tool calls since the user's last turn."""
    own = (turn for turn in turns[last_question(turns) :] if turn["role"] == "assistant")
    return "\n\n".join(filter(None, ("".join(texts_of(turn["content"])).strip() for turn in own)))


def outgoing(
    settings: ModelSettings, turns: Sequence[Turn], *, earlier_reasoning: bool
) -> list[Turn]:
    """Convert turns to LangChain messages, restoring this model's own in their native form.

    Raises:
        ModelError: The provider cannot take one of the images.
    """
    first = 0 if earlier_reasoning else last_question(turns)
    messages = copy.deepcopy(list(turns))  # LangChain changes them in place
    for index, message in enumerate(messages):
        native = message.pop("native", {})
        if native.pop("author", "") == author_of(settings) and index >= first:
            message.update(native)
        if settings.provider in _NEED_IMAGE_DATA and any(map(_is_link, _images(message))):
            raise ModelError(
                f"The provider {settings.provider} does not accept image URLs. Download the image "
                "with an http request node, and send its bytes.",
                code="refused",
            )
    return messages if settings.provider in _TAKE_TOOL_IMAGES else list(_move_images(messages))


def texts_of(content: Any) -> list[str]:
    blocks = content if isinstance(content, list) else [content]
    return [block.get("text", "") if isinstance(block, dict) else block or "" for block in blocks]


def _images(turn: Turn) -> list[dict[str, Any]]:
    blocks = turn["content"] if isinstance(turn["content"], list) else []
    return [b for b in blocks if isinstance(b, dict) and b.get("type") in ("image", "image_url")]


def _is_link(image: dict[str, Any]) -> bool:
    source = image.get("image_url", image)
    url = source.get("url", "data:") if isinstance(source, dict) else source
    return not url.startswith("data:")


def _as_image_url(image: dict[str, Any]) -> dict[str, Any]:
    if "base64" not in image:
        return image
    url = f"data:{image['mime_type']};base64,{image['base64']}"
    return {"type": "image_url", "image_url": {"url": url}}


def _move_images(turns: list[Turn]) -> Iterator[Turn]:
    """Move the images of tools to a user turn after the last result of their step."""
    for role, group in groupby(turns, lambda turn: turn["role"]):
        moved: list[dict[str, Any]] = []
        for number, turn in enumerate(group, 1):
            if role == "tool" and (images := _images(turn)):
                label = f"Images of tool result {number} above:"  # Gemini never sees a call's ID
                moved += [{"type": "text", "text": label}, *map(_as_image_url, images)]
                text = "\n".join(filter(None, texts_of(turn["content"])))
                turn["content"] = text or "The images follow."
            yield turn
        if moved:
            yield {"role": "user", "content": moved}
