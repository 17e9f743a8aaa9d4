"""Cables between workers that can be cut and slowed: every wire leads through a proxy."""

from __future__ import annotations

import asyncio
import socket
from asyncio import StreamReader, StreamWriter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any
from unittest.mock import patch

from vgd_kernel.features.deployments.control import wiring_publisher

CHUNK_BYTES = 65_536


class Cables:
    """Proxies on the loop of the test.

    Attributes:
        delay_s: Every piece that passes takes so much longer.
    """

    def __init__(self) -> None:
        self.delay_s = 0.0
        self._ways: dict[str, str] = {}
        self._servers: list[asyncio.Task[None]] = []
        self._ends: set[StreamWriter] = set()
        self._whole = True

    def cut(self) -> None:
        """Break every connection, and let no new one come about."""
        self._whole = False
        for end in tuple(self._ends):
            end.transport.abort()

    def mend(self) -> None:
        """Let them come about again."""
        self._whole = True

    @contextmanager
    def laid(self) -> Iterator[None]:
        """Have the server of this process tell workers of proxies instead of each other."""
        wiring_of = wiring_publisher.wiring_of

        def through(*args: Any) -> dict[str, Any]:
            wiring = wiring_of(*args)
            for out in wiring["out"]:
                out["peers"] = [p and [self.way_to(p[0]), *p[1:]] for p in out["peers"]]
            return wiring

        with patch.object(wiring_publisher, "wiring_of", through):
            yield

    def way_to(self, address: str) -> str:
        """Return the address of the proxy that leads to another one."""
        if address not in self._ways:
            listener = socket.create_server(("127.0.0.1", 0))
            self._ways[address] = f"tcp://127.0.0.1:{listener.getsockname()[1]}"
            self._servers.append(asyncio.ensure_future(self._serve(listener, address)))
        return self._ways[address]

    async def _serve(self, listener: socket.socket, address: str) -> None:
        host, _, port = address.removeprefix("tcp://").rpartition(":")

        async def join(reader: StreamReader, writer: StreamWriter) -> None:
            if self._whole:
                with suppress(OSError):
                    far_reader, far_writer = await asyncio.open_connection(host, int(port))
                    await asyncio.gather(
                        self._pass_on(reader, far_writer), self._pass_on(far_reader, writer)
                    )
            writer.transport.abort()

        async with await asyncio.start_server(join, sock=listener) as server:
            await server.serve_forever()

    async def _pass_on(self, reader: StreamReader, writer: StreamWriter) -> None:
        self._ends.add(writer)
        try:
            while piece := await reader.read(CHUNK_BYTES):
                if self.delay_s:
                    await asyncio.sleep(self.delay_s)
                writer.write(piece)
                await writer.drain()
        finally:
            self._ends.discard(writer)
            writer.transport.abort()

    async def close(self) -> None:
        """End all."""
        self.cut()
        for server in self._servers:
            server.cancel()
        await asyncio.gather(*self._servers, return_exceptions=True)
