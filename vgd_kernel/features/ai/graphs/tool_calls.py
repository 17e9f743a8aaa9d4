"""Keeps the interrupts of the parallel tool calls in one LangGraph ``ToolNode`` apart.

LangGraph identifies an interrupt by its task, and replays the whole task with each answer. A call
that is a task of its own therefore gets only its own answers, and is not repeated once it is done.
"""

import asyncio
from collections.abc import Callable
from copy import copy
from dataclasses import replace
from typing import Any

from langchain_core.runnables import RunnableConfig
from langchain_core.runnables.config import ensure_config
from langgraph.config import get_config
from langgraph.func import task
from langgraph.prebuilt import ToolNode

from vgd_kernel.features.ai.graphs.usage_meter import current_meter


def invoke_in_order(
    original: Callable[..., Any],
    node: ToolNode,
    input: Any,
    config: RunnableConfig | None = None,
    **named: Any,
) -> Any:
    """Make the calls one by one, so that they ask in the same order each time.

    Waiting for tasks here would hold a thread of the pool that they need.
    """
    if current_meter() is not None:
        config = {**(config or ensure_config()), "max_concurrency": 1}
    return original(node, input, config, **named)


async def invoke_as_tasks(
    original: Callable[..., Any],
    node: ToolNode,
    input: Any,
    config: RunnableConfig | None = None,
    **named: Any,
) -> Any:
    """Make each of several calls in a task of its own."""
    if current_meter() is None or not _can_start_tasks() or len(node._parse_input(input)[0]) < 2:
        return await original(node, input, config, **named)

    async def start(call: Any, input_type: Any, runtime: Any) -> Any:
        async def tool_call() -> Any:
            own = get_config()["configurable"].items()
            of_task = {key: value for key, value in own if key.startswith(("__", "checkpoint_"))}
            merged = runtime.config | {"configurable": runtime.config["configurable"] | of_task}
            return await node._arun_one(call, input_type, replace(runtime, config=merged))

        return await task(tool_call)()  # the calls start in order, which gives each a stable ID

    batch: Any = copy(node)
    batch.afunc, batch._arun_one = batch._afunc, start
    return await original(batch, input, config, **named)


def _can_start_tasks() -> bool:
    """Return whether this is the event loop of a running graph."""
    schedule = ensure_config()["configurable"].get("__pregel_call")
    return getattr(schedule, "keywords", {}).get("loop") is asyncio.get_running_loop()
