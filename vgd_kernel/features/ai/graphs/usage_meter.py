"""A LangChain callback that meters, limits and checks model calls in coded graphs and tools."""

import asyncio
import logging
import sys
import threading
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import replace
from functools import partial
from types import SimpleNamespace
from typing import Any, cast
from uuid import UUID

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.messages import AIMessage, AIMessageChunk
from langchain_core.runnables.config import var_child_runnable_config
from langchain_core.tracers.context import register_configure_hook

from vgd_kernel.features.ai.chat_models import ChatModels, ModelError, ModelSettings, Usage
from vgd_kernel.features.ai.models.spending import (
    TokenCount,
    check_budgets,
    need_price,
    record_usage,
    warn_of_estimate,
)
from vgd_kernel.features.ai.models.streaming import (
    REPORT_ENDINGS,
    check_ending,
    ending_of,
    tool_calls_of,
)
from vgd_kernel.features.ai.models.tool_usage import OWN_CALL, calls_of, count_for_caller
from vgd_kernel.model.context import Context
from vgd_kernel.model.message import Message
from vgd_kernel.system import patches
from vgd_kernel.toolkit.runtime.platform_context import platform

_REMEDY = "Your code calls it, so add a chat model with this model name and its prices to the flow."

CUT_CALL = "The model's tool call had incomplete arguments and was not made. Raise its token limit."

_inherited: ContextVar[UsageMeter | None] = ContextVar("usage_meter", default=None)
"""The meter of a thread that a step or a tool has started."""

_of_tools: dict[str, UsageMeter] = {}
"""The meter of each tool call in progress, by the call's ID."""

# LangChain logs a callback's error before it raises it, and the graph's node reports it anyway.
logging.getLogger("langchain_core.callbacks.manager").addFilter(
    lambda record: not record.getMessage().startswith("Error in UsageMeter.")
)


class UsageMeter(BaseCallbackHandler):
    """A LangChain callback for one run of a graph or a tool, which may call it from threads.

    Those threads never wait for the event loop, which may itself be waiting for them.
    """

    raise_error = run_inline = True

    def __init__(self, ctx: Context, thread: dict[str, Any], msg: Message) -> None:
        """``thread`` is the record whose ``usage`` is the total, also across interrupts."""
        self.ctx = ctx
        self._thread = thread
        self._msg = msg
        self._loop, self.thread_id = asyncio.get_running_loop(), threading.get_ident()
        self._models = ctx.service(ChatModels).in_run(ctx)  # type: ignore[type-abstract]  # protocol
        self._calls: dict[UUID, tuple[ModelSettings, list[str], TokenCount, float]] = {}
        self._streamed: dict[UUID, list[Any]] = {}
        self._chunks: dict[UUID, list[Any]] = {}
        self._unrecorded: list[Usage] = []
        self._lock = threading.Lock()
        self.is_truncated = False  # the latest answer
        self.has_truncated = False  # any answer
        patches.runs.apply(patches.inherited_by_threads, _inherited, _any_meter)

    def on_llm_start(
        self, serialized: Any, prompts: list[str], *, run_id: UUID, **run: Any
    ) -> None:
        """Refuse a call that a budget does not allow. LangChain calls this for chat models too."""
        # a thread has outlived the flow, or the model's client does the counting
        if self._loop.is_closed() or OWN_CALL in (run.get("metadata") or {}):
            return
        if "langchain_openai" in sys.modules:
            patches.runs.apply(patches.openai_stream_usage, lambda: bool(current_meter()))
            patches.runs.apply(patches.openai_stream_refusal)
        settings = self._settings_of(run.get("metadata") or {})
        budgets = [model.budget for model in self._models]
        try:
            need_price(settings, budgets, _REMEDY)
            with self._lock:
                check_budgets(self.ctx, budgets, *self._unrecorded)
        except Exception:  # LangChain then drops the coroutine that it made for other callbacks
            warnings.filterwarnings("ignore", "coroutine 'ahandle_event' was never awaited")
            raise
        tools = map(str, (run.get("invocation_params") or {}).get("tools") or ())
        self._calls[run_id] = settings, [*prompts, *tools], TokenCount(), self.ctx.now()

    def _settings_of(self, metadata: dict[str, Any]) -> ModelSettings:
        """Return the chat model of the same name, or else settings that find the list price."""
        provider, name = metadata.get("ls_provider", ""), metadata.get("ls_model_name", "")
        listed = ModelSettings("other", f"{provider}:{name}")
        if provider in ("ollama", "openrouter"):
            listed = ModelSettings(provider, name)
        return next((model for model in self._models if model.model == name), listed)

    def on_llm_new_token(self, token: Any, *, run_id: UUID, chunk: Any = None, **_: Any) -> None:
        """Count a chunk, because LangChain adds up running totals."""
        message = getattr(chunk, "message", None)
        arguments = [call["args"] or "" for call in getattr(message, "tool_call_chunks", ())]
        self._streamed.setdefault(run_id, []).extend([token, *arguments])
        if run_id in self._calls and hasattr(message, "usage_metadata"):
            self._calls[run_id][2].add(message)
            self._chunks.setdefault(run_id, []).append(message)

    def on_llm_end(self, response: Any, *, run_id: UUID, **_: Any) -> None:
        """Record the usage of a call, and fail it if its answer is not usable."""
        self._streamed.pop(run_id, None)
        chunks = self._chunks.pop(run_id, [])
        if run_id not in self._calls or not (answers := next(iter(response.generations), None)):
            return
        count, message = self._calls[run_id][2], getattr(answers[0], "message", None)
        if hasattr(message, "usage_metadata") and not count.tokens["input_tokens"]:
            count.add(message)
        if not count.tokens["input_tokens"]:
            with suppress(RuntimeError):  # the flow has stopped meanwhile
                self._loop.call_soon_threadsafe(warn_of_estimate, self.ctx)
        metadata = (answers[0].generation_info or {}) | getattr(message, "response_metadata", {})
        self._count(run_id, [answers[0].text, *map(str, getattr(message, "tool_calls", ()))])
        self._check(message or AIMessage(""), chunks, ending_of(metadata))

    def _check(self, message: Any, chunks: list[Any], ending: str) -> None:
        """Check a response as a *chat model* node does. Only streams can lack a finish reason."""
        endings = [each for chunk in chunks if (each := ending_of(chunk.response_metadata))]
        if not endings and (ending or not chunks):
            endings = [ending or "stop"]
        try:
            self.is_truncated = check_ending(ModelSettings("other", ""), message, endings)
        except ModelError as error:
            is_known = message.response_metadata.get("model_provider") in REPORT_ENDINGS
            if error.code != "cut" or (is_known and "pause_turn" not in endings):
                raise
            with suppress(RuntimeError):  # the code may know what this ending means
                self._loop.call_soon_threadsafe(partial(self.ctx.log, str(error), level="warn"))
        self.has_truncated |= self.is_truncated
        if parts := [each for each in chunks if getattr(each, "tool_call_chunks", ())]:
            _withdraw_cut_calls(message, parts[0] + parts[1:], is_truncated=self.is_truncated)

    def on_llm_error(self, error: BaseException, *, run_id: UUID, **_: Any) -> None:
        """Record a call that was stopped or has answered in part, which is billed too."""
        streamed = self._streamed.pop(run_id, [])
        self._chunks.pop(run_id, None)
        if run_id in self._calls and (streamed or isinstance(error, asyncio.CancelledError)):
            self._count(run_id, streamed)

    def _count(self, run_id: UUID, answer: list[Any]) -> None:
        settings, prompts, count, began = self._calls.pop(run_id)
        usage = replace(count.usage(settings, prompts, answer), seconds=self.ctx.now() - began)
        with self._lock:
            self._unrecorded.append(usage)
        with suppress(RuntimeError):  # the flow has stopped meanwhile
            self._loop.call_soon_threadsafe(self.record)

    def record(self) -> None:
        """Add the finished calls to the total and to the flow's spending, on the event loop."""
        with self._lock:
            for usage in self._unrecorded:
                record_usage(self.ctx, usage)
                count_for_caller(self._msg, usage)
                self._thread["usage"] = (Usage(**self._thread.get("usage", {})) + usage).to_json()
            self._unrecorded.clear()


