"""Reads a model's streamed response into a `Reply`: text, reasoning, tool calls, finish reason.

Requests stream, so that a slow model can be distinguished from a dead one. Only the answers for a
table's rows may come as one chunk; see `Connection.stream_in_bulk`.
"""

import asyncio
import json
import re
import sys
from collections.abc import AsyncGenerator, Callable, Collection, Mapping, Sequence
from contextlib import aclosing
from itertools import chain
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelSettings, Reply, Turn, Usage
from vgd_kernel.features.ai.models import failures
from vgd_kernel.features.ai.models.extra_fields import DELTAS, EXTRAS, join_extras
from vgd_kernel.features.ai.models.failures import incomplete, prompt_cut, timed_out
from vgd_kernel.features.ai.models.message_conversion import (
    author_of,
    last_question,
    said_with_calls,
    texts_of,
)
from vgd_kernel.features.ai.models.spending import TokenCount

_TOKEN = re.compile(r"[\u0e00-\u0e7f]{1,8}|[\u3040-\u9fff]{1,3}|[^\W\d_]{1,16}|\d{1,3}|[,.;:]\s")
"""Text that takes at least one token in common tokenizers."""

MIN_CONTEXT = 256


class Request:
    """Collects the chunks of one answer.

    Attributes:
        is_heard: Text has been handed on, so that another try would repeat it.
        endings: The reasons that the provider gave for ending the answer.
    """

    def __init__(
        self, settings: ModelSettings, turns: Sequence[Turn], tools: Sequence[Any], *, is_last: bool
    ) -> None:
        """With ``is_last`` (try), an empty answer may fall back on earlier tool calls' text."""
        self._is_last = is_last
        self.uses_earlier_text = False
        self._settings = settings
        self._turns = turns
        self._tools = tools
        self._chunks: list[Any] = []
        self._count = TokenCount()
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
                    self._count.add(chunk)
                    for name in ("cost", "cost_details"):  # LangChain cannot merge two totals
                        chunk.response_metadata.pop(name, None)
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
        is_new = reply.text and not self.is_heard and self._merged().text.strip()
        if on_text is not None and is_new:  # it looked like a tag's start
            on_text(reply.text)
        return reply

    def is_prompt_cut(self, turns: Sequence[Turn]) -> bool:
        """Return whether Ollama truncated the prompt; a low token count is the only sign."""
        message = self._merged()
        fingerprint = message.response_metadata.get("system_fingerprint", "")
        if self._settings.provider != "ollama" and "ollama" not in fingerprint:
            return False
        texts = (text for turn in turns for text in texts_of(turn["content"]))
        fewest = 0.9 * sum(len(_TOKEN.findall(text)) for text in texts)
        read: int = self._count.tokens["input_tokens"]
        return fewest > MIN_CONTEXT and 0 < read < fewest

    def usage(self) -> Usage:
        """Return the usage so far; a stopped request or an incomplete response is billed too."""
        if self._chunks:
            return self._usage(self._merged())
        return self._usage(None) if isinstance(sys.exception(), asyncio.CancelledError) else Usage()

    def _merged(self) -> Any:
        if len(self._chunks) > 1:
            self._chunks = [self._chunks[0] + self._chunks[1:]]
        return self._chunks[0]

    def _usage(self, message: Any) -> Usage:
        calls = (call for turn in self._turns for call in turn.get("tool_calls", ()))
        prompt = chain((turn.get("content") for turn in self._turns), map(str, calls))
        answer = () if message is None else (message.content, *map(str, message.tool_calls))
        return self._count.usage(self._settings, chain(prompt, map(str, self._tools)), answer)

    def _reply(self) -> Reply:
        message = self._merged()
        if extras := join_extras(message.additional_kwargs.pop(DELTAS, ())):
            message.additional_kwargs[EXTRAS] = extras
        is_truncated = check_ending(self._settings, message, self.endings)
        usage, question = self._usage(message), last_question(self._turns)
        instructions = [turn for turn in self._turns[:question] if turn["role"] == "system"]
        if self.is_prompt_cut([*instructions, *self._turns[question:]]):
            raise prompt_cut(usage.input_tokens)
        calls, malformed = tool_calls_of(message, is_truncated=is_truncated)
        thought, text = split_thinking(str(message.text))
        is_empty = not (calls or text.strip() or is_truncated)
        if is_empty and "tool_calls" in self.endings:
            raise incomplete(self._settings, "neither an answer nor a tool call")
        if is_empty:
            text = said_with_calls(self._turns)
            if thought or not text or not (self._is_last or self.is_heard):
                raise failures.empty(self._settings, "cut" if thought else "empty")
            self.uses_earlier_text = True
        turn: Turn = {"role": "assistant", "content": text}
        if calls:
            turn["tool_calls"] = calls
        content = message.content if calls or not thought else text
        if isinstance(content, list):  # LangChain starts with "", and Anthropic rejects empty text
            content = [block for block in content if block]
        is_whole = calls or not (is_truncated or is_empty)
        if is_whole and (content != text or message.additional_kwargs):
            metadata, names = (
                message.response_metadata,
                ("model_provider", "model_name", "output_version"),
            )
            turn["native"] = {
                "author": author_of(self._settings),
                "content": content,
                "additional_kwargs": message.additional_kwargs,
                "response_metadata": {name: metadata[name] for name in names if name in metadata},
            }
        reasoning = reasoning_of(message)
        if thought not in reasoning:
            reasoning = f"{reasoning}\n\n{thought}".lstrip()
        return Reply(text, turn, usage, malformed, is_truncated, reasoning)


