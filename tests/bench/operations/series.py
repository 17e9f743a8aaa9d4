"""What the embedded time series cost: CPU time to write and to read, and room on disk."""

from __future__ import annotations

import random
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

from figures import Measure, Row, middle_of

from vgd_kernel.features.monitoring.series.levels import levels_of
from vgd_kernel.features.monitoring.series.overview import overview_at, overview_now
from vgd_kernel.features.monitoring.series.store import SeriesStore, series_key
from vgd_kernel.services.telemetry.metrics import LATENCY_BOUNDS_S
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot

HOUR_S = 3600
START_S = 500_000 * HOUR_S


def store_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Storing time series.

    The store records an hour of 4,000 noisy series at intervals of five seconds and rolls them up.
    Times are CPU time, and the share of a core is scaled to 100,000 points a second.
    """
    rng = random.Random(1)
    keys = [series_key("level", flow=str(number)) for number in range(50 if quick else 4000)]
    rounds = [[(key, round(rng.gauss(100, 5), 2)) for key in keys] for _ in range(61)]
    moments = range(START_S, START_S + HOUR_S + 1, 5)
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(SeriesStore(Path(folder, "series.sqlite"))) as store,
    ):
        began_s = time.process_time()
        for number, moment in enumerate(moments):
            store.append(moment, rounds[number % len(rounds)])
        points = len(keys) * len(moments)
        share = (time.process_time() - began_s) / points * 100_000 * 100
        yield Row("series: 100,000 points a second, rolled up", "% of a core", share)
        yield Row("series: a noisy point on disk", "bytes", store.size_bytes() / points)
        times_ms = []
        for number in range(10 * repetitions):
            began_s = time.process_time()
            store.read("level", {"flow": str(number)}, start_s=START_S, end_s=moments[-1])
            times_ms.append((time.process_time() - began_s) * 1000)
    yield middle_of("series: reading an hour of one", "ms", times_ms)


def _snapshot(time_s: float, flows: int) -> Snapshot:
    """Return what the collector has of so many flows of five nodes."""
    gauges = [Sample("vgd_worker_memory_bytes", {"worker": "w"}, 2e8)]
    counters = []
    for name in map(str, range(flows)):
        flow, copy = {"flow": name}, {"flow": name, "copy": name, "revision": "1"}
        gauges += [Sample(f"vgd_flow_{it}", flow, 1) for it in ("wanted", "up", "revision")]
        gauges += [Sample(f"vgd_flow_{it}", copy, 5) for it in ("queued", "queue_limit")]
        gauges.append(Sample("vgd_copy_up", flow | {"worker": "w"}, 1))
        counters += [Sample(f"vgd_flow_{it}_total", copy, 50) for it in ("inputs", "messages")]
        for labels in (copy, *(copy | {"node": str(node)} for node in range(5))):
            kind = "node" if "node" in labels else "flow"
            counters.append(Sample(f"vgd_{kind}_errors_total", labels, 0))
            counters += [
                Sample(f"vgd_{kind}_latency_seconds_bucket", labels | {"le": str(bound)}, 50)
                for bound in (*LATENCY_BOUNDS_S, "+Inf")
            ]
    return Snapshot(time_s, gauges + counters, 5.0, counters)


def overview_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The health overview.

    The figures are the CPU time to record a generated snapshot of 500 flows, and to build the
    overview for now and for a past moment.
    """
    flows = 20 if quick else 500
    running = {"state": "running", "desired": "running", "reason": "", "revision": 1}
    deployments = [{"name": str(number), **running} for number in range(flows)]
    times_ms: dict[str, list[float]] = defaultdict(list)

    def timed(name: str, work: Callable[..., object], *args: Any, **options: Any) -> None:
        began_s = time.process_time()
        work(*args, **options)
        times_ms[name].append((time.process_time() - began_s) * 1000)

    with (
        tempfile.TemporaryDirectory() as folder,
        closing(SeriesStore(Path(folder, "series.sqlite"))) as store,
    ):
        for number in range(repetitions):
            snapshot = _snapshot(START_S + 300 * number, flows)
            timed("recording a snapshot", store.append, snapshot.time_s, levels_of(snapshot))
            timed("current health overview", overview_now, snapshot, deployments, [])
            timed("past health overview", overview_at, store, START_S, within_s=15)
    for name, values in times_ms.items():
        yield middle_of(f"500 flows: {name}", "ms", values)


PARTS: dict[str, Measure] = {"operations-series": store_rows, "operations-overview": overview_rows}
