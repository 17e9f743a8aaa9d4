"""Calls of a flow: of its live run, or of one that is started for the call alone."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.model import Message

if TYPE_CHECKING:
    from vgd_kernel.features.ai.notebook.chat import Chat
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.live_run import LiveRun


class FlowCalls:
    """The part of a `Flow` that asks it and returns its answers."""

    if TYPE_CHECKING:  # what a Flow has

        @property
        def live(self) -> LiveRun | None:
            """The run that goes on, if one does."""

        def run(self) -> LiveRun:
            """Start a run."""

    def chat(self, node: str | None = None, *, height: int = 480) -> Chat:
        """Return a chat with the flow: shown as the last line of a cell, or asked from code.

        It talks to the live run, which is started, or brought up to date with the flow; for a
        deployment see `Deployment.chat`. A flow that has a *chat*, *agent* or *answer* node and no
        *chat in* gets a *chat in* and a *chat out* node, wired to it.

        Args:
            node: Id or name of the *chat in* node, or of the node that is to answer; needed only
                when there are several.
            height: In CSS pixels.

        Raises:
            UnknownNodeError: Nothing in the flow could answer, or several could; says what to do.
            FlowInvalidError: The flow has errors.
        """
        from vgd_kernel.features.ai.notebook.chat_wiring import chat_of

        return chat_of(cast("Flow", self), node, height)

    def call(self, msg: Message | Any = None, **where: Any) -> Message:
        """Send a message and return the answer; see `LiveRun.call` for the arguments.

        Asks the flow's live run; without one, one is started for this call alone.
        """
        if self.live is not None:
            return self.live.call(msg, **where)
        with self.run() as run:
            return run.call(msg, **where)

    async def acall(self, msg: Message | Any = None, **where: Any) -> Message:
        """Do what `call` does, without blocking the caller's loop."""
        if self.live is not None:
            return await self.live.acall(msg, **where)
        async with self.run() as run:
            return await run.acall(msg, **where)

    def map(self, items: Iterable[Any], **where: Any) -> list[Any]:
        """Call with every item and return the answers in order; see `LiveRun.map`.

        Asks the flow's live run; without one, one is started for these calls alone.
        """
        if self.live is not None:
            return self.live.map(items, **where)
        with self.run() as run:
            return run.map(items, **where)

    async def amap(self, items: Iterable[Any], **where: Any) -> list[Any]:
        """Do what `map` does, without blocking the caller's loop."""
        if self.live is not None:
            return await self.live.amap(items, **where)
        async with self.run() as run:
            return await run.amap(items, **where)


__all__ = ("FlowCalls",)
