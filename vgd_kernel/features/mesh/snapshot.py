"""The data model of a mesh snapshot, and the changes between two snapshots. No I/O."""

from collections.abc import Iterator
from typing import Literal

import msgspec

MachineState = Literal["alive", "suspect", "apart", "left", "refused"]
Level = Literal["info", "warning"]


class PlacedPart(msgspec.Struct, frozen=True):
    """A replica of a deployment's part; ``copy`` is its ID and ``rate`` is messages per second."""

    deployment: str
    copy: str
    state: str
    rate: float = 0.0


class Machine(msgspec.Struct, frozen=True):
    """A server, a worker or a libp2p peer.

    Attributes:
        id: ``ROLE/NAME``.
        state: ``apart`` means that the leader cannot reach it, although it may still be running.
        reason: Explains any state other than ``alive``.
        since: The wall-clock time at which it entered that state.
        leads: Whether it is the leading server.
        gossip: Its state according to other members, as a hint; empty if it is not a member.
        version: Its VGD version, or a peer's agent string.
        load: The busy cores of its process.
        is_own: Whether it is one of the server's embedded workers.
        parts: Its replicas; for an unreachable machine, the last known ones.
    """

    id: str
    name: str
    role: Literal["server", "worker", "peer"]
    state: MachineState = "alive"
    reason: str = ""
    since: float = 0.0
    leads: bool = False
    gossip: str = ""
    address: str = ""
    version: str = ""
    labels: dict[str, str] = {}
    load: float | None = None
    memory_bytes: int | None = None
    is_own: bool = False
    parts: tuple[PlacedPart, ...] = ()


class Connection(msgspec.Struct, frozen=True):
    """The link between two machines, in both directions.

    Attributes:
        source: A machine ID; for wires, a sender.
        kind: ``control`` (to a server), ``wire`` (flow messages), ``probe`` (between mesh
            neighbors) or ``libp2p``.
        via: The name of the relaying machine, if ``state`` is ``relayed``.
        latency_s: The round-trip time.
        loss: The fraction of recent probes that got no response.
        rate: Flow messages per second.
    """

    source: str
    target: str
    kind: Literal["control", "wire", "probe", "libp2p"]
    state: Literal["up", "relayed", "down"] = "up"
    via: str = ""
    latency_s: float | None = None
    loss: float | None = None
    rate: float | None = None


class MeshSnapshot(msgspec.Struct, frozen=True):
    """A snapshot of all machines and links.

    Attributes:
        time: The wall-clock time of the snapshot.
        machines: Servers, then workers, then peers, each sorted by name.
        links: At most one for each pair of machines.
        problems: Descriptions of any other problems.
        has_gossip: Whether the server is a mesh member; false on a single machine.
    """

    time: float
    machines: tuple[Machine, ...] = ()
    links: tuple[Connection, ...] = ()
    problems: tuple[str, ...] = ()
    has_gossip: bool = False


def changes(before: MeshSnapshot, after: MeshSnapshot) -> Iterator[tuple[Level, str]]:
    """Yield the notable changes, ignoring metrics and transient libp2p peers."""
    earlier = {machine.id: machine for machine in before.machines}
    for machine in after.machines:
        if machine.role != "peer":
            yield from _machine_changes(earlier.pop(machine.id, None), machine)
    for machine in earlier.values():
        if machine.role != "peer" and machine.state == "alive":
            yield "info", f"{machine.name} stopped"
    names = {machine.id: machine.name for machine in after.machines if machine.state == "alive"}
    paths = {frozenset((link.source, link.target)): link for link in before.links}
    for link in after.links:
        was = paths.get(frozenset((link.source, link.target)))
        is_same = (link.state, link.via) == ((was.state, was.via) if was else ("up", ""))
        if is_same or link.source not in names or link.target not in names:
            continue
        pair = f"{names[link.source]} and {names[link.target]}"
        if link.state == "up":
            yield "info", f"{pair} are connected directly"
        elif link.state == "relayed":
            yield "warning", f"{pair} are connected through {link.via}"
        else:
            yield "warning", f"{pair} cannot reach each other"


def _machine_changes(was: Machine | None, machine: Machine) -> Iterator[tuple[Level, str]]:
    name = machine.name
    if was is None or was.state != machine.state:
        if machine.state == "alive":
            yield "info", f"{name} joined" if was is None else f"{name} is back"
        elif machine.state == "left":
            yield "info", f"{name} left"
        else:
            yield "warning", f"{name} is {machine.state}: {machine.reason}"
    if machine.leads and not (was and was.leads):
        yield "info", f"{name} is the leader"
    ran = {part.copy for part in was.parts} if was else set()
    runs = {part.copy for part in machine.parts}
    for copy in sorted(runs - ran):
        yield "info", f"{copy} started on {name}"
    for copy in sorted(ran - runs):
        yield "info", f"{copy} no longer runs on {name}"
