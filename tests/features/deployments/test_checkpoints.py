"""A source is acknowledged only for messages that are handled, stored or dead letters."""

import asyncio
import time
from dataclasses import replace
from functools import partial
from itertools import cycle
from typing import ClassVar

import pandas as pd
import pytest
import pytest_asyncio
import zmq
from nodered_cases.fixtures import Broker
from ports import free_port
from waiting import until

from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.deployments import state_sync
from vgd_kernel.features.deployments.wires import Exchange
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.features.healing.dead_letters import dead_letters_in
from vgd_kernel.model import Node, NodeSpec, Registry, installed
from vgd_kernel.services import typed_json
from vgd_kernel.services.contexts.sqlite_store import ValueFile
from vgd_kernel.services.network.mqtt_client import OwnMqttConnector
from vgd_kernel.services.security.curve import CurveKeys
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse
from vgd_kernel.toolkit.net.mqtt import MqttMessage, MqttOptions

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]


class Slow(Node):
    """Changes its message, and passes it on when the gate is open."""

    spec = NodeSpec(type="slow", category="test", color="#DDDDDD", icon="unknown")
    gate: ClassVar[asyncio.Event]

    def start(self, ctx):
        async def receive(msg):
            msg["visits"] = msg.get("visits", 0) + 1
            await Slow.gate.wait()
            ctx.send(msg)

        return receive


class Deadly(Node):
    """Stands for a node that kills its process: it notes what the disk has at that moment."""

    spec = NodeSpec(type="deadly", category="test", color="#DDDDDD", icon="unknown")
    on_poison: ClassVar = None

    def start(self, ctx):
        def receive(msg):
            if msg["payload"] in ("poison", "venom"):
                Deadly.on_poison()
            elif msg["payload"] == "heavy":
                time.sleep(3.2)
            else:
                ctx.send(msg)

        return receive


class Sink(Node):
    """Collects the messages of all runs."""

    spec = NodeSpec(type="sink", category="test", color="#DDDDDD", icon="unknown")
    got: ClassVar[list]

    def start(self, ctx):
        return Sink.got.append


def chain(*nodes):
    """Return a flow of the nodes n0, n1, … and a sink; each is a type with its fields."""
    rows = [*nodes, ("sink", {"id": "sink"})]
    ids = [fields.get("id", f"n{index}") for index, (_, fields) in enumerate(rows)]
    return [{"id": "t", "type": "tab"}] + [
        {"id": ids[index], "type": type, "z": "t", "wires": [ids[index + 1 : index + 2]], **fields}
        for index, (type, fields) in enumerate(rows)
    ]


def payloads():
    return [msg["payload"] for msg in Sink.got]


class Worker:
    """A flow host with a data directory, and a source that waits for acknowledgements."""

    def __init__(self, folder):
        self.folder, self.acknowledged, self.boots = folder, [], 0
        self.order = Order("f", 0, 0, [], {}, when_alone="here")
        self._boot()

    def _boot(self):
        self.home = DataDirectory.open(self.folder / f"home{self.boots}", self.folder / "key")
        registry = Registry({**installed().classes, "slow": Slow, "deadly": Deadly, "sink": Sink})
        keys = CurveKeys(*zmq.curve_keypair())
        exchange = partial(Exchange, keys, "127.0.0.1", folder=self.folder / "wires")
        self.host = FlowHost(registry, runtime_services(), {}, exchange, home=self.home)

    @property
    def run(self):
        return self.host.get("f").run

    async def deploy(self, flow, kind="nodes"):
        number = self.order.epoch + 1
        self.order = replace(self.order, epoch=number, revision=number, flow=flow)
        await self.host.start(self.order, kind=kind)

    async def send(self, *payloads, **more):
        """Deliver messages to n0, and wait until they are acknowledged."""
        goal = len(self.acknowledged) + len(payloads)
        for payload in payloads:
            msg = {"_msgid": f"id-{payload}", "payload": payload, **more}
            acknowledge = partial(self.acknowledged.append, payload)
            self.run.custody.accept(partial(self.run.send, "n0", msg), acknowledge)
        await until(lambda: len(self.acknowledged) == goal)

    def on_disk(self):
        file = ValueFile(next(self.home.folder.glob("*.sqlite")))
        try:
            return file.load()
        finally:
            file.close()

    async def restart(self, *, crash, state=None):
        """Start another host from what the disk has now, or after an orderly stop."""
        state = state or self.on_disk()
        await self.close()
        self.order = replace(self.order, state=state if crash else self.on_disk())
        self.boots += 1
        self._boot()
        await self.deploy(self.order.flow)

    async def dead_letters(self):
        letters = self.run.custody.dead_letters
        return [(typed_json.read(letter["msg"])["payload"], letter["reason"]) for letter in letters]

    async def close(self):
        await self.host.close()
        self.home.close()


