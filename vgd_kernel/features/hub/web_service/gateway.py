"""The hub service's gateway: lists a user's spaces, and authorizes and proxies requests."""

import asyncio
import contextlib
import json
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import replace
from functools import partial
from typing import Any
from urllib.parse import quote, unquote

import aiohttp
from tornado import web, websocket
from tornado.template import Template
from vgd_server.forwarding import API, Forwarder, changing_action, relay, send_on, target
from vgd_server.people import HEADER, Person, read_only
from vgd_server.routes import templates

from vgd_kernel.features.audit.extension import change_in
from vgd_kernel.features.hub import guests
from vgd_kernel.features.hub.sharing import Grants
from vgd_kernel.features.hub.spaces import SHARED
from vgd_kernel.features.hub.spaces.permissions import GROUP
from vgd_kernel.features.hub.web_service.auth import HubHandler, User
from vgd_kernel.features.hub.web_service.page_routes import page_routes
from vgd_kernel.features.hub.web_service.running_spaces import RunningSpaces
from vgd_kernel.features.hub.web_service.share_routes import (
    ConfirmationHandler,
    MembershipsHandler,
    ShareHandler,
    SharesHandler,
    memberships,
)
from vgd_kernel.features.jobs.guest_view import without_parents
from vgd_kernel.features.jobs.routes.report_page import POLICY, no_report_page
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.rights import EDITING, PERMISSIONS, ROLES
from vgd_kernel.services.server_discovery import ServerPlace

GUEST_ROUTES = guests.GuestRoutes(templates())

WITHDRAWN = 4403
"""The WebSocket close code for a change in the user's permissions."""


_PAGE = Template("""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>VisualGridDev: your spaces</title>
<style>
  :root { color-scheme: light dark }
  body { font: 16px/1.5 system-ui, sans-serif; max-width: 46rem; margin: 3rem auto }
  body { padding: 0 1rem }
  section { border: 1px solid light-dark(#ddd, #444); border-radius: 8px }
  section { padding: 1rem 1.25rem; margin: 1rem 0 }
  h1, h2 { font-weight: 600; line-height: 1.2 } h2 { font-size: 1.1rem; margin: 0 }
  p { margin: .4rem 0 0 } a { color: light-dark(#1565c0, #90caf9) }
  code { font-size: .9em; white-space: nowrap }
  summary { cursor: pointer } ul { margin: .3rem 0 0 }
</style>
<h1>Your spaces</h1>
<p>Jobs and deployments keep running here while your own server is stopped.</p>
{% for space in spaces %}
<section>
  <h2>{{ space["title"] }}</h2>
  <p>{{ space["about"] }}
  {% if space["command"] %}In a terminal of your server: <code>{{ space["command"] }}</code>
  {% else %}<a href="{{ hub }}home">Open JupyterLab</a>: its side bar shows them.{% end %}</p>
  <details><summary>{{ space["role"] }}</summary>
  <ul>{% for text in space["allowed"] %}<li>{{ text }}</li>{% end %}</ul></details>
</section>
{% end %}
{% if shared %}
<h1>Shared with you</h1>
{% for share in shared %}
<section>
  <h2>{% if share["link"] %}<a href="{{ share["link"] }}">{{ share["title"] }}</a>
  {% else %}{{ share["title"] }}{% end %}</h2>
  <p>A {{ share["kind"] }} of {{ share["space"] }},
  shared by {{ share["by"] }} to {{ share["may"] }}.
  {% if share["kind"] == "job" and share["may"] != "look" %}
  <a href="forms/{{ url_escape(share["space"], False) }}/{{ share["name"] }}">Open its form</a>.
  {% end %}
  {% if share["kind"] not in ("report", "page") %}
  It is under <i>Spaces</i> in JupyterLab's side bar.{% end %}</p>
</section>
{% end %}
{% end %}
{% if not spaces %}<p>You have no role yet. Ask the administrator of the hub for one.</p>{% end %}
""")


class SpacesHandler(HubHandler):
    """``/``: the user's spaces and received shares, as a page or JSON."""

    async def get(self) -> None:
        if user := await self.page_user():
            facts = memberships(self, user)
            is_page = "text/html" in self.request.headers.get("Accept", "")
            self.finish(page_of(facts, self.hub_auth.hub_prefix) if is_page else facts)


