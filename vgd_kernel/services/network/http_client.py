"""The HTTP and WebSocket client for nodes, based on aiohttp."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import logging
import re
import socket
import ssl
from collections.abc import AsyncIterator, Iterator, Mapping
from functools import cache, cached_property
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urljoin, urlsplit

from vgd_kernel.model.errors import RequestError
from vgd_kernel.services.network.requests import read_headers
from vgd_kernel.system.http import read_limited
from vgd_kernel.toolkit.js.system_errors import certificate_fault
from vgd_kernel.toolkit.net.http import HttpAnswer, HttpCall, MessageSocket, SocketCall
from vgd_kernel.toolkit.net.tls import relax_x509_checks
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard
from vgd_kernel.toolkit.values.well_formed import well_formed

if TYPE_CHECKING:
    import aiohttp
    import yarl

logger = logging.getLogger(__name__)

MAX_REDIRECTS = 21
"""Redirects that are followed; Node-RED has the same."""

HEADER_BYTES = 16384
"""Longest header line; Node.js has the same."""

QUEUE_SIZE = 10_000
"""Maximum queued messages; the client disconnects if a server falls further behind."""

_PATH_SAFE, _QUERY_SAFE = "!$%&'()*+,/:;=@[]|", "!$%&()*+,/:;=?@[]|^`{}\\"
"""Characters that are not percent-encoded; see the URL Standard's percent-encode sets."""
_OWN_HEADERS = ("Accept", "Accept-Encoding", "Content-Type", "User-Agent")
_HEADER_ORDER = {
    "user-agent": -2, "cookie": -1, "authorization": 1, "content-type": 2, "content-length": 3,
    "host": 4, "connection": 5,
}  # fmt: skip
_BREAK = re.compile("[\t\r\n]")
_TRIED = re.compile(r"Connect call failed \('([^']+)', (\d+)")
"""Matches the IP address in asyncio's error; aiohttp's error has only the host name."""


async def _loaded() -> None:
    if (loading := import_in_background("aiohttp")).is_alive():
        await asyncio.to_thread(loading.join)
    if not default_tls.cache_info().currsize:
        await asyncio.to_thread(default_tls)


@cache
def default_tls() -> ssl.SSLContext:
    """Return the default TLS context, cached because creating one takes 30 ms."""
    return relax_x509_checks(ssl.create_default_context())


@cache
def _request_class() -> type[aiohttp.ClientRequest]:
    """Return a request class that sends the same headers, in the same order, as Node-RED.

    Like Node.js, it omits Content-Length from a DELETE without a body.
    """
    import aiohttp

    class Request(aiohttp.ClientRequest):
        GET_METHODS = aiohttp.ClientRequest.GET_METHODS | {"DELETE"}

        async def send(self, conn: aiohttp.connector.Connection) -> aiohttp.ClientResponse:
            headers = sorted(
                self.headers.items(), key=lambda item: _HEADER_ORDER.get(item[0].lower(), 0)
            )
            self.headers.clear()
            self.headers.extend(headers)
            return await super().send(conn)

    return Request


def _with_cookies(
    requests: type[aiohttp.ClientRequest], first: yarl.URL, cookies: Mapping[str, str], header: str
) -> type[aiohttp.ClientRequest]:
    """Return a request class that sends cookies as written; aiohttp's jar refuses many names.

    After a redirect, ``cookies`` go only to the first URL's host and folder (RFC 6265, section
    5.1.4), and a verbatim Cookie ``header`` only to its origin. The server's cookies override both.
    """
    folder = first.path.rpartition("/")[0] + "/"

    class Request(requests):  # type: ignore[misc, valid-type]  # aiohttp is imported late
        def __init__(self, *arguments: Any, **named: Any) -> None:
            super().__init__(*arguments, **named)
            url, own = self.url, list[str]()
            if header and (url.scheme, url.host, url.port) == (
                first.scheme,
                first.host,
                first.port,
            ):
                own += header.split(";")
            if url.host == first.host and f"{url.path}/".startswith(folder):
                own += [f"{name}={value}" for name, value in cookies.items()]
            newer = [pair for pair in self.headers.get("Cookie", "").split(";") if pair]
            names = {pair.partition("=")[0].strip() for pair in newer}
            own = [pair for pair in own if pair.partition("=")[0].strip() not in names]
            if own:
                self.headers["Cookie"] = "; ".join(pair.strip() for pair in own + newer)

    return Request


class AiohttpClient:
    """Implements `toolkit.net.http.HttpClient`."""

    def __init__(self, user_agent: str) -> None:
        self._user_agent = user_agent

    def session(self, guard: Guard = NO_GUARD) -> AiohttpSession:
        """Return a new connection pool, which the caller must close."""
        import_in_background("aiohttp")
        return AiohttpSession(self._user_agent, guard)