@pytest_asyncio.fixture
async def worker(tmp_path):
    Slow.gate, Sink.got = asyncio.Event(), []
    worker = Worker(tmp_path)
    yield worker
    await worker.close()


SENDS_LATER = "import asyncio\nfor _ in range(3):\n    await asyncio.sleep(0)\n    node.send(msg)"
HOUR = {"timeout": "1", "timeoutUnits": "hours"}
HOLDERS = {
    "delay": ("delay", {"pauseType": "delay", **HOUR}),
    "random": ("delay", {"pauseType": "random", "randomUnits": "hours"}),
    "rate": ("delay", {"pauseType": "rate", "rate": "1", "rateUnits": "hour"}),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", HOLDERS)
@pytest.mark.parametrize("event", ["crash", "restart", "change"])
async def test_a_delay_keeps_its_messages(worker, kind, event):
    type, fields = HOLDERS[kind]
    await worker.deploy(chain((type, fields)))
    await worker.send(1, 2, 3)
    await worker.send(4)
    if event == "change":
        await worker.deploy(chain((type, {**fields, "name": "other"})))
    else:
        await worker.restart(crash=event == "crash")
    worker.run.send("n0", {"flush": True})
    await until(lambda: len(Sink.got) == 4)
    assert payloads() == [1, 2, 3, 4]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("node", "expected"),
    [
        (("batch", {"mode": "count", "count": 3, "overlap": 0}), [2, 1, 3]),
        (("join", {"mode": "custom", "build": "array", "count": "3"}), [[2, 1, 3]]),
        (("sort", {"targetType": "seq", "seqKey": "payload", "as_num": True}), [1, 2, 3]),
    ],
)
async def test_an_incomplete_group_survives_a_crash(worker, node, expected):
    await worker.deploy(chain(node))
    for index, payload in enumerate((2, 1, 3)):
        await worker.send(payload, parts={"id": "s", "index": index, "count": 3})
        if index < 2:
            await worker.restart(crash=True)
    await until(lambda: len(Sink.got) == len(expected))
    assert payloads() == expected


@pytest.mark.exhaustive
@pytest.mark.parametrize("source", ["acknowledged", "plain", "http", "http beside acknowledged"])
@pytest.mark.parametrize(
    ("node", "last", "expected"),
    [
        (HOLDERS["rate"], {"flush": True}, [2]),
        (("join", {"mode": "custom", "build": "array", "count": "3"}), {"payload": 3}, [[1, 2, 3]]),
    ],
)
async def test_held_messages_of_any_source_survive_a_crash(worker, source, node, last, expected):
    worker.order = replace(worker.order, state_interval_s=3600)
    await worker.deploy(chain(node))
    if "acknowledged" in source:
        worker.run.custody.enable()
    for number in (1, 2):
        more = {"topic": f"topic-{number}"}
        if "http" in source:
            request = HttpRequest(method="POST")
            more |= {"req": request, "res": HttpResponse(request, lambda *_: True)}
        if source == "acknowledged":
            await worker.send(number, **more)
        else:
            worker.run.send("n0", {"payload": number, **more})
    await until(lambda: any(b"topic-2" in data for data in worker.on_disk().values()))
    await worker.restart(crash=True)
    Sink.got.clear()
    worker.run.send("n0", dict(last))
    await until(payloads)
    assert (payloads(), worker.run.custody.lost) == (expected, 0)


