"""Counts the models that a written graph calls, and applies the flow's budgets to them."""

from __future__ import annotations

import asyncio
import logging
import sys
import threading
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import replace
from typing import Any
from uuid import UUID

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.runnables.config import var_child_runnable_config
from langchain_core.tracers.context import register_configure_hook

from vgd_kernel.features.ai.chat_models import ChatModels, ModelSettings, Usage
from vgd_kernel.features.ai.models.spending import (
    TokenCount,
    check_budgets,
    need_price,
    record_usage,
)
from vgd_kernel.features.ai.models.streaming import TRUNCATED, ending_of
from vgd_kernel.features.ai.models.tool_usage import count_for_caller
from vgd_kernel.model.context import Context
from vgd_kernel.model.message import Message
from vgd_kernel.system import patches

_REMEDY = "The graph calls it, so add a chat model with this model name and its prices to the flow."

_inherited: ContextVar[UsageMeter | None] = ContextVar("usage_meter", default=None)
"""The meter of a thread that a step has started. LangChain adds it to each call's callbacks."""

register_configure_hook(_inherited, inheritable=True)

# LangChain logs a callback's error before it raises it, and the graph's node reports it anyway.
logging.getLogger("langchain_core.callbacks.manager").addFilter(
    lambda record: not record.getMessage().startswith("Error in UsageMeter.")
)


class UsageMeter(BaseCallbackHandler):
    """A LangChain callback for one run of a graph. Synchronous steps call it from other threads.

    Those threads never wait for the event loop, which may itself be waiting for them.
    """

    raise_error = run_inline = True

    def __init__(self, ctx: Context, thread: dict[str, Any], msg: Message) -> None:
        """``thread`` is the record whose ``usage`` is the total, also across interrupts."""
        self.ctx = ctx
        self._thread = thread
        self._msg = msg
        self._loop = asyncio.get_running_loop()
        self._models = ctx.service(ChatModels).in_run(ctx)  # type: ignore[type-abstract]  # protocol
        self._calls: dict[UUID, tuple[ModelSettings, list[str], TokenCount, float]] = {}
        self._streamed: dict[UUID, list[Any]] = {}
        self._unrecorded: list[Usage] = []
        self._lock = threading.Lock()
        self.is_truncated = False  # the latest answer
        patches.runs.apply(patches.inherited_by_threads, _inherited, current_meter)

    def on_llm_start(
        self, serialized: Any, prompts: list[str], *, run_id: UUID, **run: Any
    ) -> None:
        """Refuse a call that a budget does not allow. LangChain calls this for chat models too."""
        if self._loop.is_closed():  # a thread has outlived the flow
            return
        if "langchain_openai" in sys.modules:
            patches.runs.apply(patches.openai_stream_usage, lambda: bool(current_meter()))
        settings = self._settings_of(run.get("metadata") or {})
        budgets = [model.budget for model in self._models]
        need_price(settings, budgets, _REMEDY)
        with self._lock:
            check_budgets(self.ctx, budgets, *self._unrecorded)
        self._calls[run_id] = settings, prompts, TokenCount(), self.ctx.now()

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

    def on_llm_end(self, response: Any, *, run_id: UUID, **_: Any) -> None:
        """Record the usage of a call."""
        self._streamed.pop(run_id, None)
        if run_id not in self._calls or not (answers := next(iter(response.generations), None)):
            return
        count, message = self._calls[run_id][2], getattr(answers[0], "message", None)
        if hasattr(message, "usage_metadata") and not count.tokens["input_tokens"]:
            count.add(message)
        metadata = (answers[0].generation_info or {}) | getattr(message, "response_metadata", {})
        self.is_truncated = bool(TRUNCATED.fullmatch(ending_of(metadata)))
        self._count(run_id, [answers[0].text, *map(str, getattr(message, "tool_calls", ()))])

    def on_llm_error(self, error: BaseException, *, run_id: UUID, **_: Any) -> None:
        """Record a call that was stopped or has answered in part, which is billed too."""
        streamed = self._streamed.pop(run_id, [])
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


def current_meter() -> UsageMeter | None:
    """Return the meter of the graph whose step is running here."""
    handlers = getattr((var_child_runnable_config.get() or {}).get("callbacks"), "handlers", ())
    return next((each for each in handlers if isinstance(each, UsageMeter)), _inherited.get())
