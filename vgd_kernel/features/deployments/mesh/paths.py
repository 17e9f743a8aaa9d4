"""Connections to other mesh members: direct if possible, otherwise through a relay.

A relay only splices two streams. The endpoints authenticate end to end, with TLS for requests and
CURVE for wires, so the relay can neither read nor forge data. It connects only to a host where it
has verified the member's certificate, and only to that member's two ports.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import socket
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection
from functools import partial
from random import SystemRandom
from typing import TYPE_CHECKING, Any, Literal, Protocol

from vgd_kernel.features.deployments.mesh.connection import MeshStream, PeerClient, splice
from vgd_kernel.features.deployments.mesh.listener import Listener, adopt
from vgd_kernel.features.deployments.mesh.roster import Member, Roster
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.cluster.mesh_config import split_address
from vgd_kernel.services.security.handshake_errors import tls_reason
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.tasks import TaskSet

if TYPE_CHECKING:
    from vgd_kernel.services.security.identity import Identity


DIAL_LIMIT_S = 2.0
"""Time for a connection with its handshake and greeting, as on the link of a server."""

IDLE_S = 20.0
"""A connection is closed after this long without a request."""

CANDIDATES = 4
"""This many nearest members, and as many random ones, are asked to be a relay."""

GRACE_S = 0.05
"""The minimum time to wait for more relay offers after the first."""

MAX_TUNNELS = 256
"""The maximum number of streams that a member relays at a time."""

Port = Literal["mesh", "wires"]
Greet = Callable[[MeshStream, PeerClient], Awaitable[Member]]

logger = logging.getLogger(__name__)


class WrongPeerError(PeerError):
    """The certificate at a member's address belongs to a different member."""


class Attached(Protocol):
    """Workers that are not members, but are connected to this member in another way."""

    def has_device(self, id: str) -> bool:
        """Return whether a worker with this ID is attached."""

    async def open_wires(self, id: str) -> MeshStream:
        """Connect to its wires."""


