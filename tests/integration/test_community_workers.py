"""Community nodes on a real worker process, and in ``vgd serve``."""

import json
import os
import signal
import subprocess
import sys
import urllib.request

import pytest
from npm_registry import FORM, NODE, NpmRegistry
from steady import steady_settings

from vgd_kernel.app import Platform
from vgd_kernel.features.community.installed import community_types
from vgd_kernel.model import registry
from vgd_kernel.model.placement import Placement

pytestmark = pytest.mark.integration


def write_package(folder, name):
    package = folder / "node_modules" / name
    package.mkdir(parents=True)
    (package / "node.js").write_text(NODE.replace("TYPE", name))
    (package / "node.html").write_text(FORM.replace("TYPE", name))
    manifest = {"name": name, "version": "1.0.0", "node-red": {"nodes": {name: "node.js"}}}
    (package / "package.json").write_text(json.dumps(manifest))


def flow_of(type):
    return [
        {"id": "t", "type": "tab"},
        {"id": "guest", "type": type, "z": "t", "wires": [["out"]]},
        {"id": "out", "type": "debug", "z": "t"},
    ]


@pytest.fixture
def npm_registry(tmp_path, monkeypatch):
    served = NpmRegistry()
    served.publish("shout", node="shout")
    for name, value in served.variables(tmp_path / "npm").items():
        monkeypatch.setenv(name, value)
    yield served
    served.close()


@pytest.mark.asyncio
@pytest.mark.usefixtures("npm_registry")
async def test_a_package_that_a_worker_lacks_is_named_or_brought_along(
    tmp_path, monkeypatch, processes, free_port, eventually
):
    settings = steady_settings(
        tmp_path,
        {"scheduler": f"tcp://127.0.0.1:{free_port}"},
        nodejs={"palette_dir": tmp_path / "server"},
    )
    for name in ("shout", "unpublished"):
        write_package(tmp_path / "server", name)
    guests = community_types(settings)
    monkeypatch.setattr(registry.installed(), "_guests", lambda: guests)
    monkeypatch.setenv("VGD_PALETTE_DIR", str(tmp_path / "worker"))
    processes.scheduler(free_port)
    processes.worker(free_port, "edge-1")
    platform = await Platform(settings, tmp_path).start()
    service, bring = platform.deployments, Placement(bring_packages=True)

    async def shows(name, key, text):
        await eventually(lambda: text in service.describe(name)[key])

    try:
        await service.put("waits", flow_of("shout"))
        await shows("waits", "reason", "edge-1 lacks npm package shout")
        await service.put("fails", flow_of("unpublished"), placement=bring)
        await shows("fails", "reason", "unpublished@1.0.0 was not installed")
        await service.put("brings", flow_of("shout"), placement=bring)
        await shows("brings", "state", "running")
        await service.send("brings", "guest", {"payload": "hello"})
        assert await service.journal("brings").wait("debug", after=0, timeout_s=120)
        assert service.journal("brings").read("debug")[0].body["msg"]["payload"] == "HELLO"
        await shows("waits", "state", "running")
        assert service.workers()["workers"][0]["packages"] == {"shout": "1.0.0"}
    finally:
        await platform.stop()


def test_a_served_flows_file_uses_the_packages_of_its_folder(tmp_path):
    write_package(tmp_path, "shout")
    name = {"t": "set", "p": "payload", "pt": "msg", "to": "req.params.name", "tot": "msg"}
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "in", "type": "http in", "method": "get", "url": "/:name", "wires": [["name"]]},
        {"id": "name", "type": "change", "rules": [name], "wires": [["guest"]]},
        {"id": "guest", "type": "shout", "wires": [["out"]]},
        {"id": "out", "type": "http response"},
    ]
    file = tmp_path / "flows.json"
    file.write_text(json.dumps([flow[0], *({"z": "t", "x": 1, "y": 1} | e for e in flow[1:])]))
    command = (sys.executable, "-P", "-m", "vgd_kernel.cli.main", "serve", "--port", "0", file)
    variables = {**os.environ, "VGD_PALETTE_DIR": str(tmp_path / "palette")}
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=variables) as server:
        try:
            url = next(line for line in server.stdout if "running at" in line).split()[-1]
            assert any("Started flows" in line for line in server.stdout)  # the port opens before
            with urllib.request.urlopen(f"{url}ann", timeout=120) as response:
                assert response.read() == b"ANN"
            nodes = urllib.request.Request(f"{url}nodes", headers={"Accept": "application/json"})
            with urllib.request.urlopen(nodes, timeout=120) as response:
                last = json.load(response)[-1]
            assert (last["id"], last["version"]) == ("shout/shout", "1.0.0")
        finally:
            server.send_signal(signal.SIGTERM)
            server.communicate(timeout=60)
