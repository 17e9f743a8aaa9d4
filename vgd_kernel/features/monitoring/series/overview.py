"""The health overview of all flows, now or at a past time. Pure, except for reading the store.

A flow is *failing* when it does not run or 5 % of its messages fail, and *degraded* when it has any
other problem. Its ``reason`` describes the most serious one; ``vgd ps``, ``vgd top`` and the
Deployments panel all show it.

``health`` is for programs, sorting and colors. Users see the ``label``: the state of the
deployment's condition, as in ``vgd ps``, refined by the health for a running flow.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from vgd_kernel.features.monitoring.series.levels import ALL_FLOWS, FLOW_SERIES, flow_levels
from vgd_kernel.features.monitoring.series.store import SeriesStore
from vgd_kernel.model.telemetry.faults import shown
from vgd_kernel.services.telemetry.snapshot import Snapshot

Json = dict[str, Any]

HEALTHS = ("failing", "degraded", "healthy", "stopped")
"""In the order in which flows are listed."""

_RUNNING = {"failing": "running with errors", "degraded": "running with warnings"}

FAILING_SHARE, DEGRADED_SHARE = 0.05, 0.01
"""Errors for each message that enters."""

FULL_QUEUE_SHARE = 0.8


def overview_now(
    snapshot: Snapshot,
    deployments: Sequence[Mapping[str, Any]],
    alerts: Iterable[Mapping[str, Any]],
) -> Json:
    """Return the overview of the newest snapshot; deployments and alerts are their JSON."""
    firing: dict[str, list[Mapping[str, Any]]] = defaultdict(list)
    for alert in alerts:
        if alert["state"] == "firing" and not alert["silenced"] and alert["severity"] != "info":
            firing[alert["labels"].get("flow", "")].append(alert)
    rows = []
    for deployment in deployments:
        name = deployment["name"]
        levels = flow_levels(snapshot, name) | {"revision": deployment["revision"]}
        verdicts = [
            *_by_state(deployment),
            *_by_errors(levels, _worst_node(snapshot, name) if levels.get("errors") else ""),
            *_by_queue(snapshot, name),
            *_by_outbox(snapshot, name),
            *_by_services(deployment),
            *(("degraded", alert["summary"]) for alert in firing[name]),
        ]
        rows.append(_row(name, levels, verdicts, shown(deployment)["state"]))
    return _overview(snapshot.time_s, rows, flow_levels(snapshot, ALL_FLOWS), is_live=True)


def overview_at(store: SeriesStore, time_s: float, *, within_s: float) -> Json:
    """Return the overview from the last samples within ``within_s`` before a time.

    Coarser values are used where only those remain.
    """
    flows: dict[str, dict[str, float]] = defaultdict(dict)
    for span_s in (within_s, 60.0, 900.0):
        start_s = time_s - span_s
        for short, name in FLOW_SERIES.items():
            for series in store.read(name, start_s=start_s, end_s=time_s):
                flows[series.labels["flow"]][short] = series.values[-1]
        if flows:
            break
    total = flows.pop(ALL_FLOWS, {})
    rows = []
    for name, levels in flows.items():
        verdicts, state = _by_errors(levels, ""), "running"
        if "up" not in levels:
            verdicts, state = [("stopped", "")], "stopped"
        elif levels["up"] < 1:
            verdicts.insert(0, ("failing", "It was not running."))
            state = "not running"
        elif levels.get("faults"):
            verdicts.insert(0, ("degraded", "Some of its nodes were failing."))
            state = "degraded"
        rows.append(_row(name, levels, verdicts, state))
    return _overview(time_s, rows, total, is_live=False)


Verdict = tuple[str, str]
"""A health, and the sentence that says why."""


def _by_state(deployment: Mapping[str, Any]) -> list[Verdict]:
    condition = shown(deployment)
    state, reason = condition["state"], condition["reason"]
    if deployment["desired"] != "running":
        return [("stopped", reason)]
    if state == "running":
        return []
    health = "degraded" if state in ("starting", "busy", "degraded") else "failing"
    return [(health, reason or f"It is {state}.")]


def _by_errors(levels: Mapping[str, float], node: str) -> list[Verdict]:
    errors = levels.get("errors", 0.0)
    share = errors / max(levels.get("inputs") or levels.get("messages", 0.0), errors, 1e-9)
    if share < DEGRADED_SHARE:
        return []
    sentence = f"{share * 100:.0f} % of its messages fail{f', mostly in {node}' if node else ''}."
    return [("failing" if share >= FAILING_SHARE else "degraded", sentence)]


def _worst_node(snapshot: Snapshot, flow: str) -> str:
    nodes = [sample.labels for sample in snapshot.select("vgd_node_info", flow=flow)]
    errors = {
        it.labels["node"] for it in snapshot.select("vgd_node_errors_total", flow=flow) if it.value
    }
    worst = max(
        (node for node in nodes if node["node"] in errors),
        key=lambda node: snapshot.increase("vgd_node_errors_total", flow=flow, node=node["node"]),
        default=None,
    )
    return "" if worst is None else f'"{worst["label"]}"'


def _by_queue(snapshot: Snapshot, flow: str) -> list[Verdict]:
    for queued in snapshot.select("vgd_flow_queued", flow=flow):
        limit = queued.value and snapshot.total("vgd_flow_queue_limit", **queued.labels)
        if limit and queued.value >= FULL_QUEUE_SHARE * limit:
            return [
                ("degraded", f"{queued.value:,.0f} messages are queued; the limit is {limit:,.0f}.")
            ]
    return []


def _by_outbox(snapshot: Snapshot, flow: str) -> list[Verdict]:
    if snapshot.increase("vgd_node_counted_total", flow=flow, what="stalled_seconds"):
        return [("degraded", "Its outbox cannot deliver; messages are buffered on disk.")]
    return []


def _by_services(deployment: Mapping[str, Any]) -> list[Verdict]:
    """Return the verdicts of fitness functions, healing and a rollout."""
    fitness, healing, rollout = (
        deployment.get(key) or {} for key in ("health", "healing", "rollout")
    )
    verdicts = []
    if healing.get("incidents"):
        verdicts.append(("degraded", healing["sentence"]))
    if fitness.get("state") == "unhealthy":
        verdicts.append(("degraded", fitness["text"]))
    if rollout:
        verdicts.append(("degraded" if rollout.get("is_held") else "healthy", rollout["text"]))
    return verdicts


def _row(name: str, levels: Mapping[str, float], verdicts: Sequence[Verdict], state: str) -> Json:
    if verdicts and verdicts[0][0] == "stopped":
        verdicts = verdicts[:1]
    health, reason = min(verdicts, key=lambda it: HEALTHS.index(it[0]), default=("healthy", ""))
    if state == "degraded":
        reason = verdicts[0][1]  # the cause, not the errors that follow from it
    label = _RUNNING.get(health, health) if state == "running" else state
    return {"name": name, "health": health, "label": label, "reason": reason, **_metrics(levels)}


def _metrics(levels: Mapping[str, float]) -> Json:
    return {short: levels.get(short) for short in FLOW_SERIES}


def _overview(
    time_s: float, rows: list[Json], total: Mapping[str, float], *, is_live: bool
) -> Json:
    counts = Counter(row["health"] for row in rows)
    return {
        "time": time_s,
        "is_live": is_live,
        "counts": {health: counts[health] for health in HEALTHS},
        "total": _metrics(total),
        "flows": sorted(rows, key=lambda row: (HEALTHS.index(row["health"]), row["name"])),
    }
