"""A real Jupyter server with the extension: client, command line, and what survives it."""

import asyncio
import json
import os
import signal
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import httpx
import nbformat
import pytest
from patience import PATIENCE_S
from ports import free_port
from processes import is_alive
from servers import Jupyter, jupyter_command
from waiting import wait_until

from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs.running.server_jobs import ServerJobs
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.client import Client
from vgd_kernel.services.server_discovery import find_server

pytestmark = [pytest.mark.integration, pytest.mark.usefixtures("no_leak")]


@pytest.fixture
def client(tmp_path):
    with Client.embedded(tmp_path) as connected:
        yield connected


def command(client, capsys, *arguments, monkeypatch):
    monkeypatch.setenv("VGD_SERVER_URL", client.place.url)
    monkeypatch.setenv("VGD_SERVER_TOKEN", client.place.token)
    code = main(list(arguments))
    captured = capsys.readouterr()
    return code, captured.out, captured.err


@pytest.mark.long("cli/test_remote.py")
def test_ps_and_top_give_the_same_reason_when_every_message_fails(client, capsys, monkeypatch):
    tick = {"id": "tick", "type": "inject", "z": "tab", "repeat": "0.2", "wires": [["save"]]}
    save = {"id": "save", "type": "python", "name": "save", "z": "tab", "code": "1 / 0"}
    client.deploy("plant", [{"id": "tab", "type": "tab"}, tick, save])

    def shows_reason(name):
        out = command(client, capsys, name, monkeypatch=monkeypatch)[1]
        return '% of its messages fail, mostly in "save".' in out

    wait_until(lambda: shows_reason("top") and shows_reason("ps"))


def test_the_client_and_the_command_line_do_the_same(client, ticks, tmp_path, capsys, monkeypatch):
    def vgd(*arguments):
        return command(client, capsys, *arguments, monkeypatch=monkeypatch)

    file = tmp_path / "plant.flow.json"
    file.write_text(json.dumps(ticks))
    code, out, _ = vgd("deploy", str(file), "--json", "--wait", str(PATIENCE_S))
    assert code == 0
    assert json.loads(out)["state"] == "running"
    assert client.deployment("plant")["revision"] == 1

    code, out, _ = vgd("ps")
    assert code == 0
    assert out.splitlines()[0].split() == ["NAME", "REVISION", "STATE", "WORKER", "REASON"]
    assert out.splitlines()[1].split()[:3] == ["plant", "1", "running"]

    code, out, _ = vgd("send", "plant", "echo", '{"payload": "hi"}', "--json")
    assert json.loads(out) == {"node": "echo", "msg": {"payload": "hi"}}
    after, heard = 0, []
    while not heard:
        page = client.messages("plant", "out", after=after, wait_s=5)
        heard = [m["value"] for m in page["messages"] if m["msg"].get("heard")]
        after = page["next"]
    assert heard == ["hi"]

    code, out, _ = vgd("logs", "plant")
    assert "running on local-" in out
    code, out, _ = vgd("logs", "plant", "--messages", "--json")
    assert json.loads(out.splitlines()[0])["node"] == "out"

    code, out, _ = vgd("stop", "plant", "--json")
    assert json.loads(out)["state"] == "stopped"
    code, out, err = vgd("send", "plant", "echo", "{}")
    assert code == 2
    assert "is stopped" in err
    code, out, err = vgd("send", "plant", "echo", "{")
    assert code == 2
    assert "not valid JSON" in err
    code, out, _ = vgd("start", "plant", "--json")
    assert json.loads(out)["state"] in ("starting", "running")
    vgd("deploy", str(file), "--on", "site=a", "--wait", "0")
    vgd("deploy", str(file), "--when-alone", "here", "--wait", "0")
    placement = client.deployment("plant")["placement"]
    assert placement == {"labels": {"site": "a"}, "when_alone": "here"}
    code, out, _ = vgd("stop", "plant", "--remove", "--json")
    assert client.deployments() == []


