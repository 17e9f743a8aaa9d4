"""What the placement machine knows of a deployment: its copies, and what they sum up to.

A deployment runs as copies: one per partition of its flow, or several where a partition has
replicas. The id of a copy is the name of the deployment, with the number of the replica and the
name of the partition where there is more than one: ``plant``, ``plant#1``, ``plant/vision``,
``plant#1/vision``. Names of deployments hold neither ``#`` nor ``/``.

A part with ``each`` has an *instance* for every device of its group instead. A device keeps its
replica number, from `FIRST_DEVICE` on, for the life of the deployment.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.features.deployments.planner import Ask
from vgd_kernel.features.deployments.shifting import is_canary_partition
from vgd_kernel.model.faults import Fault
from vgd_kernel.model.homes import MAIN
from vgd_kernel.model.placement import MOST_REPLICAS, Placement
from vgd_kernel.services.cluster.card import WorkerCard

FIRST_DEVICE = MOST_REPLICAS + 1

Phase = Literal[
    "stopped", "settling", "waiting", "missing", "starting", "running", "updating", "failed"
]

_WORST_FIRST: tuple[Phase, ...] = (
    "failed", "missing", "waiting", "settling", "starting", "updating", "running", "stopped"
)  # fmt: skip
"""The phase of a deployment is the first of these that a copy of it is in."""


@dataclass(frozen=True, slots=True)
class Staging:
    """During a rollout in waves, all but the ``released`` devices run the revision ``base``."""

    base: int
    released: frozenset[str]


@dataclass(frozen=True, slots=True)
class Part:
    """A partition as the machine sees it.

    Attributes:
        name: Of the partition.
        placement: What its copies ask for; ``near`` and ``apart`` name partitions.
        modules: Python modules that its nodes need.
        revision: The one that its copies run; 0: the newest.
        is_shifted: Its flow has the nodes that give messages to a canary.
        staging: Which devices have the newest revision; None: all.
        base_labels: The group of the staging's base, which other devices must not run.
        has_environment: Its flow declares a Python environment.
    """

    name: str = MAIN
    placement: Placement = field(default_factory=Placement)
    modules: frozenset[str] = frozenset()
    revision: int = 0
    is_shifted: bool = False
    staging: Staging | None = None
    base_labels: Mapping[str, str] = field(default_factory=dict)
    has_environment: bool = False


def machine_of(card: WorkerCard) -> str:
    """Return what identifies a worker across restarts; empty for the server's own workers."""
    return "" if card.embedded else card.home or card.name


def copy_id(deployment: str, partition: str, replica: int) -> str:
    """Return the id of a copy."""
    number = f"#{replica}" if replica else ""
    return f"{deployment}{number}" + (f"/{partition}" if partition != MAIN else "")


def deployment_of(copy: str) -> str:
    """Return the deployment of a copy."""
    return re.split("[#/]", copy, maxsplit=1)[0]


def partition_of(copy: str) -> str:
    """Return the partition that a copy is of."""
    return copy.partition("/")[2] or MAIN


def is_canary(copy: str) -> bool:
    """Tell whether a copy runs a revision on trial, beside the one that has the sources."""
    return is_canary_partition(partition_of(copy))


def replica_of(copy: str) -> int:
    """Return which copy of its partition a copy is."""
    return int(copy.partition("/")[0].partition("#")[2] or 0)


