"""Autoscales a flow's pods and plans the placement of its replicas. No I/O.

Scaling up happens in one step, with a pod for every ``queuedPerReplica`` waiting messages. High
latency adds pods proportionally, at most doubling them, and only after all requested pods have
joined, since they may be enough. Either condition must last `PRESSED_S`, so that bursts are
ignored.

Scaling down uses the highest need of the last ``calmSeconds``, as the Kubernetes autoscaler does. A
flow that keeps up has no queue, so CPU load also counts. A newly started operator has no history,
and waits one full window.
"""

import math
import statistics
from collections import Counter, deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.deployments.control.scaling import LIGHT_LOAD
from vgd_kernel.features.deployments.partition_map import MAIN
from vgd_kernel.features.deployments.planner import REPLICA_LABEL
from vgd_kernel.features.kubernetes.operator.manifests import ordinal_of
from vgd_kernel.features.kubernetes.operator.spec import Autoscaling

PRESSED_S = 2.0
"""Two consecutive reports, since workers report every second."""


@dataclass(frozen=True, slots=True)
class Reading:
    """A flow's load metrics.

    Attributes:
        queued: The messages waiting in all its replicas.
        latencies_s: The round-trip time of each worker that has joined.
        load: The busy cores of all its workers.
    """

    queued: int
    latencies_s: Sequence[float]
    load: float


class Autoscaler:
    """Decides the number of pods for one flow."""

    def __init__(self) -> None:
        self._target: int | None = None
        self._pressed_since: float | None = None
        self._needs: deque[tuple[float, int]] = deque()

    def look(self, rules: Autoscaling, pods: int, reading: Reading, now_s: float) -> int:
        """Return the target number of pods.

        ``pods`` is the current number, which is used only for the first reading. ``now_s`` is
        monotonic.
        """
        if self._target is None:
            self._target = pods
            self._needs.append((now_s, pods))
        target, need = self._target, _pods_needed(rules, self._target, reading)
        if need <= target:
            self._pressed_since = None
        elif self._pressed_since is None:
            self._pressed_since = now_s
        elif now_s - self._pressed_since >= PRESSED_S:
            target, self._pressed_since = need, None
        # Pods that have not joined report nothing, which must not count as idle.
        floor = math.ceil(reading.load / LIGHT_LOAD) if reading.latencies_s else target
        self._needs.append((now_s, max(need, floor)))
        while self._needs[0][0] < now_s - rules.calm_seconds:
            self._needs.popleft()
        target = min(target, max(need for _, need in self._needs))
        self._target = max(rules.min_replicas, min(rules.max_replicas, target))
        return self._target


def _pods_needed(rules: Autoscaling, target: int, reading: Reading) -> int:
    need = math.ceil(reading.queued / rules.queued_per_replica)
    if reading.latencies_s:
        lateness = 1000 * statistics.median(reading.latencies_s) / rules.latency_milliseconds
        if lateness > 1:
            have_joined = len(reading.latencies_s) >= target
            need = max(need, math.ceil(target * min(lateness, 2)) if have_joined else target)
    return need


# Plans the server requests that make each pod run one replica of the flow. No I/O.
#
# The replica count follows the pods that have joined, so a hundred never start on one pod. Replicas
# are stopped or moved before their pods are deleted, so no message is lost. The server does not
# rebalance, so when a pod returns, a replica that shares another pod is moved to it.
#
# A pod with a volume or HTTP routes is *pinned* to the replica with its number. It retains that
# replica until it has left the Service and drained, so in that case the pod is deleted first.

Json = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Step:
    """A POST request to the server."""

    path: str
    body: Json = field(default_factory=dict)


def own_workers(name: str, workers: Sequence[Json]) -> dict[int, Json]:
    """Return the workers that are pods of a flow, by their ordinal."""
    numbered = ((ordinal_of(name, worker["name"]), worker) for worker in workers)
    return {ordinal: worker for ordinal, worker in numbered if ordinal is not None}


def reading_of(deployment: Json, workers: Mapping[int, Json]) -> Reading:
    """Return a flow's load metrics."""
    return Reading(
        sum(copy["queued"] for copy in deployment["partitions"]),
        [worker["latency_s"] for worker in workers.values()],
        sum(worker["load"] for worker in workers.values()),
    )


def after_outboxes(workers: Mapping[int, Json], target: int, pods: int) -> int:
    """Return the target, or more while the replicas of surplus pods have messages to deliver.

    A target of 0 stops the flow at once.
    """
    sending = [n + 1 for n, w in workers.items() if w.get("undelivered") and not w["draining"]]
    return target and max([target, *(count for count in sending if count <= pods)])


def pods_for(deployment: Json, workers: Mapping[int, Json], target: int, pods: int) -> int:
    """Return the target pod count, or more while surplus pods run replicas or send backlogs."""
    drains_itself = {} if deployment["rollout"] else _pinned(workers)
    busy = {
        copy["worker"]
        for copy in deployment["partitions"]
        if copy["state"] != "stopped"
        and not (copy["name"] == MAIN and copy["worker"] in drains_itself)
    }
    busy |= {worker["name"] for worker in workers.values() if target and worker.get("undelivered")}
    in_use = [ordinal + 1 for ordinal, worker in workers.items() if worker["name"] in busy]
    return max(target, min(pods, max(in_use, default=0)))


def steps_for(deployment: Json, workers: Mapping[int, Json], target: int) -> list[Step]:
    """Return the requests to send to the server now, in order."""
    path = f"deployments/{deployment['name']}"
    pinned = _pinned(workers)
    if (deployment["desired"] == "running") != bool(target):
        return [Step(f"{path}/{'start' if target else 'stop'}")]
    if not target or deployment["rollout"]:  # replicas are fixed during a rollout
        return []
    steps = [
        Step(f"workers/{worker['name']}/drain", {"on": ordinal >= target})
        for ordinal, worker in sorted(workers.items(), reverse=True)
        if worker["draining"] != (ordinal >= target)
    ]
    staying = {worker["name"] for ordinal, worker in workers.items() if ordinal < target}
    copies = [copy for copy in deployment["partitions"] if copy["name"] == MAIN]
    count = min(target, max(len(copies), len(staying)))
    for worker, ordinal in pinned.items():
        if ordinal < target or any(copy["worker"] == worker for copy in copies):
            count = max(count, ordinal + 1)
    if copies and count != len(copies):
        scale = Step(f"{path}/scale", {"replicas": count})
        return [scale, *steps] if count < len(copies) else [*steps, scale]
    # while pods become pinned one by one, the others may still run their replicas
    homes = {ordinal: worker for worker, ordinal in pinned.items() if ordinal < target}
    strays = [
        Step(f"{path}/move", {"replica": copy["replica"]})
        for copy in copies
        if copy["state"] == "running"
        and homes.get(copy["replica"], copy["worker"]) != copy["worker"]
    ]
    return steps or strays[:1] or _rebalance(path, copies, staying)


def _pinned(workers: Mapping[int, Json]) -> dict[str, int]:
    return {w["name"]: n for n, w in workers.items() if REPLICA_LABEL in w.get("labels", ())}


def _rebalance(path: str, copies: Sequence[Json], staying: set[str]) -> list[Step]:
    hosted = Counter(copy["worker"] for copy in copies)
    if staying <= set(hosted) or any(copy["state"] != "running" for copy in copies):
        return []
    crowded = [copy["replica"] for copy in copies if hosted[copy["worker"]] > 1]
    return [Step(f"{path}/move", {"replica": replica}) for replica in crowded[-1:]]
