"""The uvicorn-based HTTP server that serves a process's flow routes and WebSockets on one port.

The port is bound when the first route is added, so a port in use is that node's error and early
clients wait. It is released with the last route. If a server's deployments hold the port, a run
moves to a free one.
"""

import asyncio
import contextlib
import logging
import socket
import ssl
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.asgi import Mount, Routes
from vgd_kernel.services.network.basic_auth import Password
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.layers import as_prefix
from vgd_kernel.services.network.port_holders import Holder, PortHolders, Role
from vgd_kernel.system.http import LOOPBACK, origin_of, shared_origin
from vgd_kernel.system.sockets import allow_rebinding
from vgd_kernel.toolkit.net.http import AccessRule, AsgiApp, HttpRoute, MessageSocket

logger = logging.getLogger(__name__)

BACKLOG = 511
"""Connections that wait to be accepted; Node.js has the same."""

MAX_MESSAGE_BYTES = 100 * 1024 * 1024
"""Largest WebSocket message; the package ws, which Node-RED uses, has the same."""

KEEP_ALIVE_S = 5
"""An idle connection is closed after this; Node.js has the same."""


CHECK_S = 5.0
"""Interval between checks for request timeouts; Node.js checks every 30 s."""


def root_of(settings: NetworkSettings) -> str:
    """Return the path prefix of flow routes, such as ``/api``, or an empty string."""
    return as_prefix(settings.http_node_root)


def routes_of(settings: NetworkSettings) -> Routes:
    """Return empty routes with the root, limits, password and static files of the settings."""
    routes = Routes(
        settings.http_node_root,
        body_limit_bytes=settings.http_body_limit_bytes,
        upload_limit_bytes=settings.http_upload_limit_bytes,
        cors=settings.http_node_cors,
        socket_wait_s=settings.inbound_websocket_timeout_s,
    )
    configure_routes(routes, settings)
    return routes


def configure_routes(routes: Routes, settings: NetworkSettings) -> None:
    """Give routes the password and the static files of the settings."""
    routes.trusts_account = settings.http_trust_account
    routes.password = Password(settings.http_node_auth) if settings.http_node_auth else None
    for folder in settings.http_static:
        from vgd_kernel.services.network.static_files import static_layers

        routes.fallbacks += static_layers(folder, settings.http_static_auth)


def tls_of(settings: NetworkSettings) -> ssl.SSLContext | None:
    """Return the TLS context of the flows' port; None for plain HTTP.

    Raises:
        FlowError: The certificate or the key cannot be used.
    """
    if settings.scheme == "http":
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    try:
        context.load_cert_chain(settings.https_cert or "", settings.https_key, password="")
    except OSError as error:
        raise FlowError(
            f"Cannot serve HTTPS with the certificate {settings.https_cert or '(unset)'} and the "
            f"key {settings.https_key or '(unset)'}: {error.strerror or error}. Set https_cert and "
            "https_key to PEM files that belong together; the key must not be encrypted."
        ) from None
    return context


