"""The port where servers meet, with TLS by their own authority.

The gate greets with the authority's certificate; the visitor answers with one line of JSON:

    join       a new server shows a token (`joining`); the only thing without a certificate
    snapshot   a copy of the SQLite file follows, for a server that the log no longer reaches
    api        from here on the connection leads to the REST API of this server (`Tunnel`)
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import sqlite3
import ssl
import tempfile
from asyncio import StreamReader, StreamWriter
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.replica import Replica
from vgd_kernel.features.servers.seat import Address
from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.system.tasks import TaskSet, cancel_and_wait

Json = dict[str, Any]

CONNECT_LIMIT_S = 3.0
"""Time for a gate to take a connection and greet."""

SILENCE_LIMIT_S = 60.0
"""Time for an answer, and between two pieces of a snapshot."""

CHUNK_BYTES = 2**18

logger = logging.getLogger(__name__)


class Gate:
    """Answers visitors on the loop that opened it."""

    def __init__(
        self, keys: Keys, replica: Replica, api_url: str, admit: Callable[[Json], Json]
    ) -> None:
        """Prepare; ``admit`` answers a new server, and is called in a thread."""
        self._keys = keys
        self._replica = replica
        self._api = urlsplit(api_url)
        self._admit = admit
        self._tasks = TaskSet("gate")
        self._listener: asyncio.Server | None = None

    async def open(self, address: Address) -> None:
        """Listen; OSError when the port is taken."""
        self._listener = await asyncio.start_server(
            self._accept,
            address.host,
            address.port,
            ssl=self._keys.context(listens=True),
        )

    async def close(self) -> None:
        """Stop listening, and break off what goes on."""
        if self._listener is not None:
            self._listener.close()
        await self._tasks.close()

    def _accept(self, reader: StreamReader, writer: StreamWriter) -> None:
        _close_after(self._tasks.spawn(self._serve(reader, writer)), writer)

    async def _serve(self, reader: StreamReader, writer: StreamWriter) -> None:
        async with _closing(writer):
            try:
                send(writer, {"authority": self._keys.authority.read_text("ascii")})
                await self._answer(await receive(reader), reader, writer)
            except (VgdError, sqlite3.Error) as error:
                send(writer, {"error": str(error)})
            except (OSError, TimeoutError) as error:
                logger.debug("a visitor of the gate went away: %s", error)

    async def _answer(self, request: Json, reader: StreamReader, writer: StreamWriter) -> None:
        op = request.get("op")
        if op == "join":
            send(writer, await asyncio.to_thread(self._admit, request))
        elif not writer.get_extra_info("peercert"):
            raise PeerError("A server certificate is required. Join with a token.")
        elif op == "snapshot":
            await self._send_snapshot(int(request["at_least"]), writer)
        elif op == "api":
            api = await asyncio.open_connection(self._api.hostname, self._api.port)
            async with _closing(api[1]):
                await _join_streams((reader, writer), api)
        else:
            raise PeerError(f"Unknown operation {op!r}. Run the same version on all servers.")

    async def _send_snapshot(self, at_least: int, writer: StreamWriter) -> None:
        with tempfile.TemporaryDirectory(dir=self._keys.key.parent, prefix="snapshot-") as folder:
            path = Path(folder, "snapshot.sqlite")
            if await asyncio.to_thread(self._replica.export, path) < at_least:
                raise PeerError("this server is also behind")
            with await asyncio.to_thread(path.open, "rb") as file:
                send(writer, {"size": os.fstat(file.fileno()).st_size})
                while piece := await asyncio.to_thread(file.read, CHUNK_BYTES):
                    writer.write(piece)
                    async with asyncio.timeout(SILENCE_LIMIT_S):
                        await writer.drain()


class Tunnel:
    """A port of this machine that leads, encrypted, to the REST API of another server."""

    def __init__(self, keys: Keys, address: Address) -> None:
        """Prepare for the server at an address."""
        self._context = keys.context(listens=False)
        self._address = address
        self._tasks = TaskSet("tunnel")
        self._listener: asyncio.Server | None = None

    async def open(self) -> int:
        """Listen on the loopback interface; return the port."""
        self._listener = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        return int(self._listener.sockets[0].getsockname()[1])

    async def close(self) -> None:
        """Break off all connections, so that no request waits for a leader that is gone."""
        if self._listener is not None:
            self._listener.close()
        await self._tasks.close()

    def _accept(self, reader: StreamReader, writer: StreamWriter) -> None:
        _close_after(self._tasks.spawn(self._carry(reader, writer)), writer)

    async def _carry(self, reader: StreamReader, writer: StreamWriter) -> None:
        try:
            async with _closing(writer), visit(self._address, self._context) as (far, back, _):
                send(back, {"op": "api"})
                await _join_streams((reader, writer), (far, back))
        except (OSError, TimeoutError, PeerError) as error:
            logger.debug("Cannot reach the leader at %s: %s", self._address, error)


async def fetch_snapshot(keys: Keys, address: Address, target: Path, *, at_least: int) -> None:
    """Write the snapshot of another server, which has come at least so far, to a file.

    Raises:
        PeerError: It refuses or breaks off.
        OSError: It cannot be reached, or the file not be written.
    """
    async with visit(address, keys.context(listens=False)) as (reader, writer, _):
        send(writer, {"op": "snapshot", "at_least": at_least})
        left = int((await receive(reader))["size"])
        with target.open("wb") as file:
            while left:
                async with asyncio.timeout(SILENCE_LIMIT_S):
                    piece = await reader.read(min(left, CHUNK_BYTES))
                if not piece:
                    raise PeerError("the snapshot transfer was interrupted")
                left -= file.write(piece)


@contextlib.asynccontextmanager
async def visit(
    address: Address, context: ssl.SSLContext
) -> AsyncIterator[tuple[StreamReader, StreamWriter, Json]]:
    """Give a connection to a gate, and its greeting."""
    async with asyncio.timeout(CONNECT_LIMIT_S):
        reader, writer = await asyncio.open_connection(address.host, address.port, ssl=context)
    async with _closing(writer):
        async with asyncio.timeout(CONNECT_LIMIT_S):
            greeting = await receive(reader)
        yield reader, writer, greeting


def send(writer: StreamWriter, data: Json) -> None:
    """Write a line."""
    writer.write(json.dumps(data).encode() + b"\n")


async def receive(reader: StreamReader) -> Json:
    """Read a line of at most 64 kB.

    Raises:
        PeerError: It tells of an error, or is no JSON object.
    """
    try:
        async with asyncio.timeout(SILENCE_LIMIT_S):
            data = json.loads(await reader.readline())
    except (ValueError, RecursionError):
        data = None
    if not isinstance(data, dict):
        raise PeerError("the peer closed the connection, or is not a VisualGridDev server")
    if "error" in data:
        raise PeerError(str(data["error"]))
    return data


def _close_after(task: asyncio.Task[None], writer: StreamWriter) -> None:
    """Close a connection even if its task is cancelled before it starts."""
    task.add_done_callback(lambda _: None if writer.is_closing() else writer.close())


async def _join_streams(
    one: tuple[StreamReader, StreamWriter], other: tuple[StreamReader, StreamWriter]
) -> None:
    """Pass bytes both ways until either end closes."""

    async def pass_on(reader: StreamReader, writer: StreamWriter) -> None:
        while piece := await reader.read(CHUNK_BYTES):
            writer.write(piece)
            await writer.drain()

    ways = [asyncio.ensure_future(pass_on(a[0], b[1])) for a, b in ((one, other), (other, one))]
    try:
        await asyncio.wait(ways, return_when=asyncio.FIRST_COMPLETED)
    finally:
        await cancel_and_wait(*ways, ignore_errors=True)


@contextlib.asynccontextmanager
async def _closing(writer: StreamWriter) -> AsyncIterator[None]:
    """Close a connection after the block: in good order, or at once when the block fails."""
    try:
        yield
        writer.close()
        with contextlib.suppress(OSError, TimeoutError):
            async with asyncio.timeout(SILENCE_LIMIT_S):
                await writer.wait_closed()
    finally:
        writer.transport.abort()
