"""Forwards requests for deployments from a follower's ``vgd serve`` to the leader's gateway.

Toward its own front, a follower stands in for the gateway: it reports the leader's routes, and
tunnels their requests through the leader's gate. Without a leader, the front answers them with 503.
"""

import asyncio
import contextlib
import logging
import ssl
from collections.abc import Callable
from typing import Any

from vgd_kernel.features.deployments.gateway.ports import Ports
from vgd_kernel.features.deployments.gateway.service import Gateway
from vgd_kernel.features.servers import gate
from vgd_kernel.features.servers.membership import Address
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network.responses import Receive, Send
from vgd_kernel.services.network.route_matching import Claim
from vgd_kernel.services.network.tunnel import (
    Streams,
    Tunnel,
    UnreachableError,
    read_frame,
    refuse,
    serve_tunnel,
    write_frame,
)
from vgd_kernel.services.network.webhook_forwarding import FrontLink
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.toolkit.net.http import AsgiApp

RETRY_S = 1.0
"""A new leader refuses followers until its platform has started."""

logger = logging.getLogger(__name__)


def gate_operations(current: Callable[[], Gateway | None]) -> dict[str, gate.Operation]:
    """Return the leader's side; ``current`` returns the gateway while this server leads."""

    async def report_routes(streams: Streams) -> None:
        _, writer = streams
        if (gateway := current()) is not None:
            async for claims in gateway.watch_claims():
                write_frame(writer, {"claims": claims})
                await writer.drain()

    def find_app(target: str) -> AsgiApp | None:
        gateway = current()
        return None if gateway is None else gateway.app

    return {"routes": report_routes, "http": lambda streams: serve_tunnel(streams, find_app)}


class WebhookRelay:
    """A follower's side, for one leader."""

    def __init__(self, ports: Ports, leader: Address, context: ssl.SSLContext) -> None:
        self._ports = ports
        self._leader = leader
        self._context = context
        self._tunnel = Tunnel(self._open_tunnel)

    async def run(self) -> None:
        """Forward requests until canceled."""
        with contextlib.closing(self._tunnel):
            while True:
                try:
                    if holder := await self._ports.find_front():
                        await self._relay(FrontLink(holder))
                except (OSError, PeerError) as error:
                    logger.debug("Cannot forward requests to %s: %s", self._leader, error)
                await asyncio.sleep(RETRY_S)

    async def _relay(self, front: FrontLink) -> None:
        """Pass the leader's routes to the front until either of them disconnects."""
        is_linked = asyncio.Event()

        async def pass_routes() -> None:
            await is_linked.wait()
            async with gate.connect_to_gate(self._leader, self._context) as (reader, writer, _):
                gate.send(writer, {"op": "routes"})
                while (frame := await read_frame(reader)) is not None:
                    front.report([Claim(*row) for row in frame["claims"]])

        sides = [
            asyncio.ensure_future(front.run(self._forward, is_linked.set)),
            asyncio.ensure_future(pass_routes()),
        ]
        try:
            done, _ = await asyncio.wait(sides, return_when=asyncio.FIRST_COMPLETED)
            done.pop().result()
        finally:
            await cancel_and_wait(*sides, ignore_errors=True)

    async def _open_tunnel(self) -> Streams:
        host, port = self._leader.host, self._leader.port
        async with asyncio.timeout(gate.CONNECT_LIMIT_S):
            reader, writer = await asyncio.open_connection(host, port, ssl=self._context)
            try:
                await reader.readline()  # the gate's greeting
                gate.send(writer, {"op": "http"})
                if await read_frame(reader) is None:
                    raise ConnectionResetError("the leader closed the connection")
            except BaseException:
                writer.transport.abort()
                raise
        return reader, writer

    async def _forward(self, scope: Any, receive: Receive, send: Send) -> None:
        try:
            await self._tunnel.forward("", scope, receive, send)
        except UnreachableError:
            await refuse(scope, send, 503, "The leading server is unreachable.")
