"""Declares the metric that keeps the restarts of an upgrade from firing an alert."""

from vgd_kernel.toolkit.telemetry.metric import Metric

METRICS = (
    Metric("vgd_flow_upgrading", "gauge", "", ("flow",),
           "1 while one of its devices is trying a new version; otherwise absent."),
)  # fmt: skip
