"""Builds the health overview of all flows, now or at a past time. Only reads the store.

A flow is *failing* when it does not run or 5 % of its messages fail, and *degraded* when it has any
other problem. Its ``reason`` describes the most serious one; ``vgd ps``, ``vgd top`` and the
Deployments panel all show it.

``health`` is for programs, sorting and colors. Users see the ``label``: the state of the
deployment's condition, as in ``vgd ps``, refined by the health for a running flow.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from vgd_kernel.features.monitoring.series.levels import ALL_FLOWS, FLOW_SERIES, flow_levels
from vgd_kernel.features.monitoring.series.store import STEPS_S, Key, SeriesStore, series_key
from vgd_kernel.services.telemetry.snapshot import Snapshot
from vgd_kernel.toolkit.telemetry.faults import shown

Json = dict[str, Any]

HEALTHS = ("failing", "degraded", "healthy", "stopped")
"""In the order in which flows are listed."""

_RUNNING = {"failing": "running with errors", "degraded": "running with warnings"}

FAILING_SHARE, DEGRADED_SHARE = 0.05, 0.01
"""Errors for each message that enters."""

FULL_QUEUE_SHARE = 0.8

WARNING = "vgd_flow_warning"


def overview_now(
    snapshot: Snapshot,
    deployments: Sequence[Mapping[str, Any]],
    alerts: Iterable[Mapping[str, Any]],
) -> Json:
    """Return the overview of the newest snapshot; deployments and alerts are their JSON."""
    firing = _firing(alerts)
    rows = []
    for deployment in deployments:
        name = deployment["name"]
        levels = flow_levels(snapshot, name) | {"revision": deployment["revision"]}
        verdicts = [
            *_by_state(deployment),
            *_by_errors(levels, _worst_node(snapshot, name) if levels.get("errors") else ""),
            *_by_queue(snapshot, name),
            *_by_outbox(deployment),
            *_by_services(deployment),
            *(("degraded", alert["summary"]) for alert in firing[name]),
            *_by_dead_letters(deployment),
        ]
        rows.append(_row(name, levels, verdicts, shown(deployment)["state"]))
    return _overview(snapshot.time_s, rows, flow_levels(snapshot, ALL_FLOWS), is_live=True)


def _firing(alerts: Iterable[Mapping[str, Any]]) -> dict[str, list[Mapping[str, Any]]]:
    firing: dict[str, list[Mapping[str, Any]]] = defaultdict(list)
    for alert in alerts:
        if alert["state"] == "firing" and not alert["silenced"] and alert["severity"] != "info":
            firing[alert["labels"].get("flow", "")].append(alert)
    return firing


def warnings_of(
    snapshot: Snapshot,
    deployments: Iterable[Mapping[str, Any]],
    alerts: Iterable[Mapping[str, Any]],
) -> Iterator[tuple[Key, float]]:
    """Yield a point for each flow with a warning that its levels do not show.

    The reasons leave out figures, because each wording is a series.
    """
    firing = _firing(alerts)
    for deployment in deployments:
        name = deployment["name"]
        causes = {
            "Its queue was nearly full.": _by_queue(snapshot, name),
            "Messages were waiting in its outbox.": _by_outbox(deployment),
            "It had an incident, exceeded a limit, or had a rollout on hold.": any(
                health != "healthy" for health, _ in _by_services(deployment)
            ),
            **{
                f"The alert {alert['labels']['alertname']} was firing.": 1 for alert in firing[name]
            },
            f"It was {shown(deployment)['state']}.": _by_state(deployment),
            "Failed messages had gone to its dead-letter queue.": _by_dead_letters(deployment),
        }
        if reason := next(filter(causes.get, causes), ""):
            yield series_key(WARNING, flow=name, reason=reason), 1


def overview_at(store: SeriesStore, time_s: float, *, within_s: float) -> Json:
    """Return the overview from the last snapshot within ``within_s`` before a time.

    Coarser values are used where only those remain.
    """
    flows: dict[str, dict[str, float]] = defaultdict(dict)
    warnings: dict[str, str] = {}
    shorts = {name: short for short, name in FLOW_SERIES.items()}
    for span_s in (within_s, *STEPS_S[1:]):
        recent = [
            series
            for name in (*shorts, WARNING)
            for series in store.read(name, start_s=time_s - span_s, end_s=time_s)
        ]
        last_s = max((series.times[-1] for series in recent), default=None)
        if last_s is not None and (span_s == within_s or last_s % span_s == 0):  # or it is a gap
            for series in (each for each in recent if each.times[-1] == last_s):
                if series.name == WARNING:
                    warnings[series.labels["flow"]] = series.labels["reason"]
                else:
                    flows[series.labels["flow"]][shorts[series.name]] = series.values[-1]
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
        elif name in warnings:
            verdicts.append(("degraded", warnings[name]))
        rows.append(_row(name, levels, verdicts, state))
    return _overview(time_s, rows, total, is_live=False)


Verdict = tuple[str, str]
"""A health, and the sentence that says why."""


def _by_state(deployment: Mapping[str, Any]) -> list[Verdict]:
    condition = shown(deployment)
    state, reason = condition["state"], condition["reason"]
    if deployment["desired"] != "running":
        return [("stopped", reason or deployment.get("outboxes", {}).get("text", ""))]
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


def _by_outbox(deployment: Mapping[str, Any]) -> list[Verdict]:
    if "outboxes" in deployment:
        return [("degraded", deployment["outboxes"]["text"])]
    return []


def _by_services(deployment: Mapping[str, Any]) -> list[Verdict]:
    """Return the verdicts of fitness functions, healing, a rollout and a rollback."""
    fitness, healing, rollout = (
        deployment.get(key) or {} for key in ("health", "healing", "rollout")
    )
    verdicts = []
    if healing.get("incidents") and not healing.get("is_contained"):
        verdicts.append(("degraded", healing["sentence"]))
    if fitness.get("state") == "unhealthy":
        verdicts.append(("degraded", fitness["text"]))
    if rollout:
        verdicts.append(("degraded" if rollout.get("is_held") else "healthy", rollout["text"]))
    if holds := deployment.get("held_models"):
        verdicts.append(("healthy", holds))
    return verdicts


def _by_dead_letters(deployment: Mapping[str, Any]) -> list[Verdict]:
    """Count the messages that failed recently; the error of the first one may be long past."""
    healing = deployment.get("healing") or {}
    if not healing.get("is_contained"):
        return []
    count = "1 message" if healing["set_aside"] == 1 else f"{healing['set_aside']:,} messages"
    return [("degraded", f"Its dead-letter queue has {count}.")]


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
