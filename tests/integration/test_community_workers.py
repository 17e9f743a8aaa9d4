"""Community nodes on a real worker process, and in ``vgd serve``."""

import json
import os
import shutil
import urllib.request

import httpx
import pytest
from npm_registry import FORM, NODE, NpmRegistry, write_package
from patience import PATIENCE_S
from servers import Served, run_platform, settings_of, start_platform
from waiting import until

from vgd_kernel.cli.main import main
from vgd_kernel.features.community.installed import community_types
from vgd_kernel.model import registry
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.services.secrets.cipher import decrypt, encrypt
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = pytest.mark.integration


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
@pytest.mark.defaults("community")
async def test_a_package_that_a_worker_lacks_is_named_or_brought_along(
    tmp_path, monkeypatch, processes, port
):
    for name in ("shout", "unpublished"):
        write_package(tmp_path / "server", name)
    nodejs = {"palette_dir": tmp_path / "server"}
    guests = community_types(settings_of(tmp_path, nodejs=nodejs))
    monkeypatch.setattr(registry.installed(), "_guests", lambda: guests)
    monkeypatch.setenv("VGD_PALETTE_DIR", str(tmp_path / "worker"))
    processes.scheduler(port)
    processes.worker(port, "edge-1")
    platform = await start_platform(
        tmp_path, cluster={"scheduler": f"tcp://127.0.0.1:{port}"}, nodejs=nodejs
    )
    service, bring = platform.deployments, Placement(bring_packages=True)

    async def shows(name, key, text):
        await until(lambda: text in service.describe(name)[key])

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


@pytest.mark.long
@pytest.mark.asyncio
@pytest.mark.usefixtures("npm_registry")
async def test_the_nodes_of_a_folder_reach_a_remote_worker_or_are_named(
    tmp_path, monkeypatch, processes, port
):
    write_package(tmp_path / "home", "shout")
    (tmp_path / "home/nodes").mkdir()
    for suffix, text in (("js", NODE), ("html", FORM)):
        (tmp_path / f"home/nodes/own.{suffix}").write_text(text.replace("TYPE", "own"))
    with monkeypatch.context() as patch:
        patch.setenv("VGD_PALETTE_DIR", str(tmp_path / "worker"))
        processes.scheduler(port)
        processes.worker(port, "edge-1")
    async with run_platform(tmp_path, cluster={"scheduler": f"tcp://127.0.0.1:{port}"}) as platform:
        service, bring = platform.deployments, Placement(bring_packages=True)
        origin = await service.origin_of(None, "home")

        async def shouts(name):
            await until(lambda: service.describe(name)["state"] == "running")
            await service.send(name, "guest", {"payload": "hello"})
            assert await service.journal(name).wait("debug", after=0, timeout_s=PATIENCE_S)
            return service.journal(name).read("debug")[0].body["msg"]["payload"] == "HELLO"

        await service.put("waits", flow_of("shout"), origin=origin)
        await until(lambda: "edge-1 lacks npm package shout" in service.describe("waits")["reason"])
        await service.put("brings", flow_of("shout"), origin=origin, placement=bring)
        assert await shouts("brings")
        await service.put("own", flow_of("own"), origin=origin, placement=bring)
        await until(lambda: "Copy nodes that are not on npm" in service.describe("own")["reason"])
        shutil.copytree(tmp_path / "home/nodes", tmp_path / "worker/nodes")
        assert await shouts("own")


