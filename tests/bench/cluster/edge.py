"""What a worker costs a small machine that does nothing yet."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import psutil
from figures import Row, middle_of
from ports import free_port
from processes import Processes
from waiting import until

IMPORTS = """
import time
began = time.perf_counter()
import vgd_kernel.app, vgd_kernel.features.deployments.cli.worker
import vgd_kernel.features.deployments.worker.worker
from vgd_kernel.services.cluster.dask_import import import_distributed
import_distributed()
print(time.perf_counter() - began)
"""

REST_S = 2.0
"""What is allocated while a worker joins is given back by then."""


def edge_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """An idle worker.

    Memory is read two seconds after a worker has joined. Its imports are timed in a new process.
    """
    sizes = [asyncio.run(_idle_mb()) for _ in range(repetitions)]
    yield middle_of("memory of an idle edge worker", "MB", sizes)
    command = [sys.executable, "-P", "-c", IMPORTS]
    taken = [float(subprocess.check_output(command)) for _ in range(1 if quick else 5)]
    yield middle_of("imports of a worker, Dask's included", "s", taken)


async def _idle_mb() -> float:
    """Return the resident memory in megabytes."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        processes = Processes(Path(folder))
        try:
            port = free_port()
            processes.scheduler(port)
            worker = processes.worker(port, "edge")
            log = Path(folder) / "process-1.log"
            await until(lambda: "Joined the scheduler" in log.read_text("utf-8"))
            time.sleep(REST_S)
            return float(psutil.Process(worker.pid).memory_info().rss) / 1e6
        finally:
            processes.end()
