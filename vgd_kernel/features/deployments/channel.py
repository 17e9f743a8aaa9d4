"""Length-prefixed JSON frames over a stream, used by both ends of a server-worker link."""

import asyncio
import contextlib
import json
from typing import Any

from vgd_kernel.system.rpc import FramedStream, framed, read_framed
from vgd_kernel.system.tasks import awake_timeout

MAX_FRAME_BYTES = 256 * 1024 * 1024
"""A longer frame is corrupt or malicious; a flow of 25,000 nodes is about 10 MB."""

MAX_UNSENT_BYTES = 64 * 1024 * 1024
"""A peer with a larger write backlog is disconnected; it can reconnect and catch up."""

BATCH_BYTES = 64 * 1024


class Channel(FramedStream):
    """A JSON connection. Once it is closed, reads return None and writes do nothing."""

    @property
    def local_host(self) -> str:
        """The address of this end."""
        return str((self.writer.get_extra_info("sockname") or ("",))[0])

    async def read(self) -> dict[str, Any] | None:
        """Return the next object, or None if the peer is gone or sent an invalid frame."""
        text = await read_framed(self.reader, MAX_FRAME_BYTES)
        try:
            data = text and json.loads(text)
        except ValueError, RecursionError:
            return None
        return data if isinstance(data, dict) else None

    def write(self, data: dict[str, Any]) -> None:
        """Send an object. A peer that does not read is disconnected.

        Raises:
            ValueError: It is longer than `MAX_FRAME_BYTES`.
        """
        if self.writer.is_closing():
            return
        text = json.dumps(data, separators=(",", ":")).encode()
        if len(text) > MAX_FRAME_BYTES:
            raise ValueError(
                f"The frame is {len(text)} bytes, which exceeds the limit of {MAX_FRAME_BYTES}"
            )
        self.write_framed(text)
        if self.writer.transport.get_write_buffer_size() > MAX_UNSENT_BYTES:
            self.abort()

    async def send(self, data: dict[str, Any]) -> None:
        """Write an object, and wait for the write buffer to drain."""
        self.write(data)
        await self.drain()

    async def drain_or_abort(self, limit_s: float) -> None:
        """Wait for a slow peer, but disconnect one that reads nothing for ``limit_s``."""
        while True:
            unsent_bytes = self.writer.transport.get_write_buffer_size()
            with contextlib.suppress(TimeoutError):
                async with awake_timeout(limit_s):
                    return await self.drain()
            if self.writer.transport.get_write_buffer_size() >= unsent_bytes:
                return self.abort()

    async def close(self) -> None:
        """Flush for up to a second, then close."""
        self.writer.close()
        try:
            async with asyncio.timeout(1.0):
                await self.writer.wait_closed()
        except OSError:
            return  # the peer closed first
        except TimeoutError:
            await self.drop()

    async def drop(self) -> None:
        """Close without flushing."""
        self.abort()
        with contextlib.suppress(OSError):
            await self.writer.wait_closed()


class BatchingChannel(Channel):
    """A channel for metered links that holds logs and non-urgent state until the next frame."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        super().__init__(reader, writer)
        self._batch = bytearray()

    def write_framed(self, data: bytes) -> None:
        self._batch += framed(data)

    def write(self, data: dict[str, Any]) -> None:
        super().write(data)
        push = data.get("push")
        can_wait = push == "records" or (push == "state" and not data["state"]["confirm"])
        if not (can_wait and len(self._batch) < BATCH_BYTES) and not self.writer.is_closing():
            self.writer.write(bytes(self._batch))
            self._batch.clear()
