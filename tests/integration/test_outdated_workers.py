"""A real worker of the last release meets today's server."""

import asyncio
import pickle
import sysconfig
import venv
from base64 import b64encode

import pytest
from device_flows import TAB, node, ticks
from own_wheels import own_wheel
from ports import free_port
from processes import VGD, whole_lines
from releases import LATEST, unpack
from waiting import PATIENCE_S, until

from vgd_kernel.features.devices.service import Devices
from vgd_kernel.features.upgrades.service import UpgradeRequest, Upgrades
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.services.cluster import handshake
from vgd_kernel.services.heavy import cluster_tasks
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

COUNT = """
flow.set('n', (flow.get('n') or 0) + 1)
with open({name!r}, 'a') as file:
    print(flow.get('n'), file=file)
"""


def counter(name):
    return [TAB, ticks("tick", "n", 0.1), node("n", "python", code=COUNT.format(name=name))]


async def counts_on(file):
    before = len(whole_lines(file))
    await until(lambda: len(whole_lines(file)) > before + 2, f"more lines in {file.name}")


async def assert_no_tasks(service):
    identity = service.controller.trust.identity.folder
    tasks = cluster_tasks.ClusterTasks(lambda: service.cluster.scheduler, identity, own=True)
    tasks.open()
    try:
        await asyncio.to_thread((await tasks.client()).wait_for_workers, 1, PATIENCE_S)
        for labels in ({}, {"name": "a"}):
            with pytest.raises(PlatformError, match="Worker a is outdated"):
                await tasks.perform(pickle.dumps(str), {}, "task", print, 1, labels=labels)
    finally:
        await tasks.release()


@pytest.mark.parametrize(
    ("options", "is_upgraded"),
    [
        ((), False),
        pytest.param(("--dial-out",), True, marks=[pytest.mark.long, pytest.mark.timeout(900)]),
    ],
)
async def test_it_keeps_its_saved_flow_and_takes_only_an_upgrade(
    tmp_path, processes, secured, monkeypatch, options, is_upgraded
):
    cluster = {"join_port": free_port(), "scheduler_port": free_port(), "workers": 0}
    cluster["join_address"] = f"127.0.0.1:{cluster['join_port']}"
    # Unlike PYTHONPATH, this does not hide the version that an upgrade installs.
    venv.create(base := tmp_path / "base", symlinks=True)
    (site,) = base.glob("lib/*/site-packages")
    unpack(LATEST, site)
    purelib = sysconfig.get_path("purelib")
    (site / "z.pth").write_text(f"import site; site.addsitedir({purelib!r})")

    with monkeypatch.context() as patch:
        patch.setattr(handshake, "RELEASE", LATEST)  # stands in for the server before its upgrade
        async with secured(**cluster) as server:
            authority = server.authority
            server.service.ensure_cluster()
            await until(lambda: authority.address)
            join = f"--join={authority.invite('a', 'worker')}@{authority.address}"
            worker = (*VGD[1:], "worker", "--identity=a", "--label=name=a", join, *options)
            processes.start("env", "-u", "PYTHONPATH", str(base / "bin/python"), *worker)
            for name in ("here", "once"):
                placement = Placement(labels={"name": "a"}, when_alone=name)
                await server.service.put(name, counter(name), placement=placement)
                await counts_on(tmp_path / name)
    await counts_on(tmp_path / "once")  # state that no server has yet

    async with secured(**cluster) as server:
        service = server.service
        (listed,) = await until(lambda: service.workers()["outdated"])
        assert (listed["version"], listed["deployments"]) == (LATEST, ["here"])
        assert server.platform[Devices].describe("a")["state"] == "outdated"
        await service.put("new", counter("new"))
        for name in ("here", "once", "new"):
            await until(lambda name=name: listed["reason"] in service.describe(name)["reason"])
        await service.controller.settled("once")
        stopped_at = whole_lines(tmp_path / "once")
        await counts_on(tmp_path / "here")
        assert whole_lines(tmp_path / "once") == stopped_at
        assert service.workers()["workers"] == []
        assert not (tmp_path / "new").exists()

        (link,) = service.controller.all_links()
        with pytest.raises(FlowError, match="Worker a is outdated"):
            await link.request("status", name="here")
        request = {"upgrade": "0" * 8, "step": "status", "expected": None, "is_canceled": False}
        assert await link.request("upgrade", **request) == {"phase": "absent"}
        if not is_upgraded:  # only a worker that does not dial out joins Dask
            monkeypatch.setattr(cluster_tasks, "WORKER_WAIT_S", 0.1)
            await assert_no_tasks(service)
            return

        path, upgrades = own_wheel(tmp_path / "wheel", handshake.RELEASE), server.platform[Upgrades]
        wheel = {"name": path.name, "content": b64encode(path.read_bytes())}
        await upgrades.start(UpgradeRequest(wheel=wheel, all=True, soak_s=2), "mia")
        await until(lambda: not upgrades.is_running(), within_s=400)
        assert upgrades.get("latest")["state"] == "completed", upgrades.get("latest")
        assert (server.names(), service.workers()["outdated"]) == (["a"], [])
        for name in ("here", "once", "new"):
            await counts_on(tmp_path / name)
            numbers = list(map(int, whole_lines(tmp_path / name)))
            assert numbers == list(range(1, len(numbers) + 1)), name
