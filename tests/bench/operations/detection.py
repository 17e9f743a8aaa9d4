"""What healing sees in generated traces and in a real series: false alarms, and how early.

An alarm is an incident that the product's own analysis, forecasts and healer open. The rounds are a
minute long here, and forecasts are made every ten minutes instead of every minute.
"""

from __future__ import annotations

import csv
import io
import statistics
import subprocess
import sys
import tempfile
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from itertools import pairwise
from pathlib import Path

from figures import Measure, Row

from operations import traces
from operations.traces import DAY, DAYS, Trace
from vgd_kernel.features.healing.analysis import Analysis, Findings
from vgd_kernel.features.healing.forecasts import (
    POINTS,
    WINDOWS,
    Forecast,
    Resource,
    most_relevant,
    rising,
)
from vgd_kernel.features.healing.outlook import Outlook, add_predictions
from vgd_kernel.features.healing.readings import (
    FlowReading,
    NodeReading,
    Observation,
    ReplicaReading,
    WorkerReading,
)
from vgd_kernel.features.healing.settings import HealingSettings
from vgd_kernel.features.healing.state_machine import Healer, Round

FROM = 6 * DAY
"""Alarms count from this minute on; the days before are history."""

FORECAST_EVERY = 10
RIVER = "river==0.22.0"
WORKERS = {"w": WorkerReading("w", 0.1)}


def detection_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Early warnings on generated traces.

    The product's analysis, forecasts and healer process generated metrics with and without a fault,
    and every incident counts as an alarm. Forecasts are made every ten minutes instead of every
    minute.
    """
    count = 2 if quick else 20
    clean = [alarms(traces.generate(seed)) for seed in range(2000, 2000 + 2 * count)]
    per_day = sum(map(len, clean)) / (len(clean) * (DAYS - FROM / DAY))
    yield Row("traces: false alarms", "a day", per_day, len(clean))
    for fault, kinds in (("leak", {"memory"}), ("disk", {"disk"})):
        leads = [lead(traces.generate(seed, fault), kinds) for seed in range(3000, 3000 + count)]
        yield Row(f"traces, {fault}: seen less than 2 h ahead", "traces", _late(leads), count)
        yield Row(f"traces, {fault}: median warning time", "min", statistics.median(leads), count)
        yield Row(f"traces, {fault}: shortest warning time", "min", min(leads), count)
    slow = (traces.generate(seed, "slow") for seed in range(3000, 3000 + count))
    leads = [lead(trace, {"slow", "backlog"}) for trace in slow]
    yield Row(
        "traces, slow service: median delay of the alarm", "min", -statistics.median(leads), count
    )


def _late(leads: Sequence[int]) -> int:
    return sum(minutes < 120 for minutes in leads)


def lead(trace: Trace, kinds: set[str]) -> int:
    """Return the minutes from the first alarm of these kinds to the impact; negative when late."""
    begin = trace.onset - 8 * 60  # enough to learn what is usual
    seen = (
        minute for minute, kind in alarms(trace, begin) if minute >= trace.onset and kind in kinds
    )
    return trace.impact - next(seen, DAYS * DAY + DAY)


def alarms(trace: Trace, begin: int = FROM) -> list[tuple[int, str]]:
    """Return minute and kind of each incident from a minute on."""
    analysis, healer, outlook = Analysis(), Healer(HealingSettings(healing="dry-run")), Outlook()
    signals, times = trace.signals, [minute * 60.0 for minute in range(DAYS * DAY)]
    limits: Mapping[Resource, float] = {"memory": traces.MEMORY_LIMIT, "disk": traces.DISK_LIMIT}
    for minute in range(begin - 60, min(DAYS * DAY, trace.impact + 60 if trace.onset else 10**9)):
        node = NodeReading("n", signals["messages"][minute], signals["failures"][minute])
        fullness = signals["queued"][minute] / traces.QUEUE_LIMIT
        copy = ReplicaReading(
            "f", "w", nodes={"n": node}, fullness=fullness, p99_s=signals["p99_s"][minute]
        )
        seen = Observation({"f": FlowReading("f", 1, [copy])}, WORKERS)
        findings = analysis.analyze(seen, 60.0)
        if minute % FORECAST_EVERY == 0:
            outlook = _outlook(times, signals, limits, times[minute])
        add_predictions(findings, outlook, seen)
        healer.handle(Round(findings, times[minute], 60.0))
    opened = [(int(each.opened / 60), each.key.kind) for each in healer.incidents.values()]
    return [(minute, kind) for minute, kind in opened if minute >= begin]


def _outlook(
    times: Sequence[float],
    signals: Mapping[str, Sequence[float]],
    limits: Mapping[Resource, float],
    now: float,
) -> Outlook:
    forecasts = []
    for resource, limit in limits.items():
        windows = []
        for window_s, horizon_s in WINDOWS[resource]:
            first, last = bisect_left(times, now - window_s), bisect_right(times, now)
            part = slice(first, last, max(1, (last - first) // (8 * POINTS)))
            fills = resource != "cpu"
            trend = rising(
                times[part], signals[resource][part], now=now, window_s=window_s, fills=fills
            )
            if trend is not None:
                windows.append(Forecast(resource, "w", now, trend, limit, horizon_s))
        forecasts += filter(None, [most_relevant(windows)])
    return Outlook(tuple(forecasts))


def water_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Early warnings on a real series.

    The hourly flow of a water main, which comes with river, stands for a worker's load, with a
    limit 10% above its median. All alarms count, although the series has four real disturbances.
    """
    hours = water_flow()
    times, values = [], []
    for (begin_s, before), (end_s, after) in pairwise(hours):
        for time_s in range(int(begin_s), int(end_s), 300):
            times.append(float(time_s))
            values.append(before + (after - before) * (time_s - begin_s) / (end_s - begin_s))
    limits: Mapping[Resource, float] = {"cpu": 1.1 * statistics.median(values)}
    healer, seen = Healer(HealingSettings(healing="dry-run")), Observation({}, WORKERS)
    for time_s in times:
        findings = Findings()
        add_predictions(findings, _outlook(times, {"cpu": values}, limits, time_s), seen)
        healer.handle(Round(findings, time_s, 300.0))
    weeks = (times[-1] - times[0]) / (7 * 86400)
    yield Row("river's water-flow.csv: alarms", "a week", len(healer.incidents) / weeks, len(hours))


def water_flow() -> list[tuple[float, float]]:
    """Return times and litres a second, out of river's wheel, which is fetched and not kept."""
    with tempfile.TemporaryDirectory() as folder:
        options = ("--quiet", "--no-deps", "--only-binary", ":all:", "--target", folder)
        uv = Path(sys.executable).with_name("uv")
        subprocess.run(
            [uv, "pip", "install", "--python", sys.executable, *options, RIVER], check=True
        )
        text = Path(folder, "river", "datasets", "water-flow.csv").read_text("utf-8")
    rows = list(csv.reader(io.StringIO(text)))[1:]
    return [(datetime.fromisoformat(time).timestamp(), float(flow)) for time, flow in rows]


PARTS: dict[str, Measure] = {"operations-detection": detection_rows, "operations-water": water_rows}