@pytest.mark.parametrize("event", ["crash", "restart", "nodes", "full", "healing"])
async def test_a_slow_node_gets_its_messages_again_unchanged_and_in_order(worker, event):
    await worker.deploy(chain(("delay", {"pauseType": "delay", "timeout": "0"}), ("slow", {})))
    await worker.send(*range(30))
    await until(lambda: len(worker.run.custody.pending()[0]) == 30)
    await worker.send(30)  # this checkpoint has the others no longer in the delay
    if event == "healing":
        await worker.run.repairs.restart("n1")
    elif event in ("nodes", "full"):
        *others, slow, sink = worker.order.flow
        await worker.deploy([*others, {**slow, "name": "other"}, sink], event)
    else:
        await worker.restart(crash=event == "crash")
    Slow.gate.set()
    await until(lambda: len(Sink.got) == 31)
    assert [(msg["payload"], msg["visits"]) for msg in Sink.got] == [(n, 1) for n in range(31)]


@pytest.mark.parametrize(
    "code",
    [
        "setTimeout(() => node.send(msg), WAIT);",
        "await new Promise(done => setTimeout(done, WAIT)); return msg;",
    ],
)
async def test_javascript_that_waits_gets_its_messages_again(worker, code):
    await worker.deploy(chain(("function", {"func": code.replace("WAIT", "3600000")})))
    await worker.send(1, 2)
    await worker.restart(crash=True)
    await worker.deploy(chain(("function", {"func": code.replace("WAIT", "1")})))
    await until(lambda: len(Sink.got) == 2 and not worker.run.custody.pending()[0])
    assert payloads() == [1, 2]


@pytest.mark.parametrize(
    "end",
    [
        "const clear = () => node.status({}); setTimeout(() => clear(), 1e6); return msg",
        "node.send(msg); setTimeout(function () { node.status({}) }, 1e6)",
    ],
)
async def test_a_timer_that_cannot_send_does_not_repeat_its_input(worker, end):
    code = f"""flow.set('n', (flow.get('n') ?? 0) + 1);
      msg.payload = [msg.payload, flow.get('n')]; {end}"""
    await worker.deploy(chain(("function", {"func": code})))
    await worker.send("a", "b")
    await worker.restart(crash=False)
    await worker.send("c")
    await until(lambda: len(Sink.got) >= 3)
    assert payloads() == [["a", 1], ["b", 2], ["c", 3]]


@pytest.mark.parametrize("is_acknowledged", [True, False])
async def test_a_trigger_sends_its_second_message_after_a_crash(
    worker, monkeypatch, is_acknowledged
):
    fields = {"op1type": "nul", "op2type": "payl", "duration": "1", "units": "hr"}
    worker.order = replace(worker.order, state_interval_s=3600)
    await worker.deploy(chain(("trigger", fields)))
    if is_acknowledged:
        await worker.send("held")
    else:
        worker.run.send("n0", {"payload": "held"})
        await until(worker.on_disk)
    with monkeypatch.context() as patch:  # it is due when the worker is back
        patch.setattr(time, "time", lambda now=time.time: now() + 3600)
        await worker.restart(crash=True)
        await until(payloads)
    assert payloads() == ["held"]


