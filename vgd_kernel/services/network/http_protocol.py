"""A uvicorn HTTP protocol with a fast path for flow requests that have no body.

Through ASGI, a request costs a task, a future, three loop iterations and two packets (head and
body). A GET for a flow is instead dispatched directly from the parser, and its response is written
immediately. Unusual responses (special headers, HTTP/1.0, a slow client) still go through uvicorn.

The protocol also limits the size of a request's head and the time for its head and body, so that
slow or silent clients cannot hold memory and connections. Node.js has the same limits:
``--max-http-header-size``, ``server.headersTimeout`` and ``server.requestTimeout``.

`_Exchange.answer` mirrors ``RequestResponseCycle.send`` in ``httptools_impl.py`` of uvicorn 0.45 to
0.59. These are internals, so `missing_parts` checks for them; if any is missing, uvicorn's own
protocol is used.
"""

import logging
import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from uvicorn.protocols.http.httptools_impl import (
    STATUS_LINE,
    HttpToolsProtocol,
    RequestResponseCycle,
)

from vgd_kernel.services.network.asgi import Routes
from vgd_kernel.services.network.layers import TRANSPORT
from vgd_kernel.services.network.requests import without_jupyter_cookies
from vgd_kernel.services.network.responses import Answer, date_header, send_answer
from vgd_kernel.toolkit.net.http import Body, HttpResponse, StreamedBody

logger = logging.getLogger(__name__)

HEAD_BYTES = 16 * 1024
"""Largest request line with all headers."""

HEAD_S = 60.0
"""Timeout from the start of a request or connection until its headers are complete."""

REQUEST_S = 300.0
"""Timeout until the body is complete as well."""

_TOO_LARGE = b"431 Request Header Fields Too Large"
_PER_HEADER = 4
"""Bytes of a header line besides name and value."""

_NAME = re.compile(r"[!#$%&'*+\-.^_`|~0-9A-Za-z]+")
_VALUE = re.compile(r"[^\x00-\x08\x0a-\x1f\x7f]*")
_UNUSUAL = frozenset({"connection", "transfer-encoding"})
_BODILESS = frozenset({204, 304})


_METHODS = (
    "_start_asgi_task", "connection_lost", "data_received", "on_headers_complete",
    "on_message_begin", "on_message_complete", "on_response_complete", "send_400_response",
)  # fmt: skip
_STATE = ("cycle", "flow", "headers", "loop", "transport")
_CYCLE_STATE = (
    "disconnected", "keep_alive", "message_event", "on_response", "response_complete",
    "response_started", "scope", "transport", "default_headers",
)  # fmt: skip


def missing_parts() -> tuple[str, ...]:
    """Return the uvicorn internals that this protocol needs and that are missing."""
    own, cycle = HttpToolsProtocol, RequestResponseCycle
    return (
        *(name for name in _METHODS if not callable(getattr(own, name, None))),
        *(name for name in _STATE if name not in own.__init__.__code__.co_names),
        *(name for name in _CYCLE_STATE if name not in cycle.__init__.__code__.co_names),
    )


class HeadTooLargeError(Exception):
    """Ends the parsing of a request."""


class _Exchange:
    """A request that awaits a flow's response.

    Attributes:
        response: A strong reference, for code that holds only its numeric handle.
    """

    __slots__ = ("_answered", "_cycle", "_protocol", "response")

    def __init__(self, protocol: FlowHttpProtocol, cycle: Any) -> None:
        self._protocol = protocol
        self._cycle = cycle
        self._answered = False
        self.response: HttpResponse | None = None

    def answer(self, status: int, headers: Sequence[tuple[str, str]], body: Body) -> bool:
        """Write the response, and return whether it is the first."""
        if self._answered:
            return False
        self._answered = True
        protocol, cycle = self._protocol, self._cycle
        protocol.end(self)
        if isinstance(body, StreamedBody):
            protocol.answer_by_asgi(cycle, (status, headers, body))
            return True
        if cycle.disconnected:
            return True
        head = plain_head(status, headers, len(body))
        is_last = not cycle.keep_alive or cycle.default_headers  # see `Listener.end_keep_alive`
        if head is None or is_last or protocol.flow.write_paused:
            protocol.answer_by_asgi(cycle, (status, headers, body))
            return True
        cycle.response_started = cycle.response_complete = True
        cycle.message_event.set()
        cycle.transport.write(head + body)
        protocol.next(cycle)
        return True