class Paths:
    """One member's outgoing connections, and the streams that it relays."""

    def __init__(self, identity: Identity, roster: Roster, greet: Greet) -> None:
        """``greet`` exchanges greetings over a new connection."""
        self.attached: Attached | None = None
        self._identity = identity
        self._context = identity.mesh_context(server=False)
        self._roster = roster
        self._greet = greet
        self._callers: dict[str, PeerClient] = {}
        self._locks: defaultdict[tuple[str, bool], asyncio.Lock] = defaultdict(asyncio.Lock)
        self._tunnels = 0
        self._tasks = TaskSet("mesh paths")

    async def connect_address(self, address: str, id: str = "") -> Member:
        """Connect to an address and cache the connection; with ``id``, accept only that member.

        Raises:
            PeerError: No member of this cluster is there, or a different one is.
        """
        try:
            async with asyncio.timeout(DIAL_LIMIT_S):
                stream = await self._dial(address)
                host = stream.writer.get_extra_info("peername")[0]
                return await self._keep(stream, PeerClient(stream, host=host), id)
        except (OSError, ValueError) as error:
            reason = tls_reason(error) or str(error) or "no response"
            raise PeerError(f"no member at {address}: {reason}") from None

    async def _dial(self, address: str) -> MeshStream:
        return MeshStream(
            *await asyncio.open_connection(*split_address(address), ssl=self._context)
        )

    async def _keep(self, stream: MeshStream, caller: PeerClient, id: str) -> Member:
        self._tasks.spawn(caller.run()).add_done_callback(lambda _: stream.abort())
        try:
            member = await self._greet(stream, caller)
            if id not in ("", member.id):
                raise WrongPeerError(f"the certificate there belongs to {member.name}")
        except BaseException:
            stream.abort()
            raise
        self.drop(member.id)
        self._callers[member.id] = caller
        if member.via != caller.via:
            member.via = caller.via
            member.probes.clear()
        return member

    def existing_connection(self, id: str) -> PeerClient | None:
        """Return the connection to a member if there is one."""
        caller = self._callers.get(id)
        return caller if caller is not None and caller.is_open else None

    async def direct(self, id: str) -> PeerClient:
        """Return a direct connection to a member.

        Raises:
            PeerError: The member cannot be reached directly.
        """
        async with self._locks[id, False]:
            if (caller := self.existing_connection(id)) is not None and not caller.via:
                return caller
            member, rumor = self._roster.members.get(id), self._roster.rumors.get(id)
            addresses = [member.greeting.address] if member else []
            addresses += [rumor.address] if rumor and rumor.address not in addresses else []
            failure = PeerError("its address is unknown")
            for address in addresses:
                try:
                    await self.connect_address(address, id)
                except PeerError as error:
                    failure = error
                else:
                    return self._callers[id]
            raise failure

    async def any(self, id: str) -> PeerClient:
        """Return a connection to a member, through a relay if necessary.

        Raises:
            PeerError: The member cannot be reached.
        """
        async with self._locks[id, True]:
            if (caller := self.existing_connection(id)) is not None:
                return caller
            try:
                return await self.direct(id)
            except PeerError:
                relay = await self.choose_relay(id)
                if relay is None:
                    raise
            tunnel = await self.tunnel(relay, id, "mesh")
            inner, outer = socket.socketpair()
            carrying = adopt(self._tasks, outer, partial(splice, far=tunnel))
            carrying.add_done_callback(lambda _: tunnel.abort())
            try:
                async with asyncio.timeout(DIAL_LIMIT_S):
                    ends = asyncio.open_connection(
                        sock=inner, ssl=self._context, server_hostname=""
                    )
                    stream = MeshStream(*await ends)
                    await self._keep(stream, PeerClient(stream, via=relay.name), id)
            except OSError as error:
                reason = tls_reason(error) or "no response"
                raise PeerError(f"it is unreachable through {relay.name}: {reason}") from None
            return self._callers[id]

    async def choose_relay(self, id: str, avoid: Collection[str] = ()) -> Member | None:
        """Return the relay with the lowest latency to a member, or None."""
        others = [m for m in self._roster.reachable(time.monotonic()) if m.id not in (id, *avoid)]
        others.sort(key=lambda member: (member.latency_s is None, member.latency_s))
        nearest, rest = others[:CANDIDATES], others[CANDIDATES:]
        servers = [member for member in rest if member.role == "server"]
        candidates = {
            m.id: m
            for m in nearest + servers + SystemRandom().sample(rest, min(len(rest), CANDIDATES))
        }
        offers: dict[str, float] = {}

        async def ask(member: Member) -> None:
            with contextlib.suppress(PeerError):
                caller = await self.direct(member.id)
                began_s = time.monotonic()
                onward_s = float(await caller.request("reach", id))
                first_hop_s = None if member.via else member.latency_s
                total_s = time.monotonic() - began_s  # it has probed the other for its answer
                offers[member.id] = total_s if first_hop_s is None else first_hop_s + onward_s

        asking = TaskSet("search for a relay")
        requests = [asking.spawn(ask(member)) for member in candidates.values()]
        try:
            began_s = time.monotonic()
            while not offers and (left := [task for task in requests if not task.done()]):
                done, _ = await asyncio.wait(
                    left, timeout=DIAL_LIMIT_S, return_when=asyncio.FIRST_COMPLETED
                )
                if not done:
                    break
            if offers:
                await asking.wait(max(GRACE_S, min(time.monotonic() - began_s, 4 * GRACE_S)))
        finally:
            await asking.close()
        return candidates[min(offers, key=offers.__getitem__)] if offers else None

    async def tunnel(self, relay: Member, id: str, port: Port) -> MeshStream:
        """Return a stream that a relay forwards to a port of another member.

        Raises:
            PeerError: The relay refuses or fails.
        """
        stream, frame = None, None
        try:
            async with asyncio.timeout(2 * DIAL_LIMIT_S):
                stream = await self._dial(relay.greeting.address)
                self._identity.watch(stream.writer)
                stream.write((0, "relay", [id, port]))
                frame = await stream.read()
        except (OSError, ValueError) as error:
            logger.debug("%s does not relay: %s", relay.name, error)
        finally:
            if stream is not None and (frame is None or frame[1]):
                stream.abort()
        if stream is None or frame is None or frame[1]:
            raise PeerError(f"{relay.name} does not relay: {frame[1] if frame else 'no answer'}")
        return stream

    async def offer(self, id: str) -> PeerClient:
        """Return the direct connection to a member, for a peer that wants a relay to it.

        Raises:
            PeerError: This member cannot relay to it.
        """
        if self._tunnels >= MAX_TUNNELS:
            raise PeerError(f"it is already relaying {MAX_TUNNELS} streams")
        if id not in self._roster.members and id not in self._roster.rumors:
            raise PeerError("the member is unknown to it")
        return await self.direct(id)

    async def relay(self, near: MeshStream, order: Any) -> None:
        """Forward a stream as its first frame requests, until it closes."""
        try:
            far = await self._onward(*order)
        except (PeerError, OSError, ValueError, TypeError, KeyError) as error:
            near.write((0, str(error) or "no response", None))
            await near.drain()
            return
        near.write((0, "", None))
        self._tunnels += 1
        try:
            await splice(near, far)
        finally:
            self._tunnels -= 1

    async def _onward(self, id: str, port: Port) -> MeshStream:
        if port == "wires" and self.attached is not None and self.attached.has_device(id):
            return await self.attached.open_wires(id)
        host = (await self.offer(id)).host
        greeting = self._roster.members[id].greeting
        ports = {"mesh": split_address(greeting.address)[1], "wires": greeting.wires_port}
        async with asyncio.timeout(DIAL_LIMIT_S):
            return MeshStream(*await asyncio.open_connection(host, ports[port]))

    def drop(self, id: str) -> None:
        """Close the connection to a member; the next request reconnects."""
        if (caller := self._callers.pop(id, None)) is not None:
            caller.retire()

    def drop_idle(self, now_s: float) -> None:
        for id, caller in tuple(self._callers.items()):
            if now_s - caller.used_s > IDLE_S:
                self.drop(id)

    async def close(self) -> None:
        for id in tuple(self._callers):
            self.drop(id)
        await self._tasks.close()


class RelayDetour:
    """A local port that relays wires to an unreachable worker; see `wires.link.Detour`.

    A relay is chosen for each connection, and ZeroMQ reconnects whenever one is lost.
    """

    needs_heartbeats = True

    def __init__(self, paths: Paths, id: str, tasks: TaskSet) -> None:
        """Listen for connections to the member ``id``, in one of the mesh's ``tasks``."""
        self.via = ""
        self._paths = paths
        self._id = id
        self._failed: set[str] = set()
        listener = Listener(LOOPBACK)
        self.address = f"tcp://{LOOPBACK}:{listener.port}"
        self._serving = tasks.spawn(listener.run(self._carry))
        self._serving.add_done_callback(lambda _: listener.close())

    async def _carry(self, near: MeshStream) -> None:
        relay = await self._paths.choose_relay(self._id, self._failed)
        if relay is None:
            self._failed.clear()
            return
        self._failed.add(relay.id)  # it may reach the member, and yet not the port of its wires
        try:
            far = await self._paths.tunnel(relay, self._id, "wires")
        except PeerError as error:
            logger.debug("%s", error)
            return
        self.via = relay.name
        if await splice(near, far):
            self._failed.clear()

    def close(self) -> None:
        self._serving.cancel()
