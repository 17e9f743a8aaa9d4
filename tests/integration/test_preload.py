"""Flows on plain Dask workers: `dask scheduler`, `dask worker` and our preload."""

import asyncio
import os
import sys

import pytest
from patience import PATIENCE_S
from servers import start_platform
from waiting import until

from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]

FAR = {
    "id": "far", "type": "python", "z": "tab", "run_in": "dask", "wires": [["out"]],
    "code": "import os\nreturn {'payload': ['far', os.getpid(), msg['payload']]}",
}  # fmt: skip


async def test_a_plain_dask_worker_hosts_a_flow_whose_nodes_send_tasks_and_ends_with_its_scheduler(
    tmp_path, ticks, processes, port
):
    # 1. the server finds the worker by the scheduler that is there
    scheduler = processes.scheduler(port)
    address = f"tcp://127.0.0.1:{port}"
    worker = processes.start(
        sys.executable, "-m", "dask", "worker", address, "--no-dashboard",
        "--dashboard-address", "127.0.0.1:0", "--resources", "GPU=1",
        "--preload", "vgd_kernel.services.cluster.preload", "--label", "site=plant-1",
    )  # fmt: skip
    running = await start_platform(tmp_path, cluster={"scheduler": address})
    service = running.deployments
    try:
        place = Placement(labels={"site": "plant-1"}, resources={"GPU": 1})
        await service.put("plant", [*ticks, FAR], placement=place)
        await until(lambda: service.describe("plant")["state"] == "running")

        # 2. a node of the flow sends a task to the cluster of its worker
        await service.send("plant", "far", {"payload": 7})
        journal = service.journal("plant")

        def answers():
            found = [record.body["value"] for record in journal.read("debug", node="out")]
            return [value for value in found if isinstance(value, list)]

        await until(answers)
        (hosting,) = service.workers()["workers"]
        assert answers() == [["far", hosting["pid"], 7]]
        assert hosting["pid"] != worker.pid, "the nanny hosts nothing"

        # 3. what the preload loses: the flow ends with the scheduler, and says that it waits
        os.kill(scheduler.pid, 9)
        await asyncio.to_thread(worker.wait, PATIENCE_S)
        await until(lambda: service.describe("plant")["state"] == "waiting")
    finally:
        await running.stop()
