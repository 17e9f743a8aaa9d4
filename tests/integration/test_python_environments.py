"""A flow's packages through the real commands: a server, its workers, a device, jobs and runs."""

import json
import os
import re
import subprocess
import sys

import pytest
from patience import PATIENCE_S
from ports import free_port
from processes import VGD, whole_lines
from servers import TOKEN, always_up
from waiting import wait_until
from wheels import serve_index, wheel

pytestmark = [
    pytest.mark.integration,
    pytest.mark.defaults("environments"),
    pytest.mark.long("features/environments/test_deployments.py"),
]

FILE = "meters/read.flow.json"
CODE = """import helper
with open('seen.txt', 'a') as file:
    print(helper.VERSION, open('unit.txt').read(), file=file)
print('printed', helper.VERSION)
return {'payload': 'version ' + helper.VERSION}"""


class Project:
    def __init__(self, tmp_path, **variables):
        self.root, self.device = tmp_path / "root", tmp_path / "device"
        self.device.mkdir()
        (self.root / "meters").mkdir(parents=True)
        (self.root / "meters/helper.py").write_text("from gauge import VERSION")
        (self.root / "meters/unit.txt").write_text("kWh")
        port = free_port()
        self.variables = {
            **os.environ, **variables, "VGD_STATE_DIR": str(tmp_path / "state"),
            "VGD_JOIN_PORT": str(port), "VGD_JOIN_ADDRESS": f"127.0.0.1:{port}",
        }  # fmt: skip

    def declare(self, *packages):
        entries = [
            {"id": "t", "type": "tab"},
            {"id": "e", "type": "python environment", "packages": packages, "files": ["unit.txt"]},
            {"id": "i", "type": "inject", "z": "t", "once": True, "wires": [["p"]]},
            {"id": "p", "type": "python", "z": "t", "code": CODE, "wires": [["d"]]},
            {"id": "d", "type": "debug", "z": "t", "name": "out", "wires": []},
        ]
        (self.root / FILE).write_text(json.dumps(entries))

    def vgd(self, *arguments, fails=False, program=VGD):
        done = subprocess.run(
            [*program, *arguments], cwd=self.root, env=self.variables, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE_S,
        )  # fmt: skip
        assert bool(done.returncode) == fails, done.stdout
        return done.stdout

    def connect(self, server):
        url = server.api.partition("/vgd/api")[0]
        self.variables |= {"VGD_SERVER_URL": url, "VGD_SERVER_TOKEN": TOKEN}

    def worker_command(self, *options):
        token = re.search(r"\S+@\S+", self.vgd("ca", "token", "meter"))[0]
        place = "env", "-C", str(self.device), f"VGD_STATE_DIR={self.device}/state"
        return *place, *VGD, "worker", "--join", token, "--label=role=meter", *options


@pytest.fixture
def project(tmp_path):
    for version in "12":
        wheel(tmp_path / "index", "gauge", version)
    with serve_index(tmp_path / "index") as url:
        project = Project(tmp_path, VGD_PACKAGE_INDEX=url)
        project.declare("gauge==1")
        yield project


def test_a_device_gets_packages_from_the_server_and_restarts_without_it(project, processes):
    seen = project.device / "deployments/read/seen.txt"
    project.vgd("ca", "init")
    with always_up(project.root, project.variables) as server:
        project.connect(server)
        project.vgd("deploy", FILE, "--name=here", "--bring-packages", "--wait=100")
        wait_until(lambda: whole_lines(project.root / "meters/seen.txt") == ["1 kWh"])
        worker = processes.start(*(command := project.worker_command("--dial-out")))
        project.vgd("deploy", FILE, "--on=role=meter", "--each", "--bring-packages", "--wait=100")
        wait_until(lambda: whole_lines(seen) == ["1 kWh"])
        project.declare("gauge==2")
        project.vgd("deploy", FILE, "--rollout=at-once")
        wait_until(lambda: whole_lines(seen) == ["1 kWh", "2 kWh"])
    worker.terminate()
    worker.wait(PATIENCE_S)
    processes.start(*command)
    wait_until(lambda: whole_lines(seen) == ["1 kWh", "2 kWh", "2 kWh"])


def test_jobs_build_their_environment_on_the_server_and_on_a_worker(project, processes):
    project.vgd("ca", "init")
    with always_up(project.root, project.variables) as server:
        project.connect(server)
        project.vgd("job", "add", FILE, "--name=here")
        assert "your consent" in project.vgd("job", "run", "here", fails=True)
        processes.start(*project.worker_command())
        project.vgd("job", "add", FILE, "--name=there", "--on=role=meter", "--bring-packages")
        wait_until(lambda: "role=meter" in project.vgd("ps", "--workers"))
        project.vgd("job", "run", "there")
        assert list(project.device.glob("state/python-cache/packages/*/gauge"))
        project.vgd("job", "run", "here")
        assert whole_lines(project.root / "meters/seen.txt") == ["1 kWh"] * 2
        assert "printed 1" in project.vgd("job", "logs", "here")


def test_the_command_line_and_python_run_a_flow_with_its_packages(project):
    assert "vgd packages install" in project.vgd("run", FILE, "--until-idle", fails=True)
    assert "gauge==1" in project.vgd("packages", "install", FILE)
    output = project.vgd("run", FILE, "--until-idle")
    assert ("version 1" in output, output.count("printed 1")) == (True, 1)
    script = """import vgd_kernel as vgd
flow = vgd.Flow("live")
flow.python_environment(packages=["gauge>=1,<3"])
flow.inject().python("import gauge\\nmsg['payload'] += gauge.VERSION\\nreturn msg").debug()
flow.install_packages()
print(flow.call("version "))"""
    assert "version 2" in project.vgd("-c", script, program=[sys.executable])
    assert "deleted: 2" in project.vgd("packages", "clean")
