"""Collects the metrics of a worker's process and replicas, and converts them to samples."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.copies import copy_labels
from vgd_kernel.features.edge.outbox import waiting_messages
from vgd_kernel.services.telemetry.metrics import LATENCY_BOUNDS_S
from vgd_kernel.services.telemetry.readings import Json, process_samples, read_process, run_samples
from vgd_kernel.services.telemetry.snapshot import Sample

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.worker.host import FlowHost


def read_worker(host: FlowHost) -> Json:
    """Return the reading of a worker: its ``process``, and its ``copies`` by ID."""
    flows = (host.get(name) for name in host.counts())
    copies = {
        flow.order.name: flow.run.meter.read(LATENCY_BOUNDS_S, since_deploy=True)
        | {"revision": flow.order.revision}
        for flow in flows
    }
    process = read_process() | {"vgd_worker_outbox_messages": waiting_messages()}
    return {"process": process, "copies": copies}


def worker_samples(host: FlowHost, name: str) -> list[Sample]:
    """Return the samples for a worker's own metrics port."""
    reading = read_worker(host)
    samples = process_samples(name, reading["process"])
    for copy, run in reading["copies"].items():
        samples += run_samples(copy_labels(copy, run["revision"]), run)
    return samples
