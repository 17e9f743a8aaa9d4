"""Serves the live reports, forms and questions of deployments behind the hub's login and shares.

A page comes from a user's space, so it is served in a sandbox, where it has no cookies. Its script
and its WebSocket therefore use a URL with a *ticket*, which stands for the visitor's login on this
one page. Every use of a ticket checks that login and the shares again.
"""

import asyncio
import contextlib
import secrets
from dataclasses import replace
from typing import Any, NamedTuple
from urllib.parse import quote

import aiohttp
from tornado import web, websocket
from tornado.template import Template
from vgd_server.forwarding import ANSWER_S, API, Forwarder, relay, send_on
from vgd_server.people import HEADER
from yarl import URL

from vgd_kernel.features.hub.web_service.auth import HubHandler, User
from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.services.server_discovery import ServerPlace

MAX_TICKETS = 10_000
"""Beyond this many, the oldest ticket is dropped, and its page gets a new one by reloading."""

LOGIN_EXPIRED = 4401
"""The WebSocket close code that makes a page reload."""

_PERMISSIONS = {
    "report": "deployments:read",
    "form": "deployments:run",
    "questions": "deployments:run",
}
POLICY = "sandbox allow-scripts allow-forms allow-downloads allow-popups; frame-ancestors 'none'"
_NOTICE = Template("""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{{ title }}</title>
<main style="font: 16px/2 system-ui, sans-serif; max-width: 40rem; margin: 3rem auto">
<h1>{{ title }}</h1>
<p>{{ text }}</p>
{% for label, url in links %}<p><a href="{{ url }}">{{ label }}</a></p>{% end %}
</main>
""")


class Visit(NamedTuple):
    """A page, and the hub token of the user who has opened it."""

    space: str
    deployment: str
    path: str
    token: str


class Tickets:
    """The tickets of open pages. A visit always gets the same one."""

    def __init__(self) -> None:
        self.visits: dict[str, Visit] = {}
        self._tickets: dict[Visit, str] = {}

    def issue(self, visit: Visit) -> str:
        ticket = self._tickets.setdefault(visit, secrets.token_urlsafe(24))
        self.visits[ticket] = visit
        if len(self.visits) > MAX_TICKETS:
            del self._tickets[self.visits.pop(next(iter(self.visits)))]
        return ticket


class _PageHandler(HubHandler):
    @property
    def tickets(self) -> Tickets:
        tickets: Tickets = self.settings.setdefault("vgd_page_tickets", Tickets())
        return tickets

    @property
    def forwarder(self) -> Forwarder:
        forwarder: Forwarder = self.settings["vgd_forwarder"]
        return forwarder

    def set_default_headers(self) -> None:
        self.set_header("Content-Security-Policy", POLICY)
        self.set_header("Cache-Control", "no-store")
        self.set_header("X-Content-Type-Options", "nosniff")

    def may_open(self, visit: Visit, user: User, kind: str) -> bool:
        """Return whether a user may open the deployment's pages of a kind."""
        # as with a token: a cookie alone changes nothing, since no other page can read the ticket
        grants = self.grants_in(visit.space, user, with_token=True)
        return _PERMISSIONS[kind] in {
            *self.person_in(visit.space, user).permissions,
            *grants.get(("deployment", visit.deployment), ()),
            *grants.get(("page", visit.deployment), ()),
        }

    async def find_pages(self, visit: Visit, user: User) -> dict[str, dict[str, str]]:
        """Return the deployment's pages by path, each as in its ``urls``."""
        if not self.may_open(visit, user, "report"):
            text = "This page is not shared with you (%s). Ask the person who sent you the link."
            raise web.HTTPError(404, text, user["name"])
        path = f"deployments/{quote(visit.deployment, safe='')}"
        urls = (await self.look_up(visit.space, path) or {}).get("urls", ())
        pages = {each["path"]: each for each in urls if "path" in each}
        if not pages:
            raise web.HTTPError(503, "The deployment is not running, or it has no pages.")
        return pages

    async def find_page(self, visit: Visit, user: User) -> dict[str, str]:
        page = (await self.find_pages(visit, user)).get(visit.path)
        if page is None:
            raise web.HTTPError(404, "The deployment has no page at %s.", visit.path)
        if not self.may_open(visit, user, page["kind"]):
            action = "submit this form" if page["kind"] == "form" else "answer these questions"
            text = "You (%s) may not %s. Your share and your role must allow running."
            raise web.HTTPError(403, text, user["name"], action)
        return page

    async def locate(
        self, visit: Visit, page: dict[str, str], user: User
    ) -> tuple[ServerPlace, URL]:
        """Return a page's space, and its URL at that space's page proxy."""
        place = await self.place_of(visit.space)
        headers = {"Authorization": f"token {place.token}"}
        if page["kind"] == "questions":  # the flow records who answers
            person = self.person_in(visit.space, user)
            headers[HEADER] = replace(person, permissions=(_PERMISSIONS["questions"],)).header()
        try:
            async with self.forwarder.session().post(
                URL(f"{place.url}{API}pages", encoded=True),
                json={"deployment": visit.deployment, "node": page["node"], "path": visit.path},
                headers=headers,
                timeout=aiohttp.ClientTimeout(total=ANSWER_S),
                allow_redirects=False,
                raise_for_status=True,
            ) as response:
                address = (await response.json())["address"]
        except aiohttp.ClientError, TimeoutError:  # the reason could reveal the flow
            raise PeerError("The page is not running at the moment.") from None
        return place, URL(f"{place.url}{API}{address}", encoded=True)

    def write_error(self, status_code: int, **kwargs: Any) -> None:
        self.finish(_NOTICE.generate(title="No page", text=self.error_text(kwargs), links=()))


