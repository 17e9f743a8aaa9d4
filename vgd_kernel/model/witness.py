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


class Witness(Protocol):
    """Hears of the streams that are written for one message. It must not change the messages."""

    def began(self, node: str, msg: Message) -> None:
        """A node begins a stream (``ctx.pieces``) for this message."""

    def ended(self, node: str, msg: Message) -> None:
        """It has the whole answer, and is about to send this message."""


class WitnessContext(Protocol):
    """What every context of the engine has for witnesses."""

    def configs(self) -> Mapping[str, Node]:
        """Return the config of each node that runs in this process, by id."""

    def failure(self, node: str) -> str:
        """Return why a node did not start; empty when it did."""

    def offered(self, name: str) -> Mapping[str, Callable[..., Any]]:
        """Return what answers a question (see ``ctx.offer``), by id of the nodes that do."""

    def witness(self, msgid: str, witness: Witness) -> Callable[[], None]:
        """Make somebody the one witness of a message; return what ends that."""


def witnessing(ctx: Context) -> WitnessContext:
    """Return that part of a context."""
    return cast("WitnessContext", ctx)
