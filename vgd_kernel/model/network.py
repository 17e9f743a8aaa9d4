"""Protocols and nouns of the network: what network nodes ask of the world.

Implemented in `vgd_kernel.services.network`, got by ``ctx.service(PROTOCOL)``.
"""

from __future__ import annotations

import re
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, Protocol, runtime_checkable

from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.guard import NO_GUARD, Guard, guard_of
from vgd_kernel.model.streamed_body import StreamedBody

Body = bytes | StreamedBody
"""Of an answer: whole, or written part by part."""

AsgiApp = Callable[[Any, Any, Any], Awaitable[None]]
"""An ASGI 3 application: scope, receive, send."""


@dataclass(frozen=True, slots=True)
class NetworkTimes:
    """Waits and bounds of network nodes; a service of its own, so that a platform can set them.

    Attributes:
        socket_reconnect_s: Before a TCP client connects again.
        mqtt_reconnect_s: Before an MQTT client connects again.
        websocket_reconnect_s: Before a WebSocket client connects again.
        socket_timeout_s: A TCP connection without traffic is closed after this; None: never.
        http_request_timeout_s: Longest HTTP request, unless the message says otherwise.
        tcp_message_queue_size: Messages that wait for a connection of a tcp request node.
    """

    socket_reconnect_s: float = 10.0
    mqtt_reconnect_s: float = 5.0
    websocket_reconnect_s: float = 3.0
    socket_timeout_s: float | None = None
    http_request_timeout_s: float = 120.0
    tcp_message_queue_size: int = 1000


_TOKEN = re.compile(r"[!#$%&'*+\-.^_`|~0-9A-Za-z]+")
_FORBIDDEN = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


@lru_cache(maxsize=1024)
def _header_problem(name: str, value: str) -> tuple[str, str]:
    """Return Node.js' text and code for a header that cannot be written (RFC 9110, 5.1 and 5.5).

    Both are empty when it can. A line break would begin a header, or a body, of its own.
    """
    if not _TOKEN.fullmatch(name):
        return f'Header name must be a valid HTTP token ["{name}"]', "ERR_INVALID_HTTP_TOKEN"
    if _FORBIDDEN.search(value):
        return f'Invalid character in header content ["{name}"]', "ERR_INVALID_CHAR"
    return "", ""


class HttpRequest(dict[str, Any]):
    """A request that came in, ``msg.req``; keys as in Express (``params``, ``query``, …)."""


class HttpResponse:
    """A request that waits for its answer, ``msg.res``; shared by reference, answered once.

    Attributes:
        request: What came in.
        is_answered: Whether it was answered.
        stream: The body of an answer that is sent part by part; else None.
        draft: What code has set of the answer so far; None when nothing.
        warn: Logs in the name of the node that took the request.
        count_status: Gets the status of an answer that is 300 or higher.
    """

    __slots__ = (
        "__weakref__", "_deliver", "count_status", "draft", "is_answered", "request", "stream",
        "warn",
    )  # fmt: skip

    def __init__(
        self,
        request: HttpRequest,
        deliver: Callable[[int, Sequence[tuple[str, str]], Body], bool],
    ) -> None:
        """Take the request and what sends the answer; that tells whether it was the first."""
        self.request = request
        self._deliver = deliver
        self.is_answered = False
        self.stream: StreamedBody | None = None
        self.draft: Any = None
        self.warn: Callable[[str], None] | None = None
        self.count_status: Callable[[int], None] | None = None

    def answer(self, status: int, headers: Sequence[tuple[str, str]], body: Body) -> None:
        """Send the answer, or its head when the body is a stream.

        Raises:
            ThrownError: The request was answered before, or a header cannot be written.
        """
        for name, value in headers:
            problem, code = _header_problem(name, value)
            if problem:
                raise ThrownError(problem, kind=f"TypeError [{code}]", code=code)
        if self.is_answered or not self._deliver(status, headers, body):
            self.is_answered = True
            raise ThrownError(
                "Cannot set headers after they are sent to the client",
                kind="Error [ERR_HTTP_HEADERS_SENT]",
                code="ERR_HTTP_HEADERS_SENT",
            )
        self.is_answered = True
        if status >= 300 and self.count_status is not None:
            self.count_status(status)
        if isinstance(body, StreamedBody):
            self.stream = body


def status_counts(status: int) -> dict[str, float]:
    """Return what an answer adds to the totals of a node.

    >>> status_counts(404)
    {'status_4xx': 1}
    """
    return {f"status_{min(status // 100, 5)}xx": 1}


@dataclass(frozen=True, slots=True)
class HttpRoute:
    """What an http in node listens to.

    Attributes:
        method: In small letters.
        url: Path as Express writes it: ``/a/:name``.
        handle: Called with each request.
        warn: Called with what was wrong with a request that was refused.
        upload: Read ``multipart/form-data``.
        raw: Hand the body on as bytes.
        run: An object that identifies the node's run.
        app: Serves the requests, unread, in place of ``handle``.
    """

    method: str
    url: str
    handle: Callable[[HttpRequest, HttpResponse], None]
    warn: Callable[[str], None]
    upload: bool = False
    raw: bool = False
    run: object = None
    app: AsgiApp | None = None


