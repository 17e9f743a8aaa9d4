"""`PageApp`, the ASGI application of a page, and `Visitor`, one browser's WebSocket.

The browser's first frame is ``{"password": …}``. The answer is ``{"login": PROMPT}``, which ends
the connection, or ``{"hello": …}``, after which the page's own frames follow. The browser sends
``ping`` every few seconds, to notice a connection that was lost silently. If the socket does
not open, a POST to its URL is answered with ``{"cause": …}``.
"""

import asyncio
import contextlib
import gzip
import json
import time
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.features.tables.reports.pages import shell
from vgd_kernel.system.http_access import Access, Refusal, Request, Response, respond

MAX_VISITORS = 500
"""The open connections of one page."""

LOGIN_S = 10.0
"""How long a connection may take to send its first frame."""

SILENCE_S = 150.0
"""A silent browser is gone after this. Timers in a background tab fire only once a minute."""

MAX_FRAME_CHARACTERS = 1_000_000

_OTHER_ADDRESS = (
    "This page cannot connect, because a proxy has changed the host or port in its requests. The "
    "proxy must pass on the Host header with its port. In nginx: proxy_set_header Host $http_host;"
)
_NO_WEBSOCKET = (
    "This page cannot connect, because its WebSocket does not reach the server. A proxy must use "
    "HTTP/1.1, and pass on the Upgrade and Connection headers."
)

Receive = Callable[[], Awaitable[Mapping[str, Any]]]
Send = Callable[[dict[str, Any]], Awaitable[None]]


class Visitor:
    """An accepted WebSocket. Its methods raise an `OSError` when the visitor has left.

    Attributes:
        user: The visitor's name at the server or hub; empty if it is unknown.
        is_owner: The visitor has the owner's account or link.
    """

    is_owner = False

    def __init__(self, address: str, receive: Receive, send: Send, user: str = "") -> None:
        self.address = address
        self.user = user
        self._receive = receive
        self._send = send

    async def send(self, frame: Mapping[str, Any] | str | bytes) -> None:
        """Send an object, its JSON text, or bytes. This waits while the browser is behind."""
        if isinstance(frame, Mapping):
            frame = json.dumps(frame)
        kind = "text" if isinstance(frame, str) else "bytes"
        try:
            await self._send({"type": "websocket.send", kind: frame})
        except RuntimeError as error:  # uvicorn's error for a socket that it has closed
            raise ConnectionResetError(str(error)) from None

    async def receive(self) -> dict[str, Any] | bytes:
        """Return the next object or bytes, and answer pings until then."""
        while True:
            async with asyncio.timeout(SILENCE_S):
                event = await self._receive()
            if event["type"] != "websocket.receive":
                raise ConnectionResetError("the visitor has left")
            if event.get("text") is None:
                return bytes(event["bytes"])
            if event["text"] != "ping":
                return _parse(event["text"])
            await self.send({"now": time.time()})


def _parse(text: str) -> dict[str, Any]:
    with contextlib.suppress(ValueError, RecursionError):
        if len(text) <= MAX_FRAME_CHARACTERS and isinstance(frame := json.loads(text), dict):
            return frame
    raise ConnectionAbortedError("the frame is not a JSON object")


