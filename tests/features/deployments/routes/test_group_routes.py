"""Device groups over REST, from the command line and from Python."""

import asyncio
import io
import json
from functools import partial

import pytest
import rest_server

from vgd_kernel import Flow
from vgd_kernel.features.deployments.notebook import base_deployment, commands, flow_methods
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.exhaustive

NAME = "/deployments/{name}"

FLOW = [
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "wires": [["say"]]},
    {"id": "say", "type": "python", "z": "tab", "wires": [["out"]],
     "code": "return {'payload': [env('LINE'), env('KEY') == 'open-sesame']}"},
    {"id": "out", "type": "debug", "z": "tab", "active": True, "wires": []},
]  # fmt: skip


async def test_a_group_is_deployed_and_changed_on_every_surface(
    call, vgd, place, tmp_path, monkeypatch
):
    options = partial(rest_server.WorkerOptions, labels={"role": "meter"}, reserved=True)
    monkeypatch.setattr(rest_server, "WorkerOptions", options)
    file, values = tmp_path / "meters.flow.json", tmp_path / "values.json"
    file.write_text(json.dumps(FLOW))
    values.write_text('{"here": {"LINE": 3}}')
    deploy = partial(vgd, "deploy", file, "--wait", 100, "--on", "role=meter")
    code, output = await deploy("--each", "--device-env", values)
    assert code == 0, output
    monkeypatch.setattr("sys.stdin", io.StringIO("open-sesame\n"))
    assert "LINE, KEY" in (await vgd("group", "set", "meters", "here", "--secret", "KEY"))[1]
    code, output = await deploy("--duration", 0.1)
    assert (code, "Revision 3 reached 1 of 1 devices" in output) == (0, True), output

    await vgd("send", "meters", "in", "--device", "here")
    answer = await call("GET", f"{NAME}/messages", name="meters", query={"wait_s": 30})
    assert [(it["device"], it["value"]) for it in answer["messages"]] == [("here", ["3", True])]
    await call("PATCH", f"{NAME}/devices", name="meters", body={"secrets": {"next": {"KEY": "k"}}})
    devices = (await call("GET", f"{NAME}/devices", name="meters"))["devices"]
    assert [(it["name"], it["secrets"]) for it in devices] == [("here", ["KEY"]), ("next", ["KEY"])]
    await call("POST", f"{NAME}/devices/forget", name="meters", body={"device": "here"}, expect=409)

    def from_python():
        with Client(place.url, place.token) as client:
            for module in (base_deployment, commands, flow_methods):
                monkeypatch.setattr(module, "connect", lambda **_: client)
            deploy = partial(Flow.load(file).deploy, "meters", on="role=meter", each=True)
            assert deploy(rollout="at-once", device_secrets={"next": None}).rollout() is None
            deployment = deploy()
            assert deployment.rollout()["strategy"] == "waves"
            assert [device["name"] for device in deployment.devices()] == ["here"]
            client.end_rollout("meters", keep=True)
            magic = commands.DeploymentCommands({"meters": Flow.load(file)})
            options = "--duration 3600 --on role=meter --bring-packages --when-alone here"
            status = magic(f"deploy meters --name meters {options}").status()
            assert status["rollout"]["strategy"] == "waves"
            assert status["placement"].items() >= {("bring_packages", True), ("when_alone", "here")}
            status = magic("deploy meters --name boxed --sandbox --on role=none").status()
            assert status["sandbox"]["enabled"]
            waits_s = []
            monkeypatch.setattr(type(deployment), "wait", lambda self, s: waits_s.append(s) or self)
            for option in ("--wait 2m", "--wait 0", ""):
                magic(f"deploy meters --name boxed {option}")
            assert waits_s == [120, 0, 30]

    await asyncio.to_thread(from_python)
    assert (await call("GET", NAME, name="meters"))["devices"]["total"] == 1
