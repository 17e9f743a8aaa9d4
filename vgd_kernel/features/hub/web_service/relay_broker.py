"""``/relay/SPACE/broker``: a space's connection to the job broker, as MQTT over WebSocket.

The service logs in, and then passes packets on. Acknowledgments go from the space to the broker, so
the broker keeps a message until the runs that it starts are stored. A space cannot publish, and it
cannot choose its client ID, which would let it take over the session of another space.
"""

import asyncio
import contextlib
import logging

from tornado import web, websocket

from vgd_kernel.features.hub.web_service.relay import RelayHandler
from vgd_kernel.features.jobs.topics import broker_options
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network.mqtt_packets import PacketReader, connect_packet, frame
from vgd_kernel.system.tasks import TaskSet

CONNECT_TIMEOUT_S = 20.0

MAX_PACKET_BYTES = 2**17
"""The limit for a space's packets; the longest is a subscription to a 64 KiB topic."""

RECHECK_S = 15.0
"""How often an open connection is checked against the owner's rights."""

_CONNECT = 1
_PASSED = frozenset({4, 5, 7, 8, 10, 12, 14})
"""PUBACK, PUBREC, PUBCOMP, SUBSCRIBE, UNSUBSCRIBE, PINGREQ and DISCONNECT."""

logger = logging.getLogger("vgd_server.hub.relay_broker")  # logging configurations name it


class BrokerHandler(RelayHandler, websocket.WebSocketHandler):
    """One connection of a space to the broker."""

    _writer: asyncio.StreamWriter | None = None

    async def get(self, space: str) -> None:
        """Connect to the broker, and accept the WebSocket."""
        grant = await self.admit(space, "broker")
        if grant.schedule.job_broker is None:
            raise web.HTTPError(404, "No job broker is configured for the space %s.", space)
        options = self._options = broker_options(grant.schedule.job_broker, grant.identity)
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                self._reader, self._writer = await asyncio.open_connection(
                    options.host, options.port, ssl=options.tls
                )
        except OSError as error:
            raise web.HTTPError(502, "Cannot reach the job broker: %r", error) from None
        self._packets, self._pending_bytes, self._is_logged_in = PacketReader(), 0, False
        self._tasks = TaskSet(f"job broker of {space}")
        try:
            await super().get(space)  # returns when the WebSocket has closed
        finally:
            self._writer.close()
            await self._tasks.close()

    def select_subprotocol(self, subprotocols: list[str]) -> str | None:
        """Speak MQTT."""
        return "mqtt" if "mqtt" in subprotocols else None

    def open(self, *arguments: str) -> None:
        self._tasks.spawn(self._pump())
        self._tasks.spawn(self._recheck(arguments[0]))

    async def _pump(self) -> None:
        with contextlib.suppress(OSError, websocket.WebSocketClosedError):
            while chunk := await self._reader.read(2**16):
                await self.write_message(chunk, binary=True)
        self.close()

    async def _recheck(self, space: str) -> None:
        with contextlib.suppress(web.HTTPError):
            while True:
                await asyncio.sleep(RECHECK_S)
                await self.admit(space, "broker")
        self.close()

    async def on_message(self, message: str | bytes) -> None:
        """Forward subscriber packets, and close the connection on any other."""
        assert self._writer is not None
        data = message.encode() if isinstance(message, str) else message
        self._pending_bytes += len(data)
        try:
            for packet in self._packets.feed(data):
                self._pending_bytes = 0
                if packet.kind == _CONNECT and not self._is_logged_in:
                    self._is_logged_in = True
                    self._writer.write(connect_packet(self._options))
                elif packet.kind in _PASSED and self._is_logged_in:
                    self._writer.write(frame(packet.kind << 4 | packet.flags, packet.body))
                else:
                    raise PeerError(f"a packet of type {packet.kind} is not allowed")
            if self._pending_bytes > MAX_PACKET_BYTES:
                raise PeerError("a packet is too long")
            await self._writer.drain()
        except (PeerError, OSError) as error:
            logger.warning("%s: %s", self.request.path, error)
            self._writer.close()
            self.close()
