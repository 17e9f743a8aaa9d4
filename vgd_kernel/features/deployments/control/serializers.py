"""Serializes deployments and workers to the JSON objects of ``openapi.yaml``."""

from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.features.deployments.condition import condition_of
from vgd_kernel.features.deployments.control.catalog import DeploymentSpec
from vgd_kernel.features.deployments.control.placement_state import PlacementMachine
from vgd_kernel.features.deployments.device_values import DeviceValues
from vgd_kernel.features.deployments.group_status import device_state, group_status, listed, members
from vgd_kernel.features.deployments.partition_map import MAIN
from vgd_kernel.features.deployments.planner import NAMED_WORKERS
from vgd_kernel.features.deployments.replicas import Copy, Phase, ReplicaSet, partition_of
from vgd_kernel.features.deployments.vitals import Vitals
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.handshake import why_outdated
from vgd_kernel.services.outboxes import Waiting
from vgd_kernel.toolkit.python.environment import BUILDING
from vgd_kernel.toolkit.telemetry.faults import Fault

Json = dict[str, Any]


def describe_deployment(
    spec: DeploymentSpec,
    machine: PlacementMachine,
    vitals: Mapping[str, Vitals] | None,
    faults: Iterable[Fault] = (),
) -> Json:
    """Return a deployment with its partitions; without them if ``vitals`` is None.

    ``vitals`` is keyed by worker address. ``faults`` are server-side, such as a route conflict.
    """
    row = spec.row
    item = machine.items.get(row.name)
    copies = list(item.wanted()) if item is not None else []
    faults = list(faults)
    workers = dict.fromkeys(
        machine.workers[copy.address].name for copy in copies if copy.address in machine.workers
    )
    runs = [copy.runs if copy.address else 0 for copy in copies if copy.address or not copy.device]
    problems = {str(problem): problem for copy in copies for problem in copy.problems}
    if item is not None:
        state = _state(item.phase)
    else:
        state = "stopped" if row.desired == "stopped" else "starting"
    reason = item.reason if item is not None else ""
    condition = condition_of(
        state, reason, copies, item, [*faults, *_not_started(copies)], machine.busy
    )
    group: Json = {}
    if item is not None and item.group_parts:
        counts, trouble = group_status(item)
        group = {"devices": counts, "worker": listed(list(workers), NAMED_WORKERS) or None}
        if trouble:
            central = condition_of(state, reason, item.planned, item, faults, machine.busy)
            reason = "; ".join(filter(None, (central["reason"].rstrip("."), trouble)))
            condition["reason"] = reason
            if state == "running" and condition["state"] != "starting":
                condition["state"] = "degraded"
    return {
        "name": row.name,
        "revision": row.revision,
        "running": min(runs, default=0) or None,
        "desired": row.desired,
        "state": state,
        "reason": _reason(condition, reason),
        "condition": condition,
        "worker": ", ".join(workers) or None,
        "labels": dict(spec.placement.labels),
        "placement": spec.placement.model_dump(exclude_unset=True)
        | ({"replicas": row.replicas[MAIN]} if MAIN in row.replicas else {}),
        "source": spec.origin.source or None,
        "folder": spec.origin.folder or None,
        "sandbox": dict(spec.sandbox),
        "owner": row.owner,
        "created": row.created,
        "updated": row.updated,
        "problems": list(problems.values()),
        "partitions": [] if vitals is None else [_partition(it, machine, vitals) for it in copies],
    } | group


def describe_outboxes(boxes: Mapping[str, Waiting]) -> Json:
    """Return how many messages are held up in outboxes, and why; the keys are their places."""
    texts = []
    for problem in sorted({box.problem for box in boxes.values()}, reverse=True):
        places = [place for place, box in boxes.items() if box.problem == problem]
        count = sum(boxes[place].messages for place in places)
        wait = "1 message waits" if count == 1 else f"{count:,} messages wait"
        texts.append(
            f"{wait} in its outbox: {problem.rstrip('.')}."
            if problem
            else f"{wait} in an outbox that no longer runs. Start or scale up the deployment to "
            f"deliver, or delete {listed(places)} to discard."
        )
    return {"messages": sum(box.messages for box in boxes.values()), "text": " ".join(texts)}


