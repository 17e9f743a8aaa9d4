"""Requests that another process answers: the one that holds the state, or a JupyterHub's service.

A handler asks for the platform before it changes anything. When that is elsewhere it gets an
`ElsewhereError`, and the whole request is handed on, with who asks and what they may do.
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
from yarl import URL

from vgd_kernel.model.errors import FlowError, PeerError
from vgd_kernel.services.inspection import read_only_questions
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_server.people import HEADER, person_of

if TYPE_CHECKING:
    import aiohttp

API = "vgd/api/"

ANSWER_S = 60.0
"""Longest time for an answer; long polls wait for half of it at most."""

PASSED = ("Content-Type", "Content-Disposition", "Location")
"""Headers of an answer that are handed back."""

IN_SPACE = "in_space"
"""Name in a query by which a user's server in a hub is asked for another space than their own."""

CHANGE = "X-VGD-Change"
"""Header in which a space tells the hub's audit log what a request has changed, as JSON."""

ROOT_HEADER = "X-VGD-Root"
"""By this header a follower tells the leader where its own folder is; percent-encoded."""

ELECTION_WAIT_S = 20.0
"""How long a request waits for a new leader; clients give up after 30 s."""

ELECTION_POLL_S = 0.2

MOST_NOTED = 100
"""Characters of an action that the audit log keeps."""


class ElsewhereError(Exception):
    """The platform is run by another process.

    Attributes:
        place: Where. Without a token, the one that the user of a JupyterHub has is sent.
        is_leader: It leads several servers, so it may be replaced, and has a folder of its own.
    """

    def __init__(self, place: ServerPlace, *, is_leader: bool = False) -> None:
        """Keep the place."""
        super().__init__(place.url)
        self.place = place
        self.is_leader = is_leader


class Forwarder:
    """Sends requests on over connections that it keeps."""

    def __init__(self) -> None:
        """Prepare; the first request opens a connection."""
        self._session: aiohttp.ClientSession | None = None

    async def forward(
        self,
        handler: Any,
        place: ServerPlace,
        headers: Mapping[str, str],
        *,
        url: URL | None = None,
        on_success: Callable[[bytes], Awaitable[None]] | None = None,
    ) -> None:
        """Let another server answer a request.

        Args:
            handler: The request (``tornado.web.RequestHandler``).
            place: The server.
            headers: That tell it who asks.
            url: What is asked for; by default the same as here.
            on_success: Gets the body of a successful response before the client does.

        Raises:
            PeerError: It does not answer.
        """
        import aiohttp  # most servers have nobody to hand anything on to

        request = handler.request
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
            ) as answer:
                body = await answer.read()
        except (aiohttp.ClientError, TimeoutError) as error:
            raise _silent(place, error) from None
        if on_success is not None and answer.status < 300:
            await on_success(body)
        handler.set_status(answer.status)
        handler.change_header = answer.headers.get(CHANGE, "")
        for name in PASSED:
            if name in answer.headers:
                handler.set_header(name, answer.headers[name])
        await handler.finish(body or None)

    async def forward_to_leader(self, handler: Any, place: ServerPlace, until_s: float) -> bool:
        """Let the leader answer a request; return False if it is to be tried again.

        A change is sent only to a leader that has just answered, and never twice.

        Args:
            handler: The request.
            place: The tunnel to the leader; it closes when another server is elected.
            until_s: Monotonic time at which the request stops waiting for a leader.

        Raises:
            PeerError: No leader answers in time, or it was lost while it made a change.
        """
        root = Path(handler.settings["server_root_dir"])
        real_root = await asyncio.to_thread(lambda: root.expanduser().resolve())
        headers = {**who_asks(handler, place), ROOT_HEADER: quote(os.fsencode(real_root))}
        is_sent = False
        try:
            if handler.request.method != "GET":
                async with asyncio.timeout(max(until_s - time.monotonic(), 1.0)):
                    await self.read(place, URL(f"{place.url}{API}me", encoded=True))
                is_sent = True
            await self.forward(handler, place, headers)
        except (PeerError, TimeoutError):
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

    async def read(self, place: ServerPlace, url: URL) -> Any:
        """Return the JSON that another server has at an address; None when it refuses.

        Raises:
            PeerError: It does not answer, or cannot.
        """
        import aiohttp

        headers = {"Authorization": f"token {place.token}"}
        limit = aiohttp.ClientTimeout(total=ANSWER_S)
        try:
            async with self.session().get(
                url, headers=headers, timeout=limit, allow_redirects=False
            ) as answer:
                if answer.status >= 500:
                    answer.raise_for_status()
                if 300 <= answer.status < 400:
                    raise _silent(place, ValueError(f"it redirects with status {answer.status}"))
                return await answer.json() if answer.ok else None
        except (aiohttp.ClientError, TimeoutError) as error:
            raise _silent(place, error) from None

    async def post(self, place: ServerPlace, path: str, body: Any) -> str:
        """Post JSON to a route of another server's API; return why it refused, empty on success.

        Raises:
            PeerError: It does not answer, or cannot.
        """
        import aiohttp

        url = URL(f"{place.url}{API}{path}", encoded=True)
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
            raise _silent(place, error) from None

    async def connect(
        self,
        handler: Any,
        place: ServerPlace,
        headers: Mapping[str, str],
        *,
        url: URL | None = None,
    ) -> aiohttp.ClientWebSocketResponse:
        """Open the WebSocket of another server that a request asks for; see `forward`.

        Raises:
            PeerError: It does not answer, or refuses.
        """
        import aiohttp

        asked = handler.request.headers.get("Sec-WebSocket-Protocol", "")
        protocols = [name.strip() for name in asked.split(",") if name.strip()]
        try:
            return await self.session().ws_connect(
                url or target(place, handler.request.uri),
                headers=headers,
                protocols=protocols,
                max_msg_size=0,
            )
        except (aiohttp.ClientError, TimeoutError) as error:
            raise _silent(place, error) from None

    async def close(self) -> None:
        """Close the connections."""
        session, self._session = self._session, None
        if session is not None:
            await session.close()

    def session(self) -> aiohttp.ClientSession:
        """Return the connections, for a request whose answer is a stream."""
        import aiohttp

        if self._session is None:
            connections = aiohttp.TCPConnector(limit=0)  # a long poll holds one
            self._session = aiohttp.ClientSession(connector=connections, trust_env=False)
        return self._session


