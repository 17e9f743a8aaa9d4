"""Data classes for one round's measurements of deployments and workers; None is unmeasured."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from vgd_kernel.features.healing.causes import Cause


@dataclass(frozen=True, slots=True)
class LastFailure:
    """The last message that a node failed on.

    Attributes:
        time: Seconds since 1970, on the server's clock.
        interval_s: Mean time between two failures in that round.
        cause: What its error points to.
    """

    time: float
    interval_s: float
    cause: Cause = "unknown"


@dataclass(frozen=True, slots=True)
class NodeReading:
    """The measurements of a node in the last round.

    Attributes:
        label: Its name, else its type.
        failures: Messages that raised an uncaught error.
        error: The last error's message.
        last: The last failure; None without one.
    """

    label: str
    messages: float = 0.0
    failures: float = 0.0
    error: str = ""
    last: LastFailure | None = None

    @property
    def cause(self) -> Cause:
        """The likely cause of its errors."""
        return self.last.cause if self.last else "unknown"


@dataclass(frozen=True, slots=True)
class TabReading:
    """The queue of a tab.

    Attributes:
        limit: Messages that may wait.
        policy: What happens when more come.
    """

    id: str
    label: str
    limit: int
    policy: str = "wait"


@dataclass(frozen=True, slots=True)
class CircuitReading:
    """An outgoing connection.

    Attributes:
        node: Id of the node that has it.
        target: Where it leads.
        failures: Attempts in a row without an answer.
        waiting: Attempts under way.
        has_answered: It has worked since the node started.
        is_open: Calls are refused.
    """

    node: str
    target: str
    failures: int = 0
    waiting: int = 0
    has_answered: bool = False
    is_open: bool = False


@dataclass(frozen=True, slots=True)
class ReplicaReading:
    """The measurements of a replica.

    Attributes:
        worker: Name of its worker; empty when it has none.
        has_failed: It is no longer restarted.
        device: Its device, if it is an instance in a group; that is neither moved nor scaled.
        replicas: The number of replicas of its partition.
        nodes: By id.
        fullness: Queued messages as a share of the limit, in the fullest tab.
        p99_s: Time of a message in a node; None when too few were timed.
        busy_cores: Its CPU usage.
        tabs: The fullest first; known only if the replica was queried.
        circuits: Its connections; likewise.
        poison: Node and error of a failed message that the worker holds.
    """

    id: str
    worker: str = ""
    has_failed: bool = False
    device: str = field(default="", kw_only=True)
    replicas: int = 1
    nodes: Mapping[str, NodeReading] | None = None
    fullness: float | None = None
    p99_s: float | None = None
    busy_cores: float = 0.0
    tabs: Sequence[TabReading] = ()
    circuits: Sequence[CircuitReading] = ()
    poison: Sequence[str] | None = None


@dataclass(frozen=True, slots=True)
class FlowReading:
    """The state of a deployment that should be running.

    Attributes:
        last_good: The revision to roll back to.
        is_settled: This revision passed a rollout, has run for long, or is itself a rollback.
        is_rolling: A rollout is in progress, which has its own checks.
        ends_workers: It failed because it kept crashing workers.
    """

    name: str
    revision: int
    copies: Sequence[ReplicaReading]
    last_good: int | None = None
    is_settled: bool = False
    is_rolling: bool = False
    ends_workers: bool = False


@dataclass(frozen=True, slots=True)
class WorkerReading:
    """A worker.

    Attributes:
        load: Busy cores; its flows share one.
        is_own: The server has started it, and can replace it.
    """

    name: str
    load: float | None = None
    is_own: bool = False


@dataclass(frozen=True, slots=True)
class Observation:
    """All readings of one round.

    Attributes:
        flows: By name.
        workers: By name, without those that are being drained.
        may_grow: The built-in cluster has fewer workers than its settings allow.
    """

    flows: Mapping[str, FlowReading] = field(default_factory=dict)
    workers: Mapping[str, WorkerReading] = field(default_factory=dict)
    may_grow: bool = False

    def copies_on(self, worker: str) -> list[tuple[FlowReading, ReplicaReading]]:
        """Return what runs on a worker, the busiest first."""
        hosted = [(f, c) for f in self.flows.values() for c in f.copies if c.worker == worker]
        return sorted(hosted, key=lambda pair: -pair[1].busy_cores)