class FlowHttpServer:
    """Implements `toolkit.net.http.PageServer`. Call all methods on one event loop.

    Methods that add a route return a function that removes it.

    Attributes:
        holders: Records which process holds which port.
        detour: Why it listens on a port other than ``http_port``; otherwise empty.
        on_change: Called when a route is added or removed.
        tls: A TLS context that overrides the settings.
    """

    def __init__(self, settings: NetworkSettings, holders: PortHolders | None = None) -> None:
        self._settings = settings
        self.routes = routes_of(settings)
        self.holders = holders or PortHolders()
        self.detour = ""
        self.on_change: Callable[[], None] | None = None
        self._listener: Listener | None = None
        self._plain: Listener | None = None
        self._detour_port = 0
        self.tls: ssl.SSLContext | None = None

    @property
    def settings(self) -> NetworkSettings:
        return self._settings

    @property
    def port(self) -> int:
        """The listening port, or 0."""
        return self._listener.port if self._listener is not None else 0

    @property
    def scheme(self) -> str:
        """``https`` or ``http``."""
        return "https" if self.tls else self._settings.scheme

    @property
    def direct_address(self) -> tuple[str, int]:
        """Host and port of a listener without TLS, for proxies; the port is 0 without one."""
        if self._listener is not None and self._listener.tls is not None:
            self._plain = self._plain or Listener(bind(LOOPBACK, 0), self.routes)
            return LOOPBACK, self._plain.port
        return self._settings.http_host, self._listener.port if self._listener is not None else 0

    @property
    def root(self) -> str:
        """The prefix of all its paths."""
        return root_of(self._settings)

    @property
    def login(self) -> str:
        auth = self._settings.http_node_auth
        return auth.user if auth and auth.websockets else ""

    def link_to(self, path: str) -> str:
        public = "" if self.detour else self._settings.http_public_url.rstrip("/")
        origin = public or shared_origin(self._settings.http_host, self.port, self.scheme)
        return origin + self.root + path

    def add_route(self, route: HttpRoute) -> Callable[[], None]:
        if self.routes.is_taken(route):
            route.warn(
                f"Another running flow already serves {route.method.upper()} {route.url}, so this "
                "node does not get those requests. Stop that flow, or use a different URL."
            )
        return self._listening(self.routes.add(route))

    def add_socket(
        self, path: str, handle: Callable[[MessageSocket], Awaitable[None]]
    ) -> Callable[[], None]:
        return self._listening(self.routes.add_socket(path, handle))

    def add_app(
        self, prefix: str, app: AsgiApp, access: AccessRule | None = None
    ) -> Callable[[], None]:
        return self._listening(self.routes.apps.add(prefix, app, access))

    def mount(self, mount: Mount) -> Callable[[], None]:
        """Serve other routes on the same port, ahead of those of flows."""
        return self._listening(self.routes.mount(mount), "server")

    def _listening(self, remove: Callable[[], None], role: Role = "run") -> Callable[[], None]:
        try:
            self._listen(role)
        except BaseException:
            remove()
            raise

        def release() -> None:
            remove()
            if self._listener is not None and self.routes.empty:
                self.holders.release(self._listener.port)
                self._listener.close()
                if self._plain is not None:
                    self._plain.close()
                self._listener = self._plain = None
            if self.on_change is not None:
                self.on_change()

        if self.on_change is not None:
            self.on_change()
        return release

    def _bind(self, role: Role) -> socket.socket:
        host, port = self._settings.http_host, self._settings.http_port
        self.detour = ""
        try:
            return bind(host, port)
        except FlowError:
            holder = self.holders.of(port)
            if holder is not None and role == holder.role == "server":
                raise FlowError(
                    f"Cannot listen for HTTP on {host} port {port}: another VisualGridDev server "
                    f"(process {holder.pid}) has it, such as a JupyterLab that runs this folder's "
                    "deployments. Stop that server, or set VGD_HTTP_PORT to another port."
                ) from None
            if role != "run" or holder is None or holder.role == "run":
                raise
        bound = None
        with contextlib.suppress(FlowError):  # the same port for each run of a kernel
            bound = bind(host, self._detour_port)
        bound = bound or bind(host, 0)
        self._detour_port = bound.getsockname()[1]
        self.detour = (
            f"Port {port} is in use by a server and its deployments, so this run is served at "
            f"{origin_of(host, self._detour_port, self.scheme)}{self.root}."
        )
        return bound

    def _listen(self, role: Role) -> None:
        loop = asyncio.get_running_loop()
        if self._listener is None or self._listener.loop.is_closed():
            tls = self.tls or tls_of(self._settings)
            self._listener = Listener(self._bind(role), self.routes, tls)
            if self._settings.http_port:
                self.holders.record(Holder(role, self._settings.http_host, self._listener.port))
        elif self._listener.loop is not loop:
            raise FlowError(
                f"Port {self.port} is in use by flows in another thread of this process. Run all "
                "flows with HTTP nodes in one deployment."
            )


