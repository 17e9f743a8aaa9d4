"""What becomes of messages on a sender's disk; a real server, and workers in this process."""

import asyncio
from contextlib import AsyncExitStack

import pytest
import pytest_asyncio
from servers import settings_of
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.app import Platform
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.deployments.control import backlogs as book
from vgd_kernel.features.deployments.wires import backlogs
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.features.monitoring.series.levels import flow_levels
from vgd_kernel.model import installed
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]


class Plant:
    """The deployment "line": ``in`` at the edge is wired to the file ``out`` in the center."""

    scheduler = dashboard = problem = ""

    def __init__(self, folder):
        self.folder, self.workers, self.sent = folder, {}, 0
        self.platform = Platform(settings_of(folder), folder, cluster=self)
        self.see = asyncio.get_running_loop().create_future()

    async def run(self, on_cards):
        self.see.set_result(on_cards)
        await asyncio.Event().wait()

    def lost(self, card):
        pass

    async def close(self):
        for name in tuple(self.workers):
            await self.end(name)

    async def join(self, name, site, machine=""):
        stack = self.workers[name] = AsyncExitStack()
        logs = self.folder / (machine or name)
        options = WorkerOptions("", name, {"site": site}, host="127.0.0.1", wire_logs=logs)
        hosting = host_flows(
            options, installed(), runtime_services(), {}, on_shutdown=print, on_scheduler=print
        )
        self.service.ensure_cluster()
        (await self.see)([(await stack.enter_async_context(hosting)).card])

    async def end(self, name):
        await self.workers.pop(name).aclose()

    @property
    def service(self):
        return self.platform.deployments

    @property
    def status(self):
        return self.service.describe("line")

    async def deploy(self, *, source_site="edge", wires=("out",)):
        def at(site):
            return {"z": "t", "vgd": {"placement": {"labels": {"site": site}}}}

        file = {"type": "file", "filename": str(self.folder / "out.txt"), "wires": []}
        await self.service.put("line", [
            {"id": "t", "type": "tab"},
            {"id": "in", "type": "change", "rules": [], "wires": [[*wires]], **at(source_site)},
            {"id": "out", **file, **at("center")},
        ])  # fmt: skip

    async def send(self, count, *, worker):
        def is_running():
            parts = self.status["partitions"]
            return ("running", worker) in [(part["state"], part["worker"]) for part in parts]

        await until(is_running)
        for _ in range(count):
            await self.service.send("line", "in", {"payload": self.sent})
            self.sent += 1

    async def shows(self, text):
        await until(lambda: text in self.status["condition"]["reason"])

    async def arrived(self):
        file = self.folder / "out.txt"
        await until(lambda: file.exists() and len(set(file.read_text().split())) >= self.sent)
        await until(lambda: self.status["condition"]["state"] == "running")
        return list(map(int, file.read_text().split()))

    def logs(self):
        return list(self.folder.glob("*/*/*.segment"))


@pytest_asyncio.fixture
async def plant(tmp_path, monkeypatch):
    """Five messages wait on the worker "a"; the center is away."""
    for module, name in ((backlogs, "UNCLAIMED_S"), (backlogs, "STALLED_S"), (book, "STALLED_S")):
        monkeypatch.setattr(module, name, 0)
    monkeypatch.setattr(book, "POLL_S", 0.05)
    plant = Plant(tmp_path)
    await plant.platform.start()
    try:
        await plant.join("a", "edge")
        await plant.deploy()
        await plant.send(5, worker="a")
        await plant.shows("5 messages are waiting on worker a for their receiver")
        yield plant
    finally:
        await plant.platform.stop()


async def test_a_replica_that_moves_to_another_machine_waits_for_what_it_left_behind(plant):
    await plant.join("b", "other")
    await plant.deploy(source_site="other")
    await plant.send(5, worker="b")
    await plant.join("c", "center")
    assert await plant.arrived() == list(range(10))


