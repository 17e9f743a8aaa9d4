"""Plans the server requests that make each pod run one replica of the flow. No I/O.

The replica count follows the pods that have joined, so a hundred never start on one pod. Replicas
are stopped or moved before their pods are deleted, so no message is lost. The server does not
rebalance, so when a pod returns, a replica that shares another pod is moved to it.

A pod with a volume or HTTP routes is *pinned* to the replica with its number. It retains that
replica until it has left the Service and drained, so in that case the pod is deleted first.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.deployments.planner import REPLICA_LABEL
from vgd_kernel.features.kubernetes.operator.manifests import ordinal_of
from vgd_kernel.features.kubernetes.operator.scaling import Reading
from vgd_kernel.model.distribution.partition_map import MAIN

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


def pods_for(deployment: Json, workers: Mapping[int, Json], target: int, pods: int) -> int:
    """Return the target pod count, or more while the surplus pods still run replicas."""
    drains_itself = {} if deployment["rollout"] else _pinned(workers)
    busy = {
        copy["worker"]
        for copy in deployment["partitions"]
        if copy["state"] != "stopped"
        and not (copy["name"] == MAIN and copy["worker"] in drains_itself)
    }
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
    return steps or strays[:1] or _evening_out(path, copies, staying)


def _pinned(workers: Mapping[int, Json]) -> dict[str, int]:
    return {w["name"]: n for n, w in workers.items() if REPLICA_LABEL in w.get("labels", ())}


def _evening_out(path: str, copies: Sequence[Json], staying: set[str]) -> list[Step]:
    hosted = Counter(copy["worker"] for copy in copies)
    if staying <= set(hosted) or any(copy["state"] != "running" for copy in copies):
        return []
    crowded = [copy["replica"] for copy in copies if hosted[copy["worker"]] > 1]
    return [Step(f"{path}/move", {"replica": replica}) for replica in crowded[-1:]]
