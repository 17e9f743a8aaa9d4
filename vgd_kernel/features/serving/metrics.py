"""Defines the Prometheus metrics that a model service exposes at ``/metrics``."""

from vgd_kernel.toolkit.telemetry.metric import Metric

_VERSION = ("model", "version")

REQUESTS = Metric(
    "vgd_model_request_seconds", "histogram", "seconds", _VERSION,
    "Request latency.",
)  # fmt: skip
ERRORS = Metric("vgd_model_errors_total", "counter", "errors", ("status",), "Failed requests.")
JOBS = Metric("vgd_model_jobs", "gauge", "", (), "Running jobs.")

OF_BATCHERS = (
    Metric("vgd_model_batches_total", "counter", "batches", _VERSION, "Batches processed."),
    Metric("vgd_model_rows_total", "counter", "rows", _VERSION, "Rows predicted."),
    Metric("vgd_model_waiting_rows", "gauge", "rows", _VERSION, "Rows waiting for a replica."),
    Metric("vgd_model_replicas", "gauge", "", _VERSION, "Loaded replicas."),
)
"""Each is named after an attribute of `Batcher`."""

METRICS = (REQUESTS, ERRORS, JOBS, *OF_BATCHERS)
