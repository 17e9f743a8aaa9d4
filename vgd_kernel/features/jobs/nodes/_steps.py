"""Shared code of the workflow step nodes (notebook and job): joining inputs, and parameters.

``msg.steps`` maps the node id of each earlier step to its results, so a step can get any of them by
name. A step with several inputs waits for all of them: messages with a common origin share an id,
and the last key of ``steps`` identifies the sender.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.platform_context import platform
from vgd_kernel.model.services import RESUMED_SINCE, NotebookResult, StepMemory

Perform = Callable[[Message, dict[str, Any]], Awaitable[NotebookResult]]
"""Does the work of a step; gets the message and the values that are offered by name."""

MOST_WAITING = 1000
"""Maximum incomplete joins; the oldest is dropped, since a branch may have failed."""


def handler(ctx: Context, perform: Perform) -> Receive:
    """Return a step's handler, which joins its inputs, runs the step and sends the results."""
    last = _memory_of(ctx)
    gathering = _Gathering(ctx, last)
    turn = asyncio.Lock()

    async def receive(msg: Message) -> None:
        whole = gathering.take(msg)
        if whole is None:
            return
        async with turn:
            steps, payload = whole["steps"], whole.get("payload")
            last[ctx.id] = (str(whole.get("_msgid")), steps)
            offered = {name: value for results in steps.values() for name, value in results.items()}
            offered |= payload if isinstance(payload, dict) else {}
            try:
                done = await perform(whole, offered)
            except Exception:
                ctx.status("red", "dot", "failed")
                raise
            took = f"{done.duration_s:.1f} s"
            if done.cached:
                ctx.status("green", "ring", f"cached ({took})")
            else:
                ctx.status("green", "dot", took)
            whole["payload"] = done.results
            whole["run"] = {
                "output": str(done.output), "duration": done.duration_s, "cached": done.cached,
            }  # fmt: skip
            before = {id: results for id, results in steps.items() if id != ctx.id}
            whole["steps"] = {**before, ctx.id: done.results}
            ctx.send(whole)

    return receive


def _memory_of(ctx: Context) -> StepMemory:
    """Return the memory of the steps of this flow; a run without one begins anew."""
    try:
        return ctx.service(StepMemory)
    except PlatformError:
        return StepMemory()


class _Gathering:
    """Joins the messages of several upstream steps."""

    def __init__(self, ctx: Context, last: StepMemory) -> None:
        self._last = last
        self._ctx = platform(ctx)
        self._begins_here = ctx.env(RESUMED_SINCE) == "inf"
        self._waiting: dict[str, dict[str, Message]] = {}

    def take(self, msg: Message) -> Message | None:
        """Return the joined message with ``steps``, or None while inputs are missing."""
        steps = msg.get("steps")
        steps = dict(steps) if isinstance(steps, dict) else {}
        source, before = next(reversed(steps), ""), self._ctx.steps_before
        id = str(msg.get("_msgid"))
        last_id, known = self._last.get(self._ctx.id, ("", {}))
        again = id == last_id
        if source in before and len(before) > 1 and not again:
            return self._gather(id, source, before, msg)
        msg["steps"] = {**known, **steps} if again or self._begins_here else steps
        return msg

    def _gather(
        self, id: str, source: str, before: tuple[str, ...], msg: Message
    ) -> Message | None:
        came = self._waiting.setdefault(id, {})
        came[source] = msg
        missing = len(before) - len(came)
        if missing:
            self._ctx.status("yellow", "ring", f"waiting for {missing} more")
            if len(self._waiting) > MOST_WAITING:
                del self._waiting[next(iter(self._waiting))]
            return None
        del self._waiting[id]
        return _merged([came[step] for step in before])


def _merged(msgs: list[Message]) -> Message:
    """Merge messages, combining their steps and payloads."""
    merged: Message = {}
    for msg in msgs:
        for key in ("steps", "payload"):
            if isinstance(merged.get(key), dict) and isinstance(msg.get(key), dict):
                msg[key] = {**merged[key], **msg[key]}
        merged |= msg
    return merged