class MessageSocket(Protocol):
    """An open WebSocket, at either end."""

    def send(self, data: str | bytes) -> None:
        """Queue a message; does nothing when the socket is closed."""

    async def close(self) -> None:
        """Close it; harmless when it is closed."""

    def __aiter__(self) -> AsyncIterator[str | bytes]:
        """Iterate over what arrives, until the socket closes."""


@runtime_checkable
class HttpServer(Protocol):
    """The process's one HTTP server; it listens while it has a route."""

    def add_route(self, route: HttpRoute) -> Callable[[], None]:
        """Serve a route; return what ends that.

        Raises:
            FlowError: The port cannot be listened on, or the URL is no pattern.
        """

    def add_socket(
        self, path: str, handle: Callable[[MessageSocket], Awaitable[None]]
    ) -> Callable[[], None]:
        """Accept WebSockets on a path, each handled until it closes; return what ends that.

        Raises:
            FlowError: The port cannot be listened on, or the path is taken.
        """

    def add_app(self, prefix: str, app: AsgiApp) -> Callable[[], None]:
        """Hand an application all requests and WebSockets below a path; return what ends that.

        It gets what no route or socket of a flow takes, and of several applications the one with
        the longest prefix does. Its scope has the whole path, and the prefix as ``root_path``. It
        gets no lifespan events, and limits the size of bodies itself.

        Raises:
            FlowError: The port cannot be listened on, or the prefix is taken.
        """

    @property
    def port(self) -> int:
        """Where it listens, 0 when it does not."""

    @property
    def scheme(self) -> str:
        """``https`` if the port has TLS, else ``http``."""

    @property
    def detour(self) -> str:
        """A sentence that says why it is not on the usual port, and where it is; else empty."""

    @property
    def root(self) -> str:
        """What stands before all its paths, such as ``/api``; empty when nothing does."""


@dataclass(frozen=True, slots=True)
class HttpCall:
    """A request to make.

    Attributes:
        method: In capital letters.
        url: Whole, with scheme.
        headers: Name to value, names as they shall be written.
        body: None: no body.
        cookies: Header values ``name=value`` for the host of the URL.
        timeout_s: For the whole call.
        follow: Follow redirects, 21 at most.
        proxy: URL of a proxy, with user and password; empty: none.
        tls: None: the usual checks.
        server_name: Name that the certificate shall have; that of the URL when empty.
        most_bytes: A longer body is not read on, and is the error ``ETOOLARGE``; 0: any length.
    """

    method: str
    url: str
    headers: Mapping[str, str]
    body: bytes | None = None
    cookies: Mapping[str, str] = field(default_factory=dict)
    timeout_s: float = 120.0
    follow: bool = True
    proxy: str = field(default="", repr=False)
    tls: ssl.SSLContext | None = None
    server_name: str = ""
    most_bytes: int = 0


@dataclass(frozen=True, slots=True)
class SocketCall:
    """A WebSocket to open.

    Attributes:
        url: ``ws://`` or ``wss://``.
        headers: Name to value.
        subprotocols: In order of preference.
        heartbeat_s: Ping so often, and close what does not answer; 0: never.
        proxy: URL of a proxy; empty: none.
        tls: None: the usual checks.
        server_name: Name that the certificate shall have; that of the URL when empty.
    """

    url: str
    headers: Mapping[str, str] = field(default_factory=dict)
    subprotocols: Sequence[str] = ()
    heartbeat_s: float = 0.0
    proxy: str = field(default="", repr=False)
    tls: ssl.SSLContext | None = None
    server_name: str = ""


@dataclass(frozen=True, slots=True)
class HttpAnswer:
    """What came back.

    Attributes:
        status: Code.
        headers: Names in small letters; ``set-cookie`` is a list.
        body: As it came, not unpacked.
        url: The last one asked.
        redirects: ``location`` and ``cookies`` of each redirect.
    """

    status: int
    headers: dict[str, Any]
    body: bytes
    url: str
    redirects: list[dict[str, Any]]


class HttpSession(Protocol):
    """Connections of one node, kept open between requests."""

    async def request(self, call: HttpCall) -> HttpAnswer:
        """Make a request.

        Raises:
            RequestError: No answer; its code is the system's (``ECONNREFUSED``, ``ETIMEDOUT``).
        """

    async def open_socket(self, call: SocketCall) -> MessageSocket:
        """Open a WebSocket.

        Raises:
            RequestError: It cannot be opened.
        """

    async def close(self) -> None:
        """Close all connections."""


@runtime_checkable
class HttpClient(Protocol):
    """Makes HTTP requests and opens WebSockets."""

    def session(self, guard: Guard = NO_GUARD) -> HttpSession:
        """Return connections of one's own; close them in the end.

        The guard is asked about every request, redirect and proxy.
        """


def http_session(service: Callable[[Any], Any], guard: Guard | None = None) -> HttpSession:
    """Return a session under the guard of a node, given ``ctx.service``; close it in the end."""
    client: HttpClient = service(HttpClient)
    guard = guard or guard_of(service)
    return client.session(guard) if guard.is_active else client.session()