class ProxyHandler(HubHandler):
    """Base handler for requests that are forwarded to a space, for a member or a guest."""

    def space_permissions(self, space: str, user: User) -> frozenset[str]:
        """Return this request's space-wide permissions."""
        permissions = self.person_in(space, user).permissions
        return frozenset(permissions if self.has_token else read_only(permissions))

    async def enter(self, space: str, user: User, path: str) -> Person:
        """Return the identity to forward an API request with, or reject the request."""
        member = self.person_in(space, user)
        whole = self.space_permissions(space, user)
        await self._check_shared_files(space, user, path, whole)
        grants = self.grants_in(space, user)
        if not whole and not grants:
            raise web.HTTPError(
                404, "The space %r does not exist, or you do not have access to it.", space
            )
        shared = await self._shared(space, grants, path, whole)
        if not whole and not shared:
            text = "%s has not shared this with you. `vgd share received` lists what is shared."
            raise web.HTTPError(403, text, space)
        permissions = tuple(sorted(whole | shared))
        is_partial = permissions != member.permissions
        person = replace(member, permissions=permissions, is_partial=is_partial, is_guest=not whole)
        if person.is_guest:
            person = replace(person, has_confirmed_share=self._is_confirmed(space, user, path))
        kind, name = GUEST_ROUTES.addressed_item("GET", path) or ("job", "")
        grants = self.grants_in(space, user, with_token=True)
        rights = {*member.permissions, *grants.get(("job" if kind == "report" else kind, name), ())}
        return replace(person, may_edit=() if self.has_token else tuple(rights & EDITING))

    async def _check_shared_files(
        self, space: str, user: User, path: str, whole: frozenset[str]
    ) -> None:
        """Check the files of the shares that a request relies on, or whose path it may reuse."""
        item = GUEST_ROUTES.addressed_item(str(self.request.method), path)
        may_create = self.request.method == "PUT" and "flows:change" in whole
        shares = self.sharing.all() if may_create else self.shares_for(user)
        affected = (share for share in shares if path == "flows" or item in share.grants())
        if item in await self.check_files(space, affected) and not may_create:
            raise web.HTTPError(404, "The shared flow file is missing or invalid. Ask %s.", space)

    def _is_confirmed(self, space: str, user: User, path: str) -> bool:
        """Return whether a confirmed share opens the requested item, or every item of a list."""
        shares = [share for share in self.shares_for(user) if share.space == space]
        if item := GUEST_ROUTES.addressed_item(str(self.request.method), path):
            return any(share.is_confirmed for share in shares if item in share.grants())
        return all(share.is_confirmed for share in shares)

    async def _shared(
        self, space: str, grants: Grants, path: str, whole: frozenset[str]
    ) -> frozenset[str]:
        """Return the permissions that shares give for this request."""
        method = str(self.request.method)
        permissions = GUEST_ROUTES.permissions_for(grants, method, path)
        edited = {name for (_, name), may in grants.items() if "jobs:change" in may}
        if not edited or "jobs:change" in whole:
            return permissions
        if GUEST_ROUTES.is_form(method, path):
            in_query = self.get_query_argument("target", "")
            job_target = in_query if method == "GET" else self._fields().get("target")
            jobs = (await self.look_up(space, "jobs") or {}).get("jobs", ())
            is_editable = any(job["id"] in edited and job["target"] == job_target for job in jobs)
            return frozenset({"jobs:read"} if is_editable else ())
        if method == "PATCH" and "jobs:change" in permissions:
            job = await self.look_up(space, path)
            if job and (field := guests.overreach(job, self._fields())):
                text = (
                    "This %s would give the job access to something that is not shared with you. "
                    "Ask %s."
                )
                raise web.HTTPError(403, text, field, job["owner"])
        return permissions

    def _fields(self) -> dict[str, Any]:
        try:
            fields = json.loads(self.request.body)
        except ValueError, RecursionError:
            return {}  # the space refuses it, too
        return fields if isinstance(fields, dict) else {}

    async def forward(
        self,
        person: Person,
        path: str = "",
        *,
        on_success: Callable[[bytes], Awaitable[None]] | None = None,
    ) -> None:
        """Forward the request to the space, optionally to another API path."""
        forwarder: Forwarder = self.settings["vgd_forwarder"]
        place = await self.place_of(person.space)
        url = target(place, f"/{API}{path}") if path else None
        await forwarder.forward(
            self, place, _identity_headers(person, place), url=url, on_success=on_success
        )


