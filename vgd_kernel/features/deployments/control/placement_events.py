"""Inputs (events) and outputs (effects) of the state machine that places replicas on workers.

``name`` is a deployment's name in `Load`, `SetDesiredState`, `Forget` and `Show`, and otherwise
a replica's ID (see `vgd_kernel.features.deployments.replicas`).
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.deployments.replicas import Part
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.toolkit.distribution.placement import WhenAlone
from vgd_kernel.toolkit.telemetry.faults import Fault

Cause = Literal["crash", "stuck", "stopped", "unknown"]
"""A worker exited with an error; was blocked for too long; was killed or shut down; or unknown."""

NEVER_SEEN = -math.inf
"""The time of loss for a worker that only a previous server has reached."""


@dataclass(frozen=True, slots=True)
class Load:
    """A stored deployment was loaded at server startup.

    Attributes:
        parts: The partitions of that revision.
        wanted: It should be running.
        first_epoch: The epochs of its replicas are above this.
        epochs: The last epoch of each replica that was ever started.
        cards: The last worker of each replica.
    """

    name: str
    revision: int
    parts: tuple[Part, ...]
    wanted: bool
    first_epoch: int
    epochs: Mapping[str, int] = field(default_factory=dict)
    cards: Mapping[str, WorkerCard] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class SetDesiredState:
    """The user deployed, scaled, started or stopped a deployment.

    ``kind`` says which nodes restart for a new revision. The other fields are as in `Load`.
    """

    name: str
    revision: int
    parts: tuple[Part, ...]
    wanted: bool
    first_epoch: int = 0
    kind: DeployKind = "nodes"


@dataclass(frozen=True, slots=True)
class Forget:
    name: str


@dataclass(frozen=True, slots=True)
class Relabeled:
    card: WorkerCard


@dataclass(frozen=True, slots=True)
class Retire:
    """An offline device is permanently gone: drop it from a deployment, or from all (no name)."""

    device: str
    name: str = ""


@dataclass(frozen=True, slots=True)
class Settled:
    """The server has tried to reach every worker that may still run replicas from before.

    Attributes:
        away: The cards of unreachable workers that may still be running, by replica ID.
        last: The card of each replica's last worker, by replica ID.
    """

    away: Mapping[str, WorkerCard] = field(default_factory=dict)
    last: Mapping[str, WorkerCard] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Joined:
    """A link to a worker is open.

    Attributes:
        hosted: The replicas that it runs (see ``FlowHost.hosted``).
        modules: Its installed Python modules.
        at_last_exit: The replicas that were executing when its previous process exited.
        now: Monotonic seconds.
    """

    card: WorkerCard
    hosted: tuple[Mapping[str, Any], ...] = ()
    modules: frozenset[str] = frozenset()
    at_last_exit: frozenset[str] = frozenset()
    now: float = 0.0


@dataclass(frozen=True, slots=True)
class Outdated:
    """A link to a worker of another release is open; ``hosted`` is as in `Joined`."""

    card: WorkerCard
    hosted: tuple[Mapping[str, Any], ...] = ()


@dataclass(frozen=True, slots=True)
class Rejected:
    """A worker is present, but the server cannot use it.

    Attributes:
        why: The cause and the remedy; empty if the worker has left.
    """

    card: WorkerCard
    why: str = ""


@dataclass(frozen=True, slots=True)
class Lost:
    """The link to a worker is lost.

    Attributes:
        why: A description for the log.
        now: Monotonic seconds.
        ended: Its process is known to have exited; otherwise it may only be unreachable.
        active: The replicas that were executing then; None if unknown.
    """

    address: str
    why: str
    now: float
    ended: bool = True
    cause: Cause = "unknown"
    active: frozenset[str] | None = None

    @property
    def may_be_caused_by_a_flow(self) -> bool:
        """False for a network fault, and for a worker that was killed while no flow executed."""
        if self.cause == "stopped":  # the system also kills a process that runs out of memory
            return self.active != frozenset()
        return self.ended or self.cause == "stuck"


@dataclass(frozen=True, slots=True)
class Busy:
    """A long call blocks a worker; ``reason`` says so, and is empty when the call has returned."""

    address: str
    reason: str = ""


@dataclass(frozen=True, slots=True)
class Release:
    """An isolation group's wait is over; with ``clears``, it is no longer suspected."""

    group: int
    clears: bool = False


