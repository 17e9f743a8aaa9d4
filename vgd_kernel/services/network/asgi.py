"""The ASGI application that routes HTTP requests and WebSockets to flows and mounted apps."""

import asyncio
import contextlib
import html
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from functools import partial
from http import HTTPStatus
from typing import Any, Protocol
from urllib.parse import quote

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.basic_auth import Password
from vgd_kernel.services.network.bodies import (
    LIMIT_BYTES,
    UPLOAD_LIMIT_BYTES,
    UnsupportedEncodingError,
    is_parsed,
    read_body,
)
from vgd_kernel.services.network.cors import CorsSettings, with_headers
from vgd_kernel.services.network.layers import NEXT, Layer, as_prefix, chain, is_below
from vgd_kernel.services.network.requests import BODY_METHODS, describe, read_headers
from vgd_kernel.services.network.responses import (
    Answer,
    Receive,
    Send,
    send_answer,
    wait_for_disconnect,
)
from vgd_kernel.services.network.route_matching import Claim
from vgd_kernel.services.network.routes import (
    Match,
    UndecodableError,
    allowed_methods,
    below,
    compile_route,
)
from vgd_kernel.system.http import TooLargeError, read_all
from vgd_kernel.toolkit.net.http import (
    LINK_PREFIX,
    AccessRule,
    AsgiApp,
    Body,
    HttpRequest,
    HttpResponse,
    HttpRoute,
    MessageSocket,
    StreamedBody,
    unguarded,
)
from vgd_kernel.toolkit.values.well_formed import well_formed

logger = logging.getLogger(__name__)

WATCH_AFTER_S = 1.0
"""A request that takes longer than this is abandoned if its client disconnects."""

Deliver = Callable[[int, Sequence[tuple[str, str]], Body], bool]
"""Takes a response's status, headers and body; returns whether it was the first response."""

Serve = Callable[[Any, str, Receive], Awaitable[Answer | None]]
"""Takes the ASGI scope, the path and ``receive``; returns None if the client disconnected."""
_TEXT = (("Content-Type", "text/plain; charset=utf-8"),)
_HTML = (
    ("Content-Security-Policy", "default-src 'none'"),
    ("X-Content-Type-Options", "nosniff"),
    ("Content-Type", "text/html; charset=utf-8"),
)
_PAGE = (
    '<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n<title>Error</title>\n'
    "</head>\n<body>\n<pre>{}</pre>\n</body>\n</html>\n"
)


class Mount(Protocol):
    """Additional routes on the same server, which take precedence over those of flows."""

    def find(self, method: str, path: str) -> Serve | None:
        """Return the handler for a request, or None."""

    def find_last(self, method: str, path: str) -> Serve | None:
        """Return the fallback handler for a request that no flow route matches, or None."""

    def find_socket(self, scope: Any) -> Callable[[MessageSocket], Awaitable[None]] | None:
        """Return the handler for a WebSocket's ASGI scope, or None."""


