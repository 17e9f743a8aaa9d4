"""A server of flows, and clients that show what comes back as it is."""

import asyncio
import contextlib
from collections.abc import Callable

import pytest_asyncio
from patience import PATIENCE_S

from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse, HttpRoute, unguarded

Handle = Callable[[HttpRequest, HttpResponse], None]


class Client:
    """A connection that shows what comes back as it is."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    def ask(self, line: str, *headers: str) -> None:
        self.writer.write("\r\n".join([line, "Host: x", *headers, "", ""]).encode())

    async def head(self) -> list[str]:
        text = await asyncio.wait_for(self.reader.readuntil(b"\r\n\r\n"), PATIENCE_S)
        return text.decode().split("\r\n")[:-2]

    async def answer(self) -> tuple[int, dict[str, str], bytes]:
        first, *lines = await self.head()
        headers = dict(line.split(": ", 1) for line in lines)
        body = await asyncio.wait_for(
            self.reader.readexactly(int(headers.get("content-length", "0"))), PATIENCE_S
        )
        return int(first.split()[1]), headers, body

    async def closed(self) -> bool:
        return await asyncio.wait_for(self.reader.read(), PATIENCE_S) == b""


@pytest_asyncio.fixture
async def serving():
    """Return ``serve(handle, method)``, which gives a client."""
    server = FlowHttpServer(NetworkSettings(http_port=0))
    ends, clients = [], []

    async def serve(handle: Handle, method: str = "get") -> Client:
        ends.append(
            server.add_route(HttpRoute(method, "/x", handle, lambda text: None, access=unguarded))
        )
        reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
        clients.append(writer)
        return Client(reader, writer)

    def stop() -> None:
        while ends:
            ends.pop()()

    serve.stop = stop
    yield serve
    stop()
    for writer in clients:
        writer.transport.abort()
        with contextlib.suppress(ConnectionError):
            await writer.wait_closed()
