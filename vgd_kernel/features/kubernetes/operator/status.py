"""Computes a resource's status, and the events for changes to it. No I/O.

``Accepted`` means that the server has this generation's flow, and ``Ready`` that the flow runs on
all pods. While a change is rejected, the previous revision keeps running.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.deployments.partition_map import MAIN
from vgd_kernel.features.deployments.planner import missing_modules
from vgd_kernel.features.kubernetes.api import Json
from vgd_kernel.features.kubernetes.operator.document import Needs
from vgd_kernel.features.kubernetes.operator.manifests import FLOW_LABEL, claim_in, reference_to
from vgd_kernel.toolkit.telemetry.faults import shown

MESSAGE_LENGTH = 1000
"""An event may have 1,024 characters."""

_IN_PROGRESS = frozenset({
    "MovingData", "RollingOut", "Scaling", "Starting", "Stopped", "WaitingForRollout",
    "WaitingForVolume",
})  # fmt: skip


@dataclass(frozen=True, slots=True)
class Condition:
    """A status condition; ``holds`` is None if it is unknown."""

    holds: bool | None
    reason: str
    message: str


@dataclass(frozen=True, slots=True)
class Observation:
    """The state that a reconciliation pass observed.

    Attributes:
        accepted: Whether the server has the flow.
        deployment: The server's description; None if it has no deployment for this resource.
        workers: The StatefulSet, if any.
        joined: The number of pods that the server knows as workers.
        target: The desired number of pods.
        moving: The progress of a migration to volumes, if any.
        absent: The first pod that has not joined the server.
        unused_claim: The name of the first volume that a scale-down has left behind.
        is_delivering: ``target`` includes surplus pods that still have messages to deliver.
    """

    accepted: Condition
    deployment: Mapping[str, Any] | None = None
    workers: Mapping[str, Any] | None = None
    joined: int = 0
    target: int = 0
    needs: Needs = field(default_factory=Needs)
    moving: Condition | None = None
    absent: Json | None = None
    unused_claim: str = ""
    is_delivering: bool = False


def status_of(resource: Json, seen: Observation, now: str) -> Json:
    """Return the status after a pass; ``now`` is the time in RFC 3339."""
    copies = seen.deployment["partitions"] if seen.deployment else []
    return {
        "observedGeneration": resource["metadata"]["generation"],
        "selector": f"{FLOW_LABEL}={resource['metadata']['name']}",
        "replicas": (seen.workers or {}).get("status", {}).get("replicas", 0),
        "desiredReplicas": seen.target,
        "readyReplicas": _running_on(copies),
        "revision": seen.deployment["revision"] if seen.deployment else 0,
        "queued": sum(copy["queued"] for copy in copies),
        "conditions": _conditions(
            resource, {"Accepted": seen.accepted, "Ready": _ready(seen)}, now
        ),
    }


def status_after_failure(resource: Json, ready: Condition, now: str) -> Json:
    """Return the status after a failed pass, preserving the previous metrics."""
    conditions = _conditions(resource, {"Ready": ready}, now)
    return {**resource.get("status", {}), "conditions": conditions}


def _running_on(copies: list[Json]) -> int:
    return len({copy["worker"] for copy in copies if copy["state"] == "running"})


def _ready(seen: Observation) -> Condition:
    deployment, target = seen.deployment, seen.target
    runs = deployment is not None and deployment["state"] == "running"
    still_running = (
        f" Revision {deployment['running']} keeps running." if deployment and runs else ""
    )
    if deployment is None or not seen.accepted.holds:
        return Condition(False, seen.accepted.reason, seen.accepted.message + still_running)
    if missing := missing_modules(deployment["reason"]):
        return Condition(
            False,
            "MissingPackages",
            f"The image cannot run this flow: {missing}. Set spec.image to the server's image, "
            "which has tables, reports, Excel and SQL, or to an image built with WORKER_EXTRAS."
            + still_running,
        )
    if seen.moving is not None and deployment["state"] != "failed":
        return seen.moving
    if not target:
        return Condition(False, "Stopped", "spec.replicas is 0.")
    if (problem := _deployment_problem(deployment)) is not None:
        return problem
    if (problem := _pod_problem(seen, deployment)) is not None:
        return problem
    where = "1 pod" if target == 1 else f"{target} pods"
    text = f"Revision {deployment['revision']} is running on {where}."
    return Condition(True, "Running", text + _data_notes(seen))


def _deployment_problem(deployment: Mapping[str, Any]) -> Condition | None:
    """Return why the deployment is not ready according to the server, or None."""
    if deployment["state"] == "failed":
        return Condition(False, "Failed", deployment["reason"])
    if deployment["rollout"]:
        return Condition(False, "RollingOut", deployment["rollout"]["text"])
    if f"revision {deployment['revision']} could not be applied" in deployment["reason"]:
        return Condition(False, "Failed", deployment["reason"])
    condition = shown(deployment)
    if deployment["state"] == "running" and condition["state"] not in ("running", "busy"):
        return Condition(False, condition["state"].capitalize(), condition["reason"])
    return None


def _pod_problem(seen: Observation, deployment: Mapping[str, Any]) -> Condition | None:
    """Return why not all pods run the current revision yet, or None."""
    target = seen.target
    workers = seen.workers or {"metadata": {}}
    pods = workers.get("status", {})
    if seen.joined != target or pods.get("replicas") != target:
        return Condition(
            False,
            "Scaling" if seen.joined else "Starting",
            f"{seen.joined} of {target} pods have joined the server.{_obstacle(seen.absent)} "
            "If this persists, run: "
            f"kubectl describe statefulsets,pods -l {FLOW_LABEL}={deployment['name']}",
        )
    is_current = pods.get("observedGeneration") == workers["metadata"].get("generation")
    if not is_current or pods.get("updatedReplicas") != target:
        return Condition(False, "RollingOut", "The pods are being replaced.")
    main = [copy for copy in deployment["partitions"] if copy["name"] == MAIN]
    runs = deployment["state"] == "running" and deployment["running"] == deployment["revision"]
    if not runs or (main and _running_on(main) < target):
        return Condition(False, "Starting", deployment["reason"] or "The replicas are starting.")
    if pods.get("readyReplicas", 0) < target:
        return Condition(False, "Starting", "The pods have not passed their readiness probes yet.")
    return None


def _data_notes(seen: Observation) -> str:
    """Return sentences about the data that the pods hold, each with a leading space."""
    workers = seen.workers or {"metadata": {}}
    text = ""
    if seen.needs.stores_data and claim_in(dict(workers)) is None:
        text += " It has no volume, so its data is lost when a pod is replaced; see spec.storage."
    elif seen.needs.stores_data and seen.target > 1:
        text += " Each pod has its own tables and files."
    if seen.is_delivering:
        text += " Scaling down waits until the surplus pods have delivered their waiting messages."
    if seen.unused_claim:
        text += (
            " The rows, files and undelivered outbox messages of removed pods stay on their "
            f"volumes, starting with {seen.unused_claim}. Scale up to use them, or delete those "
            "claims to discard them."
        )
    return text


def _obstacle(pod: Json | None) -> str:
    """Return a sentence on why Kubernetes cannot schedule or start a pod, if it gives a cause."""
    if pod is None:
        return ""
    status = pod.get("status", {})
    states = [each for each in status.get("conditions", ()) if each["type"] == "PodScheduled"]
    states += [each["state"].get("waiting", {}) for each in status.get("containerStatuses", ())]
    cause = next((state["message"] for state in states if state.get("message")), "")
    return cause and f" {pod['metadata']['name']}: {cause[: MESSAGE_LENGTH // 2].rstrip('.')}."


def _conditions(resource: Json, news: Mapping[str, Condition], now: str) -> list[Json]:
    conditions = _by_type(resource.get("status", {}))
    for kind, condition in news.items():
        status = "Unknown" if condition.holds is None else str(condition.holds)
        before = conditions.get(kind, {})
        is_same = before.get("status") == status
        conditions[kind] = {
            "type": kind,
            "status": status,
            "reason": condition.reason,
            "message": condition.message[:MESSAGE_LENGTH],
            "observedGeneration": resource["metadata"]["generation"],
            "lastTransitionTime": before["lastTransitionTime"] if is_same else now,
        }
    return [conditions[kind] for kind in sorted(conditions)]


def _by_type(status: Json) -> dict[str, Json]:
    return {condition["type"]: condition for condition in status.get("conditions", ())}


def events_for(resource: Json, status: Json, now: str) -> list[Json]:
    """Return the events for the differences between a new status and the current one."""
    before = resource.get("status", {})
    news: dict[str, tuple[bool, str]] = {}
    for kind, condition in _by_type(status).items():
        earlier, reason = _by_type(before).get(kind, {}), condition["reason"]
        keys = ("reason", "message") if kind == "Accepted" else ("reason",)
        if any(earlier.get(key) != condition[key] for key in keys):
            is_normal = condition["status"] == "True" or reason in _IN_PROGRESS
            news.setdefault(reason, (is_normal, condition["message"]))
    earlier_pods, pods = before.get("desiredReplicas"), status.get("desiredReplicas")
    if earlier_pods and earlier_pods != pods:
        news["Scaling"] = True, f"From {earlier_pods} to {pods} pods; {status['queued']:,} queued."
    metadata = resource["metadata"]
    return [
        {
            "apiVersion": "v1",
            "kind": "Event",
            "metadata": {"generateName": f"{metadata['name']}-"},
            "involvedObject": {**reference_to(resource), "namespace": metadata["namespace"]},
            "type": "Normal" if is_normal else "Warning",
            "reason": reason,
            "message": message,
            "source": {"component": "visualgriddev-operator"},
            "firstTimestamp": now,
            "lastTimestamp": now,
            "count": 1,
        }
        for reason, (is_normal, message) in news.items()
    ]
