"""Reads a run's counters as plain data, for consumers that compute deltas.

Nodes keep their counts across in-place deployments. The meter records them at each deployment, so
that a reading can start at 0 and a revision is never blamed for its predecessor.
"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from vgd_kernel.engine.delivery.limits import Load
from vgd_kernel.engine.delivery.running_node import LISTENERS, RunningNode
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.measurement.counters import NodeCounters
from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.engine.scheduling.sampling import Histogram, Samples
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.toolkit.security.redaction import redact

_NO_SAMPLES = Samples()

_Mark = tuple[int, int, int, Histogram, Mapping[str, float]]
"""Received, sent, errors, times and totals of a node."""

_ZERO: _Mark = (0, 0, 0, Histogram(), {})


class Meter:
    def __init__(
        self,
        components: RunComponents,
        scheduler: Scheduler,
        count: Callable[[], Mapping[str, NodeCounters]],
    ) -> None:
        """Count from the start of the run; ``count`` returns the counters of its nodes."""
        self.before_mark: Callable[[], None] = lambda: None
        self._components = components
        self._scheduler = scheduler
        self._count = count
        self._marks: dict[RunningNode, _Mark] = {}
        self._labels: dict[str, tuple[NodePlan, str]] = {}
        self._started_s = self._marked_s = components.clock.now()
        self._marked_busy_s = 0.0
        self._marked_dropped = 0

    def mark(self) -> None:
        """Record the current counts as the baseline of a newly deployed document."""
        self.before_mark()
        nodes = self._components.nodes
        self._marks = {}
        self._labels = {}
        for id, counters in self._count().items():
            samples = nodes[id].samples
            if samples or counters.received or counters.errors or any(counters.sent):
                samples = samples or _NO_SAMPLES
                counts = counters.received, sum(counters.sent), counters.errors
                self._marks[nodes[id]] = (*counts, samples.times.copy(), dict(samples.totals))
        self._marked_s, self._marked_busy_s = self._components.clock.now(), self._scheduler.busy_s
        self._marked_dropped = self._dropped()

    def _dropped(self) -> int:
        loads = self._components.limits.loads().values()
        return sum(load.dropped for load in loads) + self._components.custody.lost

    def add(self, id: str, amounts: Mapping[str, float]) -> None:
        """Add to the totals of a node, if it still runs."""
        if id in self._components.nodes:
            self._components.reports.count(self._components.nodes[id], amounts)

    @property
    def since_deploy_s(self) -> float:
        return self._components.clock.now() - self._marked_s

    def fingerprint(self) -> object:
        """Return a cheap value that stays equal only while `read` changes in nothing but age."""
        if self._scheduler.pending:
            return object()
        values: list[object] = [self._marked_s, self._scheduler.busy_s, self._dropped()]
        for load in self._components.limits.loads().values():
            values += load.in_flight, load.limit.limit
        for id, node in self._components.nodes.items():
            samples = node.samples or _NO_SAMPLES
            values += id, self._label(node), node.plan.wires, node.extra, node.sent, node.errors
            values += samples.times.total, *samples.totals.items()
        return values

    def read(
        self, bounds_s: Sequence[float], *, since_deploy: bool = False, fed: Collection[str] = ()
    ) -> dict[str, Any]:
        """Return the counters as a JSON object.

        Args:
            bounds_s: Upper bounds of the buckets of latency, rising.
            since_deploy: Count from the last deployment in place, not from the start of the run.
            fed: The nodes that another partition sends to; their messages are no inputs.

        Returns:
            ``counted_s``, ``busy_s``, ``inputs``, ``dropped`` (at the limits of queues and wires),
            ``waiting`` (in all tabs), ``queued`` and ``queue_limit`` (of the fullest one), and
            under ``nodes`` by id:
            ``name``, ``type``, ``received``, ``sent``, ``errors``, ``queued``, ``totals``,
            ``sum_s`` and ``buckets`` (cumulative, one more than bounds; empty for a node that was
            never timed).
        """
        nodes, marks = self._components.nodes, self._marks if since_deploy else {}
        queued = self._queued()
        rows: dict[str, dict[str, Any]] = {
            id: _row(nodes[id], counters, marks.get(nodes[id], _ZERO), bounds_s)
            | {"label": self._label(nodes[id]), "queued": queued[nodes[id]]}
            for id, counters in self._count().items()
        }
        wired = {id for node in nodes.values() for wires in node.plan.wires for id in wires}
        wired.update(fed)
        entrances = (
            row
            for id, row in rows.items()
            if id not in wired and row["type"] not in LISTENERS and not self._is_inner(nodes[id])
        )
        waiting, limit = self._fullest(queued)
        loads = self._components.limits.loads().values()
        since_s = self._marked_s if since_deploy else self._started_s
        return {
            "counted_s": self._components.clock.now() - since_s,
            "busy_s": self._scheduler.busy_s - (self._marked_busy_s if since_deploy else 0.0),
            "inputs": sum(max(row["received"], row["sent"]) for row in entrances),
            "dropped": max(0, self._dropped() - (self._marked_dropped if since_deploy else 0)),
            "queued": waiting,
            "queue_limit": limit,
            "waiting": queued.total() + sum(load.in_flight for load in loads),
            "nodes": rows,
        }

    def _label(self, node: RunningNode) -> str:
        """Return a node's display name, which takes longer to build than all of its counters."""
        plan, label = self._labels.get(node.id, (None, ""))
        if plan is not node.plan:
            label = node.display_name
            self._labels[node.id] = node.plan, label
        return node.name or redact(label)  # a secret may have become known since

    def _is_inner(self, node: RunningNode) -> bool:
        return node.plan.container in self._components.nodes  # it is in a subflow instance

    def _queued(self) -> Counter[RunningNode]:
        queued: Counter[RunningNode] = Counter()
        for target, count in self._scheduler.waiting_by_target().items():
            if (node := self._components.limits.owner(target)) is not None:
                queued[node] += count
        return queued

    def _fullest(self, queued: Counter[RunningNode]) -> tuple[int, int]:
        """Return the backlog and the limit of the tab that is closest to its limit."""
        limits = self._components.limits
        waiting: Counter[Load] = Counter({load: load.in_flight for load in limits.loads().values()})
        for node, count in queued.items():
            waiting[limits.of(node.plan.container)] += count
        load = max(waiting, key=lambda load: waiting[load] / load.limit.limit, default=None)
        load = load or limits.of("")
        return waiting[load], load.limit.limit


def _row(
    node: RunningNode, counters: NodeCounters, mark: _Mark, bounds_s: Sequence[float]
) -> dict[str, Any]:
    received, sent, errors, times, totals = mark
    samples = node.samples or _NO_SAMPLES
    buckets: list[int] = []
    if samples.times.total > times.total:
        pairs = zip(samples.times.cumulative(bounds_s), times.cumulative(bounds_s), strict=True)
        buckets = [now - before for now, before in pairs]
    return {
        "name": node.name,
        "type": node.type,
        "received": counters.received - received,
        "sent": max(0, sum(counters.sent) - sent),  # a deployment may take ports away
        "errors": counters.errors - errors,
        "totals": {name: total - totals.get(name, 0) for name, total in samples.totals.items()},
        "buckets": buckets,
        "sum_s": samples.times.sum_s - times.sum_s,
    }
