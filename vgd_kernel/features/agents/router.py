"""The interface of the router, through which nodes make outgoing calls in any protocol.

A config node opens a `Link` to its target; the nodes that use it call through their `Caller`::

    link = router.link(target, ctx)
    caller = router.caller(ctx, send_again)
    reply = await caller.call(link, Call(address, payload), msg)

`Target`, `Call` and `Reply` are defined in `vgd_kernel.features.agents.calls`.
"""

from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from typing import Any, Protocol, runtime_checkable

from vgd_kernel.features.agents.calls import Call, CallFailedError, Reply, Target
from vgd_kernel.model.context import Context
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.telemetry.tracing import TraceContext


class Link(Protocol):
    """A connection with its credentials, policy and circuit breaker."""

    @property
    def target(self) -> Target:
        """The destination and settings of the connection."""

    async def call(self, call: Call, trace: TraceContext | None = None) -> Reply:
        """Call with the target's retry policy; the reply's ``call`` lists the attempts.

        Raises:
            CallFailedError: No attempt gave a result; its ``cause`` lists them.
        """

    def watch(self, on_change: Callable[[], None]) -> Callable[[], None]:
        """Subscribe to changes of the target, such as its tools; return the unsubscriber."""

    def try_now(self) -> None:
        """Let the next call through, even if the circuit is open."""

    async def close(self) -> None:
        """Close the connection."""


class Caller(Protocol):
    """The calls of one node: its recent ones, its dead letters, and its status."""

    async def call(self, link: Link, call: Call, msg: Message) -> Reply:
        """Make a call in a message's trace, and add it to the node's recent calls.

        Raises:
            CallFailedError: See `Link.call`.
        """

    async def keep(self, msg: Message, error: CallFailedError) -> None:
        """Store a message as a dead letter, and put its ID in ``error.cause["letter"]``."""

    def serializable_copy(self, msg: Message) -> Message:
        """Return a copy of a message's serializable properties, with its trace context."""

    def show(self, text: str, *, is_problem: bool = False) -> None:
        """Set the status text that precedes the dead letter count; empty clears it."""


@runtime_checkable
class Router(Protocol):
    def link(self, target: Target, ctx: Context) -> Link:
        """Return a link that lasts until the node stops; it connects for its first call.

        Raises:
            AddressError: No such protocol is installed.
        """

    def temporary_link(
        self, target: Target, service: FindService
    ) -> AbstractAsyncContextManager[Link]:
        """Return a link for a form, outside any run: one attempt, and no user prompts."""

    def caller(
        self, ctx: Context, send_again: Callable[[Message], Awaitable[Any]] | None = None
    ) -> Caller:
        """Create a node's `Caller`. Call this once, in the node's ``start``.

        Args:
            send_again: Reprocesses a dead letter's message; None disables the dead-letter queue.
        """
