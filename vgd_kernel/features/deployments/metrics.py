"""The Prometheus metrics that are specific to deployments."""

from vgd_kernel.toolkit.telemetry.metric import Metric

_FLOW = ("flow",)

METRICS = (
    Metric("vgd_flow_wanted", "gauge", "", _FLOW, (
        "1 if the flow should be running, 0 if it is stopped."
    )),
    Metric("vgd_flow_faults", "gauge", "", _FLOW, "Nodes that were skipped or are failing."),
    Metric("vgd_flow_held_back", "gauge", "", _FLOW,
           "1 while the flow is not taking messages; absent otherwise."),
    Metric("vgd_flow_write_blocked", "gauge", "", (*_FLOW, "obstacle"),
           "1 while a blocked database write holds back the flow's sources; absent otherwise."),
    Metric("vgd_flow_healthy", "gauge", "", _FLOW,
           "1 if the flow is within the limits of its fitness nodes, otherwise 0; absent if "
           "unknown."),
    Metric("vgd_flow_rejected_revision", "gauge", "", _FLOW,
           "Number of the last deployed revision, for a day after its rollout has rolled it back; "
           "absent otherwise."),
    Metric("vgd_flow_state", "gauge", "", (*_FLOW, "state"), (
        "1 for the deployment's current state."
    )),
    Metric("vgd_flow_revision", "gauge", "", _FLOW, "Number of the latest revision."),
    Metric("vgd_flow_waiting_on_disk", "gauge", "messages", _FLOW,
           "Messages that wait in outboxes, and all those in the logs of wires."),
    Metric("vgd_backlog_messages", "gauge", "messages", _FLOW,
           "Messages on wires and in outboxes whose receiver lags or whose sender has left."),
    Metric("vgd_backlog_lost_total", "counter", "messages", _FLOW,
           "Messages that could not be read from a log after its sender had left."),
    Metric("vgd_worker_outbox_messages", "gauge", "messages", ("worker",),
           "Messages waiting in the worker's outboxes."),
    Metric("vgd_copy_up", "gauge", "", ("flow", "copy", "worker"), "1 if the replica is running."),
    Metric("vgd_copy_starts_total", "counter", "starts", ("flow", "copy"),
           "Replica starts, including in-place revision updates."),
)  # fmt: skip
