"""This process's member of the peer-to-peer mesh: listens, greets peers, sends and serves RPCs.

`discovery` decides which members to find and probe, and `paths` connects to them.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import logging
import secrets
import time
from collections.abc import Awaitable, Callable, Collection
from functools import partial
from importlib.metadata import version
from typing import TYPE_CHECKING, Any

import msgspec

from vgd_kernel.features.deployments.mesh.connection import MeshStream, PeerClient, answer_requests
from vgd_kernel.features.deployments.mesh.discovery import Discovery
from vgd_kernel.features.deployments.mesh.gossip import Gossip, Rumor
from vgd_kernel.features.deployments.mesh.listener import Listener
from vgd_kernel.features.deployments.mesh.paths import DIAL_LIMIT_S, Paths, RelayDetour
from vgd_kernel.features.deployments.mesh.roster import GossipKey, Greeting, Member, Roster, id_of
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.cluster.handshake import PROTOCOL
from vgd_kernel.services.cluster.mesh_config import (
    DEFAULT_PORT,
    MeshSettings,
    join_address,
    own_address,
)
from vgd_kernel.services.security.certificates import number_of
from vgd_kernel.services.security.names import Peer, Role
from vgd_kernel.system.tasks import TaskSet

if TYPE_CHECKING:
    from vgd_kernel.services.security.identity import Identity

OLD_KEY_S = 10.0
"""A replaced gossip key is accepted for this long, so that all members can get the new one."""

CLOSING_S = 0.01
"""Streams that were aborted close their sockets in the next turns of the loop."""

Answer = Callable[[Member, Any], Awaitable[Any]]

logger = logging.getLogger(__name__)


class _OtherClusterError(PeerError):
    """The peer has a certificate from the same authority, but belongs to another cluster."""


class Mesh:
    """The local member of the mesh. Use it only on the loop that started it.

    Attributes:
        name: The name in its certificate.
        id: See `id_of`.
        greeting: The description that it sends to other members.
        roster: The other members; read-only.
        paths: The connections to them.
        scout: Discovers and probes them.
    """

    def __init__(self, settings: MeshSettings, identity: Identity, gossip: Gossip) -> None:
        self.name = identity.name
        self.id = id_of(identity.curve.public)
        self.identity = identity
        self.greeting = Greeting(
            PROTOCOL,
            version("visualgriddev"),
            settings.mesh_name,
            secrets.token_hex(6),
            key=_new_key(0),
        )
        self.roster = Roster(self.id)
        self.paths = Paths(identity, self.roster, self._greet)
        self.scout = Discovery(self, settings, gossip)
        self._settings = settings
        self._gossip = gossip
        self._topics: dict[str, tuple[Answer, Collection[Role]]] = {}
        self._subscribers: list[Callable[[], None]] = []
        self._shown: dict[str, Greeting] = {}
        self._revocations = number_of(identity.revoked)
        self._rekeying = asyncio.Lock()
        self._tasks = TaskSet("mesh")
        self.handle("reach", self._reach)
        self.handle("members", self._list_members)

    async def start(self, host: str, *, join_port: int = 0, reached_at: str = "") -> None:
        """Listen on an address and start discovering other members.

        Args:
            host: The address of an interface, or ``0.0.0.0`` for all.
            join_port: The port on which new machines join with a token, if any.
            reached_at: The address to advertise when listening on all interfaces.

        Raises:
            OSError: An explicitly configured port is taken.
        """
        port = self._settings.mesh_port
        try:
            host = await self._listen(host, DEFAULT_PORT if port is None else port, reached_at)
        except OSError as error:
            if port is not None or error.errno != errno.EADDRINUSE:
                raise
            host = await self._listen(host, 0, reached_at)
        context = self.identity.mesh_context(server=True)
        self._tasks.spawn(self._listener.run(self._serve, context))
        self._tasks.spawn(self._gossip.run(self._hear))
        self._tasks.spawn(self.scout.run(host, join_port))

    async def _listen(self, host: str, port: int, reached_at: str) -> str:
        """Open the request and gossip ports; return the address to advertise."""
        listener = await asyncio.to_thread(Listener, host, port)  # a name is looked up
        try:
            bound, own_port = listener.host, listener.port
            host = bound
            if bound in ("0.0.0.0", "::"):  # noqa: S104 - compared, not bound
                host = reached_at or await asyncio.to_thread(own_address, self._settings)
            self.announce(address=join_address(host, own_port))
            tags = {"address": self.greeting.address, "life": self.greeting.life}
            bind = join_address(bound if port else host, port and port + 1)
            gossip_port = await self._gossip.start(self.id, bind, host, self._key.secret, tags)
        except BaseException:
            listener.close()
            raise
        self.announce(gossip_port=gossip_port)
        self._listener = listener
        return host

    async def close(self, *, leave: bool = True) -> None:
        """Close all ports; without ``leave`` the others see a crash."""
        await self._tasks.close()
        self._listener.close()
        await self.paths.close()
        await self._gossip.close(leave=leave)
        await asyncio.sleep(CLOSING_S)

    # -- public interface

    def members(self, role: Role | None = None) -> list[Member]:
        """Return the other members that are authenticated and seem alive, sorted by name."""
        members = self.roster.reachable(time.monotonic())
        return sorted((m for m in members if role in (None, m.role)), key=lambda m: m.name)

    def leader(self) -> Member | None:
        return self.roster.leader(time.monotonic())

    def subscribe(self, changed: Callable[[], None]) -> Callable[[], None]:
        """Call back when a member joins, leaves or changes; return an unsubscribe function."""
        self._subscribers.append(changed)
        return partial(self._subscribers.remove, changed)

    def announce(self, **fields: Any) -> None:
        """Update fields of the local `Greeting`, and notify the neighbors."""
        self.greeting = msgspec.structs.replace(self.greeting, **fields)
        self.scout.scan_now()

    def join_cluster(self, cluster: str) -> None:
        """Join a cluster, and from now on communicate only with its members."""
        if cluster != self.greeting.cluster:
            self.announce(cluster=cluster)
            for member in self.roster.members.values():
                if member.greeting.cluster not in ("", cluster):
                    member.problem = f"{member.name} belongs to another cluster"
            self.scout.retry()

    def handle(
        self, topic: str, answer: Answer, *, roles: Collection[Role] = ("worker", "server")
    ) -> None:
        """Answer requests about a topic that come from members of some roles."""
        self._topics[topic] = answer, roles

    async def request(
        self, member: str | Member, topic: str, body: Any = None, *, timeout_s: float = 10.0
    ) -> Any:
        """Send a request to a member, given as an object or by name, and return the response.

        Raises:
            PeerError: It is not reached, does not answer in time, or answers with an error.
        """
        name = member if isinstance(member, str) else member.name
        if isinstance(member, str):
            namesakes = [other for other in self.members() if other.name == name]
            if not namesakes:
                raise PeerError(f"{name} is not a reachable member of the mesh")
            member = max(namesakes, key=lambda other: other.heard_s)
        try:
            async with asyncio.timeout(timeout_s):
                return await (await self.paths.any(member.id)).request(topic, body)
        except TimeoutError:
            self.paths.drop(member.id)
            raise PeerError(f"{name} did not respond to {topic} within {timeout_s:g} s") from None
        except PeerError as error:
            raise PeerError(f"the request to {name} for {topic} failed: {error}") from None

    def detour(self, public_key: bytes) -> RelayDetour:
        """Return a relay to the wires of the worker with a public key."""
        return RelayDetour(self.paths, id_of(public_key), self._tasks)

    # -- greetings -----------------------------------------------------------------------------

    async def probe(self, member: Member, caller: PeerClient) -> float:
        """Exchange greetings over an open connection; return the round-trip time.

        Raises:
            PeerError: It broke.
        """
        began_s = time.monotonic()
        answer = await caller.request("greet", self.greeting)
        round_trip_s = time.monotonic() - began_s
        await self._handle_greeting(
            Peer("", member.role, member.name, member.serial), member.id, answer
        )
        return round_trip_s

    async def _greet(self, stream: MeshStream, caller: PeerClient) -> Member:
        peer, public_key = self.identity.watch(stream.writer)
        answer = await caller.request("greet", self.greeting)
        return await self._handle_greeting(peer, id_of(public_key), answer)

    async def _handle_greeting(self, peer: Peer, id: str, body: Any) -> Member:
        if id == self.id:
            raise PeerError(
                "it uses the same identity as this process, but each process needs its own"
            )
        try:
            greeting = msgspec.convert(body, Greeting)
        except msgspec.ValidationError:
            greeting = Greeting()
        if greeting.mesh != self.greeting.mesh:
            raise PeerError(
                f"{peer.name} is in the mesh {greeting.mesh!r}, but {self.name} is in "
                f"{self.greeting.mesh!r}. Use the same VGD_MESH_NAME on both"
            )
        if not self.greeting.cluster:
            self.join_cluster(greeting.cluster)
        if greeting.cluster != self.greeting.cluster and greeting.protocol == PROTOCOL:
            raise _OtherClusterError(
                f"{peer.name} belongs to another cluster, or no server has confirmed yet that it "
                f"and {self.name} are in the same one"
            )
        member = Member(id, peer.name, peer.role, peer.serial, greeting, time.monotonic())
        member.problem = _version_problem(member, self.greeting)
        before = self.roster.members.get(id)
        if member.problem and (before is None or before.problem != member.problem):
            logger.warning("%s", member.problem)
        is_news = not member.problem and self._shown.get(id) != greeting
        member = self.roster.record_greeting(member)
        if not member.problem and greeting.key is not None:
            await self._take_key(greeting.key)
        if is_news:
            self.scout.scan_now(probe=False)
        return member

    def _hear(self, rumor: Rumor) -> None:
        self.roster.hear(rumor, time.monotonic())
        self.scout.scan_now(probe=False)

    def review(self) -> None:
        """Apply new revocations, and notify subscribers if the members have changed."""
        if (revocations := number_of(self.identity.revoked)) != self._revocations:
            self._revocations = revocations
            self._bar_revoked()
        shown = {member.id: member.greeting for member in self.members()}
        if shown != self._shown:
            self._shown = shown
            for changed in tuple(self._subscribers):
                changed()

    def _bar_revoked(self) -> None:
        """Close all connections, so that every member must present its certificate again."""
        self._tasks.spawn(self._listener.cut())
        for member in self.roster.members.values():
            self.paths.drop(member.id)
            if self.identity.revoked.get_revoked_certificate_by_serial_number(member.serial):
                member.problem = f"the certificate of the {member.role} {member.name} was revoked"
        if self.identity.role == "server":
            self._tasks.spawn(self._take_key(_new_key(self._key.generation + 1)))

    @property
    def _key(self) -> GossipKey:
        assert self.greeting.key is not None, "a member has a key from its start"
        return self.greeting.key

    async def _take_key(self, key: GossipKey) -> None:
        async with self._rekeying:
            if key.beats(self._key) and len(key.secret) == len(self._key.secret):
                await self._gossip.use_key(key.secret)
                self.announce(key=key)
                self._tasks.spawn(self._forget_keys_before(key))

    async def _forget_keys_before(self, key: GossipKey) -> None:
        await asyncio.sleep(OLD_KEY_S)
        async with self._rekeying:
            if key == self._key:
                await self._gossip.forget_keys()

    # -- answering -----------------------------------------------------------------------------

    async def _serve(self, stream: MeshStream) -> None:
        if stream.writer.is_closing():
            return
        peer, public_key = self.identity.watch(stream.writer)
        id = id_of(public_key)
        try:
            async with asyncio.timeout(2 * DIAL_LIMIT_S):
                number, topic, body = await stream.read() or (0, "", None)
            if topic == "relay":
                await self.paths.relay(stream, body)
            elif topic == "greet":
                stream.write((number, "", await self._answer(peer, id, topic, body)))
                await answer_requests(stream, partial(self._answer, peer, id))
        except TimeoutError:
            logger.debug("The %s sent nothing", peer)
        except PeerError as error:
            stream.write((number, str(error), None))

    async def _answer(self, peer: Peer, id: str, topic: str, body: Any) -> Any:
        if topic == "greet":
            with contextlib.suppress(_OtherClusterError):  # it may take ours, and greet again
                if not (await self._handle_greeting(peer, id, body)).problem:
                    return self.greeting
            return msgspec.structs.replace(self.greeting, key=None)
        if (sender := self.roster.members.get(id)) is None:
            raise PeerError(f"the {peer} is not a member of this cluster")
        answer, roles = self._topics.get(topic, (None, ()))
        if sender.problem:
            raise PeerError(sender.problem)
        if answer is None:
            raise PeerError("it does not support that topic. Use the same version on both machines")
        if sender.role not in roles:
            raise PeerError(f"the {peer} does not have the required role {' or '.join(roles)}")
        return await answer(sender, body)

    async def _list_members(self, sender: Member, body: Any) -> dict[str, str]:
        """Return each member's address by ID, for a peer that has no gossip library."""
        return {member.id: member.greeting.address for member in self.members()}

    async def _reach(self, sender: Member, id: str) -> float:
        """Return the latency to a member, for a peer that is looking for a relay."""
        if self.paths.attached is not None and self.paths.attached.has_device(id):
            return 0.0
        caller = await self.paths.offer(id)
        member = self.roster.members[id]
        try:
            async with asyncio.timeout(DIAL_LIMIT_S):
                round_trip_s = await self.probe(member, caller)
        except TimeoutError:
            raise PeerError(f"{member.name} is not responding") from None
        return member.latency_s or round_trip_s


def _new_key(generation: int) -> GossipKey:
    return GossipKey(generation, time.time(), secrets.token_bytes(32))


def _version_problem(member: Member, own: Greeting) -> str:
    other = member.greeting
    if other.protocol == own.protocol:
        return ""
    age, which = ("older", "it") if other.protocol < own.protocol else ("newer", "this machine")
    return (
        f"the {member.role} {member.name} runs VisualGridDev "
        f"{other.version[:40] or 'of an unknown version'}, which is too much {age} than "
        f"{own.version}. Upgrade {which}."
    )
