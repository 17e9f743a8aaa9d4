"""How long and how large the head of a request may be, and how long all of it may take.

Whoever opens connections and says nothing, or goes on with a header for ever, would else keep
memory and connections. Node.js has the same limits: ``--max-http-header-size``,
``server.headersTimeout`` and ``server.requestTimeout`` (https://nodejs.org/api/http.html).
"""

from __future__ import annotations

from typing import Any

from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol

from vgd_kernel.services.network.requests import without_jupyter_cookies

HEAD_BYTES = 16 * 1024
"""Largest request line with all headers."""

HEAD_S = 60.0
"""Longest time from the begin of a request, or of a connection, until its headers are there."""

REQUEST_S = 300.0
"""Longest time until its body is there, too."""

_TOO_LARGE = b"431 Request Header Fields Too Large"
_PER_HEADER = 4
"""Bytes of a header line besides name and value."""


class HeadTooLargeError(Exception):
    """Ends the parsing of a request."""


class LimitedHttpProtocol(HttpToolsProtocol):
    """uvicorn's protocol with these limits; what it overrides are callbacks of the parser."""

    def __init__(self, **options: Any) -> None:
        """Take what uvicorn's protocol takes."""
        super().__init__(**options)
        self._in_head = True
        self._in_body = False
        self._is_new = False
        self._is_too_large = False
        self._head_bytes = 0
        self._began_s = self.loop.time()

    def data_received(self, data: bytes) -> None:
        """Parse what came; a head that is not complete must not grow on."""
        super().data_received(data)
        if self._in_head:
            if self._is_new:  # what came before it in the same piece does not count
                self._is_new = False
            else:
                self._head_bytes += len(data)
            if self._head_bytes > HEAD_BYTES and not self.transport.is_closing():
                self._refuse(_TOO_LARGE)

    def on_message_begin(self) -> None:
        """Take note of the time."""
        super().on_message_begin()
        self._in_head = self._is_new = True
        self._head_bytes, self._began_s = 0, self.loop.time()

    def on_headers_complete(self) -> None:
        """Look at the size of the head, before anything is made of it."""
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
        """Take note that all is there."""
        self._in_body = False
        super().on_message_complete()

    def send_400_response(self, msg: str) -> None:
        """Refuse what is no HTTP, or has too large a head."""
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


__all__ = ("HEAD_BYTES", "HEAD_S", "REQUEST_S", "LimitedHttpProtocol")
