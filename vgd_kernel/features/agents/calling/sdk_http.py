"""The HTTP client for the MCP and A2A SDKs, with credentials, tracing and a size limit.

The SDKs wrap HTTP statuses and broken streams in errors that hide the cause. Each attempt therefore
opens an `exchange`, in which the client records the underlying failure.
"""

import asyncio
import contextlib
import errno
import re
import socket
import ssl
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Mapping
from contextvars import ContextVar
from dataclasses import dataclass

import httpx2

from vgd_kernel.features.agents.calls import CallFailedError, ConnectionContext, Target, too_large
from vgd_kernel.features.agents.routing.retries import network_failure, status_failure
from vgd_kernel.toolkit.net.tls import relax_x509_checks
from vgd_kernel.toolkit.security.confinement import SandboxError
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard

_EVENT_END = re.compile(rb"\n\r?\n|\r\r")


@dataclass(slots=True)
class Exchange:
    """The requests of one attempt.

    Attributes:
        trace: Headers for each of them.
        failure: What was wrong with the last one.
    """

    trace: Mapping[str, str]
    failure: CallFailedError | None = None


_EXCHANGE: ContextVar[Exchange | None] = ContextVar("exchange", default=None)


@contextlib.contextmanager
def exchange(trace: Mapping[str, str]) -> Iterator[Exchange]:
    """Count the requests of this block, and of the tasks that it starts, as one attempt."""
    token = _EXCHANGE.set(present := Exchange(trace))
    try:
        yield present
    finally:
        _EXCHANGE.reset(token)


def _note(failure: CallFailedError | None) -> None:
    if (present := _EXCHANGE.get()) is not None:
        present.failure = failure


def _abort(failure: CallFailedError) -> httpx2.SSEError:
    """Record a failure and return the one error type that the SDKs do not retry."""
    _note(failure)
    return httpx2.SSEError(str(failure))


class _LimitedStream(httpx2.AsyncByteStream):
    """A response body with a size limit, which applies per event to server-sent events."""

    def __init__(self, stream: httpx2.AsyncByteStream, target: Target, *, has_events: bool) -> None:
        self._stream = stream
        self._target = target
        self._has_events = has_events

    async def __aiter__(self) -> AsyncIterator[bytes]:
        size, before = 0, b""
        async for chunk in self._stream:
            size += len(chunk)
            if size > self._target.policy.max_bytes:
                raise _abort(too_large(self._target))
            if self._has_events and _EVENT_END.search(before + chunk):
                size = 0
            before = chunk[-2:]
            yield chunk

    async def aclose(self) -> None:
        await self._stream.aclose()


class SiteAuth(httpx2.Auth):
    def __init__(self, site: ConnectionContext) -> None:
        self._site = site

    async def async_auth_flow(
        self, request: httpx2.Request
    ) -> AsyncGenerator[httpx2.Request, httpx2.Response]:
        try:
            request.headers.update(await self._site.credentials())
        except CallFailedError as failure:
            raise _abort(failure) from None
        yield request


async def open_client(
    target: Target, auth: httpx2.Auth, guard: Guard = NO_GUARD
) -> httpx2.AsyncClient:
    """Return a client without timeouts or redirects; the caller must close it."""

    async def before(request: httpx2.Request) -> None:
        try:
            guard.check_request(request)  # an agent's card may name another host
        except SandboxError as error:
            raise _abort(CallFailedError(str(error), error.code)) from None
        if (present := _EXCHANGE.get()) is not None:
            request.headers.update(present.trace)

    async def after(response: httpx2.Response) -> None:
        headers, status = response.headers, response.status_code
        _note(status_failure(status, headers) if status >= 300 else None)
        length = headers.get("content-length", "")
        if length.isdecimal() and int(length) > target.policy.max_bytes:
            raise _abort(too_large(target))
        if headers.get("content-encoding", "identity") != "identity":  # its size is unknown
            text = "The response is compressed, although Accept-Encoding requested no compression."
            raise _abort(CallFailedError(text, "EPROTO"))
        assert isinstance(response.stream, httpx2.AsyncByteStream), "the client is asynchronous"
        has_events = headers.get("content-type", "").lower().startswith("text/event-stream")
        response.stream = _LimitedStream(response.stream, target, has_events=has_events)

    def make() -> httpx2.AsyncClient:  # reads certificates
        default = httpx2.create_ssl_context(trust_env=not target.address.is_local)
        return httpx2.AsyncClient(
            auth=auth,
            headers={"Accept-Encoding": "identity"},
            verify=target.tls() if target.tls else relax_x509_checks(default),
            timeout=None,
            limits=httpx2.Limits(max_connections=None, max_keepalive_connections=32),
            event_hooks={"request": [before], "response": [after]},
            trust_env=not target.address.is_local,  # bypass proxies for localhost
        )

    return await asyncio.to_thread(make)


def causes(error: BaseException | None) -> Iterator[BaseException]:
    """Yield an error and all that led to it, outermost first."""
    waiting, seen = [error], set()
    while waiting:
        error = waiting.pop(0)
        if error is not None and id(error) not in seen:
            seen.add(id(error))
            yield error
            waiting += [*getattr(error, "exceptions", ()), error.__cause__ or error.__context__]


def wire_failure(error: BaseException) -> CallFailedError | None:
    """Translate an SDK error that the network caused; return None for any other."""
    chain = list(causes(error))
    broken = next((each for each in chain if isinstance(each, httpx2.TransportError)), None)
    if broken is None:
        return None
    text = str(broken) or type(broken).__name__
    if isinstance(broken, (httpx2.LocalProtocolError, httpx2.UnsupportedProtocol)):
        return CallFailedError(f"The request could not be sent: {text}.", "EINVAL")
    if not isinstance(broken, httpx2.ConnectError):
        return network_failure(text, "ECONNRESET")
    if any(isinstance(each, ssl.SSLError) for each in chain):
        return network_failure(text, "EPROTO")
    if any(isinstance(each, socket.gaierror) for each in chain):
        return network_failure(f"Unknown host ({text})", "ENOTFOUND")
    is_away = any(getattr(each, "errno", 0) == errno.EHOSTUNREACH for each in chain)
    return network_failure("no connection", "EHOSTUNREACH" if is_away else "ECONNREFUSED")
