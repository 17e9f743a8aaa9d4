"""Proxies HTTP requests and WebSockets from the flows' port to Express in Node.js.

Node.js listens on sockets that only this user can reach (``scripts/relayed.js``). Bodies stream in
both directions, so long polling and server-sent events work. A request that Express does not answer
comes back, and continues in Python.
"""

import asyncio
import base64
import json
from collections import deque
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import quote, unquote

import httptools

from vgd_kernel.features.community.web_sockets import Handover, relay_socket
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.layers import NEXT, adding_headers
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.tunnel import MAX_IDLE, Streams, refuse
from vgd_kernel.system.sockets import connect_privately
from vgd_kernel.toolkit.net.http import AsgiApp

ADMIN_S = 30.0
"""The timeout for a form's admin route; some routes scan a network."""

ADMIN_BYTES = 8 * 2**20
"""The maximum response size of an admin route."""

REPLAY_BYTES = 64 * 2**20
"""The maximum request body that is buffered in case Express passes the request on."""

_CALLER, _PASSED = b"x-vgd-caller", b"x-vgd-passed"
_HOP_BY_HOP = frozenset(
    {
        b"connection",
        b"keep-alive",
        b"transfer-encoding",
        b"upgrade",
        b"te",
        b"expect",
        _CALLER,
        _PASSED,
    }
)
_FRAMING = (b"content-length", b"transfer-encoding")

Headers = list[tuple[bytes, bytes]]