class FlowHttpProtocol(HttpToolsProtocol):
    """One connection; most of what it overrides are callbacks of the parser."""

    def __init__(self, *, routes: Routes, **options: Any) -> None:
        super().__init__(**options)
        self._routes = routes
        self._exchange: _Exchange | None = None
        self._is_pipelined = False
        self._in_head = True
        self._in_body = False
        self._is_new = False
        self._is_too_large = False
        self._head_bytes = 0
        self._began_s = self.loop.time()

    def data_received(self, data: bytes | memoryview) -> None:
        """Parse data, and reject an incomplete head that exceeds the size limit."""
        super().data_received(data)
        if self._in_head:
            if self._is_new:  # earlier data in the same chunk does not count
                self._is_new = False
            else:
                self._head_bytes += len(data)
            if self._head_bytes > HEAD_BYTES and not self.transport.is_closing():
                self._refuse(_TOO_LARGE)

    def on_message_begin(self) -> None:
        super().on_message_begin()
        self._in_head = self._is_new = True
        self._head_bytes, self._began_s = 0, self.loop.time()

    def on_headers_complete(self) -> None:
        """Check the head's size before processing it."""
        size, has_cookies = len(self.url), False
        for name, value in self.headers:
            size += len(name) + len(value) + _PER_HEADER
            has_cookies = has_cookies or name == b"cookie"
        if size > HEAD_BYTES:
            self._is_too_large = True
            raise HeadTooLargeError  # the parser hands it on to `send_400_response`
        if has_cookies:
            self.headers[:] = without_jupyter_cookies(self.headers)
        self._in_head, self._in_body = False, True
        super().on_headers_complete()

    def on_message_complete(self) -> None:
        self._in_body = False
        super().on_message_complete()

    def handle_websocket_upgrade(self) -> None:
        """Let the application know the connection, which it may hand to another process."""
        self.app_state = {TRANSPORT: self.transport}
        super().handle_websocket_upgrade()

    def send_400_response(self, msg: str) -> None:
        """Reject a malformed request or an oversized head."""
        self._refuse(_TOO_LARGE if self._is_too_large else b"400 Bad Request")

    def look_at_time(self, now_s: float) -> None:
        """Close the connection when its request takes too long."""
        took_s = now_s - self._began_s
        if (self._in_head and took_s > HEAD_S) or (self._in_body and took_s > REQUEST_S):
            self._refuse(b"408 Request Timeout")

    def _refuse(self, status: bytes) -> None:
        """Answer without a body, as Node.js does, and close."""
        if self.cycle is None or self.cycle.response_complete or not self.cycle.response_started:
            self.transport.write(b"HTTP/1.1 %b\r\nConnection: close\r\n\r\n" % status)
        self.transport.close()

    def _start_asgi_task(self, cycle: Any, app: Any) -> None:
        # A pipelined request gets a task; otherwise thousands from one packet would be handled
        # recursively.
        match = None if self._is_pipelined else self._routes.find_plain(cycle.scope)
        if match is None:
            super()._start_asgi_task(cycle, app)
            return
        route, request = match
        if (b"connection", b"close") in cycle.scope["headers"]:
            cycle.keep_alive = False  # older versions of uvicorn notice it only when they answer
        exchange = self._exchange = _Exchange(self, cycle)
        self._routes.waiting.add(exchange.answer)
        try:
            exchange.response = response = HttpResponse(request, exchange.answer)
            route.handle(request, response)
        except Exception:
            logger.exception("The handler for the path %s raised an exception", route.url)
            exchange.answer(500, (), b"Internal Server Error")

    def answer_by_asgi(self, cycle: Any, answer: Answer) -> None:
        """Write a response through uvicorn's ASGI path."""

        async def respond(scope: Any, receive: Any, send: Any) -> None:
            await send_answer(send, answer, receive)

        super()._start_asgi_task(cycle, respond)

    def next(self, cycle: Any) -> None:
        """Continue with any pipelined requests."""
        self._is_pipelined = True
        try:
            cycle.on_response()
        finally:
            self._is_pipelined = False

    def end(self, exchange: _Exchange) -> None:
        """Stop waiting for a request's response."""
        self._routes.waiting.discard(exchange.answer)
        self._exchange = exchange.response = None

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        if self._exchange is not None:
            self.end(self._exchange)


# Node.js writes these as well, and http response nodes may set them.
STATUS_LINE.update({status: b"HTTP/1.1 %d unknown\r\n" % status for status in range(600, 1000)})


def plain_head(status: int, headers: Sequence[tuple[str, str]], size: int) -> bytes | None:
    """Return the head of a response with a body of ``size`` bytes, as uvicorn writes it.

    Returns:
        None if uvicorn must write it: the status has no body, or a header controls the transfer or
        is invalid.
    """
    if not 200 <= status < 600 or status in _BODILESS:
        return None
    lines = [STATUS_LINE[status]]
    is_dated, length = False, None
    for name, value in headers:
        line = _line(name, value)
        if not line:
            return None
        if len(name) == 4:
            is_dated = is_dated or name.lower() == "date"
        elif len(name) == 14 and name.lower() == "content-length":
            if length is not None or value != str(size):
                return None
            length = size
        lines.append(line)
    if length is None:
        lines.append(b"content-length: %d\r\n" % size)
    if not is_dated:
        lines.append(b"date: %b\r\n" % date_header())
    lines.append(b"\r\n")
    return b"".join(lines)


@lru_cache(maxsize=1024)
def _line(name: str, value: str) -> bytes:
    """Return the line of a header, nothing when it is unusual or wrong."""
    if name.lower() in _UNUSUAL or not _NAME.fullmatch(name) or not _VALUE.fullmatch(value):
        return b""
    return f"{name.lower()}: {value}\r\n".encode("latin-1", "replace")
