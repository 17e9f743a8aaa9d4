"""Steps that wait for all their inputs, because their type or their entry says so."""

import asyncio
import random

import pytest

from vgd_kernel.model import FlowDocument, Node, NodeSpec
from vgd_kernel.model.checks.validation import check
from vgd_kernel.toolkit.telemetry.events import LogRecord

pytestmark = pytest.mark.asyncio

WAIT = {"wait": True}


class Model(Node):
    """Ignores its message, and works for some turns of the loop."""

    spec = NodeSpec(type="model", category="test", color="#DDDDDD", icon="cog")
    turns: int = 0
    fails: bool = False

    def ignores_message(self):
        return True

    def start(self, ctx):
        async def receive(msg):
            for _ in range(self.turns):
                await asyncio.sleep(0)
            if self.fails:
                raise ValueError("no table")
            ctx.log("ran")
            ctx.send(msg)

        return receive


class Seed(Node):
    """Sends a message with an ID of its own when the flow starts, as read table does."""

    spec = NodeSpec(type="seed", category="test", color="#DDDDDD", icon="cog")

    def is_source(self):
        return True

    def start(self, ctx):
        ctx.after(0.001, ctx.send, {})
        return ctx.send


class Listener(Node):
    spec = NodeSpec(type="listener", category="test", color="#DDDDDD", icon="cog", inputs=0)

    def start(self, ctx):
        return ctx.send


@pytest.fixture
def registry(registry):
    for cls in (Model, Seed, Listener):
        registry.add(cls)
    return registry


def ran(bench):
    return [record.node for record in bench.of(LogRecord) if record.text == "ran"]


def later(ctx):
    return lambda msg: ctx.after(0.002, ctx.send, msg)


def drop(ctx):
    return lambda msg: None


def fail(ctx):
    return lambda msg: 1 / 0


def thrice(ctx):
    return lambda msg: ctx.emit([[dict(msg), dict(msg), dict(msg)]])


@pytest.fixture
def diamond(node):
    return [
        node("go", ["a", "x"]),
        node("a", "z", type="model"),
        node("x", "b", type="code"),
        node("b", "z", type="model"),
        node("z", type="model"),
    ]


@pytest.mark.parametrize(
    ("code", "expected"),
    [(later, "a b z"), (drop, "a z"), (fail, "a"), (thrice, "a b b b z z z")],
    ids=["slow", "not taken", "failed", "repeated"],
)
async def test_a_step_that_ignores_its_message_runs_after_its_branches(
    flow, diamond, code, expected
):
    async with flow(diamond, code={"x": code}) as bench:
        await bench.send("go", {})
        assert ran(bench) == expected.split()
        failures = bench.run.verdict(is_final=True).failures
        assert [failure.node for failure in failures] == (["x"] if code is fail else [])
        assert not any("waiting" in status.text for status in bench.run.statuses().values())


async def test_each_event_runs_it_once(flow, diamond):
    async with flow(diamond, code={"x": later}) as bench:
        await bench.send("go", *({} for _ in range(2000)))
        assert ran(bench).count("z") == 2000


async def test_a_stream_runs_it_for_each_wire(flow, node, diamond):
    async with flow([*diamond, node("in", type="listener")], code={"x": later}) as bench:
        await bench.send("go", {})
        assert ran(bench).count("z") == 2


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("seed", range(20))
async def test_each_model_of_a_graph_runs_once_after_its_inputs(flow, node, seed):
    rng = random.Random(seed)
    ids, inputs = ["s0", "s1", "s2"], {}
    for number in range(15):
        inputs[f"m{number}"] = rng.sample(ids, rng.randint(1, 3))
        ids.append(f"m{number}")
    broken = rng.choice(list(inputs)) if seed % 2 else None
    entries, blocked = [], {broken}
    for id in ids:
        targets = [target for target, senders in inputs.items() if id in senders]
        if id in inputs:
            fields = {"turns": rng.randrange(9), "fails": id == broken}
            settings = rng.choice([{}, WAIT])
            entries.append(node(id, targets, type="model", vgd=settings, **fields))
            if blocked.intersection(inputs[id]):
                blocked.add(id)
        else:
            entries.append(node(id, targets, type="seed"))
    async with flow(entries) as bench:
        assert await bench.run.idle(60)
        order = ran(bench)
        assert sorted(order) == sorted(inputs.keys() - blocked)
        for place, id in enumerate(order):
            assert set(inputs[id]) & inputs.keys() <= set(order[:place])
        failures = bench.run.verdict(is_final=True).failures
        assert [failure.node for failure in failures] == ([broken] if broken else [])


