"""RPC between mesh members over one stream: a four-byte length, then MessagePack.

The side that dialed sends ``[number, topic, body]``; the other replies ``[number, error, body]``.

`splice` copies bytes between two streams, to relay a connection.
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Awaitable, Callable
from typing import Any

import msgspec

from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.system.rpc import FramedStream, PendingRequests, read_framed
from vgd_kernel.system.tasks import TaskSet

MAX_BYTES = 16 * 1024 * 1024
"""The maximum size of a request or response; send bulk data over wires or in several requests."""

MAX_CONCURRENT = 64
"""Concurrent requests per connection; further ones wait in the socket buffers."""

FLUSH_LIMIT_S = 30.0

Frame = tuple[int, str, Any]

logger = logging.getLogger(__name__)

_decode = msgspec.msgpack.Decoder(Frame).decode


class MeshStream(FramedStream):
    """A connection to a member."""

    async def read(self) -> Frame | None:
        """Return the next frame; None if the peer disconnected or sent invalid data."""
        data = await read_framed(self.reader, MAX_BYTES)
        try:
            return None if data is None else _decode(data)
        except msgspec.DecodeError, RecursionError:
            return None

    def write(self, frame: Frame) -> None:
        """Send a frame; nothing happens when the connection is closed.

        Raises:
            PeerError: It is too large, or holds what MessagePack cannot carry.
        """
        try:
            data = msgspec.msgpack.encode(frame)
        except (TypeError, OverflowError, RecursionError) as error:
            raise PeerError(f"cannot send this to a member: {error}") from None
        if len(data) > MAX_BYTES:
            raise PeerError(
                f"The message is {len(data):,} bytes, which exceeds the mesh limit of "
                f"{MAX_BYTES:,}. Send it in chunks."
            )
        self.write_framed(data)


async def splice(near: MeshStream, far: MeshStream) -> int:
    """Copy bytes both ways until one side closes; return the number received from ``far``."""
    counts = {near: 0, far: 0}

    async def pump(source: MeshStream, sink: MeshStream) -> bool:
        """Return whether the source has ended, rather than the sink."""
        while True:
            try:
                piece = await source.reader.read(256 * 1024)
            except OSError:
                return True
            if not piece or sink.writer.is_closing():
                return not piece
            counts[source] += len(piece)
            try:
                sink.writer.write(piece)
                await sink.writer.drain()
            except OSError:
                return False

    pumps = [asyncio.ensure_future(pump(*ends)) for ends in ((near, far), (far, near))]
    try:
        done, others = await asyncio.wait(pumps, return_when=asyncio.FIRST_COMPLETED)
        if others and not done.pop().result():  # the closed side's last bytes are still to be read
            await asyncio.wait(others, timeout=FLUSH_LIMIT_S)
        with contextlib.suppress(OSError):  # the last bytes may still wait for a slow link
            async with asyncio.timeout(FLUSH_LIMIT_S):
                for stream in (near, far):
                    transport = stream.writer.transport
                    if not transport.is_closing() and transport.get_write_buffer_size():
                        stream.writer.close()
                        await stream.writer.wait_closed()
    finally:
        for task in pumps:
            task.cancel()
        near.abort()
        far.abort()
    return counts[far]


class PeerClient:
    """The client side of a connection.

    Attributes:
        host: The host that was dialed; empty for a relayed connection.
        via: The name of the relaying member.
        used_s: The monotonic time of the last request.
        is_open: The connection accepts requests.
    """

    def __init__(self, stream: MeshStream, *, host: str = "", via: str = "") -> None:
        """Wrap a stream; requests are answered while `run` runs."""
        self.host = host
        self.via = via
        self.used_s = time.monotonic()
        self.is_open = True
        self._stream = stream
        self._pending = PendingRequests()
        self._is_retired = False

    async def run(self) -> None:
        """Read answers until the connection ends."""
        try:
            while (frame := await self._stream.read()) is not None:
                number, error, body = frame
                self._pending.settle(number, body, PeerError(error) if error else None)
        finally:
            self.is_open = False
            self._stream.abort()
            self._pending.fail_all(_broken)

    async def request(self, topic: str, body: Any) -> Any:
        """Send a request and return the response.

        Raises:
            PeerError: The connection broke, or the other end answered with an error.
        """
        number = self._pending.next_number()
        self.used_s = time.monotonic()
        if not self.is_open:
            raise _broken()
        try:
            with self._pending.expect(number) as answer:
                self._stream.write((number, topic, body))
                return await answer
        finally:
            if self._is_retired:
                self.retire()

    def retire(self) -> None:
        """Close the connection once no request is pending."""
        self._is_retired = True
        self.is_open = False
        if not self._pending:
            self._stream.abort()


def _broken() -> PeerError:
    return PeerError("the connection closed before the response arrived")


async def answer_requests(stream: MeshStream, answer: Callable[[str, Any], Awaitable[Any]]) -> None:
    tasks, room = TaskSet("mesh connection"), asyncio.Semaphore(MAX_CONCURRENT)

    async def reply(number: int, topic: str, body: Any) -> None:
        try:
            stream.write((number, "", await answer(topic, body)))
        except VgdError as error:
            stream.write((number, str(error) or type(error).__name__, None))
        except Exception as error:  # the client gets the error, and this member keeps running
            logger.exception("A request for %r failed", topic)
            stream.write((number, f"{type(error).__name__}: {error}", None))
        await stream.drain()

    try:
        while (frame := await stream.read()) is not None:
            await room.acquire()
            tasks.spawn(reply(*frame)).add_done_callback(lambda _: room.release())
    finally:
        await tasks.close()
