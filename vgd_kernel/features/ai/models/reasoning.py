"""Separates a model's reasoning from its answer."""

from __future__ import annotations

import re
from typing import Any

from vgd_kernel.features.ai.models.extra_fields import EXTRAS

_OPEN, _CLOSE = "<think>", "</think>"
_LONE_CLOSE = re.compile(rf"^{_CLOSE}|{_CLOSE}$", re.M)


class ThinkFilter:
    """Removes a leading ``<think>`` block from streamed text, wherever the chunks are split."""

    def __init__(self) -> None:
        self._held = ""
        self._is_answering = False

    def feed(self, text: str) -> str:
        """Return the part of the answer that a chunk adds."""
        if self._is_answering:
            return text
        self._held += text
        start = self._held.lstrip()
        if _OPEN.startswith(start):
            return ""
        answer = start.partition(_CLOSE)[2].lstrip() if start.startswith(_OPEN) else self._held
        self._is_answering = bool(answer)
        return answer


def split_thinking(text: str) -> tuple[str, str]:
    """Return the reasoning and the answer. Tags that an answer only mentions stay in it."""
    if text.lstrip().startswith(_OPEN):
        reasoning, _, answer = text.lstrip().removeprefix(_OPEN).partition(_CLOSE)
        return reasoning.strip(), answer.lstrip()
    if match := _LONE_CLOSE.search(text):  # some templates put the opening tag in the prompt
        reasoning, answer = text[: match.start()], text[match.end() :].lstrip()
        if answer and _OPEN not in reasoning and reasoning.count("```") % 2 == 0:
            return reasoning.strip(), answer
    return "", text


def reasoning_of(message: Any) -> str:
    """Return the reasoning that a LangChain message has outside its text."""
    fields = {**message.additional_kwargs, **message.additional_kwargs.get(EXTRAS, {})}
    for name in ("reasoning_content", "reasoning"):
        if isinstance(text := fields.get(name), str) and text:
            return text
    return "".join(block.get("reasoning") or "" for block in message.content_blocks)
