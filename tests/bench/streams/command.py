"""The nodes beside river and statsmodels, which are installed into a temporary environment."""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean, median
from typing import Any

from figures import Measure, Row
from operations import traces
from operations.detection import RIVER, water_flow

from vgd_kernel.features.tables.nodes.anomaly import Anomaly
from vgd_kernel.features.tables.nodes.forecast import Forecast
from vgd_kernel.testing import FakeContext

STATSMODELS = "statsmodels>=0.14,<0.16"
SPIKE_EVERY, SPIKE = 37, 0.5
"""Every 37th value is raised by half of the median of its series."""

Results = dict[str, tuple[list[Any], float]]
"""Who computed to a result for each value, and the processor time."""


@dataclass(frozen=True, slots=True)
class Case:
    """Evenly spaced values, with their season and the look ahead in steps."""

    name: str
    values: list[float]
    step_s: int
    season: int
    ahead: int

    def task(self, *, forecasts: bool) -> dict[str, Any]:
        """Return what a contender gets."""
        if forecasts:
            return {"values": self.values, "season": self.season, "ahead": self.ahead}
        spike = SPIKE * median(self.values)
        values = [v + spike * (n % SPIKE_EVERY == 0) for n, v in enumerate(self.values)]
        return {"values": values, "season": self.season}


def _cases(count: int) -> Iterator[Case]:
    for seed in range(2000, 2000 + count):
        signals = traces.generate(seed).signals
        yield Case("load", signals["messages"][::15], 900, 96, 16)
        yield Case("memory", signals["memory"][::15], 900, 0, 4)
    yield Case("water", [flow for _, flow in water_flow()], 3600, 24, 6)


def _of_nodes(task: dict[str, Any], step_s: int) -> Results:
    fields = {"time": "at", "season_s": task["season"] * step_s}
    node = (
        Forecast(ahead_s=task["ahead"] * step_s, **fields)
        if "ahead" in task
        else Anomaly(others="pass", **fields)
    )
    msgs = [{"payload": value, "at": n * step_s * 1000} for n, value in enumerate(task["values"])]
    ctx = FakeContext(outputs=2)
    receive, began_s = node.start(ctx), time.process_time()
    for msg in msgs:
        receive(msg)
    spent_s = time.process_time() - began_s
    if "ahead" in task:
        return {"VGD": ([msg["forecast"] and msg["forecast"]["value"] for msg in msgs], spent_s)}
    alarms = {msg["at"] for msg in ctx.sent[1]}
    return {
        "VGD": ([bool(msg["anomaly"]["reason"]) for msg in msgs], spent_s),
        "VGD, output 2": ([msg["at"] in alarms for msg in msgs], spent_s),
    }


def _of_peers(tasks: list[dict[str, Any]]) -> list[Results]:
    with tempfile.TemporaryDirectory() as folder:
        uv, python = (sys.executable, "-m", "uv", "--quiet"), Path(folder, "bin", "python")
        subprocess.run([*uv, "venv", "--python", sys.executable, folder], check=True)
        subprocess.run([*uv, "pip", "install", "--python", python, RIVER, STATSMODELS], check=True)
        command = [python, Path(__file__).with_name("peers.py")]
        return json.loads(subprocess.check_output(command, input=json.dumps(tasks).encode()))


def _scores(case: Case, results: list[Any], *, forecasts: bool) -> Iterator[tuple[str, str, float]]:
    values, counted = case.values, range(len(case.values) // 3 + 20, len(case.values) - case.ahead)
    if forecasts:
        error, naive = (
            fmean(abs(guesses[n] - values[n + case.ahead]) for n in counted)
            for guesses in (results, values)
        )
        yield f"{case.name}, forecast error", "of naive", error / naive
        return
    spikes = [n for n in counted if n % SPIKE_EVERY == 0]
    yield f"{case.name}, undetected spikes", "%", 100 * fmean(not results[n] for n in spikes)
    others = (results[n] for n in counted if n % SPIKE_EVERY)
    yield f"{case.name}, other alarms", "%", 100 * fmean(others)


def stream_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Anomalies and forecasts beside river and statsmodels.

    The series are generated traces of load and memory, and the hourly flow of a water main that
    comes with river. Only their last two thirds count. Figures are means, and lower is better. A
    forecast's mean absolute error is relative to that of repeating the last value.

    Every 37th value is made a spike, and a series' own bursts count as other alarms. *VGD* counts
    the values that *anomaly* marks with a `reason`. *VGD, output 2* counts its alarms, which can
    leave out a recurring spike.
    """
    runs = [(case, kind) for case in _cases(1 if quick else 10) for kind in (False, True)]
    tasks = [case.task(forecasts=forecasts) for case, forecasts in runs]
    figures: dict[tuple[str, str], dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for (case, forecasts), task, peers in zip(runs, tasks, _of_peers(tasks), strict=True):
        for who, (results, spent_s) in (_of_nodes(task, case.step_s) | peers).items():
            for name, unit, value in _scores(case, results, forecasts=forecasts):
                figures[name, unit][who].append(value)
            cost = "forecast, a value" if forecasts else "anomaly, a value"
            figures[cost, "us of CPU"][who].append(spent_s / len(results) * 1e6)
    for (name, unit), contenders in figures.items():
        means = {who: round(fmean(values), 2) for who, values in contenders.items()}
        for who, mean in means.items():
            yield Row(f"{name}: {who}", unit, mean, len(contenders[who]))


PARTS: dict[str, Measure] = {"streams": stream_rows}