async def test_a_caught_failure_skips_the_step_and_does_not_fail_the_run(flow, node, diamond):
    entries = [*diamond, node("catch", "note", type="catch"), node("note", type="model")]
    async with flow(entries, code={"x": fail}) as bench:
        await bench.send("go", {})
        assert sorted(ran(bench)) == ["a", "note"]
        assert bench.run.verdict(is_final=True).state == "finished"
        assert bench.run.statuses()["z"].text == "not run: an earlier node failed"


@pytest.mark.parametrize("code", [later, fail])
async def test_a_catch_branch_runs_a_waiting_step_by_itself(flow, node, diamond, code):
    async with flow([*diamond, node("catch", "z", type="catch")], code={"x": code}) as bench:
        await bench.send("go", {})
        assert ran(bench).count("z") == 1


async def test_an_input_that_reports_an_error_has_failed_although_it_sends(flow, node):
    def code(ctx):
        def receive(msg):
            if msg["payload"] == "bad":
                ctx.error("no response", msg)
            ctx.send(msg)

        return receive

    entries = [node("x", "z", type="code"), node("z", "end", vgd=WAIT), node("end")]
    async with flow(entries, code={"x": code}, tap=["end"]) as bench:
        for payload in ("bad", "good"):
            await bench.send("x", {"_msgid": "1", "payload": payload})
        assert [msg["payload"] for msg in bench.got["end"]] == ["good"]


async def test_a_catch_branch_that_repeats_an_input_completes_the_event(flow, node):
    def second_time(ctx):
        return lambda msg: ctx.send(msg) if "error" in msg else 1 / 0

    entries = [
        node("go", ["x", "slow"]),
        node("catch", "x", type="catch"),
        node("x", "z", type="code"),
        node("slow", "z", type="code"),
        node("z", type="model"),
    ]
    async with flow(entries, code={"x": second_time, "slow": later}) as bench:
        await bench.send("go", {})
        assert ran(bench) == ["z"]


@pytest.mark.parametrize(("other", "expected"), [("model", ["a", "b"]), ("pass", [])])
async def test_loose_steps_start_only_if_no_node_expects_a_message(flow, node, other, expected):
    async with flow([node("a", type="model"), node("b", type=other)]) as bench:
        assert bench.run.first_steps() == expected


async def test_a_failure_does_not_affect_the_next_event(flow, diamond):
    def code(ctx):
        return lambda msg: ctx.after(0.001, ctx.send, msg | {"n": 1 / msg["payload"]})

    async with flow(diamond, code={"x": code}) as bench:
        await bench.send("go", {"payload": 0}, {"payload": 1})
        await bench.send("go", {"payload": 2})
        assert ran(bench).count("z") == 2


async def test_the_setting_merges_the_messages_of_each_event_in_a_stream(flow, node):
    def reversing(ctx):
        def receive(msg):
            result = msg | {"payload": {"b": msg["n"]}, "topic": "b"}
            ctx.after(0.01 / msg["n"], ctx.send, result)

        return receive

    def quick(ctx):
        return lambda msg: ctx.send(msg | {"payload": {"a": msg["n"]}, "topic": "a"})

    entries = [
        node("in", ["a", "b"], type="listener"),
        node("a", "z", type="code", y=1),
        node("b", "z", type="code", y=2),
        node("z", "end", vgd=WAIT),
        node("end"),
    ]
    async with flow(entries, code={"a": quick, "b": reversing}, tap=["end"]) as bench:
        await bench.send("in", *({"_msgid": str(n), "n": n} for n in (1, 2)))
        assert sorted(bench.got["end"], key=lambda msg: msg["n"]) == [
            {"_msgid": str(n), "n": n, "payload": {"a": n, "b": n}, "topic": "b"} for n in (1, 2)
        ]


