"""The device list over REST and from the command line."""

import json
from functools import partial

import rest_server
from waiting import until

from vgd_kernel.features.deployments.worker.data_directory import DataDirectory

DEVICE = "/devices/{name}"


async def test_a_device_is_listed_and_labeled(call, vgd, tmp_path, monkeypatch, request):
    home = DataDirectory.open(tmp_path / "here", tmp_path / "key")
    request.addfinalizer(home.close)
    options = partial(rest_server.WorkerOptions, labels={"role": "meter"}, home=home)
    monkeypatch.setattr(rest_server, "WorkerOptions", options)

    async def has_joined():
        return (await call("GET", "/workers"))["workers"]

    await until(has_joined)
    assert "site=north" in (await vgd("device", "label", "here", "site=north", "--unset=role"))[1]
    _, output = await vgd("device", "list", "--label", "site=north", "--json")
    assert json.loads(output)["label_overrides"] == {"site": "north", "role": None}
    assert await vgd("device", "list", "--offline", "--json") == (0, "")
    await call("PATCH", DEVICE, name="here", body={"reset": ["site", "role"]})
    (device,) = (await call("GET", "/devices"))["devices"]
    assert device["labels"] == {"role": "meter"}
    await call("PATCH", DEVICE, name="here", body={"labels": {"a b": "c"}}, expect=400)
    await call("GET", DEVICE, name="there", expect=404)
    await call("DELETE", f"{DEVICE}/clones", name="here")
    for method, end in (("GET", "/log"), ("POST", "/restart"), ("DELETE", "")):
        await call(method, DEVICE + end, name="here", expect=409)
