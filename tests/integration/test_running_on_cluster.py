"""Runs of jobs on a worker of a Dask cluster that is chosen by its labels."""

from __future__ import annotations

import asyncio
import json
import os
from pathlib import Path
from typing import Any

import nbformat
import pytest
from patience import PATIENCE_S
from ports import closed_port
from processes import Processes, is_alive
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.cluster_runs import ClusterRuns
from vgd_kernel.features.jobs.running.folder import APPENDS, LOG
from vgd_kernel.features.jobs.running.on_worker import deliver_here
from vgd_kernel.features.jobs.running.orders import Order
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.heavy import cluster_tasks
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]

WORK = """import asyncio, os, vgd_kernel as vgd
vgd.output("pid").write_text(str(os.getpid()))
node.status("at work")
try:
    await asyncio.sleep(env("wait"))
finally:
    await asyncio.sleep(0.1)
    vgd.output("cleaned").write_text(env("VGD_DUE_TIME") or "")
vgd.result("parent", os.getppid())
vgd.result("server", os.environ["VGD_SERVER_URL"])
from vgd_kernel.settings import Path, read_settings
assert read_settings(Path.cwd()).flows.heavy_workers == 3, "the worker's file applies"
assert not env("fail"), "as it was told"
"""
FLOW: list[dict[str, Any]] = [
    {"id": "tab", "type": "tab", "env": [
        {"name": "wait", "type": "num", "value": "0"},
        {"name": "fail", "type": "bool", "value": "false"},
    ]},
    {"id": "go", "type": "inject", "z": "tab", "props": [], "wires": [["work"]]},
    {"id": "work", "type": "python", "z": "tab", "name": "work", "code": WORK, "wires": [[]]},
]  # fmt: skip


async def test_a_run_goes_to_a_worker_with_its_labels(
    processes: Processes,
    port: int,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """1. it runs there; 2. what it left comes back from afar; 3. it is watched and cancelled."""
    monkeypatch.setattr(cluster_tasks, "WORKER_WAIT_S", PATIENCE_S)  # until the worker has started
    (tmp_path / "vgd.toml").write_text("flows.heavy_workers = 3")
    processes.scheduler(port)
    worker = processes.worker(port, "lab-1", "--label", "site=lab")

    async def scheduler() -> str:
        return f"tcp://127.0.0.1:{port}"

    server = {"VGD_SERVER_URL": f"http://127.0.0.1:{closed_port()}/"}
    cluster = ClusterRuns(scheduler, tmp_path / "identity", deliver_here, server)
    runner = Runner(FLOW_COMMAND, os.environ, cluster)
    report = tmp_path / "report.flow.json"
    report.write_text(json.dumps(FLOW))
    lab, told = Placement(labels={"site": "lab"}), []

    async def run(name: str, place: Placement, **parameters: Any) -> Any:
        return await runner.run(
            report,
            parameters,
            run=name,
            folder=tmp_path / name,
            progress=told.append,
            placement=place,
            variables={"VGD_DUE_TIME": "2026-03-29T06:00:00+02:00"},
        )

    # 1
    done = await run("r1", lab)
    assert done.results == {"parent": worker.pid, "server": server["VGD_SERVER_URL"]}
    assert (tmp_path / "r1" / LOG).is_file()

    # 2
    far = tmp_path / "far"
    order = Order("r2", str(report), report.read_bytes(), str(far), {"fail": True})
    with pytest.raises(TargetError, match="as it was told"):
        await cluster.carry_out(order, lab, told.append)
    assert (far / "pid").is_file()

    (tmp_path / "in.csv").write_text("n\n1\n")
    table = Flow("table")
    table.read_table(tmp_path / "in.csv").write_table(tmp_path / "all.csv", append=True)
    table.save(tmp_path / "table.flow.json")
    text, log = (tmp_path / "table.flow.json").read_bytes(), b""
    for _ in range(2):
        order = Order("r5", str(tmp_path / "table.flow.json"), text, str(far), {}, appends=log)
        await cluster.carry_out(order, lab, told.append)
        log = (far / APPENDS).read_bytes()
    assert (tmp_path / "all.csv").read_text().split() == ["n", "1"]
    assert not (tmp_path / "r1" / APPENDS).read_bytes(), "no attempt is unknown"

    # 3
    told.clear()
    running = asyncio.ensure_future(run("r3", lab, wait=600))
    pid = tmp_path / "r3" / "pid"
    await until(lambda: pid.exists() and bool(pid.read_text()))
    await until(lambda: "work: at work" in [each.text for each in told])
    running.cancel()
    await asyncio.wait([running])
    assert (tmp_path / "r3" / "cleaned").read_text() == "2026-03-29T06:00:00+02:00"
    await until(lambda: not is_alive(int(pid.read_text())))

    monkeypatch.setattr(cluster_tasks, "WORKER_WAIT_S", 0.1)
    with pytest.raises(PlatformError, match="None of the 1 workers has site=moon"):
        await run("r4", Placement(labels={"site": "moon"}))


@pytest.mark.long("features/jobs/test_notebook_secrets.py")
async def test_a_notebook_on_a_worker_gets_its_secrets_and_masks_them(
    processes, port, tmp_path, monkeypatch
):
    monkeypatch.setattr(cluster_tasks, "WORKER_WAIT_S", PATIENCE_S)
    processes.scheduler(port)
    processes.worker(port, "lab-1", "--label", "site=lab")

    async def scheduler():
        return f"tcp://127.0.0.1:{port}"

    cluster = ClusterRuns(scheduler, tmp_path / "identity", deliver_here, {})
    runner = Runner(FLOW_COMMAND, os.environ, cluster)
    secrets = SecretStore(tmp_path / "of the server", installed())
    secrets.set("warehouse", {"value": "Zq7-named"})
    runner.give = secrets.inject_for_remote
    code = """import vgd_kernel as vgd
print(both := db_password + vgd.secret("warehouse"))
vgd.result("reversed", both[::-1])"""
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(code)])
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python"}
    nbformat.write(notebook, tmp_path / "a.ipynb")
    done = await runner.run(
        tmp_path / "a.ipynb", {"db_password": "Zq7-password"}, run="r1", folder=tmp_path / "r1",
        progress=lambda _: None, placement=Placement(labels={"site": "lab"}),
    )  # fmt: skip
    assert done.results["reversed"][::-1] == "Zq7-passwordZq7-named"
    assert "[secret][secret]" in (tmp_path / "r1" / LOG).read_text()
    assert not any(b"Zq7" in file.read_bytes() for file in (tmp_path / "r1").glob("*.*"))
