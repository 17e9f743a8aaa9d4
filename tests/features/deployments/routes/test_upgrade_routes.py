"""Upgrades over REST and on the command line; the only worker cannot be upgraded."""

import json
from importlib.metadata import version

import pytest
from waiting import until
from wheels import wheel

from vgd_kernel.features.devices.service import Devices
from vgd_kernel.model.rights import ROLES

FILES = {"vgd_kernel/features/upgrades/__init__.py": ""}


def test_only_an_administrator_can_start_or_cancel(spec):
    for path in ("/upgrades", "/upgrades/{id}/cancel"):
        needed = spec["paths"][path]["post"]["x-permission"]
        assert [role for role, granted in ROLES.items() if needed in granted] == ["admin"]


@pytest.mark.defaults("upgrades")
async def test_an_upgrade_is_checked_recorded_and_audited(call, vgd, keeper, tmp_path):
    deployments = (await keeper.get()).deployments
    deployments.ensure_cluster()
    await until(lambda: deployments.controller.links)
    same, new = (
        wheel(tmp_path, "visualgriddev", v, FILES) for v in (version("visualgriddev"), "9")
    )
    for arguments, cause in (
        (("--to", new), "Select the devices"),
        (("--to", new, "there"), "Unknown device: there"),
        (("--to", new, "--on", "a=b"), "No device has the labels a=b"),
        (("--to", new, "here"), "Version 9 would leave the devices outdated"),
        (("--to", ">=1", "here"), "Invalid version"),
        (("--to", "absent.whl", "here"), "Cannot read"),
        (("--status", "--all"), "only to a new upgrade"),
        (("--status",), "No upgrade has been started"),
    ):
        code, output = await vgd("device", "upgrade", *arguments)
        assert (code, cause in output) == (2, True), output
    await call("POST", "/upgrades", body={"version": "9", "all": True, "soak": 1}, expect=400)

    code, output = await vgd("device", "upgrade", "--all", "--to", same)
    assert (code, "completed (1 current)" in output) == (0, True), output
    (upgrade,) = (await call("GET", "/upgrades"))["upgrades"]
    assert await call("GET", "/upgrades/{id}", id=upgrade["id"]) == upgrade
    await call("POST", "/upgrades/{id}/cancel", id="latest", expect=409)
    assert upgrade["sha256"] in json.dumps(await call("GET", "/audit"))


@pytest.mark.exhaustive
@pytest.mark.defaults("upgrades")
async def test_an_upgrade_of_only_offline_devices_awaits_them(vgd, tmp_path, monkeypatch):
    away = {"name": "away", "version": "1", "labels": {}}
    monkeypatch.setattr(Devices, "all", lambda self: [away])
    new = wheel(tmp_path, "visualgriddev", version("visualgriddev"), FILES)
    code, output = await vgd("device", "upgrade", "--to", new, "away")
    assert (code, "They are upgraded when they return" in output) == (1, True), output
    code, output = await vgd("device", "upgrade", "--cancel")
    assert (code, "canceled (1 offline)" in output) == (0, True), output


@pytest.fixture
def all_other_roles(monkeypatch):
    monkeypatch.setenv("VGD_DEFAULT_ROLES", ",".join(ROLES.keys() - {"admin"}))


async def test_other_roles_can_only_view_upgrades(all_other_roles, call):
    started = await call("POST", "/upgrades", body={"version": "9", "all": True}, expect=403)
    canceled = await call("POST", "/upgrades/{id}/cancel", id="latest", expect=403)
    assert all("servers:change" in each["message"] for each in (started, canceled))
    assert await call("GET", "/upgrades") == {"upgrades": []}
