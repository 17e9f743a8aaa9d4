"""HTTP helpers: host and origin checks, size-limited downloads and bodies, and rate limits.

A server without authentication has to keep other sites' web pages out, because a browser sends the
requests of any page to this machine. Such a page is recognized by its ``Origin`` header, and a page
whose own name was pointed at this machine (DNS rebinding) by its ``Host`` header. Programs send no
``Origin`` and ask for an IP address or for ``localhost``. Malformed headers are refused.
"""

import contextlib
import socket
import ssl
import sys
from collections import OrderedDict, deque
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable, Iterator, Mapping
from typing import IO, Any
from urllib.parse import urlsplit

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.net.tls import relax_x509_checks

LOOPBACK = "127.0.0.1"

_PROXY_HEADERS = ("forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-real-ip")

ANY_ADDRESS = {"": LOOPBACK, "0.0.0.0": LOOPBACK, "::": "::1"}  # noqa: S104 - only read
"""The wildcard addresses, each with the address that reaches its listener on the same machine."""

MAX_CLIENTS = 10_000
"""The number of clients that a `RateLimiter` tracks before it evicts the least recent."""

_DEFAULT_PORTS = {"http": 80, "https": 443}


def httpx_tls() -> ssl.SSLContext:
    """Return httpx's default TLS context, which accepts the same authorities on every Python."""
    import httpx

    return relax_x509_checks(httpx.create_ssl_context())


def origin_of(host: str, port: int, scheme: str = "http") -> str:
    """Return the URL at which a listening address is reached from its own machine.

    >>> origin_of("0.0.0.0", 1880), origin_of("::", 80)
    ('http://127.0.0.1:1880', 'http://[::1]:80')
    """
    host = ANY_ADDRESS.get(host, host)
    return f"{scheme}://[{host}]:{port}" if ":" in host else f"{scheme}://{host}:{port}"


def shared_origin(host: str, port: int, scheme: str = "http") -> str:
    """Like `origin_of`, for a link that others open: a wildcard becomes the machine's name."""
    return origin_of(socket.gethostname() if host in ANY_ADDRESS else host, port, scheme)


def prefers_html(accept: str) -> bool:
    """Return whether an ``Accept`` header ranks HTML above JSON (RFC 9110, 12.5.1).

    >>> prefers_html("text/html,*/*;q=0.8"), prefers_html("text/html, application/json")
    (True, False)
    """
    weights: dict[str, float] = {}
    for item in accept.lower().replace(" ", "").split(","):
        kind, *parameters = item.split(";")
        weight = next((each[2:] for each in parameters if each.startswith("q=")), "1")
        with contextlib.suppress(ValueError):
            weights[kind] = float(weight)
    json_ranges = ("application/json", "application/*", "*/*")
    json_weight = next((weights[kind] for kind in json_ranges if kind in weights), 0.0)
    return weights.get("text/html", 0.0) > json_weight


def _split(authority: str) -> tuple[str, int | None]:
    """Split ``HOST[:PORT]``; the host is lowercase, and empty if the text is anything else."""
    try:
        parts = urlsplit(f"//{authority}")
        if parts.netloc == authority and "@" not in authority:
            return parts.hostname or "", parts.port
    except ValueError:
        pass
    return "", None


def host_name(host: str) -> str:
    """Return the lowercase name or address in a ``Host`` header; empty if it is malformed."""
    return _split(host)[0]


def is_local_host(host: str) -> bool:
    """Return whether a ``Host`` header names this machine in a way that DNS rebinding cannot."""
    name = host_name(host)
    return is_loopback(name) or f".{name}".removesuffix(".").endswith(".localhost")


def is_local_request(peer: str, headers: Mapping[str, str]) -> bool:
    """Return whether a request began on this machine, not behind a proxy or under a rebound name.

    Args:
        peer: The client's address.
        headers: With lowercase names.
    """
    if any(name in headers for name in _PROXY_HEADERS):
        return False
    return is_loopback(peer) and is_local_host(headers.get("host", ""))


