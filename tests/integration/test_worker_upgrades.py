"""A real worker is upgraded to wheels of this checkout, good and broken."""

import sys
import sysconfig
import venv
from base64 import b64encode
from contextlib import asynccontextmanager
from importlib.metadata import version

import pytest
from device_flows import TAB, node, ticks
from own_wheels import WORKER, own_wheel
from ports import free_port
from processes import VGD, is_alive, whole_lines
from waiting import until

from vgd_kernel.features.environments.uv import run_uv
from vgd_kernel.features.upgrades.service import UpgradeRequest, Upgrades
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.cluster import handshake
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.long("features/upgrades/test_installer.py"),
    pytest.mark.timeout(900),
]

OLD = version("visualgriddev")

COUNT = """
import importlib.metadata
flow.set('n', (flow.get('n') or 0) + 1)
with open('counts', 'a') as file:
    print(flow.get('n'), importlib.metadata.version('visualgriddev'), msg['payload'], file=file)
"""


class Site:
    """A server, and the device ``a`` with a flow that counts."""

    def __init__(self, folder, processes, secured, monkeypatch):
        self._monkeypatch = monkeypatch
        self.folder, self._processes, self._secured = folder, processes, secured
        self._cluster = {"join_port": free_port(), "scheduler_port": free_port(), "workers": 0}
        self._cluster["join_address"] = f"127.0.0.1:{self._cluster['join_port']}"

    @asynccontextmanager
    async def serving(self):
        async with self._secured(**self._cluster) as self.server:
            self.upgrades = self.server.platform[Upgrades]
            yield

    async def enroll(self, *options, python=sys.executable, variables=()):
        authority = self.server.authority
        await until(lambda: authority.address)
        join = f"--join={authority.invite('a', 'worker')}@{authority.address}"
        worker = (python, *VGD[1:], "worker", "--identity=a", "--label=name=a", join, *options)
        self._command = ("env", "-u", "PYTHONPATH", *variables, *worker)
        self.worker = self._processes.start(*self._command)
        flow = [
            TAB,
            ticks("tick", "confined", 0.5),
            {"id": "box", "type": "sandbox", "scope": "nodes"},
            node("confined", "python", "n", sandbox="box", code="return {'payload': 'confined'}"),
            node("n", "python", code=COUNT),
        ]
        await self.server.service.put("count", flow, placement=Placement(labels={"name": "a"}))
        await self.await_flow(OLD)

    @property
    def link(self):
        return next(iter(self.server.service.controller.all_links()), None)

    async def power_off(self):
        link = self.link
        self.worker.kill()
        await until(lambda: self.worker.poll() and not is_alive(link.card.pid) and link.is_lost)

    def power_on(self):
        self.worker = self._processes.start(*self._command)

    async def cut_power(self):
        await self.power_off()
        self.power_on()

    async def upgrade(self, to, appended=None, devices=("a",), **options):
        self._monkeypatch.setattr(handshake, "RELEASE", to)  # the server is upgraded first
        path = own_wheel(self.folder / "wheels", to, appended)
        upload = {"name": path.name, "content": b64encode(path.read_bytes())}
        request = UpgradeRequest(wheel=upload, devices=devices, **options)
        await self.upgrades.start(request, "mia")

    async def result(self):
        await until(lambda: not self.upgrades.is_running(), within_s=400)
        upgrade = self.upgrades.get("latest")
        devices = (f"{it['state']} {it['version']}: {it['reason']}" for it in upgrade["devices"])
        return f"{upgrade['state']}, {'; '.join(devices)}"

    def counts(self):
        return [line.split() for line in whole_lines(self.folder / "counts")]

    async def await_flow(self, version):
        await until(lambda: self.link and self.link.card.version == version, within_s=400)
        before = len(self.counts())
        assert (await until(lambda: self.counts()[before:]))[-1][1:] == [version, "confined"]

    def log(self):
        return "".join(path.read_text() for path in sorted(self.folder.glob("process-*.log")))


@pytest.fixture
def site(tmp_path, processes, secured, monkeypatch):
    yield (made := Site(tmp_path, processes, secured, monkeypatch))
    sys.stdout.write(made.log()[-5000:])


