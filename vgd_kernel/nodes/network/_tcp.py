"""TCP and TLS for nodes: a connection, a listening server and a reconnecting client."""

import asyncio
import socket
import ssl
from collections.abc import Callable
from weakref import WeakKeyDictionary

from vgd_kernel.model import Context
from vgd_kernel.model.context import ContextStore
from vgd_kernel.nodes.network._listening import keep_binding
from vgd_kernel.nodes.network._tls import Tls
from vgd_kernel.system.sockets import keep_alive
from vgd_kernel.toolkit.net.http import NetworkTimes
from vgd_kernel.toolkit.security.guard import guard_of

QUICK_S = 0.02
"""Reconnect delay after a clean close, the same as in Node-RED."""

KEEP_ALIVE_S = 120
"""Idle time before TCP keepalive probes, the same as in Node-RED."""

BACKLOG = 511
"""The listen backlog, the same as in Node.js."""


def ignore(*args: object) -> None:
    """A no-op callback."""


_pools: WeakKeyDictionary[ContextStore, dict[str, Connection]] = WeakKeyDictionary()


def pool_of(ctx: Context) -> dict[str, Connection]:
    """Return the open connections of a run, by session id: tcp out answers through them."""
    return _pools.setdefault(ctx.context("global"), {})


class Connection(asyncio.Protocol):
    """A TCP connection that reports its events through callbacks.

    Attributes:
        peer: The peer's address and port.
        closed: Resolves when the connection is closed.
    """

    def __init__(
        self,
        id: str,
        *,
        opened: Callable[[Connection], None],
        data: Callable[[Connection, bytes], None],
        ended: Callable[[Connection], None],
        closed: Callable[[Connection, Exception | None], None],
        timeout_s: float | None = None,
        timed_out: Callable[[Connection], None] | None = None,
    ) -> None:
        """``ended`` is called only when the peer closes the connection cleanly."""
        self.id = id
        self.peer: tuple[str, int] = ("", 0)
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._opened, self._data, self._ended, self._lost = opened, data, ended, closed
        self._timeout_s = timeout_s
        self._timed_out = timed_out
        self._idle_timer: asyncio.TimerHandle | None = None
        self._transport: asyncio.Transport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        peer = transport.get_extra_info("peername") or ("", 0)
        self.peer = (peer[0], peer[1])
        plain = transport.get_extra_info("socket")
        if plain is not None:
            keep_alive(plain, KEEP_ALIVE_S)
        self._reset_idle_timer()
        self._opened(self)

    def data_received(self, data: bytes) -> None:
        self._reset_idle_timer()
        self._data(self, data)

    def eof_received(self) -> None:
        self._ended(self)

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = None
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        if not self.closed.done():
            self.closed.set_result(None)
        self._lost(self, error)

    def _reset_idle_timer(self) -> None:
        if self._timeout_s is None:
            return
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        loop = asyncio.get_running_loop()
        self._idle_timer = loop.call_later(self._timeout_s, self._on_idle)

    def _on_idle(self) -> None:
        if self._timed_out is not None:
            self._timed_out(self)
        self.finish()

    def write(self, data: bytes) -> None:
        """Send data. This does nothing if the connection is closed."""
        if self._transport is not None:
            self._reset_idle_timer()
            self._transport.write(data)

    def read(self, *, on: bool) -> None:
        """Resume or pause reading. Pausing applies backpressure to the peer."""
        if self._transport is not None:
            (self._transport.resume_reading if on else self._transport.pause_reading)()

    def end(self) -> None:
        """Half-close the connection. It closes fully when the peer does the same."""
        if self._transport is not None and self._transport.can_write_eof():
            self._transport.write_eof()
        else:
            self.finish()

    def finish(self) -> None:
        """Close after sending the buffered data."""
        if self._transport is not None:
            self._transport.close()

    def abort(self) -> None:
        if self._transport is not None:
            self._transport.abort()


async def open_connection(connection: Connection, host: str, port: int, tls: Tls | None) -> None:
    """Connect to a host.

    Raises:
        OSError: The connection or the TLS handshake failed.
    """
    await asyncio.get_running_loop().create_connection(
        lambda: connection,
        host,
        port,
        ssl=tls.context if tls is not None else None,
        server_hostname=tls.name if tls is not None else None,
    )


