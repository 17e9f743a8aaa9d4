"""Builds a mesh snapshot from the reports of the controller, gossip and workers. No I/O."""

from collections.abc import Iterable, Mapping
from typing import Any, Literal

import msgspec
from msgspec.structs import replace

from vgd_kernel.features.mesh.history import RETENTION_S
from vgd_kernel.features.mesh.snapshot import Connection, Machine, MeshSnapshot

LEFT_S = 300.0
"""How long a machine that left gracefully stays in the snapshots."""

MAX_PEERS = 20
"""The limit of libp2p peers shown per worker; a member of a public DHT has hundreds."""

KINDS = ("probe", "control", "libp2p", "wire")
STATES = ("up", "relayed", "down")
"""Among several links between two machines, the latest in `KINDS` and then `STATES` wins."""


class Neighbor(msgspec.Struct):
    """One member's measurements of another; see `Discovery.measurements`."""

    name: str
    role: str
    latency_s: float | None
    loss: float | None
    via: str


class WireEnd(msgspec.Struct):
    """The wires from a worker to the worker with ``key``; see `wires.link.PeerLink`."""

    key: str
    delivered: int
    is_up: bool
    via: str


class Report(msgspec.Struct):
    """A machine's report of its connections; see `WorkerMesh.report`."""

    neighbours: list[Neighbor] = []
    wires: list[WireEnd] = []
    libp2p: list[dict[str, Any]] = []


class SnapshotBuilder:
    def __init__(self, before: MeshSnapshot, time: float) -> None:
        self._before = {machine.id: machine for machine in before.machines}
        self._time = time
        self._machines: dict[str, Machine] = {}
        self._links: dict[frozenset[str], Connection] = {}

    def add(self, machine: Machine) -> None:
        """Add a machine, unless a better source has added it."""
        was = self._before.get(machine.id)
        since = was.since if was is not None and was.state == machine.state else self._time
        self._machines.setdefault(machine.id, replace(machine, since=since))

    def add_unlinked(self, member: Machine) -> None:
        """Add a machine that is known only through gossip, with its previous details."""
        was = self._before.get(member.id)
        is_reachable = member.gossip in ("alive", "suspect")
        if member.state == "refused" or (member.role == "server" and is_reachable):
            self.add(member)
        elif is_reachable and was is not None:  # otherwise it has only just joined
            reason = "other members can reach it, but the server has no link to it"
            self.add(_unreachable(replace(was, gossip=member.gossip), reason))
        elif was is not None:
            self._before[was.id] = replace(was, gossip=member.gossip)

    def add_missing(self) -> None:
        """Temporarily retain previous workers that no source reported."""
        for was in self._before.values():
            if was.role != "worker" or was.is_own or was.state == "refused":
                continue
            machine = _unreachable(
                was, "no member can reach it" if was.gossip else "its link was lost"
            )
            if was.gossip == "left":
                machine = replace(machine, state="left", reason="it has stopped", parts=())
            age_s = self._time - was.since if was.state == machine.state else 0.0
            if age_s < (LEFT_S if machine.state == "left" else RETENTION_S):
                self.add(machine)

    def link(self, link: Connection) -> None:
        """Add a link, merging it with any other between the same machines."""
        pair = frozenset((link.source, link.target))
        other = self._links.get(pair)
        if other is not None:
            minor, link = sorted((link, other), key=_rank)
            probed = next((each for each in (link, minor) if each.loss is not None), None)
            link = replace(
                link,
                latency_s=probed.latency_s if probed else link.latency_s or minor.latency_s,
                loss=max((e.loss for e in (link, minor) if e.loss is not None), default=None),
                rate=None if link.rate is None else link.rate + (minor.rate or 0.0),
            )
        self._links[pair] = link

    def add_report(
        self, id: str, report: Report, ids: Mapping[str, str], rates: Mapping[str, float]
    ) -> None:
        """Add the links that a machine reports.

        Args:
            ids: Machine IDs by wire key (workers) or by certificate name (servers).
            rates: The message rates of its wires, by key.
        """
        for other in report.neighbours:
            state = _path(other.via, is_up=other.latency_s is not None)
            target = f"{other.role}/{other.name}"
            target = ids.get(target, target)
            self.link(
                Connection(id, target, "probe", state, other.via, other.latency_s, other.loss)
            )
        for wire in report.wires:
            state = _path(wire.via, is_up=wire.is_up)
            rate = rates.get(wire.key, 0.0)
            self.link(Connection(id, ids.get(wire.key, ""), "wire", state, wire.via, rate=rate))

    def add_peers(self, reports: Mapping[str, Report]) -> None:
        """Add the workers' libp2p peers; a peer on a worker is shown as that worker."""
        homes = {node["id"]: id for id, report in reports.items() for node in report.libp2p}
        for id, report in reports.items():
            connections = [each for node in report.libp2p for each in node["connections"]]
            for connection in connections[:MAX_PEERS]:
                name, latency_ms = str(connection["peer"]), connection.get("latency_ms")
                target = homes.get(name, f"peer/{name}")
                if name not in homes:
                    labels = {"transport": str(connection.get("transport", ""))}
                    address, agent = (str(connection.get(k) or "") for k in ("address", "agent"))
                    self.add(
                        Machine(target, name, "peer", address=address, version=agent, labels=labels)
                    )
                latency_s = None if latency_ms is None else latency_ms / 1000
                self.link(Connection(id, target, "libp2p", latency_s=latency_s))

    def finish(self, problems: Iterable[str], *, has_gossip: bool) -> MeshSnapshot:
        roles = ("server", "worker", "peer")
        machines = sorted(self._machines.values(), key=lambda m: (roles.index(m.role), m.name))
        links = (
            link
            for pair, link in self._links.items()
            if len(pair) == 2 and pair <= self._machines.keys()
        )
        return MeshSnapshot(self._time, tuple(machines), tuple(links), tuple(problems), has_gossip)


def _rank(link: Connection) -> tuple[int, int]:
    return KINDS.index(link.kind), STATES.index(link.state)


def _path(via: str, *, is_up: bool) -> Literal["up", "relayed", "down"]:
    if not is_up:
        return "down"
    return "relayed" if via else "up"


def _unreachable(machine: Machine, reason: str) -> Machine:
    parts = tuple(replace(part, state="unknown", rate=0.0) for part in machine.parts)
    return replace(
        machine,
        state="apart",
        reason=reason,
        leads=False,
        load=None,
        memory_bytes=None,
        parts=parts,
    )
