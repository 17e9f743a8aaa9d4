"""The mesh's membership list, as one member sees it. No I/O; callers pass in the time.

It combines two sources. A *greeting* arrives over mutual TLS and proves a name; only that creates a
member. A *rumor* arrives by gossip and proves nothing: it suggests an address to contact, or
reports that a member is silent. A member that responds after being reported dead is alive.
"""

import bisect
import hashlib
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from statistics import median

import msgspec

from vgd_kernel.features.deployments.mesh.gossip import Rumor, State
from vgd_kernel.services.security.names import Role

RING_NEIGHBORS = 3
"""The number of successors in ID order that a member probes. Up to 7 members are fully connected,
and the work per member does not grow with the mesh."""

MAX_PROBES = 20
"""The number of probes from which latency and loss are computed: the last 20 s."""

HEARD_S = 5.0
"""A response proves for this long that a member is alive, if gossip does not."""

FORGET_S = 24 * 3600.0
"""A member that has been gone for this long is forgotten."""


class GossipKey(msgspec.Struct, frozen=True):
    """The gossip encryption key. Each member creates one, and adopts any that outranks it.

    Attributes:
        generation: Incremented by a server when a certificate is revoked; the higher one wins.
        made_s: Wall-clock time; within a generation the older key wins, so new members adapt.
        secret: 32 bytes.
    """

    generation: int
    made_s: float
    secret: bytes

    def beats(self, other: GossipKey) -> bool:
        """Return whether this key outranks another."""
        return (other.generation, self.made_s, self.secret) < (
            self.generation,
            other.made_s,
            other.secret,
        )

    def __repr__(self) -> str:
        """Leave the secret out."""
        return f"GossipKey(generation={self.generation})"


class Greeting(msgspec.Struct, frozen=True):
    """A member's description of itself, exchanged with every probe.

    Attributes:
        protocol: See `cluster.handshake.PROTOCOL`; members with another version are not contacted.
        version: The VisualGridDev version.
        mesh: The name of its mesh; other meshes are ignored.
        life: Changes when the process restarts.
        address: The ``host:port`` where it listens.
        wires_port: The port where it receives flow messages; 0 on a server.
        leads_since: The wall-clock time when a server became the leader; otherwise 0.
        scheduler: The address of the leader's Dask scheduler.
        cluster: The ID of its cluster; other clusters are ignored. If empty, it joins any.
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
    """Another process that has presented its certificate.

    Attributes:
        id: See `id_of`.
        name: The name in its certificate.
        role: The role in its certificate.
        heard_s: The monotonic time of that greeting.
        problem: The reason why it is not contacted, if any.
        via: The name of the relay last used to reach it; empty for a direct connection.
        probes: Round-trip times in seconds, oldest first; None for an unanswered probe.
    """

    id: str
    name: str
    role: Role
    serial: int
    greeting: Greeting
    heard_s: float
    problem: str = ""
    via: str = ""
    probes: deque[float | None] = field(default_factory=lambda: deque(maxlen=MAX_PROBES))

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
    """Return the member ID for a CURVE public key, given in Z85 as in certificates and wires."""
    return hashlib.sha256(public_key).hexdigest()[:24]


class Roster:
    """The members and rumors of the mesh, by ID.

    Attributes:
        members: All members that have sent a greeting, including those that are gone.
        rumors: The latest rumor about each ID.
    """

    def __init__(self, own_id: str) -> None:
        self.members: dict[str, Member] = {}
        self.rumors: dict[str, Rumor] = {}
        self._own_id = own_id
        self._rumor_times_s: dict[str, float] = {}

    def hear(self, rumor: Rumor, now_s: float) -> None:
        self.rumors[rumor.id] = rumor
        self._rumor_times_s[rumor.id] = now_s

    def record_greeting(self, member: Member) -> Member:
        """Record a greeting; return the member's entry, whose probes last until it restarts."""
        before = self.members.get(member.id)
        if before is None or before.greeting.life != member.greeting.life:
            self.members[member.id] = member
            return member
        before.greeting, before.heard_s = member.greeting, member.heard_s
        before.serial, before.problem = member.serial, member.problem
        return before

    def state(self, member: Member, now_s: float) -> State:
        """Return a member's apparent state."""
        rumor = self.rumors.get(member.id)
        if rumor is not None and rumor.seems_alive:
            if rumor.life == member.greeting.life:
                return rumor.state
            rumor = None  # about another process than the one that has shown the certificate
        is_newer = rumor is None or self._rumor_times_s[member.id] < member.heard_s
        if is_newer and now_s - member.heard_s < HEARD_S:
            return "alive"
        return "dead" if rumor is None else rumor.state

    def reachable(self, now_s: float) -> list[Member]:
        """Return the members that seem alive and have no problem, sorted by ID."""
        return [
            member
            for _, member in sorted(self.members.items())
            if not member.problem and self.state(member, now_s) in ("alive", "suspect")
        ]

    def unproven(self) -> list[Rumor]:
        """Return the rumors of live members that no greeting has confirmed."""
        return [
            rumor
            for id, rumor in self.rumors.items()
            if rumor.seems_alive
            and (id not in self.members or self.members[id].greeting.life != rumor.life)
        ]

    def neighbors(self, now_s: float, partners: Iterable[str] = ()) -> list[Member]:
        """Return the members to probe: the successors on the ring, servers and ``partners``."""
        members, partners = self.reachable(now_s), set(partners)
        start = bisect.bisect(members, self._own_id, key=lambda member: member.id)
        ring = (members[start:] + members[:start])[:RING_NEIGHBORS]
        partners.update(member.id for member in ring)
        return [member for member in members if member.id in partners or member.role == "server"]

    def leader(self, now_s: float) -> Member | None:
        """Return the leading server; if two claim to lead, the more recent one."""
        servers = [
            m for m in self.reachable(now_s) if m.role == "server" and m.greeting.leads_since
        ]
        return max(servers, key=lambda member: member.greeting.leads_since, default=None)

    def forget_old(self, now_s: float) -> None:
        """Remove the members and rumors that have been gone for `FORGET_S`."""
        for id in self.members.keys() | self.rumors.keys():
            member, rumor = self.members.get(id), self.rumors.get(id)
            last_s = max(member.heard_s if member else 0.0, self._rumor_times_s.get(id, 0.0))
            if now_s - last_s > FORGET_S and not (rumor and rumor.seems_alive):
                for table in (self.members, self.rumors, self._rumor_times_s):
                    table.pop(id, None)
