"""The flow host and the link to it, in one process."""

import asyncio
import contextlib
import threading
from dataclasses import replace

import pytest
import pytest_asyncio
import zmq
from patience import PATIENCE_S
from ports import closed_port
from waiting import until

from vgd_kernel.features.deployments.heartbeat import Heartbeat
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.wires import Exchange, Peer
from vgd_kernel.features.deployments.worker import host as hosting
from vgd_kernel.features.deployments.worker.endpoint import Endpoint
from vgd_kernel.features.deployments.worker.event_recorder import MAX_RECORD_BYTES, PENDING_EVENTS
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.hosted_wires import UNWIRED
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, Registry
from vgd_kernel.model.errors import FlowError, UnknownNodeError, WorkerLostError
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.handshake import PROTOCOL
from vgd_kernel.services.security.curve import CurveKeys

pytestmark = pytest.mark.asyncio


class Show(Node):
    """Shows what it gets."""

    spec = NodeSpec(type="show", category="test", color="#DDDDDD", icon="debug", outputs=0)

    def start(self, ctx: Context) -> Receive:
        def receive(msg: Message) -> None:
            ctx.debug(msg, msg.get("payload"), "payload")

        return receive


class Fragile(Show):
    """Does not start."""

    spec = NodeSpec(type="fragile", category="test", color="#DDDDDD", icon="debug", outputs=0)

    def start(self, ctx: Context) -> Receive:
        raise ValueError("not today")


FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "s", "type": "show", "z": "t", "name": "screen", "wires": []},
]


def order(epoch=1, name="f", flow=FLOW):
    return Order(name, epoch, 1, flow, {})


@pytest_asyncio.fixture
async def host():
    made = FlowHost(Registry({"show": Show, "fragile": Fragile}), {}, {})
    yield made
    await made.close()


async def records(flow, count):
    """Return the first records of a flow."""
    found, enough = [], asyncio.Event()

    def push(batch):
        found.extend(batch)
        if len(found) >= count:
            enough.set()

    flow.follow("test", push, after=0)
    async with asyncio.timeout(30):
        await enough.wait()
    return found


async def test_a_worker_that_shuts_down_finishes_the_messages_in_progress():
    release, finished = asyncio.Event(), []

    class Slow(Show):
        def start(self, ctx: Context) -> Receive:
            async def receive(msg: Message) -> None:
                await release.wait()
                finished.append(msg["payload"])

            return receive

    host = FlowHost(Registry({"show": Slow}), {}, {})
    await host.start(order())
    host.send("f", "screen", {"payload": 1})
    stopping = asyncio.create_task(host.stop_all(drain=True))
    for _ in range(100):
        await asyncio.sleep(0)
    release.set()
    await stopping
    await host.close()
    assert finished == [1]


@pytest.mark.exhaustive
async def test_a_follower_gets_what_was_before_and_what_comes(host):
    flow = await host.start(order())
    assert host.send("f", "screen", {"payload": 1}) == "s"
    (first,) = await records(flow, 1)
    host.send("f", "s", {"payload": 2})
    both = await records(flow, 2)
    assert [record["body"]["value"] for record in both] == [1, 2]
    assert [record["seq"] for record in both] == [1, 2]
    assert first == both[0]


async def test_the_last_save_pushes_its_warnings_before_it_answers(host):
    flow, pushed = await host.start(order()), []
    flow.follow("test", pushed.extend, after=0)
    contexts = flow.run.contexts
    contexts.stores[contexts.default].set("t", "rooms", {"timer": object()})
    await flow.save()
    assert "Could not save 'rooms'" in pushed[-1]["body"]["text"]


async def test_node_types_are_imported_beside_the_loop_since_other_flows_run_there():
    asked = []

    class Watched(Registry):
        def get(self, type):
            asked.append((type, threading.current_thread() is threading.main_thread()))
            return super().get(type)

    host = FlowHost(Watched({"show": Show}), {}, {})
    await host.start(order(flow=[*FLOW, {"id": "x", "type": "unknown", "z": "t", "wires": []}]))
    assert dict(reversed(asked)) == {"show": False, "unknown": False}
    await host.close()


async def test_a_stranger_who_sends_messages_is_told_to_the_deployments(tmp_path, monkeypatch):
    monkeypatch.setattr(hosting, "UNKNOWN_KEY_S", 0.01)

    def opened(authorize):
        keys = CurveKeys(*zmq.curve_keypair())
        return Exchange(keys, "127.0.0.1", authorize, tmp_path)

    host, stranger = FlowHost(Registry({"show": Show}), {}, {}, opened), opened(str)
    try:
        flow = await host.start(replace(order(), wiring={**UNWIRED, "senders": {"key": "edge-1"}}))
        stranger.connect("f/w", [Peer(host.exchange.address, host.exchange.public_key)])
        (told,) = await records(flow, 1)
        assert (
            f"a sender with the unknown key {stranger.public_key.decode()}" in told["body"]["text"]
        )
    finally:
        await stranger.close()
        await host.close()