class Routes:
    """The routing table for HTTP and WebSocket paths, and the ASGI app that serves it.

    Attributes:
        waiting: The response callbacks of pending requests.
        apps: Applications for requests that no route matches.
        elsewhere: Finds a handler in another process; consulted before the applications.
        await_elsewhere: Waits until ``elsewhere`` knows the routes of a process that is starting.
        outer: Middleware that runs first, even before the mount.
        extensions: Middleware for unmatched requests: the admin routes of packages.
        admin_root: The prefix of those routes; None if there is no admin API.
        admin_user: Identifies a request's user for packages; None if there are no logins.
        password: Protects everything that flows serve, and all other paths below the root.
        guard: Does the same, except for applications whose ``applies_guard`` is true.
        trusts_account: Its listeners recognize the owner by their account.
        serves_flows: If false, the routes of flows are unreachable.
        refusals: Why Python nodes may not add ``http`` routes or ``websocket`` paths.
        fallbacks: Middleware for requests that nothing else serves: static files.
    """

    def __init__(
        self,
        root: str = "/",
        *,
        body_limit_bytes: int = LIMIT_BYTES,
        upload_limit_bytes: int = UPLOAD_LIMIT_BYTES,
        cors: CorsSettings | None = None,
        socket_wait_s: float = 0.0,
    ) -> None:
        """Create an empty table.

        Args:
            root: The path prefix of flow routes.
            body_limit_bytes: Maximum size of a JSON or form body.
            upload_limit_bytes: Maximum size of any other body.
            cors: CORS settings; None disables cross-origin requests.
            socket_wait_s: How long a WebSocket waits for its path to be added.
        """
        self._body_limit_bytes = body_limit_bytes
        self._upload_limit_bytes = upload_limit_bytes
        self._cors = cors
        self._socket_wait_s = socket_wait_s
        self._more_sockets = asyncio.Event()
        self._root = as_prefix(root)
        self._mount: Mount | None = None
        self._routes: list[tuple[HttpRoute, Match]] = []
        self._sockets: dict[str, Callable[[MessageSocket], Awaitable[None]]] = {}
        self.waiting: set[Deliver] = set()
        self.apps = Apps()
        self.elsewhere: Callable[[Any], AsgiApp | None] | None = None
        self.await_elsewhere: Callable[[], Awaitable[None]] | None = None
        self.outer: list[Layer] = []
        self.extensions: list[Layer] = []
        self.admin_root: str | None = None
        self.admin_user: Callable[[Any], Awaitable[dict[str, Any]]] | None = None
        self.password: Password | None = None
        self.guard: Layer | None = None
        self.trusts_account = True
        self.serves_flows = True
        self.refusals: dict[str, str] = {}
        self.fallbacks: list[Layer] = []

    @property
    def empty(self) -> bool:
        return not (self._routes or self._sockets or self.apps) and self._mount is None

    @property
    def guarded_kinds(self) -> list[str]:
        """Which of ``http`` and ``websocket`` routes need a password or pass middleware."""
        if self.password is not None:
            return self.password.kinds
        return [] if self.guard is None else ["http"]

    def claims(self) -> list[Claim]:
        """Return the routes of flows, with their full paths."""
        root = self._root
        return [
            *(Claim("http", route.method.upper(), root + route.url) for route, _ in self._routes),
            *(Claim("websocket", "", root + path) for path in self._sockets),
            *(Claim("app", "", root + prefix) for prefix in self.apps),
        ]

    def mount(self, mount: Mount) -> Callable[[], None]:
        """Set the single mount, and return a function that removes it."""
        self._mount = mount

        def unmount() -> None:
            self._mount = None

        return unmount

    def is_taken(self, route: HttpRoute) -> bool:
        """Return whether another run's route already handles this route's URL."""
        return any(
            other.run is not route.run
            and None not in (other.run, route.run)
            and other.method == route.method
            and (other.url == route.url or match(quote(route.url)) is not None)
            for other, match in self._routes
        )

    def add(self, route: HttpRoute) -> Callable[[], None]:
        """Add a route; the first one that matches a request gets it."""
        if route.app is None and "http" in self.refusals:
            raise FlowError(self.refusals["http"])
        entry = (route, compile_route(route.url))
        self._routes.append(entry)
        return lambda: self._routes.remove(entry)

    def add_socket(
        self, path: str, handle: Callable[[MessageSocket], Awaitable[None]]
    ) -> Callable[[], None]:
        """Add a WebSocket path.

        Raises:
            FlowError: It is taken.
        """
        if "websocket" in self.refusals:
            raise FlowError(self.refusals["websocket"])
        if path in self._sockets:
            raise FlowError(
                f"A WebSocket listener already uses {path}. Give one of them another path."
            )
        self._sockets[path] = handle
        self._more_sockets.set()
        return lambda: self._sockets.pop(path, None) and None

    def refuse(self) -> None:
        """Respond to all pending requests with 503, because the server is closing."""
        for deliver in tuple(self.waiting):
            deliver(503, _TEXT, b"Service Unavailable")

    def find_plain(self, scope: Any) -> tuple[HttpRoute, HttpRequest] | None:
        """Return the route and request for a fast-path GET, or None if `app` must serve it."""
        if scope["method"] != "GET" or self._cors is not None or not self.serves_flows:
            return None
        if self.outer or self.guard or (self.password and not self.password.knows(scope)):
            return None
        path: str = scope["raw_path"].decode("latin-1")
        if path.startswith(LINK_PREFIX) or (self._mount and self._mount.find("GET", path)):
            return None
        if self._root:
            path = below(self._root, path)
        if not path:
            return None
        for route, match in self._routes:
            if route.method == "get":
                try:
                    params = match(path)
                except UndecodableError:
                    return None
                if params is not None:
                    if route.raw or route.app or route.access is not unguarded:
                        return None
                    headers = read_headers(scope["headers"])
                    facts = describe(scope, path, route.url, params, headers, self._root)
                    return route, HttpRequest(facts)
        return None

    async def _answer(self, scope: Any, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            await self._socket_app(scope)(scope, receive, send)
            return
        path = _raw_path(scope)
        if self._mount is not None and (serve := self._mount.find(scope["method"], path)):
            await _by_mount(serve, scope, receive, send)
        elif self.serves_flows and (route := self._find_route(scope["method"], path)):
            app = _admitting(route[0].access, partial(self._by_route, *route))
            await self._guarded(app, route[0].app)(scope, receive, send)
        else:
            await chain(self.extensions, self._without_route)(scope, receive, send)

    def _find_route(self, method: str, path: str) -> tuple[HttpRoute, dict[str, str], str] | None:
        if self._root:
            path = below(self._root, path)
        if not path or (self._cors is not None and method == "OPTIONS"):
            return None
        for route, match in self._routes:
            if route.method.upper() == method or (method == "HEAD" and route.method == "get"):
                params = match(path)
                if params is not None:
                    return route, params, path
        return None

    def _guarded(self, app: AsgiApp, owner: object = None) -> AsgiApp:
        if self.guard is not None and not getattr(owner, "applies_guard", False):
            app = chain([self.guard], app)
        return app if self.password is None else chain([self.password], app)

    def _by_route(
        self,
        route: HttpRoute,
        params: dict[str, str],
        path: str,
        scope: Any,
        receive: Receive,
        send: Send,
    ) -> Awaitable[None]:
        if route.app is None:
            return self._serve(route, params, path, scope, receive, send)
        return chain([self._cors.layer] if self._cors else [], route.app)(scope, receive, send)

    async def _without_route(self, scope: Any, receive: Receive, send: Send) -> None:
        method, path = scope["method"], _raw_path(scope)
        serve = self._mount.find_last(method, path) if self._mount is not None else None
        if self.await_elsewhere is not None and serve is None and not self._find_app(scope):
            await self.await_elsewhere()  # a sender takes a 404 as final
        app = chain(self.fallbacks, self._unserved)
        if self._cors is not None and method == "OPTIONS" and below(self._root, path):
            app = chain([self._cors.layer], app)
        # an application of the whole root must not hide the mount's own pages
        elif other := self._find_app(scope, least="" if serve is None else "/"):
            app = other
        elif serve is not None:
            app = partial(_by_mount, serve)
        elif self.serves_flows and is_below(self._root, scope):
            app = self._guarded(app)
        await app(scope, receive, send)

    def _find_app(self, scope: Any, least: str = "") -> AsgiApp | None:
        """Return a handler in another process, or an app whose prefix starts with ``least``."""
        if not self.serves_flows:
            return None
        if self.elsewhere is not None and (other := self.elsewhere(scope)):
            return self._guarded(other)
        prefix, app, access = self.apps.find(below(self._root, scope["path"])) or ("", None, None)
        if app is None or not prefix.startswith(least):
            return None

        def serve(scope: Any, receive: Receive, send: Send) -> Awaitable[None]:
            def proceed(_: Any, receive: Receive, send: Send) -> Awaitable[None]:
                return chain(self.fallbacks, self._unserved)(scope, receive, send)

            outer = scope.get("root_path", "")  # what a gateway has taken off the path
            paths = {"path": outer + scope["path"], "root_path": outer + self._root + prefix}
            return app({**scope, **paths, NEXT: proceed}, receive, send)

        # an application matches its guard against the path as it was sent
        owner = app if below(self._root, _raw_path(scope)) else None
        return self._guarded(_admitting(access, serve), owner)

    async def app(self, scope: Any, receive: Receive, send: Send) -> None:
        """Serve one request or one WebSocket."""
        try:
            await chain(self.outer, self._answer)(scope, receive, send)
        except UndecodableError as error:
            text = _PAGE.format(html.escape(f"URIError: {error}", quote=False))
            await send_answer(send, (400, _HTML, text.encode()))

    async def _unserved(self, scope: Any, receive: Receive, send: Send) -> None:
        method, full_path = scope["method"], _raw_path(scope)
        path = below(self._root, full_path)
        allowed = [route.method.upper() for route, match in self._routes if match(path) is not None]
        if method == "OPTIONS" and allowed and self.serves_flows:
            text = allowed_methods(allowed)
            await send_answer(send, (200, (("Allow", text), _HTML[-1]), text.encode()))
        else:
            text = _PAGE.format(f"Cannot {html.escape(method)} {html.escape(full_path)}")
            await send_answer(send, (404, _HTML, text.encode()))

    async def _serve(
        self,
        route: HttpRoute,
        params: dict[str, str],
        path: str,
        scope: Any,
        receive: Receive,
        send: Send,
    ) -> None:
        headers = read_headers(scope["headers"])
        shared = self._cors.headers(headers) if self._cors is not None else ()
        body: Any = None
        files: list[dict[str, Any]] | None = None
        if route.method in BODY_METHODS or route.raw:
            is_small = is_parsed(headers) and not route.raw
            max_bytes = self._body_limit_bytes if is_small else self._upload_limit_bytes
            try:
                data = await read_all(receive, max_bytes, headers.get("content-length"))
                if data is None:
                    return
                upload = route.upload and route.method == "post"
                body, files = read_body(
                    headers, data, upload=upload, raw=route.raw, limit_bytes=self._body_limit_bytes
                )
            except TooLargeError as error:
                route.warn(str(error))
                await send_answer(send, (413, (*shared, *_TEXT), str(error).encode()))
                return
            except FlowError as error:
                route.warn(str(error))
                # Node-RED's admin API parses JSON and forms below its root before the node does.
                status = HTTPStatus.INTERNAL_SERVER_ERROR
                if is_small and below(self.admin_root or "", _raw_path(scope)):
                    status = HTTPStatus(415 if isinstance(error, UnsupportedEncodingError) else 400)
                await send_answer(send, (status.value, (*shared, *_TEXT), status.phrase.encode()))
                return
        request = HttpRequest(describe(scope, path, route.url, params, headers, self._root))
        if body is not None:
            request["body"] = body
        if files is not None:
            request["files"] = files
        answer = await self._flow_answer(route, request, receive)
        answer = with_headers(answer, shared) if answer and shared else answer
        await send_answer(send, answer, receive)

    async def _flow_answer(
        self, route: HttpRoute, request: HttpRequest, receive: Receive
    ) -> Answer | None:
        loop = asyncio.get_running_loop()
        waiting: asyncio.Future[Answer] = loop.create_future()

        def deliver(status: int, headers: Sequence[tuple[str, str]], body: Body) -> bool:
            if waiting.done():
                if isinstance(body, StreamedBody) and waiting.cancelled():
                    body.abandon()
                return waiting.cancelled()
            waiting.set_result((status, headers, body))
            return True

        watching: list[asyncio.Task[None]] = []

        def watch() -> None:
            watching.append(loop.create_task(wait_for_disconnect(receive)))
            watching[0].add_done_callback(lambda task: waiting.cancel())

        response = HttpResponse(request, deliver)
        self.waiting.add(deliver)
        later = loop.call_later(WATCH_AFTER_S, watch)
        try:
            route.handle(request, response)
            return await waiting
        except asyncio.CancelledError:
            if waiting.cancelled():  # the client went away
                return None
            raise
        finally:
            later.cancel()
            for task in watching:
                task.cancel()
            self.waiting.discard(deliver)

    def _socket_of(self, scope: Any) -> Callable[[MessageSocket], Awaitable[None]] | None:
        path: str = scope["path"]
        if not self.serves_flows or (self._root and not path.startswith(f"{self._root}/")):
            return None
        return self._sockets.get(path[len(self._root) :])

    async def _later_socket(
        self, scope: Any, receive: Receive
    ) -> Callable[[MessageSocket], Awaitable[None]] | None:
        """Wait briefly for a WebSocket path to appear, since its flow may be deploying."""
        disconnect = asyncio.ensure_future(receive())
        try:
            async with asyncio.timeout(self._socket_wait_s):
                while not disconnect.done():
                    self._more_sockets.clear()
                    added = asyncio.ensure_future(self._more_sockets.wait())
                    try:
                        await asyncio.wait((disconnect, added), return_when="FIRST_COMPLETED")
                    finally:
                        added.cancel()
                    if not disconnect.done() and (handler := self._socket_of(scope)) is not None:
                        return handler
        except TimeoutError:
            return None
        finally:
            disconnect.cancel()
        return None

    def is_mounted_socket(self, scope: Any) -> bool:
        """Return whether the mount serves a WebSocket."""
        return self._mount is not None and self._mount.find_socket(scope) is not None

    def _socket_app(self, scope: Any) -> AsgiApp:
        if self._mount is not None and (mounted := self._mount.find_socket(scope)):
            return partial(self._serve_socket, mounted)
        app = self._find_app(scope) if self._socket_of(scope) is None else None
        return app or self._guarded(partial(self._serve_socket, None))

    async def _serve_socket(
        self,
        handle: Callable[[MessageSocket], Awaitable[None]] | None,
        scope: Any,
        receive: Receive,
        send: Send,
    ) -> None:
        await receive()
        handle = handle or self._socket_of(scope) or await self._later_socket(scope, receive)
        if handle is None or handle is refused_socket:
            await send({"type": "websocket.close"})
            return
        offered = scope.get("subprotocols") or [None]
        await send({"type": "websocket.accept", "subprotocol": offered[0]})
        opened = AsgiSocket(receive, send)
        try:
            await handle(opened)
        except Exception:
            logger.exception(
                "The handler for the WebSocket path %s raised an exception", scope["path"]
            )
        finally:
            await opened.close()


async def refused_socket(socket: MessageSocket) -> None:
    """The handler with which a mount has a WebSocket's handshake refused."""


def _admitting(access: AccessRule | None, app: AsgiApp) -> AsgiApp:
    """Put an application behind its rule. A route that declares none is the owner's alone."""
    if access is unguarded:
        return app
    from vgd_kernel.system.http_access import Access  # webhooks do not need it

    return chain([access or Access()], app)


def _raw_path(scope: Any) -> str:
    path: bytes = scope.get("raw_path") or scope["path"].encode()
    return path.decode("latin-1")


async def _by_mount(serve: Serve, scope: Any, receive: Receive, send: Send) -> None:
    await send_answer(send, await serve(scope, _raw_path(scope), receive))


class Apps:
    """ASGI applications by path prefix, such as dashboards and MCP; the longest prefix wins."""

    def __init__(self) -> None:
        self._apps: dict[str, tuple[AsgiApp, AccessRule | None]] = {}

    def __bool__(self) -> bool:
        return bool(self._apps)

    def __iter__(self) -> Iterator[str]:
        return iter(self._apps)

    def add(
        self, prefix: str, app: AsgiApp, access: AccessRule | None = None
    ) -> Callable[[], None]:
        """Add an application, and return a function that removes it.

        Raises:
            FlowError: The prefix is taken.
        """
        prefix = as_prefix(prefix)
        if prefix in self._apps:
            raise FlowError(
                f"Another node already serves {prefix or '/'}. Give one of them another path."
            )
        entry = self._apps[prefix] = app, access

        def remove() -> None:
            if self._apps.get(prefix) is entry:
                del self._apps[prefix]

        return remove

    def find(self, path: str) -> tuple[str, AsgiApp, AccessRule | None] | None:
        """Return the prefix, application and rule that match a path, or None."""
        prefixes = [each for each in self._apps if f"{path}/".startswith(f"{each}/")]
        if not path or not prefixes:
            return None
        longest = max(prefixes, key=len)
        return longest, *self._apps[longest]


QUEUE_SIZE = 10_000
"""Maximum queued messages; a client that falls further behind is disconnected."""

CLOSE_LIMIT_S = 1.0
"""Timeout for sending the queued messages when closing."""


class AsgiSocket:
    """An accepted WebSocket over ASGI; implements `toolkit.net.http.MessageSocket`."""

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
