"""Many workers in one process, each with its own certificate, data directory and connection.

Usage: light_devices.py TOKEN NAME...
"""

import asyncio
import resource
import sys
from pathlib import Path

from vgd_kernel.equipment import deployment_services
from vgd_kernel.features.deployments.enrollment import SCHEDULER, join
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.deployments.worker.worker import serve
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model.registry import installed
from vgd_kernel.toolkit.net.http import HttpServer


async def main(token: str, names: list[str]) -> None:
    services = {key: value for key, value in deployment_services().items() if key is not HttpServer}
    async with asyncio.TaskGroup() as workers:
        for name in names:
            folder = Path.cwd() / name
            identity = await join(token, folder / "identity", name=name)
            options = WorkerOptions(
                (identity.folder / SCHEDULER).read_text(),
                identity=identity,
                labels={"role": "meter"},
                home=DataDirectory.open(folder / identity.name, folder / "worker.key"),
                wire_logs=folder / "wires",
                dial_out="on",
            )
            workers.create_task(serve(options, installed(), services, {}, stop=asyncio.Event()))


if __name__ == "__main__":
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    asyncio.run(main(sys.argv[1], sys.argv[2:]))