async def relay(source: aiohttp.ClientWebSocketResponse, socket: Any) -> None:
    """Hand on every frame that comes over a WebSocket until one end closes, then close both.

    Args:
        source: Where frames come from.
        socket: Where they go (``tornado.websocket.WebSocketHandler``).
    """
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
    """Hand on a frame in the other direction."""
    if isinstance(message, str):
        await source.send_str(message)
    else:
        await source.send_bytes(message)


def target(place: ServerPlace, uri: str) -> URL:
    """Return the address for a request there; what identified the user here is left out.

    >>> place = ServerPlace("http://127.0.0.1:1/a/", "")
    >>> str(target(place, "/user/ada/vgd/api/flows/x%20y?token=1&wait_s=2"))
    'http://127.0.0.1:1/a/vgd/api/flows/x%20y?wait_s=2'
    """
    path, _, query = uri.partition(f"/{API}")[2].partition("?")
    kept = [item for item in parse_qsl(query, keep_blank_values=True) if item[0] not in _OURS]
    return URL(f"{place.url}{API}{path}{'?' if kept else ''}{urlencode(kept)}", encoded=True)


def who_asks(handler: Any, place: ServerPlace) -> dict[str, str]:
    """Return the headers that tell another server who asks."""
    if place.token:
        return {"Authorization": f"token {place.token}", HEADER: person_of(handler).header()}
    # a user of a JupyterHub is known there by a token of their own
    token = handler.identity_provider.hub_auth.get_token(handler)
    return {"Authorization": f"token {token}", "X-Real-IP": str(handler.request.remote_ip)}


def enter_named_space(handler: Any) -> None:
    """Have a request handed on when its query names a space.

    Raises:
        ElsewhereError: It does.
        FlowError: It does, and this server is not in a hub.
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
    """Return what a frame of a canvas asks to be changed; empty when it only looks.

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
    return "" if name in read_only_questions() else name[:MOST_NOTED]


_OURS = frozenset({"token", "_xsrf", IN_SPACE})


def _silent(place: ServerPlace, error: BaseException) -> PeerError:
    return PeerError(
        f"{place.url}, which manages the deployments and jobs, is not responding "
        f"({error or type(error).__name__}). Try again, or start it."
    )