@pytest.mark.exhaustive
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
    variables = {**os.environ, "VGD_PALETTE_DIR": str(tmp_path / "palette")}
    with Served(tmp_path, file, environment=variables) as server:
        server.next_line("Started flows")  # the port opens before
        with urllib.request.urlopen(f"{server.url}/ann", timeout=PATIENCE_S) as response:
            assert response.read() == b"ANN"
        headers = {"Accept": "application/json"}
        nodes = urllib.request.Request(f"{server.url}/nodes", headers=headers)
        with urllib.request.urlopen(nodes, timeout=PATIENCE_S) as response:
            last = json.load(response)[-1]
        assert (last["id"], last["version"]) == ("shout/shout", "1.0.0")


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_every_command_knows_the_packages_beside_a_flow(tmp_path):
    write_package(tmp_path / "home", "beside")
    file = tmp_path / "home/flows.json"
    file.write_text(json.dumps(flow_of("beside")))
    assert Flow.load(file).registry.get("beside")
    assert registry.installed().get("beside") is None
    assert main(["check", "--strict", str(file)]) == 0
    platform = await start_platform(tmp_path, cluster={"workers": 1})
    service = platform.deployments
    try:
        origin = await service.origin_of(str(file), None)
        await service.put("own", flow_of("beside"), origin=origin, strict=True)
        await until(lambda: service.describe("own")["state"] == "running")
        assert not service.describe("own")["problems"]
    finally:
        await platform.stop()


RENEWS = """module.exports = RED => RED.nodes.registerType('renews', function (config) {
  RED.nodes.createNode(this, config);
  this.on('input', msg => {
    msg.payload = this.credentials.token;
    RED.nodes.addCredentials(this.id, { token: msg.payload + 'i' });
    this.send(msg);
  });
}, { credentials: { token: { type: 'password' } } });"""


@pytest.mark.exhaustive
def test_a_served_project_installs_packages_and_keeps_renewed_tokens(tmp_path, npm_registry):
    npm_registry.publish("denied", node="denied")
    place = {"z": "t", "x": 1, "y": 1}
    flows = [
        {"id": "t", "type": "tab"},
        {"id": "in", "type": "http in", "url": "/t", "method": "get", **place, "wires": [["r"]]},
        {"id": "r", "type": "renews", **place, "wires": [["s"]]},
        {"id": "s", "type": "shout", **place, "wires": [["out"]]},
        {"id": "out", "type": "http response", **place, "wires": []},
    ]
    files = {
        "settings.js": """module.exports = { nodesDir: __dirname + '/mine', credentialSecret: 'no',
          editorTheme: { projects: { enabled: true } },
          externalModules: { palette: { denyList: ['denied'] } } }""",
        "mine/renews.js": RENEWS,
        "mine/renews.html": FORM.replace("TYPE", "renews"),
        ".config.projects.json": {
            "activeProject": "p",
            "projects": {"p": {"credentialSecret": "k"}},
        },
        "projects/p/package.json": {
            "dependencies": {"shout": "1.0.0"},
            "node-red": {"settings": {"flowFile": "f.json", "credentialsFile": "keys.json"}},
        },
        "projects/p/f.json": flows,
        "projects/p/keys.json": encrypt("k", {"r": {"token": "i"}}),
    }
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(content if isinstance(content, str) else json.dumps(content))
    variables = {**os.environ, "VGD_PALETTE_ALLOW": "shout,denied"}
    with (
        Served(tmp_path, "projects/p/f.json", environment=variables) as served,
        httpx.Client(base_url=served.url, trust_env=False, timeout=PATIENCE_S) as client,
    ):
        served.next_line("vgd palette add 'shout@1.0.0'")
        served.next_line("Started flows")

        def install(name):
            return client.post("/nodes", json={"module": name}).json()

        assert "palette_allow" in install("other")["message"]
        assert "externalModules" in install("denied")["message"]
        assert install("shout")["nodes"][0]["types"] == ["shout"]
        assert install("shout")["code"] == "module_already_loaded"
        assert [path.name for path in (tmp_path / "node_modules").iterdir()] == ["shout"]
        assert client.get("/t").text == "I"
        client.post("/flows", json=flows).raise_for_status()
        assert client.get("/t").text == "II"
        assert client.delete("/nodes/shout").json()["code"] == "type_in_use"
        client.post("/flows", json=flows[:3]).raise_for_status()
        assert client.delete("/nodes/shout").status_code == 204
        assert not (tmp_path / "node_modules/shout").exists()
    stored = json.loads((tmp_path / "projects/p/keys.json").read_text())
    assert decrypt("k", stored) == {"r": {"token": "iii"}}
