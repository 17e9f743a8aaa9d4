"""A TCP client that connects again whenever its connection ends."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from vgd_kernel.model import Context
from vgd_kernel.model.net.http import NetworkTimes
from vgd_kernel.model.security.guard import guard_of
from vgd_kernel.nodes.network._tcp import QUICK_S, Connection, open_connection, pool_of
from vgd_kernel.nodes.network._tls import Tls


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
        self._tell_try()
        ctx.spawn(self._run(), source=True)

    def _tell_try(self) -> None:
        self._ctx.log(f"connecting to {self._host}:{self._port}")
        self._ctx.status("grey", "dot", "common.status.connecting")

    async def _run(self) -> None:
        ctx = self._ctx
        while True:
            made = self._connection()
            try:
                await open_connection(made, self._host, self._port, self._tls)
                await made.closed
            except OSError as error:
                ctx.log(f"error: {error.strerror or error}")
                if self._is_source:
                    cause = error.strerror or error
                    ctx.report_fault(f"cannot connect to {self._host}:{self._port}: {cause}")
                self._show_lost(made)
            finally:
                self.connection = None
                made.abort()
            quick, self.quick = self.quick, False
            if not quick:
                ctx.log(f"connection lost to {self._host}:{self._port}")
            await asyncio.sleep(QUICK_S if quick else self._reconnect_s)
            self._tell_try()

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
