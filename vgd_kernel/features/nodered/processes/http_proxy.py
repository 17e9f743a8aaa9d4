"""Serves the HTTP and WebSocket nodes of a child process on the main process's port.

The child registers its paths over the link. The main process matches requests as it does for its
own nodes, with the same authentication, CORS and 404 pages, and forwards them through a tunnel.
"""

import contextlib
import itertools
import logging
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any

from vgd_kernel.features.nodered.processes.link import Link
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.asgi import Routes
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.services.network.responses import Receive, Send, send_answer
from vgd_kernel.services.network.tunnel import (
    Event,
    Tunnel,
    UnreachableError,
    listen,
    open_tunnel,
    serve_tunnel,
)
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.toolkit.net.http import AccessRule, AsgiApp, HttpRoute, MessageSocket, unguarded

logger = logging.getLogger(__name__)

_UNAVAILABLE = (
    503,
    (("Retry-After", "1"), ("Content-Type", "text/plain; charset=utf-8")),
    b"the process of this flow is starting, or is busy",
)

Remove = Callable[[], None]


class _ChildTunnel(Tunnel):
    """The tunnel to one child process. It responds with 503 while the child is down or busy."""

    def __init__(self, link: Link, port: int, token: str) -> None:
        super().__init__(partial(open_tunnel, LOOPBACK, port, token))
        self._link = link

    async def serve(self, route: str, scope: Any, receive: Receive, send: Send) -> None:
        with contextlib.suppress(UnreachableError):
            if self._link.is_ready:
                return await self.forward(route, scope, receive, send)
        return await self.on_lost(scope, send, is_started=False)

    async def on_lost(self, scope: Any, send: Send, *, is_started: bool) -> None:
        if scope["type"] == "http" and is_started:
            await send({"type": "http.response.body", "body": b""})
        elif scope["type"] == "http":
            await send_answer(send, _UNAVAILABLE)

    async def relay(self, route: str, path: str, socket: MessageSocket) -> None:
        """Forward the messages of a WebSocket that the main process has accepted and will close."""

        async def events() -> AsyncIterator[Event]:
            yield {"type": "websocket.connect"}
            async for data in socket:
                field = "text" if isinstance(data, str) else "bytes"
                yield {"type": "websocket.receive", field: data}
            yield {"type": "websocket.disconnect"}

        async def send(event: Event) -> None:
            if event["type"] == "websocket.send":
                socket.send(event["text"] if "text" in event else event["bytes"])

        scope = {
            "type": "websocket", "path": path, "raw_path": b"", "query_string": b"", "headers": (),
        }  # fmt: skip
        await self.serve(route, scope, events().__anext__, send)


class ChildRoutes:
    """The routes of one child process on the main process's server; they outlast its restarts."""

    def __init__(self, server: FlowHttpServer) -> None:
        self._server = server
        self._tunnel: _ChildTunnel | None = None
        self._removals: dict[str, Remove] = {}
        self._stale: list[Remove] = []
        self._refused: dict[str, str] = {}

    def attach(self, link: Link) -> None:
        """Accept the routes of a process that is starting."""

        def connect(port: int, token: str) -> None:
            self._tunnel = _ChildTunnel(link, port, token)

        link.handlers |= {
            "tunnel": connect,
            "route": self._add_route,
            "listen": self._add_socket,
            "release": self._remove,
        }

    def detach(self) -> None:
        """End the requests of a process that has exited; its routes stay until `settle`."""
        self._stale += self._removals.values()
        self._removals, self._refused = {}, {}
        if self._tunnel is not None:
            self._tunnel.close()

    def settle(self, *, is_final: bool = True) -> None:
        """Remove the routes of an earlier process, and retry the paths that were taken."""
        while self._stale:
            self._stale.pop()()
        refused, self._refused = self._refused, {}
        for route, path in refused.items():
            self._add_socket(route, path, is_final=is_final)

    def _add_route(self, route: str, method: str, url: str) -> None:
        assert self._tunnel is not None, "a child reports its tunnel first"
        if refusal := self._server.routes.refusals.get("http"):  # not checked for a route's app
            raise FlowError(refusal)
        app = partial(self._tunnel.serve, route)
        # the child applies the route's own rule
        forwarded = HttpRoute(
            method, url, lambda *_: None, logger.warning, app=app, access=unguarded
        )
        self._removals[route] = self._server.add_route(forwarded)

    def _add_socket(self, route: str, path: str, *, is_final: bool = False) -> None:
        assert self._tunnel is not None, "a child reports its tunnel first"
        relay = partial(self._tunnel.relay, route, self._server.root + path)
        try:
            self._removals[route] = self._server.add_socket(path, relay)
        except FlowError as error:  # another process may be about to release it
            self._refused[route] = path
            if is_final:
                logger.error("%s", error)

    def _remove(self, route: str) -> None:
        self._refused.pop(route, None)
        if remove := self._removals.pop(route, None):
            remove()


class ChildServer:
    """Implements `net.http.HttpServer` in a child process, with the main process's address."""

    def __init__(
        self, link: Link, settings: NetworkSettings, port: int, root: str, scheme: str
    ) -> None:
        self.port, self.root, self.scheme, self.detour = port, root, scheme, ""
        self._link = link
        self._numbers = itertools.count()
        self._apps: dict[str, AsgiApp] = {}
        self._routes = Routes(
            root,
            body_limit_bytes=settings.http_body_limit_bytes,
            upload_limit_bytes=settings.http_upload_limit_bytes,
        )

    @contextlib.asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        """Accept the main process's tunnel on a loopback port while the block runs."""
        token = secrets.token_urlsafe(24)
        async with listen(token, partial(serve_tunnel, find=self._apps.get)) as port:
            self._link.notify("tunnel", port, token)
            yield

    def add_route(self, route: HttpRoute) -> Remove:
        return self._register(self._routes.add(route), "route", route.method, route.url)

    def add_socket(self, path: str, handle: Callable[[MessageSocket], Awaitable[None]]) -> Remove:
        return self._register(self._routes.add_socket(path, handle), "listen", path)

    def add_app(self, prefix: str, app: AsgiApp, access: AccessRule | None = None) -> Remove:
        """Refuse, because the planner keeps nodes with applications in the main process."""
        raise FlowError(
            f"{prefix or '/'} can only be served from the main process. Start vgd serve without "
            "--processes."
        )

    def _register(self, remove_local: Remove, call: str, *arguments: str) -> Remove:
        route = str(next(self._numbers))
        self._apps[route] = self._routes.app
        self._link.notify(call, route, *arguments)

        def remove() -> None:
            if self._apps.pop(route, None):  # requests that are in transit get a 503
                remove_local()
                self._link.notify("release", route)

        return remove
