"""The HTTP gateway, which serves all of a server's deployments at one address.

It has a separate port, so pages of flows never share an origin with Jupyter. Workers push the
routes that their replicas serve, and each request is tunneled to one of them. The routes in a
flow's document also count while it starts or moves, so that requests wait for it.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import zlib
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.errors import RouteConflictError
from vgd_kernel.features.deployments.gateway.ports import Ports
from vgd_kernel.features.deployments.gateway.route_table import (
    PAGE_TYPES,
    QUESTIONS_SOCKET,
    Route,
    RouteTable,
    Row,
    declared_routes,
    qualified_prefix,
)
from vgd_kernel.features.deployments.replicas import Copy, deployment_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.asgi import Routes
from vgd_kernel.services.network.http_server import configure_routes, root_of
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.route_matching import Claim
from vgd_kernel.services.network.tunnel import Tunnel, UnreachableError, refuse
from vgd_kernel.services.network.webhook_forwarding import FrontLink
from vgd_kernel.system.http import origin_of, shared_origin
from vgd_kernel.system.tasks import TaskSet, every, wait_for_event
from vgd_kernel.toolkit.net.http import AsgiApp
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.telemetry.faults import Fault

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.catalog import Catalog
    from vgd_kernel.features.deployments.control.controller import Controller
    from vgd_kernel.features.deployments.link import Link
    from vgd_kernel.features.deployments.store.deployments import Revision

WAIT_S = 10.0
"""How long a request waits for a deployment that is starting or moving; GitHub waits as long."""

CHECK_S = 1.0
"""How often the gateway checks for a port that has become free, and for a ``vgd serve``."""

BATCH_S = 0.2
"""Changes from other machines are batched, because an update scans every worker."""

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class Addresses:
    """The URLs of a deployment.

    Attributes:
        urls: As in the deployment's JSON.
        notes: Why a URL has another port or path than usual.
        faults: The same for callers of the usual URL who do not reach the deployment.
    """

    urls: list[dict[str, str]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    faults: list[Fault] = field(default_factory=list)

    def note(self, text: str, *, fix: str = "") -> None:
        """Add a note, or a fault if the user has to fix it."""
        if fix:
            self.faults.append(Fault("", "", "", "not-started", f"{text} {fix}"))
        else:
            self.notes.append(text)


class _Worker:
    """A worker that takes tunnels, with the routes of its replicas."""

    def __init__(self, link: Link) -> None:
        self.link, card = link, link.card
        self.is_here = card.embedded or is_loopback(card.host) or card.host == link.local_host
        self.tunnel = Tunnel(link.open_tunnel)
        self.claims: dict[str, list[Claim]] = {}
        self.address = ("", 0)  # its own http_host and http_port
        self.guarded: Sequence[str] = ()  # the kinds of routes that need a password there
        self.notice: dict[str, Any] | None = None


class Gateway:
    """Routes HTTP requests and WebSockets to deployments. Use it only on its own loop.

    Attributes:
        on_change: Called with the name of a deployment whose URLs may have changed.
        leaving: The IDs of replicas that get requests only if no other one serves the route.
        hub_pages: In a hub's space, the URL below which the hub serves its deployments' pages.
    """

    def __init__(
        self,
        catalog: Catalog,
        controller: Controller,
        revision: Callable[[str, int], Awaitable[Revision]],
    ) -> None:
        self.on_change: Callable[[str], None] = lambda name: None
        self.leaving: set[str] = set()
        self.hub_pages = ""
        self._catalog = catalog
        self._controller = controller
        self._revision = revision
        self._ports: Ports | None = None
        self._root = ""
        self._front: FrontLink | None = None
        self._declared: dict[str, list[Route]] = {}
        self._confirmed: dict[str, set[Claim]] = {}  # served since the deployment last changed
        self._pending: dict[str, list[Route]] = {}  # admitted, but not stored yet
        self._workers: dict[str, _Worker] = {}
        self._table = RouteTable()
        self._shown: dict[str, Addresses] = {}
        self._routes = Routes()
        self._routes.elsewhere = self._find
        self._turns: dict[str, itertools.count[int]] = {}
        self._changed = asyncio.Event()
        self._is_update_due = False
        self._front_lock = asyncio.Lock()
        self._tasks = TaskSet("gateway")
        controller.on_link, controller.on_routes = self._on_link, self._on_routes

    async def start(self, ports: Ports) -> None:
        """Start serving. The catalog must be loaded first."""
        await ports.load()
        self._root = root_of(ports.settings)
        configure_routes(self._routes, ports.settings)
        for name in list(self._catalog):
            await self._read(name)
        if ports.is_new:
            ports.state.is_inherited = any(self._declared.values())
        await self._find_front(ports)
        self._ports = ports
        await self._settle()
        self._tasks.spawn(every(CHECK_S, lambda: self._check(ports)))  # no event for a free port

    async def close(self) -> None:
        ports, self._ports = self._ports, None
        self._changed.set()
        await self._tasks.close()
        if ports is not None:
            ports.close()
        for worker in self._workers.values():
            worker.tunnel.close()

    # changes of deployments

    @contextlib.asynccontextmanager
    async def admitting(self, name: str) -> AsyncIterator[Callable[[Revision], Awaitable[None]]]:
        """Yield a check of a revision's routes; they are reserved until the block ends."""
        try:
            yield partial(self._admit, name)
        finally:
            self._pending.pop(name, None)

    async def _admit(self, name: str, revision: Revision) -> None:
        routes = await self._routes_of(revision)
        if routes and self._ports is not None:
            await self._find_front(self._ports)
        pending = (Row(other, r) for other, each in self._pending.items() for r in each)
        table = RouteTable((*self._table.rows, *pending))
        held = {row.key: row for row in self._table.rows if row.deployment == name}
        for row in (Row(name, route) for route in routes):
            before = held.get(row.key)
            if before is not None and before.is_wanted:
                continue  # an update must not fail over a conflict that was there already
            rival, claim = table.rival_of(row), row.route.claim
            if rival is not None:
                raise RouteConflictError(
                    f'The route {claim} of "{name}" conflicts with {rival.route.claim} of the '
                    f'deployment "{rival.deployment}". Change one of the paths, or stop '
                    f'"{rival.deployment}" first.'
                )
            if before is None and (owner := self._owner_at_front(claim)):
                raise RouteConflictError(
                    f'The route {claim} of "{name}" conflicts with {owner}. Change the path.'
                )
        self._pending[name] = routes

    async def refuse_open_webhooks(self, revision: Revision) -> None:
        """Raise `FlowError` if other machines could call a revision without a password."""
        for route in await self._routes_of(revision, with_variables=True):
            if place := self._open_at(route):
                raise FlowError(
                    f"Anyone on the network could call {route.claim}, because {place} has no "
                    "password. Set one with VGD_HTTP_NODE_AUTH, or make the deployment public: "
                    "--public, public=True in Python, Advanced in the Deploy dialog, or "
                    "spec.public on Kubernetes."
                )

    def _open_at(self, route: Route) -> str:
        """Name a port at which other machines can call a webhook without a password, if any."""
        if not route.is_webhook or self._ports is None:
            return ""
        settings, own_kinds = self._ports.settings, self._routes.guarded_kinds
        ports: list[tuple[str, str, Sequence[str]]]
        ports = [("the server's port", settings.http_host, own_kinds)]
        if route.labels:
            ports.append(("the port of its workers", settings.http_worker_host, own_kinds))
        if self._front is not None:
            ports.append(("the port of vgd serve", self._front.holder.host, self._front.guarded))
        for worker in self._workers.values():
            card = worker.link.card
            if worker.address[0] and not card.embedded and card.matches(route.labels):
                ports.append((f"the port of worker {card.name}", worker.address[0], worker.guarded))
        kind = "websocket" if route.kind == "websocket" else "http"
        for place, host, guarded in ports:
            if not is_loopback(host) and kind not in guarded:
                return place
        return ""

    def _owner_at_front(self, claim: Claim) -> str:
        front = self._front
        if front is not None and any(each.covers(claim) for each in front.reserved):
            return "the admin API of vgd serve"
        if front is not None and any(map(claim.overlaps, front.claims)):
            return "the flows file of vgd serve"
        return ""

    async def refresh(self, name: str) -> None:
        """Read the routes of a deployment that was changed or removed."""
        await self._read(name)
        await self._settle()

    async def _read(self, name: str) -> None:
        self._confirmed.pop(name, None)
        if name in self._catalog:
            revision = await self._revision(name, self._catalog.get(name).row.revision)
            self._declared[name] = await self._routes_of(revision)
            if not self._declared[name]:
                self._shown.setdefault(name, Addresses())
        if name not in self._catalog:
            for mapping in (self._declared, self._turns, self._shown):
                mapping.pop(name, None)

    async def _routes_of(self, revision: Revision, *, with_variables: bool = False) -> list[Route]:
        flow, placement, environment = revision.flow, revision.placement, revision.environment
        return await asyncio.to_thread(
            declared_routes, flow, placement, environment, self._root, with_variables=with_variables
        )

    def notice(self, name: str) -> None:
        """Update the routes after a deployment's replicas have changed phase."""
        has_rows = any(row.deployment == name for row in self._table.rows)
        if has_rows or self._declared.get(name) or any(map(self._served, self._copies(name))):
            self._update()

    # workers and the front

    def _on_link(self, address: str, link: Link | None) -> None:
        if (worker := self._workers.pop(address, None)) is not None:
            worker.tunnel.close()
        if link is not None:
            worker = self._workers[address] = _Worker(link)
        if link is not None and worker is not None and self._ports and not worker.is_here:
            self._notify(worker, self._ports)  # ahead of its first order
        self._update_for(worker)

    def _on_routes(self, address: str, report: Mapping[str, Any]) -> None:
        if (worker := self._workers.get(address)) is not None:
            replicas, worker.address = report["replicas"], (report["host"], report["port"])
            worker.guarded = report.get("guarded", ())
            worker.claims = {id: [Claim(*row) for row in rows] for id, rows in replicas.items()}
            self._update_for(worker)

    def _update_for(self, worker: _Worker | None) -> None:
        if worker is None or worker.is_here:  # it may compete for our ports
            self._update()
        elif not self._is_update_due:
            self._is_update_due = True
            self._tasks.spawn(self._update_soon())

    async def _update_soon(self) -> None:
        await asyncio.sleep(BATCH_S)
        self._is_update_due = False
        self._update()

    def _notify(self, worker: _Worker, ports: Ports) -> None:
        """Send a worker the ports that it must leave to this server, and request its routes."""
        card, is_here = worker.link.card, worker.is_here
        front_port = self._front.holder.port if self._front is not None else 0
        port = front_port or ports.port
        takes_main = is_here and ports.wants_main and not self._is_main_ceded(ports)
        reserved = [port, *([ports.settings.http_port] if takes_main else [])]
        is_plain = not any(self._table.owner_of(row) for row in self._table.rows)
        notice = {
            "embedded": card.embedded,
            "host": self._front.holder.host if self._front else ports.settings.http_host,
            "port": port if is_here else 0,
            "ports": list(filter(None, reserved)) if is_here else [],
            "front_port": front_port if is_here else 0,
            "standby_port": ports.port if is_plain else 0,  # a worker knows nothing of precedence
        }
        if links := self._link_bases(ports):
            notice["links"] = links
        if notice != worker.notice:
            worker.notice = notice
            worker.link.notify("gateway", notice=notice)

    def _link_bases(self, ports: Ports) -> dict[str, str]:
        """Return the URL before the paths of its nodes, for each deployment with questions."""
        rows = [row for row in self._table.rows if row.route.kind == QUESTIONS_SOCKET]
        if self.hub_pages:
            return {row.deployment: f"{self.hub_pages}/{row.deployment}" for row in rows}
        if not rows or not self.origin:
            return {}
        settings, front = ports.settings, self._front
        if front is not None:
            origin = shared_origin(front.holder.host, front.holder.port, front.scheme)
        else:
            origin = shared_origin(settings.http_host, ports.port, settings.scheme)
        origin = settings.http_public_url.rstrip("/") or origin
        bases = {row.deployment: origin + self._root for row in rows}
        for row in filter(self._table.owner_of, rows):  # another stage has the path
            bases[row.deployment] = origin + qualified_prefix(row.deployment) + self._root
        return bases

    def _is_main_ceded(self, ports: Ports) -> bool:
        """Return whether a local worker exposes ``http_port`` while the gateway is on loopback."""
        settings = ports.settings
        return is_loopback(settings.http_host) and any(
            worker.is_here
            and worker.address[1] == settings.http_port != 0
            and not is_loopback(worker.address[0])
            and not worker.link.card.embedded
            for worker in self._workers.values()
        )

    async def _find_front(self, ports: Ports) -> None:
        async with self._front_lock:
            if self._front is not None:
                return
            holder = await ports.find_front()
            if holder is not None:
                is_settled = asyncio.Event()
                self._tasks.spawn(self._follow_front(FrontLink(holder), is_settled))
                await is_settled.wait()

    async def _follow_front(self, front: FrontLink, is_settled: asyncio.Event) -> None:
        def on_change() -> None:
            self._front = front
            is_settled.set()
            self._update()

        try:
            await front.run(self._routes.app, on_change)
        except OSError as error:
            logger.debug("vgd serve is not responding: %s", error)
        finally:
            self._front = None
            is_settled.set()

    async def _check(self, ports: Ports) -> None:
        if self._table.rows:
            await self._find_front(ports)
            await self._settle()

    # the table

    def _copies(self, name: str) -> list[Copy]:
        item = self._controller.machine.items.get(name)
        return list(item.wanted()) if item is not None else []

    def _served(self, copy: Copy) -> list[Claim]:
        worker = self._workers.get(copy.address)
        return worker.claims.get(copy.id, []) if worker is not None else []

    def _rows_of(self, name: str) -> list[Row]:
        """Return the declared routes, corrected by what the workers report."""
        copies, declared = self._copies(name), {r.claim: r for r in self._declared[name]}
        served = {claim: copy for copy in copies for claim in self._served(copy)}
        row, item = self._catalog.get(name).row, self._controller.machine.items.get(name)
        is_current = item is not None and item.revision == row.revision
        is_reported = is_current and all(
            copy.phase == "running"
            and all(fault.kind != "starting" for fault in copy.faults)  # routes may yet come
            and (worker := self._workers.get(copy.address)) is not None
            and copy.id in worker.claims
            for copy in copies
        )
        # A worker that shuts down withdraws its routes before it is known to be lost.
        confirmed = self._confirmed.setdefault(name, set())
        if is_reported:
            confirmed.update(served)
        routes = [
            route
            for claim, route in declared.items()
            # a dashboard reports its path some time after the start
            if claim in confirmed or not is_reported or route.kind == "dashboard"
        ]
        for claim, copy in served.items():
            if claim not in declared:
                labels = copy.part.placement.labels if copy.part else {}
                route = Route(claim, "" if claim.kind == "app" else claim.kind, labels=labels)
                # Node-RED's runtime serves a WebSocket listener as an app
                if listener := declared.get(claim._replace(kind="websocket")):
                    route = Route(claim, listener.kind, labels=labels)
                routes.append(route)
        is_wanted = row.desired == "running"
        return [Row(name, route, is_wanted) for route in routes]

    def _with_routes(self) -> list[str]:
        """Return the deployments that declare or serve routes, or did at the last update."""
        serving = {row.deployment for row in self._table.rows}
        for worker in self._workers.values():
            serving.update(deployment_of(id) for id, claims in worker.claims.items() if claims)
        return [
            name
            for name, routes in self._declared.items()
            if (routes or name in serving) and name in self._catalog
        ]

    async def _settle(self) -> None:
        self._update()
        if self._ports is not None:
            await self._ports.save()

    def _update(self) -> None:
        """Rebuild the routing table, and update the ports, the front server and the workers."""

        def seniority(name: str) -> tuple[bool, float]:  # for routes without a stored claim
            is_elsewhere = any(route.labels for route in self._declared[name])
            return is_elsewhere, self._catalog.get(name).row.created

        names = sorted(self._with_routes(), key=seniority)
        ports = self._ports
        order = ports.state.claims if ports else [row.key for row in self._table.rows]
        table = RouteTable((row for name in names for row in self._rows_of(name)), order)
        if table.rows != self._table.rows:
            self._table = table
        changed, self._changed = self._changed, asyncio.Event()
        changed.set()
        if ports is None:
            return
        # a declared route keeps its rank while its node is restarting
        keys = {Row(name, route).key for name in names for route in self._declared[name]}
        present = dict.fromkeys(row.key for row in table.rows)
        ports.state.claims = list(
            dict.fromkeys((*(key for key in order if key in keys or key in present), *present))
        )
        self._update_ports(ports)
        if self._front is not None:
            self._front.report(self._table.claims())
        for worker in self._workers.values():
            self._notify(worker, ports)
        for name in names:
            shown = self.describe(name)
            if self._shown.setdefault(name, shown) != shown:
                self._shown[name] = shown
                self.on_change(name)

    def _update_ports(self, ports: Ports) -> None:
        ports.update(
            self._routes,
            is_needed=any(row.is_wanted for row in self._table.rows),
            front=self._front.holder.port if self._front else 0,
            is_ceded=self._is_main_ceded(ports),
        )

    # URLs and notes for users

    @property
    def origin(self) -> str:
        """The address of all deployments, such as ``http://127.0.0.1:1880``; empty without one."""
        if self._front is not None:
            return origin_of(self._front.holder.host, self._front.holder.port, self._front.scheme)
        ports = self._ports
        return ports.origin if ports and ports.port else ""

    def base_of(self, name: str) -> str:
        """Return a deployment's base URL; empty if the gateway cannot serve it."""
        if not self.origin:
            return ""
        return self.origin + qualified_prefix(name)

    def describe(self, name: str) -> Addresses:
        addresses = Addresses()
        rows = [r for r in self._table.rows if r.deployment == name and r.is_wanted]
        rows = [row for row in rows if row.route.kind not in ("", QUESTIONS_SOCKET)]
        if not rows:
            return addresses
        public = self._ports.settings.http_public_url.rstrip("/") if self._ports else ""
        origin = self.origin and (public or self.origin)
        if origin:
            for row in rows:
                claim, owner, base = row.route.claim, self._table.owner_of(row), origin
                if taker := self._owner_at_front(claim):
                    is_fault = True
                elif owner is not None:
                    taker = f'the deployment "{owner.deployment}"'
                    is_fault = not owner.may_share(row) and owner.route.claim.covers(claim)
                if taker:
                    base += (prefix := qualified_prefix(name))
                    text = f"{claim} belongs to {taker}, so this one is served under {prefix}."
                    addresses.note(text, fix="Change one of the paths." if is_fault else "")
                addresses.urls.append(_url_of(row.route, base, self._root))
        if place := next(filter(None, (self._open_at(row.route) for row in rows)), ""):
            addresses.note(
                f"Its webhooks are open to the network, because {place} has no password."
            )
        text, is_fault = self._port_note() or ("", False)
        if text:
            addresses.note(text, fix="Free the port, or set VGD_HTTP_PORT." if is_fault else "")
        return addresses

    def _port_note(self) -> tuple[str, bool] | None:
        """Return why the URLs are not on ``http_port``, and whether that is a fault."""
        ports = self._ports
        if ports is None:
            return None
        if self._front is not None:
            text = (
                "Deployments are also served at "
                f"{ports.origin}, the default address. To "
                "leave that port free, start vgd serve with "
                f"VGD_HTTP_PORT={self._front.holder.port}."
            )
            return (text, False) if ports.has_main else None
        port, role = ports.settings.http_port, ports.holder.role if ports.holder else ""
        if ports.port and not ports.is_configured and ports.state.uses_default_port is False:
            taken = f"Another server or program was already using port {port}"
            return f"{taken}, so this server's deployments are served on port {ports.port}.", False
        if not ports.failure or role == "standby":
            return None
        if not ports.port:
            return f"{ports.failure.removesuffix('.')}.", True
        holder = {"run": "a running flow", "server": "another server"}.get(role, "another program")
        text = (
            f"Port {port} is in use by {holder}, so deployments are served on port {ports.port}. "
            f"They will also be served on port {port} as soon as it is free."
        )
        return text, ports.is_configured and not role

    # requests

    @property
    def app(self) -> AsgiApp:
        """Serves the requests that another server forwards."""
        return self._routes.app

    async def watch_claims(self) -> AsyncIterator[list[Claim]]:
        """Yield the routes to forward here, now and after each change, until the gateway closes."""
        last = None
        while self._ports is not None:
            changed, claims = self._changed, self._table.claims()
            if claims != last:
                last = claims
                yield claims
            await changed.wait()

    def _find(self, scope: Any) -> AsgiApp | None:
        name = ""
        if scope["path"].startswith("/@"):
            name = scope["path"][2:].partition("/")[0]
            name = name if name in self._declared else ""
        if name:
            prefix = qualified_prefix(name)
            raw_path = b"/" + scope["raw_path"][1:].partition(b"/")[2]
            path = scope["path"].removeprefix(prefix) or "/"
            root_path = scope.get("root_path", "") + prefix
            scope = {**scope, "path": path, "raw_path": raw_path, "root_path": root_path}
        row = self._table.find(scope, name)
        if row is None:
            return None
        return lambda _, receive, send: self._forward(row, scope, receive, send)

    async def _forward(self, row: Row, scope: Any, receive: Receive, send: Send) -> None:
        name, loop = row.deployment, asyncio.get_running_loop()
        deadline = loop.time() + WAIT_S
        while True:
            changed = self._changed
            for copy in self._candidates(row, scope):
                if (worker := self._workers.get(copy.address)) is not None:
                    with contextlib.suppress(UnreachableError):
                        return await worker.tunnel.forward(copy.id, scope, receive, send)
            is_coming = any(copy.phase not in ("failed", "stopped") for copy in self._copies(name))
            if not is_coming or loop.time() >= deadline or not self._table.find(scope, name):
                return await refuse(scope, send, 503, f'The deployment "{name}" is not running.')
            await wait_for_event(changed, deadline - loop.time())

    def _candidates(self, row: Row, scope: Any) -> list[Copy]:
        """Return the replicas that serve a route, in the order in which to try them."""
        name, claim = row.deployment, row.route.claim
        copies = [copy for copy in self._copies(name) if claim in self._served(copy)]
        if not copies:  # a dashboard may serve its path as part of a shorter prefix
            takes = (c for c in self._copies(name) if any(r.takes(scope) for r in self._served(c)))
            copies = list(takes)
        copies = [copy for copy in copies if copy.id not in self.leaving] or copies
        if len(copies) < 2:
            return copies
        if claim.kind == "app":  # pages and MCP have sessions, so a caller stays with one replica
            turn = zlib.crc32(str((scope.get("client") or ("",))[0]).encode())
        else:
            turn = next(self._turns.setdefault(name, itertools.count()))
        first = turn % len(copies)
        return copies[first:] + copies[:first]


def _url_of(route: Route, base: str, root: str) -> dict[str, str]:
    is_page = route.kind in ("chat", "dashboard", *PAGE_TYPES)
    url = base + route.claim.path + ("/" if is_page else "")
    address = {
        "node": route.node,
        "name": route.name,
        "kind": route.kind,
        "method": "GET" if is_page else route.claim.method,
        "url": url.replace("http", "ws", 1) if route.kind == "websocket" else url,
    }
    path = route.claim.path.removeprefix(root)
    has_questions = (route.kind, route.claim.method) == ("questions", "GET") and path != "/"
    if route.kind in PAGE_TYPES or has_questions:
        address["path"] = path
    return address
