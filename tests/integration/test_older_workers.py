"""Workers of earlier releases, run from the repository's history, meet today's server."""

import json
import sys

import pytest
from processes import VGD, whole_lines
from releases import PREVIOUS, unpack
from servers import run_platform
from waiting import until

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


STORE = """
import json, pathlib, sys
from vgd_kernel.model.placement import Placement
from vgd_kernel.services.store import Store

store = Store(pathlib.Path("state"))
store.deployments.put(
    "mixed", flow=json.loads(sys.argv[1]), placement=Placement(), environment={}, owner="mia",
    now=1.0, strict=False,
)
store.close()
"""
"""Run by the previous release: its server's store, with one deployment."""


def step(id, site, target, code):
    return {
        "id": id, "type": "function", "language": "python", "z": "tab", "func": code,
        "wires": [[target] if target else []], "vgd": {"placement": {"labels": {"site": site}}},
    }  # fmt: skip


async def test_store_and_worker_of_the_previous_release_work_and_an_older_worker_logs_its_refusal(
    tmp_path, processes, port
):
    scheduler, written = f"tcp://127.0.0.1:{port}", tmp_path / "written"
    processes.scheduler(port)
    processes.worker(port, "new", "--label", "site=new")
    for name, release in (("ancient", "0.1.0"), ("old", PREVIOUS)):
        (tmp_path / name).mkdir()
        path = f"PYTHONPATH={unpack(release, tmp_path / name)}"
        options = ("--scheduler", scheduler, "--name", name, "--label", f"site={name}")
        processes.start("env", path, *VGD, "worker", *options)
    flow = [
        {"id": "tab", "type": "tab"},
        step("add", "new", "double", "msg['payload'] += 1\nreturn msg"),
        step("double", "old", "write", "msg['payload'] *= 2\nreturn msg"),
        step(
            "write",
            "new",
            "",
            f"with open({str(written)!r}, 'a') as f: print(msg['payload'], file=f)",
        ),
    ]
    assert processes.start("env", path, sys.executable, "-c", STORE, json.dumps(flow)).wait() == 0

    async with run_platform(tmp_path, cluster={"scheduler": scheduler}) as server:
        service = server.deployments
        await until(lambda: service.describe("mixed")["state"] == "running")
        for number in range(3):
            await service.send("mixed", "add", {"payload": number})
        await until(lambda: len(whole_lines(written)) == 3)
        assert whole_lines(written) == ["2", "4", "6"]
        versions = {each["name"]: each["version"] for each in service.workers()["workers"]}
        assert versions["old"] == PREVIOUS
        for _ in range(2):  # the old worker ignores the request for changes only
            snapshot = await server.collector.collect()
            assert snapshot.total("vgd_node_messages_total", node="double") == 3

        refusal = "The server rejected this worker: Worker ancient runs VisualGridDev 0.1.0"
        logs = sorted(tmp_path.glob("process-*.log"))
        await until(lambda: refusal in logs[2].read_text())
        assert [log.read_text().count("rejected this worker") for log in logs[1:4]] == [0, 1, 0]
        assert [each["name"] for each in service.workers()["refused"]] == ["ancient"]
