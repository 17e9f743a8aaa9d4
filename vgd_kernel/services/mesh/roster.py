"""Who is in the mesh, as one member sees it. Pure: times are handed in.

Two sources meet here. A *greeting* comes over mutual TLS, so it proves a name; only that makes a
member. A *rumour* comes by gossip and proves nothing: it makes us ask at an address, and it tells
when a member has fallen silent. A member that answers after it was said to be dead is alive.
"""

from __future__ import annotations

import bisect
import hashlib
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from statistics import median

import msgspec

from vgd_kernel.services.mesh.gossip import Rumour, State
from vgd_kernel.services.security.names import Role

RING_NEIGHBOURS = 3
"""Members after us in the order of ids that we keep measuring: up to 7 members are all connected,
and the work of each does not grow with their number."""

PROBES_KEPT = 20
"""Probes of which latency and loss are told: the last 20 s."""

HEARD_S = 5.0
"""An answer counts as a sign of life for so long, where the gossip knows of none."""

FORGET_S = 24 * 3600.0
"""A member that is gone for so long is not looked for any more."""


class GossipKey(msgspec.Struct, frozen=True):
    """The key of the gossip. Each member makes one; whoever meets a better one takes it.

    Attributes:
        generation: A server raises it when a certificate is revoked; the higher one is better.
        made_s: Wall-clock time; within a generation the older one is better, so a newcomer adapts.
        secret: 32 bytes.
    """

    generation: int
    made_s: float
    secret: bytes

    def beats(self, other: GossipKey) -> bool:
        """Tell whether it is better than another."""
        return (other.generation, self.made_s, self.secret) < (
            self.generation,
            other.made_s,
            other.secret,
        )

    def __repr__(self) -> str:
        """Leave the secret out."""
        return f"GossipKey(generation={self.generation})"


class Greeting(msgspec.Struct, frozen=True):
    """What members tell each other of themselves, with every probe.

    Attributes:
        protocol: See `cluster.card.PROTOCOL`; members of another one are not spoken to.
        version: Of VGD.
        mesh: Name of its mesh; those of another name are left alone.
        life: Changes when the process starts anew.
        address: Where it listens, ``host:port``.
        gossip_port: Of its gossip.
        wires_port: Where it takes messages of flows; 0 on a server.
        key: That its gossip uses.
        leads_since: Wall-clock time since which a server leads; 0 when it does not.
        scheduler: Address of a leading server's Dask scheduler.
        cluster: Id of its cluster; those of another are left alone. Empty: it takes any.
    """

    protocol: int = 0
    version: str = ""
    mesh: str = ""
    life: str = ""
    address: str = ""
    gossip_port: int = 0
    wires_port: int = 0
    key: GossipKey | None = None
    leads_since: float = 0.0
    scheduler: str = ""
    cluster: str = ""


@dataclass(slots=True)
class Member:
    """Another process that has shown its certificate.

    Attributes:
        id: See `id_of`.
        name: In its certificate.
        role: In its certificate.
        serial: Number of its certificate.
        greeting: What it said last.
        heard_s: Monotonic time of that.
        problem: Why it is not spoken to; empty when it is.
        via: Name of the member through which it was reached last; empty when directly.
        probes: Round trips in seconds, None for one without an answer; the newest is last.
    """

    id: str
    name: str
    role: Role
    serial: int
    greeting: Greeting
    heard_s: float
    problem: str = ""
    via: str = ""
    probes: deque[float | None] = field(default_factory=lambda: deque(maxlen=PROBES_KEPT))

    @property
    def latency_s(self) -> float | None:
        """Median of the last five round trips; None before the first."""
        answered = [seconds for seconds in self.probes if seconds is not None][-5:]
        return median(answered) if answered else None

    @property
    def loss(self) -> float | None:
        """Share of the last probes that got no answer in time; None before the first."""
        return self.probes.count(None) / len(self.probes) if self.probes else None


def id_of(public_key: bytes) -> str:
    """Return the id of who has a CURVE key, as a certificate and a wire name it (Z85)."""
    return hashlib.sha256(public_key).hexdigest()[:24]


class Roster:
    """Members and rumours, by id.

    Attributes:
        members: All that have greeted, also those that are gone.
        rumours: The last that was said about each id.
    """

    def __init__(self, own_id: str) -> None:
        """Begin alone."""
        self.members: dict[str, Member] = {}
        self.rumours: dict[str, Rumour] = {}
        self._own_id = own_id
        self._rumoured_s: dict[str, float] = {}

    def hear(self, rumour: Rumour, now_s: float) -> None:
        """Take a rumour."""
        self.rumours[rumour.id] = rumour
        self._rumoured_s[rumour.id] = now_s

    def greeted(self, member: Member) -> Member:
        """Take a member that has greeted; return its entry, which keeps the probes of its life."""
        before = self.members.get(member.id)
        if before is None or before.greeting.life != member.greeting.life:
            self.members[member.id] = member
            return member
        before.greeting, before.heard_s = member.greeting, member.heard_s
        before.serial, before.problem = member.serial, member.problem
        return before

    def state(self, member: Member, now_s: float) -> State:
        """Return how a member seems to be."""
        rumour = self.rumours.get(member.id)
        if rumour is not None and rumour.seems_alive:
            if rumour.life == member.greeting.life:
                return rumour.state
            rumour = None  # about another process than the one that has shown the certificate
        is_newer = rumour is None or self._rumoured_s[member.id] < member.heard_s
        if is_newer and now_s - member.heard_s < HEARD_S:
            return "alive"
        return "dead" if rumour is None else rumour.state

    def reachable(self, now_s: float) -> list[Member]:
        """Return the members that seem alive and are spoken to, in the order of their ids."""
        return [
            member
            for _, member in sorted(self.members.items())
            if not member.problem and self.state(member, now_s) in ("alive", "suspect")
        ]

    def unproven(self) -> list[Rumour]:
        """Return the rumours of life that no greeting has confirmed."""
        return [
            rumour
            for id, rumour in self.rumours.items()
            if rumour.seems_alive
            and (id not in self.members or self.members[id].greeting.life != rumour.life)
        ]

    def neighbours(self, now_s: float, partners: Iterable[str] = ()) -> list[Member]:
        """Return whom we keep probing: the next on the ring, servers, and some ids besides."""
        members, partners = self.reachable(now_s), set(partners)
        start = bisect.bisect(members, self._own_id, key=lambda member: member.id)
        ring = (members[start:] + members[:start])[:RING_NEIGHBOURS]
        partners.update(member.id for member in ring)
        return [member for member in members if member.id in partners or member.role == "server"]

    def leader(self, now_s: float) -> Member | None:
        """Return the server that leads; of two that say so, the one that began last."""
        servers = [
            m for m in self.reachable(now_s) if m.role == "server" and m.greeting.leads_since
        ]
        return max(servers, key=lambda member: member.greeting.leads_since, default=None)

    def forget_old(self, now_s: float) -> None:
        """Drop what has been gone for `FORGET_S`."""
        for id in self.members.keys() | self.rumours.keys():
            member, rumour = self.members.get(id), self.rumours.get(id)
            last_s = max(member.heard_s if member else 0.0, self._rumoured_s.get(id, 0.0))
            if now_s - last_s > FORGET_S and not (rumour and rumour.seems_alive):
                for table in (self.members, self.rumours, self._rumoured_s):
                    table.pop(id, None)
