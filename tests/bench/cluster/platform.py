"""A server with workers of its own, ready to run flows."""

from __future__ import annotations

import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from servers import run_platform
from waiting import until

from vgd_kernel.features.deployments.service import Deployments


@asynccontextmanager
async def own_cluster(workers: int) -> AsyncIterator[Deployments]:
    """Start a server in this process, and wait until its workers are there."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        async with run_platform(Path(name), cluster={"workers": workers}) as platform:
            service = platform.deployments
            await until(lambda: len(service.workers()["workers"]) == workers)
            yield service