def tool_calls_of(
    message: Any, *, is_truncated: bool
) -> tuple[list[dict[str, Any]], dict[str, str]]:
    """Return the calls, and the arguments that are no JSON object by the id of their call.

    LangChain completes JSON that is cut off, which would turn an amount of 1000 into 10.
    """
    calls, malformed = [], {}
    for index, call in enumerate(getattr(message, "tool_call_chunks", None) or message.tool_calls):
        id = call["id"] or f"call_{index}"
        arguments = call["args"] or ("" if is_truncated else {})
        try:
            parsed = json.loads(arguments, strict=False) if type(arguments) is str else arguments
        except ValueError, RecursionError:
            parsed = None
        if not isinstance(parsed, dict):
            malformed[id], parsed = str(arguments), {}
        calls.append({"id": id, "name": call["name"] or "", "args": parsed})
    return calls, malformed


# Finish reasons: any reason that is not known to be good is an error.

_COMPLETE = re.compile(
    "stop|stop_sequence|end|end_turn|eos|eos_token|completed?|tool_calls?|tool_use|function_call"
)
TRUNCATED = re.compile(
    "(model_)?length|max_(output_)?tokens|model_context_window_exceeded|incomplete"
)
_FILTERED = re.compile("filter|safety|guardrail|recitation|block|prohibited|spii|sensitive|toxic")
REPORT_ENDINGS = ("openai", "anthropic", "google_genai", "openrouter", "groq", "deepseek", "xai")


def ending_of(metadata: Mapping[str, Any]) -> str:
    """Return why the answer ended, if a chunk's ``response_metadata`` says so."""
    if reason := (metadata.get("prompt_feedback") or {}).get("block_reason"):
        return f"prompt blocked: {getattr(reason, 'name', reason)}".lower()
    names = ("finish_reason", "stop_reason", "stopReason", "done_reason", "status")
    reasons = [(metadata.get("incomplete_details") or {}).get("reason"), *map(metadata.get, names)]
    return next((str(each).lower() for each in reasons if each and each != "in_progress"), "")


def check_ending(settings: ModelSettings, message: Any, endings: Collection[str]) -> bool:
    """Return whether the answer stopped at a token limit.

    Raises:
        ModelError: It was refused or filtered, or it broke off.
    """
    metadata = message.response_metadata
    blocks = message.content if isinstance(message.content, list) else []
    parts = [message.additional_kwargs, message.additional_kwargs.get(EXTRAS), *blocks]
    refusals = (part.get("refusal") or "" for part in parts if isinstance(part, dict))
    refusal = "".join(dict.fromkeys(refusals))
    if refusal or "refusal" in endings:
        explanation = (metadata.get("stop_details") or {}).get("explanation")
        raise failures.declined(refusal or explanation or str(message.text))
    unfinished = [ending for ending in endings if not _COMPLETE.fullmatch(ending)]
    for ending in unfinished:
        if _FILTERED.search(ending):
            raise failures.filtered(ending)
        if not TRUNCATED.fullmatch(ending):
            raise failures.incomplete(settings, ending)
    is_expected = settings.provider != "other" or metadata.get("model_provider") in REPORT_ENDINGS
    if is_expected and not endings:
        raise failures.incomplete(settings)
    return bool(unfinished)


# Separates a model's reasoning from its answer.

_OPEN, _CLOSE = "<think>", "</think>"
_LONE_CLOSE = re.compile(rf"^{_CLOSE}|{_CLOSE}$", re.M)


class ThinkFilter:
    """Removes a leading ``<think>`` block from streamed text, wherever the chunks are split."""

    def __init__(self) -> None:
        self._held = ""
        self._is_answering = False

    def feed(self, text: str) -> str:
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
    if isinstance(message.content, str) and not message.additional_kwargs:
        return ""
    fields = {**message.additional_kwargs, **message.additional_kwargs.get(EXTRAS, {})}
    for name in ("reasoning_content", "reasoning"):
        if isinstance(text := fields.get(name), str) and text:
            return text
    return "".join(block.get("reasoning") or "" for block in message.content_blocks)