class Relay:
    """An ASGI application that forwards all requests to one Node.js server.

    Attributes:
        applies_guard: Express runs the functions of ``httpNodeAuth`` itself.
        identify: Returns a request's user for ``needsPermission``; None without an admin API.
        handover: Passes WebSocket connections to the Node.js process.
    """

    applies_guard = True

    def __init__(self, address: str) -> None:
        self._address = address
        self._idle: list[Streams] = []
        self._max_idle = MAX_IDLE
        self.identify: Callable[[Any], Awaitable[dict[str, Any]]] | None = None
        self.handover = Handover()

    def close(self) -> None:
        """Close the idle connections; the others close with the process."""
        self.handover.close()
        self._max_idle = 0
        while self._idle:
            self._idle.pop()[1].close()

    async def __call__(self, scope: Any, receive: Receive, send: Send) -> None:
        if scope["type"] == "http":
            is_package = NEXT in scope  # an http in node asks for no permission
            user = await self.identify(scope) if self.identify and is_package else {}
            facts = user if self.identify else {"scope": ["*"]}
            await self.forward(scope, receive, send, scope.get(NEXT), **facts)
            return
        await receive()
        headers = [pair for pair in _headers(scope, {}) if pair[0] not in _FRAMING]
        upgrade = [(b"connection", b"Upgrade"), (b"upgrade", b"websocket")]
        if self.handover.give(scope, _head(scope, headers + upgrade)):
            await receive()  # the server notices that its connection is gone
        else:
            await relay_socket(self._address, scope, headers, receive, send)

    async def forward(
        self, scope: Any, receive: Receive, send: Send, proceed: AsgiApp | None, /, **facts: Any
    ) -> None:
        """Proxy a request and ``facts`` to Express; call ``proceed`` if no route handles it."""
        try:
            reader, writer = streams = await self._connect()
        except OSError:
            await refuse(scope, send, 503, "Node.js is starting.")
            return
        body = _Body(scope, receive, remembers=proceed is not None)
        headers = _headers(scope, {**facts, "mayPass": proceed is not None})
        if body.is_chunked:
            headers.append((b"transfer-encoding", b"chunked"))
        writer.write(_head(scope, headers))
        uploading = asyncio.ensure_future(body.upload(writer))
        response = _Response(is_head=scope["method"] == "HEAD", may_pass=proceed is not None)
        try:
            with suppress(OSError, httptools.HttpParserError, httptools.HttpParserUpgrade):
                await response.copy(reader, send)
        finally:
            uploading.cancel()
            if response.is_reusable and body.is_sent and len(self._idle) < self._max_idle:
                self._idle.append(streams)
            else:
                writer.transport.abort()
        if response.passed is not None and proceed is not None:
            if body.size > REPLAY_BYTES:
                await refuse(scope, send, 413, "The request body is too large for middleware.")
                return
            more = [
                (k.decode(), v.decode("latin-1")) for k, v in response.headers if k not in _FRAMING
            ]
            await proceed(_changed(scope, response.passed), body.replay, adding_headers(send, more))
        elif not response.has_begun:
            await refuse(scope, send, 502, "Node.js closed the connection before it responded.")

    async def fetch(
        self, method: str, url: str, body: bytes, type: str, **facts: Any
    ) -> tuple[int, str, bytes]:
        """Return the status, content type and body of the response to an internal request.

        Raises:
            TimeoutError: No response arrived in time.
            ValueError: The response is too large or incomplete.
        """
        path, _, query = quote(url, safe="/?%&=+:@,;$").encode().partition(b"?")
        headers = [(b"host", b"nodejs"), (b"content-length", b"%d" % len(body))]
        headers += [(b"content-type", " ".join(type.split()).encode())] if type else []
        scope = {
            "type": "http", "method": quote(method.upper()), "raw_path": path,
            "query_string": query, "headers": headers,
        }  # fmt: skip
        events: asyncio.Queue[dict[str, Any]] = asyncio.Queue()
        events.put_nowait({"type": "http.request", "body": body})
        seen: dict[str, Any] = {}
        data = bytearray()

        async def collect(event: dict[str, Any]) -> None:
            seen.update(event)
            data.extend(event.get("body", b""))
            if len(data) > ADMIN_BYTES:
                raise ValueError(f"the response is larger than {ADMIN_BYTES >> 20} MB")

        async with asyncio.timeout(ADMIN_S):
            await self.forward(scope, events.get, collect, None, **facts)
        if seen.get("more_body", True):  # only a relayed response says that it is complete
            raise ValueError("the connection was closed")
        kind = dict(seen["headers"]).get(b"content-type", b"")
        return seen["status"], kind.decode("latin-1"), bytes(data)

    async def ask(self, method: str, path: str, body: str = "", type: str = "") -> dict[str, Any]:
        """Return ``status``, ``type`` and ``body`` (base64) of the response to a form's request.

        Raises:
            FlowError: There is no response, or it is too large.
        """
        try:
            status, kind, data = await self.fetch(
                method, f"/{path.lstrip('/')}", body.encode(), type, isForm=True, scope=["*"]
            )
        except (TimeoutError, ValueError) as error:
            raise FlowError(
                f"The package did not respond to {method} {path} ({str(error) or 'timed out'}). "
                "Start the flow so that its node is running, then reopen the form."
            ) from None
        return {"status": status, "type": kind, "body": base64.b64encode(data).decode()}

    async def _connect(self) -> Streams:
        while self._idle:
            reader, writer = self._idle.pop()
            if not reader.at_eof() and not writer.is_closing():
                return reader, writer
            writer.close()
        return await connect_privately(self._address)


class _Body:
    """A request body that is streamed to Node.js."""

    def __init__(self, scope: Any, receive: Receive, *, remembers: bool) -> None:
        headers = dict(scope["headers"])
        self._length = int(headers.get(b"content-length", 0))
        self._receive, self._remembers = receive, remembers
        self._events: deque[dict[str, Any]] = deque()
        self.is_chunked = b"transfer-encoding" in headers
        self.is_sent = not (self._length or self.is_chunked)
        self.size = 0

    async def upload(self, writer: asyncio.StreamWriter) -> None:
        """Send the body; then close the connection when the client disconnects."""
        with suppress(OSError):  # the reading side notices it, too
            while (event := await self._receive())["type"] != "http.disconnect":
                data = event.get("body", b"")
                self.size += len(data)
                if self._remembers and self.size <= REPLAY_BYTES:
                    self._events.append(event)
                if data:
                    writer.write(b"%x\r\n%b\r\n" % (len(data), data) if self.is_chunked else data)
                if event.get("more_body"):
                    await writer.drain()
                elif not self.is_sent:
                    if self.is_chunked:
                        writer.write(b"0\r\n\r\n")
                    elif self.size != self._length:
                        break
                    self.is_sent = True
            writer.transport.abort()

    async def replay(self) -> dict[str, Any]:
        """Receive the body again from its start."""
        return self._events.popleft() if self._events else await self._receive()


