"""Reads a model's streamed response into a `Reply`, and checks its finish reason.

Requests always stream, so that a slow model can be distinguished from a dead one.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import aclosing
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelSettings, Reply, Turn, Usage
from vgd_kernel.features.ai.models.endings import check_ending, ending_of
from vgd_kernel.features.ai.models.extra_fields import DELTAS, EXTRAS, join_extras
from vgd_kernel.features.ai.models.failures import broke_off, prompt_cut, timed_out
from vgd_kernel.features.ai.models.prices import cost_of
from vgd_kernel.features.ai.models.reasoning import ThinkFilter, reasoning_of, split_thinking
from vgd_kernel.features.ai.models.turns import author_of, last_question, texts_of

CHARACTERS_PER_TOKEN = 4
"""OpenAI's rule of thumb for English; used where a provider reports no tokens."""

_TOKEN = re.compile(r"[\u0e00-\u0e7f]{1,8}|[\u3040-\u9fff]{1,3}|[^\W\d_]{1,16}|\d{1,3}|[,.;:]\s")
"""Text that takes at least one token in common tokenizers."""

SMALLEST_CONTEXT = 256


class Request:
    """Collects the chunks of one answer.

    Attributes:
        is_heard: Text has been handed on, so that another try would repeat it.
        endings: The reasons that the provider gave for ending the answer.
    """

    def __init__(self, settings: ModelSettings, turns: Sequence[Turn]) -> None:
        self._settings = settings
        self._turns = turns
        self._chunks: list[Any] = []
        self.is_heard = False
        self.endings: list[str] = []

    async def read(
        self, chunks: AsyncGenerator[Any], on_text: Callable[[str], None] | None
    ) -> Reply:
        """Return the reply that LangChain's chunks add up to.

        Raises:
            ModelError: The model stayed silent, or the stream ended early.
            Exception: Whatever the provider's library raises.
        """
        now, timeout_s = asyncio.get_running_loop().time, self._settings.timeout_s
        answer = ThinkFilter()
        try:
            async with asyncio.timeout(timeout_s) as silence, aclosing(chunks):
                async for chunk in chunks:
                    self._chunks.append(chunk)
                    if ending := ending_of(chunk.response_metadata):
                        self.endings.append(ending)
                    if on_text is not None and (text := answer.feed(str(chunk.text))):
                        self.is_heard = True
                        on_text(text)
                    silence.reschedule(now() + timeout_s)
        except TimeoutError:
            raise timed_out(self._settings) from None
        reply = self._reply()
        if on_text is not None and reply.text and not self.is_heard:  # it looked like a tag's start
            on_text(reply.text)
        return reply

    def is_prompt_cut(self, turns: Sequence[Turn]) -> bool:
        """Return whether Ollama truncated the prompt; a low token count is the only sign."""
        whole = self._whole()
        fingerprint = whole.response_metadata.get("system_fingerprint", "")
        if self._settings.provider != "ollama" and "ollama" not in fingerprint:
            return False
        texts = (text for turn in turns for text in texts_of(turn["content"]))
        fewest = 0.9 * sum(len(_TOKEN.findall(text)) for text in texts)
        read: int = (whole.usage_metadata or {}).get("input_tokens", 0)
        return fewest > SMALLEST_CONTEXT and 0 < read < fewest

    def usage(self) -> Usage:
        """Return the usage of the chunks so far; an incomplete response is billed too."""
        return self._usage(self._whole()) if self._chunks else Usage()

    def _whole(self) -> Any:
        if len(self._chunks) > 1:
            self._chunks = [self._chunks[0] + self._chunks[1:]]
        return self._chunks[0]

    def _usage(self, whole: Any) -> Usage:
        tokens: Mapping[str, Any] = whole.usage_metadata or {
            "input_tokens": _estimate(*(turn.get("content") for turn in self._turns)),
            "output_tokens": _estimate(whole.content, *map(str, whole.tool_calls)),
        }
        return Usage(
            tokens["input_tokens"],
            tokens["output_tokens"],
            cost_of(self._settings, tokens, whole.response_metadata.get("cost")),
            requests=1,
            is_estimate=not whole.usage_metadata,
        )

    def _reply(self) -> Reply:
        whole = self._whole()
        if extras := join_extras(whole.additional_kwargs.pop(DELTAS, ())):
            whole.additional_kwargs[EXTRAS] = extras
        is_truncated = check_ending(self._settings, whole, self.endings)
        usage, question = self._usage(whole), last_question(self._turns)
        instructions = [turn for turn in self._turns[:question] if turn["role"] == "system"]
        if self.is_prompt_cut([*instructions, *self._turns[question:]]):
            raise prompt_cut(usage.input_tokens)
        calls, malformed = _tool_calls(whole, is_truncated=is_truncated)
        thought, text = split_thinking(str(whole.text))
        if not (calls or text or is_truncated) and (thought or "tool_calls" in self.endings):
            raise broke_off(self._settings, "neither an answer nor a tool call")
        turn: Turn = {"role": "assistant", "content": text}
        if calls:
            turn["tool_calls"] = calls
        content = whole.content if calls or not thought else text
        if isinstance(content, list):  # LangChain starts with "", and Anthropic rejects empty text
            content = [block for block in content if block]
        if (calls or not is_truncated) and (content != text or whole.additional_kwargs):
            metadata, names = (
                whole.response_metadata,
                ("model_provider", "model_name", "output_version"),
            )
            turn["native"] = {
                "author": author_of(self._settings),
                "content": content,
                "additional_kwargs": whole.additional_kwargs,
                "response_metadata": {name: metadata[name] for name in names if name in metadata},
            }
        reasoning = reasoning_of(whole)
        if thought not in reasoning:
            reasoning = f"{reasoning}\n\n{thought}".lstrip()
        return Reply(text, turn, usage, malformed, is_truncated, reasoning)


def _tool_calls(whole: Any, *, is_truncated: bool) -> tuple[list[dict[str, Any]], dict[str, str]]:
    """Return the calls, and the arguments that are no JSON object by the id of their call.

    LangChain completes JSON that is cut off, which would turn an amount of 1000 into 10.
    """
    calls, malformed = [], {}
    for index, call in enumerate(getattr(whole, "tool_call_chunks", None) or whole.tool_calls):
        id = call["id"] or f"call_{index}"
        arguments = call["args"] or ("" if is_truncated else {})
        try:
            parsed = json.loads(arguments) if isinstance(arguments, str) else arguments
        except (ValueError, RecursionError):
            parsed = None
        if not isinstance(parsed, dict):
            malformed[id], parsed = str(arguments), {}
        calls.append({"id": id, "name": call["name"] or "", "args": parsed})
    return calls, malformed


def _estimate(*contents: Any) -> int:
    texts = (text for content in contents for text in texts_of(content))
    return -(-sum(map(len, texts)) // CHARACTERS_PER_TOKEN)