def is_own_origin(origin: str | None, host: str) -> bool:
    """Return whether a request comes from a program or from one of the server's own pages.

    Args:
        origin: The ``Origin`` header, None if there is none.
        host: The ``Host`` header.
    """
    if origin is None:
        return True
    scheme, _, authority = origin.lower().partition("://")
    (page, page_port), (name, port) = _split(authority), _split(host)
    if not page:
        return False
    default = _DEFAULT_PORTS.get(scheme)
    return (page, page_port or default) == (name, port or default)


def limited(chunks: Iterable[bytes], limit: int, too_large: Exception) -> Iterator[bytes]:
    """Yield the chunks of a download, and raise an error once they exceed a limit in bytes."""
    for chunk in chunks:
        if (limit := limit - len(chunk)) < 0:
            raise too_large
        yield chunk


async def save_limited(
    chunks: AsyncIterable[bytes], file: IO[bytes], limit: int, too_large: Exception
) -> None:
    """Write an asynchronous download to a file; see `limited`."""
    async for chunk in chunks:
        if (limit := limit - len(chunk)) < 0:
            raise too_large
        file.write(chunk)


async def read_limited(chunks: AsyncIterable[bytes], limit: int, too_large: Exception) -> bytes:
    """Return a whole asynchronous download; see `limited`."""
    body = bytearray()
    async for chunk in chunks:
        body += chunk
        if len(body) > limit:
            raise too_large
    return bytes(body)


class TooLargeError(FlowError):
    """A request body exceeds the size limit."""

    def __init__(self, size: int | None, limit: int) -> None:
        seen = "the body" if size is None else f"a body of {size:,} bytes"
        super().__init__(f"request entity too large: {seen}; expected at most {limit:,} bytes.")


async def read_all(
    receive: Callable[[], Awaitable[Mapping[str, Any]]],
    limit: int = sys.maxsize,
    length: str | None = None,
) -> bytes | None:
    """Return the body of an ASGI request, or None if the client disconnected.

    ``limit`` is in bytes, and ``length`` is the Content-Length header.

    Raises:
        TooLargeError: The body or its declared length exceeds the limit; the rest is not read.
    """
    if length and length.isdecimal() and int(length) > limit:
        raise TooLargeError(int(length), limit)
    parts, size = [], 0
    while True:
        event = await receive()
        if event["type"] == "http.disconnect":
            return None
        if part := event.get("body", b""):
            parts.append(part)  # one part alone is not copied below
            size += len(part)
        if size > limit:
            raise TooLargeError(None, limit)
        if not event.get("more_body"):
            return b"".join(parts)


class RateLimiter:
    """Limits each client's requests per minute; an admitted request occupies a slot."""

    def __init__(self, per_minute: int, *, strict: bool = False) -> None:
        """Set the rate.

        Args:
            per_minute: The number of slots; positive.
            strict: A slot is free after 60 s, so no minute has more requests (a sliding window).
                Otherwise slots become free evenly, also right after a burst (a token bucket).
        """
        self._per_minute = per_minute
        self._strict = strict
        self._free_at: OrderedDict[str, deque[float]] = OrderedDict()

    def wait_s(self, client: str, now_s: float) -> float:
        """Return how long a client has to wait before its next request; 0 if it need not."""
        slots = self._free_at.get(client) or deque()
        return max(0.0, slots[0] - now_s) if len(slots) == self._per_minute else 0.0

    def count(self, client: str, now_s: float) -> None:
        clients = self._free_at
        slots = clients.pop(client, None) or deque(maxlen=self._per_minute)
        if self._strict:
            slots.append(now_s + 60)
        else:
            slots.append(max(now_s, slots[-1] if slots else now_s) + 60 / self._per_minute)
        while slots[0] < now_s:
            slots.popleft()
        clients[client] = slots
        while len(clients) > MAX_CLIENTS or next(iter(clients.values()))[-1] < now_s:
            clients.popitem(last=False)
