"""Proxies HTTP and WebSocket requests to the process that runs the platform, or a hub's service.

A handler gets the platform before it changes anything. If that runs elsewhere, the handler raises
`ElsewhereError`, and the entire request is forwarded with the user's identity and permissions.

For a hub's gateway, `changing_action` detects the WebSocket frames that are not read-only.
"""

from __future__ import annotations

import asyncio
import json
import os
import time
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qsl, quote, urlencode

from tornado.websocket import WebSocketClosedError

from vgd_kernel.model.errors import FlowError, PeerError
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_server.people import HEADER, Person, person_of

if TYPE_CHECKING:
    import aiohttp
    from yarl import URL

API = "vgd/api/"

ANSWER_S = 60.0
"""The response timeout. Long polls wait for at most half of it."""

PASSED = ("Content-Type", "Content-Disposition", "Location")
"""The response headers that are passed back to the client."""

IN_SPACE = "in_space"
"""The query parameter that addresses a request on a hub to another user's or group's space."""

CHANGE = "X-VGD-Change"
"""The header in which a space reports a request's changes to the hub's audit log, as JSON."""

ROOT_HEADER = "X-VGD-Root"
"""The header in which a follower sends its percent-encoded root folder to the leader."""

ELECTION_WAIT_S = 20.0
"""How long a request waits for a new leader; clients give up after 30 s."""

ELECTION_POLL_S = 0.2

MAX_ACTION_LENGTH = 100


class ElsewhereError(Exception):
    """The platform runs in another process.

    Attributes:
        place: Its address. If it has no token, the JupyterHub user's token is sent.
        is_leader: It leads several servers, so it may be replaced, and has its own root folder.
    """

    def __init__(self, place: ServerPlace, *, is_leader: bool = False) -> None:
        super().__init__(place.url)
        self.place = place
        self.is_leader = is_leader


