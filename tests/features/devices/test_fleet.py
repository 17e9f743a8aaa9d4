"""A server, and workers in this process that dial it."""

import asyncio
import contextlib
import shutil
import time
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from device_flows import TAB, node
from ports import free_port
from servers import run_platform, settings_of
from waiting import until

from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.deployments.worker.worker import serve
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.features.edge.table_model import Schema
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.features.monitoring.alerting.state import AlertState
from vgd_kernel.features.monitoring.rule_files import BUILTIN, RuleFiles
from vgd_kernel.model import installed
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.settings import identity_folder, security_folder, tables_file
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]


class Fleet:
    def __init__(self, folder):
        self.folder, self.port, self.workers = folder, free_port(), {}
        settings = settings_of(folder)
        self.authority = Authority.create(security_folder(settings) / "authority")
        self.authority.issue("hub", "server", identity_folder(settings))
        self.stack = contextlib.AsyncExitStack()

    async def start(self):
        cluster = {"workers": 0, "join_port": self.port, "join_address": f"127.0.0.1:{self.port}"}
        running = run_platform(self.folder, cluster=cluster, mesh={"mesh": "off"})
        self.platform = await self.stack.enter_async_context(running)
        self.devices, self.service = self.platform.devices, self.platform.deployments
        await until(lambda: self.service.controller.trust.endpoint)

    def boot(self, disk, *, identity_of=None):
        folder, stop = self.folder / "disks" / disk, asyncio.Event()
        if not folder.exists():
            self.authority.issue(disk, "worker", folder / "identity")
        identity = Identity(folder.with_name(identity_of or disk) / "identity")
        home = DataDirectory.open(folder / identity.name, folder / "key")
        options = WorkerOptions(
            self.service.cluster.scheduler, identity=identity, home=home, dial_out="on",
            labels={"role": "meter"}, tables=folder / "tables.sqlite",
        )  # fmt: skip
        task = asyncio.ensure_future(serve(options, installed(), {}, {}, stop=stop))
        task.add_done_callback(lambda _: home.close())
        self.workers[disk] = task, stop
        return task

    async def halt(self, disk):
        task, stop = self.workers.pop(disk)
        stop.set()
        await task

    def copy(self, disk, to):
        shutil.copytree(*(self.folder / "disks" / each / "identity" for each in (disk, to)))

    async def shows(self, field, **values):
        await until(lambda: {each["name"]: each[field] for each in self.devices.all()} == values)

    async def deploy(self, name, role, **placement):
        placement = Placement(labels={"role": role}, **placement)
        await self.service.put(name, [TAB, node("n", "debug")], placement=placement)

    async def runs(self, device, *flows):
        await until(lambda: self.devices.describe(device)["online"])
        link, vitals = self.devices.link(device), self.service.controller.vitals

        def reported():
            link.attend()
            return sorted(id[:5] for id in vitals[link.card.address].rates)

        await until(lambda: reported() == sorted(flows))

    async def alerts(self):
        """Return the alerts that fire if everything stays as it is for ten minutes."""
        rules, book = RuleFiles([BUILTIN]), AlertState()
        rules.refresh()
        book.use([rule for rule in rules.rules if "Device" in rule.name])
        snapshot = replace(await self.platform.collector.collect(), elapsed_s=600)
        fired = book.observe(snapshot) + book.observe(snapshot)
        return sorted((alert.name, alert.labels["device"]) for alert in fired)


@pytest_asyncio.fixture
async def fleet(tmp_path):
    fleet = Fleet(tmp_path)
    async with fleet.stack:
        await fleet.start()
        fleet.boot("a")
        await fleet.shows("state", a="online")
        yield fleet
        await asyncio.gather(*map(fleet.halt, list(fleet.workers)), return_exceptions=True)


async def test_the_list_and_its_labels_outlive_restarts(fleet, tmp_path):
    fleet.boot("b")
    await fleet.deploy("meter", "meter", each=True)
    await fleet.deploy("pumps", "pump", each=True)
    await fleet.deploy("alone", "gate")
    await fleet.shows("flows", a=["meter"], b=["meter"])

    # 1. flows follow the labels of a connected device
    await fleet.devices.set_labels("a", {"role": "gate"})
    await fleet.runs("a", "alone")
    await fleet.devices.set_labels("a", {"role": None})
    await fleet.runs("a")

    # 2. an offline device keeps its readings, and can be labeled
    with contextlib.closing(Outbox(tmp_path / "outbox")) as outbox:
        outbox.put([(0, b"x")] * 3)
        await fleet.platform.collector.collect()
        await until(lambda: fleet.devices.describe("b")["backlog"] >= 3)
        await fleet.halt("b")
        await fleet.shows("state", a="online", b="offline")
    before = await fleet.devices.set_labels("b", {"role": "pump"})
    assert (before["flows"], before["disk_bytes"] > 0) == (["pumps"], True)
    assert await fleet.alerts() == [("VgdDeviceOffline", "b")]

    # 3. a restarted server waits for those that were online
    await fleet.stack.aclose()
    await fleet.halt("a")
    await fleet.start()
    fleet.devices.monotonic = lambda: 0.0
    await until(lambda: fleet.devices.describe("b") == before)
    assert await fleet.alerts() == [("VgdDeviceOffline", "b")]
    fleet.devices.monotonic = lambda: time.monotonic() + 3600
    assert await fleet.alerts() == [("VgdDeviceOffline", "a"), ("VgdDeviceOffline", "b")]

    # 4. the devices still declare role=meter
    fleet.boot("a"), fleet.boot("b")
    await fleet.runs("b", "pumps")
    await fleet.shows("state", a="online", b="online")
    await fleet.shows("labels", a={}, b={"role": "pump"})
    assert await fleet.alerts() == []
    await fleet.devices.set_labels("a", {}, ["role"])
    await fleet.runs("a", "meter")

    # 5. removal
    with pytest.raises(DeploymentStateError, match="is online"):
        await fleet.devices.remove("b")
    await fleet.devices.remove("b", force=True)
    with pytest.raises(PlatformError, match="was revoked"):
        await fleet.workers["b"][0]
    await fleet.shows("state", a="online")
    assert await fleet.service.devices("pumps") == []


