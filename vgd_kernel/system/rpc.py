"""Length-prefixed frames, and requests that wait for their answers.

A frame is a four-byte length followed by that many bytes. The length is big-endian on the network
and little-endian between the processes of one machine. Each protocol chooses its own encoding.
"""

import asyncio
import itertools
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, Literal

ByteOrder = Literal["big", "little"]


def framed(data: bytes, order: ByteOrder = "big") -> bytes:
    """Return data with its length in front."""
    return len(data).to_bytes(4, order) + data


def take_frames(buffer: bytearray, order: ByteOrder = "big") -> Iterator[bytearray]:
    """Remove the complete frames from a buffer, one at a time, and yield their data."""
    while len(buffer) >= (end := int.from_bytes(buffer[:4], order) + 4):
        data = buffer[4:end]
        del buffer[:end]
        yield data


async def read_framed(reader: asyncio.StreamReader, max_bytes: int) -> bytes | None:
    """Return the data of the next frame; None if the stream has ended or the frame is too long."""
    try:
        size = int.from_bytes(await reader.readexactly(4))
        return await reader.readexactly(size) if size <= max_bytes else None
    except EOFError, OSError:
        return None


class FramedStream:
    """Both directions of a connection; a subclass adds the encoding of its protocol."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    def write_framed(self, data: bytes) -> None:
        """Send a frame; this does nothing when the connection is closed."""
        if not self.writer.is_closing():
            self.writer.write(framed(data))

    async def drain(self) -> None:
        """Wait until the peer has taken most of what was written, or is gone."""
        with suppress(OSError):  # the reader sees the end
            await self.writer.drain()

    def abort(self) -> None:
        """Close without sending what is left; the reader sees the end."""
        self.writer.transport.abort()


class PendingRequests:
    """The futures of unanswered requests, by number or another key.

    An answer for an unknown key is ignored: its request has timed out or was canceled.
    """

    def __init__(self, first_number: int = 1) -> None:
        self._numbers = itertools.count(first_number)
        self._futures: dict[Hashable, asyncio.Future[Any]] = {}

    def __len__(self) -> int:
        return len(self._futures)

    def __iter__(self) -> Iterator[Hashable]:
        return iter(tuple(self._futures))

    def next_number(self) -> int:
        return next(self._numbers)

    def add(self, key: Hashable) -> asyncio.Future[Any]:
        """Return the future for an answer; it is forgotten when it is done."""
        future = self._futures[key] = asyncio.get_running_loop().create_future()
        future.add_done_callback(
            lambda _: self._futures.get(key) is future and self._futures.pop(key)
        )
        return future

    @contextmanager
    def expect(self, key: Hashable) -> Iterator[asyncio.Future[Any]]:
        """Provide the future for an answer to a block that sends the request and waits."""
        future = self._futures[key] = asyncio.get_running_loop().create_future()
        try:
            yield future
        finally:
            self._futures.pop(key, None)

    def settle(self, key: Hashable, result: Any = None, error: Exception | None = None) -> None:
        """Answer a request with its result, or fail it with an error."""
        future = self._futures.get(key)
        if future is None or future.done():
            return
        if error is None:
            future.set_result(result)
        else:
            future.set_exception(error)

    def fail_all(self, make_error: Callable[[], Exception]) -> None:
        """Fail every request, each with an error of its own so that tracebacks stay apart."""
        for key in self:
            self.settle(key, error=make_error())

    def cancel_all(self) -> None:
        for future in self._futures.values():
            future.cancel()