async def test_a_held_table_survives_a_crash(worker):
    table = pd.DataFrame({"kwh": [1.5, 2.5]})
    await worker.deploy(chain(HOLDERS["delay"]))
    await worker.send(1, table=table)
    await worker.restart(crash=True)
    worker.run.send("n0", {"flush": True})
    await until(payloads)
    pd.testing.assert_frame_equal(Sink.got[0]["table"], table)


@pytest.mark.exhaustive
@pytest.mark.parametrize("crash", [True, False])
@pytest.mark.parametrize("make", [object, lambda: bytes(17 * 2**20)])
async def test_a_held_message_that_cannot_be_stored_is_a_counted_loss(worker, make, crash):
    await worker.deploy(chain(HOLDERS["delay"]))
    await worker.send(1)
    await worker.send(2, value=make())
    await worker.send(3)
    assert worker.run.custody.lost == 0
    (letter,) = (each for each in dead_letters_in(worker.on_disk()) if not each["is_whole"])
    assert "id-2 could not be stored" in letter["reason"]
    await worker.restart(crash=crash)
    (fault,) = worker.run.faults()
    assert (worker.run.custody.lost, fault.cause[:20]) == (1, "1 messages were lost")
    worker.run.send("n0", {"flush": True})
    await until(lambda: payloads() == [1, 3])
    await worker.restart(crash=False)
    assert worker.run.custody.lost == 0


@pytest.mark.parametrize(("value", "lost"), [("object()", 1), ("pd.DataFrame({'a': [1]})", 0)])
async def test_an_acknowledged_message_that_changes_is_stored_or_counted(worker, value, lost):
    code = f"import pandas as pd\nreturn {{**msg, 'value': {value}}}"
    await worker.deploy(chain(("slow", {}), ("python", {"code": code}), ("slow", {})))
    await worker.send(1)
    first, Slow.gate = Slow.gate, asyncio.Event()
    first.set()
    await until(lambda: [each["node"] for each in worker.run.custody.pending()[0]] == ["n2"])
    await worker.host.get("f").state.persister.flush()
    await worker.restart(crash=True)
    assert (worker.run.custody.lost, len(worker.run.custody.pending()[0])) == (lost, 1 - lost)


async def test_a_total_has_every_acknowledged_message(worker):
    code = "state['sum'] = state.get('sum', 0) + msg['payload']\nreturn {'payload': state['sum']}"
    await worker.deploy(chain(("python", {"code": code})))
    await worker.send(1, 2, 3)
    await worker.restart(crash=True)
    await worker.send(4)
    assert payloads()[-1] == 10


async def test_a_flow_on_disk_does_not_wait_for_a_cut_link_and_catches_up(worker, monkeypatch):
    monkeypatch.setattr(state_sync, "CONFIRM_LIMIT_S", 0.01)
    await worker.deploy(chain(("python", {"code": "flow.set(msg['payload'], 1)\nreturn msg"})))
    state, frames, link = worker.host.get("f").state, [], asyncio.Event()

    async def push(frame):
        frames.append(frame)
        await link.wait()

    await state.follow("server", push, version=0)
    for key in "abcde":
        await worker.send(key)
    assert len(frames) == 1
    link.set()
    await state.sent()
    assert [frame["version"] for frame in frames] == [1, 2]
    assert set("abcde") <= {row[2] for frame in frames for row in frame["values"]}


async def test_a_checkpoint_writes_only_what_changed(worker):
    await worker.deploy(chain(("junction", {})))
    await worker.send(*range(10))
    assert worker.on_disk() == {}
    await worker.deploy(chain(HOLDERS["delay"]))
    await worker.send(*range(200))
    await until(lambda: not worker.run.queued)
    await worker.host.get("f").state.persister.flush()
    before = worker.on_disk()
    await worker.send(200)
    assert len(worker.on_disk().items() - before.items()) == 1


