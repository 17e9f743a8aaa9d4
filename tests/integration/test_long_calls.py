"""A slow worker is not a dead one, and only the flow that ends a worker is charged for it."""

import asyncio
import os

import pytest
from ports import free_port
from processes import Processes
from servers import host_pid, run_platform
from waiting import until

from vgd_kernel.features.deployments import link
from vgd_kernel.features.deployments.control import placement_state
from vgd_kernel.features.deployments.lease import LEASE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.defaults("deployments"),
    pytest.mark.exhaustive,
]

HOLD_THE_GIL = """
import ctypes, os
libc = ctypes.PyDLL(None)
libc.read(libc.open(b{pipe!r}, os.O_RDONLY), ctypes.create_string_buffer(1), 1)
"""


def flow(code, *, at_start=""):
    """Return a flow whose node "work" runs Python code."""
    node = {"type": "function", "language": "python", "z": "t", "wires": [["out"]]}
    return [
        {"id": "t", "type": "tab"},
        {"id": "work", **node, "func": f"{code}\nreturn msg", "initialize": at_start},
        {"id": "out", "type": "debug", "z": "t", "wires": []},
    ]


@pytest.fixture
def pipe(tmp_path):
    """A named pipe: the call that opens it holds the GIL until the test writes to it."""
    os.mkfifo(tmp_path / "pipe")
    return tmp_path / "pipe"


def condition(service, name):
    return service.describe(name)["condition"]


async def answers(service, name):
    def count():
        return len(service.journal(name).read("debug"))

    await until(lambda: condition(service, name)["state"] == "running")
    before = count()
    await service.send(name, "work", {})
    await until(lambda: count() > before)


async def test_a_call_that_holds_the_gil_ends_and_a_crash_fails_only_its_own_flow(
    tmp_path, pipe, monkeypatch
):
    hold = HOLD_THE_GIL.format(pipe=str(pipe))
    async with run_platform(tmp_path, cluster={"workers": 1}) as running:
        service = running.deployments
        await service.put("pump", flow(""))
        await answers(service, "pump")
        pid = host_pid(service, "pump")

        with monkeypatch.context() as patch:
            patch.setattr(link, "REQUEST_LIMIT_S", LEASE_S)  # the order to start has to outlast it
            await service.put("sort", flow("", at_start=hold))
            await until(lambda: 'long call in "sort"' in condition(service, "pump")["reason"])
            assert condition(service, "pump")["state"] == "busy"
            assert (await service.status("pump"))["state"] == "running"
            assert service.workers()["workers"][0]["busy"]
            await asyncio.sleep(LEASE_S)
            await asyncio.to_thread(pipe.write_bytes, b".")
        for name in ("sort", "pump"):
            await answers(service, name)
            assert host_pid(service, name) == pid

        monkeypatch.setattr(placement_state, "LOSSES_ALLOWED", 1)
        await service.put("crash", flow("", at_start="import ctypes\nctypes.string_at(0)"))
        await until(lambda: service.describe("crash")["state"] == "failed")
        assert "terminated by signal 11" in service.describe("crash")["reason"]
        await service.remove("sort")
        await answers(service, "pump")


@pytest.mark.long
async def test_a_call_that_never_returns_fails_its_flow_and_the_neighbor_comes_back(tmp_path, pipe):
    async with run_platform(tmp_path, cluster={"workers": 1, "busy_limit_s": 8}) as running:
        service = running.deployments
        await service.put("pump", flow(""))
        await service.put("endless", flow(HOLD_THE_GIL.format(pipe=str(pipe))))
        await until(lambda: condition(service, "endless")["state"] == "running")
        await service.send("endless", "work", {})
        await until(lambda: service.describe("endless")["state"] == "failed")
        assert "VGD_BUSY_LIMIT_S" in service.describe("endless")["reason"]
        await answers(service, "pump")


@pytest.mark.long
async def test_a_server_that_starts_waits_for_a_busy_worker_which_ends_itself_when_stuck(
    tmp_path, pipe
):
    port, processes = free_port(), Processes(tmp_path)
    cluster = {"scheduler": f"tcp://127.0.0.1:{port}"}
    try:
        await asyncio.to_thread(processes.scheduler, port)
        worker = processes.worker(port, "edge")
        async with run_platform(tmp_path, cluster=cluster) as running:
            service = running.deployments
            await service.put("sort", flow(HOLD_THE_GIL.format(pipe=str(pipe))))
            await until(lambda: condition(service, "sort")["state"] == "running")
            await service.send("sort", "work", {})
            await until(lambda: condition(service, "sort")["state"] == "busy")
        async with run_platform(tmp_path, cluster={**cluster, "busy_limit_s": 20}) as running:
            service = running.deployments
            await until(lambda: "is busy" in condition(service, "sort")["reason"])
            await asyncio.to_thread(pipe.write_bytes, b".")
            await until(lambda: condition(service, "sort")["state"] == "running")
            assert host_pid(service, "sort") == worker.pid
            await asyncio.sleep(6)  # until its timer has the server's limit
            await service.send("sort", "work", {})
        await until(lambda: worker.poll() is not None)
        assert worker.returncode == 1
    finally:
        processes.end()
