"""The protocols and data types of HTTP and WebSocket servers and clients, for nodes.

`vgd_kernel.services.network` implements them, and nodes get them from ``ctx.service(PROTOCOL)``.
"""

import re
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import field
from functools import lru_cache
from typing import Any, Protocol, runtime_checkable

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard, guard_of

MAX_UNSENT_BYTES = 16 * 1024 * 1024
"""A client that lags further counts as disconnected. A model writes 1 KB per second."""

PAGE_KEY = "x-vgd-page-key"
"""The query (``ctx.offer``) for a page's key, and the header in which a proxy sends it."""

PAGE_USER = "x-vgd-page-user"
"""The header in which that proxy names its user, percent-encoded. It counts only with the key."""

SENDER = "vgd.sender"
"""The key of an ASGI scope that says how the first hop has recognized the owner: by their
``account``, a ``link`` or the server's ``token``. It is empty or missing for anyone else."""

LINK_PREFIX = "/~vgd-"
"""How the path of such a link begins; see `system.first_hop`."""


def _nothing() -> None:
    """The default callback."""


class StreamedBody:
    """The buffer of a streamed response, between the node that writes it and the server.

    Attributes:
        size_bytes: The total number of bytes written.
        has_ended: Nothing more will be written.
        is_abandoned: The client has disconnected, so writes are dropped.
        on_change: Set by the server. Called when there is more to `take`, or at the end.
        on_abandon: Set by the node. Called once if the client disconnects before the end.
    """

    def __init__(self) -> None:
        self.size_bytes = 0
        self.has_ended = self.is_abandoned = False
        self.on_change: Callable[[], None] = _nothing
        self.on_abandon: Callable[[], None] = _nothing
        self._unsent = bytearray()

    def write(self, part: bytes, *, is_last: bool = False) -> None:
        """Add a part; does nothing after the end."""
        if self.has_ended:
            return
        if len(self._unsent) > MAX_UNSENT_BYTES:
            self.abandon()
            return
        self._unsent += part
        self.size_bytes += len(part)
        self.has_ended = is_last
        self.on_change()

    def take(self) -> bytes:
        """Return what was written since the last call."""
        unsent, self._unsent = self._unsent, bytearray()
        return bytes(unsent)

    def abandon(self) -> None:
        """Record that the client has stopped reading. Does nothing after the end."""
        if not self.has_ended:
            self.has_ended = self.is_abandoned = True
            self._unsent.clear()
            self.on_change()
            self.on_abandon()


Body = bytes | StreamedBody
"""A response body, either complete or streamed."""

AsgiApp = Callable[[Any, Any, Any], Awaitable[None]]
"""An ASGI 3 application: scope, receive, send."""

AccessRule = Callable[[Any, Any, Any, AsgiApp], Awaitable[None]]
"""Refuses a request, or passes it to an application; usually a `system.http_access.Access`."""


def unguarded(scope: Any, receive: Any, send: Any, proceed: AsgiApp) -> Awaitable[None]:
    """The `AccessRule` of webhooks, and of applications that word their own refusals."""
    return proceed(scope, receive, send)


