"""Computes resource forecasts and capacity from time series; urgent forecasts become symptoms."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from vgd_kernel.features.healing import steps
from vgd_kernel.features.healing.analysis import CROWDED, Findings
from vgd_kernel.features.healing.forecasts import (
    DAY_S,
    POINTS,
    SLOT_S,
    WINDOWS,
    Forecast,
    Resource,
    Usage,
    capacity,
    most_relevant,
    rising,
    until_quiet_s,
)
from vgd_kernel.features.healing.incidents import Json, Key, Step, Subject, Symptom
from vgd_kernel.features.healing.readings import Observation

if TYPE_CHECKING:
    from vgd_kernel.features.monitoring.series.store import Series, SeriesStore
    from vgd_kernel.services.telemetry.snapshot import Snapshot

SERIES: Mapping[Resource, str] = {
    "memory": "vgd_worker_memory_bytes",
    "disk": "vgd_worker_disk_bytes",
    "cpu": "vgd_worker_cpu_cores",
}
"""The series that each resource is recorded in."""

TRAFFIC = "vgd_flow_inputs_per_second"

AT_LIMIT = 0.95
"""A level this near its limit no longer rises, but is not healthy either."""


@dataclass(frozen=True, slots=True)
class Outlook:
    """The forecasts and capacity that follow from the time series.

    Attributes:
        forecasts: The rising resources.
        quiet_in_s: Time to the best moment for replacing a worker whose memory is running out.
        doubtful: Resources that are at their limit or unmeasured.
        capacity: See `forecasts.capacity`.
    """

    forecasts: tuple[Forecast, ...] = ()
    quiet_in_s: Mapping[str, float] = field(default_factory=dict)
    doubtful: frozenset[Key] = frozenset()
    capacity: Json = field(default_factory=lambda: capacity((), 0.0))


def look_ahead(
    series: SeriesStore, snapshot: Snapshot, hosts: Mapping[str, str], *, since: float
) -> Outlook:
    """Return the outlook. Blocks on the store.

    ``hosts`` maps workers to machines, whose disk and free memory they share. Samples before
    ``since`` precede a clock jump, and are not used for slopes.
    """
    now, doubtful = snapshot.time_s, set()
    forecasts: list[Forecast] = []
    first_on = {host: worker for worker, host in sorted(hosts.items(), reverse=True)}
    for worker, host in hosts.items():
        for resource in SERIES:
            if resource == "disk" and first_on[host] != worker:
                continue
            value, limit = _level(snapshot, resource, worker)
            if value is None or limit is None or value >= AT_LIMIT * limit:
                doubtful.add(Key(Subject(worker=worker), resource))
            if limit is not None:
                windows = _forecasts(series, resource, worker, limit, now=now, since=since)
                forecasts += filter(None, [most_relevant(list(windows))])
    leaking = [f for f in forecasts if f.resource == "memory" and f.is_urgent]
    traffic = _summed(series.read(TRAFFIC, {"flow": ""}, **_last_days(now, 7))) if leaking else {}
    quiet_in_s = {
        f.worker: until_quiet_s(traffic, now=now, within_s=f.trend.left_s(f.limit)[0] / 2)
        for f in leaking
    }
    uses = list(_usages(series, snapshot, first_on.values()))
    return Outlook(tuple(forecasts), quiet_in_s, frozenset(doubtful), capacity(uses, now))


def _level(
    snapshot: Snapshot, resource: Resource, worker: str
) -> tuple[float | None, float | None]:
    """Return the level of a resource and its limit."""

    def read(name: str) -> float | None:
        return snapshot.total(f"vgd_worker_{name}", worker=worker)

    if resource == "disk":
        return read("disk_bytes"), read("disk_limit_bytes")
    if resource == "cpu":
        cores = read("cpu_limit_cores")
        return read("cpu_cores"), cores and cores * CROWDED
    used, free = read("memory_bytes"), read("memory_available_bytes")
    return used, None if used is None or free is None else used + free


def _forecasts(
    series: SeriesStore, resource: Resource, worker: str, limit: float, *, now: float, since: float
) -> Iterator[Forecast]:
    for window_s, horizon_s in WINDOWS[resource]:
        step_s = next((step for step in (SLOT_S, 60.0) if step <= window_s / POINTS), 0.0)
        start_s = max(now - window_s, since)
        for history in series.read(
            SERIES[resource], {"worker": worker}, start_s=start_s, end_s=now, step_s=step_s
        ):
            fills = resource != "cpu"
            trend = rising(history.times, history.values, now=now, window_s=window_s, fills=fills)
            if trend is not None:
                yield Forecast(resource, worker, now, trend, limit, horizon_s)


def _usages(
    series: SeriesStore, snapshot: Snapshot, one_per_host: Iterable[str]
) -> Iterator[Usage]:
    now = snapshot.time_s
    used = snapshot.total("vgd_worker_memory_bytes")
    if used is None:
        return
    free = (snapshot.total("vgd_worker_memory_available_bytes", worker=w) for w in one_per_host)
    memory = _summed(series.read(SERIES["memory"], **_last_days(now, 30)))
    yield Usage("memory", memory | {now: used}, used + sum(filter(None, free)))
    cores = snapshot.total("vgd_worker_cpu_limit_cores") or 0.0
    yield Usage("cpu", _summed(series.read(SERIES["cpu"], **_last_days(now, 30))), cores * CROWDED)


def _last_days(now: float, days: int) -> Json:
    return {"start_s": now - days * DAY_S, "end_s": now, "step_s": SLOT_S}


def _summed(histories: Iterable[Series]) -> dict[float, float]:
    levels: defaultdict[float, float] = defaultdict(float)
    for history in histories:
        for time, value in zip(history.times, history.values, strict=True):
            levels[time] += value
    return dict(levels)


def add_predictions(findings: Findings, outlook: Outlook, seen: Observation) -> None:
    """Add a symptom for each urgent forecast of a worker that is still there."""
    findings.unmeasured |= outlook.doubtful
    for forecast in outlook.forecasts:
        if forecast.is_urgent and forecast.worker in seen.workers:
            key = Key(Subject(worker=forecast.worker), forecast.resource)
            findings.symptoms[key] = Symptom(key, forecast.clause, _steps(forecast, outlook, seen))


def _steps(forecast: Forecast, outlook: Outlook, seen: Observation) -> tuple[Step, ...]:
    worker, hosted = seen.workers[forecast.worker], seen.copies_on(forecast.worker)
    if forecast.resource == "disk" or any(flow.is_rolling for flow, _ in hosted):
        return ()
    if forecast.resource == "memory":
        delay_s = outlook.quiet_in_s.get(worker.name, 0.0)
        # the leaking replica is unknown, so propose restarting the likeliest
        busiest = steps.restart_copy(hosted[0][1]) if hosted and not worker.is_own else None
        return steps.applicable(steps.restart_worker(worker, delay_s=delay_s), busiest)
    moving = steps.move_copy(hosted[0][1], seen) if len(hosted) > 1 else None
    return steps.applicable(moving, steps.add_worker(worker, seen))