def _withdraw_cut_calls(message: Any, streamed: Any, *, is_truncated: bool) -> None:
    """Mark calls with incomplete arguments as invalid, as they are without streaming."""
    calls, malformed = tool_calls_of(streamed, is_truncated=is_truncated)
    if not malformed or len(message.tool_calls) == len(calls) - len(malformed):
        return
    if isinstance(message, AIMessageChunk):  # the code has read the stream itself
        raise ModelError(CUT_CALL, code="cut")
    message.tool_calls = [c | {"type": "tool_call"} for c in calls if c["id"] not in malformed]
    message.invalid_tool_calls = [
        call | {"type": "invalid_tool_call", "args": malformed[call["id"]], "error": CUT_CALL}
        for call in calls
        if call["id"] in malformed
    ]


def current_meter() -> UsageMeter | None:
    """Return the meter of the graph whose step is running here."""
    handlers = getattr((var_child_runnable_config.get() or {}).get("callbacks"), "handlers", ())
    return next((each for each in handlers if isinstance(each, UsageMeter)), _inherited.get())


def _any_meter() -> UsageMeter | None:
    """Return the current meter, or that of the tool call whose message a node is handling here."""
    if meter := current_meter():
        return meter
    for call, meter in reversed(_of_tools.copy().items()):
        is_on_loop = meter.thread_id == threading.get_ident()
        if call in calls_of(platform(meter.ctx).handled(is_on_loop=is_on_loop) or {}):
            return meter
    return None


# LangChain only calls `get`, and adds the result to each call that has no meter yet.
register_configure_hook(cast("Any", SimpleNamespace(get=_any_meter)), True, UsageMeter)


@contextmanager
def metering(ctx: Context, call: str) -> Iterator[UsageMeter]:
    """Count and limit the LangChain models that the nodes of a tool call use."""
    meter = _of_tools[call] = UsageMeter(ctx, {}, {"_linkSource": [{"id": call}]})
    try:
        yield meter
    finally:
        _of_tools.pop(call)
        meter.record()
