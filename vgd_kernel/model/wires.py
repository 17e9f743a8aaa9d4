"""Wires that lead to another process: what the hidden node ``wire out`` asks of the world.

A flow whose nodes are placed on several workers is cut; each wire that crosses becomes such a node.
The worker that hosts a run provides the implementation.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol, runtime_checkable

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import Message

OnError = Callable[[str | BaseException, Message | None], None]
"""Reports an error of a node, as `Context.error` does."""


class PoisonError(MessageError):
    """A message that was given up because it ended the worker that took it, again and again."""


class WireOut(Protocol):
    """The near end of a wire to another process."""

    @property
    def full(self) -> bool:
        """It cannot take more: the sources of the flow wait, where the flow's policy is to wait."""

    def send(self, msg: Message) -> None:
        """Take a message, which is the wire's own from now on.

        It is delivered at least once, in order, and stays on disk until the other side has it.

        Raises:
            MessageError: It cannot travel, or is too large.
        """


class ShiftOut(Protocol):
    """What divides messages between this run and a canary."""

    def send(self, msg: Message) -> None:
        """Take a message, for one side or the other."""

    def flush(self) -> None:
        """Hand on all that waits."""

    def to_json(self) -> dict[str, Any]:
        """Return where the slots are."""


@runtime_checkable
class Wires(Protocol):
    """The wires of one run to other processes."""

    def wire(self, id: str, error: OnError) -> WireOut:
        """Return a wire.

        Args:
            id: Of the crossing; the node that stands for it has the same.
            error: Told of messages that are given up later.

        Raises:
            PlatformError: There is no such wire.
        """

    def when_safe(self, call: Callable[[], None]) -> None:
        """Call once all that was sent over wires until now is on disk, or acknowledged."""

    def shift(self, id: str, keep: Callable[[Message], None], error: OnError) -> ShiftOut:
        """Return a shift; ``keep`` sends a message to the nodes here, the rest is as in `wire`."""
