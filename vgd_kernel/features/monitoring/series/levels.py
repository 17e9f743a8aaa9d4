"""Converts a metrics snapshot to gauges for storage, since gauges can be downsampled by mean.

Counters become rates, and buckets the percentiles of each interval. Replicas and revisions of a
flow are combined, and the flow ``""`` stands for all flows.
"""

from collections import defaultdict
from collections.abc import Iterator

from vgd_kernel.features.monitoring.series.store import Key, series_key
from vgd_kernel.services.telemetry.metrics import is_counter
from vgd_kernel.services.telemetry.snapshot import Snapshot, quantile

ALL_FLOWS = ""

FLOW_SERIES = {
    "inputs": "vgd_flow_inputs_per_second",
    "messages": "vgd_flow_messages_per_second",
    "errors": "vgd_flow_errors_per_second",
    "p50_s": "vgd_flow_latency_p50_seconds",
    "p99_s": "vgd_flow_latency_p99_seconds",
    "queued": "vgd_flow_queued",
    "cpu": "vgd_flow_cpu_cores",
    "memory_bytes": "vgd_flow_memory_bytes",
    "up": "vgd_flow_up",
    "revision": "vgd_flow_revision",
    "faults": "vgd_flow_faults",
}
"""Short name to series. Memory is that of the flow's workers; a stopped flow has no ``up``."""

NODE_ERRORS = "vgd_node_errors_per_second"
"""Recorded only while a node has errors."""

_RATES = {
    "inputs": "vgd_flow_inputs_total",
    "messages": "vgd_flow_messages_total",
    "errors": "vgd_flow_errors_total",
    "cpu": "vgd_flow_busy_seconds_total",
}


def flow_levels(snapshot: Snapshot, flow: str) -> dict[str, float]:
    """Return a flow's gauges by their short names, omitting unknown values."""
    of = {"flow": flow} if flow != ALL_FLOWS else {}
    queued = snapshot.total("vgd_flow_waiting_in_memory", **of)
    if on_disk := snapshot.total("vgd_flow_waiting_on_disk", **of):
        queued = (queued or 0) + on_disk
    levels: dict[str, float | None] = {"queued": queued}
    is_counted = snapshot.select(_RATES["messages"], **of)
    if snapshot.elapsed_s and (is_counted or snapshot.increase(_RATES["inputs"], **of)):
        levels |= {short: snapshot.rate(name, **of) for short, name in _RATES.items()}
        buckets = snapshot.buckets("vgd_flow_latency_seconds", **of)
        levels |= {"p50_s": quantile(0.5, buckets), "p99_s": quantile(0.99, buckets)}
    levels["memory_bytes"] = _memory_bytes(snapshot, **of) or None
    if desired := snapshot.total("vgd_flow_wanted", **of):
        levels["up"] = min((snapshot.total("vgd_flow_up", **of) or 0) / desired, 1.0)
    if of:
        levels["revision"] = snapshot.total("vgd_flow_revision", **of)
        levels["faults"] = snapshot.total("vgd_flow_faults", **of) or None
    return {short: value for short, value in levels.items() if value is not None}


def _memory_bytes(snapshot: Snapshot, **labels: str) -> float:
    workers = {copy.labels.get("worker") for copy in snapshot.select("vgd_copy_up", **labels)}
    memory = snapshot.select("vgd_worker_memory_bytes")
    return sum(it.value for it in memory if it.labels["worker"] in workers)


class LevelCache:
    """Computes the `flow_levels` of an idle flow only once, except for its workers' memory."""

    def __init__(self) -> None:
        self._levels: dict[tuple[str, int], dict[str, float]] = {}

    def of_flows(
        self, snapshot: Snapshot, flows: list[str]
    ) -> Iterator[tuple[str, dict[str, float]]]:
        before, self._levels = self._levels, {}
        for flow in flows:
            if flow not in snapshot.idle:
                yield flow, flow_levels(snapshot, flow)
                continue
            key = flow, snapshot.idle[flow]
            levels = self._levels[key] = before.get(key) or flow_levels(snapshot, flow)
            levels.pop("memory_bytes", None)
            if memory := _memory_bytes(snapshot, flow=flow):
                levels["memory_bytes"] = memory
            yield flow, levels


def levels_of(snapshot: Snapshot, cache: LevelCache | None = None) -> Iterator[tuple[Key, float]]:
    """Yield the series key and value of each gauge to record from a snapshot."""
    flows = [sample.labels["flow"] for sample in snapshot.select("vgd_flow_wanted")]
    if flows:
        flows.append(ALL_FLOWS)
    for flow, levels in (cache or LevelCache()).of_flows(snapshot, flows):
        labels = (("flow", flow),)
        for short, value in levels.items():
            yield (FLOW_SERIES[short], labels), value
    for name, samples in snapshot.by_name.items():
        if is_counter(name):
            continue
        for _, own, value in samples:
            if len(own) == 1 and "worker" in own:
                yield series_key(name, **own), value
    errors: dict[tuple[str, str], float] = defaultdict(float)
    for name, own, value in snapshot.increases:
        if value and name == "vgd_node_errors_total" and snapshot.elapsed_s:
            errors[own["flow"], own["node"]] += value / snapshot.elapsed_s
    for (flow, node), rate in errors.items():
        facts = snapshot.select("vgd_node_info", flow=flow, node=node)
        title = facts[0].labels["label"] if facts else node
        yield series_key(NODE_ERRORS, flow=flow, node=node, name=title), rate