async def test_a_clone_is_refused_whichever_connects_first(fleet):
    link = fleet.devices.link("a")
    for disk, identity_of in (("copy", "copy"), ("same-fingerprint", "a")):
        fleet.copy("a", disk)
        with pytest.raises(PlatformError, match=r"is a clone.*vgd worker reset"):
            await fleet.boot(disk, identity_of=identity_of)
    assert fleet.devices.link("a") is link
    assert await fleet.alerts() == [("VgdDeviceCloned", "a")]

    await fleet.halt("a")
    await fleet.shows("state", a="offline")
    with pytest.raises(PlatformError, match="is a clone"):
        await fleet.boot("copy")

    fleet.copy("a", "early")
    early = fleet.boot("early")
    await fleet.shows("state", a="online")
    fleet.boot("a")
    with pytest.raises(PlatformError, match="is a clone"):
        await early
    original = link.card.fingerprint
    await until(
        lambda: fleet.devices.link("a").card.fingerprint == original, despite=DeploymentStateError
    )
    await fleet.devices.forget_clones("a")
    assert await fleet.alerts() == []


async def test_a_device_that_returns_before_its_loss_is_noticed_is_no_clone(fleet, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.devices.service.ANSWER_S", 0.1)
    stale = fleet.devices.link("a")
    monkeypatch.setattr(stale.device.multiplexer, "on_ping", list)
    monkeypatch.setattr(stale._channel, "write", lambda data: None)  # as after a power cut
    stale._channel.reader.feed_eof = stale._channel.reader.set_exception = lambda *error: None
    await fleet.halt("a")
    assert not stale.is_lost
    stale.is_busy, stale._heartbeat_s = False, 0.0
    fleet.boot("a")
    await until(lambda: stale.is_lost)
    del stale._channel.reader.feed_eof
    stale._channel.reader.feed_eof()
    await fleet.shows("state", a="online")
    assert fleet.devices.describe("a")["problem"] == ""


@pytest.mark.defaults("devices")
async def test_a_revoked_device_leaves_the_list(fleet):
    await fleet.halt("a")
    await fleet.shows("state", a="offline")
    fleet.authority.revoke("a")
    await fleet.platform.collector.collect()
    assert fleet.devices.all() == []


async def test_a_revoked_device_in_an_older_store_leaves_the_list_and_its_groups(fleet):
    await fleet.deploy("meters", "meter", each=True)
    await fleet.runs("a", "meter")
    await fleet.halt("a")
    await fleet.stack.aclose()
    fleet.authority.revoke("a")
    await fleet.start()
    await fleet.devices.observe(await fleet.platform.collector.collect())
    await fleet.shows("state")
    await until(lambda: fleet.service.describe("meters")["devices"]["total"] == 0)


async def test_the_server_relays_tables_that_appear_later_and_reports_a_mismatch(fleet, tmp_path):
    fleet.boot("b")
    await fleet.shows("state", a="online", b="online")
    a, b = (TableFile(tmp_path / "disks" / disk / "tables.sqlite") for disk in "ab")
    stock = Schema.parse("stock", "", "part")
    with contextlib.closing(a), contextlib.closing(b):
        a.write(stock, [{"part": "bolt"}])
        await until(lambda: b.read(stock, {}) == [{"part": "bolt"}])

    # the server already has the default table, with another key
    with contextlib.closing(TableFile(tables_file(fleet.platform.settings))) as on_server:
        on_server.declare(Schema.parse("readings", "", "sensor"))
    flow = [TAB, node("n", "table", key="meter")]
    await fleet.service.put("meters", flow, placement=Placement(labels={"role": "meter"}))
    await until(lambda: "are not merged" in fleet.service.describe("meters")["reason"])


async def test_a_waiting_flow_names_its_offline_device_until_that_is_removed(fleet):
    def reason():
        return fleet.service.describe("meter")["reason"]

    await fleet.deploy("meter", "meter")
    await fleet.runs("a", "meter")
    await fleet.halt("a")
    await until(lambda: reason().startswith("device a has been offline since 2"))
    await fleet.devices.remove("a", force=True)
    assert reason().startswith("no workers are available")


@pytest.mark.parametrize(("wait_s", "is_interrupted"), [(3600, False), (0, True)])
async def test_a_restart_waits_for_running_jobs(fleet, monkeypatch, caplog, wait_s, is_interrupted):
    answers, link = iter(["load", "load", ""]), AsyncMock()
    fleet.service.controller.jobs_on = AsyncMock(side_effect=answers)
    monkeypatch.setattr(fleet.devices, "_capable_link", lambda *_: link)
    assert (await fleet.devices.restart("a", wait_s))["jobs"] == "load"
    await until(lambda: link.request.await_count)
    assert list(answers) == [""] * is_interrupted
    assert ("interrupts these jobs: load" in caplog.text) == is_interrupted
