"""Protocols for sending messages to other processes (``wire out`` nodes) and to a canary.

When a flow is split across workers, each crossing wire becomes such a node. The worker that hosts a
run provides the implementation.
"""

from collections.abc import Callable
from typing import Any, Protocol, runtime_checkable

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import Message

WIRE_OUT = "wire out"
"""Type of the node that hands messages to a crossing."""

OnError = Callable[[str | BaseException, Message | None], None]
"""Reports an error of a node, as `Context.error` does."""


class PoisonError(MessageError):
    """A message was abandoned because it repeatedly crashed the worker that received it."""


class WireOut(Protocol):
    """The sending end of a wire to another process."""

    @property
    def full(self) -> bool:
        """Whether its buffer is full, which pauses the sources if the flow's policy is to wait."""

    def send(self, msg: Message) -> None:
        """Send a message, and take ownership of it.

        It is delivered at least once, in order, and stays on disk until the other side has it.

        Raises:
            MessageError: It cannot be serialized or is too large.
        """


class ShiftOut(Protocol):
    """Splits traffic between this run and a canary."""

    def send(self, msg: Message) -> None:
        """Route a message to one of the two sides."""

    def flush(self) -> None:
        """Send all buffered messages."""

    def to_json(self) -> dict[str, Any]:
        """Return the current assignment of the slots."""


@runtime_checkable
class Wires(Protocol):
    def wire(self, id: str, error: OnError) -> WireOut:
        """Return a wire.

        Args:
            id: The ID of the crossing, and of its ``wire out`` node.
            error: Called for messages that are abandoned later.

        Raises:
            PlatformError: There is no such wire.
        """

    def when_safe(self, call: Callable[[], None]) -> None:
        """Call back when all messages sent so far are on disk or acknowledged."""

    def shift(self, id: str, keep: Callable[[Message], None], error: OnError) -> ShiftOut:
        """Return a traffic split. ``keep`` sends a message to the local nodes; see `wire`."""