def _identity_headers(person: Person, place: ServerPlace) -> dict[str, str]:
    """Return the headers that identify the user to a space."""
    return {"Authorization": f"token {place.token}", HEADER: person.header()}


class ReportHandler(ProxyHandler):
    """``/reports/{space}/{job}``: the address of a report, behind the hub's log-in."""

    def set_default_headers(self) -> None:
        """Isolate a job's output from the hub's origin, regardless of the space's headers."""
        self.set_header("Content-Security-Policy", POLICY)

    async def get(self, space: str, job: str) -> None:
        if user := await self.page_user():
            path = f"jobs/{quote(job, safe='')}/report"
            try:
                person = await self.enter(space, user, path)
            except web.HTTPError:
                text = (
                    "This report is not shared with you (%s). Ask the person who sent you the link."
                )
                raise web.HTTPError(404, text, user["name"]) from None
            await self.forward(person, f"{path}?{self.request.query}")

    def write_error(self, status_code: int, **kwargs: Any) -> None:
        self.finish(no_report_page(self.error_text(kwargs)))


class SpaceHandler(ProxyHandler, websocket.WebSocketHandler):
    """``/spaces/{name}/vgd/api/...``: proxies HTTP and WebSockets to a space."""

    _space = ""
    _user: User | None = None
    _person: Person | None = None
    _source: aiohttp.ClientWebSocketResponse | None = None
    _pump: asyncio.Task[None] | None = None

    @property
    def _path(self) -> str:
        return str(self.request.path.partition(f"/{API}")[2])

    async def get(self, name: str) -> None:
        """Forward a request, or open a WebSocket."""
        if self.request.headers.get("Upgrade", "").lower() != "websocket":
            await self._proxy(name)
            return
        forwarder: Forwarder = self.settings["vgd_forwarder"]
        person = await self._enter(name)
        place = await self.place_of(name)
        try:
            self._source = await forwarder.connect(self, place, _identity_headers(person, place))
        except VgdError as error:
            raise web.HTTPError(404, "%s", error) from None
        await super().get(name)

    async def _proxy(self, name: str) -> None:
        person, path = await self._enter(name), self._path
        if person.is_guest and path in guests.LISTS:
            assert self._user is not None
            await self._list(person, self.grants_in(name, self._user), path)
            return
        if not path.startswith("dashboard/"):  # no other answer needs the origin of the hub
            self.set_header("Content-Security-Policy", POLICY)
        if person.is_guest and GUEST_ROUTES.is_narrowed(str(self.request.method), path):
            assert self._user is not None
            grants = self.grants_in(name, self._user)
            query = guests.narrowed_query(grants, self.get_query_argument("name", ""))
            await self.forward(person, f"{path}?{query}")
            return
        await self.forward(person, on_success=partial(self._update_shares, person))

    async def _list(self, person: Person, grants: Grants, path: str) -> None:
        """List what is shared with a guest; rows are masked unless they can edit the item."""
        listing = await self.look_up(person.space, path, person) or {}
        rows, field = guests.shown(grants, path, listing.get(path, ())), guests.LISTS[path][1]
        editable = {thing: may for thing, may in grants.items() if may & EDITING}
        whole = (await self.look_up(person.space, path) or {}).get(path, ()) if editable else ()
        if path == "jobs":  # the space did not know that these are for a guest
            whole = map(without_parents, whole)
        unmasked = {row[field]: row for row in guests.shown(editable, path, whole)}
        self.finish({path: [unmasked.get(row[field], row) for row in rows]})

    async def _update_shares(self, person: Person, response: bytes) -> None:
        """Update the shares of items that the space has deleted or moved."""
        method, path, who = self.request.method, self._path, person.username
        thing = GUEST_ROUTES.addressed_item("GET", path) if method == "DELETE" else None
        if thing and (thing[0] == "flow" or path.count("/") == 1):
            await self.sharing.forget(person.space, thing, who=who)
        elif method == "DELETE" and path.startswith("files/"):
            file = unquote(path.removeprefix("files/"))
            await self.sharing.follow_move(person.space, file, None, who=who)
        elif (method, path) == ("POST", "moves") and (move := json.loads(response))["path"]:
            await self.sharing.follow_move(person.space, move["path"], move["to"], who=who)

    post = put = patch = delete = _proxy

    async def _enter(self, name: str) -> Person:
        self._space = name
        self._user = await self.api_user()
        self._person = await self.enter(name, self._user, self._path)
        return self._person

    def select_subprotocol(self, subprotocols: list[str]) -> str | None:
        """Use the subprotocol that the space selected."""
        return None if self._source is None else self._source.protocol

    def open(self, *arguments: str) -> None:
        assert self._source is not None
        self._pump = asyncio.get_running_loop().create_task(relay(self._source, self))
        self.sharing.watchers.add(self)
        # it may have been withdrawn while the space started
        asyncio.get_running_loop().call_soon(self.check_shares)

    def check_shares(self) -> None:
        """Close the connection if its permissions have changed since it was opened."""
        self._check(self._user)

    async def check_user(self) -> None:
        """Refresh the user from the hub, and check the permissions again."""
        token = self.hub_auth.get_token(self)
        with contextlib.suppress(web.HTTPError):  # an unreachable hub revokes nothing
            self._check(await self.hub_auth.user_for_token(token, sync=False))

    def _check(self, user: User | None) -> None:
        assert self._person is not None
        if user is not None:
            shared = GUEST_ROUTES.permissions_for(
                self.grants_in(self._space, user), "GET", self._path
            )
            if self.space_permissions(self._space, user) | shared == set(self._person.permissions):
                self._user = user
                return
        self.on_close()
        self.close(WITHDRAWN, "your permissions have changed")

    async def on_message(self, message: str | bytes) -> None:
        """Forward a frame, and audit it if it changes something."""
        assert self._source is not None
        assert self._person is not None
        if self not in self.sharing.watchers:
            return  # it is being closed
        if action := changing_action(message):
            may = "deployments:run" in self._person.permissions
            self._note(f"{action} {self.request.path}", 200 if may else 403)
        await send_on(message, self._source)

    def on_close(self) -> None:
        self.sharing.watchers.discard(self)
        if self._pump is not None:
            self._pump.cancel()

    def on_finish(self) -> None:
        """Audit every attempted change here, because users can edit their spaces' logs."""
        if self.request.method != "GET" and self._space:
            self._note(f"{self.request.method} {self.request.path}", self.get_status())

    def _note(self, what: str, status: int) -> None:
        running: RunningSpaces = self.settings["vgd_spaces"]
        running.audit.note(
            what,
            status,
            who=self._user["name"] if self._user else "",
            address=str(self.request.remote_ip),
            space=self._space,
            change=change_in(getattr(self, "change_header", "")),
        )