class Listener:
    def __init__(
        self, bound: socket.socket, routes: Routes, tls: ssl.SSLContext | None = None
    ) -> None:
        import uvicorn  # only flows with HTTP need it
        from uvicorn.server import ServerState

        from vgd_kernel.system.first_hop import CONNECTION, FirstHop

        self.loop = loop = asyncio.get_running_loop()
        self.port: int = bound.getsockname()[1]
        self.tls = tls
        self._socket = bound
        self._routes = routes
        self._state = ServerState()
        self._ended: set[Any] = set()
        config = uvicorn.Config(
            FirstHop(routes.app, trusts_account=routes.trusts_account),
            interface="asgi3",
            http="httptools",
            ws="websockets-sansio",
            lifespan="off",
            log_config=None,
            log_level="warning",  # or else it logs two lines for every WebSocket
            access_log=False,
            server_header=False,
            date_header=False,
            proxy_headers=False,
            timeout_keep_alive=KEEP_ALIVE_S,
            ws_max_size=MAX_MESSAGE_BYTES,
            ws_ping_interval=None,
            ws_per_message_deflate=False,
        )
        config.load()
        protocol = partial(_protocol_of(config, routes), config=config, server_state=self._state)
        self._server: asyncio.Server | None = None
        self._starting = loop.create_task(self._start(lambda: protocol(app_state={CONNECTION: {}})))
        self._check_later()

    def _check_later(self) -> None:
        self._check_timer = self.loop.call_later(CHECK_S, self._check_timeouts)

    def _check_timeouts(self) -> None:
        now_s = self.loop.time()
        for connection in tuple(self._state.connections):
            if hasattr(connection, "look_at_time"):  # a WebSocket is no request any more
                connection.look_at_time(now_s)
        self._check_later()

    async def _start(self, protocol: Any) -> None:
        self._server = await self.loop.create_server(
            protocol, sock=self._socket, backlog=BACKLOG, ssl=self.tls
        )

    @property
    def has_clients(self) -> bool:
        """Whether an HTTP connection is open; WebSockets do not count."""
        return any(hasattr(connection, "cycle") for connection in self._state.connections)

    def end_keep_alive(self) -> None:
        """Close each connection with its next response, so that its client loses no request."""
        self._state.default_headers[:] = [(b"connection", b"close")]

    def close(self) -> None:
        """Release the port immediately; open requests get a 503."""
        self._check_timer.cancel()
        self._starting.cancel()
        if isinstance(self.loop, asyncio.SelectorEventLoop):
            # `Server.close` would drop a connection that is accepted but has no transport yet,
            # without closing it (CPython's gh-109564)
            self.loop.remove_reader(self._socket)
        elif self._server is not None:
            self._server.close()
        self._socket.close()
        self._routes.refuse()
        self._end_connections(turns=2)

    def _end_connections(self, turns: int) -> None:
        """Close connections over several loop iterations: a new one takes two to appear."""
        for connection in self._state.connections - self._ended:
            self._ended.add(connection)
            if not connection.transport.is_closing():  # with TLS, closing takes a round trip
                connection.shutdown()
        if turns and not self.loop.is_closed():
            self.loop.call_soon(self._end_connections, turns - 1)


def _protocol_of(config: Any, routes: Routes) -> Callable[..., Any]:
    """Return `FlowHttpProtocol`, or uvicorn's protocol if its internals have changed."""
    try:
        from vgd_kernel.services.network.http_protocol import FlowHttpProtocol, missing_parts

        missing = ", ".join(missing_parts())
    except (ImportError, AttributeError) as error:
        missing = str(error)
    if not missing:
        return partial(FlowHttpProtocol, routes=routes)
    logger.warning(
        "This uvicorn version is untested and lacks %s. Flows are served more slowly and without "
        "request header limits. Install a version from 0.45 to 0.54.",
        missing,
    )
    protocol: Callable[..., Any] = config.http_protocol_class
    return protocol


def bind(host: str, port: int) -> socket.socket:
    """Return a listening socket.

    Raises:
        FlowError: The port is in use, or the address is not this machine's.
    """
    bound = None
    try:
        family, kind, protocol, _, address = socket.getaddrinfo(
            host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
        )[0]
        bound = socket.socket(family, kind, protocol)
        allow_rebinding(bound)
        bound.bind(address)
        bound.listen(BACKLOG)
        bound.setblocking(False)
    except OSError as error:
        if bound is not None:
            bound.close()
        raise FlowError(
            f"Cannot listen for HTTP on {host} port {port}: {error.strerror or error}. Free the "
            "port, or set VGD_HTTP_PORT to another one."
        ) from None
    return bound
