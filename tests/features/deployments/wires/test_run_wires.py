"""Flows that are cut: runs joined by wires, over real sockets."""

import asyncio
import json
from contextlib import AsyncExitStack
from dataclasses import replace
from typing import ClassVar

import pandas as pd
import pytest
import pytest_asyncio
from nodered_cases.fixtures import Broker
from ports import free_port
from waiting import until

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.features.deployments.wires import Bounds, RunWires
from vgd_kernel.model import FlowDocument, Node, NodeSpec, installed
from vgd_kernel.model.registry import Registry
from vgd_kernel.services import typed_json
from vgd_kernel.services.contexts.persistence import StatePersister
from vgd_kernel.services.dead_letters import completed, dead_letter
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.asyncio, pytest.mark.integration]

TAB = {"id": "tab", "type": "tab"}


class Hold(Node):
    """Holds messages until the test lets them go."""

    spec = NodeSpec(type="hold", category="test", color="#DDDDDD", icon="unknown")
    gate: ClassVar[asyncio.Event]

    def start(self, ctx):
        async def receive(msg):
            await Hold.gate.wait()
            ctx.send(msg)

        return receive


def node(id, *targets, at="", type="junction", **fields):
    place = {"vgd": {"placement": {"labels": {"site": at}}}} if at else {}
    return {"id": id, "type": type, "z": "tab", "wires": [list(targets)], **place, **fields}


class Cluster:
    """Runs each partition of a flow beside an exchange of its own."""

    def __init__(self, exchanges):
        self._exchanges = exchanges
        self.runs = {}
        self.wires = {}
        self.got = {}
        self.homes = {}

    async def start(self, entries, *, tap=(), bounds=None):
        Hold.gate = asyncio.Event()
        found = cut([TAB, *entries], Placement())
        registry = Registry({**installed().classes, "hold": Hold})
        homes = {part.name: self._exchanges(part.name, bounds=bounds) for part in found.partitions}
        self.homes = homes
        for part in found.partitions:
            wires = self.wires[part.name] = RunWires(homes[part.name], "d", epoch=1)
            for crossing in found.crossings:
                if crossing.origin == part.name:
                    wires.route_to(crossing, [self._exchanges.peer(homes[crossing.to])])
            services = wires.beside(network_services(NetworkSettings()))
            options = RunOptions(services=services, prepare=wires.prepare)
            run = await start(FlowDocument(part.entries), registry, options)
            assert run.problems == ()
            self.runs[part.name] = run
            for id in tap:
                if run.plan_of(id):
                    run.tap(id, self.got.setdefault(id, []).append)
            for crossing in found.crossings:
                if crossing.to == part.name:
                    wires.take(crossing)
        return found.crossings[0]

    async def connect(self, begin, end):
        """Send one message and wait until it has come: then the connection stands."""
        self.send(begin, {"payload": "first"})
        await until(lambda: self.got[end])

    def run_of(self, id):
        return next(run for run in self.runs.values() if run.plan_of(id))

    def send(self, id, msg):
        self.run_of(id).send(id, msg)

    async def until_settled(self, limit_s=60):
        """Wait until nothing is queued, or on its way between the workers."""
        wires = [wire for of_run in self.wires.values() for wire in of_run.all()]
        async with asyncio.timeout(limit_s):
            while any(run.queued for run in self.runs.values()):
                await asyncio.sleep(0)
            for wire in wires:
                done = asyncio.Event()
                if wire.when_settled(done.set):
                    await done.wait()

    async def close(self):
        for name, run in self.runs.items():
            await run.stop()
            self.wires[name].close()
            await self.homes[name].backlogs.close()


@pytest_asyncio.fixture
async def cluster(exchanges):
    cluster = Cluster(exchanges)
    yield cluster
    await cluster.close()