class DocumentHandler(_PageHandler):
    """``/pages/{space}/{deployment}/{path}``: a page, or without a path the list of pages."""

    _ticket = ""

    async def get(self, space: str, deployment: str, path: str) -> None:
        user = await self.page_user()
        if user is None:
            return
        visit = Visit(space, deployment, path.rstrip("/"), self.hub_auth.get_token(self))
        if not visit.path:
            pages = await self.find_pages(visit, user)
            if not self.may_open(visit, user, "questions"):
                pages = {at: page for at, page in pages.items() if page["kind"] != "questions"}
            self._list(deployment, list(pages))
            return
        place, url = await self.locate(visit, await self.find_page(visit, user), user)
        self._ticket = self.tickets.issue(visit)
        await self.forwarder.forward(self, place, {"Accept": "text/html"}, url=url)

    def _list(self, deployment: str, paths: list[str]) -> None:
        links = [(path, self.request.path.rstrip("/") + quote(path)) for path in paths]
        if len(links) == 1:
            self.redirect(links[0][1])
        else:
            self.finish(_NOTICE.generate(title=deployment, text="Choose a page.", links=links))

    def finish(self, chunk: Any = None) -> asyncio.Future[None]:
        """Point the page's own requests at its ticket, or let it try again."""
        if self.get_status() == 503:
            self.set_header("Refresh", "5")
        if self._ticket and chunk:
            base = f'<head><base href="{self.settings["vgd_prefix"]}visits/{self._ticket}/">'
            chunk = chunk.replace(b"<head>", base.encode(), 1)
        finished: asyncio.Future[None] = super().finish(chunk)
        return finished


async def user_of(handler: HubHandler, visit: Visit) -> User | None:
    """Return the user of a visit, unless they have lost their access to the service."""
    user: User | None = await handler.hub_auth.user_for_token(visit.token, sync=False)
    if user is None or not handler.hub_auth.check_scopes(handler.hub_auth.access_scopes, user):
        return None
    return user


class _TicketHandler(_PageHandler):
    async def redeem(self, ticket: str) -> tuple[Visit, User]:
        visit = self.tickets.visits.get(ticket)
        if visit is None or (user := await user_of(self, visit)) is None:
            raise web.HTTPError(404, "This URL has expired. Reload the page.")
        return visit, user


class ScriptHandler(_TicketHandler):
    """``/visits/{ticket}/plotly-{version}.js``."""

    async def get(self, ticket: str, name: str) -> None:
        visit, user = await self.redeem(ticket)
        place, url = await self.locate(visit, await self.find_page(visit, user), user)
        await self.forwarder.forward(self, place, {}, url=url / name, is_static=True)


class SocketHandler(_TicketHandler, websocket.WebSocketHandler):
    """``/visits/{ticket}/socket``. It closes when its user loses access."""

    _pump: asyncio.Task[None] | None = None

    def check_origin(self, origin: str) -> bool:
        """Accept any origin: the page has none, and cookies are ignored here."""
        return True

    async def open(self, *arguments: str, **named: str) -> None:
        try:
            self._visit, self._user = await self.redeem(arguments[0])
            self._page = await self.find_page(self._visit, self._user)
            place, url = await self.locate(self._visit, self._page, self._user)
            self._source = await self.forwarder.connect(self, place, {}, url=url / "socket")
        except (web.HTTPError, VgdError) as error:
            is_refused = isinstance(error, web.HTTPError) and error.status_code < 500
            self.close(LOGIN_EXPIRED if is_refused else None)
            return
        if self.ws_connection is None:  # the visitor has left meanwhile
            await self._source.close()
            return
        self._pump = asyncio.get_running_loop().create_task(relay(self._source, self))
        self.sharing.watchers.add(self)
        asyncio.get_running_loop().call_soon(self.check_shares)  # they may have changed meanwhile
        if self._page["kind"] != "report":
            self.settings["vgd_spaces"].audit.note(
                f"opened the {self._page['kind']} {self._visit.path} of {self._visit.deployment}",
                200,
                who=self._user["name"],
                address=str(self.request.remote_ip),
                space=self._visit.space,
            )

    def check_shares(self) -> None:
        self._check(self._user)

    async def check_user(self) -> None:
        with contextlib.suppress(web.HTTPError):  # an unreachable hub revokes nothing
            self._check(await user_of(self, self._visit))

    def _check(self, user: User | None) -> None:
        if user is not None and self.may_open(self._visit, user, self._page["kind"]):
            self._user = user
            return
        self.on_close()
        self.close(LOGIN_EXPIRED)

    async def on_message(self, message: str | bytes) -> None:
        if self in self.sharing.watchers:
            with contextlib.suppress(ConnectionError):  # the pump closes this socket then
                await send_on(message, self._source)

    def on_close(self) -> None:
        self.sharing.watchers.discard(self)
        if self._pump is not None:
            self._pump.cancel()


def page_routes(prefix: str) -> list[tuple[str, type[web.RequestHandler]]]:
    return [
        (prefix + "pages/([^/]+)/([^/]+)(.*)", DocumentHandler),
        (prefix + r"visits/([\w-]+)/(plotly-[\w.]+\.js)", ScriptHandler),
        (prefix + r"visits/([\w-]+)/socket", SocketHandler),
    ]
