"""The metrics that only a deployment has."""

from vgd_kernel.model.metric import Metric

_FLOW = ("flow",)

METRICS = (
    Metric("vgd_flow_wanted", "gauge", "", _FLOW, "1 when the flow is to run, 0 when stopped."),
    Metric("vgd_flow_faults", "gauge", "", _FLOW, "Nodes that were left out or do not work."),
    Metric("vgd_flow_healthy", "gauge", "", _FLOW,
           "1 while it keeps the limits of its fitness nodes, 0 when not; absent while unknown."),
    Metric("vgd_flow_state", "gauge", "", (*_FLOW, "state"), "1 for the state that it is in."),
    Metric("vgd_flow_revision", "gauge", "", _FLOW, "Number of the newest revision."),
    Metric("vgd_backlog_messages", "gauge", "messages", _FLOW,
           "Messages in the logs of its wires whose receiver is away, or whose sender has left."),
    Metric("vgd_backlog_lost_total", "counter", "messages", _FLOW,
           "Messages that could not be read from a log after its sender had left."),
    Metric("vgd_copy_up", "gauge", "", ("flow", "copy", "worker"), "1 when the copy runs."),
    Metric("vgd_copy_starts_total", "counter", "starts", ("flow", "copy"),
           "Starts of the copy, and revisions that it took in place."),
)  # fmt: skip

__all__ = ("METRICS",)
