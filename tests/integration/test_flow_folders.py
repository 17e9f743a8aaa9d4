"""A flow in a subfolder uses the same files however it is started."""

import json
import subprocess
import sys
from functools import partial

import pytest
from patience import PATIENCE_S
from servers import TOKEN, always_up
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.features.deployments.folders import folder_on_worker
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.client import Client

CODE = """
import pandas as pd, own_code
return {"payload": [msg["payload"]["place"][0], pd.read_csv("t.csv")["place"][0], own_code.PLACE]}
"""
SETTINGS = """
import pathlib, vgd_kernel.settings
flows = vgd_kernel.settings.read_settings(pathlib.Path.cwd()).flows
return {"payload": [flows.code_files, flows.heavy_workers]}
"""
FLOW = [
    {"id": "tab", "type": "tab"},
    {"id": "go", "type": "inject", "z": "tab", "wires": [["read"]]},
    {"id": "read", "type": "read table", "z": "tab", "path": "t.csv", "atStart": False,
     "wires": [["code"]]},
    {"id": "code", "type": "python", "z": "tab", "code": CODE, "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "name": "out", "wires": []},
]  # fmt: skip


@pytest.fixture
def project(tmp_path):
    root = tmp_path / "project"
    for name, folder in (("root", root), ("sales", root / "sales"), ("stock", root / "stock")):
        folder.mkdir()
        (folder / "t.csv").write_text(f"place,n\n{name},1\n")
        (folder / "own_code.py").write_text(f"PLACE = {name!r}")
        (folder / f"{name}.flow.json").write_text(json.dumps(FLOW))
    return root


def vgd(folder, *arguments):
    command = (sys.executable, "-P", "-m", "vgd_kernel.cli.main", *arguments)
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, done.stderr
    return done


def answer(client, name):
    assert client.settle(name, timeout_s=PATIENCE_S)["state"] == "running"
    after = client.messages(name)["next"]
    client.send(name, "read")
    return client.messages(name, after=after, wait_s=PATIENCE_S)["messages"][0]["value"]


def test_runs_from_another_folder_use_the_files_of_the_flow(project, monkeypatch):
    out = vgd(project, "run", "sales/sales.flow.json", "--inject", "read", "--until-idle", "--json")
    assert json.loads(out.stdout)["msg"]["payload"] == ["sales"] * 3
    monkeypatch.chdir(project)
    flow = Flow.load("stock/stock.flow.json")
    monkeypatch.chdir(project / "sales")
    with flow.run() as run:
        run.send("read")
        run.wait()
        assert [msg["payload"] for msg in run.messages("out")] == [["stock"] * 3]


@pytest.mark.long("engine/test_folder.py")
def test_deployments_on_one_worker_keep_their_folders_through_moves_and_restarts(project):
    (project / "vgd.toml").write_text("flows = {code_files = false, heavy_workers = 3}")
    with always_up(project) as server, Client(server.api.removesuffix("vgd/api"), TOKEN) as client:
        ask = partial(answer, client)
        vgd(project / "sales", "deploy", "sales.flow.json", "--wait", str(PATIENCE_S))
        client.deploy("stock", FLOW, source="stock/stock.flow.json")
        client.deploy("plain", FLOW)
        assert [ask(name) for name in ("sales", "stock", "plain")] == [
            [place] * 3 for place in ("sales", "stock", "root")
        ]
        shown = client.deployment("sales")
        assert (shown["source"], shown["folder"]) == ("sales/sales.flow.json", "sales")
        assert client.deployment("plain")["folder"] is None
        redeploy = partial(vgd, project, "deploy", "sales/sales.flow.json", "--name", "plain")
        notes = [redeploy("--wait", str(PATIENCE_S)).stderr for _ in range(2)]
        assert [note.count("folder has changed from") for note in notes] == [1, 0]
        with pytest.raises(ServerError, match="does not exist on the server"):
            client.deploy("stock", FLOW, folder="typo")

        # A job has the server's settings under those of its folder.
        (project / "stock/vgd.toml").write_text("flows.heavy_workers = 2")
        job_flow = [each | {"code": SETTINGS} if "code" in each else each for each in FLOW]
        (project / "stock/job.flow.json").write_text(json.dumps(job_flow))
        job = client.create_job("stock/job.flow.json")["id"]
        run = client.wait_run(job, client.run_job(job)["id"], timeout_s=PATIENCE_S)
        assert (run["error"], run["results"]) == ("", {"out": [False, 2]})

        (project / "sales" / "own_code.py").write_text("PLACE = 'changed'")
        client.deploy("sales", FLOW)
        assert ask("sales") == ["sales", "sales", "changed"]

        client._call("PATCH", "../../api/contents/sales", json={"path": "stock/sales"})
        assert client.deployment("sales")["folder"] == "stock/sales"
        assert ask("sales") == ["sales", "sales", "changed"]
        assert client.deployment("sales")["problems"] == []
        client.rollback("sales", 1)
        assert ask("sales") == ["sales", "sales", "changed"]
        (problem,) = client.deployment("sales")["problems"]
        assert "own_code.py was modified after" in problem["text"]

        assert ask("stock") == ["stock"] * 3
        (project / "stock" / "own_code.py").write_text("PLACE = 'canary'")
        for _ in range(2):  # the second abort restores a revision that is a rollback itself
            client.deploy("stock", FLOW, rollout={"strategy": "canary"})
            client.end_rollout("stock", keep=False)
            wait_until(lambda: client.deployment("stock")["rollout"] is None)
            assert ask("stock") == ["stock"] * 3
            assert client.deployment("stock")["problems"] == []
    moved = project.rename(project.with_name("moved"))
    with always_up(moved) as server, Client(server.api.removesuffix("vgd/api"), TOKEN) as client:
        assert answer(client, "sales") == ["sales", "sales", "changed"]


def test_a_remote_worker_uses_its_copy_of_the_folder_or_else_its_own_directory(project):
    def place(origin):
        return folder_on_worker(origin, project, is_local=False).path

    assert place(Origin(folder="sales")) == project / "sales"
    assert place(Origin(folder="renamed", renamed_from=("sales",))) == project / "sales"
    assert place(Origin(folder="absent")) == place(Origin(folder="/tmp")) == project
    assert folder_on_worker(Origin(folder="sales"), project, is_local=False).checks_inputs