def routes(prefix: str) -> list[tuple[str, type[web.RequestHandler]]]:
    api = f"{prefix}spaces/([^/]+)/{API}"
    return [
        (prefix, SpacesHandler),
        (prefix + "reports/([^/]+)/([^/]+)", ReportHandler),
        *page_routes(prefix),
        (api + "spaces", MembershipsHandler),
        (api + "shares", SharesHandler),
        (api + "shares/([^/]+)", ShareHandler),
        (api + "shares/([^/]+)/confirmation", ConfirmationHandler),
        (api + ".+", SpaceHandler),
    ]


def page_of(facts: Mapping[str, Any], hub: str) -> bytes:
    """Render the landing page, which lists a user's spaces and received shares.

    ``facts`` is the ``GET /spaces`` response, and ``hub`` is the hub's URL prefix.
    """
    spaces = [_described(facts["user"], **space) for space in facts["spaces"]]
    shared = [{**share, "link": _link(facts["reports"], share)} for share in facts["shared"]]
    return _PAGE.generate(spaces=spaces, shared=shared, hub=hub)


def _link(reports: str, share: Mapping[str, Any]) -> str:
    if share["kind"] == "page":
        return f"pages/{quote(share['space'], safe='@')}/{quote(share['name'])}"
    has_report = share["kind"] in ("report", "job")
    return f"{reports}{quote(share['space'], safe='@')}/{share['name']}" if has_report else ""


def _described(username: str, name: str, permissions: Collection[str]) -> dict[str, Any]:
    if name == username:
        title, about = name, "Your jobs and deployments."
    elif name == SHARED:
        title, about = "Shared", "Flows for everyone."
    else:
        title, about = name.removeprefix(GROUP), "Shared by your group."
    roles = [role for role, granted in ROLES.items() if granted == set(permissions)]
    return {
        "title": title,
        "about": about,
        "command": "" if name == username else f"vgd files list --space {name}",
        "role": f"Your role: {roles[0]}" if roles else "Your permissions",
        "allowed": [PERMISSIONS[each].text for each in permissions],
    }