@pytest.mark.defaults("jobs")
def test_a_notebook_is_scheduled_and_run_once(client, tmp_path, capsys, monkeypatch):
    notebook = nbformat.v4.new_notebook()
    source = "n = 1"
    notebook.cells = [nbformat.v4.new_code_cell(source, metadata={"tags": ["parameters"]})]
    # the notebook finds the server that runs it
    notebook.cells.append(
        nbformat.v4.new_code_cell(
            "import os\nfrom vgd_kernel.services.client import Client\n"
            "assert Client.connect(os.environ).me()['permissions']"
        )
    )
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "", "language": "python"}
    nbformat.write(notebook, tmp_path / "report.ipynb")

    def vgd(*arguments):
        return command(client, capsys, "job", *arguments, monkeypatch=monkeypatch)

    file = str(tmp_path / "report.ipynb")
    code, out, _ = vgd("add", file, "--cron", "0 6 29 2 *", "--json")  # not due during this test
    job = json.loads(out)
    assert (code, job["target"]) == (0, "report.ipynb")
    assert job["next_run"] > time.time()
    code, out, _ = vgd("run", "report", "-p", "n=2", "--json")
    ended = json.loads(out)
    assert (code, ended["state"], ended["error"]) == (0, "succeeded", "")
    assert (tmp_path / ended["output"]).exists()
    assert [one["id"] for one in client.runs(job["id"])] == [ended["id"]]
    assert vgd("logs", "report")[0] == 0

    # a job node does the same; of what is offered it takes what the notebook knows
    starter = ServerJobs(lambda: Client(client.place.url, client.place.token), {})
    done = asyncio.run(starter.run("report", {}, offered={"n": 3, "m": 4}))
    assert (tmp_path / done.output).exists()
    assert client.runs(job["id"])[0]["parameters"] == {"n": 3}
    with pytest.raises(FlowError, match=r"Job 'weekly' was not found. Available jobs: report"):
        asyncio.run(starter.run("weekly", {}))

    tab = {"id": "tab", "type": "tab", "env": [{"name": "city", "type": "str"}]}
    client.save_flow("cities.flow.json", [tab])
    cities = client.create_job("cities.flow.json")["id"]
    with pytest.raises(FlowError, match="would replace with a variable or a secret"):
        asyncio.run(starter.run(cities, {}, offered={"city": "${secret:db}"}))
    client.remove_job(cities)

    code, _, err = vgd("add", file, "--cron", "every day")
    assert (code, "Invalid cron expression 'every day'" in err) == (2, True)
    assert vgd("rm", "report")[0] == 0
    assert client.jobs() == []


@pytest.mark.exhaustive
def test_the_server_ends_with_the_process_that_started_it(tmp_path):
    script = (
        "import json, os, signal, time\n"
        "from vgd_kernel.services.client import Client\n"
        f"client = Client.embedded({str(tmp_path)!r})\n"
        "while not client.workers(): time.sleep(0.1)\n"
        "pids = [client._server._process.pid, *(w['pid'] for w in client.workers())]\n"
        "print(json.dumps(pids), flush=True)\n"
        "os.kill(os.getpid(), signal.SIGKILL)\n"
    )
    ended = subprocess.run([sys.executable, "-c", script], capture_output=True, check=False)
    assert ended.returncode == -signal.SIGKILL
    pids = json.loads(ended.stdout)
    assert len(pids) == 2
    wait_until(lambda: not any(map(is_alive, pids)))


class JupyterServer(Jupyter):
    """A Jupyter server as a person starts it, in a folder and with a state of its own."""

    def __init__(self, folder: Path, port: int) -> None:
        url = f"http://127.0.0.1:{port}"
        own = {
            "VGD_STATE_DIR": str(folder / "state"),
            "VGD_ORPHAN_TIMEOUT_S": "600",
            "JUPYTER_RUNTIME_DIR": str(folder / "runtime"),
            "JUPYTER_CONFIG_DIR": str(folder / "config"),
            "JUPYTER_NO_CONFIG": "1",
        }
        extension = "--ServerApp.jpserver_extensions={'vgd_server': True}"
        super().__init__(
            (*jupyter_command("jupyter_server.serverapp"), extension), url=url, token="secret",
            root=folder, environment=os.environ | own, log=folder / "server.log",
        )  # fmt: skip
        self.client = Client(f"{url}/", "secret")

    def end(self, number: int) -> None:
        self.client.close()
        super().end(number)