def with_stopped_waves(status: Json) -> Json:
    """Return a deployment as degraded while a stopped rollout leaves a failed revision running."""
    rollout, condition = status["rollout"], status["condition"]
    is_stopped = rollout and rollout["strategy"] == "waves" and rollout["is_held"]
    if not is_stopped or status["state"] != "running":
        return status
    reason = f"{rollout['text']} {condition['reason']}".strip()
    condition = condition | {"state": "degraded", "reason": reason}
    return status | {"reason": reason, "condition": condition}


def _not_started(copies: Iterable[Copy]) -> list[Fault]:
    """Return a fault for each instance that its device cannot run; the others keep the flow up."""
    return [
        Fault("", "", "", "not-started", f"Device {copy.device}: {copy.reason}")
        for copy in copies
        if copy.device
        and (copy.phase in ("failed", "waiting") or (copy.phase == "running" and copy.shortcoming))
    ]


def describe_devices(item: ReplicaSet, values: DeviceValues) -> list[Json]:
    """Return the devices of a group, and those that only have values so far."""
    devices, rows = members(item), []
    for name in sorted({*devices, *values.environment, *values.secrets}):
        device = devices.get(name)
        state, reason = device_state(device) if device else ("absent", "it is not in the group")
        runs = []
        if device:
            runs = [copy.runs for copy in device.wanted() if copy.address]
        rows.append({
            "name": name,
            "state": state,
            "reason": reason,
            "revision": min(runs, default=0) or None,
            "environment": sorted(values.environment.get(name, ())),
            "secrets": sorted(values.secrets.get(name, ())),
        })  # fmt: skip
    return rows


def _partition(copy: Copy, machine: PlacementMachine, vitals: Mapping[str, Vitals]) -> Json:
    card = machine.workers.get(copy.address)
    of_worker = vitals.get(copy.address) or Vitals()
    condition = condition_of(_state(copy.phase), copy.reason, [copy], busy=machine.busy)
    questions = of_worker.questions.get(copy.id, 0)
    optional = {"device": copy.device, "questions": questions}
    return {
        "name": partition_of(copy.id),
        "replica": copy.replica,
        "state": _state(copy.phase),
        "reason": _reason(condition, copy.reason),
        "condition": condition,
        "worker": card.name if card is not None else None,
        "running": copy.runs if copy.address and copy.runs else None,
        "rate": of_worker.rates.get(copy.id, 0.0),
        "queued": of_worker.queued.get(copy.id, 0),
        "when_alone": machine.when_alone(copy),
    } | {key: value for key, value in optional.items() if value}


def describe_worker(card: WorkerCard, machine: PlacementMachine, vitals: Vitals) -> Json:
    return {
        "name": card.name,
        "address": card.address,
        "labels": dict(card.labels),
        "resources": dict(card.resources),
        "version": card.version,
        "pid": card.pid,
        "embedded": card.embedded,
        "reserved": card.reserved,
        "connection": card.connection,
        "runs_dask_tasks": not card.uplink,
        "load": vitals.load,
        "memory_bytes": int(vitals.memory_bytes),
        "latency_s": vitals.latency_s,
        "packages": dict(vitals.packages),
        "undelivered": vitals.undelivered,
        "draining": card.address in machine.draining,
        "busy": machine.busy.get(card.address, ""),
        "deployments": sorted(copy.id for copy in machine.copies_on(card.address)),
    }


def describe_outdated(machine: PlacementMachine) -> list[Json]:
    """Return the workers of other releases, by name."""
    return [
        {
            "name": card.name,
            "address": card.address,
            "labels": dict(card.labels),
            "version": card.version,
            "pid": card.pid,
            "connection": card.connection,
            "deployments": machine.outdated.replicas_on(card.address),
            "reason": why_outdated(card.name, card.version),
        }
        for card in sorted(machine.outdated.cards.values(), key=lambda card: card.name)
    ]


def state_frame(status: Json) -> Json:
    """Return the state frame for canvases, given a deployment's JSON object."""
    running = status["state"] == "running"
    message = status["condition"]["reason"] or (
        f"running on {status['worker']}" if running else status["state"]
    )
    return {
        "kind": "state",
        "running": running,
        "where": "deployment",
        "state": status["state"],
        "condition": status["condition"],
        "problems": status["problems"],
        "message": message,
    }


def _reason(condition: Json, reason: str) -> str:
    """Return the top-level ``reason``, for clients that do not read ``condition``."""
    is_news = condition["state"] in ("degraded", "busy") or BUILDING in condition["reason"]
    return str(condition["reason"]) if is_news else reason


def _state(phase: Phase) -> str:
    if phase == "missing":
        return "waiting"
    return "starting" if phase in ("settling", "updating") else phase