class Server:
    """A listening port of one node, and its connections.

    Attributes:
        connections: The open ones, by session id.
    """

    def __init__(
        self,
        ctx: Context,
        port: int,
        *,
        opened: Callable[[Connection], None],
        closed: Callable[[Connection, Exception | None], None],
        data: Callable[[Connection, bytes], None] = ignore,
        ended: Callable[[Connection], None] = ignore,
    ) -> None:
        self.connections: dict[str, Connection] = {}
        self._ctx, self._port = ctx, port
        self._opened_to, self._closed_to = opened, closed
        self._data, self._ended = data, ended
        self._timeout_s = ctx.service(NetworkTimes).socket_timeout_s
        ctx.on_room(self._room_changed)

    def listen(self, tls: ssl.SSLContext | None) -> None:
        """Listen on all addresses until the node stops.

        The port is bound immediately, so that early clients wait in the backlog. If it is in use,
        the node reports an error and retries.
        """
        if error := keep_binding(self._ctx, self._port, lambda: self._bind(tls)):
            reason = error.strerror or str(error)
            self._ctx.error(f"unable to listen on port {self._port}, error: {reason}")

    def _bind(self, tls: ssl.SSLContext | None) -> None:
        ctx, bound = self._ctx, bound_everywhere(self._port)
        servers: list[asyncio.Server] = []

        async def serve() -> None:
            loop = asyncio.get_running_loop()
            servers.append(
                await loop.create_server(self._make, sock=bound, ssl=tls, backlog=BACKLOG)
            )

        def close() -> None:
            for server in servers:
                server.close()
            bound.close()
            for connection in list(self.connections.values()):
                connection.finish()
            ctx.log("stopped listening on port")

        ctx.spawn(serve(), source=True)
        ctx.on_close(close)
        ctx.log(f"listening on port {self._port}")

    def _make(self) -> Connection:
        return Connection(
            self._ctx.new_id(),
            opened=self._opened,
            data=self._data,
            ended=self._ended,
            closed=self._closed,
            timeout_s=self._timeout_s,
            timed_out=self._timed_out,
        )

    def _opened(self, connection: Connection) -> None:
        self.connections[connection.id] = connection
        if not self._ctx.has_room:
            connection.read(on=False)
        self._opened_to(connection)

    def _room_changed(self, room: bool) -> None:
        for connection in self.connections.values():
            connection.read(on=room)

    def _closed(self, connection: Connection, error: Exception | None) -> None:
        self.connections.pop(connection.id, None)
        self._closed_to(connection, error)

    def _timed_out(self, connection: Connection) -> None:
        self._ctx.log(f"timeout closed socket port {self._port}")


def bound_everywhere(port: int) -> socket.socket:
    """Return a socket that listens on all addresses. Raises OSError if the port is taken."""
    dual = socket.has_dualstack_ipv6()
    return socket.create_server(
        ("", port),
        family=socket.AF_INET6 if dual else socket.AF_INET,
        backlog=BACKLOG,
        dualstack_ipv6=dual,
    )


class TcpClient:
    """A node's TCP client, which reconnects whenever its connection closes.

    Attributes:
        connection: The open connection, if any.
        quick: Reconnect without the usual delay, because the connection closed cleanly.
    """

    def __init__(
        self,
        ctx: Context,
        host: str,
        port: int,
        tls: Tls | None,
        *,
        data: Callable[[Connection, bytes], None],
        ended: Callable[[Connection], None],
        opened: Callable[[Connection], None] | None = None,
        pooled: bool = False,
        is_source: bool = False,
    ) -> None:
        """Start connecting. tcp out nodes can reply on ``pooled`` connections by session ID.

        A source reports a fault while it cannot connect, but not when the peer closes.
        """
        guard_of(ctx.service).check_host(host, port)
        self._ctx, self._is_source = ctx, is_source
        if is_source:
            ctx.report_starting(f"connecting to {host}:{port}")
        self._host, self._port, self._tls = host, port, tls
        self._data, self._ended, self._opened_to = data, ended, opened
        self._pool = pool_of(ctx) if pooled else None
        self._reconnect_s = ctx.service(NetworkTimes).socket_reconnect_s
        self.connection: Connection | None = None
        self.quick = False
        ctx.on_room(self._room_changed)
        self._report_connecting()
        ctx.spawn(self._run(), source=True)

    def _report_connecting(self) -> None:
        self._ctx.log(f"connecting to {self._host}:{self._port}")
        self._ctx.status("grey", "dot", "common.status.connecting")

    async def _run(self) -> None:
        ctx = self._ctx
        while True:
            connection = self._connection()
            try:
                await open_connection(connection, self._host, self._port, self._tls)
                await connection.closed
            except OSError as error:
                ctx.log(f"error: {error.strerror or error}")
                if self._is_source:
                    cause = error.strerror or error
                    ctx.report_fault(f"cannot connect to {self._host}:{self._port}: {cause}")
                self._show_lost(connection)
            finally:
                self.connection = None
                connection.abort()
            quick, self.quick = self.quick, False
            if not quick:
                ctx.log(f"connection lost to {self._host}:{self._port}")
            await asyncio.sleep(QUICK_S if quick else self._reconnect_s)
            self._report_connecting()

    def _connection(self) -> Connection:
        return Connection(
            self._ctx.new_id(),
            opened=self._opened,
            data=self._data,
            ended=self._ended,
            closed=self._closed,
        )

    def _room_changed(self, room: bool) -> None:
        if self.connection is not None:
            self.connection.read(on=room)

    def _opened(self, connection: Connection) -> None:
        self.connection = connection
        if self._is_source:
            self._ctx.report_ready()
        if not self._ctx.has_room:
            connection.read(on=False)
        if self._pool is not None:
            self._pool[connection.id] = connection
        if self._opened_to is not None:
            self._opened_to(connection)
        self._ctx.log(f"connected to {self._host}:{self._port}")
        self._ctx.status(
            "green", "dot", "common.status.connected", details=self._session(connection)
        )

    def _closed(self, connection: Connection, error: Exception | None) -> None:
        if self._pool is not None:
            self._pool.pop(connection.id, None)
        self.connection = None
        if error is not None:
            self._ctx.log(f"error: {error}")
        self._show_lost(connection)

    def _show_lost(self, connection: Connection) -> None:
        details = self._session(connection)
        self._ctx.status("red", "ring", "common.status.disconnected", details=details)

    def _session(self, connection: Connection) -> dict[str, dict[str, str]]:
        if self._pool is None:
            return {}
        return {"_session": {"type": "tcp", "id": connection.id}}