async def test_a_write_during_an_acknowledgement_covers_no_later_message(worker, monkeypatch):
    await worker.deploy(chain(("python", {"code": "state['last'] = msg['payload']"})))
    await worker.send(0)
    persister = worker.run.custody.checkpoint.__self__
    confirmations, writes = asyncio.Queue(), asyncio.Queue()

    async def wait_in(queue, *_):
        queue.put_nowait(done := asyncio.Event())
        return await done.wait()

    def accept(payload):
        send = partial(worker.run.send, "n0", {"payload": payload})
        worker.run.custody.accept(send, partial(worker.acknowledged.append, payload))

    with monkeypatch.context() as patch:
        patch.setattr(persister, "_stored", partial(wait_in, confirmations))
        accept(1)
        accept(2)
        confirmation = await confirmations.get()
        patch.setattr(persister, "_write", partial(wait_in, writes))
        patch.setattr(persister, "_stored", None)
        persister._contexts.state("n0")["last"] = None
        periodic = asyncio.ensure_future(persister.flush(whole=True))
        write = await writes.get()
        confirmation.set()
        await until(lambda: worker.acknowledged == [0, 1, 2])
        write.set()
        await periodic
        accept(3)
        write = await writes.get()
        accept(4)  # after the snapshot that is being written
        write.set()
        write = await writes.get()
        acknowledged = list(worker.acknowledged)
        write.set()
    assert acknowledged == [0, 1, 2, 3]


