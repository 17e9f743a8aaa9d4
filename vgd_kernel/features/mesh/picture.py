"""The picture of the mesh at one moment, and what has changed between two. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal

import msgspec

MachineState = Literal["alive", "suspect", "apart", "left", "refused"]
Level = Literal["info", "warning"]


class PlacedPart(msgspec.Struct, frozen=True):
    """A copy of a part of a deployment.

    Attributes:
        deployment: Its name.
        copy: Id of the copy.
        state: As the controller knows it.
        rate: Messages that it handles per second.
    """

    deployment: str
    copy: str
    state: str
    rate: float = 0.0


class Machine(msgspec.Struct, frozen=True):
    """A server, a worker, or a peer of another network.

    Attributes:
        id: ``ROLE/NAME``.
        name: As people know it.
        role: ``peer`` is a libp2p peer.
        state: ``apart``: the leading server does not reach it, and it may well run on.
        reason: Why it is not simply alive.
        since: Wall-clock time since which it is in that state.
        leads: It is the server that decides.
        gossip: What the other members say of it, a hint; empty when it is no member.
        address: Where it listens.
        version: Of VGD; of a peer, its program.
        labels: What deployments can ask for.
        load: Busy cores of its process.
        memory_bytes: Of its process.
        is_own: A worker that the server has started for itself.
        parts: What runs there; on a machine that is apart, what ran when it was heard last.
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
    """What is between two machines, both ways together.

    Attributes:
        source: Id of a machine; on wires, one that sends.
        target: Id of the other.
        kind: ``control`` of a server, ``wire`` with messages of flows, ``probe`` between neighbours
            of the mesh, ``libp2p``.
        state: ``relayed``: it leads through a third machine.
        via: Name of that one.
        latency_s: Time of a round trip.
        loss: Share of the last probes without an answer.
        rate: Messages of flows per second.
    """

    source: str
    target: str
    kind: Literal["control", "wire", "probe", "libp2p"]
    state: Literal["up", "relayed", "down"] = "up"
    via: str = ""
    latency_s: float | None = None
    loss: float | None = None
    rate: float | None = None


class Picture(msgspec.Struct, frozen=True):
    """All machines and links.

    Attributes:
        time: Wall-clock time when it was taken.
        machines: Servers, then workers, then peers; each by name.
        links: At most one between two machines.
        problems: What else is wrong, in sentences.
        has_gossip: Whether the server is a member of a mesh; on one machine it is not.
    """

    time: float
    machines: tuple[Machine, ...] = ()
    links: tuple[Connection, ...] = ()
    problems: tuple[str, ...] = ()
    has_gossip: bool = False


def changes(before: Picture, after: Picture) -> Iterator[tuple[Level, str]]:
    """Tell what people would call a change; figures that move are none, nor peers that pass by."""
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