class Forwarder:
    """Forwards requests over a pool of connections, which is opened on first use."""

    def __init__(self) -> None:
        self._session: aiohttp.ClientSession | None = None

    async def forward(
        self,
        handler: Any,
        place: ServerPlace,
        headers: Mapping[str, str],
        *,
        url: URL | None = None,
        on_success: Callable[[bytes], Awaitable[None]] | None = None,
        is_static: bool = False,
    ) -> None:
        """Forward a request to another server, and send its response to the client.

        Args:
            handler: The request (``tornado.web.RequestHandler``).
            place: The server.
            headers: The headers that identify the user.
            url: The target URL. Defaults to the same path on that server.
            on_success: Gets the body of a successful response before the client does.
            is_static: The response is a file, which keeps its compression and its cache lifetime.

        Raises:
            PeerError: The server is not responding.
        """
        import aiohttp  # most servers never forward

        request = handler.request
        passed = list(PASSED)
        if is_static:
            headers = {**headers, "Accept-Encoding": request.headers.get("Accept-Encoding", "")}
            passed += ["Cache-Control", "Content-Encoding", "Vary"]
        try:
            async with self.session().request(
                request.method,
                url or target(place, request.uri),
                data=request.body or None,
                headers={
                    **headers,
                    "Content-Type": request.headers.get("Content-Type", "application/json"),
                    "traceparent": request.headers.get("traceparent", ""),
                },
                timeout=aiohttp.ClientTimeout(total=ANSWER_S),
                allow_redirects=False,
                auto_decompress=not is_static,
            ) as answer:
                body = await answer.read()
        except (aiohttp.ClientError, TimeoutError) as error:
            raise _unreachable(place, error) from None
        if on_success is not None and answer.status < 300:
            await on_success(body)
        handler.set_status(answer.status)
        handler.change_header = answer.headers.get(CHANGE, "")
        for name in passed:
            if name in answer.headers:
                handler.set_header(name, answer.headers[name])
        await handler.finish(body or None)

    async def forward_to_leader(self, handler: Any, place: ServerPlace, until_s: float) -> bool:
        """Let the leader answer a request; return False if it is to be tried again.

        A change is sent only to a leader that has just answered, and never twice.

        Args:
            place: The tunnel to the leader; it closes when another server is elected.
            until_s: Monotonic time at which the request stops waiting for a leader.

        Raises:
            PeerError: No leader answers in time, or it was lost while it made a change.
        """
        root = Path(handler.settings["server_root_dir"])
        real_root = await asyncio.to_thread(lambda: root.expanduser().resolve())
        headers = {**identity_headers(handler, place), ROOT_HEADER: quote(os.fsencode(real_root))}
        is_sent = False
        try:
            if handler.request.method != "GET":
                async with asyncio.timeout(max(until_s - time.monotonic(), 1.0)):
                    await self.read(place, _api_url(place, "me"))
                is_sent = True
            await self.forward(handler, place, headers)
        except PeerError, TimeoutError:
            if is_sent:
                raise PeerError(
                    "The leading server stopped responding while handling this request, so the "
                    "change may or may not have been saved. Check it, and try again."
                ) from None
            if time.monotonic() >= until_s:
                raise PeerError(
                    "The leading server is not responding, and no other server took over within "
                    f"{ELECTION_WAIT_S:g} s. Nothing was changed. Run `vgd servers` for details."
                ) from None
            await asyncio.sleep(ELECTION_POLL_S)
            return False
        return True

    async def read(self, place: ServerPlace, url: URL, person: Person | None = None) -> Any:
        """GET JSON from another server; return None if it rejects the request.

        Raises:
            PeerError: It does not answer, or cannot.
        """
        import aiohttp

        headers = {"Authorization": f"token {place.token}"}
        headers |= {HEADER: person.header()} if person else {}
        limit = aiohttp.ClientTimeout(total=ANSWER_S)
        try:
            async with self.session().get(
                url, headers=headers, timeout=limit, allow_redirects=False
            ) as answer:
                if answer.status >= 500:
                    answer.raise_for_status()
                if 300 <= answer.status < 400:
                    raise _unreachable(
                        place, ValueError(f"it redirects with status {answer.status}")
                    )
                return await answer.json() if answer.ok else None
        except (aiohttp.ClientError, TimeoutError) as error:
            raise _unreachable(place, error) from None

    async def post(self, place: ServerPlace, path: str, body: Any) -> str:
        """Post JSON to a route of another server's API; return why it refused, empty on success.

        Raises:
            PeerError: It does not answer, or cannot.
        """
        import aiohttp

        url = _api_url(place, path)
        headers = {"Authorization": f"token {place.token}"}
        limit = aiohttp.ClientTimeout(total=ANSWER_S)
        try:
            async with self.session().post(
                url, json=body, headers=headers, timeout=limit, allow_redirects=False
            ) as answer:
                if answer.status >= 500:
                    answer.raise_for_status()
                return "" if answer.status < 300 else f"{answer.status} {await answer.text():.300}"
        except (aiohttp.ClientError, TimeoutError) as error:
            raise _unreachable(place, error) from None

    async def connect(
        self,
        handler: Any,
        place: ServerPlace,
        headers: Mapping[str, str],
        *,
        url: URL | None = None,
    ) -> aiohttp.ClientWebSocketResponse:
        """Open the requested WebSocket on another server; see `forward`.

        Raises:
            PeerError: It does not answer, or refuses.
        """
        import aiohttp

        requested = handler.request.headers.get("Sec-WebSocket-Protocol", "")
        protocols = [name.strip() for name in requested.split(",") if name.strip()]
        try:
            return await self.session().ws_connect(
                url or target(place, handler.request.uri),
                headers=headers,
                protocols=protocols,
                max_msg_size=0,
            )
        except (aiohttp.ClientError, TimeoutError) as error:
            raise _unreachable(place, error) from None

    async def close(self) -> None:
        session, self._session = self._session, None
        if session is not None:
            await session.close()

    def session(self) -> aiohttp.ClientSession:
        """Return the shared HTTP session, also for requests with streaming responses."""
        import aiohttp

        if self._session is None:
            connections = aiohttp.TCPConnector(limit=0)  # a long poll holds one
            self._session = aiohttp.ClientSession(connector=connections, trust_env=False)
        return self._session


