"""Makes a worker report its outboxes, and sync its tables once it has any."""

import asyncio
from collections.abc import Coroutine
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.features.deployments.worker.endpoint import Endpoint
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions, name_of
from vgd_kernel.features.edge.table_model import EdgeTables
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.services.outboxes import NOTES, held_up
from vgd_kernel.settings import edge_folder, read_settings

FILE_CHECK_S = 1.0
"""How often a worker without tables looks for their file, which any process may create."""


def services(options: WorkerOptions) -> dict[type, object]:
    """Return tables whose writes are attributed to this worker."""
    if options.tables is None:
        return {}
    return {EdgeTables: LazyProxy(partial(_open_tables, options.tables, name_of(options)))}


def _open_tables(file: Path, worker: str) -> EdgeTables:
    from vgd_kernel.features.edge.tables.table_file import TableFile

    tables = TableFile(file)
    tables.sign_as(worker)
    return tables


def attach(
    endpoint: Endpoint, host: FlowHost, options: WorkerOptions
) -> Coroutine[Any, Any, None] | None:
    async def relay(request: dict[str, Any]) -> dict[str, Any]:
        from vgd_kernel.features.edge.tables.relay import serve_relay

        return await asyncio.to_thread(serve_relay, host.service(EdgeTables), request)

    endpoint.outboxes = partial(held_up, edge_folder(read_settings(Path.cwd())) / NOTES)
    if options.tables is None:
        return None
    endpoint.operations["tables"] = relay
    return _sync_tables(endpoint, host, options.tables)


async def _sync_tables(endpoint: Endpoint, host: FlowHost, file: Path) -> None:
    await endpoint.started.wait()  # until then, it has no mesh
    while not await asyncio.to_thread(file.exists):  # noqa: ASYNC110 - no event reports a new file
        await asyncio.sleep(FILE_CHECK_S)
    from vgd_kernel.features.edge.tables.sync import share_tables

    sync = share_tables(host.service(EdgeTables), endpoint.mesh)
    endpoint.table_progress = lambda: sync.progress
    endpoint.problem_sources.append(sync.problems)
    await sync.run()
