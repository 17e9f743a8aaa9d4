"""One request to a model. It always streams, so that a slow model is told from a dead one."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import aclosing
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelSettings, Reply, Turn, Usage
from vgd_kernel.features.ai.models.failures import broke_off, timed_out
from vgd_kernel.features.ai.models.prices import cost_of

CHARACTERS_PER_TOKEN = 4
"""OpenAI's rule of thumb for English; used where a provider reports no tokens."""


class Request:
    """Collects the chunks of one answer.

    Attributes:
        is_heard: Text has been handed on, so that another try would repeat it.
    """

    def __init__(self, settings: ModelSettings, turns: Sequence[Turn]) -> None:
        """Take what is asked."""
        self._settings = settings
        self._turns = turns
        self._chunks: list[Any] = []
        self.is_heard = False

    async def read(
        self, chunks: AsyncGenerator[Any], on_text: Callable[[str], None] | None
    ) -> Reply:
        """Return the reply that LangChain's chunks add up to.

        Raises:
            ModelError: The model stayed silent, or the stream ended early.
            Exception: Whatever the provider's library raises.
        """
        now, timeout_s = asyncio.get_running_loop().time, self._settings.timeout_s
        try:
            async with asyncio.timeout(timeout_s) as silence, aclosing(chunks):
                async for chunk in chunks:
                    self._chunks.append(chunk)
                    if on_text is not None and (text := str(chunk.text)):
                        self.is_heard = True
                        on_text(text)
                    silence.reschedule(now() + timeout_s)
        except TimeoutError:
            raise timed_out(self._settings) from None
        return self._reply()

    def usage(self) -> Usage:
        """Return what the chunks so far have taken: a broken answer is paid for, too."""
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
            cost_of(self._settings, tokens),
            requests=1,
            is_estimate=not whole.usage_metadata,
        )

    def _reply(self) -> Reply:
        whole = self._whole()
        facts = whole.response_metadata
        names = ("finish_reason", "stop_reason", "done_reason", "status")
        reason = next((str(facts[name]).lower() for name in names if facts.get(name)), "")
        if not reason and self._settings.provider != "other":
            raise broke_off(self._settings)
        calls, malformed = _tool_calls(whole)
        turn: Turn = {"role": "assistant", "content": str(whole.text)}
        if calls:  # providers want their blocks of reasoning back with the results
            turn |= {"content": whole.content, "tool_calls": calls}
        is_truncated = reason in ("length", "max_tokens", "incomplete")
        return Reply(str(whole.text), turn, self._usage(whole), malformed, is_truncated)


def _tool_calls(whole: Any) -> tuple[list[dict[str, Any]], dict[str, str]]:
    """Return the calls, and the arguments that are no JSON object by the id of their call.

    LangChain completes JSON that is cut off, which would turn an amount of 1000 into 10.
    """
    calls, malformed = [], {}
    for index, call in enumerate(getattr(whole, "tool_call_chunks", None) or whole.tool_calls):
        id, arguments = call["id"] or f"call_{index}", call["args"] or {}
        try:
            parsed = json.loads(arguments) if isinstance(arguments, str) else arguments
        except (ValueError, RecursionError):
            parsed = None
        if not isinstance(parsed, dict):
            malformed[id], parsed = str(arguments), {}
        calls.append({"id": id, "name": call["name"] or "", "args": parsed})
    return calls, malformed


def _estimate(*contents: Any) -> int:
    blocks = (b for each in contents for b in (each if isinstance(each, list) else [each]))
    texts = (block.get("text", "") if isinstance(block, dict) else block or "" for block in blocks)
    return -(-sum(map(len, texts)) // CHARACTERS_PER_TOKEN)


__all__ = ("Request",)
