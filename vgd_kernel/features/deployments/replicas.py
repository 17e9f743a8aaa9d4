"""The placement state machine's model of deployments and replicas (*copies* in the code).

Each partition of a flow runs as one or more replicas. A replica's ID is the deployment's name, with
the replica number and the partition name where there is more than one: ``plant``, ``plant#1``,
``plant/vision``, ``plant#1/vision``. Deployment names contain neither ``#`` nor ``/``.

A part with ``each`` has an *instance* for every device of its group instead. A device keeps its
replica number, from `FIRST_DEVICE` on, for the life of the deployment.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.features.deployments.canary import is_canary_partition
from vgd_kernel.features.deployments.partition_map import MAIN
from vgd_kernel.features.deployments.planner import Requirements
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.toolkit.distribution.placement import MAX_REPLICAS, Placement
from vgd_kernel.toolkit.telemetry.faults import Fault

FIRST_DEVICE = MAX_REPLICAS + 1

Phase = Literal[
    "stopped", "settling", "waiting", "missing", "starting", "running", "updating", "failed"
]

_WORST_FIRST: tuple[Phase, ...] = (
    "failed", "missing", "waiting", "settling", "starting", "updating", "running", "stopped"
)  # fmt: skip
"""A deployment's phase is the first of these that any of its replicas is in."""


@dataclass(frozen=True, slots=True)
class Staging:
    """During a rollout in waves, all but the ``released`` devices run the revision ``base``."""

    base: int
    released: frozenset[str]


@dataclass(frozen=True, slots=True)
class Part:
    """A partition, as the placement machine sees it.

    Attributes:
        placement: Its requirements; ``near`` and ``apart`` name partitions.
        modules: The Python modules that its nodes need.
        revision: The revision that its replicas run; 0 for the newest.
        is_shifted: Its flow has the nodes that divert messages to a canary.
        staging: The devices that have the newest revision; None for all.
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
    number = f"#{replica}" if replica else ""
    return f"{deployment}{number}" + (f"/{partition}" if partition != MAIN else "")


def deployment_of(copy: str) -> str:
    return copy.partition("#")[0].partition("/")[0]


def partition_of(copy: str) -> str:
    return copy.partition("/")[2] or MAIN


def is_canary(copy: str) -> bool:
    """Return whether a replica runs a canary, beside the revision that has the sources."""
    return is_canary_partition(partition_of(copy))


def replica_of(copy: str) -> int:
    return int(copy.partition("/")[0].partition("#")[2] or 0)


@dataclass(slots=True)
class Copy:
    """A replica: one run of a partition.

    Attributes:
        id: See `copy_id`.
        epoch: The epoch of its last start.
        part: Its partition; None once it is no longer wanted (its epoch must not be reused).
        phase: See `vgd_kernel.features.deployments.control.placement_state`.
        reason: Why it is in this phase; empty if that is obvious.
        address: Its worker while starting, running or updating; otherwise empty.
        missed: The worker that may still run it while it is missing, and when that was lost.
        ordered: The revision of its last order; 0 before the first.
        is_shifted: Whether that order had the nodes that divert messages to a canary.
        runs: The revision that ran last; 0 before the first.
        refused: The revision that could not be applied in place, or 0.
        refusal: The reason for that.
        preparing: The worker and the revision whose environment it waits for while it runs.
        prepared: The worker and the revision whose environment was built last.
        progress: The progress of an environment build; empty without one.
        problems: The problems that the run reported, such as skipped nodes.
        faults: The nodes of the run that are failing now.
        losses: The recent times when it was charged for a lost worker.
        was_lost: Whether a worker was lost under this revision, whatever the cause.
        ends_workers: Whether it has failed because it crashed workers.
        last_machine: The `machine_of` its last worker.
        device: The name of its device, if it is an instance.
        is_suspended: Whether it must not be placed, because its stored state is being changed.
        suspended_on: The worker that it had then, and returns to if it still fits there.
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
    is_suspended: bool = False
    suspended_on: str = ""

    @property
    def seeks_place(self) -> bool:
        """Whether it starts as soon as a worker fits."""
        return self.phase in ("waiting", "settling")

    @property
    def is_placed(self) -> bool:
        """Whether it is assigned to a worker."""
        return self.phase in ("starting", "running", "updating")

    @property
    def shortcoming(self) -> str:
        """Why it does not run the newest revision, empty when it does."""
        return self.refusal if self.refused == self.ordered else ""

    def startable(self, revision: int) -> int:
        """Return ``revision``, or the one that last ran if ``revision`` was refused."""
        return self.runs if self.runs and self.refused == revision else revision


@dataclass(slots=True)
class Device:
    """A worker that is or was in a group: its replica number, last card, and instances by ID."""

    number: int
    card: WorkerCard
    instances: dict[str, Copy] = field(default_factory=dict)

    def wanted(self) -> list[Copy]:
        """Return the instances of the groups that it is in now."""
        return [copy for copy in self.instances.values() if copy.part is not None]


