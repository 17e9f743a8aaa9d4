"""Flows on plain Dask workers: `dask scheduler`, `dask worker` and our preload or plugin."""

import asyncio
import os
import sys

import psutil
import pytest
from distributed import Client
from patience import PATIENCE_S
from servers import start_platform
from waiting import until

from vgd_kernel.features.deployments.dask_plugin import FlowHostPlugin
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
        (note,) = service.describe("plant")["problems"]
        directory = psutil.Process(hosting["pid"]).cwd()
        assert f"start in the directory of the Dask worker, at {directory}." in note["text"]

        # 3. what the preload loses: the flow ends with the scheduler, and says that it waits
        os.kill(scheduler.pid, 9)
        await asyncio.to_thread(worker.wait, PATIENCE_S)
        await until(lambda: service.describe("plant")["state"] == "waiting")
    finally:
        await running.stop()


@pytest.mark.exhaustive
async def test_the_plugin_lets_running_and_later_workers_host_flows_until_it_is_unregistered(
    tmp_path, ticks, processes, port
):
    processes.scheduler(port)
    address = f"tcp://127.0.0.1:{port}"
    command = (sys.executable, "-m", "dask", "worker", address, "--no-dashboard")
    command += ("--dashboard-address", "127.0.0.1:0")
    processes.start(*command, "--name", "first")
    running = await start_platform(tmp_path, cluster={"scheduler": address})
    service = running.deployments
    try:
        # 1. the status names the worker and the remedy
        await service.put("plant", ticks, placement=Placement(labels={"site": "plant-1"}))
        await until(lambda: "(first) cannot host flows" in service.describe("plant")["reason"])
        assert "register_plugin(FlowHostPlugin())" in service.workers()["problem"]

        async with Client(address, asynchronous=True, set_as_default=False) as client:
            # 2. the running worker hosts the flow, and one that joins later is available too
            await client.register_plugin(FlowHostPlugin(labels={"site": "plant-1"}))
            processes.start(*command, "--no-nanny")
            await until(lambda: service.journal("plant").read("debug", node="out"))
            await until(lambda: len(service.workers()["workers"]) == 2)
            assert service.workers()["problem"] == ""
            assert service.describe("plant")["problems"] == [], "no node uses files"

            # 3. without the plugin, they are plain Dask workers again
            await client.unregister_worker_plugin("vgd")
            await until(lambda: "cannot host flows" in service.describe("plant")["reason"])
            assert await client.submit(abs, -7) == 7
    finally:
        await running.stop()