async def test_a_disk_that_is_away_is_named_and_delivered_by_whoever_has_it_later(plant):
    await plant.end("a")
    await plant.service.set_desired("line", running=False)  # or it waits for the lease
    await plant.service.set_desired("line", running=True)
    await plant.join("b", "edge")
    await plant.join("c", "center")
    await plant.send(5, worker="b")
    await until(lambda: (plant.folder / "out.txt").exists())
    await plant.join("helper", "nowhere", machine="a")
    assert sorted(await plant.arrived()) == list(range(10))


async def test_a_neighbor_of_a_lost_worker_sends_its_log_before_the_new_messages(
    plant, monkeypatch
):
    monkeypatch.setattr(backlogs, "UNCLAIMED_S", 3600)
    await plant.join("neighbor", "nowhere", machine="a")
    await plant.join("b", "other")
    await plant.end("a")
    await plant.service.set_desired("line", running=False)  # or it waits for the lease
    await plant.deploy(source_site="other")
    await plant.service.set_desired("line", running=True)
    await plant.send(5, worker="b")
    await plant.join("c", "center")
    assert await plant.arrived() == list(range(10))


async def test_the_queue_figures_count_what_waits_for_an_absent_machine(plant):
    await plant.join("c", "center")
    await plant.arrived()
    await plant.end("c")
    await plant.send(3, worker="a")
    await plant.shows("3 messages are waiting")
    assert flow_levels(await plant.platform.collector.collect(), "line")["queued"] == 3
    assert plant.service.controller.backlogs.waiting_for_machines() == {"c": 3}


async def test_the_status_names_a_worker_that_is_gone_with_messages(plant):
    await plant.end("a")
    await plant.shows("5 messages are waiting on the disk of worker a")
    assert plant.service.controller.backlogs.waiting("line") == 5


async def test_the_messages_of_a_removed_wire_go_to_the_dead_letter_queue(plant):
    await plant.deploy(wires=())
    await until(lambda: not plant.logs())
    quarantine = plant.platform.healing.quarantine
    dead = await quarantine.messages("line")
    assert [each["msg"]["payload"] for each in dead] == list(range(5))
    assert 'the wire from "in" to another worker was removed' in dead[0]["reason"]
    await plant.join("c", "center")
    await until(lambda: plant.status["state"] == "running")
    for each in dead:
        await quarantine.send("line", each["id"])
    assert await plant.arrived() == list(range(5))


@pytest.mark.parametrize("is_removed", [False, True])
async def test_a_log_stays_with_its_nodes_when_their_generated_ids_shift(plant, is_removed):
    async def deploy(*names, unwired=""):
        flow = Flow()
        for name in names:
            source = flow.inject(name=name).template(name)
            file = flow.add("file", filename=str(plant.folder / name), filenameType="str")
            file.set(vgd={"placement": {"labels": {"site": "center"}}})
            if name != unwired:
                flow.connect(source, file)
        await plant.service.put("two", flow.entries(), placement=Placement(labels={"site": "edge"}))

    def waits(count):
        return until(lambda: plant.service.controller.backlogs.logged("two") == count)

    def is_running():
        return any(it["state"] == "running" for it in plant.service.describe("two")["partitions"])

    await deploy("pay")
    await until(is_running)
    await plant.service.send("two", "pay", {})
    await waits(1)
    await deploy("mail", "pay", unwired="pay" if is_removed else "")
    await plant.join("c", "center")
    await until(lambda: plant.service.describe("two")["state"] == "running")
    await waits(0)
    quarantine = plant.platform.healing.quarantine
    dead = await quarantine.messages("two")
    assert [each["node"] for each in dead] == ["file-2"] * is_removed
    await quarantine.send_all("two")
    await until(lambda: (plant.folder / "pay").exists())
    assert not (plant.folder / "mail").exists()


async def test_a_stopped_deployment_keeps_its_messages_and_a_removed_one_does_not(plant):
    await plant.service.set_desired("line", running=False)
    await plant.shows("5 messages are waiting")
    await plant.service.set_desired("line", running=True)
    await plant.send(1, worker="a")
    await plant.shows("6 messages are waiting")
    await plant.service.remove("line")
    await until(lambda: not plant.logs())