def test_a_server_killed_with_9_loses_nothing_and_finds_its_flow_running(tmp_path, ticks, port):
    first = JupyterServer(tmp_path, port)
    first.client.deploy("plant", ticks)
    assert first.client.settle("plant", timeout_s=PATIENCE_S)["state"] == "running"
    first.client.messages("plant", wait_s=PATIENCE_S)
    workers = {worker["pid"] for worker in first.client.workers()}
    first.end(signal.SIGKILL)
    killed_s = time.time()

    second = JupyterServer(tmp_path, port)
    back_s = time.time()
    try:
        found = second.client.settle("plant", timeout_s=PATIENCE_S)
        assert (found["state"], found["revision"]) == ("running", 1)
        lines = second.client.logs("plant")["logs"]
        assert lines[-1]["text"].startswith("found running on local-")
        told = []
        while not told or told[-1]["time"] < back_s:
            after = told[-1]["seq"] if told else 0
            told += second.client.messages("plant", after=after, wait_s=PATIENCE_S)["messages"]
        assert len({message["msg"]["_msgid"] for message in told}) == len(told)
        times = [message["time"] for message in told]
        assert any(killed_s < time_s < back_s for time_s in times), "it went on without a server"
        assert {worker["pid"] for worker in second.client.workers()} == workers
    finally:
        second.end(signal.SIGTERM)
    assert not any(is_alive(pid) for pid in workers), "a clean stop ends the own workers"


@pytest.mark.exhaustive
def test_the_server_of_this_process_is_found_by_its_process_id(tmp_path, monkeypatch):
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(tmp_path))
    info = {"pid": os.getppid(), "url": "http://127.0.0.1:1/base", "token": "secret"}
    (tmp_path / "jpserver-1.json").write_text(json.dumps(info))
    place = find_server({}, os.getppid())
    assert (place.url, place.token) == ("http://127.0.0.1:1/base/", "secret")
    assert find_server({}, 1 << 22) is None
    assert find_server({"JPY_PARENT_PID": str(os.getppid())}, 1 << 22) == place


@pytest.mark.long
def test_a_job_follows_a_rename_on_a_server_that_forwards(tmp_path, port, capsys, monkeypatch):
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "in", "type": "inject", "z": "t", "wires": [["out"]]},
        {"id": "out", "type": "debug", "z": "t", "name": "out", "wires": []},
    ]
    (tmp_path / "untitled.flow.json").write_text(json.dumps(flow))
    with ExitStack() as servers:
        holder = JupyterServer(tmp_path, port)
        servers.callback(holder.end, signal.SIGTERM)
        job = holder.client.create_job("untitled.flow.json", name="daily")
        other = JupyterServer(tmp_path, free_port())
        servers.callback(other.end, signal.SIGTERM)

        def vgd(*arguments):
            return command(holder.client, capsys, *arguments, monkeypatch=monkeypatch)

        httpx.patch(
            f"{other.client.url}api/contents/untitled.flow.json?token=secret",
            json={"path": "cities.flow.json"},
            timeout=PATIENCE_S,
        ).raise_for_status()
        assert holder.client.job(job["id"])["target"] == "cities.flow.json"
        (tmp_path / "untitled.flow.json").write_text("[]")
        code, out, _ = vgd("job", "run", "daily", "--json")
        assert (code, list(json.loads(out)["results"])) == (0, ["out"])

        (tmp_path / "cities.flow.json").unlink()
        code, out, err = vgd("job", "list")
        assert code == 0
        assert "cities.flow.json (missing)" in out
        assert "Restore it" in err
