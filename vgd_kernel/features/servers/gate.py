"""The gate, a TLS port between servers for joins, snapshots and API tunnels, and its clients.

The gate first sends the certificate of the servers' authority. The client replies with one line of
JSON, which has one of these operations:

- ``join``: a new server presents a token (`enrollment`). Only this works without a certificate.
- ``snapshot``: request the SQLite file, for a server that is too far behind the log.
- ``api``: turn the connection into a `Tunnel` to this server's REST API.
- ``routes`` and ``http``: follow the routes of deployments, and forward requests (`webhooks`).
"""

import asyncio
import contextlib
import json
import logging
import os
import sqlite3
import ssl
import tempfile
from asyncio import StreamReader, StreamWriter
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.membership import Address
from vgd_kernel.features.servers.replica import Replica
from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.system.tasks import TaskSet, cancel_and_wait

Json = dict[str, Any]

Operation = Callable[[tuple[StreamReader, StreamWriter]], Awaitable[None]]
"""Takes over the connection of a server that has shown its certificate."""

CONNECT_LIMIT_S = 3.0
"""The timeout for connecting and for the greeting."""

SILENCE_LIMIT_S = 60.0
"""The timeout for a response, and between two chunks of a snapshot."""

CHUNK_BYTES = 2**18

logger = logging.getLogger(__name__)


class Gate:
    """Serves other servers' connections on the event loop that opened it."""

    def __init__(
        self,
        keys: Keys,
        replica: Replica,
        api_url: str,
        admit: Callable[[Json], Json],
        operations: Mapping[str, Operation],
    ) -> None:
        """``admit`` handles a join request, and is called in a thread."""
        self._keys = keys
        self._replica = replica
        self._api = urlsplit(api_url)
        self._admit = admit
        self._operations = operations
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
        elif operation := self._operations.get(str(op)):
            await operation((reader, writer))
        else:
            raise PeerError(f"Unknown operation {op!r}. Run the same version on all servers.")

    async def _send_snapshot(self, at_least: int, writer: StreamWriter) -> None:
        with tempfile.TemporaryDirectory(dir=self._keys.key.parent, prefix="snapshot-") as folder:
            path = Path(folder, "snapshot.sqlite")
            if await asyncio.to_thread(self._replica.export, path) < at_least:
                raise PeerError("this server is also behind")
            with await asyncio.to_thread(path.open, "rb") as file:
                send(writer, {"size": os.fstat(file.fileno()).st_size})
                while chunk := await asyncio.to_thread(file.read, CHUNK_BYTES):
                    writer.write(chunk)
                    async with asyncio.timeout(SILENCE_LIMIT_S):
                        await writer.drain()


class Tunnel:
    """A local port that forwards to another server's REST API over TLS."""

    def __init__(self, keys: Keys, address: Address) -> None:
        self._context = keys.context(listens=False)
        self._address = address
        self._tasks = TaskSet("tunnel")
        self._listener: asyncio.Server | None = None

    async def open(self) -> int:
        """Listen on the loopback interface; return the port."""
        self._listener = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        return int(self._listener.sockets[0].getsockname()[1])

    async def close(self) -> None:
        """Abort all connections, so that no request waits for a lost leader."""
        if self._listener is not None:
            self._listener.close()
        await self._tasks.close()

    def _accept(self, reader: StreamReader, writer: StreamWriter) -> None:
        _close_after(self._tasks.spawn(self._forward(reader, writer)), writer)

    async def _forward(self, reader: StreamReader, writer: StreamWriter) -> None:
        try:
            async with (
                _closing(writer),
                connect_to_gate(self._address, self._context) as (far, back, _),
            ):
                send(back, {"op": "api"})
                await _join_streams((reader, writer), (far, back))
        except (OSError, TimeoutError, PeerError) as error:
            logger.debug("Cannot reach the leader at %s: %s", self._address, error)


async def fetch_snapshot(keys: Keys, address: Address, target: Path, *, at_least: int) -> None:
    """Download another server's snapshot, which must include the entry ``at_least``.

    Raises:
        PeerError: The server refuses, or the transfer is interrupted.
        OSError: The server is unreachable, or the file cannot be written.
    """
    async with connect_to_gate(address, keys.context(listens=False)) as (reader, writer, _):
        send(writer, {"op": "snapshot", "at_least": at_least})
        left = int((await receive(reader))["size"])
        with target.open("wb") as file:
            while left:
                async with asyncio.timeout(SILENCE_LIMIT_S):
                    chunk = await reader.read(min(left, CHUNK_BYTES))
                if not chunk:
                    raise PeerError("the snapshot transfer was interrupted")
                left -= file.write(chunk)


@contextlib.asynccontextmanager
async def connect_to_gate(
    address: Address, context: ssl.SSLContext
) -> AsyncIterator[tuple[StreamReader, StreamWriter, Json]]:
    """Connect to a gate, and yield the streams and the greeting."""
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
    """Read a JSON line of at most 64 kB; raise `PeerError` if it is invalid or an error."""
    try:
        async with asyncio.timeout(SILENCE_LIMIT_S):
            data = json.loads(await reader.readline())
    except ValueError, RecursionError:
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
        while chunk := await reader.read(CHUNK_BYTES):
            writer.write(chunk)
            await writer.drain()

    ways = [asyncio.ensure_future(pass_on(a[0], b[1])) for a, b in ((one, other), (other, one))]
    try:
        await asyncio.wait(ways, return_when=asyncio.FIRST_COMPLETED)
    finally:
        await cancel_and_wait(*ways, ignore_errors=True)


@contextlib.asynccontextmanager
async def _closing(writer: StreamWriter) -> AsyncIterator[None]:
    """Close a connection gracefully after the block, or abort it if the block fails."""
    try:
        yield
        writer.close()
        with contextlib.suppress(OSError, TimeoutError):
            async with asyncio.timeout(SILENCE_LIMIT_S):
                await writer.wait_closed()
    finally:
        writer.transport.abort()
