"""The body of an HTTP answer that is sent part by part, as a flow writes it."""

from __future__ import annotations

from collections.abc import Callable

MOST_UNSENT_BYTES = 16 * 1024 * 1024
"""A client that is further behind than this counts as gone; a model writes 1 KB a second."""


def _nothing() -> None:
    """Stand for a listener that nobody has set."""


class StreamedBody:
    """Between the node that writes and the server that sends.

    Attributes:
        size_bytes: Of all that was written.
        has_ended: Nothing more will be written.
        is_abandoned: The client has left; what is written is dropped.
        on_change: Set by who sends; called when there is more to `take`, or the end has come.
        on_abandon: Set by who writes; called once when the client leaves before the end.
    """

    def __init__(self) -> None:
        """Begin empty."""
        self.size_bytes = 0
        self.has_ended = self.is_abandoned = False
        self.on_change: Callable[[], None] = _nothing
        self.on_abandon: Callable[[], None] = _nothing
        self._unsent = bytearray()

    def write(self, part: bytes, *, is_last: bool = False) -> None:
        """Add a part; does nothing after the end."""
        if self.has_ended:
            return
        if len(self._unsent) > MOST_UNSENT_BYTES:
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
        """Take note that nobody reads on; harmless after the end."""
        if not self.has_ended:
            self.has_ended = self.is_abandoned = True
            self._unsent.clear()
            self.on_change()
            self.on_abandon()
