"""The body of an HTTP answer that is sent part by part, as a flow writes it."""

from __future__ import annotations

from collections.abc import Callable

MAX_UNSENT_BYTES = 16 * 1024 * 1024
"""A client that lags further counts as disconnected. A model writes 1 KB per second."""


def _nothing() -> None:
    """The default callback."""


class StreamedBody:
    """The buffer of a streamed response, between the node that writes it and the server.

    Attributes:
        size_bytes: The total number of bytes written.
        has_ended: Nothing more will be written.
        is_abandoned: The client has disconnected, so writes are dropped.
        on_change: Set by the server. Called when there is more to `take`, or at the end.
        on_abandon: Set by the node. Called once if the client disconnects before the end.
    """

    def __init__(self) -> None:
        self.size_bytes = 0
        self.has_ended = self.is_abandoned = False
        self.on_change: Callable[[], None] = _nothing
        self.on_abandon: Callable[[], None] = _nothing
        self._unsent = bytearray()

    def write(self, part: bytes, *, is_last: bool = False) -> None:
        """Add a part; does nothing after the end."""
        if self.has_ended:
            return
        if len(self._unsent) > MAX_UNSENT_BYTES:
            self.abandon()
            return
        self._unsent += part
        self.size_bytes += len(part)
        self.has_ended = is_last
        self.on_change()

    def take(self) -> bytes:
        """Return what was written since the last call."""
        unsent, self._unsent = self._unsent, bytearray()
        return bytes(unsent)

    def abandon(self) -> None:
        """Record that the client has stopped reading. Does nothing after the end."""
        if not self.has_ended:
            self.has_ended = self.is_abandoned = True
            self._unsent.clear()
            self.on_change()
            self.on_abandon()