async def test_a_message_crosses_two_workers_and_each_keeps_it_until_the_next_has_it(cluster):
    entries = [node("a", "b"), node("b", "c", at="x"), node("c", at="y", type="hold")]
    await cluster.start(entries, tap=["b", "c"])
    cluster.send("a", {"payload": 1})
    await until(lambda: cluster.got["c"])
    with pytest.raises(TimeoutError):
        await cluster.until_settled(0.05)
    Hold.gate.set()
    await cluster.until_settled()
    assert [msg["payload"] for msg in cluster.got["c"]] == [1]
    handled = {name: run.handled - cluster.wires[name].taken for name, run in cluster.runs.items()}
    assert handled == {"main": 1, "site=x": 1, "site=y": 1}, "the ends of wires are no nodes"


async def test_a_sender_does_not_count_the_crashes_that_stored_messages_cause(exchanges):
    parts = cut([TAB, node("a", "b"), node("b", at="x", type="hold")], Placement())
    (crossing,) = parts.crossings
    (entries,) = (part.entries for part in parts.partitions if part.name == crossing.to)
    registry = Registry({**installed().classes, "hold": Hold})
    Hold.gate, can_save, disk, got = asyncio.Event(), asyncio.Event(), {}, []
    wire = exchanges().connect(f"d/{crossing.id}")
    outlet = wire.lanes[0].outlet

    async def save(batch):
        await can_save.wait()
        disk.update(batch)

    async def start_receiver(state):
        """Start a worker, which the sender takes for the successor of one that has crashed."""
        exchange = exchanges()
        wires = RunWires(exchange, "d", epoch=1)
        persister = StatePersister(state, save, interval_s=60)
        options = RunOptions(services=wires.beside({}), prepare=wires.prepare, persister=persister)
        run = await start(FlowDocument(entries), registry, options)
        stack.push_async_callback(run.stop)
        run.tap("b", lambda msg: got.append(msg["payload"]))
        wires.take(crossing)
        wire.route_to([exchanges.peer(exchange)])
        await until(lambda: exchange._opened)

    async with AsyncExitStack() as stack:
        can_save.set()
        await start_receiver({})
        wire.send({"payload": "stored"})
        await until(lambda: outlet.settled == 1)
        state = {key: value for key, value in disk.items() if value is not None}
        can_save.clear()
        stack.callback(can_save.set)
        wire.send({"payload": "harmless"})
        await until(lambda: "harmless" in got)
        got.clear()
        for _ in range(4):  # none of them gets beyond its stored message
            await start_receiver(state)
            stack.callback(can_save.set)
        assert outlet.settled == 1
        assert not outlet.is_open
        can_save.set()
        await until(lambda: "harmless" in got)
        assert got == ["stored"] * 4 + ["harmless"]


async def test_workers_in_a_circle_do_not_wait_for_each_other(cluster):
    once = {"t": "eq", "v": "go", "vt": "str"}
    entries = [
        node("a", "b", at="x"),
        node("b", "c", at="y", type="change"),
        node("c", "a", at="x", type="switch", property="topic", propertyType="msg", rules=[once]),
    ]
    assert (await cluster.start(entries, tap=["a"])).looped
    cluster.send("a", {"topic": "stop"})
    await cluster.until_settled()
    assert len(cluster.got["a"]) == 1


async def test_a_tcp_connection_is_answered_from_another_worker(cluster):
    port = free_port()
    server = {"server": "server", "port": str(port), "datatype": "utf8", "newline": "\\n"}
    await cluster.start([
        node("in", "upper", at="x", type="tcp in", **server),
        node("upper", "out", type="change", rules=[
            {"t": "change", "p": "payload", "pt": "msg", "from": "ping", "fromt": "str",
             "to": "pong", "tot": "str"},
        ]),
        node("out", type="tcp out", beserver="reply"),
    ])  # fmt: skip
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(b"ping\n")
    async with asyncio.timeout(60):
        assert await reader.readexactly(4) == b"pong"
    writer.close()