@dataclass(slots=True)
class Copy:
    """One run of a partition, somewhere.

    Attributes:
        id: See `copy_id`.
        epoch: Of the last start.
        part: What it is a copy of; None when it is not wanted any more (its epoch must not be used
            again).
        replica: 0, 1, ...
        phase: See `vgd_kernel.features.deployments.control.machine`.
        reason: Why it is in this phase, empty when that is plain.
        address: Its worker while starting, running and updating, else empty.
        missed: The worker that may still run it while it is missing, and when that was lost.
        ordered: Revision that it was told to run last, 0 before the first.
        is_shifted: Whether that order had the nodes that give messages to a canary.
        runs: Revision that ran last, 0 before the first.
        refused: Revision that could not be taken in place of the one that runs, else 0.
        refusal: Why not.
        preparing: The worker and the revision whose environment it waits for while it runs.
        prepared: Those whose environment was built last.
        progress: How far the build of an environment is; empty without one.
        problems: What was left out of the run.
        faults: The nodes of the run that do not work now.
        losses: When it was charged for a lost worker, lately.
        was_lost: Whether a worker was lost under this revision, whatever the cause.
        ends_workers: Whether it has failed because it ended workers.
        last_machine: The `machine_of` its last worker.
        device: The name of its device, if it is an instance.
    """

    id: str
    epoch: int
    part: Part | None = None
    replica: int = 0
    phase: Phase = "stopped"
    reason: str = ""
    address: str = ""
    missed: tuple[str, float] = ("", 0.0)
    ordered: int = 0
    is_shifted: bool = False
    runs: int = 0
    refused: int = 0
    refusal: str = ""
    preparing: tuple[str, int] | None = None
    prepared: tuple[str, int] | None = None
    progress: str = ""
    problems: tuple[Mapping[str, Any], ...] = ()
    faults: tuple[Fault, ...] = ()
    losses: list[float] = field(default_factory=list)
    was_lost: bool = False
    ends_workers: bool = False
    last_machine: str = ""
    device: str = ""

    @property
    def seeks_place(self) -> bool:
        """Whether it starts as soon as a worker fits."""
        return self.phase in ("waiting", "settling")

    @property
    def is_placed(self) -> bool:
        """Whether a worker has it, or was told to."""
        return self.phase in ("starting", "running", "updating")

    @property
    def shortcoming(self) -> str:
        """Why it does not run the newest revision, empty when it does."""
        return self.refusal if self.refused == self.ordered else ""

    def startable(self, revision: int) -> int:
        """Return a revision; the one that ran when that cannot be taken."""
        return self.runs if self.runs and self.refused == revision else revision


@dataclass(slots=True)
class Device:
    """A worker that is or was in a group: its replica number, last card, and instances by id."""

    number: int
    card: WorkerCard
    instances: dict[str, Copy] = field(default_factory=dict)

    def wanted(self) -> list[Copy]:
        """Return the instances of the groups that it is in now."""
        return [copy for copy in self.instances.values() if copy.part is not None]