async def test_upgrades_outlast_restarts_until_a_manual_upgrade(site, tmp_path):
    venv.create(base := tmp_path / "base", symlinks=True)
    (packages,) = base.glob("lib/*/site-packages")
    (packages / "z.pth").write_text(
        f"import site; site.addsitedir({sysconfig.get_path('purelib')!r})"
    )
    files, python = set(base.rglob("*")), str(base / "bin/python")
    async with site.serving():
        await site.enroll(python=python)
        await site.upgrade("9.1", soak_s=10)
        await site.await_flow("9.1")
    async with site.serving():
        assert await site.result() == "completed, upgraded 9.1: "
        await site.upgrade("9.2", soak_s=2)
        assert await site.result() == "completed, upgraded 9.2: "
        await site.await_flow("9.2")
        numbers = [int(line[0]) for line in site.counts()]
        assert numbers == list(range(1, len(numbers) + 1))
        assert set(base.rglob("*")) == files

        await site.cut_power()
        await site.await_flow("9.2")

        manual = own_wheel(tmp_path / "wheels", "9.3")
        await run_uv("pip", "install", "--offline", "--no-deps", "--python", python, manual)
        await site.link.request("restart")
        await site.await_flow("9.3")
        assert "Discarding the server's upgrade to 9.2" in site.log()


HOST, ENDPOINT = (WORKER.replace("worker.py", name) for name in ("host.py", "endpoint.py"))
NODE = "vgd_kernel/nodes/common/inject.py"
DEFECTS = {
    "import": (WORKER, "import absent", "No module named 'absent'"),
    "crash": (
        ENDPOINT,
        "import os\nEndpoint._beat = lambda *_: os.kill(os.getpid(), 9)",
        "signal 9",
    ),
    "hang": (WORKER, "time.sleep(9999)", "it did not finish starting"),
    "alone": (WORKER, "PROTOCOL = 99", "it is not connected to the server"),
    "node": (NODE, "import absent", 'The new version is broken: flow "count" does not work'),
    "flows": (
        HOST,
        "async def fail(*_):\n    raise FlowError('A defect.')\nFlowHost._launch = fail",
        'flow "count" is not running. A defect',
    ),
}


@pytest.mark.parametrize("defect", DEFECTS)
async def test_the_old_version_returns_and_reports_the_cause(site, defect):
    path, code, cause = DEFECTS[defect]
    async with site.serving():
        await site.enroll("--dial-out")
        await site.upgrade("9.1", {path: code}, timeout_s=45, soak_s=5)
        result = await site.result()
        assert result.startswith(f"failed, rolled-back {OLD}: ")
        assert cause in result
        await site.await_flow(OLD)
        assert site.worker.poll() is None


async def test_a_power_cut_or_a_cancellation_ends_the_trial(site):
    async with site.serving():
        await site.enroll("--metered")
        await site.upgrade("9.1", soak_s=3600)
        await site.await_flow("9.1")
        samples = await site.server.platform.collector.samples()
        assert [s.labels for s in samples if s.name == "vgd_flow_upgrading"] == [{"flow": "count"}]
        await site.cut_power()
        assert f"failed, rolled-back {OLD}: The device lost power" in await site.result()

        await site.upgrade("9.1", soak_s=3600)
        await site.upgrades.cancel("latest")
        assert f"canceled, canceled {OLD}" in await site.result()

        await site.upgrade("9.1", soak_s=3600)
        await site.await_flow("9.1")
        await site.upgrades.cancel("latest")
        assert await site.result() == f"canceled, rolled-back {OLD}: The upgrade was canceled."
        await site.await_flow(OLD)


async def test_a_device_that_was_offline_is_upgraded_when_it_returns(site, processes):
    async with site.serving():
        await site.enroll("--dial-out")
        await site.power_off()
        authority = site.server.authority
        join = f"--join={authority.invite('b', 'worker')}@{authority.address}"
        processes.start("env", "-u", "PYTHONPATH", *VGD, "worker", "--identity=b", "--reserved",
                        "--label=name=b", "--dial-out", join)  # fmt: skip
        await until(lambda: site.server.names() == ["b"])
        await site.upgrade("9.1", devices=["a", "b"], soak_s=2)
        assert await site.result() == (
            f"partial, offline {OLD}: Not upgraded, because it is offline.; upgraded 9.1: "
        )
    async with site.serving():
        site.power_on()
        await until(site.upgrades.is_running)
        assert await site.result() == "completed, upgraded 9.1: ; upgraded 9.1: "
        await until(lambda: site.counts()[-1][1] == "9.1")


@pytest.mark.defaults("upgrades")
async def test_the_default_times_let_a_good_version_pass(site):
    async with site.serving():
        await site.enroll("--metered")
        await site.upgrade("9.1")
        assert await site.result() == "completed, upgraded 9.1: "
        await site.await_flow("9.1")
        site.worker.terminate()  # as systemd does, to the supervising process only
        await until(lambda: site.worker.poll() == 0 and not site.link)


async def test_a_device_that_has_opted_out_refuses_by_itself(site):
    async with site.serving():
        await site.enroll(variables=["VGD_ALLOW_UPGRADES=false"])
        with pytest.raises(FlowError, match="a is skipped: It has opted out"):
            await site.upgrade("9.1")
        with pytest.raises(FlowError, match="opted out"):
            await site.link.request("upgrade", upgrade="0" * 8, step="install")
