"""Always-on metrics of a run: counts, rates, durations, sizes and shares of CPU time.

Counts are exact. Durations and sizes are sampled (see `sampling`), so the values derived from them
(``bytes``, ``cpu_s``) are estimates. Everything is computed on request.
`account` estimates the memory and CPU time of each flow (tab).
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import asdict, field, fields
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.limits import Load
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.measurement.counters import NodeCounters
from vgd_kernel.engine.scheduling.ports import Target
from vgd_kernel.engine.scheduling.sampling import Samples
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.document.queue_limits import QueuePolicy

RATE_OVER_S = 1.0
"""The minimum window of a rate, which starts at the latest reading that is at least this old."""

_NONE = Samples()
"""A read-only placeholder for nodes without samples."""


_MAX_MEASURED = 256
"""The number of queued messages that are measured; the others are assumed to have their mean size.
"""


@dataclass(frozen=True, slots=True)
class FlowAccount:
    """The resource usage of one flow.

    Attributes:
        in_flight: The number of messages that asynchronous handlers are processing.
        queued_bytes: The estimated memory usage of the queued messages.
        context_bytes: The estimated memory usage of its contexts and node state.
        cpu_s: The estimated time that its nodes have occupied the run, in seconds.
        cpu_share: Its fraction (0 to 1) of the time used by all flows in the run.
        dropped: The number of messages dropped because the queue was full.
        limit: The maximum number of queued and in-flight messages.
        policy: What happens when the limit is exceeded.
        full: Whether the limit was exceeded and the queue has not yet drained to half of it.
    """

    nodes: int
    queued: int
    in_flight: int
    queued_bytes: int
    context_bytes: int
    cpu_s: float
    cpu_share: float
    errors: int
    dropped: int
    limit: int
    policy: QueuePolicy
    full: bool

    @property
    def bytes(self) -> int:
        return self.queued_bytes + self.context_bytes

    def to_json(self) -> dict[str, Any]:
        return asdict(self)


class _Usage:
    def __init__(self) -> None:
        self.nodes = self.queued = self.errors = self.context_bytes = 0
        self.cpu_s = 0.0
        self.sizes: list[int] = []


def account(
    components: RunComponents, queued: Iterable[tuple[Target, Any]]
) -> dict[str, FlowAccount]:
    """Return the resource usage of each tab, given the entries in the run's queue."""
    limits = components.limits
    sums: dict[Load, _Usage] = {load: _Usage() for load in limits.loads().values()}
    for node in components.nodes.values():
        usage = sums.setdefault(limits.of(node.plan.container), _Usage())
        usage.nodes += 1
        usage.errors += node.errors
        usage.cpu_s += node.samples.cpu_s if node.samples else 0.0
        usage.context_bytes += _bytes(components.contexts.states.get(node.id))
    for scope, size in _contexts(components):
        scope_usage = sums.get(limits.of(scope.rpartition(":")[2]))
        if scope_usage is not None:
            scope_usage.context_bytes += size
    for target, item in queued:
        waiting = limits.owner(target)
        if waiting is not None:
            _add_queued(sums[limits.of(waiting.plan.container)], item)
    total_s = sum(usage.cpu_s for usage in sums.values())
    return {load.id: _account(load, usage, total_s) for load, usage in sums.items() if load.id}


def _add_queued(usage: _Usage, item: Any) -> None:
    usage.queued += 1
    if len(usage.sizes) < _MAX_MEASURED:
        usage.sizes.append(estimated_bytes(item))


def _contexts(components: RunComponents) -> Iterable[tuple[str, int]]:
    for store in components.contexts.stores.values():
        for scope, values in store.last_known.items():
            if scope != "global":
                yield scope, _bytes(values)


def _bytes(value: Any) -> int:
    return estimated_bytes(value) if value else 0


def _account(load: Load, usage: _Usage, total_s: float) -> FlowAccount:
    mean = sum(usage.sizes) / len(usage.sizes) if usage.sizes else 0.0
    return FlowAccount(
        nodes=usage.nodes,
        queued=usage.queued,
        in_flight=load.in_flight,
        queued_bytes=int(mean * usage.queued),
        context_bytes=usage.context_bytes,
        cpu_s=usage.cpu_s,
        cpu_share=usage.cpu_s / total_s if total_s else 0.0,
        errors=usage.errors,
        dropped=load.dropped,
        limit=load.limit.limit,
        policy=load.limit.policy,
        full=load.full,
    )


@dataclass(frozen=True, slots=True)
class PortMetrics:
    """The metrics of one output port. Each of its wires carries every message that it sends.

    Attributes:
        wires: The IDs of the connected nodes.
        sent: The number of messages sent, whether or not the port is connected.
        rate: The recent number of messages per second.
        bytes: Estimated bytes sent over each wire: ``sent`` times the mean size of the messages
            that were measured when they reached a node at a wire's end.
    """

    wires: tuple[str, ...]
    sent: int
    rate: float
    bytes: int


