"""Three servers whose folders have different paths, used through a follower; the leader fails."""

import contextlib
import json
import os
import signal

import httpx
import pytest
from mesh.rig import HOST
from ports import free_port
from servers import TOKEN, Served
from waiting import wait_until

from vgd_kernel.services.client import Client
from vgd_kernel.system.process import descendants, kill_all

pytestmark = [
    pytest.mark.integration,
    pytest.mark.long,
    pytest.mark.needs("etcd"),
]

WORK = """
import asyncio, pathlib
pathlib.Path("begun").touch()
while not pathlib.Path("go").exists():
    await asyncio.sleep(0.1)
"""
FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "start", "type": "inject", "z": "t", "once": True, "props": [], "wires": [["work"]]},
    {"id": "work", "type": "python", "z": "t", "code": WORK, "wires": [[]]},
]
IDLE = [{"id": "t", "type": "tab"}, {"id": "out", "type": "debug", "z": "t", "wires": []}]


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_a_job_and_a_deploy_outlast_the_leader(tmp_path, fault):
    with contextlib.ExitStack() as stack:

        def start(name, *arguments):
            (tmp_path / name / "sub").mkdir(parents=True)
            (tmp_path / name / "sub/book.flow.json").write_text(json.dumps(FLOW))
            environment = os.environ | {
                "VGD_STATE_DIR": str(tmp_path / f"state-{name}"),
                "VGD_ADMIN_TOKEN": TOKEN,
                "VGD_LISTEN": HOST,
                "VGD_WORKERS": "1",
                "VGD_SERVER_NAME": name,
                "VGD_SERVER_PORT": str(free_port(4)),
            }
            served = Served(tmp_path / name, *arguments, environment=environment)
            return stack.enter_context(served), stack.enter_context(Client(served.api, TOKEN))

        leader, first = start("a")
        _, follower = start("b", "--join", first.server_token())
        start("c", "--join", first.server_token())

        def are_ready():
            servers = follower.servers()["servers"]
            return sum(each["applied"] >= 0 and not each["problem"] for each in servers) == 3

        wait_until(are_ready)
        roles = {each["name"]: each["role"] for each in follower.servers()["servers"]}
        assert roles["a"] == "leader"
        file = tmp_path / "b/sub/book.flow.json"
        assert follower.job_form(str(file))["kind"] == "flow"
        job = follower.create_job(str(file))
        assert job["target"] == "sub/book.flow.json"
        run = follower.run_job(job["id"])
        wait_until((tmp_path / "a/sub/begun").exists)
        for name in "bc":
            (tmp_path / name / "sub/go").touch()

        machine = descendants(leader.process.pid)
        stack.callback(kill_all, machine)
        stack.callback(leader.process.kill)
        leader.process.send_signal(fault)
        for process in machine:
            process.send_signal(fault)
        deployed = follower.deploy("plant", IDLE, source=file)
        assert (deployed["revision"], deployed["folder"]) == (1, "sub")

        ended = follower.wait_run(job["id"], run["id"])
        assert (ended["state"], ended["attempt"]) == ("succeeded", 2)

        def is_scraped():
            headers = {"Authorization": f"Bearer {TOKEN}"}
            url = f"{follower.url}vgd/api/metrics"
            return 'flow="plant"' in httpx.get(url, headers=headers, trust_env=False).text

        wait_until(is_scraped)
