"""What to ask of the server so that each pod runs one copy of the flow. Pure.

Copies follow the pods that have joined, so a hundred never start on one. Before pods go, their
copies are ended or moved, which loses no message. The server does not even out by itself: when a
pod has come back, a copy that had moved in with another is moved out again.

A pod with a volume or with HTTP routes is *pinned*: it runs only the replica of its own number. It
keeps that replica until it has left the Service and drained, so there the pod goes first.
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
    """Return how a flow is."""
    return Reading(
        sum(copy["queued"] for copy in deployment["partitions"]),
        [worker["latency_s"] for worker in workers.values()],
        sum(worker["load"] for worker in workers.values()),
    )


def pods_for(deployment: Json, workers: Mapping[int, Json], target: int, pods: int) -> int:
    """Return how many pods there may be now: the target, unless those beyond it still work."""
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
    """Return what to ask of the server now, in order."""
    path = f"deployments/{deployment['name']}"
    pinned = _pinned(workers)
    if (deployment["desired"] == "running") != bool(target):
        return [Step(f"{path}/{'start' if target else 'stop'}")]
    if not target or deployment["rollout"]:  # the server keeps the copies of a rollout as they are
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