async def test_the_setting_pairs_the_events_of_independent_sources(flow, node):
    sources = [node(id, "z", type="listener") for id in "ab"]
    async with flow([*sources, node("z", "end", vgd=WAIT), node("end")], tap=["end"]) as bench:
        await bench.send("a", {"a": 1}, {"a": 2})
        assert bench.got["end"] == []
        await bench.send("b", {"b": 3})
        assert [(msg["a"], msg["b"]) for msg in bench.got["end"]] == [(1, 3)]


async def test_the_verdict_names_an_input_that_was_never_triggered(flow, node):
    async with flow([node("a", "z"), node("b", "z", name="B"), node("z", vgd=WAIT)]) as bench:
        await bench.send("a", {})
        assert bench.run.verdict().reason.endswith('still waits for "B".')


async def test_two_buttons_run_a_step_without_the_setting_separately(flow, node):
    async with flow([node("a", "z"), node("b", "z"), node("z", type="model")]) as bench:
        await bench.send("a", {})
        assert ran(bench) == ["z"]


@pytest.mark.parametrize(("settings", "expected"), [(WAIT, ["a", "z"]), ({}, ["z"])])
async def test_a_loose_step_starts_beside_a_source_only_if_it_is_awaited(
    flow, node, settings, expected
):
    entries = [
        node("seed", "z", type="seed"),
        node("a", "z", type="model"),
        node("z", type="model", vgd=settings),
    ]
    async with flow(entries) as bench:
        assert await bench.run.idle(60)
        bench.run.start_first_steps()
        assert await bench.run.idle(60)
        assert ran(bench) == expected


async def test_a_deployment_switches_waiting_on_and_off(flow, node):
    def entries(settings):
        ends = [node("z", "end", vgd=settings), node("end")]
        return [node("go", ["a", "b"]), node("a", "z"), node("b", "z"), *ends]

    async with flow(entries({}), tap=["end"]) as bench:
        for settings, count in ((WAIT, 1), ({}, 2)):
            deployed = await bench.run.deploy(FlowDocument(entries(settings)), "nodes")
            assert deployed.started == ("z",)
            bench.got["end"].clear()
            await bench.send("go", {"_msgid": "1"})
            assert bench.got["end"] == [{"_msgid": "1"}] * count


async def test_a_branch_whose_work_a_deployment_ends_counts_as_failed(flow, diamond):
    def slow(ctx):
        return lambda msg: ctx.after(3600, ctx.send, msg)

    async with flow(diamond, code={"x": slow}) as bench:
        bench.run.send("go", {})
        assert await bench.run.settled(60)
        edited = [entry | {"name": "new"} if entry["id"] == "x" else entry for entry in diamond]
        await bench.run.deploy(FlowDocument(edited), "nodes")
        assert await bench.run.idle(60)
        assert ran(bench) == ["a"]


@pytest.mark.parametrize("place", ["instance", "inside"])
async def test_subflows_carry_the_setting(flow, node, place):
    ends = [{"wires": [{"id": "inner", "port": 0}]}]
    entries = [
        {"id": "sub", "type": "subflow", "in": ends, "out": ends},
        node("inner", z="sub", vgd=WAIT if place == "inside" else {}),
        node("go", ["a", "b"]),
        node("a", "z"),
        node("b", "z", type="code"),
        node("z", "end", type="subflow:sub", vgd=WAIT if place == "instance" else {}),
        node("end"),
    ]
    async with flow(entries, code={"b": later}, tap=["end"]) as bench:
        await bench.send("go", {"_msgid": "1"})
        assert bench.got["end"] == [{"_msgid": "1"}]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("type", "settings", "field"),
    [
        ("pass", {"wait": "yes"}, "vgd.wait"),
        ("pass", {"retries": -1}, "vgd.retries"),
        ("pass", {"retryDelay": 5}, "vgd.retryDelay"),
        ("listener", WAIT, "vgd.wait"),
        ("settings", {"retries": 1}, "vgd.retries"),
    ],
)
async def test_an_invalid_or_ineffective_setting_is_refused(
    flow, node, registry, type, settings, field
):
    entries = [node("z", type=type, vgd=settings)]
    errors = [each for each in check(FlowDocument(entries), registry) if each.severity == "error"]
    assert [each.field for each in errors] == [field]
    async with flow(entries) as bench:
        assert [each.field for each in bench.run.reasons("z")] == [field]
