"""Accepts the connections that workers open to the server, and relays messages between workers.

A worker sends its description (its *card*). On request, the server tries to reach it directly and
reports the result. The worker then disconnects, or names a pace and becomes a *device*, whose links
are streams of this connection. A worker that sends no card uses the connection only for wires.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.channel import Channel
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.mesh.connection import MeshStream, splice
from vgd_kernel.features.deployments.mesh.roster import id_of
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import PACES, STANDARD
from vgd_kernel.features.deployments.uplink.multiplexer import LINK, NOTICE, WIRES, Multiplexer
from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.mesh_config import split_address
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.system.tasks import TaskSet, awake_timeout
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.leadership import Leadership
    from vgd_kernel.features.deployments.uplink.websocket_tls import Streams
    from vgd_kernel.services.security.identity import Identity
    from vgd_kernel.services.security.names import Peer

PROBE_LIMIT_S = 2.0
"""A worker whose system does not accept a connection in this time is not reachable."""

ANSWER_LIMIT_S = 15.0
"""Time for each answer of a worker while its connection is set up."""

_NOT_LEADING = "the server has lost contact with the majority of the servers"

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class DialedDevice:
    """A worker that has dialed in.

    Attributes:
        card: With an address that names its process, because private addresses are not unique.
        peer: The name in its certificate.
        source: The address that the connection comes from, often that of a router or proxy.
    """

    card: WorkerCard
    peer: Peer
    multiplexer: Multiplexer
    source: str

    def open(self) -> Streams:
        return self.multiplexer.open(LINK)

    def report_refusal(self, reason: str) -> None:
        """Make the worker log why the server rejects it."""
        with contextlib.suppress(ConnectionError):
            self.multiplexer.open(NOTICE + reason)[1].close()


class Uplinks:
    """Accepts and tracks the connections that workers dial. Use it on one loop.

    Attributes:
        devices: The connected ones, by the address in their card.
    """

    def __init__(
        self, links: Mapping[str, Link], see: Callable[[list[WorkerCard]], None], silent_s: float
    ) -> None:
        """``see`` opens links to workers, and ``silent_s`` is the minimum heartbeat timeout."""
        self.devices: dict[str, DialedDevice] = {}
        self._links = links
        self._addresses: dict[str, list[str]] = {}  # by mesh ID, the newest first
        self._is_deposed = False
        self._see = see
        self._silent_s = silent_s
        self._relays: dict[str, Multiplexer] = {}  # of directly linked workers, by their keys
        self._tasks = TaskSet("uplinks")

    async def follow(self, leading: Leadership) -> None:
        """Disconnect workers while another server may lead, because it cannot dial them."""
        while True:
            await leading.deposed()
            self._is_deposed = True
            devices = [device.multiplexer for device in self.devices.values()]
            for multiplexer in (*devices, *self._relays.values()):
                multiplexer.close(_NOT_LEADING)
            await leading.held()
            self._is_deposed = False

    def accept(self, identity: Identity, scheduler: str, streams: Streams) -> None:
        """Serve a connection on which a worker has shown its certificate."""
        channel = Channel(*streams)
        serving = self._tasks.spawn(self._serve(identity, scheduler, channel))
        serving.add_done_callback(lambda _: channel.abort())

    async def _serve(self, identity: Identity, scheduler: str, channel: Channel) -> None:
        peer, key = identity.watch(channel.writer)
        source = str((channel.writer.get_extra_info("peername") or [""])[0])
        welcome = {"scheduler": scheduler, "silent_s": self._silent_s}
        try:
            async with awake_timeout(ANSWER_LIMIT_S):
                hello = await channel.read()
            if hello is None:
                return
            if self._is_deposed:
                channel.write({"elsewhere": _NOT_LEADING})
                await channel.close()
                return
            if "card" not in hello:
                channel.write(welcome)
                await self._serve_relay(key.decode(), Multiplexer(channel, is_dialer=False))
                return
            card = WorkerCard.from_json(hello["card"])
            if (card.name, card.wires_key) != (peer.name, key.decode()):
                raise ValueError("its announcement does not match its certificate")
            link = self._links.get(card.address)
            is_linked = link is not None and link.card.token == card.token
            probes = hello.get("probe") and (is_loopback(source) or not is_loopback(card.host))
            is_reachable = is_linked or bool(probes and await _reaches(card, identity))
            rivals = (each.card for each in self._links.values() if each.card.name == card.name)
            if is_reachable and any(rival.token != card.token for rival in rivals):
                self._see([card])  # Dask refuses a second worker of a name, which hides a clone
            channel.write({**welcome, "is_linked": is_linked, "is_reachable": is_reachable})
            async with awake_timeout(ANSWER_LIMIT_S):
                pace = (await channel.read() or {}).get("pace")
        except (TimeoutError, ValueError) as error:
            logger.warning("The %s at %s cannot connect: %s", peer, source, str(error) or "timeout")
            return
        if pace in PACES and not self._is_deposed:
            life = zlib.crc32(card.token.encode())
            card = replace(card, host=f"{card.name}@uplink", port=life, uplink=pace, embedded=False)
            multiplexer = Multiplexer(channel, is_dialer=False)
            await self._serve_device(DialedDevice(card, peer, multiplexer, source))

    async def _serve_relay(self, key: str, multiplexer: Multiplexer) -> None:
        self._relays[key] = multiplexer
        try:
            await self._carry(multiplexer, STANDARD)
        finally:
            if self._relays.get(key) is multiplexer:
                del self._relays[key]

    async def _serve_device(self, device: DialedDevice) -> None:
        card = device.card
        if (before := self.devices.get(card.address)) is not None:
            before.multiplexer.close("it reconnected")
        self.devices[card.address] = device
        logger.info("Worker %s dialed in from %s", card.name, device.source)
        linking = self._tasks.spawn(self._keep_linked(card))
        try:
            await self._carry(device.multiplexer, card.uplink)
        finally:
            linking.cancel()
            if self.devices.get(card.address) is device:
                del self.devices[card.address]

    async def _keep_linked(self, card: WorkerCard) -> None:
        attempt = 0
        while True:
            self._see([card])
            await asyncio.sleep(backoff_s(attempt, 0.25, PACES[card.uplink].retry_s))
            attempt += 1

    async def _carry(self, multiplexer: Multiplexer, pace: str) -> None:
        await multiplexer.run(
            lambda name, streams: self._tasks.spawn(self._relay(name, MeshStream(*streams))),
            ping_s=PACES[pace].ping_s,
            silent_s=max(PACES[pace].silent_s, self._silent_s),
        )

    async def _relay(self, name: str, near: MeshStream) -> None:
        try:
            await splice(near, await self.open_wires(name.removeprefix(WIRES)))
        except (VgdError, OSError, ValueError) as error:
            logger.debug("Cannot relay a wire: %r", error)
        finally:
            near.abort()

    def _link_of(self, id: str) -> Link | None:
        links = filter(None, map(self._links.get, self._addresses.get(id, ())))
        return next((link for link in links if id_of(link.card.wires_key.encode()) == id), None)

    def note_link(self, card: WorkerCard) -> None:
        """Relay to the newest link of a worker; a restarted one has two for a while."""
        id = id_of(card.wires_key.encode())
        others = (each for each in self._addresses.get(id, ()) if each != card.address)
        self._addresses[id] = [card.address, *(each for each in others if each in self._links)]

    def has_device(self, id: str) -> bool:
        """Return whether a linked device has a mesh ID."""
        return (link := self._link_of(id)) is not None and link.device is not None

    async def open_wires(self, id: str) -> MeshStream:
        """Connect to the wires of a linked worker, given its mesh ID. CURVE stays end to end.

        Raises:
            PeerError: There is no such worker.
            OSError: It is unreachable.
        """
        if (link := self._link_of(id)) is None:
            raise PeerError("the worker is not connected")
        if link.device is not None:
            return MeshStream(*link.device.multiplexer.open(WIRES))
        card = link.card
        if card.wires_key not in self._relays:
            with contextlib.suppress(VgdError, TimeoutError):  # its own port will do then
                async with awake_timeout(2 * PROBE_LIMIT_S):
                    await link.request("relay")
        if (multiplexer := self._relays.get(card.wires_key)) is not None:
            return MeshStream(*multiplexer.open(WIRES))
        _, port = split_address(card.wires_address.removeprefix("tcp://"))
        async with awake_timeout(PROBE_LIMIT_S):
            return MeshStream(*await asyncio.open_connection(card.host, port))

    def has_dialed_in(self, card: WorkerCard) -> bool:
        """Return whether the process of a directly announced card is connected as a device."""
        return not card.uplink and any(it.card.token == card.token for it in self.devices.values())

    async def close(self) -> None:
        await self._tasks.close()


async def _reaches(card: WorkerCard, identity: Identity) -> bool:
    """Return whether a worker is directly reachable. A thread responds even while it is busy."""
    with contextlib.ExitStack() as stack, contextlib.suppress(OSError):
        for port in (card.port, card.pulse_port):
            async with awake_timeout(PROBE_LIMIT_S):
                reader, writer = await asyncio.open_connection(card.host, port)
            stack.callback(MeshStream(reader, writer).abort)
        async with awake_timeout(ANSWER_LIMIT_S):
            await writer.start_tls(identity.client_context("worker"))
        return identity.watch(writer)[1] == card.wires_key.encode()
    return False