@pytest.mark.needs("mosquitto")
async def test_a_message_that_its_broker_has_forgotten_comes_from_the_log(exchanges, tmp_path):
    """1. a message is held behind a wire; 2. both workers end; 3. it comes to the next ones."""
    port = free_port()
    config = {"id": "broker", "type": "mqtt-broker", "broker": "127.0.0.1", "port": port,
              "clientid": "plant", "cleansession": False}  # fmt: skip
    entries = [
        config,
        node("in", "far", type="mqtt in", topic="t", qos="1", broker="broker"),
        node("far", at="x", type="hold"),
        node("out", type="mqtt out", topic="t", qos="1", broker="broker"),
    ]
    async with Broker(port, tmp_path):
        for payload in ("kept", "next"):
            cluster = Cluster(exchanges)
            await cluster.start(entries, tap=["far"])
            cluster.send("out", {"payload": payload})
            await until(
                lambda sent=payload, got=cluster.got: sent in [msg["payload"] for msg in got["far"]]
            )
            await cluster.close()
        assert cluster.got["far"][0]["payload"] == "kept"


async def test_every_target_gets_a_message_of_its_own(cluster):
    await cluster.start([node("a", "b", "c"), node("b", at="x"), node("c", at="x")], tap=["b", "c"])
    cluster.send("a", {"payload": []})
    await cluster.until_settled()
    assert cluster.got["b"][0] is not cluster.got["c"][0]
    assert cluster.got["b"][0]["payload"] is not cluster.got["c"][0]["payload"]


@pytest.mark.parametrize(
    ("payload", "text"),
    [(object(), "msg.payload cannot be sent"), (b"x" * 20_000, "a wire to another worker carries")],
)
async def test_a_message_that_cannot_travel_is_an_error_of_the_node_before_the_wire(
    cluster, payload, text
):
    entries = [
        node("a", "b"),
        node("b", at="x"),
        node("catch", "seen", type="catch", scope=["a"]),
        node("seen"),
    ]
    await cluster.start(entries, tap=["seen"], bounds=Bounds(message_bytes=10_000))
    cluster.send("a", {"payload": payload})
    assert await cluster.run_of("a").idle(60)
    (caught,) = cluster.got["seen"]
    assert text in caught["error"]["message"]
    assert caught["error"]["source"]["id"] == "a"


def is_held_back(run, id):
    return any(id in hold.covered for hold in run.backpressure.holds)


async def test_the_sources_of_a_flow_wait_only_when_the_log_is_at_its_limit(cluster):
    bounds = Bounds(window_bytes=1000, disk_bytes=20_000, group_bytes=500)
    await cluster.start([node("a", "b"), node("b", at="x", type="hold")], tap=["b"], bounds=bounds)
    await cluster.connect("a", "b")
    run, sent = cluster.run_of("a"), 1

    async def source():
        nonlocal sent
        while True:
            await run.room("a")
            run.send("a", {"payload": "x" * 50})
            sent += 1
            safe = asyncio.Event()
            cluster.wires["main"].handle(list, safe.set)
            await safe.wait()

    sending = asyncio.ensure_future(source())
    await until(lambda: sent > 10 and is_held_back(run, "a"))
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(sending, 0.2)
    assert 150 < sent < 400
    assert "limit of 20,000 bytes" in str(cluster.wires["main"].faults()[0])
    Hold.gate.set()
    async with asyncio.timeout(60):
        await run.room("a")
    await cluster.until_settled()
    assert len(cluster.got["b"]) == sent


async def test_a_deployment_leads_messages_to_other_nodes_without_a_gap(cluster):
    entries = [node("a", "b"), node("b", at="x"), node("other", at="x")]
    crossing = await cluster.start(entries, tap=["b", "other"])
    cluster.send("a", {"payload": 1})
    await cluster.until_settled()
    cluster.wires[crossing.to].take(replace(crossing, targets=("other",)))
    cluster.send("a", {"payload": 2})
    await cluster.until_settled()
    assert [len(cluster.got[id]) for id in ("b", "other")] == [1, 1]


