"""Handlers that pass messages on to another process, many at a time.

A task for each message would cost more than the crossing. So the engine hands such a handler its
messages one by one with a ticket, and keeps one task for all that came in one turn of the loop.
"""

from __future__ import annotations

from typing import Any, Protocol

from vgd_kernel.model.events import StatusFill
from vgd_kernel.model.message import Message


class Ticket(Protocol):
    """Hears what becomes of messages."""

    def resume(self, msg: Message) -> None:
        """Take note that what the node does next comes of this message."""

    def finish(self, msg: Message, outcome: Any) -> None:
        """Take the end of a message; the outcome is an exception when it failed."""


class Pipeline:
    """Base of such handlers."""

    def submit(self, msg: Message, ticket: Ticket) -> None:
        """Take a message; the ticket is finished once for it."""
        raise NotImplementedError

    def flush(self) -> None:
        """Pass on the messages that were taken."""
        raise NotImplementedError

    def expect(self) -> None:
        """Wait some microseconds for the answer to a lone message, if it is likely to come."""

    def show(self, fill: StatusFill, text: str) -> None:
        """Show a status that no status node hears; the engine puts its own function here."""
