"""``/metrics``: the flows and the process, for Prometheus."""

from __future__ import annotations

import socket

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest
from vgd_kernel.features.nodered.runtime import Runtime
from vgd_kernel.services.network.responses import Answer
from vgd_kernel.services.telemetry.exposition import CONTENT_TYPE, expose
from vgd_kernel.services.telemetry.readings import process_samples, run_samples, served_samples
from vgd_kernel.services.telemetry.snapshot import Sample


async def runtime_samples(flow: str, runtime: Runtime) -> list[Sample]:
    """Return the samples of a flows file, from all processes that run it."""
    samples, spreading = served_samples(flow, runtime.run), runtime.spreading
    for number, reading in ({} if spreading is None else await spreading.readings()).items():
        labels = {"flow": flow, "copy": f"{flow}#{number}", "revision": ""}
        samples += process_samples(f"{socket.gethostname()}#{number}", reading["process"])
        samples += run_samples(labels, reading["run"])
    return samples


async def report(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the current metrics, labeled with the flows file's name."""
    samples = await runtime_samples(api.files.flows.name, api.runtime)
    return 200, (("Content-Type", CONTENT_TYPE),), expose(samples)