async def test_a_wire_that_a_deployment_takes_away_frees_the_sources_and_delivers_on(cluster):
    bounds = Bounds(window_bytes=1000, disk_bytes=2000, group_bytes=500)
    await cluster.start([node("a", "b"), node("b", at="x", type="hold")], tap=["b"], bounds=bounds)
    run, wires = cluster.run_of("a"), cluster.wires["main"]
    await cluster.connect("a", "b")
    async with asyncio.timeout(60):
        for _ in range(100):
            run.send("a", {"payload": "x" * 50})
        await until(lambda: is_held_back(run, "a"))
        await run.deploy(FlowDocument([TAB, node("a")]))
        wires.cut_unused()
        assert wires.all() == ()
        await run.room("a")
        Hold.gate.set()
        await until(lambda: len(cluster.got["b"]) >= 101)


async def test_a_loss_at_the_limit_is_counted_logged_and_a_fault(cluster):
    bounds = Bounds(window_bytes=1000, disk_bytes=2000, overflow_bytes=2000, group_bytes=500)
    await cluster.start([node("a", "b"), node("b", at="x", type="hold")], tap=["b"], bounds=bounds)
    run, wires, events = cluster.run_of("a"), cluster.wires["main"], []
    run.observe(events.append)
    for count in (40, 100):
        for _ in range(count):
            run.send("a", {"payload": "x" * 50})
        await until(wires.faults)
    await until(lambda: events)
    lost = run.meter.read(())["dropped"]
    assert f"lost {lost} messages to another worker: the log has reached" in events[0].text
    assert "were lost" in str(wires.faults()[0])
    Hold.gate.set()
    await cluster.until_settled()
    assert 0 < len(cluster.got["b"]) == 140 - lost


async def test_a_backlog_enters_the_receiving_run_a_part_at_a_time(cluster):
    bounds = Bounds(group_bytes=5000)
    crossing = await cluster.start([node("a", "b"), node("b", at="x")], tap=["b"], bounds=bounds)
    receiving, take = cluster.run_of("b"), cluster.homes[crossing.to]._receivers
    (receiver,) = take.values()
    taken, hear = [], receiver._take
    receiver._take = lambda messages, done: (taken.extend(messages), hear(messages, done))
    receiving.debugger.pause()
    cluster.run_of("a").send_all("a", [{"payload": number} for number in range(10_000)])
    await until(lambda: len(taken) == 10_000)
    assert receiving.queued < 3000
    receiving.debugger.unpause()
    await until(lambda: len(cluster.got["b"]) == 10_000)
    assert [msg["payload"] for msg in cluster.got["b"]] == list(range(10_000))


async def test_a_table_for_a_worker_without_pandas_does_not_take_its_batch_along(
    cluster, monkeypatch
):
    def without_pandas(*_):
        raise ModuleNotFoundError("No module named 'pandas'")

    monkeypatch.setattr("vgd_kernel.services.tables.arrow.from_arrow", without_pandas)
    monkeypatch.setattr("vgd_kernel.services.tables.columns.put_together", without_pandas)
    crossing = await cluster.start([node("a", "b"), node("b", at="x")], tap=["b"])
    await cluster.connect("a", "b")
    large, table, letters = bytes(1_000_000), pd.DataFrame({"a": [1, 2]}), []
    cluster.runs[crossing.to].observe_errors(lambda *error: letters.append(dead_letter(*error[:4])))
    for payload in (1, large, {"table": table}, large, 4):
        cluster.send("a", {"payload": payload})
    await cluster.until_settled()
    assert [msg["payload"] for msg in cluster.got["b"]] == ["first", 1, large, large, 4]
    assert "No module named 'pandas'" in cluster.wires[crossing.to].faults()[0].cause
    assert "went to the dead-letter queue" in cluster.wires[crossing.to].faults()[0].cause
    assert cluster.runs[crossing.to].meter.read(())["dropped"] == 0
    (letter,) = json.loads(json.dumps(letters))
    assert not completed(letter)["is_whole"]
    monkeypatch.undo()  # the server has pandas
    assert completed(letter)["is_whole"]
    assert typed_json.read(completed(letter)["msg"])["payload"]["table"].equals(table)
