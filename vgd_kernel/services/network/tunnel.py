"""Forwards HTTP requests and WebSockets to an application in another process, as ASGI events.

The application sees the caller's address and headers, and bodies stream in both directions.

A frame is a four-byte length, a JSON object, and as many bytes as its ``size`` specifies. A
connection carries one request at a time: a frame of type ``open``, then the events of both sides.
It is reused after a complete HTTP exchange. Closing it means that the caller has disconnected.
"""

import asyncio
import contextlib
import hmac
import json
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from typing import Any

from vgd_kernel.services.network.responses import Receive, Send, send_answer
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.rpc import framed, read_framed
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.net.http import SENDER, AsgiApp

logger = logging.getLogger(__name__)

Event = dict[str, Any]
Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]

MAX_IDLE = 64
"""Idle connections that stay open to one process."""

QUEUED_EVENTS = 4
"""Events that wait for an application; beyond these the caller has to wait."""

MAX_HEAD_BYTES = 16 * 1024 * 1024
"""Largest JSON object of a frame; a list of all routes is the longest one."""

HELLO_LIMIT_S = 5.0
"""A connection that does not show its token within this time is closed."""

_SCOPE = (
    "type", "asgi", "http_version", "method", "scheme", "path", "root_path", "client", "server",
    "subprotocols", SENDER,
)  # fmt: skip
_BYTES = ("raw_path", "query_string")
_BODIES = ("body", "bytes", "text")


class UnreachableError(ConnectionError):
    """No connection could be opened, so the request was not delivered."""


def write_frame(writer: asyncio.StreamWriter, event: Mapping[str, Any]) -> None:
    """Write an ASGI event, or any other JSON object."""
    head, data = dict(event), b""
    for field in _BODIES:
        if (value := head.pop(field, None)) is not None:
            data = value.encode("utf-8", "replace") if field == "text" else value
            head["field"], head["size"] = field, len(data)
    if "headers" in head:
        head["headers"] = _as_text(head["headers"])
    text = json.dumps(head, separators=(",", ":")).encode()
    if not writer.is_closing():
        writer.write(framed(text) + data)


async def read_frame(reader: asyncio.StreamReader, *, has_body: bool = True) -> Event | None:
    """Return the next event, or None when the connection has ended or is not a tunnel.

    Args:
        has_body: False for a peer that has not shown its token yet.
    """
    if (head := await read_framed(reader, MAX_HEAD_BYTES)) is None:
        return None
    try:
        event: Event = dict(json.loads(head))
        if has_body and "field" in event:
            field, data = event.pop("field"), await reader.readexactly(event.pop("size"))
            event[field] = data.decode() if field == "text" else data
        if "headers" in event:
            event["headers"] = [
                (name.encode("latin-1"), value.encode("latin-1"))
                for name, value in event["headers"]
            ]
    except asyncio.IncompleteReadError, OSError, ValueError, TypeError, RecursionError:
        return None
    return event


def _as_text(headers: Iterable[tuple[bytes, bytes]]) -> list[tuple[str, str]]:
    return [(name.decode("latin-1"), value.decode("latin-1")) for name, value in headers]


def _ends_response(event: Mapping[str, Any]) -> bool:
    if event["type"].endswith("http.response.body"):
        return not event.get("more_body")
    return bool(event["type"] == "websocket.close")


async def refuse(scope: Mapping[str, Any], send: Send, status: int, reason: str) -> None:
    """Answer a request with an error in plain text, or reject a WebSocket."""
    if scope["type"] == "websocket":
        await send({"type": "websocket.close"})
        return
    headers = [("Content-Type", "text/plain; charset=utf-8"), ("X-Content-Type-Options", "nosniff")]
    if status == 503:
        headers.append(("Retry-After", "1"))
    await send_answer(send, (status, headers, f"{reason}\n".encode()))


class Tunnel:
    """The calling side: a pool of connections to one process."""

    def __init__(self, connect: Callable[[], Awaitable[Streams]]) -> None:
        """``connect`` opens an authenticated connection or raises an `OSError`."""
        self._connect = connect
        self._idle: list[Streams] = []
        self._busy: set[asyncio.StreamWriter] = set()

    def close(self) -> None:
        """Drop all connections; requests in progress fail."""
        for writer in (*self._busy, *(writer for _, writer in self._idle)):
            writer.transport.abort()
        self._idle.clear()
        self._busy.clear()

    async def forward(self, target: str, scope: Any, receive: Receive, send: Send) -> None:
        """Let the application named ``target`` serve a request or a WebSocket.

        Raises:
            UnreachableError: The request was not delivered and may be sent elsewhere.
        """
        reader, writer = await self._acquire()
        opening = {key: scope[key] for key in _SCOPE if key in scope}
        opening |= {key: scope[key].decode("latin-1") for key in _BYTES}
        head = {"type": "open", "target": target, "scope": opening, "headers": scope["headers"]}
        write_frame(writer, head)
        is_uploaded = has_left = is_started = is_complete = False

        async def upload() -> None:
            nonlocal is_uploaded, has_left
            with contextlib.suppress(OSError):  # the reading side notices it, too
                while (event := await receive())["type"] != "http.disconnect":
                    write_frame(writer, event)
                    if event["type"] == "websocket.disconnect":
                        break
                    is_uploaded = event["type"] == "http.request" and not event.get("more_body")
                    await writer.drain()
                if not is_complete:
                    has_left = True
                    writer.close()

        uploading = asyncio.ensure_future(upload())
        try:
            while not is_complete and (event := await read_frame(reader)) and not has_left:
                is_started, is_complete = True, _ends_response(event)
                await send(event)
            if not is_complete and not has_left:
                await self.on_lost(scope, send, is_started=is_started)
        except OSError:
            is_complete = False  # the caller has left
        finally:
            uploading.cancel()
            is_reusable = is_complete and is_uploaded and writer in self._busy
            self._busy.discard(writer)
            if is_reusable and len(self._idle) < MAX_IDLE:
                self._idle.append((reader, writer))
            else:
                writer.close()

    async def on_lost(self, scope: Any, send: Send, *, is_started: bool) -> None:
        """Finish a request whose connection ended before its response was complete."""
        if not is_started:
            await refuse(scope, send, 502, "The worker was lost before it responded.")
        elif scope["type"] == "websocket":
            await send({"type": "websocket.close", "code": 1012})  # "service restart"
        # an HTTP response stays incomplete, so the server cuts the caller's connection

    async def _acquire(self) -> Streams:
        while self._idle:
            reader, writer = self._idle.pop()
            if not reader.at_eof() and not writer.is_closing():
                break
            writer.close()
        else:
            try:
                reader, writer = await self._connect()
            except OSError as error:
                raise UnreachableError(str(error)) from None
        self._busy.add(writer)
        return reader, writer