async def relay(source: aiohttp.ClientWebSocketResponse, socket: Any) -> None:
    """Copy frames from an upstream WebSocket to a Tornado one until either closes both."""
    from aiohttp import WSMsgType

    try:
        async for frame in source:
            if frame.type in (WSMsgType.TEXT, WSMsgType.BINARY):
                await socket.write_message(frame.data, binary=frame.type is WSMsgType.BINARY)
        socket.close(source.close_code, "the server that runs the deployment has stopped")
    except WebSocketClosedError:
        return
    finally:
        await source.close()


async def send_on(message: str | bytes, source: aiohttp.ClientWebSocketResponse) -> None:
    """Send a client's frame upstream."""
    if isinstance(message, str):
        await source.send_str(message)
    else:
        await source.send_bytes(message)


def target(place: ServerPlace, uri: str) -> URL:
    """Return a request's URL on another server, without the local credentials.

    >>> place = ServerPlace("http://127.0.0.1:1/a/", "")
    >>> str(target(place, "/user/ada/vgd/api/flows/x%20y?token=1&wait_s=2"))
    'http://127.0.0.1:1/a/vgd/api/flows/x%20y?wait_s=2'
    """
    path, _, query = uri.partition(f"/{API}")[2].partition("?")
    params = [
        item
        for item in parse_qsl(query, keep_blank_values=True)
        if item[0] not in _LOCAL_PARAMETERS
    ]
    return _api_url(place, f"{path}?{urlencode(params)}" if params else path)


def _api_url(place: ServerPlace, encoded_path: str) -> URL:
    from yarl import URL  # like aiohttp, only a server that forwards needs it

    return URL(f"{place.url}{API}{encoded_path}", encoded=True)


def identity_headers(handler: Any, place: ServerPlace) -> dict[str, str]:
    """Return the headers that identify the user to another server."""
    if place.token:
        return {"Authorization": f"token {place.token}", HEADER: person_of(handler).header()}
    # JupyterHub users authenticate there with their own token. That server masks for them, and
    # masking here again would hide the values that were released there.
    handler.is_masked_elsewhere = True
    token = handler.identity_provider.hub_auth.get_token(handler)
    return {"Authorization": f"token {token}", "X-Real-IP": str(handler.request.remote_ip)}


def enter_named_space(handler: Any) -> None:
    """Forward a request if its query names a space.

    Raises:
        ElsewhereError: It names one.
        FlowError: It names one, and this server is not in a hub.
    """
    if space := handler.get_query_argument(IN_SPACE, ""):
        service = handler.settings["vgd_settings"]().rights.hub_service
        if not service or not space.strip(".") or "/" in space:
            raise FlowError(
                f"The space {space[:100]!r} was not found. Spaces are named after a user or "
                "@GROUP, and exist only on servers started by a JupyterHub."
            )
        url = f"{service.rstrip('/')}/spaces/{quote(space, safe='@')}/"
        raise ElsewhereError(ServerPlace(url, ""))


def changing_action(message: str | bytes) -> str:
    """Return the name of a canvas frame's action, or an empty string if it is read-only.

    >>> changing_action('{"kind": "command", "command": "stop"}')
    'stop'
    >>> changing_action('{"kind": "ask", "question": "runs.nodes"}')
    'runs.nodes'
    """
    try:
        frame = json.loads(message)
    except ValueError:
        return ""  # refused where it is read
    if not isinstance(frame, dict):
        return ""
    name = str(frame.get("question" if frame.get("kind") == "ask" else "command", ""))
    from vgd_kernel.services.inspection import read_only_questions  # loads the engine

    return "" if name in read_only_questions() else name[:MAX_ACTION_LENGTH]


_LOCAL_PARAMETERS = frozenset({"token", "_xsrf", IN_SPACE})


def _unreachable(place: ServerPlace, error: BaseException) -> PeerError:
    return PeerError(
        f"{place.url}, which manages the deployments and jobs, is not responding "
        f"({error or type(error).__name__}). Try again, or start it."
    )
