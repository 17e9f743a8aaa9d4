"""Registers the HTTP routes of Node-RED's runtime (from ``scripts/web.js``) on the flows' port."""

import asyncio
import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from vgd_kernel.features.community.http_proxy import Relay
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.services.network.asgi import Routes
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.routes import below
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.net.http import AsgiApp, HttpRoute, HttpServer, unguarded

logger = logging.getLogger(__name__)

START_S = 30.0
"""Longest time that a request waits for Node.js to start its route."""


class _Starting:
    """The application of a route that Node.js has yet to start: early requests wait."""

    applies_guard = Relay.applies_guard

    def __init__(self, relay: Relay, has_started: asyncio.Event) -> None:
        self._relay, self._has_started = relay, has_started

    async def __call__(self, scope: Any, receive: Receive, send: Send) -> None:
        if not self._has_started.is_set():
            await wait_for_event(self._has_started, START_S)
        await self._relay(scope, receive, send)


class WebRoutes:
    """The routes served by Node.js. They stay registered and return 503 while it restarts."""

    def __init__(self, web: Relay, admin: Relay, run: object) -> None:
        """``web`` and ``admin`` relay to ``RED.httpNode`` and ``RED.httpAdmin`` for a run."""
        self._web, self._admin, self._run = web, admin, run
        self._releases: dict[tuple[str, str], Callable[[], None]] = {}
        self._next_start = asyncio.Event()

    def claim(self, claim: Sequence[Any], server: HttpServer) -> None:
        """Serve ``[KIND, PATH]``, or release everything except ``["only", CLAIMS]``.

        The kind is ``app`` or ``admin`` for all paths below a prefix, or an HTTP method. A
        third item says that the route starts with the next deployment.

        Raises:
            FlowError: The port or the path is taken.
        """
        kind, path, *is_early = claim
        if kind == "only":
            for stale in self._releases.keys() - set(map(tuple, path)):
                self._releases.pop(stale)()
            self._next_start.set()
            self._next_start = asyncio.Event()
        elif (kind, path) not in self._releases:
            app: AsgiApp = _Starting(self._web, self._next_start) if is_early else self._web
            try:
                self._releases[kind, path] = self._add(kind, path, app, server)
            except FlowError:
                # A WebSocket server does not report its path, so it claims all paths. Dashboards
                # have theirs below their pages, and two runs of one kernel may have one each.
                if path or all(other == "admin" for other, _ in self._releases):
                    raise

    def _add(self, kind: str, path: str, app: AsgiApp, server: HttpServer) -> Callable[[], None]:
        routes: Routes | None = getattr(server, "routes", None)
        identify = self._web.identify = None if routes is None else routes.admin_user
        if kind == "app":
            return server.add_app(path, app, unguarded)
        if kind != "admin":
            route = HttpRoute(
                kind,
                path,
                lambda *_: None,
                logger.warning,
                run=self._run,
                app=app,
                access=unguarded,
            )
            return server.add_route(route)
        if routes is None or identify is None or (root := routes.admin_root) is None:
            return lambda: None  # without an admin API, only forms reach these routes

        async def layer(scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
            is_covered = path and ("admin", "") in self._releases
            if not is_covered and below(root + path, scope["path"]):
                await self._admin.forward(scope, receive, send, proceed, **await identify(scope))
            else:
                await proceed(scope, receive, send)

        routes.extensions.append(layer)
        return lambda: routes.extensions.remove(layer)

    def close(self) -> None:
        self._next_start.set()
        while self._releases:
            self._releases.popitem()[1]()


def early_claims(entries: Iterable[Entry]) -> Iterator[list[Any]]:
    """Yield the claims that Node.js will make for the core nodes among some entries."""
    for entry in entries:
        if entry["type"] == "http in" and (url := str(entry.get("url") or "")):
            yield [str(entry.get("method")), f"/{url.removeprefix('/')}", True]
        elif entry["type"] == "websocket-listener" and (path := str(entry.get("path") or "")):
            yield ["app", f"/{path.strip('/')}", True]
