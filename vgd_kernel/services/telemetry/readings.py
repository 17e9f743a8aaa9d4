"""Reads a process's resource usage, and converts process and run readings to metric samples.

Workers send readings to the server, because a reading is a tenth of the size of its samples.
"""

from __future__ import annotations

import contextlib
import shutil
import socket
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.services.telemetry.metrics import LATENCY_BOUNDS_S
from vgd_kernel.services.telemetry.snapshot import BUCKET_BOUNDS, FixedLabels, Sample, fixed_labels
from vgd_kernel.system.host import CGROUP

if TYPE_CHECKING:
    from vgd_kernel.engine import Run

Json = dict[str, Any]


def read_process(cgroup: Path = CGROUP) -> dict[str, float]:
    """Return this process's resource usage and limits, by metric name."""
    import psutil  # type: ignore[import-untyped]  # it has no types

    machine, resident = psutil.virtual_memory(), psutil.Process().memory_info().rss
    limits = _numbers(cgroup / "memory.max") or _numbers(cgroup / "memory/memory.limit_in_bytes")
    memory_limit = min([machine.total, *limits])
    quota = _numbers(cgroup / "cpu.max") or [
        *_numbers(cgroup / "cpu/cpu.cfs_quota_us"),
        *_numbers(cgroup / "cpu/cpu.cfs_period_us"),
    ]
    values = {
        "vgd_worker_cpu_seconds_total": time.process_time(),
        "vgd_worker_cpu_limit_cores": min(1.0, quota[0] / quota[1]) if len(quota) == 2 else 1.0,
        "vgd_worker_memory_bytes": resident,
        "vgd_worker_memory_limit_bytes": memory_limit,
        "vgd_worker_memory_available_bytes": min(
            machine.available, max(0, memory_limit - resident)
        ),
    }
    with contextlib.suppress(OSError):  # the working folder was removed
        disk = shutil.disk_usage(".")
        values["vgd_worker_disk_bytes"] = disk.used
        values["vgd_worker_disk_limit_bytes"] = disk.used + disk.free
    return values


def _numbers(file: Path) -> list[int]:
    """Return the numbers in a file of a cgroup; none when it is missing or says "no limit"."""
    try:
        words = file.read_text("ascii").split()
    except OSError:
        return []
    return [int(word) for word in words] if all(word.isdigit() for word in words) else []


def served_samples(flow: str, run: Run | None) -> list[Sample]:
    """Return the samples of a process that runs one flows file; ``run`` is None while stopped."""
    samples = process_samples(socket.gethostname(), read_process())
    samples.append(Sample("vgd_flow_up", {"flow": flow}, int(run is not None)))
    if run is not None:
        labels = {"flow": flow, "copy": flow, "revision": ""}
        samples += run_samples(labels, run.meter.read(LATENCY_BOUNDS_S))
    return samples


def process_samples(worker: str, values: Mapping[str, float]) -> list[Sample]:
    """Return the samples of what `read_process` returned."""
    labels = {"worker": worker}
    return [Sample(name, labels, value) for name, value in {"vgd_worker_up": 1, **values}.items()]


def run_samples(labels: Mapping[str, str], reading: Json) -> Iterator[Sample]:
    """Yield the samples for a run's meter reading, with its replica's labels; first its age."""
    labels, nodes = fixed_labels(**labels), reading["nodes"].values()
    yield Sample("vgd_copy_counted_seconds", labels, reading["counted_s"])
    yield Sample("vgd_flow_inputs_total", labels, reading["inputs"])
    yield Sample("vgd_flow_messages_total", labels, sum(node["received"] for node in nodes))
    yield Sample("vgd_flow_errors_total", labels, sum(node["errors"] for node in nodes))
    by_nodes = sum(node["totals"].get("dropped", 0) for node in nodes)
    yield Sample("vgd_flow_lost_total", labels, reading["dropped"] + by_nodes)
    yield Sample("vgd_flow_waiting_in_memory", labels, reading["waiting"])
    yield Sample("vgd_flow_queued", labels, reading["queued"])
    yield Sample("vgd_flow_queue_limit", labels, reading["queue_limit"])
    yield Sample("vgd_flow_busy_seconds_total", labels, reading["busy_s"])
    timed = [[0] * len(BUCKET_BOUNDS), *(node["buckets"] for node in nodes if node["buckets"])]
    buckets = [sum(counts) for counts in zip(*timed, strict=True)]
    sum_s = sum(node["sum_s"] for node in nodes)
    yield from _histogram("vgd_flow_latency_seconds", labels, buckets, sum_s)
    for id, node in reading["nodes"].items():
        own = fixed_labels(**labels, node=id)
        names = {"name": node["name"], "type": node["type"], "label": node["label"]}
        yield Sample("vgd_node_info", own | names, 1)
        yield Sample("vgd_node_messages_total", own, node["received"])
        yield Sample("vgd_node_sent_total", own, node["sent"])
        yield Sample("vgd_node_errors_total", own, node["errors"])
        yield Sample("vgd_node_queued", own, node["queued"])
        for what, total in node["totals"].items():
            yield Sample("vgd_node_counted_total", {**own, "what": what}, total)
        if node["buckets"]:
            yield from _histogram("vgd_node_latency_seconds", own, node["buckets"], node["sum_s"])


def _histogram(
    name: str, labels: FixedLabels, buckets: Sequence[int], sum_s: float
) -> Iterator[Sample]:
    bucket = sys.intern(f"{name}_bucket")  # most samples have such a name, and are grouped by it
    for own, count in zip(labels.of_buckets, buckets, strict=True):
        yield Sample(bucket, own, count)
    yield Sample(f"{name}_sum", labels, sum_s)
    yield Sample(f"{name}_count", labels, buckets[-1])
