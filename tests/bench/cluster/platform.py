"""A server with workers of its own, ready to run flows."""

from __future__ import annotations

import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from processes import until

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.control.deployments import Deployments
from vgd_kernel.features.deployments.settings import ClusterSettings
from vgd_kernel.services.store import StoreSettings
from vgd_kernel.settings import Settings


@asynccontextmanager
async def own_cluster(workers: int) -> AsyncIterator[Deployments]:
    """Start a server in this process, and wait until its workers are there."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        folder = Path(name)
        settings = Settings(
            cluster=ClusterSettings(workers=workers),
            store=StoreSettings(state_dir=folder / "state"),
        )
        platform = await Platform(settings, folder).start()
        try:
            service = platform.deployments
            await until(lambda: len(service.workers()["workers"]) == workers)
            yield service
        finally:
            await platform.stop()


__all__ = ("own_cluster",)