async def test_a_newer_epoch_takes_the_place_of_an_older_one_and_never_the_other_way(host):
    first = await host.start(order(1))
    assert await host.start(order(1)) is first
    assert await host.start(replace(order(2), environment={"OTHER": "1"})) is not first
    with pytest.raises(FlowError, match="epoch 2"):
        await host.start(order(1))
    assert not await host.stop("f", epoch=1)
    assert await host.stop("f", epoch=2)
    assert host.hosted() == []


OTHER = [*FLOW, {"id": "o", "type": "show", "z": "t", "name": "other", "wires": []}]
BROKEN = [*FLOW, {"id": "o", "type": "fragile", "z": "t", "wires": []}]
UNKNOWN = [*FLOW, {"id": "o", "type": "nobody knows", "z": "t", "wires": []}]


async def test_a_newer_revision_is_taken_while_what_did_not_change_goes_on(host):
    flow = await host.start(order(1))
    run = flow.run
    host.send("f", "s", {"payload": 1})
    assert await host.start(order(2, flow=OTHER)) is flow
    host.send("f", "other", {"payload": 2})
    assert await run.idle(60)
    assert flow.run is run
    assert flow.to_json() | {"problems": []} == {
        "name": "f", "epoch": 2, "revision": 1, "problems": [], "faults": [], "refused": "",
    }  # fmt: skip
    found = await records(flow, 2)
    assert [(record["seq"], record["body"]["value"]) for record in found] == [(1, 1), (2, 2)]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("entries", "why"),
    [(UNKNOWN, "nobody knows"), (BROKEN, "Failed to start: ValueError: not today")],
)
async def test_a_revision_that_strict_refuses_leaves_the_old_one_running(host, entries, why):
    flow = await host.start(order(1))
    run = flow.run
    wanted = replace(order(2, flow=entries), revision=2, strict=True)

    assert await host.start(wanted) is flow

    assert flow.run is run
    assert (flow.order.epoch, flow.order.revision) == (2, 1)
    assert why in flow.refused
    assert run.problems == ()
    host.send("f", "screen", {"payload": 1})
    assert await run.idle(60)
    assert flow.status()["nodes"]["s"]["received"] == 1
    assert await host.start(order(3, flow=OTHER)) is flow
    assert flow.refused == ""


async def test_what_is_not_strict_runs_without_what_does_not_start(host):
    flow = await host.start(order(1))
    assert await host.start(order(2, flow=BROKEN)) is flow
    assert [problem["node"] for problem in flow.to_json()["problems"]] == ["o"]


async def test_strict_starts_nothing_that_is_wrong(host):
    with pytest.raises(FlowError, match="not today"):
        await host.start(replace(order(flow=BROKEN), strict=True))
    assert host.hosted() == []


@pytest.mark.exhaustive
async def test_a_run_that_fails_in_the_middle_of_a_change_is_started_anew(host, caplog):
    flow = await host.start(order(1))
    await flow.run.stop()
    again = await host.start(order(2, flow=OTHER))
    assert again is not flow
    assert "cannot be updated in place" in caplog.text
    assert host.send("f", "other", {}) == "o"


async def test_what_does_not_run_here_is_named(host):
    with pytest.raises(FlowError, match="is not running on this worker"):
        host.send("f", "s", {})


@pytest.mark.exhaustive
async def test_a_flood_of_messages_is_cut_and_the_log_says_so(host, monkeypatch):
    monkeypatch.setattr(
        "vgd_kernel.features.deployments.worker.event_recorder.FRAMES_PER_SECOND", 0.01
    )
    flow = await host.start(order())
    for number in range(PENDING_EVENTS + 50):
        host.send("f", "s", {"payload": number})
    await flow.run.idle(60)
    found = await records(flow, PENDING_EVENTS)
    assert found[-1]["kind"] == "log"
    assert found[-1]["body"]["text"].startswith("50 messages arrived too fast")
    assert found[-2]["body"]["value"] == PENDING_EVENTS + 49


@pytest.mark.exhaustive
async def test_a_huge_message_is_recorded_by_its_beginning(host):
    flow = await host.start(order())
    host.send("f", "s", {"payload": "x" * MAX_RECORD_BYTES})
    (record,) = await records(flow, 1)
    assert record["body"]["value"]["type"] == "cut"
    assert record["body"]["value"]["bytes"] > MAX_RECORD_BYTES


async def test_a_watcher_gets_a_whole_frame_and_then_what_changes(host):
    flow = await host.start(order())
    frames, changed = [], asyncio.Event()

    def push(frame):
        frames.append(frame)
        if len(frames) == 2:
            changed.set()

    flow.watch("test", push)
    host.send("f", "s", {"payload": 1})
    async with asyncio.timeout(30):
        await changed.wait()
    assert frames[0]["nodes"]["s"]["received"] == 0
    assert frames[1]["nodes"]["s"]["received"] == 1
    flow.leave("test")


