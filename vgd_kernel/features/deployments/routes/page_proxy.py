"""The route that proxies flows' dashboards, pages and WebSockets, and its access tickets.

A page is code from a flow and its packages, so it must not act as the user who views it. It is
served in a sandbox (``Content-Security-Policy``), where it has no origin and no Jupyter cookies.
Access is granted by a *ticket* in its URL, which opens one path of one flow and nothing else;
`pages` issues the tickets. If another server owns the deployment, a ticket here maps to a ticket
there.
"""

from __future__ import annotations

import asyncio
import json
import posixpath
import re
import secrets
import time
from collections.abc import Awaitable, Callable, Hashable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, unquote

from jupyter_server.auth.decorator import allow_unauthenticated
from tornado import web, websocket
from vgd_server.forwarding import Forwarder, relay, send_on
from vgd_server.people import HEADER
from yarl import URL

from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.toolkit.net.http import PAGE_KEY, PAGE_USER

if TYPE_CHECKING:
    import aiohttp

ROUTE = r"/vgd/api/pages/([\w-]+)(/.*)"

TICKET_S = 12 * 3600.0
"""A ticket lasts for a work shift; a wall display should use the flows' own port."""

MAX_TICKETS = 1000
"""Beyond this many, the oldest ticket is dropped."""

_HEADERS = {
    "Content-Security-Policy": (
        "sandbox allow-scripts allow-forms allow-modals allow-popups allow-downloads"
    ),
    "Access-Control-Allow-Origin": "*",  # without an origin, all its requests are cross-origin
    "Access-Control-Allow-Headers": "*",
    "Access-Control-Allow-Methods": "*",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "private, no-cache",
}

