"""A server that starts, and the workers that one of before has used."""

import asyncio
import subprocess
import sys

import pytest
from ports import closed_port
from waiting import until

from vgd_kernel.features.deployments.control import controller
from vgd_kernel.features.deployments.service import NO_LEADER, Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.replicas import CopyTable, PlacedCopy
from vgd_kernel.features.servers.term import NoTerm
from vgd_kernel.model.errors import WorkerLostError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = pytest.mark.asyncio


class NoCluster:
    """A cluster without workers."""

    async def run(self, on_cards):
        on_cards([])

    def refused(self, card, reason):
        pass

    def lost(self, card):
        """Nothing is to be done."""

    async def close(self):
        """Nothing is to be done."""


@pytest.mark.starts("python")
async def test_a_refused_worker_keeps_a_deployment_until_it_has_ended(tmp_path, monkeypatch):
    """1. one of another version may still run it; 2. it ends, and others may have it."""
    monkeypatch.setattr(controller, "RETRY_S", 0.01)
    command = [sys.executable, "-c", "print(flush=True); input()", "vgd", "worker"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdout.readline()  # until it runs, its command line may be empty
        card = WorkerCard(
            "old", "127.0.0.1", closed_port(), closed_port(), "t", pid=process.pid, protocol=1
        )
        store = Store(tmp_path)
        store[DeploymentTable].put(
            "plant", flow=[], placement=Placement(), environment={}, owner="", now=0.0, strict=False
        )
        store[CopyTable].place(PlacedCopy("plant", "plant", 1, card.to_text()))
        service = Deployments(store, ClusterSettings(workers=0), NoCluster(), journal_size=10)
        await service.start()

        def tells(text):
            return lambda: text in service.describe("plant")["reason"]

        await until(tells("worker old was rejected and may still be running it"))
        assert process.poll() is None, "it is somebody's: it is left alone"
        process.communicate(b"\n")
        await until(tells("no workers are available"))
        await service.close()
        store.close()


@pytest.fixture
def planted(tmp_path):
    """Give a service whose store has a deployment that was placed, and that worker's card."""
    card = WorkerCard("edge", "127.0.0.1", closed_port(), closed_port(), "t")
    store = Store(tmp_path)
    store[DeploymentTable].put(
        "plant", flow=[], placement=Placement(), environment={}, owner="", now=0.0, strict=False
    )
    store[CopyTable].place(PlacedCopy("plant", "plant", 1, card.to_text()))
    yield Deployments(store, ClusterSettings(workers=0), NoCluster(), journal_size=10), card
    store.close()


async def test_nothing_is_placed_while_the_link_to_a_worker_of_before_is_being_opened(
    planted, monkeypatch
):
    service, card = planted
    answered = asyncio.Event()

    async def connect(*_, **__):
        await answered.wait()
        raise WorkerLostError("it is gone")

    monkeypatch.setattr(controller.Link, "connect", connect)
    service.controller.see([card])
    asking = asyncio.ensure_future(service.controller._is_away(card))
    await asyncio.sleep(0)
    assert not asking.done()
    answered.set()
    await asking
    await service.close()


async def test_a_server_without_a_leader_says_that_it_cannot_tell_what_runs(planted):
    service, _ = planted
    service.controller.leading.follow(NoTerm(str))
    await service.start()
    described = service.describe("plant")
    await service.close()
    assert (described["state"], described["reason"]) == ("waiting", NO_LEADER)
