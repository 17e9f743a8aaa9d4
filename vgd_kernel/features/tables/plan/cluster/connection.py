"""The way from a node to the cluster that other nodes send their tasks to."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Any, cast

from vgd_kernel.features.tables.plan.cluster.tasks import ClusterError
from vgd_kernel.features.tables.plan.work import Work
from vgd_kernel.model import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.services.heavy.cluster_tasks import NoClusterError
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.settings import SERVER_FOLDER_VARIABLE, whole_environment

_NO_CLUSTER = (
    "VGD_TABLE_CLUSTER is on, but there is no Dask cluster. Set VGD_SCHEDULER to a scheduler's "
    "address, create a distributed.Client, or deploy the flow."
)


@contextlib.asynccontextmanager
async def cluster_access(ctx: Context, work: Work) -> AsyncIterator[None]:
    """Set `Work.connect` if the settings ask for the cluster; nothing connects before its call."""
    if not work.settings.table_cluster:
        yield
        return
    tasks = cast(Heavy, ctx.service(HeavyWork)).tasks  # type: ignore[type-abstract]  # by protocol
    loop = asyncio.get_running_loop()

    def connect() -> Any:
        work.progress("connecting to the cluster")
        try:
            return asyncio.run_coroutine_threadsafe(tasks.client(), loop).result()
        except PlatformError as error:
            if isinstance(error, NoClusterError) and SERVER_FOLDER_VARIABLE in whole_environment():
                return None  # a job has the setting from a server, which has it for deployments
            advice = "To run table queries on this machine, turn off VGD_TABLE_CLUSTER."
            cause = _NO_CLUSTER if isinstance(error, NoClusterError) else error
            raise ClusterError(f"{cause} {advice}") from None

    tasks.open()
    work.connect = connect
    try:
        yield
    finally:
        await tasks.release()