class PageApp:
    """Serves a page's files, and passes each admitted visitor to a function."""

    def __init__(
        self,
        access: Access,
        serve: Callable[[Visitor], Awaitable[None]],
        files: tuple[Path, ...] = (),
    ) -> None:
        """``files`` are the styles and scripts that this page adds to the shell."""
        self._access = access
        self._files = files
        self._serve = serve
        self._visits: set[asyncio.Task[None]] = set()
        self._loading = asyncio.Lock()  # many first visitors must not compress Plotly at once

    async def close(self) -> None:
        """Disconnect all visitors. Their browsers connect again, under the rules of that time."""
        for visit in self._visits:
            visit.cancel()
        await asyncio.gather(*self._visits, return_exceptions=True)

    async def __call__(self, scope: Any, receive: Receive, send: Send) -> None:
        name = scope["path"].removeprefix(scope["root_path"]).removeprefix("/")
        await self.serve(name, scope, receive, send)

    async def serve(self, name: str, scope: Any, receive: Receive, send: Send) -> None:
        """Serve the ``socket``, a file, or without a name the document."""
        request = Request(scope)
        refusal = self._refusal(request)
        if scope["type"] == "websocket":
            await receive()
            if name == "socket" and not refusal and len(self._visits) < MAX_VISITORS:
                await self._accept(request, receive, send)
            with contextlib.suppress(OSError, RuntimeError):  # the browser may have closed it
                await send({"type": "websocket.close"})
            return
        if name == "socket" and scope["method"] == "POST":
            status, cause = self._diagnose(request)
            body = json.dumps({"cause": cause}).encode()
            response = _response(status, body, {"content-type": "application/json"})
        elif refusal:
            response = refusal.response(request)
        elif scope["method"] not in ("GET", "HEAD"):
            response = _response(405, b"Method Not Allowed", {"allow": "GET, HEAD"})
        elif not name:
            response = await self._file(partial(shell.document, *self._files), request)
        elif name == shell.plotly_name():
            response = await self._file(shell.plotly, request)
        else:
            response = _response(404, b"Not Found")
        await respond(send, response)

    def _refusal(self, request: Request) -> Refusal | None:
        """Return why a request is refused whatever password its socket would bring."""
        refusal = self._access.refusal(request, "")
        return refusal if refusal and refusal.status == 403 else None

    def _diagnose(self, request: Request) -> tuple[int, str]:
        """Return a status, and why the sender of a request could not open the socket."""
        if request.is_cross_site:
            return 403, _OTHER_ADDRESS
        if refusal := self._refusal(request):
            return 403, refusal.text
        if len(self._visits) >= MAX_VISITORS:
            return 503, "This page has too many visitors. It connects when one of them leaves."
        return 426, _NO_WEBSOCKET

    async def _file(self, load: Callable[[], shell.StaticFile], request: Request) -> Response:
        async with self._loading:
            file = await asyncio.to_thread(load)
        headers = {**file.headers, "vary": "accept, accept-encoding"}
        if "gzip" in request.headers.get("accept-encoding", ""):
            return _response(200, file.compressed, {**headers, "content-encoding": "gzip"})
        return _response(200, await asyncio.to_thread(gzip.decompress, file.compressed), headers)

    async def _accept(self, request: Request, receive: Receive, send: Send) -> None:
        # the visit has a task of its own, so that `close` does not cancel the server's
        async with asyncio.TaskGroup() as tasks:
            visit = tasks.create_task(self._visit(request, receive, send))
            self._visits.add(visit)
            visit.add_done_callback(self._visits.discard)

    async def _visit(self, request: Request, receive: Receive, send: Send) -> None:
        visitor = Visitor(request.address, receive, send, self._access.user_of(request))
        visitor.is_owner = request.is_from_owner
        try:
            await send({"type": "websocket.accept"})
            if await self._log_in(request, visitor):
                await self._serve(visitor)
        except* OSError:
            pass  # the visitor has left

    async def _log_in(self, request: Request, visitor: Visitor) -> bool:
        async with asyncio.timeout(LOGIN_S):
            frame = await visitor.receive()
        if isinstance(frame, bytes):
            return False
        password = str(frame.get("password", ""))
        if refusal := self._access.refusal(request, password):
            label = {"label": "Token"} if self._access.is_token else {}
            await visitor.send({"login": refusal.text, **label})
            return False
        await visitor.send({"hello": {"plotly": shell.plotly_name()}, "now": time.time()})
        return True


def _response(status: int, body: bytes, own_headers: Mapping[str, str] | None = None) -> Response:
    headers = {
        "content-type": "text/plain; charset=utf-8",
        "x-content-type-options": "nosniff",
        **(own_headers or {}),
    }
    return status, headers, body