@dataclass(frozen=True, slots=True)
class Overdue:
    """The wait for a missing embedded worker timed out; ignored if one has joined or left since."""

    own_changes: int


@dataclass(frozen=True, slots=True)
class Spread:
    """Even out the embedded workers after a failover; ignored if one has joined or left since."""

    own_changes: int


@dataclass(frozen=True, slots=True)
class Expired:
    """Single-instance replicas no longer run on an unreachable worker.

    Its lease has expired, so they are paused, or its process has exited. ``lost_at`` is the ``now``
    of its `Lost` event, or `NEVER_SEEN` if this server has never reached it.
    """

    address: str
    lost_at: float


@dataclass(frozen=True, slots=True)
class Started:
    name: str
    epoch: int
    problems: tuple[Mapping[str, Any], ...] = ()
    faults: tuple[Fault, ...] = ()


@dataclass(frozen=True, slots=True)
class Reported:
    name: str
    epoch: int
    faults: tuple[Fault, ...]


@dataclass(frozen=True, slots=True)
class Refused:
    """A worker could not start a replica."""

    name: str
    epoch: int
    why: str


@dataclass(frozen=True, slots=True)
class UpdateFailed:
    """A worker could not apply a newer revision; the current one keeps running in this epoch."""

    name: str
    epoch: int
    revision: int
    why: str
    problems: tuple[Mapping[str, Any], ...] = ()
    faults: tuple[Fault, ...] = ()


@dataclass(frozen=True, slots=True)
class Drain:
    """Move all replicas off a worker, or cancel that if ``on`` is false."""

    address: str
    on: bool = True


@dataclass(frozen=True, slots=True)
class Move:
    """Move a replica from its overloaded worker to another one, if one fits."""

    name: str


@dataclass(frozen=True, slots=True)
class Restart:
    """Restart a running replica from its last state, or retry a failed one.

    Attributes:
        address: The worker to run it on, if it fits there; empty for its current worker.
    """

    name: str
    address: str = ""


@dataclass(frozen=True, slots=True)
class Resend:
    """Order a running replica again, in place, because what is sent with its flow has changed."""

    name: str


@dataclass(frozen=True, slots=True)
class Suspend:
    """Stop replicas until the next `SetDesiredState`, so that their stored state can change."""

    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Building:
    """The Python environment for a replica has made progress."""

    name: str
    epoch: int
    text: str


@dataclass(frozen=True, slots=True)
class Prepared:
    """A `PrepareOn` has ended: built, failed for a reason, or neither if it was interrupted."""

    order: PrepareOn
    is_built: bool = False
    why: str = ""


ClusterEvent = (
    Load
    | SetDesiredState
    | Suspend
    | Forget
    | Relabeled
    | Retire
    | Settled
    | Joined
    | Outdated
    | Rejected
    | Lost
    | Busy
    | Release
    | Overdue
    | Spread
    | Expired
    | Started
    | Reported
    | Building
    | Prepared
    | Refused
    | UpdateFailed
    | Drain
    | Move
    | Restart
    | Resend
)


@dataclass(frozen=True, slots=True)
class Place:
    """Persist that a replica is about to start on a worker."""

    name: str
    epoch: int
    address: str


@dataclass(frozen=True, slots=True)
class SaveDevice:
    """Persist the device that an instance belongs to; None if it no longer has one."""

    name: str
    epoch: int
    card: WorkerCard | None


@dataclass(frozen=True, slots=True)
class StartOn:
    """Start a revision on a worker, in place if the worker already runs the replica."""

    address: str
    name: str
    epoch: int
    revision: int
    kind: DeployKind = "nodes"
    when_alone: WhenAlone = "once"


@dataclass(frozen=True, slots=True)
class FollowOn:
    """Subscribe to the records of a replica that a worker is still running."""

    address: str
    name: str
    epoch: int


@dataclass(frozen=True, slots=True)
class StopOn:
    address: str
    name: str
    epoch: int


@dataclass(frozen=True, slots=True)
class Show:
    """The phase of a deployment changed; ``note`` is a line for its log, may be empty."""

    name: str
    note: str


@dataclass(frozen=True, slots=True)
class Remind:
    delay_s: float
    event: ClusterEvent


@dataclass(frozen=True, slots=True)
class PrepareOn:
    """Have a worker build the Python environment of a revision, and start nothing."""

    address: str
    name: str
    revision: int
    kind: DeployKind


Effect = Place | PrepareOn | SaveDevice | StartOn | FollowOn | StopOn | Show | Remind