class AiohttpSession:
    """Implements `toolkit.net.http.HttpSession`; nothing is open before the first request."""

    def __init__(self, user_agent: str = "", guard: Guard = NO_GUARD) -> None:
        self._guard = guard
        self._own_headers = {"User-Agent": user_agent, "Connection": "keep-alive"}
        self._connector: aiohttp.TCPConnector | None = None

    @cached_property
    def _requests(self) -> type[aiohttp.ClientRequest]:
        """The class of its requests; aiohttp makes one for each redirect, before it connects."""
        guard = self._guard
        if not guard.is_active:
            return _request_class()

        class Guarded(_request_class()):  # type: ignore[misc]  # aiohttp is imported late
            def __init__(self, *arguments: Any, **named: Any) -> None:
                super().__init__(*arguments, **named)
                for url in (self.url, self.proxy) if self.proxy else (self.url,):
                    guard.check_host(url.raw_host or "", url.port or 0)

        return Guarded

    def _client(self, requests: type[aiohttp.ClientRequest]) -> aiohttp.ClientSession:
        """Return a session that shares the connection pool but has its own cookie jar."""
        import aiohttp  # only flows with HTTP requests need it

        if self._connector is None:
            # use the system resolver even if aiodns is installed, so error codes match Node.js
            resolver = aiohttp.ThreadedResolver()
            self._connector = aiohttp.TCPConnector(limit=0, resolver=resolver, ssl=default_tls())
        return aiohttp.ClientSession(
            connector=self._connector,
            connector_owner=False,
            cookie_jar=aiohttp.CookieJar(unsafe=True, quote_cookie=False),
            auto_decompress=False,
            request_class=requests,
            skip_auto_headers=_OWN_HEADERS,
            max_line_size=HEADER_BYTES,
            max_field_size=HEADER_BYTES,
        )

    def _headers(self, headers: Mapping[str, str]) -> dict[str, str]:
        names = {name.lower() for name in headers}
        own = {k: v for k, v in self._own_headers.items() if k.lower() not in names}
        return own | dict(headers)

    async def request(self, call: HttpCall) -> HttpAnswer:
        await _loaded()
        import aiohttp

        with _request_errors(call.timeout_s):
            url, headers, requests = _url(call.url), self._headers(call.headers), self._requests
            lines = [headers.pop(name) for name in call.headers if name.lower() == "cookie"]
            if lines or call.cookies:
                requests = _with_cookies(requests, url, call.cookies, ";".join(lines))
            async with (
                self._client(requests) as client,
                client.request(
                    call.method,
                    url,
                    headers=headers,
                    data=call.body,
                    timeout=aiohttp.ClientTimeout(total=call.timeout_s),
                    allow_redirects=call.follow,
                    max_redirects=MAX_REDIRECTS,
                    # a new one for each call, because it serves only the first origin that it sees
                    middlewares=call.digest and (aiohttp.DigestAuthMiddleware(*call.digest),),
                    proxy=call.proxy or None,
                    ssl=call.tls or True,
                    server_hostname=call.server_name or None,
                ) as response,
            ):
                body = await _read(response, call.max_bytes)
                return HttpAnswer(
                    response.status,
                    read_headers(response.raw_headers),
                    body,
                    str(response.url) if response.history else href(call.url),
                    [_redirect(step) for step in response.history],
                )

    async def open_socket(self, call: SocketCall) -> MessageSocket:
        await _loaded()
        import aiohttp

        with _request_errors(None):
            url = _url(call.url)
            client = self._client(self._requests)
            try:
                opened = await client.ws_connect(
                    url,
                    headers=dict(call.headers),
                    protocols=tuple(call.subprotocols),
                    heartbeat=call.heartbeat_s or None,
                    proxy=call.proxy or None,
                    ssl=call.tls or True,
                    server_hostname=call.server_name or None,
                    max_msg_size=0,
                )
            except BaseException as error:
                await client.close()
                if isinstance(error, aiohttp.WSServerHandshakeError):
                    text = f"Unexpected server response: {error.status}"
                    raise RequestError(text, code="ERR_BAD_HANDSHAKE") from None
                raise
        return ClientSocket(client, opened)

    async def close(self) -> None:
        connector, self._connector = self._connector, None
        if connector is not None:
            await connector.close()


class ClientSocket:
    """Implements `toolkit.net.http.MessageSocket` for a WebSocket that we opened."""

    def __init__(
        self, client: aiohttp.ClientSession, opened: aiohttp.ClientWebSocketResponse
    ) -> None:
        self._client = client
        self._socket = opened
        self._out: asyncio.Queue[str | bytes] = asyncio.Queue(QUEUE_SIZE)
        self._writer = asyncio.get_running_loop().create_task(self._write())

    def send(self, data: str | bytes) -> None:
        """Queue a message; does nothing when the socket is closed."""
        if self._socket.closed:
            return
        try:
            self._out.put_nowait(data)
        except asyncio.QueueFull:
            logger.warning(
                "Disconnecting from a WebSocket server that is %d messages behind", QUEUE_SIZE
            )
            self._writer.cancel()

    async def _write(self) -> None:
        while True:
            data = await self._out.get()
            if isinstance(data, str):
                await self._socket.send_str(well_formed(data))
            else:
                await self._socket.send_bytes(data)

    async def close(self) -> None:
        """Close the socket; safe to call more than once."""
        self._writer.cancel()
        with contextlib.suppress(asyncio.CancelledError, OSError, RuntimeError):
            await self._writer
        await self._socket.close()
        await self._client.close()

    async def __aiter__(self) -> AsyncIterator[str | bytes]:
        """Iterate over what arrives, until the socket closes."""
        async for message in self._socket:
            if isinstance(message.data, (str, bytes)):
                yield message.data