@dataclass(frozen=True, slots=True)
class NetworkTimes:
    """The timeouts and limits of network nodes. It is a service, so that a platform can set them.

    Attributes:
        socket_reconnect_s: The delay before a TCP client reconnects.
        mqtt_reconnect_s: The delay before an MQTT client reconnects.
        websocket_reconnect_s: The delay before a WebSocket client reconnects.
        socket_timeout_s: The idle timeout of a TCP connection, or None for no timeout.
        http_request_timeout_s: The HTTP request timeout, unless the message overrides it.
        tcp_message_queue_size: The messages that a tcp request node queues while it connects.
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
    """Return Node.js's message and code for an invalid header (RFC 9110, 5.1 and 5.5).

    Both are empty for a valid header. A line break would inject another header or a body.
    """
    if not _TOKEN.fullmatch(name):
        return f'Header name must be a valid HTTP token ["{name}"]', "ERR_INVALID_HTTP_TOKEN"
    if _FORBIDDEN.search(value):
        return f'Invalid character in header content ["{name}"]', "ERR_INVALID_CHAR"
    return "", ""


class HttpRequest(dict[str, Any]):
    """An incoming request, ``msg.req``, with the keys of Express (``params``, ``query``, …)."""


class HttpResponse:
    """A pending response, ``msg.res``. It is shared by reference and sent once.

    Attributes:
        stream: The body of a streamed response, or None.
        draft: The parts of the response that code has set so far, or None.
        warn: Logs a warning for the node that received the request.
        count_status: Called with a status code of 300 or higher.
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
        """``deliver`` sends the response, and returns False if one was already sent."""
        self.request = request
        self._deliver = deliver
        self.is_answered = False
        self.stream: StreamedBody | None = None
        self.draft: Any = None
        self.warn: Callable[[str], None] | None = None
        self.count_status: Callable[[int], None] | None = None

    def __repr__(self) -> str:
        return "<HTTP response>"

    def answer(self, status: int, headers: Sequence[tuple[str, str]], body: Body) -> None:
        """Send the response, or only its headers if the body is a stream.

        Raises:
            ThrownError: A response was already sent, or a header is invalid.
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
    """Return the metric increments for a response status.

    >>> status_counts(404)
    {'status_4xx': 1}
    """
    return {f"status_{min(status // 100, 5)}xx": 1}


@dataclass(frozen=True, slots=True)
class HttpRoute:
    """The route of an http in node.

    Attributes:
        method: The method, in lowercase.
        url: The path, in the syntax of Express: ``/a/:name``.
        warn: Called with the reason when a request is rejected.
        upload: Parse ``multipart/form-data``.
        raw: Pass the body as bytes.
        run: An object that identifies the node's run.
        app: Serves the unread requests instead of ``handle``.
        access: Who may use it; only the owner if None.
    """

    method: str
    url: str
    handle: Callable[[HttpRequest, HttpResponse], None]
    warn: Callable[[str], None]
    upload: bool = False
    raw: bool = False
    run: object = None
    app: AsgiApp | None = None
    access: AccessRule | None = None


class MessageSocket(Protocol):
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
        """Serve a route, and return a function that removes it.

        Raises:
            FlowError: The port is unavailable, or the URL is not a valid pattern.
        """

    def add_socket(
        self, path: str, handle: Callable[[MessageSocket], Awaitable[None]]
    ) -> Callable[[], None]:
        """Accept WebSockets on a path, and return a function that removes the handler.

        Raises:
            FlowError: The port is unavailable, or the path is taken.
        """

    def add_app(
        self, prefix: str, app: AsgiApp, access: AccessRule | None = None
    ) -> Callable[[], None]:
        """Mount an ASGI application at a prefix, and return a function that unmounts it.

        It gets the requests and WebSockets that no route of a flow matches. Among several
        applications, the longest prefix wins. Its scope has the full path, and the prefix as
        ``root_path``. It gets no lifespan events, and must limit the size of bodies itself.
        Without ``access``, only the owner may use it.

        Raises:
            FlowError: The port is unavailable, or the prefix is taken.
        """

    @property
    def port(self) -> int:
        """The port that it listens on, or 0."""

    @property
    def scheme(self) -> str:
        """``https`` if the port has TLS, else ``http``."""

    @property
    def detour(self) -> str:
        """A sentence that explains why it uses another port than usual, or an empty string."""

    @property
    def root(self) -> str:
        """The prefix of all its paths, such as ``/api``. May be empty."""


@runtime_checkable
class PageServer(HttpServer, Protocol):
    """An `HttpServer` that owns its port, and so knows how browsers reach it."""

    def link_to(self, path: str) -> str:
        """Return the URL of a page, for a message to people on other machines."""

    @property
    def login(self) -> str:
        """The username that all requests and WebSockets must have, or an empty string."""


@dataclass(frozen=True, slots=True)
class HttpCall:
    """An outgoing HTTP request.

    Attributes:
        method: The method, in uppercase.
        url: The absolute URL.
        headers: The headers. The case of their names is preserved.
        cookies: The cookies for the host of the URL.
        timeout_s: The total timeout.
        follow: Follow up to 21 redirects.
        proxy: The URL of a proxy, including user and password, if any.
        tls: The TLS context, or None for the default verification.
        server_name: The name expected in the certificate. Defaults to the URL's host.
        max_bytes: A longer response body fails with ``ETOOLARGE``. 0 means no limit.
        digest: The user and password for a Digest challenge from the URL's origin.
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
    max_bytes: int = 0
    digest: tuple[str, str] | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class SocketCall:
    """The options of an outgoing WebSocket connection.

    Attributes:
        url: A ``ws://`` or ``wss://`` URL.
        subprotocols: In order of preference.
        heartbeat_s: The ping interval, or 0 for none. A missed pong closes the connection.
        proxy: The URL of a proxy, if any.
        tls: The TLS context, or None for the default verification.
        server_name: The name expected in the certificate. Defaults to the URL's host.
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
    """The response to an outgoing request.

    Attributes:
        headers: The headers, with lowercase names. ``set-cookie`` is a list.
        body: The raw body, not decompressed.
        url: The final URL, after redirects.
        redirects: The ``location`` and ``cookies`` of each redirect.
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
            RequestError: There was no response. Its code is, for example, ``ECONNREFUSED``.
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
        """Return a new session, which the caller must close.

        The guard is asked about every request, redirect and proxy.
        """


def http_session(service: Callable[[Any], Any], guard: Guard | None = None) -> HttpSession:
    """Return a session under the guard of a node, given ``ctx.service``; close it in the end."""
    client: HttpClient = service(HttpClient)
    guard = guard or guard_of(service)
    return client.session(guard) if guard.is_active else client.session()