@dataclass(frozen=True, slots=True)
class NodeMetrics:
    """The metrics of one node since the start of the run.

    Attributes:
        errors: The number of exceptions raised and errors reported.
        rate: The recent number of messages received per second (`RATE_OVER_S`).
        p50_us: The median handler duration in microseconds, or 0 if nothing has been timed. An
            asynchronous handler is timed until it completes.
        p99_us: The 99th percentile of the handler duration.
        max_us: The maximum measured handler duration.
        timed: The number of handler calls that were timed.
        bytes: Estimated bytes received: ``received`` times the mean size of measured messages.
        cpu_s: The estimated time that its handlers and timers have occupied the run, in seconds.
        cpu_share: Its fraction (0 to 1) of the time used by all nodes in the run.
        totals: The node's own counters, such as a model's tokens and cost.
        time_share: Like ``cpu_share``, but with the time in threads and waiting for I/O.
    """

    received: int
    errors: int
    rate: float
    p50_us: float
    p99_us: float
    max_us: float
    timed: int
    bytes: int
    cpu_s: float
    cpu_share: float
    ports: tuple[PortMetrics, ...]
    totals: Mapping[str, float] = field(default_factory=dict)
    time_share: float = 0.0

    def to_json(self) -> dict[str, Any]:
        attributes = _attributes(self)
        attributes["ports"] = tuple(map(_attributes, self.ports))
        totals = attributes.pop("totals")
        return attributes | {name: n for name, n in totals.items() if name not in attributes}


def _attributes(metrics: NodeMetrics | PortMetrics) -> dict[str, Any]:
    """Return the fields by name. `asdict` would copy each number, for every node in every frame."""
    return {each.name: getattr(metrics, each.name) for each in fields(metrics)}


@dataclass(frozen=True, slots=True)
class _Reading:
    time_s: float
    counts: Mapping[str, NodeCounters]


@dataclass(frozen=True, slots=True)
class _Total:
    """The time of all nodes of a run."""

    cpu_s: float
    elapsed_s: float


class Metrics:
    def __init__(
        self,
        nodes: Mapping[str, RunningNode],
        count: Callable[[], Mapping[str, NodeCounters]],
        now: Callable[[], float],
    ) -> None:
        """``count`` returns the counters of the nodes, and ``now`` monotonic seconds."""
        self._nodes = nodes
        self._count = count
        self._now = now
        self._readings = deque((_Reading(now(), {}),))

    def of_nodes(
        self,
        ids: Iterable[str] | None = None,
        counts: Mapping[str, NodeCounters] | None = None,
    ) -> dict[str, NodeMetrics]:
        """Return the metrics of the given nodes, or of all, by ID.

        Pass ``counts`` if the current counters are already known.
        """
        counts, now_s = self._count() if counts is None else dict(counts), self._now()
        before = self._baseline(_Reading(now_s, counts))
        seconds = max(now_s - before.time_s, 1e-9)
        measured = [node.samples for node in self._nodes.values() if node.samples]
        total = _Total(
            cpu_s=sum(samples.cpu_s for samples in measured),
            elapsed_s=sum(samples.elapsed_s for samples in measured),
        )
        return {
            id: self._of_node(self._nodes[id], counts[id], before.counts.get(id), seconds, total)
            for id in (self._nodes if ids is None else ids)
        }

    def seen_by(self, id: str) -> Any:
        """Return a preview of a message that a node received recently, or None."""
        node = self._nodes.get(id)
        return node.samples.seen if node is not None and node.samples else None

    def _baseline(self, reading: _Reading) -> _Reading:
        """Return the reading that rates are computed from, and store this one if it is due."""
        readings = self._readings
        while len(readings) > 1 and reading.time_s - readings[1].time_s >= RATE_OVER_S:
            readings.popleft()
        if reading.time_s - readings[-1].time_s >= RATE_OVER_S:
            readings.append(reading)
        return readings[0]

    def _of_node(
        self,
        node: RunningNode,
        counted: NodeCounters,
        before: NodeCounters | None,
        seconds: float,
        total: _Total,
    ) -> NodeMetrics:
        samples = node.samples or _NONE
        times = samples.times
        return NodeMetrics(
            received=counted.received,
            errors=counted.errors,
            rate=(counted.received - (before.received if before else 0)) / seconds,
            p50_us=times.quantile(0.5) * 1e6,
            p99_us=times.quantile(0.99) * 1e6,
            max_us=times.max_s * 1e6,
            timed=times.total,
            bytes=int(samples.mean_bytes * counted.received),
            cpu_s=samples.cpu_s,
            cpu_share=samples.cpu_s / total.cpu_s if total.cpu_s else 0.0,
            ports=tuple(self._ports(node, counted, before, seconds)),
            totals=dict(samples.totals),
            time_share=samples.elapsed_s / total.elapsed_s if total.elapsed_s else 0.0,
        )

    def _ports(
        self, node: RunningNode, counted: NodeCounters, before: NodeCounters | None, seconds: float
    ) -> Iterator[PortMetrics]:
        for number, (wires, sent) in enumerate(zip(node.plan.wires, counted.sent, strict=True)):
            earlier = before.sent[number] if before and number < len(before.sent) else 0
            ends = (self._nodes[id].samples or _NONE for id in wires)
            mean = next((end.mean_bytes for end in ends if end.sized), 0.0)
            yield PortMetrics(wires, sent, (sent - earlier) / seconds, int(sent * mean))
