"""What the placement machine hears (events) and wants done (effects).

``name`` is that of a deployment where a person decides or is told (`Load`, `Want`, `Forget`,
`Show`), else the id of a copy (see `vgd_kernel.features.deployments.copies`).
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.engine.differences import DeployKind
from vgd_kernel.features.deployments.copies import Part
from vgd_kernel.model.faults import Fault
from vgd_kernel.model.placement import WhenAlone
from vgd_kernel.services.cluster.card import WorkerCard

Cause = Literal["crash", "stuck", "stopped", "unknown"]
"""A worker exited with an error; was blocked for too long; was killed or shut down; or unknown."""

NEVER_HEARD = -math.inf
"""When a worker was lost that a server of before has used."""


@dataclass(frozen=True, slots=True)
class Load:
    """A deployment of before, read at the start of the server.

    Attributes:
        name: Its name.
        revision: Its newest revision.
        parts: The partitions of that revision.
        wanted: It is to run.
        first_epoch: Epochs of its copies are above this.
        epochs: Last epoch of each copy that was ever started.
        cards: The last worker of each.
    """

    name: str
    revision: int
    parts: tuple[Part, ...]
    wanted: bool
    first_epoch: int
    epochs: Mapping[str, int] = field(default_factory=dict)
    cards: Mapping[str, WorkerCard] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Want:
    """The user changed a deployment: new revision, other replicas, start or stop.

    ``kind`` says what a run that is there may restart for a new revision; the rest is as in `Load`.
    """

    name: str
    revision: int
    parts: tuple[Part, ...]
    wanted: bool
    first_epoch: int = 0
    kind: DeployKind = "nodes"


@dataclass(frozen=True, slots=True)
class Forget:
    """The user removed a deployment."""

    name: str


@dataclass(frozen=True, slots=True)
class Relabeled:
    """A worker, connected or not, has other labels now."""

    card: WorkerCard


@dataclass(frozen=True, slots=True)
class Retire:
    """An offline device is gone for good: drop it from a deployment, or from all (empty name)."""

    device: str
    name: str = ""


@dataclass(frozen=True, slots=True)
class Settled:
    """All workers that may still run something of before were looked for.

    Attributes:
        away: Copies whose last worker may still run them but cannot be reached, with its card.
        last: All copies that were ever started, with the card of their last worker.
    """

    away: Mapping[str, WorkerCard] = field(default_factory=dict)
    last: Mapping[str, WorkerCard] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Joined:
    """A link to a worker is open.

    Attributes:
        card: The worker.
        hosted: What runs there (see ``FlowHost.hosted``).
        modules: Python modules that are installed there.
        at_last_exit: The replicas that were executing when its previous process ended.
        now: Monotonic seconds.
    """

    card: WorkerCard
    hosted: tuple[Mapping[str, Any], ...] = ()
    modules: frozenset[str] = frozenset()
    at_last_exit: frozenset[str] = frozenset()
    now: float = 0.0


@dataclass(frozen=True, slots=True)
class Rejected:
    """A worker is there, but the server and it do not work together.

    Attributes:
        card: Of the worker.
        why: Says what to do; empty: it is not there any more.
    """

    card: WorkerCard
    why: str = ""


@dataclass(frozen=True, slots=True)
class Lost:
    """The link to a worker is lost.

    Attributes:
        address: Of the worker.
        why: In words.
        now: Monotonic seconds.
        ended: Its process is known to have ended; else it may only be out of reach.
        cause: How it ended.
        active: The replicas that were executing then; None if that is not known.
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
    """A group of isolated replicas has waited long enough; with ``clears``, it is not suspected."""

    group: int
    clears: bool = False


@dataclass(frozen=True, slots=True)
class Expired:
    """What must run once runs no more on a worker that is out of reach.

    Its lease has run out, so it has paused; or its process has ended. ``lost_at`` is the ``now`` of
    its `Lost`, `NEVER_HEARD` when this server has never reached it.
    """

    address: str
    lost_at: float


@dataclass(frozen=True, slots=True)
class Started:
    """A worker runs what it was told to."""

    name: str
    epoch: int
    problems: tuple[Mapping[str, Any], ...] = ()
    faults: tuple[Fault, ...] = ()


@dataclass(frozen=True, slots=True)
class Reported:
    """Other nodes of a running copy have faults than before."""

    name: str
    epoch: int
    faults: tuple[Fault, ...]


@dataclass(frozen=True, slots=True)
class Refused:
    """A worker could not start what it was told to."""

    name: str
    epoch: int
    why: str


@dataclass(frozen=True, slots=True)
class Kept:
    """A worker could not take a newer revision; the one that it has goes on, as of this epoch."""

    name: str
    epoch: int
    revision: int
    why: str
    problems: tuple[Mapping[str, Any], ...] = ()
    faults: tuple[Fault, ...] = ()


@dataclass(frozen=True, slots=True)
class Drain:
    """A worker is to be emptied (or, with ``on`` false, is not any more): its copies move."""

    address: str
    on: bool = True


@dataclass(frozen=True, slots=True)
class Move:
    """A copy is to run on another worker, if one fits: its own has too much to do."""

    name: str


@dataclass(frozen=True, slots=True)
class Restart:
    """A running copy is to stop and start anew from its last state; a failed one gets a new try.

    Attributes:
        name: Id of the copy.
        address: The worker that is to run it, if it fits there; its own when empty.
    """

    name: str
    address: str = ""


@dataclass(frozen=True, slots=True)
class Building:
    """The Python environment for a copy has made progress."""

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
    | Want
    | Forget
    | Relabeled
    | Retire
    | Settled
    | Joined
    | Rejected
    | Lost
    | Busy
    | Release
    | Expired
    | Started
    | Reported
    | Building
    | Prepared
    | Refused
    | Kept
    | Drain
    | Move
    | Restart
)


@dataclass(frozen=True, slots=True)
class Place:
    """Write down that a copy is about to start somewhere."""

    name: str
    epoch: int
    address: str


@dataclass(frozen=True, slots=True)
class Record:
    """Write down which device an instance belongs to; None: to none any more."""

    name: str
    epoch: int
    card: WorkerCard | None


@dataclass(frozen=True, slots=True)
class StartOn:
    """Tell a worker to run a revision; in place of another one when it runs that already."""

    address: str
    name: str
    epoch: int
    revision: int
    kind: DeployKind = "nodes"
    when_alone: WhenAlone = "once"


@dataclass(frozen=True, slots=True)
class FollowOn:
    """Take up the records of a copy that a worker still runs."""

    address: str
    name: str
    epoch: int


@dataclass(frozen=True, slots=True)
class StopOn:
    """Tell a worker to stop a copy."""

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
    """Hand an event to the machine after a delay."""

    delay_s: float
    event: ClusterEvent


@dataclass(frozen=True, slots=True)
class PrepareOn:
    """Have a worker build the Python environment of a revision, and start nothing."""

    address: str
    name: str
    revision: int
    kind: DeployKind


Effect = Place | PrepareOn | Record | StartOn | FollowOn | StopOn | Show | Remind