async def test_nothing_is_acknowledged_that_the_disk_refuses(worker, monkeypatch):
    await worker.deploy(chain(HOLDERS["delay"]))
    refusals = []

    def refuse(file, batch):
        refusals.append(batch)
        raise OSError("No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(ValueFile, "write", refuse)
        sending = asyncio.ensure_future(worker.send(1))
        await until(lambda: len(refusals) > 1)
        assert worker.acknowledged == []
    await sending
    assert any(key[:2] == (":log", "n0") for key in worker.on_disk())


async def test_failed_and_orphaned_messages_are_dead_letters_that_survive_a_crash(worker):
    divide = "python", {"code": "1 / msg['payload']\nreturn msg"}
    await worker.deploy(chain(divide, HOLDERS["delay"]))
    await worker.send(1)
    await worker.deploy(chain(divide))
    await worker.send(0)
    await worker.restart(crash=True)
    (held, why_held), (failed, why_failed) = await worker.dead_letters()
    assert (held, failed) == (1, 0)
    assert "removed" in why_held
    assert "ZeroDivisionError" in why_failed


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_hooked", [False, True])
@pytest.mark.parametrize("others", [0, 3])
@pytest.mark.parametrize(
    "node", [("junction", {}), ("split", {}), ("python", {"code": "return [[msg]]"})]
)
async def test_messages_for_a_node_that_was_left_out_are_dead_letters(
    worker, node, others, is_hooked
):
    def flow(**fields):
        sinks = [{"id": f"s{n}", "type": "sink", "z": "t"} for n in range(others)]
        tab, first, second, sink = chain(node, ("junction", {}))
        first["wires"] = [["n1", *(each["id"] for each in sinks)]]
        return [tab, first, {**second, **fields}, sink, *sinks]

    await worker.deploy(flow(type="unknown"))
    if is_hooked:
        worker.run.hooks.add("onSend", lambda events: None)
    await worker.send("a")
    await worker.deploy(flow(type="unknown", d=True))
    await worker.send("disabled")
    await worker.deploy(flow())
    await worker.send("repaired")
    await worker.deploy(flow(type="python", code="return ("))
    await worker.send("b")
    reason = 'Node "n1" could not process the message because it failed to start.'
    assert await worker.dead_letters() == [("a", reason), ("b", reason)]
    assert len(Sink.got) == 4 * others + 1


async def test_a_loss_at_the_limit_of_dead_letters_is_counted_and_shown(worker, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.healing.failures.MAX_HELD", 1)
    await worker.deploy(chain(("python", {"code": "raise ValueError"})))
    await worker.send(1, 2, 3)
    (fault,) = worker.run.custody.faults()
    assert "2 failed messages were lost" in str(fault.to_json())
    assert worker.run.custody.lost == 2


async def test_a_message_that_is_in_work_at_each_crash_becomes_a_dead_letter(worker):
    await worker.deploy(chain(("slow", {})))
    await worker.send(1)
    for number in (2, 3, 4):
        await worker.restart(crash=True)
        await worker.send(number)
    ((payload, reason),) = await worker.dead_letters()
    assert payload == 1
    assert "crashed 3 times" in reason


@pytest.mark.exhaustive
@pytest.mark.parametrize("before", [("slow", {}), ("change", {"rules": []})])
async def test_a_stored_message_that_kills_its_worker_at_once_is_the_only_dead_letter(
    worker, before
):
    states = []
    Deadly.on_poison = lambda: states.append(worker.on_disk())
    await worker.deploy(chain(("slow", {}), ("change", {"rules": []}), ("deadly", {})))
    await worker.send(1, 2, "poison", 3)
    worker.order = replace(
        worker.order, flow=chain(before, ("change", {"rules": []}), ("deadly", {}))
    )
    state = worker.on_disk()
    await worker.close()
    Slow.gate.set()
    for _ in range(3):
        await worker.restart(crash=True, state=state)
        await until(lambda: states or worker.run.custody.dead_letters)
        state = states.pop() if states else None
    await until(lambda: {1, 2, 3} <= set(payloads()))
    ((payload, reason),) = await worker.dead_letters()
    assert payload == "poison"
    assert "crashed 3 times" in reason


async def crashes_of_backlog(worker, backlog):
    """Store messages for a deadly node, restart it until it survives, and count its crashes."""
    states = []
    Deadly.on_poison = lambda: states.append(worker.on_disk())
    await worker.deploy(chain(("slow", {})))
    await worker.send(*backlog, "last")
    worker.order = replace(worker.order, flow=chain(("deadly", {})))
    state = worker.on_disk()
    for crashes in range(10):
        await worker.close()
        states.clear()
        Sink.got.clear()
        await worker.restart(crash=True, state=state)
        await until(lambda: states or "last" in payloads())
        if not states:
            return crashes
        state = states[0]
    return None


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("backlog", "most"), [([*range(300), "poison"], 3), (["poison", 1, "venom"], 5)]
)
async def test_each_deadly_message_of_a_backlog_is_found(worker, backlog, most):
    assert await crashes_of_backlog(worker, backlog) in range(most + 1)
    deadly = [payload for payload in backlog if isinstance(payload, str)]
    assert [payload for payload, _ in await worker.dead_letters()] == deadly


async def test_a_replay_waits_for_checkpoints_that_are_confirmed_late(worker, monkeypatch):
    stored, answers = state_sync.HostedState._stored, cycle([False, False, True])

    async def stored_late(state):
        return await stored(state) and next(answers)

    monkeypatch.setattr(state_sync.HostedState, "_stored", stored_late)
    assert await crashes_of_backlog(worker, [1, 2, "poison", 3]) == 2
    assert [payload for payload, _ in await worker.dead_letters()] == ["poison"]


@pytest.mark.long
async def test_a_replay_that_runs_out_of_time_blames_no_other_message(worker, monkeypatch):
    monkeypatch.setattr("vgd_kernel.engine.state.acknowledgements.REPLAY_LIMIT_S", 3)
    await crashes_of_backlog(worker, [1, "heavy", 2, "poison"])
    assert [payload for payload, _ in await worker.dead_letters()] == ["poison"]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "node",
    [
        ("split", {}),
        ("python", {"code": "return [[{'payload': n} for n in msg['payload']]]"}),
        ("python", {"code": "for n in msg['payload']:\n    node.send({'payload': n})"}),
        ("python", {"code": SENDS_LATER}),
        ("function", {"func": "return [msg.payload.map(n => ({payload: n}))];"}),
        ("function", {"func": "node.send(msg); node.send(msg); return msg;"}),
    ],
)
async def test_parts_have_distinct_ids_that_a_redelivery_repeats(worker, node):
    await worker.deploy(chain(node, ("function", {"func": "return msg;"})))
    await worker.send([7, 7, 7], [7, 7, 7])
    await worker.restart(crash=True)
    await worker.send([7, 7, 7])
    await until(lambda: len(Sink.got) == 9)
    ids = [msg["_msgid"] for msg in Sink.got]
    assert len(set(ids)) == 3
    assert [ids.count(id) for id in set(ids)] == [3, 3, 3]