_STORAGE = b"<script>%s</script>" % Path(__file__).with_name("page_storage.js").read_bytes()
_HEAD = re.compile(rb"<head(\s[^>]*)?>", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class Upstream:
    """The server that serves a ticket's pages.

    Attributes:
        url: The base URL, without a trailing slash.
        headers: Identify the user to another server; empty for a flow's own port.
        page_key: Opens a live report or a form, whatever its own access rules.
    """

    url: str
    headers: Mapping[str, str] = field(default_factory=dict)
    page_key: str = ""


@dataclass(frozen=True, slots=True)
class Ticket:
    """A grant of access to one path of one flow.

    Attributes:
        path: The path prefix, without a trailing slash.
        upstream: Returns the current upstream, as deployments move; may raise a `VgdError`.
        ends_s: The expiry time on the monotonic clock.
        user: The user to whom it was issued.
    """

    path: str
    upstream: Callable[[], Awaitable[Upstream]]
    ends_s: float
    user: str = ""


class Tickets:
    def __init__(self) -> None:
        self._names: dict[Hashable, str] = {}
        self._tickets: dict[str, Ticket] = {}

    def issue(
        self, key: Hashable, path: str, upstream: Callable[[], Awaitable[Upstream]], user: str = ""
    ) -> str:
        """Return a ticket; it is reused for the same key while valid, so browsers can cache."""
        name = self._names.pop(key, "")
        if self.get(name) is None:
            self._tickets.pop(name, None)
            name = secrets.token_urlsafe(24)
        self._names[key] = name
        self._tickets[name] = Ticket(path, upstream, time.monotonic() + TICKET_S, user)
        if len(self._names) > MAX_TICKETS:
            del self._tickets[self._names.pop(next(iter(self._names)))]
        return name

    def get(self, name: str) -> Ticket | None:
        """Return a ticket, unless it is unknown or expired."""
        ticket = self._tickets.get(name)
        return ticket if ticket is not None and time.monotonic() < ticket.ends_s else None


def tickets_of(settings: dict[str, Any]) -> Tickets:
    tickets: Tickets = settings.setdefault("vgd_tickets", Tickets())
    return tickets


class PageProxy(websocket.WebSocketHandler):
    """``/pages/{ticket}/{path}``."""

    _pump: asyncio.Task[None] | None = None
    _source: aiohttp.ClientWebSocketResponse
    _path = _user = ""
    _is_last_hop = _is_front_page = False

    def set_default_headers(self) -> None:
        """Sandbox every response, including errors."""
        for name, value in _HEADERS.items():
            self.set_header(name, value)

    def check_origin(self, origin: str) -> bool:
        """Accept any origin: the page has none, and cookies are ignored here."""
        return True

    def check_xsrf_cookie(self) -> None:
        """Skip the check: a request without the ticket can do nothing."""

    @allow_unauthenticated  # type: ignore[untyped-decorator]  # jupyter_server has no types here
    async def get(self, ticket: str, path: str) -> None:
        forwarder: Forwarder = self.settings["vgd_forwarder"]
        try:
            upstream, url = await self._find(ticket)
            place = ServerPlace(upstream.url, "")
            headers = {**upstream.headers, "Accept": self.request.headers.get("Accept", "*/*")}
            if upstream.page_key:
                headers[PAGE_KEY] = upstream.page_key
                headers[PAGE_USER] = quote(self._user)
            if self.request.headers.get("Upgrade", "").lower() != "websocket":
                await forwarder.forward(
                    self, place, headers, url=url, is_static=path.endswith(".js")
                )
                return
            self._source = await forwarder.connect(self, place, headers, url=url)
        except PeerError:
            raise web.HTTPError(503, "The flow is not running.") from None
        except VgdError as error:
            raise web.HTTPError(503, "%s", error) from None
        await super().get(ticket, path)

    post = put = patch = delete = get

    @allow_unauthenticated  # type: ignore[untyped-decorator]  # jupyter_server has no types here
    def options(self, ticket: str, path: str) -> None:
        self.set_status(204)

    async def _find(self, name: str) -> tuple[Upstream, URL]:
        ticket = tickets_of(self.settings).get(name)
        if ticket is None or not self._is_hub_user_allowed():
            raise web.HTTPError(404, "This URL has expired. Open the page from the canvas.")
        self._path = self.request.path.partition(f"/pages/{name}")[2]
        plain = posixpath.normpath(unquote(self._path).replace("\\", "/"))
        if not f"{plain}/".startswith(f"{ticket.path}/"):
            raise web.HTTPError(404, "This URL gives access only to %s.", ticket.path)
        self._is_front_page = plain == (ticket.path or "/")
        self._user = ticket.user
        upstream = await ticket.upstream()
        self._is_last_hop = not upstream.headers
        query = f"?{self.request.query}" if self.request.query else ""
        return upstream, URL(f"{upstream.url}{self._path}{query}", encoded=True)

    def _is_hub_user_allowed(self) -> bool:
        """Refuse hub users without ``deployments:run``, since the hub drops the sandbox header."""
        try:
            person = json.loads(self.request.headers.get(HEADER, "null"))
            return person is None or "deployments:run" in person["permissions"]
        except ValueError, KeyError, TypeError:
            return False

    def finish(self, chunk: Any = None) -> asyncio.Future[None]:
        """Adapt a flow's response to the proxy: redirects, the storage shim, and auto-refresh."""
        if self._is_front_page and self.get_status() in (404, 503):
            self.set_header("Refresh", "3")  # its nodes may be starting, or start again later
        if self._is_last_hop:
            location = self._headers.get("Location", "")
            if location.startswith("/") and not location.startswith("//"):
                up = "../" * (self._path.count("/") - 1)
                self.set_header("Location", f"./{up}{location[1:]}")
            is_page = self._headers.get("Content-Type", "").startswith("text/html")
            if is_page and isinstance(chunk, bytes):
                chunk = _HEAD.sub(lambda head: head[0] + _STORAGE, chunk, count=1)
        return super().finish(chunk)

    def write_error(self, status_code: int, **kwargs: Any) -> None:
        error = (kwargs.get("exc_info") or (None, None))[1]
        text = error.get_message() if isinstance(error, web.HTTPError) else None
        self.set_header("Content-Type", "text/plain; charset=utf-8")
        self.finish(text or self._reason)

    def select_subprotocol(self, subprotocols: list[str]) -> str | None:
        """Use the subprotocol that the flow chose."""
        return self._source.protocol

    def open(self, *arguments: str, **named: str) -> None:
        self._pump = asyncio.get_running_loop().create_task(relay(self._source, self))

    async def on_message(self, message: str | bytes) -> None:
        try:
            await send_on(message, self._source)
        except ConnectionError:
            self.close()

    def on_close(self) -> None:
        if self._pump is not None:
            self._pump.cancel()


SERVER_ROUTES = [(ROUTE, PageProxy)]  # opened by tickets, not by permissions
