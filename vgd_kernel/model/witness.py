"""How a node of the platform learns what models do for a message that it has sent.

``ctx.follow`` gives the pieces of answers. A witness also learns which node writes each, what that
node got and what it sends: a chat makes its sources, costs and test cases of that.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Protocol, cast

from vgd_kernel.model.context import Context
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node


class StreamObserver(Protocol):
    """Is notified when a node starts or finishes streaming its answer to one message.

    Unlike ``ctx.follow``, it also gets the node and its input and output messages, from which a
    chat derives sources, costs and test cases. It must not modify them.
    """

    def began(self, node: str, msg: Message) -> None:
        """A node has started a stream (``ctx.pieces``) for this message."""

    def ended(self, node: str, msg: Message) -> None:
        """The node has the complete answer, and is about to send this message."""


class ObserverContext(Protocol):
    """The members of every engine context that stream observers use."""

    def configs(self) -> Mapping[str, Node]:
        """Return the config of each node that runs in this process, by id."""

    def failure(self, node: str) -> str:
        """Return why a node did not start; empty when it did."""

    def offered(self, name: str) -> Mapping[str, Callable[..., Any]]:
        """Return the handlers of a query (see ``ctx.offer``), by node ID."""

    def observe_streams(self, msgid: str, observer: StreamObserver) -> Callable[[], None]:
        """Set the only observer of a message. Returns a function that removes it."""


def observer_context(ctx: Context) -> ObserverContext:
    """Cast a context to `ObserverContext`."""
    return cast("ObserverContext", ctx)
