"""Defines all metrics; the endpoint, the reference and the dashboards are generated from it.

It includes the features' ``metrics`` parts. Series are labeled by flow and node, never by message
or run. Counters with a ``revision`` label restart at 0 with each revision, even in an in-place
update.
"""

from collections.abc import Mapping
from functools import cache

from vgd_kernel.feature import parts
from vgd_kernel.toolkit.telemetry.metric import Metric

LATENCY_BOUNDS_S = (
    0.00001, 0.0001, 0.0005, 0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 60.0,
)  # fmt: skip
"""Prometheus's usual buckets, widened: a plain node takes microseconds, a model a minute."""

HISTOGRAM_SUFFIXES = ("_bucket", "_sum", "_count")

_FLOW = ("flow",)
_COPY = ("flow", "copy", "revision")
_NODE = (*_COPY, "node")
_WORKER = ("worker",)

_TABLE = (
    *(metric for part in parts("metrics") for metric in part.METRICS),
    Metric("vgd_flow_up", "gauge", "", _FLOW, "1 if every replica of the flow is running."),
    Metric("vgd_copy_counted_seconds", "gauge", "seconds", _COPY,
           "Age of the counters of this replica and revision."),
    Metric("vgd_flow_inputs_total", "counter", "messages", _COPY,
           "Messages that entered the replica at source nodes."),
    Metric("vgd_flow_messages_total", "counter", "messages", _COPY,
           "Messages received by its nodes, counting each hop."),
    Metric("vgd_flow_errors_total", "counter", "errors", _COPY,
           "Node errors, caught or uncaught."),
    Metric("vgd_flow_lost_total", "counter", "messages", _COPY,
           "Messages dropped at the limit of a queue, outbox, wire or dead-letter queue."),
    Metric("vgd_flow_waiting_in_memory", "gauge", "messages", _COPY,
           "Queued and in-flight messages in all tabs."),
    Metric("vgd_flow_queued", "gauge", "messages", _COPY,
           "Queued and in-flight messages in the tab that is closest to its limit."),
    Metric("vgd_flow_queue_limit", "gauge", "messages", _COPY, "The queue limit of that tab."),
    Metric("vgd_flow_busy_seconds_total", "counter", "seconds", _COPY,
           "Time that its nodes occupied the worker."),
    Metric("vgd_flow_latency_seconds", "histogram", "seconds", _COPY,
           "Time that a message spends in a node, across all nodes; sampled under load."),
    Metric("vgd_node_info", "gauge", "", (*_NODE, "name", "type", "label"),
           "Always 1, labeled with the node's name, type and label on the canvas."),
    Metric("vgd_node_messages_total", "counter", "messages", _NODE,
           "Messages received by the node."),
    Metric("vgd_node_sent_total", "counter", "messages", _NODE,
           "Messages sent by the node, across all outputs."),
    Metric("vgd_node_errors_total", "counter", "errors", _NODE,
           "Exceptions raised and errors reported by the node."),
    Metric("vgd_node_queued", "gauge", "messages", _NODE, "Messages queued for the node."),
    Metric("vgd_node_latency_seconds", "histogram", "seconds", _NODE,
           "Time to handle a message; sampled under load."),
    Metric("vgd_node_counted_total", "counter", "", (*_NODE, "what"),
           "The node's own counters, such as a model's tokens and cost."),
    Metric("vgd_worker_up", "gauge", "", _WORKER,
           "1 if the worker responded, 0 if it is connected but did not."),
    Metric("vgd_worker_cpu_seconds_total", "counter", "seconds", _WORKER,
           "CPU time of the worker process."),
    Metric("vgd_worker_cpu_cores", "gauge", "cores", _WORKER,
           "CPU cores used by the worker process over the last second."),
    Metric("vgd_worker_cpu_limit_cores", "gauge", "cores", _WORKER,
           "CPU cores available to its flows: one, or its container's quota if that is lower."),
    Metric("vgd_worker_memory_bytes", "gauge", "bytes", _WORKER, (
        "Resident memory of the worker process."
    )),
    Metric("vgd_worker_memory_limit_bytes", "gauge", "bytes", _WORKER,
           "Total memory of its container or machine."),
    Metric("vgd_worker_memory_available_bytes", "gauge", "bytes", _WORKER,
           "Memory still available to the worker."),
    Metric("vgd_worker_disk_bytes", "gauge", "bytes", _WORKER,
           "Used space on the disk of its working directory."),
    Metric("vgd_worker_disk_limit_bytes", "gauge", "bytes", _WORKER,
           "Used plus available space on that disk."),
)  # fmt: skip

METRICS: Mapping[str, Metric] = {metric.name: metric for metric in _TABLE}

_BY_SAMPLE = {
    metric.name + suffix: metric
    for metric in _TABLE
    for suffix in (HISTOGRAM_SUFFIXES if metric.kind == "histogram" else ("",))
}


def metric_of(sample_name: str) -> Metric | None:
    """Return the row that a sample belongs to, None when the table has none."""
    return _BY_SAMPLE.get(sample_name)


@cache
def is_counter(sample_name: str) -> bool:
    """Return whether samples with this name only increase."""
    metric = _BY_SAMPLE.get(sample_name)
    return sample_name.endswith("_total") if metric is None else metric.kind != "gauge"