class Publisher:
    """A listener that ignores everything, with its client."""

    def __init__(self, port):
        options = MqttOptions("127.0.0.1", port, client_id="publisher")
        self.client = OwnMqttConnector().connect(options, self)

    def __getattr__(self, name):
        return lambda *_: None

    async def send(self, topic, *payloads):
        for payload in payloads:
            done = asyncio.get_running_loop().create_future()
            self.client.publish(MqttMessage(topic, str(payload).encode(), 1), done.set_result)
            assert await done is None


@pytest.mark.needs("mosquitto")
@pytest.mark.parametrize("version", ["4", "5"])
async def test_a_persistent_session_keeps_the_topics_that_the_flow_has(worker, tmp_path, version):
    port = free_port()
    broker = {
        "id": "b", "type": "mqtt-broker", "broker": "127.0.0.1", "port": port,
        "clientid": "plant", "cleansession": False, "protocolVersion": version,
    }  # fmt: skip

    def flow(topic, **more):
        fields = {"broker": "b", "topic": topic, "qos": "1", "datatype": "auto-detect", **more}
        return [broker, *chain(("mqtt in", fields))]

    async def ready():
        await until(lambda: not worker.run.faults())

    async with Broker(port, tmp_path):
        publisher = Publisher(port)
        await worker.deploy(flow("a"))
        await ready()
        await publisher.send("a", 0)
        await until(payloads)
        await worker.host.stop_all()
        worker.order = replace(worker.order, state=worker.on_disk())
        await publisher.send("a", 1, 1)
        await worker.deploy(flow("a"))
        sending = asyncio.ensure_future(publisher.send("a", *range(2, 100)))
        for number, kind in enumerate(("nodes", "full", "nodes", "full")):
            await worker.deploy(flow("a", name=str(number)), kind)
            await ready()
        await sending
        await until(lambda: 99 in payloads())
        assert payloads() == [0, 1, *range(1, 100)]
        assert len({msg["_msgid"] for msg in Sink.got}) == 101

        await worker.deploy(flow("b"), "full")
        await ready()
        await worker.host.stop_all()
        await publisher.send("a", "unsubscribed")
        await publisher.send("b", 100)
        await worker.deploy(flow("#"))
        await until(lambda: 100 in payloads())
        assert "unsubscribed" not in payloads()
        await publisher.client.close()


async def test_a_flow_that_catches_up_stores_no_further_messages(worker, monkeypatch):
    await worker.deploy(chain(("slow", {})))
    await worker.send("overdue")
    monkeypatch.setattr("vgd_kernel.engine.state.acknowledgements.OVERDUE_S", 3600)
    custody, requests = worker.run.custody, []
    await until(lambda: custody._timer is None)
    checkpoint = custody.checkpoint
    custody.checkpoint = lambda: (requests.append(payloads()), checkpoint())
    for node in ("sink", "n0"):
        send = partial(worker.run.send, node, {"payload": node})
        custody.accept(send, partial(worker.acknowledged.append, node))
    await until(lambda: payloads() == ["sink"])
    Slow.gate.set()
    await until(lambda: len(worker.acknowledged) == 3)
    assert requests[0] == ["sink", "overdue", "n0"]
    assert not custody.has_stored_work
