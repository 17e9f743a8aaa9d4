"""JSON objects over a stream: four bytes of length, then the text. Both ends of a link use it."""

from __future__ import annotations

import asyncio
import contextlib
import json
from typing import Any

from vgd_kernel.system.rpc import FramedStream, framed, read_framed
from vgd_kernel.system.tasks import awake_timeout

MAX_FRAME_BYTES = 256 * 1024 * 1024
"""A longer frame is nonsense or an attack; a flow of 25,000 nodes is about 10 MB."""

MAX_UNSENT_BYTES = 64 * 1024 * 1024
"""A peer that lets more pile up is too slow and is cut off; it can come back and catch up."""

BATCH_BYTES = 64 * 1024


class Channel(FramedStream):
    """One connection. Reading ends with None; writing to a closed one does nothing."""

    @property
    def local_host(self) -> str:
        """The address of this end."""
        return str((self.writer.get_extra_info("sockname") or ("",))[0])

    async def read(self) -> dict[str, Any] | None:
        """Return the next object; None when the other side is gone or talks nonsense."""
        text = await read_framed(self.reader, MAX_FRAME_BYTES)
        try:
            data = text and json.loads(text)
        except (ValueError, RecursionError):
            return None
        return data if isinstance(data, dict) else None

    def write(self, data: dict[str, Any]) -> None:
        """Send an object; a peer that does not read is cut off.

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
        """Write an object, and wait until the peer has taken most of what was written."""
        self.write(data)
        await self.drain()

    async def drain_or_abort(self, limit_s: float) -> None:
        """Wait for a slow peer, but cut off one that takes nothing for so long."""
        while True:
            unsent_bytes = self.writer.transport.get_write_buffer_size()
            with contextlib.suppress(TimeoutError):
                async with awake_timeout(limit_s):
                    return await self.drain()
            if self.writer.transport.get_write_buffer_size() >= unsent_bytes:
                return self.abort()

    async def close(self) -> None:
        """Send what is left, at most for a second, and close."""
        self.writer.close()
        try:
            async with asyncio.timeout(1.0):
                await self.writer.wait_closed()
        except OSError:
            return  # the other side was faster
        except TimeoutError:
            await self.drop()

    async def drop(self) -> None:
        """Close without sending what is left."""
        self.abort()
        with contextlib.suppress(OSError):
            await self.writer.wait_closed()


class BatchingChannel(Channel):
    """For a metered link: log records and state that nothing waits for go with the next frame."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        super().__init__(reader, writer)
        self._batch = bytearray()

    def write_framed(self, data: bytes) -> None:
        """Add a frame to the batch."""
        self._batch += framed(data)

    def write(self, data: dict[str, Any]) -> None:
        super().write(data)
        push = data.get("push")
        can_wait = push == "records" or (push == "state" and not data["state"]["confirm"])
        if not (can_wait and len(self._batch) < BATCH_BYTES) and not self.writer.is_closing():
            self.writer.write(bytes(self._batch))
            self._batch.clear()