def href(text: str) -> str:
    """Return a URL normalized as it is requested, including its fragment."""
    import yarl

    before, hash, fragment = _BREAK.sub("", text.strip()).partition("#")
    before, mark, query = before.partition("?")
    parts = urlsplit(before)
    place = parts.netloc if parts.netloc.isascii() else yarl.URL(text).raw_authority
    path = quote(parts.path.replace("\\", "/"), safe=_PATH_SAFE) or "/"
    if "/." in path and not path.startswith("//"):
        path = urljoin("/", path)
    query, fragment = quote(query, safe=_QUERY_SAFE), quote(fragment, safe=_QUERY_SAFE + "#")
    return f"{parts.scheme}://{place.lower()}{path}{mark}{query}{hash}{fragment}"


def _url(text: str) -> yarl.URL:
    import yarl

    return yarl.URL(href(text), encoded=True)


async def _read(response: aiohttp.ClientResponse, max_bytes: int) -> bytes:
    if not max_bytes:
        return await response.read()
    too_large = RequestError(f"the body exceeds {max_bytes} bytes", code="ETOOLARGE")
    return await read_limited(response.content.iter_any(), max_bytes, too_large)


def _redirect(step: aiohttp.ClientResponse) -> dict[str, Any]:
    headers = read_headers(step.raw_headers)
    redirect: dict[str, Any] = {"location": headers.get("location")}
    if "set-cookie" in headers:
        redirect["cookies"] = headers["set-cookie"]
    return redirect


@contextlib.contextmanager
def _request_errors(timeout_s: float | None) -> Iterator[None]:
    """Turn what aiohttp raises into a RequestError with the system's code."""
    import aiohttp

    try:
        yield
    except TimeoutError:
        limit = f" for {round(timeout_s * 1000)}ms" if timeout_s else ""
        text = f"Timeout awaiting 'request'{limit}"
        raise RequestError(text, code="ETIMEDOUT") from None
    except aiohttp.TooManyRedirects:
        text = f"Redirected {MAX_REDIRECTS} times. Aborting."
        raise RequestError(text, code="ERR_TOO_MANY_REDIRECTS") from None
    except (aiohttp.ClientError, OSError, ValueError) as error:
        raise RequestError(_text(error), code=_code(error)) from None


def _code(error: BaseException) -> str:
    import aiohttp

    if isinstance(error, aiohttp.ClientConnectorCertificateError):
        error = error.certificate_error
    if isinstance(error, ssl.SSLCertVerificationError):
        return certificate_fault(error.verify_code)[0]
    if isinstance(error, aiohttp.ClientConnectorError):
        error = error.os_error
    if isinstance(error, ssl.SSLError):
        return "EPROTO"
    if isinstance(error, socket.gaierror):
        return "EAI_AGAIN" if error.errno == socket.EAI_AGAIN else "ENOTFOUND"
    if isinstance(error, aiohttp.InvalidURL):
        return "ERR_INVALID_URL"
    if isinstance(error, (aiohttp.ServerDisconnectedError, aiohttp.ClientPayloadError)):
        return "ECONNRESET"
    if isinstance(error, OSError) and error.errno:
        return errno.errorcode.get(error.errno, "EUNKNOWN")
    return "HPE_INVALID_CONSTANT" if isinstance(error, aiohttp.ClientError) else "ERR_INVALID_ARG"


def _text(error: BaseException) -> str:
    import aiohttp

    fault = getattr(error, "certificate_error", None)
    if isinstance(fault, ssl.SSLCertVerificationError) and (
        words := certificate_fault(fault.verify_code)[1]
    ):
        return words
    if isinstance(error, aiohttp.ClientConnectorError):
        if isinstance(error.os_error, socket.gaierror):
            return f"getaddrinfo {_code(error)} {error.host}"
        tried = _TRIED.search(str(error.os_error))
        host, port = tried.groups() if tried else (error.host, error.port)
        return f"connect {_code(error)} {host}:{port}"
    if isinstance(error, aiohttp.ServerDisconnectedError):
        return "socket hang up"
    if isinstance(error, OSError) and error.errno == errno.ECONNRESET:
        return "read ECONNRESET"
    return str(error) or type(error).__name__
