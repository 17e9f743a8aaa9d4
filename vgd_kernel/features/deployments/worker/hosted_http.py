"""HTTP on a worker: each replica has its own routes, which the server's gateway reaches by tunnels.

The worker also serves all of them on its own ``http_port``, for callers on its machine or network.
It leaves that port to a server on the same machine, and holds the server's port in its place while
that server is down.
"""

import asyncio
import contextlib
import logging
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.deployments.replicas import deployment_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.cluster.addresses import overlap
from vgd_kernel.services.network.http_server import (
    FlowHttpServer,
    Listener,
    bind,
    routes_of,
    tls_of,
)
from vgd_kernel.services.network.port_holders import Holder, Role
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.tunnel import refuse
from vgd_kernel.system.http import LOOPBACK, shared_origin
from vgd_kernel.toolkit.net.http import AccessRule, AsgiApp, HttpRoute, MessageSocket

RETRY_S = 1.0
"""How often a worker retries a port that is in use."""

logger = logging.getLogger(__name__)

Remove = Callable[[], None]


@dataclass(frozen=True, slots=True)
class GatewayNotice:
    """A server's description of its gateway, as it affects this worker.

    Attributes:
        port: Where the gateway answers on the worker's machine; 0 on other machines.
        replaces: The gateway answers in place of the worker's own port.
        standby_port: The port that the worker takes while the server is down; 0 for none.
        links: The URL before the paths of its nodes, for each deployment that has questions.
    """

    port: int = 0
    replaces: bool = False
    standby_port: int = 0
    links: Mapping[str, str] = field(default_factory=dict)


class WorkerHttp:
    """The HTTP routes of all replicas of one worker.

    Attributes:
        routes: All routes together, as the worker's own port serves them.
        notice: The last notice from a server; None without a server, or with an older one.
    """

    def __init__(self, server: FlowHttpServer) -> None:
        """Only the settings and port holders of ``server`` are used."""
        self.settings = server.settings
        self.routes = routes_of(server.settings)
        self.notice: GatewayNotice | None = None
        self.is_draining = False
        self._holders = server.holders
        self._replicas: dict[str, ReplicaHttp] = {}
        self._followers: dict[object, Callable[[dict[str, Any]], None]] = {}
        self._listener: Listener | None = None
        self._role: Role = "run"
        self._retry: asyncio.TimerHandle | None = None
        self._has_warned = self._is_report_due = False

    @property
    def own_port(self) -> int:
        """The port where this worker itself answers for all replicas; 0 when it has none."""
        return self._listener.port if self._listener and self._role != "standby" else 0

    @property
    def has_clients(self) -> bool:
        """Whether a client is connected to the own port, or a tunneled request is open."""
        is_waiting = any(replica.routes.waiting for replica in self._replicas.values())
        return is_waiting or (self._listener is not None and self._listener.has_clients)

    def begin_drain(self) -> None:
        """Keep serving, but ask the clients to reconnect."""
        self.is_draining = True
        if self._listener is not None:
            self._listener.end_keep_alive()

    def open(self, replica: str) -> ReplicaHttp:
        """Return the HTTP server for a new run of a replica."""
        self._replicas[replica] = ReplicaHttp(self, deployment_of(replica))
        self._is_report_due = True
        return self._replicas[replica]

    def forget(self, replica: str) -> None:
        self._replicas.pop(replica, None)

    def find(self, replica: str) -> AsgiApp | None:
        """Return the ASGI app for a replica's tunneled requests."""
        server = self._replicas.get(replica)
        return None if server is None or server.routes.empty else server.serve

    def expect_server(self) -> None:
        """Let resumed flows start as they did behind the gateway, even if the own port is taken."""
        self.notice = self.notice or GatewayNotice()

    def follow(
        self, key: object, push: Callable[[dict[str, Any]], None], notice: Mapping[str, Any]
    ) -> None:
        """Apply a server's notice, and push the routes of all replicas now and on every change."""
        self._followers[key] = push
        own, links = self.settings.http_port, notice.get("links", {})
        if notice["embedded"]:
            self.notice = GatewayNotice(notice["port"], True, notice["standby_port"], links)
        else:  # vgd serve cannot start while a worker has its port
            standby_port = 0 if own == notice["front_port"] else own
            collides = own in notice["ports"] and overlap(self.settings.http_host, notice["host"])
            self.notice = GatewayNotice(notice["port"], collides, standby_port, links)
        self._settle()
        push(self._table())

    def leave(self, key: object) -> None:
        """Unsubscribe a server that has disconnected."""
        if self._followers.pop(key, None) is not None:
            self._retry_later()

    def close(self) -> None:
        if self._retry is not None:
            self._retry.cancel()
        self._release()

    def changed(self) -> None:
        """Report changed routes, and open or close the worker's port as needed.

        Raises:
            FlowError: The worker's port is in use, and no gateway makes up for that.
        """
        if not self._is_report_due:
            self._is_report_due = True
            asyncio.get_running_loop().call_soon(self.flush)
        self._settle(raises=self.notice is None)

    def flush(self) -> None:
        """Push the routes if they have changed."""
        if self._is_report_due:
            self._is_report_due = False
            table = self._table()
            for push in self._followers.values():
                push(table)

    def _table(self) -> dict[str, Any]:
        replicas = {name: each.routes.claims() for name, each in self._replicas.items()}
        host, port = self.settings.http_host, self.settings.http_port
        guarded = self.routes.guarded_kinds
        return {"replicas": replicas, "host": host, "port": port, "guarded": guarded}

    def _target_port(self) -> tuple[Role, int] | None:
        notice = self.notice
        if self.routes.empty:
            return None
        if notice is None or not notice.replaces:
            return "run", self.settings.http_port
        is_standing_by = notice.standby_port and not self._followers
        return ("standby", notice.standby_port) if is_standing_by else None

    def _settle(self, *, raises: bool = False) -> None:
        target = self._target_port()
        if target is None or target[0] != self._role:
            self._release()
        if target is None or self._listener is not None:
            return
        (self._role, port), host = target, self.settings.http_host
        try:
            tls = tls_of(self.settings)
            self._listener = Listener(bind(host, port), self.routes, tls)
        except FlowError as error:
            if raises:
                raise
            if not self._has_warned and self._role != "standby":
                logger.warning("%s Until then, call the flows at the server's address.", error)
                self._has_warned = True
            self._retry_later()
            return
        self.routes.elsewhere = self._of_other_worker if self._role == "standby" else None
        self._holders.record(Holder(self._role, host, self._listener.port))

    def _retry_later(self) -> None:
        if self._retry is not None:
            self._retry.cancel()
        self._retry = asyncio.get_running_loop().call_later(RETRY_S, self._settle)

    def _release(self) -> None:
        if self._listener is not None:
            self._holders.release(self._listener.port)
            self._listener.close()
            self._listener = None

    def _of_other_worker(self, scope: Any) -> AsgiApp | None:
        return None if any(claim.takes(scope) for claim in self.routes.claims()) else _server_down


