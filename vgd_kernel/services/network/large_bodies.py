"""The rest of a large body, read straight to where it stays.

In uvicorn's way a body is copied five times, in pieces of at most 256 KiB, and the connection rests
after each of them: 27 ms for the 6.6 MB of 25,000 nodes, 10 in this way.
"""

from __future__ import annotations

import asyncio
import io
from collections.abc import Callable, Iterable
from typing import Any

SMALLEST_BYTES = 1024 * 1024
"""Shorter bodies gain nothing."""

LARGEST_BYTES = 64 * 1024 * 1024
"""Longer ones are handed over piece by piece, so that nobody holds them as a whole who need not."""

AT_ONCE_BYTES = 1024 * 1024
"""Read at once, and then parsed."""


def length_of(headers: Iterable[tuple[bytes, bytes]]) -> int:
    """Return the length of a body that is to be read in this way, else 0."""
    text = next((value for name, value in headers if name == b"content-length"), b"")
    length = int(text) if text.isdigit() else 0
    return length if SMALLEST_BYTES <= length <= LARGEST_BYTES else 0


class LargeBody(asyncio.BufferedProtocol):
    """Has a connection until a body is there."""

    def __init__(
        self,
        length: int,
        begun: bytes | bytearray,
        owner: asyncio.Protocol,
        received: Callable[[memoryview, bytes | None], None],
        cycle: Any,
    ) -> None:
        """Make room for a body; the system gives the memory as the bytes come.

        Args:
            length: Of the body, in bytes.
            begun: What is there of it.
            owner: Has the connection before and after; told what else happens to it.
            received: Told of each part when it is in its place, with the last one of the body.
            cycle: uvicorn's, of the request. When it was answered already, nobody wants the rest,
                and that takes no memory.
        """
        self._cycle = cycle
        self._file = io.BytesIO(bytes(length))  # its view writes into these bytes: no copy
        self._view = self._file.getbuffer()
        self._view[: len(begun)] = begun
        self._end = self._at = len(begun)
        self._received = received
        self.connection_lost = owner.connection_lost  # type: ignore[method-assign]
        self.pause_writing = owner.pause_writing  # type: ignore[method-assign]
        self.resume_writing = owner.resume_writing  # type: ignore[method-assign]

    def get_buffer(self, sizehint: int) -> memoryview:
        """Return where the next bytes go, never beyond the end of the body."""
        left = len(self._view) - self._end
        self._at = 0 if self._cycle.response_complete else self._end
        return self._view[self._at : self._at + min(AT_ONCE_BYTES, left)]

    def buffer_updated(self, nbytes: int) -> None:
        """Take note of bytes that are there."""
        self._end += nbytes
        part = self._view[self._at : self._at + nbytes]
        if self._end < len(self._view):
            self._received(part, None)
        else:
            self._received(part, b"" if self._cycle.response_complete else self._file.getvalue())