class _Response:
    """A response that is streamed from Node.js; the ``on_`` methods are parser callbacks."""

    def __init__(self, *, is_head: bool, may_pass: bool) -> None:
        self._is_head, self._may_pass = is_head, may_pass
        self._parser: Any = httptools.HttpResponseParser(self)
        self._parts: list[bytes] = []
        self._status = 0
        self._is_complete = self._stays_open = self._has_end = self.has_begun = False
        self.headers: Headers = []
        self.passed: bytes | None = None

    @property
    def is_reusable(self) -> bool:
        return self._is_complete and self._stays_open

    def on_header(self, name: bytes, value: bytes) -> None:
        name = name.lower()
        self._has_end = self._has_end or name in _FRAMING
        if name == _PASSED and self._may_pass:
            self.passed = value
        elif name not in _HOP_BY_HOP:
            self.headers.append((name, value))

    def on_headers_complete(self) -> None:
        status = self._parser.get_status_code()
        if status < 200:
            self.headers.clear()
        else:
            self._status, self._stays_open = status, self._parser.should_keep_alive()
            self._is_complete = self._is_head

    def on_body(self, body: bytes) -> None:
        self._parts.append(body)

    def on_message_complete(self) -> None:
        self._is_complete = bool(self._status)

    async def copy(self, reader: asyncio.StreamReader, send: Send) -> None:
        """Stream the response to the client, unless Express passes the request on."""
        while not self._is_complete:
            if data := await reader.read(2**18):
                self._parser.feed_data(data)
            elif self._has_end or not self._status:
                return
            else:
                self._is_complete = True
            if not self._status or self.passed is not None:
                continue
            if not self.has_begun:
                self.has_begun = True
                await send(
                    {"type": "http.response.start", "status": self._status, "headers": self.headers}
                )
            body, self._parts = b"".join(self._parts), []
            await send(
                {"type": "http.response.body", "body": body, "more_body": not self._is_complete}
            )
        self._parser = None  # it refers back to this object


def _headers(scope: Any, facts: Mapping[str, Any]) -> Headers:
    """Return the headers to forward; a client cannot set its own identity."""
    is_secure = scope.get("scheme") in ("https", "wss")
    connection = dict(scope["headers"]).get(b"connection", b"").decode("latin-1")
    ends = {"client": scope.get("client"), "server": scope.get("server")}
    caller = json.dumps({**facts, **ends, "isSecure": is_secure, "connection": connection})
    return [
        *(pair for pair in scope["headers"] if pair[0] not in _HOP_BY_HOP),
        (_CALLER, caller.encode()),
    ]


def _head(scope: Any, headers: Headers) -> bytes:
    method, query = scope.get("method", "GET").encode(), scope["query_string"]
    line = b"%b %b%b HTTP/1.1\r\n" % (method, scope["raw_path"], query and b"?" + query)
    return b"".join([line, *(b"%b: %b\r\n" % pair for pair in headers), b"\r\n"])


def _changed(scope: Any, passed: bytes) -> Any:
    """Return a request with the URL and headers as middleware changed them."""
    url, pairs = json.loads(base64.b64decode(passed))
    path, _, query = url.partition("?")
    headers = [(name.lower().encode(), value.encode("latin-1", "replace")) for name, value in pairs]
    headers = [pair for pair in headers if pair[0] not in _FRAMING]
    headers += [pair for pair in scope["headers"] if pair[0] in _FRAMING]
    paths = {"path": unquote(path), "raw_path": path.encode(), "query_string": query.encode()}
    return {**scope, **paths, "headers": headers}