@contextlib.asynccontextmanager
async def served(host, *, token="secret"):
    """Serve a host, with a pulse, and give its card."""
    pulse = Heartbeat("127.0.0.1")
    card = WorkerCard("w", "127.0.0.1", 0, pulse.port, token, protocol=PROTOCOL)
    endpoint = Endpoint(host, card, on_shutdown=lambda: None, on_scheduler=lambda _: None)
    pulse.start()
    await endpoint.start()
    try:
        yield endpoint, pulse
    finally:
        await endpoint.close()
        pulse.stop()


@contextlib.asynccontextmanager
async def linked(card, pushed=None, silent_after_s=PATIENCE_S):
    link = await Link.connect(card)
    on_push = pushed.append if pushed is not None else lambda _: None
    running = asyncio.ensure_future(link.run(on_push, silent_after_s=silent_after_s))
    await asyncio.sleep(0)  # it begins to read
    try:
        yield link, running
    finally:
        running.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await running


START = {"name": "f", "epoch": 1, "revision": 1, "flow": FLOW, "environment": {}}


async def test_a_link_starts_sends_and_stops(host):
    pushed = []
    async with served(host) as (endpoint, _), linked(endpoint.card, pushed) as (link, _):
        assert link.card == endpoint.card
        assert (await link.request("start", **START))["problems"] == []
        assert await link.request("send", name="f", node="screen", msg={"payload": 1}) == "s"
        await host.get("f").run.idle(60)
        assert await link.request("stop", name="f", epoch=1)
        await until(lambda: any("records" in push for push in pushed))
        first = next(push for push in pushed if "records" in push)
        assert first["records"][0]["body"]["value"] == 1


@pytest.mark.exhaustive
async def test_records_of_before_are_not_told_again_when_a_revision_is_taken(host):
    pushed, seen = [], []

    async def told(count):
        def records():
            return [record for push in pushed for record in push.get("records", ())]

        await until(lambda: len(records()) >= count)
        seen[:] = [(record["seq"], record["body"]["value"]) for record in records()]

    async with served(host) as (endpoint, _), linked(endpoint.card, pushed) as (link, _):
        await link.request("start", **START)
        await link.request("send", name="f", node="screen", msg={"payload": 1})
        await told(1)
        await link.request("start", **{**START, "epoch": 2, "flow": OTHER}, seen=[1, 1])
        await link.request("send", name="f", node="other", msg={"payload": 2})
        await told(2)
        assert seen == [(1, 1), (2, 2)]
        assert [push["epoch"] for push in pushed if push["push"] == "records"] == [1, 2]
        assert (await link.request("start", **{**START, "epoch": 3}, strict=True))["refused"] == ""


async def test_errors_of_the_worker_come_back_as_themselves(host):
    async with served(host) as (endpoint, _), linked(endpoint.card) as (link, _):
        await link.request("start", **START)
        with pytest.raises(UnknownNodeError, match='Node "nobody"'):
            await link.request("send", name="f", node="nobody", msg={})
        with pytest.raises(FlowError, match="is not running"):
            await link.request("status", name="other")


async def test_a_wrong_token_opens_nothing(host):
    async with served(host) as (endpoint, _):
        card = WorkerCard(
            "w", "127.0.0.1", endpoint.card.port, closed_port(), "guessed", protocol=PROTOCOL
        )
        with pytest.raises(WorkerLostError, match="closed the connection"):
            await Link.connect(card)


async def test_a_new_link_is_told_what_runs(host):
    await host.start(order(7))
    async with served(host) as (endpoint, _), linked(endpoint.card) as (link, _):
        assert [(flow["name"], flow["epoch"]) for flow in link.hosted] == [("f", 7)]


async def test_a_worker_that_ends_is_noticed_at_once_and_open_requests_fail(host):
    async with served(host) as (endpoint, _), linked(endpoint.card) as (link, running):
        await endpoint.close()
        async with asyncio.timeout(60):
            assert "closed" in await running
        with pytest.raises(WorkerLostError, match="disconnected"):
            await link.request("status", name="f")


async def test_a_pulse_that_is_silent_ends_the_link(host):
    class Mute(Heartbeat):
        def start(self):
            pass  # it listens, but never beats, like a process that was stopped

        def stop(self):
            self._listener.close()

    pulse = Mute("127.0.0.1")
    card = WorkerCard("w", "127.0.0.1", 0, pulse.port, "secret", protocol=PROTOCOL)
    endpoint = Endpoint(host, card, on_shutdown=lambda: None, on_scheduler=lambda _: None)
    await endpoint.start()
    async with linked(endpoint.card, silent_after_s=0.05) as (_, running), asyncio.timeout(30):
        assert "no heartbeat" in await running
    await endpoint.close()
    pulse.stop()


async def test_nobody_listening_is_said(host):
    with pytest.raises(WorkerLostError, match="is not responding"):
        await Link.connect(
            WorkerCard("w", "127.0.0.1", closed_port(), closed_port(), "", protocol=PROTOCOL)
        )
