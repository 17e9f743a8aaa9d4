"""The context store ``replicated``: a flow goes on when the server has committed its value."""

import asyncio
import sqlite3

import pytest
import pytest_asyncio
from patience import PATIENCE_S
from ports import closed_port
from waiting import until

import vgd_kernel as vgd
from vgd_kernel.app import start_run
from vgd_kernel.engine import RunOptions
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.deployments.control import orders
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.state_sync import StateWriter, to_rows
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.replicas import CopyTable, PlacedCopy
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.services.contexts.encoding import decode
from vgd_kernel.services.store import Store
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = pytest.mark.asyncio

CODES = {
    "python": ("python", 'await global_.set("n", msg["payload"], "replicated")\nreturn msg'),
    "promise": ("javascript", "await global.set('n', msg.payload, 'replicated'); return msg;"),
    "callback": (
        "javascript",
        "global.set('n', msg.payload, 'replicated', error => error || node.send(msg));",
    ),
}


def entries(**codes):
    flow = vgd.Flow("count")
    assert flow.state("replicated") == "replicated"
    shown = flow.add("debug", name="shown")
    for name, (language, func) in codes.items():
        flow.connect(flow.add("function", name=name, language=language, func=func), shown)
    return flow.entries()


class OneWorker:
    """A cluster of one card."""

    def __init__(self, card):
        self.card = card

    async def run(self, on_cards):
        on_cards([self.card])

    def lost(self, card):
        """Nothing is to be done."""

    async def close(self):
        """Nothing is to be done."""


@pytest_asyncio.fixture
async def deployed(tmp_path):
    options = WorkerOptions(f"tcp://127.0.0.1:{closed_port()}", host="127.0.0.1", scratch=tmp_path)
    hosting = host_flows(
        options, installed(), runtime_services(), {}, on_shutdown=print, on_scheduler=print
    )
    store = Store(tmp_path / "state")
    store[DeploymentTable].put(
        "count", flow=entries(**CODES), placement=Placement(), environment={}, owner="", now=1.0
    )
    async with hosting as endpoint:
        settings = ClusterSettings(workers=0, silent_after_s=PATIENCE_S)
        service = Deployments(store, settings, OneWorker(endpoint.card), journal_size=100)
        await service.start()
        await until(lambda: service.describe("count")["state"] == "running")
        yield service, store
        await service.close()
    store.close()


def saved(store):
    with sqlite3.connect(store.folder / "vgd.sqlite") as connection:
        rows = connection.execute("SELECT value FROM copy_state WHERE key = ?", (b"n",)).fetchall()
    connection.close()
    return [decode(value) for (value,) in rows]


async def test_a_message_goes_on_only_when_its_value_is_on_the_disk_of_the_server(
    deployed, monkeypatch
):
    service, store = deployed
    monkeypatch.setattr(orders, "FOLLOW_AGAIN_S", 0.05)
    journal, apply, refusals = service.journal("count"), store[StateTable].apply, []

    def refuse(*arguments):
        refusals.append(arguments)
        raise sqlite3.OperationalError("database or disk is full")

    for number, node in enumerate(CODES):
        store[StateTable].apply = refuse
        refusals.clear()
        await service.send("count", node, {"payload": number})
        await until(lambda: len(refusals) >= 2)  # it has come again meanwhile
        assert len(journal.read("debug")) == number, node
        store[StateTable].apply = apply
        await until(lambda number=number: len(journal.read("debug")) > number)
        assert saved(store) == [number], node


async def test_a_leader_whose_term_has_lapsed_gives_no_orders(deployed):
    service, store = deployed

    class Term:
        number, began_s, is_held = 7, boot_clock(), False

    term = Term()
    service.controller.leading.follow(term)
    await service.send("count", "python", {"payload": "later"})
    await service.status("count")  # reads go on
    assert saved(store) == []
    term.is_held = True
    await until(lambda: service.journal("count").read("debug"))
    assert saved(store) == ["later"]


async def test_of_a_whole_state_in_parts_nothing_is_deleted_before_the_last(tmp_path):
    store = Store(tmp_path)
    store[DeploymentTable].put(
        "f", flow=[], placement=Placement(), environment={}, owner="", now=1.0
    )
    store[CopyTable].place(PlacedCopy("f", "f", 1, ""))
    book = StateWriter(store[StateTable])
    writing = asyncio.ensure_future(book.run())

    async def push(epoch, version, keys, **marks):
        values = to_rows({("s", "t", key): b"\x01" for key in keys})
        book.take_up("f", epoch, {"version": version, "whole": False, "values": values, **marks})
        return await book.version("f", epoch)

    await book.begin("f", 1)
    await push(1, 1, "abc")
    assert await push(1, 2, "a", whole=True, last=False) == -1
    assert [key for *_, key in await book.begin("f", 2)] == ["a", "b", "c"]
    await push(2, 1, "a", whole=True, last=False)
    assert await push(2, 2, "b", last=True) == 2
    assert [key for *_, key in await book.begin("f", 3)] == ["a", "b"]
    writing.cancel()
    await asyncio.gather(writing, return_exceptions=True)
    store.close()


async def test_a_run_in_this_process_commits_to_its_state_file_or_says_that_it_cannot(tmp_path):
    bad = ("python", 'await global_.set("n", object(), "replicated")\nreturn msg')
    document = FlowDocument(entries(good=CODES["python"], bad=bad))
    for state, text in ((tmp_path / "state.sqlite", "cannot be committed"), (None, "memory only")):
        events = []
        run = await start_run(
            document, installed(), RunOptions(observer=events.append), state=state
        )
        for node in ("good", "bad"):
            run.inject(document.find(node)["id"], {"payload": 1})
        await until(lambda: text in str(events))  # noqa: B023 - used at once
        await run.stop()
    with pytest.raises(FlowError, match="only 'replicated'"):
        vgd.Flow().state("replica")