async def open_tunnel(host: str, port: int, token: str, ssl: Any = None) -> Streams:
    """Connect to a process that serves tunnels, and authenticate with its token.

    Raises:
        OSError: The process is unreachable, or rejects the token.
    """
    return await enter_tunnel(await asyncio.open_connection(host, port, ssl=ssl), token)


async def enter_tunnel(streams: Streams, token: str) -> Streams:
    """Like `open_tunnel`, over a connection that is open."""
    reader, writer = streams
    try:
        write_frame(writer, {"token": token, "tunnel": True})
        if await read_frame(reader) is None:
            raise ConnectionResetError("the process closed the connection")
    except BaseException:
        writer.transport.abort()
        raise
    return reader, writer


@contextlib.asynccontextmanager
async def listen(token: str, serve: Callable[[Streams], Any]) -> AsyncIterator[int]:
    """Serve loopback connections that show a token while the block runs; yield the port."""
    tasks = TaskSet("tunnel listener")

    async def admit(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(TimeoutError):
            hello = await asyncio.wait_for(read_frame(reader, has_body=False), HELLO_LIMIT_S)
            presented = str((hello or {}).get("token", "")).encode(errors="replace")
            if hmac.compare_digest(presented, token.encode()):
                await serve((reader, writer))

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.spawn(admit(reader, writer))

    server = await asyncio.start_server(accept, LOOPBACK, 0)
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        server.close()
        await tasks.close()


async def serve_tunnel(streams: Streams, find: Callable[[str], AsgiApp | None]) -> None:
    """Serve an authenticated connection until it ends; ``find`` returns an app by its name."""
    reader, writer = streams
    write_frame(writer, {"type": "ready"})
    request: _Request | None = None
    try:
        while (event := await read_frame(reader)) is not None:
            if event["type"] == "open":
                request = _Request(writer, event, find(event["target"]))
            elif request is not None:
                await request.deliver(event)
    finally:
        writer.transport.abort()
        if request is not None:
            request.end()


class _Request:
    """One request at the serving side."""

    _running = TaskSet("tunnel")  # the loop holds tasks only weakly

    def __init__(self, writer: asyncio.StreamWriter, opening: Event, app: AsgiApp | None) -> None:
        self._writer = writer
        self._events: asyncio.Queue[Event] = asyncio.Queue(QUEUED_EVENTS)
        self._is_started = self._has_ended = False
        scope = self._scope = {**opening["scope"], "headers": opening["headers"], "state": {}}
        scope |= {key: scope[key].encode("latin-1") for key in _BYTES}
        scope |= {key: tuple(scope[key]) for key in ("client", "server") if scope.get(key)}
        self._disconnect = {"type": f"{scope['type']}.disconnect", "code": 1006}
        self._running.spawn(self._run(app))

    async def deliver(self, event: Event) -> None:
        if not self._has_ended:
            await self._events.put(event)

    def end(self) -> None:
        """Report the caller's disconnect to the application, after the unread events."""
        self._has_ended = True
        if self._events.empty():
            self._events.put_nowait(self._disconnect)

    def _finish(self) -> None:
        while not self._events.empty():  # lets the connection read on
            self._events.get_nowait()
        self.end()

    async def _receive(self) -> Event:
        if self._has_ended and self._events.empty():
            return self._disconnect
        event = await self._events.get()
        if self._has_ended:
            self.end()  # for a second task that waits
        return event

    async def _send(self, event: Event) -> None:
        if self._has_ended:
            if self._scope["type"] == "websocket":
                raise ConnectionResetError("the WebSocket is closed")
            await asyncio.sleep(0)  # a loop that only sends must not block all others
            return
        self._is_started = True
        write_frame(self._writer, event)
        if _ends_response(event):
            self._finish()
        with contextlib.suppress(OSError):  # the reading side notices it, too
            await self._writer.drain()

    async def _run(self, app: AsgiApp | None) -> None:
        try:
            if app is None:
                await refuse(self._scope, self._send, 503, "The flow is not running.")
            else:
                await app(self._scope, self._receive, self._send)
        except Exception:  # boundary: the caller gets a 500 or a cut response
            if not self._has_ended:
                logger.exception("The request for %s failed", self._scope["path"])
        finally:
            if not self._has_ended and not self._is_started:
                await refuse(self._scope, self._send, 500, "Internal Server Error")
            if not self._has_ended:
                self._finish()
                self._writer.close()