@dataclass(slots=True)
class ReplicaSet:
    """The placement state of one deployment.

    Attributes:
        first_epoch: The epochs of its replicas are above this.
        is_wanted: It should be running.
        planned: The wanted replicas that the planner places: all except the instances.
        group_parts: The parts that run on each device.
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
        """Restore the stored replicas, each with its last epoch and worker."""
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
        """Return a card's device. One without a fixed name is matched by its data directory."""
        device = self.devices.get(card.name)
        if device is None and card.home:
            device = self.devices.pop(self._homes.get(card.home, ""), None)
        if device is None:
            device = Device(self._next_number, card)
            self._next_number += 1
        device.card, self.devices[card.name], self._homes[card.home] = card, device, card.name
        return device

    def match(self, device: Device) -> None:
        """Give a device exactly the instances that match its labels."""
        for copy in device.instances.values():
            copy.part, copy.device = None, device.card.name
        for part in self.group_parts:
            if device.card.matches(part.placement.labels):
                id = copy_id(self.name, part.name, device.number)
                copy = self.copies.setdefault(id, Copy(id, self.first_epoch, replica=device.number))
                copy.part, copy.device, device.instances[id] = part, device.card.name, copy

    def take(self, parts: Sequence[Part]) -> list[Copy]:
        """Set the partitions; return the replicas that are no longer wanted."""
        planned = {}
        for part in parts:
            for replica in range(0 if part.placement.each else part.placement.replicas):
                id = copy_id(self.name, part.name, replica)
                copy = planned[id] = self.copies.get(id) or Copy(id, self.first_epoch)
                if copy.part is None:  # assume that a surviving run matches the store
                    copy.is_shifted = part.is_shifted
                elif copy.part.placement.names_a_worker and not part.placement.names_a_worker:
                    copy.last_machine = ""  # it was there only because it asked to be
                copy.part, copy.replica = part, replica
        removed = [copy for copy in self.planned if copy.id not in planned]
        for copy in removed:
            copy.part, copy.last_machine = None, ""
        self.copies = planned | {id: c for id, c in self.copies.items() if id not in planned}
        self.planned = list(planned.values())
        self.group_parts = tuple(part for part in parts if part.placement.each)
        for device in self.devices.values():
            self.match(device)
        return removed

    def wanted(self) -> Iterator[Copy]:
        """Yield the replicas of its current partitions."""
        return (copy for copy in self.copies.values() if copy.part is not None)

    def revision_of(self, copy: Copy) -> int:
        if copy.part is not None and (staging := copy.part.staging) is not None:
            had_base = self.devices[copy.device].card.matches(copy.part.base_labels)
            if had_base and copy.device not in staging.released:
                return staging.base
        return (copy.part.revision if copy.part else 0) or self.revision

    def is_outdated(self, copy: Copy) -> bool:
        """Return whether a replica's last order differs from what it should run."""
        is_shifted = copy.part is not None and copy.part.is_shifted
        return (copy.ordered, copy.is_shifted) != (self.revision_of(copy), is_shifted)

    def about(self, copy: Copy, text: str) -> str:
        """Prefix a message with the replica's name, unless it is the only replica."""
        if copy.device:
            return f"{copy.device}: {text}"
        others = self.group_parts or any(other is not copy for other in self.wanted())
        return f"{copy.id.removeprefix(self.name).strip('/') or MAIN}: {text}" if others else text

    def worst(self) -> Copy:
        """Return the replica that determines the status; a group runs while any device does."""
        copies = list(self.planned)
        for part in self.group_parts:
            instances = [copy for copy in self.wanted() if copy.part is part]
            placeholder = Copy(self.name, 0, phase="waiting" if self.is_wanted else "stopped")
            copies += [copy for copy in instances if copy.is_placed] or instances or [placeholder]
        return min(copies, key=lambda copy: _WORST_FIRST.index(copy.phase))

    @property
    def phase(self) -> Phase:
        return self.worst().phase

    @property
    def reason(self) -> str:
        """Why it is in its phase, if that is not obvious; for instances see `group_status`."""
        copies = (copy for copy in (self.worst(), *self.planned) if not copy.device)
        return next((self.about(copy, copy.reason) for copy in copies if copy.reason), "")

    def asks(self) -> Iterator[Requirements]:
        """Yield the planner requests of the replicas that should be running now."""
        replicas = {c.part.name: c.part.placement.replicas for c in self.planned if c.part}
        for copy in self.planned:
            if copy.part is None or copy.phase in ("stopped", "missing", "failed"):
                continue
            if copy.is_suspended:
                continue
            placement = copy.part.placement
            near = (
                copy_id(self.name, placement.near, copy.replica % replicas[placement.near])
                if placement.near in replicas
                else ""
            )
            apart = f"{self.name}/{placement.apart}" if placement.apart else ""
            partition = f"{self.name}/{copy.part.name}"
            yield Requirements(
                copy.id, partition, placement.labels, placement.resources, near, apart,
                copy.part.modules, last_machine=copy.last_machine,
            )  # fmt: skip


def copy_labels(copy: str, revision: int) -> dict[str, str]:
    return {"flow": deployment_of(copy), "copy": copy, "revision": str(revision)}
