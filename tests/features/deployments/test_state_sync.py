"""The state of a deployment on its way between worker and server."""

import asyncio

import pytest

from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.features.deployments import state_sync
from vgd_kernel.features.deployments.state_sync import HostedState, StateWriter, from_rows, to_rows
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.replicas import CopyTable, PlacedCopy
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, Registry, installed
from vgd_kernel.model.document.expand import expand
from vgd_kernel.services.contexts.encoding import decode
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = pytest.mark.asyncio


def follower(frames):
    """Return what adds frames to a list."""

    async def push(frame):
        frames.append(frame)

    return push


NODES = [{"id": "t", "type": "tab"}, {"id": "n", "type": "counter", "z": "t", "wires": []}]


class Counter(Node):
    """Counts in its state and in its flow's context."""

    spec = NodeSpec(type="counter", category="test", color="#DDDDDD", icon="debug", outputs=0)

    def start(self, ctx: Context) -> Receive:
        def receive(msg: Message) -> None:
            ctx.state["n"] = ctx.state.get("n", 0) + 1
            ctx.context("flow").set("n", ctx.state["n"])
            ctx.context("flow").set("n", ctx.state["n"], "fast")

        return receive


@pytest.fixture
def store(tmp_path):
    made = Store(tmp_path)
    made[DeploymentTable].put(
        "f", flow=[], placement=Placement(), environment={}, owner="", now=1.0
    )
    made[CopyTable].place(PlacedCopy("f", "f", 1, ""))
    yield made
    made.close()


def values(frames):
    """Return what a server has after frames."""
    found = {}
    for frame in frames:
        if frame["whole"]:
            found.clear()
        found.update(from_rows(frame["values"]))
    return {key: decode(data) for key, data in found.items() if data is not None}


async def test_a_follower_that_missed_something_gets_everything():
    state = HostedState({}, interval_s=60, on_warning=print)
    contexts = Contexts(expand(NODES), {}, state.persister.snapshot)
    state.persister.begin(contexts)
    flow = contexts.store("flow", "n", "t")
    one, other = [], []
    await state.follow("one", follower(one), version=0)
    assert one == []
    flow.set("x", 1)
    await state.persister.flush()
    state.leave("one")
    flow.set("x", 2)
    flow.set("y", b"\x00")
    await state.persister.flush()
    await state.follow("other", follower(other), version=one[-1]["version"])
    assert values(one) == {("memory", "t", "x"): 1}
    assert values(other) == {("memory", "t", "x"): 2, ("memory", "t", "y"): b"\x00"}
    assert [frame["whole"] for frame in other] == [True]
    await state.persister.end()


async def test_much_goes_in_several_frames(monkeypatch):
    monkeypatch.setattr(state_sync, "FRAME_BYTES", 1000)
    state = HostedState({}, interval_s=60, on_warning=print)
    contexts = Contexts(expand(NODES), {}, None)
    state.persister.begin(contexts)
    for number in range(5):
        contexts.store("flow", "n", "t").set(f"x{number}", "x" * 400)
    frames = []
    await state.follow("one", follower(frames), version=-1)
    assert [frame["whole"] for frame in frames] == [True, False, False]
    assert [frame["version"] for frame in frames] == [1, 2, 3]
    assert len(values(frames)) == 5
    await state.persister.end()


async def test_what_a_worker_pushes_is_there_for_the_next_one(store):
    book = StateWriter(store[StateTable])
    writing = asyncio.ensure_future(book.run())
    assert await book.begin("f", 1) == {}
    frame = {"version": 1, "whole": False, "values": to_rows({("memory", "t", "x"): b"\x01"})}
    book.take_up("f", 1, frame)
    assert await book.version("f", 1) == 1
    assert await book.begin("f", 2) == {("memory", "t", "x"): b"\x01"}
    book.take_up("f", 1, {**frame, "values": to_rows({("memory", "t", "x"): b"\x02"})})
    await book.drain()
    assert await book.begin("f", 3) == {("memory", "t", "x"): b"\x01"}
    writing.cancel()
    await asyncio.gather(writing, return_exceptions=True)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("environment", [{}, {"OTHER": "1"}], ids=["in place", "anew"])
async def test_a_new_revision_on_the_same_worker_goes_on_from_the_last_count(environment):
    host = FlowHost(Registry({"counter": Counter}), {}, {})
    stores = {"kept": True, "fast": False}
    first = await host.start(Order("f", 1, 1, NODES, {}, {}, 60, stores))
    frames = []
    await first.state.follow("server", follower(frames), version=0)
    for _ in range(3):
        host.send("f", "n", {})
    assert await first.run.idle(60)
    changed = [*NODES, {"id": "m", "type": "counter", "z": "t", "wires": []}]
    second = await host.start(Order("f", 2, 2, changed, environment, {}, 60, stores))
    await first.state.persister.flush()
    counted = {("kept", "t", "n"): 3, (":state", "n", "n"): 3}
    assert counted.items() <= values(frames).items()
    assert not any(key[0] == "fast" for key in values(frames))
    assert second.run.contexts.states == {"n": {"n": 3}}
    assert second.run.contexts.read("t") == {"n": 3}
    assert second.run.contexts.read("t", "fast") == ({} if environment else {"n": 3})
    await host.close()


@pytest.mark.exhaustive
@pytest.mark.parametrize("before", [0, 2])
async def test_a_node_that_was_changed_in_place_keeps_its_state_over_a_restart(before):
    host, code = FlowHost(installed(), {}, {}), "state['n'] = state.get('n', 0) + 1"

    def order(epoch, revision, state=()):
        node = {**NODES[1], "type": "python", "code": f"{code}  # {revision}"}
        return Order("f", epoch, revision, [NODES[0], node], {}, dict(state), 60)

    frames = []
    for revision, count in enumerate([before, 3], 1):
        flow = await host.start(order(revision, revision))
        await flow.state.follow("server", follower(frames), version=0)
        for _ in range(count):
            host.send("f", "n", {})
        assert await flow.run.idle(60)
        await flow.save()
    await host.stop("f")
    saved = {key: data for frame in frames for key, data in from_rows(frame["values"]).items()}
    flow = await host.start(order(3, 2, [it for it in saved.items() if it[1] is not None]))
    assert flow.run.contexts.states["n"]["n"] == 3
    await host.close()
