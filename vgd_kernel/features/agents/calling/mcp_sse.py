"""The HTTP+SSE transport of MCP 2024-11-05, whose session lasts as long as one response."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Callable
from typing import Any

import httpx2
from mcp.client.sse import sse_client

FALLBACK_STATUSES = (400, 404, 405)
"""Responses to the handshake after which the specification has clients try this transport."""


class _Watched(httpx2.AsyncByteStream):
    """A response body that calls back when it ends."""

    def __init__(self, stream: httpx2.AsyncByteStream, on_end: Callable[[], None]) -> None:
        self._stream = stream
        self._on_end = on_end

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            # calls report the cause; the SDK would also print a traceback into the notebook
            with contextlib.suppress(httpx2.TransportError, httpx2.SSEError):
                async for chunk in self._stream:
                    yield chunk
        finally:
            self._on_end()

    async def aclose(self) -> None:
        await self._stream.aclose()


def sse_transport(url: str, http: httpx2.AsyncClient, on_end: Callable[[], None]) -> Any:
    """Return the transport over an open client, which it uses alone.

    ``on_end`` is called when the stream ends or a message cannot be posted. The SDK only logs
    these, and would leave every later call waiting.
    """
    send = http.send

    async def watching(request: httpx2.Request, **options: Any) -> httpx2.Response:
        try:
            response = await send(request, **options)
        except Exception:
            if request.method == "POST":
                on_end()
            raise
        if request.method == "GET" and response.is_success:
            assert isinstance(response.stream, httpx2.AsyncByteStream), "so is the client"
            response.stream = _Watched(response.stream, on_end)
        elif request.method == "POST" and response.is_error:
            on_end()
        return response

    def client(*_: Any, **__: Any) -> Any:
        return contextlib.nullcontext(http)

    http.send = watching  # type: ignore[method-assign]  # event hooks do not see network errors
    return sse_client(url, httpx_client_factory=client, max_sse_event_size=None)
