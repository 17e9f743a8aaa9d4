"""``/diagnostics`` and ``/metrics``: data for bug reports, and Prometheus metrics."""

import locale
import os
import platform
import socket
import time
from typing import Any

from vgd_kernel.features.community.installation import NODE_RED_VERSION
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, json_answer
from vgd_kernel.features.nodered.runtime import Runtime
from vgd_kernel.services.network.responses import Answer
from vgd_kernel.services.telemetry.readings import process_samples, run_samples, served_samples
from vgd_kernel.services.telemetry.snapshot import CONTENT_TYPE, Sample, expose
from vgd_kernel.system.host import PLATFORM


async def report(api: AdminApi, request: AdminRequest) -> Answer:
    """Describe the process, the machine and the runtime, without secrets or paths."""
    import psutil  # type: ignore[import-untyped]  # it has no types; only reports need it

    now = time.time()
    modules = {node_set.module: node_set.version for node_set in api.node_sets()}
    state, pool = api.runtime.state, api.runtime.pool
    return json_answer(
        {
            "report": "diagnostics",
            "scope": "basic",
            "time": {
                "utc": time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(now)),
                "local": time.strftime("%m/%d/%Y, %H:%M:%S", time.localtime(now)),
            },
            "intl": {"locale": locale.getlocale()[0] or "C", "timeZone": time.tzname[0]},
            "python": {
                "version": platform.python_version(),
                "implementation": platform.python_implementation(),
                "arch": platform.machine(),
                "platform": PLATFORM,
                "memoryUsage": {"rss": psutil.Process().memory_info().rss},
            },
            "os": _machine(),
            **({} if pool is None else {"processes": pool.describe()}),
            "runtime": {
                "version": NODE_RED_VERSION,
                "vgd": api.version,
                "isStarted": True,
                "flows": {"state": state, "started": state == "start"},
                "modules": modules,
                "settings": {
                    "available": True,
                    "contextStorage": api.context_stores()["stores"],
                    "httpAdminRoot": api.admin_root,
                    "httpNodeRoot": api.node_root,
                    "adminAuth": "SET" if api.access.is_guarded else "UNSET",
                    "runtimeState": {"enabled": True, "ui": False},
                },
            },
        }
    )


def _machine() -> dict[str, Any]:
    return {
        "arch": platform.machine(),
        "platform": PLATFORM,
        "release": platform.release(),
        "type": platform.uname().system,
        "version": platform.version(),
        "cpus": os.cpu_count(),
    }


async def runtime_samples(flow: str, runtime: Runtime) -> list[Sample]:
    """Return the samples of a flows file, from all processes that run it."""
    samples, pool = served_samples(flow, runtime.run), runtime.pool
    for number, reading in ({} if pool is None else await pool.readings()).items():
        labels = {"flow": flow, "copy": f"{flow}#{number}", "revision": ""}
        samples += process_samples(f"{socket.gethostname()}#{number}", reading["process"])
        samples += run_samples(labels, reading["run"])
    return samples


async def get_metrics(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the current metrics, labeled with the flows file's name."""
    samples = await runtime_samples(api.files.flows.name, api.runtime)
    return 200, (("Content-Type", CONTENT_TYPE),), expose(samples)
