"""HTTP and WebSocket nodes of a further process, on the port of the main one.

The main process reads each request as it does for its own nodes, with the same limits, CORS and
404 pages; only the parsed request and the answer cross. `FarRoutes` is its side, `FarServer` is
what the nodes of a share take for their server.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from functools import partial
from typing import Any
from weakref import WeakValueDictionary

from vgd_kernel.features.nodered.processes.link import Link, LinkError
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.network import (
    AsgiApp,
    Body,
    HttpRequest,
    HttpResponse,
    HttpRoute,
    HttpServer,
    MessageSocket,
)
from vgd_kernel.model.streamed_body import StreamedBody
from vgd_kernel.services.network.routes import compile_route
from vgd_kernel.system.tasks import TaskSet

logger = logging.getLogger(__name__)

WINDOW = 64
"""Messages of one WebSocket that may be on their way; then it is not read until they are taken."""

_TEXT = ("Content-Type", "text/plain; charset=utf-8")
_AWAY = (503, (("Retry-After", "1"), _TEXT), b"the process of this flow is starting, or is busy")

Handle = Callable[[MessageSocket], Awaitable[None]]


class FarRoutes:
    """The routes of one further process; they answer 503 while it is away."""

    def __init__(self, server: HttpServer) -> None:
        """Take the server of the main process."""
        self._server = server
        self._link = Link()
        self._numbers = itertools.count()
        self._releases: dict[int, Callable[[], None]] = {}
        self._stale: list[Callable[[], None]] = []
        self._refused: dict[int, str] = {}
        # the server holds a response while its client waits
        self._responses: WeakValueDictionary[int, HttpResponse] = WeakValueDictionary()
        self._streams: dict[int, StreamedBody] = {}
        self._sockets: dict[int, MessageSocket] = {}
        self._closing = TaskSet("WebSocket relay")

    def attach(self, link: Link) -> None:
        """Serve a process that begins."""
        self._link = link
        link.handlers |= {
            "route": self._add_route, "listen": self._listen, "release": self._release,
            "answer": self._answer, "part": self._part, "send": self._send,
            "hang up": self._hang_up,
        }  # fmt: skip

    def detach(self) -> None:
        """End all that waited for a process that is gone; its routes stay until `settle`."""
        self._stale += self._releases.values()
        self._releases, self._refused = {}, {}
        for number in tuple(self._responses):
            self._answer(number, *_AWAY)
        for number in tuple(self._streams):
            self._part(number, b"", True)
        for number in tuple(self._sockets):
            self._hang_up(number)

    def settle(self, *, is_final: bool = True) -> None:
        """Drop the routes of a former process, and take the paths that others have given up."""
        while self._stale:
            self._stale.pop()()
        refused, self._refused = self._refused, {}
        for route, path in refused.items():
            self._listen(route, path, is_final=is_final)

    def _add_route(self, route: int, method: str, url: str, upload: bool, raw: bool) -> None:
        link = self._link  # closed when the route has outlived its process

        def handle(request: HttpRequest, response: HttpResponse) -> None:
            if not link.is_ready:
                response.answer(*_AWAY)
                return
            number = next(self._numbers)
            try:
                link.tell("request", route, number, request)
            except ValueError as error:
                response.answer(400, (_TEXT,), f"The request was rejected: {error}".encode())
            else:
                self._responses[number] = response

        def warn(text: str) -> None:
            link.tell("warn", route, text)

        far = HttpRoute(method, url, handle, warn, upload=upload, raw=raw)
        self._releases[route] = self._server.add_route(far)

    def _listen(self, route: int, path: str, *, is_final: bool = False) -> None:
        serve = partial(self._serve, self._link, route)
        try:
            self._releases[route] = self._server.add_socket(path, serve)
        except FlowError as error:  # another process may be about to give it up
            self._refused[route] = path
            if is_final:
                logger.error("%s", error)

    def _release(self, route: int) -> None:
        self._refused.pop(route, None)
        if release := self._releases.pop(route, None):
            release()

    def _answer(self, number: int, status: int, headers: Any, body: bytes | None) -> None:
        response = self._responses.pop(number, None)
        if response is None or response.is_answered:
            if body is None:
                self._link.tell("abandon", number)
            return
        if body is not None:
            response.answer(status, headers, body)
            return
        stream = self._streams[number] = StreamedBody()

        def abandon() -> None:
            self._streams.pop(number, None)
            self._link.tell("abandon", number)

        stream.on_abandon = abandon
        response.answer(status, headers, stream)

    def _part(self, number: int, data: bytes, is_last: bool) -> None:
        stream = self._streams.pop(number, None) if is_last else self._streams.get(number)
        if stream is not None:
            stream.write(data, is_last=is_last)

    async def _serve(self, link: Link, route: int, socket: MessageSocket) -> None:
        number = next(self._numbers)
        if not link.is_ready:
            return
        self._sockets[number] = socket
        link.tell("socket", route, number)
        try:
            count = 0
            async for data in socket:
                link.tell("message", number, data)
                count += 1
                if count % WINDOW == 0 or not link.is_ready:
                    await link.ask("taken", number)
        except LinkError:
            return
        finally:
            self._sockets.pop(number, None)
            link.tell("message", number, None)

    def _send(self, number: int, data: str | bytes) -> None:
        if (socket := self._sockets.get(number)) is not None:
            socket.send(data)

    def _hang_up(self, number: int) -> None:
        if (socket := self._sockets.pop(number, None)) is not None:
            self._closing.spawn(socket.close())


class FarServer:
    """Implements `model.network.HttpServer` in a further process.

    Attributes:
        port: Where the main process listens.
        root: What stands before all its paths.
    """

    def __init__(self, link: Link, port: int, root: str, scheme: str = "http") -> None:
        """Take the link to the main process."""
        self.port, self.root, self.scheme, self.detour = port, root, scheme, ""
        self._link = link
        self._numbers = itertools.count()
        self._routes: dict[int, HttpRoute] = {}
        self._listeners: dict[int, tuple[str, Handle]] = {}
        self._streams: dict[int, StreamedBody] = {}
        self._sockets: dict[int, _FarSocket] = {}
        link.handlers |= {
            "request": self._request, "warn": self._warn, "abandon": self._abandon,
            "socket": self._socket, "message": self._message, "taken": self._taken,
        }  # fmt: skip

    def add_route(self, route: HttpRoute) -> Callable[[], None]:
        """Serve a route; return what ends that."""
        compile_route(route.url)  # a wrong pattern is an error of the node
        number = next(self._numbers)
        self._routes[number] = route
        self._link.tell("route", number, route.method, route.url, route.upload, route.raw)
        return partial(self._release, number)

    def add_socket(self, path: str, handle: Handle) -> Callable[[], None]:
        """Accept WebSockets on a path; return what ends that."""
        if any(path == taken for taken, _ in self._listeners.values()):
            raise FlowError(
                f"A WebSocket listener already exists on {path}. Use a different path for one of "
                "them."
            )
        number = next(self._numbers)
        self._listeners[number] = path, handle
        self._link.tell("listen", number, path)
        return partial(self._release, number)

    def add_app(self, prefix: str, app: AsgiApp) -> Callable[[], None]:
        """Refuse: the planner leaves nodes with applications in the main process."""
        raise FlowError(
            f"{prefix or '/'} can only be served from the main process. Start vgd serve without "
            "--processes."
        )

    def _release(self, number: int) -> None:
        self._routes.pop(number, None)
        self._listeners.pop(number, None)
        self._link.tell("release", number)

    def _request(self, route: int, number: int, request: dict[str, Any]) -> None:
        def deliver(status: int, headers: Sequence[tuple[str, str]], body: Body) -> bool:
            whole = None if isinstance(body, StreamedBody) else body
            self._link.tell("answer", number, status, [list(pair) for pair in headers], whole)
            if isinstance(body, StreamedBody):
                self._streams[number] = body
                body.on_change = partial(self._write, number)
                self._write(number)
            return True

        if route not in self._routes:  # a deployment has just ended it
            deliver(*_AWAY)
            return
        parsed = HttpRequest(request)
        self._routes[route].handle(parsed, HttpResponse(parsed, deliver))

    def _write(self, number: int) -> None:
        if (body := self._streams.get(number)) is not None:
            self._link.tell("part", number, body.take(), body.has_ended)
            if body.has_ended:
                del self._streams[number]

    def _abandon(self, number: int) -> None:
        if (body := self._streams.pop(number, None)) is not None:
            body.abandon()

    def _warn(self, route: int, text: str) -> None:
        if route in self._routes:
            self._routes[route].warn(text)

    def _socket(self, route: int, number: int) -> None:
        if route not in self._listeners:
            self._link.tell("hang up", number)
            return
        socket = self._sockets[number] = _FarSocket(self._link, number, self._listeners[route][1])
        socket.served.add_done_callback(lambda _: self._sockets.pop(number))

    def _message(self, number: int, data: str | bytes | None) -> None:
        if (socket := self._sockets.get(number)) is not None:
            socket.inbox.put_nowait(data)

    async def _taken(self, number: int) -> None:
        if (socket := self._sockets.get(number)) is not None:
            emptied = asyncio.ensure_future(socket.inbox.join())
            await asyncio.wait((emptied, socket.served), return_when=asyncio.FIRST_COMPLETED)
            emptied.cancel()


class _FarSocket:
    """Implements `model.network.MessageSocket`; `WINDOW` bounds its inbox, None ends it."""

    def __init__(self, link: Link, number: int, handle: Handle) -> None:
        self._link, self._number = link, number
        self.inbox: asyncio.Queue[str | bytes | None] = asyncio.Queue()
        self.served = asyncio.ensure_future(self._serve(handle))

    async def _serve(self, handle: Handle) -> None:
        try:
            await handle(self)
        except Exception:  # the boundary of a node
            logger.exception("A WebSocket handler failed")
        finally:
            await self.close()

    def send(self, data: str | bytes) -> None:
        self._link.tell("send", self._number, data)

    async def close(self) -> None:
        self._link.tell("hang up", self._number)
        self.inbox.put_nowait(None)

    async def __aiter__(self) -> AsyncIterator[str | bytes]:
        while (data := await self.inbox.get()) is not None:
            yield data
            self.inbox.task_done()