async def _server_down(scope: Any, receive: Receive, send: Send) -> None:
    await refuse(scope, send, 503, "The server is not running.")


class ReplicaHttp(FlowHttpServer):
    """The HTTP server of one replica. It also has a loopback port, for the server's page proxy."""

    def __init__(self, worker: WorkerHttp, deployment: str) -> None:
        private = {"http_host": LOOPBACK, "http_port": 0, "https_cert": None, "https_key": None}
        super().__init__(worker.settings.model_copy(update=private))
        self._worker = worker
        self._deployment = deployment
        self._sockets: set[Send] = set()
        self._closing: set[asyncio.Future[Any]] = set()

    @property
    def port(self) -> int:
        """The port for callers on this machine; 0 if it serves nothing."""
        private, notice = super().port, self._worker.notice
        return private and (self._worker.own_port or (notice.port if notice else 0) or private)

    @property
    def scheme(self) -> str:
        return self._worker.settings.scheme

    @property
    def direct_address(self) -> tuple[str, int]:
        """The address at which a proxy reaches it without the gateway."""
        worker, notice = self._worker, self._worker.notice
        is_direct = self.scheme == "http" and not (notice and notice.port)
        if super().port and worker.own_port and is_direct:
            return worker.settings.http_host, worker.own_port
        return super().direct_address

    def link_to(self, path: str) -> str:
        """Return a page's URL at the server, or without one at this worker."""
        notice, settings = self._worker.notice, self._worker.settings
        if notice is not None and self._deployment in notice.links:
            return notice.links[self._deployment] + path
        own = shared_origin(settings.http_host, self.port, self.scheme)
        return (settings.http_public_url.rstrip("/") or own) + self.root + path

    def add_route(self, route: HttpRoute) -> Remove:
        """Serve a route; return a function that removes it."""
        return self._share(super().add_route(route), lambda: self._worker.routes.add(route))

    def add_socket(self, path: str, handle: Callable[[MessageSocket], Awaitable[None]]) -> Remove:
        """Accept WebSockets on a path; return a function that removes it."""
        routes = self._worker.routes
        return self._share(
            super().add_socket(path, handle), lambda: routes.add_socket(path, handle)
        )

    def add_app(self, prefix: str, app: AsgiApp, access: AccessRule | None = None) -> Remove:
        """Mount an application at a path prefix; return a function that removes it."""
        apps = self._worker.routes.apps
        return self._share(
            super().add_app(prefix, app, access), lambda: apps.add(prefix, app, access)
        )

    def _share(self, remove_own: Remove, add_shared: Callable[[], Remove]) -> Remove:
        """Add a route to the worker's own port, too, unless another replica has it there."""
        removals = [remove_own]

        def remove() -> None:
            for each in removals:
                each()
            with contextlib.suppress(FlowError):
                self._worker.changed()
            if self.routes.empty:
                self._close_sockets()

        try:
            try:
                removals.append(add_shared())
            except FlowError:
                if self._worker.notice is None:
                    raise
            self._worker.changed()
        except FlowError:
            remove()
            raise
        return remove

    async def serve(self, scope: Any, receive: Receive, send: Send) -> None:
        """Serve a request or a WebSocket that came through a tunnel."""
        if scope["type"] == "websocket":
            self._sockets.add(send)
        try:
            await self.routes.app(scope, receive, send)
        finally:
            self._sockets.discard(send)

    def _close_sockets(self) -> None:
        """Close the tunneled WebSockets, as a listener closes its own."""
        if self._sockets:
            events = (send({"type": "websocket.close", "code": 1012}) for send in self._sockets)
            closing = asyncio.gather(*events, return_exceptions=True)
            self._closing.add(closing)
            closing.add_done_callback(self._closing.discard)
