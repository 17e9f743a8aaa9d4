"""Forwards webhook requests from the port of ``vgd serve`` to the deployments' HTTP gateway.

`Front` is the side in ``vgd serve``, and `FrontLink` is the gateway's side.

Deployments belong to another process, whose gateway cannot listen on the same port. So the gateway
connects to a control port of the front, and each side reports its routes. The front forwards the
requests that match the gateway's routes through a tunnel; its own routes always come first.

A sender takes a 404 as final. So the front stores the gateway's routes, and answers them with 503
whenever no gateway is connected, also after a restart.
"""

import asyncio
import contextlib
import json
import logging
import secrets
import time
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.services.network.port_holders import Holder
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.route_matching import Claim
from vgd_kernel.services.network.tunnel import (
    HELLO_LIMIT_S,
    Streams,
    Tunnel,
    UnreachableError,
    listen,
    open_tunnel,
    read_frame,
    refuse,
    serve_tunnel,
    write_frame,
)
from vgd_kernel.system.files import write_private
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.net.http import AsgiApp

START_S = 10.0
"""For this long, requests without a route wait for the first report of the gateway."""

_UNGUARDED = (
    "Deployments are not served on this port, because httpNodeMiddleware and "
    "webSocketNodeVerifyClient in settings.js cannot protect them. Pass this port to "
    "vgd serve --port, and set VGD_HTTP_PORT to another one for the deployments."
)

logger = logging.getLogger(__name__)


def _claims(rows: Iterable[Sequence[Any]]) -> list[Claim]:
    return [Claim(*row) for row in rows]


class Front:
    """The ``vgd serve`` side, which forwards matching requests to the gateway."""

    def __init__(self, server: FlowHttpServer, reserved: Sequence[Claim]) -> None:
        """``reserved`` holds the routes of the server's admin API."""
        self._server = server
        self._reserved = reserved
        self._claims: list[Claim] = []
        self._tunnel: Tunnel | None = None
        self._reported = asyncio.Event()
        self._file: Path | None = None

    async def restore(self, state: Path) -> None:
        """Load the last known routes from a state folder. Call it before the port opens."""
        self._file = state / "forwarded-routes.json"
        with contextlib.suppress(OSError, ValueError, TypeError):  # the next report replaces it
            self._claims = _claims(json.loads(await asyncio.to_thread(self._file.read_bytes)))
        self._server.routes.elsewhere = self._find

    async def _save(self) -> None:
        if self._file is None:
            return
        try:
            await asyncio.to_thread(write_private, self._file, json.dumps(self._claims).encode())
        except OSError as error:
            logger.warning("Cannot save the routes of deployments for the next start: %s", error)

    @contextlib.asynccontextmanager
    async def open(self, folder: Path) -> AsyncIterator[None]:
        """Forward requests to the deployments of a folder while the block runs."""
        server, token = self._server, secrets.token_urlsafe(24)
        until_s = time.monotonic() + START_S
        server.routes.await_elsewhere = lambda: wait_for_event(
            self._reported, until_s - time.monotonic()
        )
        async with listen(token, self._follow) as port:
            host = server.settings.http_host
            holder = Holder("server", host, server.port, str(folder), port, token)
            await asyncio.to_thread(server.holders.record, holder)
            server.routes.elsewhere = self._find
            try:
                yield
            finally:
                server.routes.await_elsewhere = None
                self._reported.set()

    async def _follow(self, streams: Streams) -> None:
        reader, writer = streams
        routes, tunnel = self._server.routes, None

        def report() -> None:
            write_frame(
                writer,
                {
                    "reserved": self._reserved,
                    "claims": routes.claims(),
                    "scheme": self._server.scheme,
                    "guarded": routes.guarded_kinds,
                },
            )

        write_frame(writer, {"type": "ready"})
        report()
        self._server.on_change = report
        try:
            while (frame := await read_frame(reader)) is not None:
                if tunnel is None:
                    connect = partial(open_tunnel, LOOPBACK, frame["port"], frame["token"])
                    tunnel = self._tunnel = Tunnel(connect)
                before, self._claims = self._claims, _claims(frame["claims"])
                self._reported.set()
                if self._claims != before:
                    await self._save()
        finally:  # the routes stay, so callers get a 503 until the gateway is back
            if tunnel is not None:
                tunnel.close()
            if self._tunnel is tunnel:
                self._tunnel = self._server.on_change = None

    def _find(self, scope: Any) -> AsgiApp | None:
        if not any(claim.takes(scope) for claim in self._claims):
            return None
        return None if any(claim.takes(scope) for claim in self._reserved) else self._forward

    async def _forward(self, scope: Any, receive: Receive, send: Send) -> None:
        if scope["type"] in self._server.routes.refusals:  # the request would bypass a guard
            return await refuse(scope, send, 503, _UNGUARDED)
        if self._tunnel is None and (await_gateway := self._server.routes.await_elsewhere):
            await await_gateway()
        with contextlib.suppress(UnreachableError):
            if self._tunnel is not None:
                return await self._tunnel.forward("", scope, receive, send)
        reason = "The server is starting, stopping or waiting for a leader."
        return await refuse(scope, send, 503, reason)


class FrontLink:
    """The gateway's connection to the front.

    Attributes:
        holder: The front's address.
        reserved: The routes of its admin API.
        claims: The routes of its flows file.
        scheme: ``https`` or ``http``.
        guarded: The kinds of routes that need a password there.
    """

    def __init__(self, holder: Holder) -> None:
        self.holder = holder
        self.scheme = "http"
        self.guarded: Sequence[str] = ()
        self.reserved: list[Claim] = []
        self.claims: list[Claim] = []
        self._write: Callable[[Sequence[Claim]], None] = lambda claims: None

    def report(self, claims: Sequence[Claim]) -> None:
        """Send the front the rules for forwarding requests."""
        self._write(claims)

    async def run(self, app: AsgiApp, on_change: Callable[[], None]) -> None:
        """Let an app serve forwarded requests until the front ends.

        Raises:
            OSError: The front is not there.
        """
        token, holder = secrets.token_urlsafe(24), self.holder
        async with listen(token, partial(serve_tunnel, find=lambda target: app)) as port:
            async with asyncio.timeout(HELLO_LIMIT_S):
                reader, writer = await open_tunnel(LOOPBACK, holder.control_port, holder.token)
            with contextlib.closing(writer):
                self._write = lambda claims: write_frame(
                    writer, {"port": port, "token": token, "claims": claims}
                )
                while (frame := await read_frame(reader)) is not None:
                    self.reserved, self.claims = map(_claims, (frame["reserved"], frame["claims"]))
                    self.scheme = frame.get("scheme", "http")
                    self.guarded = frame.get("guarded", ())
                    on_change()