@dataclass(slots=True)
class Item:
    """What the machine knows of one deployment.

    Attributes:
        name: Its name.
        revision: Newest revision.
        first_epoch: Epochs of its copies are above this.
        copies: By id.
        is_wanted: It is to run.
        planned: The wanted copies that the planner places: all but the instances.
        group_parts: The parts that run on each device.
        devices: By name.
    """

    name: str
    revision: int
    first_epoch: int
    copies: dict[str, Copy] = field(default_factory=dict)
    is_wanted: bool = False
    planned: list[Copy] = field(default_factory=list)
    group_parts: tuple[Part, ...] = ()
    devices: dict[str, Device] = field(default_factory=dict)
    _homes: dict[str, str] = field(default_factory=dict)
    _next_number: int = FIRST_DEVICE

    def restore(self, epochs: Mapping[str, int], cards: Mapping[str, WorkerCard]) -> None:
        """Take up the stored copies, each with its last epoch and worker."""
        for id, epoch in epochs.items():
            copy = self.copies[id] = Copy(id, epoch, replica=replica_of(id))
            self._next_number = max(self._next_number, copy.replica + 1)
            if (card := cards.get(id)) is None:
                continue
            copy.last_machine = machine_of(card)
            if copy.replica >= FIRST_DEVICE:
                copy.device = self._homes[card.home] = card.name
                self.devices.setdefault(card.name, Device(copy.replica, card)).instances[id] = copy

    def add_device(self, card: WorkerCard) -> Device:
        """Return the device of a card. A worker without a fixed name is known by its home."""
        device = self.devices.get(card.name)
        if device is None and card.home:
            device = self.devices.pop(self._homes.get(card.home, ""), None)
        if device is None:
            device = Device(self._next_number, card)
            self._next_number += 1
        device.card, self.devices[card.name], self._homes[card.home] = card, device, card.name
        return device

    def match(self, device: Device) -> None:
        """Give a device the instances that its labels ask for, and no others."""
        for copy in device.instances.values():
            copy.part, copy.device = None, device.card.name
        for part in self.group_parts:
            if device.card.matches(part.placement.labels):
                id = copy_id(self.name, part.name, device.number)
                copy = self.copies.setdefault(id, Copy(id, self.first_epoch, replica=device.number))
                copy.part, copy.device, device.instances[id] = part, device.card.name, copy

    def take(self, parts: Sequence[Part]) -> list[Copy]:
        """Have the copies of these parts from now on; return those that are not wanted any more."""
        wanted = {}
        for part in parts:
            for replica in range(0 if part.placement.each else part.placement.replicas):
                id = copy_id(self.name, part.name, replica)
                copy = wanted[id] = self.copies.get(id) or Copy(id, self.first_epoch)
                if copy.part is None:  # what a worker still runs is taken to be as the store says
                    copy.is_shifted = part.is_shifted
                elif copy.part.placement.names_a_worker and not part.placement.names_a_worker:
                    copy.last_machine = ""  # it was there only because it asked to be
                copy.part, copy.replica = part, replica
        left = [copy for copy in self.planned if copy.id not in wanted]
        for copy in left:
            copy.part, copy.last_machine = None, ""
        self.copies = wanted | {id: c for id, c in self.copies.items() if id not in wanted}
        self.planned = list(wanted.values())
        self.group_parts = tuple(part for part in parts if part.placement.each)
        for device in self.devices.values():
            self.match(device)
        return left

    def wanted(self) -> Iterator[Copy]:
        """Yield the copies that belong to it now."""
        return (copy for copy in self.copies.values() if copy.part is not None)

    def revision_of(self, copy: Copy) -> int:
        """Return the revision that a copy is to run."""
        if copy.part is not None and (staging := copy.part.staging) is not None:
            had_base = self.devices[copy.device].card.matches(copy.part.base_labels)
            if had_base and copy.device not in staging.released:
                return staging.base
        return (copy.part.revision if copy.part else 0) or self.revision

    def is_outdated(self, copy: Copy) -> bool:
        """Tell whether a copy was told to run something else than it is to run."""
        is_shifted = copy.part is not None and copy.part.is_shifted
        return (copy.ordered, copy.is_shifted) != (self.revision_of(copy), is_shifted)

    def about(self, copy: Copy, text: str) -> str:
        """Return a text about a copy, which is named when there are others."""
        if copy.device:
            return f"{copy.device}: {text}"
        others = self.group_parts or any(other is not copy for other in self.wanted())
        return f"{copy.id.removeprefix(self.name).strip('/') or MAIN}: {text}" if others else text

    def worst(self) -> Copy:
        """Return the copy that the deployment is shown by; a group runs while any device does."""
        copies = list(self.planned)
        for part in self.group_parts:
            instances = [copy for copy in self.wanted() if copy.part is part]
            nobody = Copy(self.name, 0, phase="waiting" if self.is_wanted else "stopped")
            copies += [copy for copy in instances if copy.is_placed] or instances or [nobody]
        return min(copies, key=lambda copy: _WORST_FIRST.index(copy.phase))

    @property
    def phase(self) -> Phase:
        """The phase of the whole."""
        return self.worst().phase

    @property
    def reason(self) -> str:
        """Why it is in its phase, empty when that is plain; for instances see `group_status`."""
        copies = (copy for copy in (self.worst(), *self.planned) if not copy.device)
        return next((self.about(copy, copy.reason) for copy in copies if copy.reason), "")

    def asks(self) -> Iterator[Ask]:
        """Yield what its copies ask the planner for, but for those that are not to run now."""
        replicas = {c.part.name: c.part.placement.replicas for c in self.planned if c.part}
        for copy in self.planned:
            if copy.part is None or copy.phase in ("stopped", "missing", "failed"):
                continue
            placement = copy.part.placement
            near = (
                copy_id(self.name, placement.near, copy.replica % replicas[placement.near])
                if placement.near in replicas
                else ""
            )
            apart = f"{self.name}/{placement.apart}" if placement.apart else ""
            partition = f"{self.name}/{copy.part.name}"
            yield Ask(
                copy.id, partition, placement.labels, placement.resources, near, apart,
                copy.part.modules, last_machine=copy.last_machine,
            )  # fmt: skip


def copy_labels(copy: str, revision: int) -> dict[str, str]:
    """Return the labels of the counters of a copy."""
    return {"flow": deployment_of(copy), "copy": copy, "revision": str(revision)}
