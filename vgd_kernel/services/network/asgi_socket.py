"""The server side of a WebSocket, over ASGI."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

from vgd_kernel.model.values.well_formed import well_formed

logger = logging.getLogger(__name__)

QUEUE_SIZE = 10_000
"""Maximum queued messages; a client that falls further behind is disconnected."""

CLOSE_LIMIT_S = 1.0
"""Timeout for sending the queued messages when closing."""


class AsgiSocket:
    """An accepted WebSocket over ASGI; implements `model.net.http.MessageSocket`."""

    def __init__(
        self,
        receive: Callable[[], Awaitable[dict[str, Any]]],
        send: Callable[[dict[str, Any]], Awaitable[None]],
    ) -> None:
        self._receive = receive
        self._send = send
        self._open = True
        self._out: asyncio.Queue[str | bytes] = asyncio.Queue(QUEUE_SIZE)
        self._writer = asyncio.get_running_loop().create_task(self._write())

    def send(self, data: str | bytes) -> None:
        """Queue a message; does nothing when the socket is closed."""
        if not self._open:
            return
        try:
            self._out.put_nowait(data)
        except asyncio.QueueFull:
            logger.warning("Closing a WebSocket client that is %d messages behind", QUEUE_SIZE)
            self._open = False
            self._writer.cancel()

    async def _write(self) -> None:
        while True:
            await self._write_one(await self._out.get())

    async def _write_one(self, data: str | bytes) -> None:
        if isinstance(data, str):
            await self._send({"type": "websocket.send", "text": well_formed(data)})
        else:
            await self._send({"type": "websocket.send", "bytes": data})

    async def close(self) -> None:
        """Close the socket; safe to call more than once."""
        was_open, self._open = self._open, False
        self._writer.cancel()
        with contextlib.suppress(asyncio.CancelledError, OSError, RuntimeError):
            await self._writer
        if was_open:
            # the client may have closed first, or stopped reading
            with contextlib.suppress(OSError, RuntimeError, TimeoutError):
                async with asyncio.timeout(CLOSE_LIMIT_S):
                    while not self._out.empty():
                        await self._write_one(self._out.get_nowait())
                    await self._send({"type": "websocket.close", "code": 1000})

    async def __aiter__(self) -> AsyncIterator[str | bytes]:
        """Iterate over what arrives, until the socket closes."""
        while self._open:
            event = await self._receive()
            if event["type"] == "websocket.disconnect":
                self._open = False
                return
            text = event.get("text")
            yield event["bytes"] if text is None else text
