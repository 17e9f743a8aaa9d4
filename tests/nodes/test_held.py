"""Nodes that hold messages go on where they were, from whatever moment they are kept."""

from typing import Any

import pandas as pd
import pytest

from vgd_kernel import Flow
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import FlowDocument, Message
from vgd_kernel.model.registry import installed
from vgd_kernel.services.contexts.encoding import decode, encode
from vgd_kernel.testing import FakeContext, VirtualClock

pytestmark = pytest.mark.exhaustive

Step = Message | float
"""A message, or seconds that go by."""


def m(payload: Any = None, **more: Any) -> Message:
    return {"_msgid": f"id{payload}", "payload": payload, **more}


def part(index: int, count: int | None = 3, id: str = "s", **more: Any) -> Message:
    parts = {"id": id, "index": index, "type": "array"}
    return m(f"{id}{index}", parts=parts if count is None else parts | {"count": count}, **more)


def line(index: int, text: str, count: int = 4) -> Message:
    return m(text, parts={"id": "c", "index": index, "count": count, "ch": "\n"})


THREE = (part(0), part(2), part(1))
PACED = (m(1), m(2), 0.3, m(3), 0.9, m(4), 1.0, 1.0, 1.0, 1.0)
TOPICS = (
    m(1, topic="a"),
    m(2, topic="b"),
    0.4,
    m(3, topic="a"),
    0.7,
    m(4, topic="c"),
    1.0,
    1.0,
    1.0,
)
RATE = {"rate": "1", "nbRateUnits": "1", "rateUnits": "second"}
CASES: dict[str, tuple[str, dict[str, Any], tuple[Step, ...]]] = {
    "join auto": ("join", {"mode": "auto"}, (*THREE, part(1, id="o"), part(0, id="o", count=2))),
    "join text": (
        "join",
        {"mode": "custom", "build": "string", "count": "3"},
        (m("a"), m(2), m("c")),
    ),
    "join buffer": (
        "join",
        {"mode": "custom", "build": "buffer", "count": "2"},
        (m(b"a"), m(b"\xff")),
    ),
    "join object": (
        "join",
        {"mode": "custom", "build": "object", "key": "topic", "count": "2"},
        (m(1, topic="a"), m(2, topic="b"), m(3, topic="c")),
    ),
    "join accumulating": (
        "join",
        {"mode": "custom", "build": "merged", "count": "2", "accumulate": True},
        (m({"a": 1}), m({"b": 2}), m({"a": 3})),
    ),
    "join for a time": (
        "join",
        {"mode": "custom", "build": "array", "timeout": "2"},
        (m(1), 1.5, m(2), 0.4, 0.2, m(3), m(4, restartTimeout=True), 1.9, 0.2),
    ),
    "join reduce": (
        "join",
        {"mode": "reduce", "reduceExp": "$A & payload", "reduceInit": "", "reduceInitType": "str"},
        (*THREE, part(0, id="o")),
    ),
    "batch by count": (
        "batch",
        {"mode": "count", "count": "3", "overlap": "1"},
        tuple(map(m, range(7))),
    ),
    "batch by time": (
        "batch",
        {"mode": "interval", "interval": "2"},
        (m(1), 1.5, m(2), 0.6, m(3), 2.0),
    ),
    "batch by topic": (
        "batch",
        {"mode": "concat", "topics": [{"topic": "a"}, {"topic": "b"}]},
        (
            part(0, 2, topic="b"),
            part(0, 1, "t", topic="a"),
            part(1, 2, topic="b"),
            part(0, 1, topic="a"),
        ),
    ),
    "sort": ("sort", {"targetType": "seq"}, (part(0, None), part(2, None), part(1))),
    "switch that numbers anew": (
        "switch",
        {"repair": True, "rules": [{"t": "neq", "v": "s1", "vt": "str"}, {"t": "else"}]},
        (part(0, None), part(2, None), part(0, 9, id="o"), part(1)),
    ),
    "switch by the last": (
        "switch",
        {"rules": [{"t": "tail", "v": "1", "vt": "num"}]},
        (part(0), part(1), part(2)),
    ),
    "csv lines": (
        "csv",
        {"spec": "rfc", "hdrin": True, "multi": "mult"},
        (line(0, "a,b\n"), line(1, "1,2\n"), line(2, "3,4\n"), line(3, "5,6")),
    ),
    "csv lines, older": (
        "csv",
        {"spec": "", "hdrin": True, "multi": "mult"},
        (line(0, "a,b\n"), line(1, "1,2\n"), line(2, "3,4\n"), line(3, "5,6")),
    ),
    "csv names once": (
        "csv",
        {"spec": "rfc", "hdrout": "once"},
        (m({"a": 1}), m({"a": 2}), m({"a": 3})),
    ),
    "delay": ("delay", {"pauseType": "delay", "timeout": "2"}, (m(1), 1.5, m(2), 0.6, 1.5)),
    "delay by message": (
        "delay",
        {"pauseType": "delayv", "timeout": "1"},
        (m(1, delay=900), m(2), 0.95, 0.1),
    ),
    "delay flushed": (
        "delay",
        {"pauseType": "delay", "timeout": "9"},
        (m(1), m(2), m(3, flush=1), 9.0),
    ),
    "rate limit": ("delay", {"pauseType": "rate", **RATE}, PACED),
    "rate of messages": (
        "delay",
        {"pauseType": "rate", "allowrate": True, **RATE},
        (m(1, rate=400), m(2, rate=400), m(3, rate=400), 0.5, 0.4),
    ),
    "rate limit that drops": ("delay", {"pauseType": "rate", "drop": True, **RATE}, PACED),
    "topics one by one": ("delay", {"pauseType": "queue", **RATE}, TOPICS),
    "topics at once": ("delay", {"pauseType": "timed", **RATE}, TOPICS),
    "bursts": (
        "delay",
        {"pauseType": "burst", **RATE, "rate": "2"},
        (m(1), m(2), m(3), 0.5, m(4), 0.6, m(5)),
    ),
    "trigger": ("trigger", {"duration": "2", "units": "s"}, (m(1), 1.5, m(2), 0.6, m(3), 2.0)),
    "trigger extended": (
        "trigger",
        {"duration": "2", "units": "s", "extend": True, "op2type": "payl"},
        (m(1), 1.5, m(2), 1.5, 0.6, m(3), 2.1),
    ),
    "trigger until reset": (
        "trigger",
        {"duration": "0", "op2type": "nul"},
        (m(1), m(2), m(3, reset=True), m(4)),
    ),
    "trigger again and again": (
        "trigger",
        {"duration": "-2", "units": "s"},
        (m(1), 1.5, 1.0, 1.0, m(2), 1.9, 0.2, m(3, reset=True), 2.0),
    ),
    "trigger by topic": (
        "trigger",
        {"duration": "2", "units": "s", "bytopic": "topic", "op2type": "pay"},
        (m(1, topic="a"), 1.0, m(2, topic="b"), 1.1, 1.0),
    ),
}


class Bench:
    """Plays steps on a node; a new process takes over what the one before has kept."""

    def __init__(self, kind: str, config: dict[str, Any]) -> None:
        cls = installed().get(kind)
        assert cls is not None
        self._config = cls.load({"id": "n", "type": kind, **config})
        self.sent: list[list[Message]] = [[], []]
        self._ctx = FakeContext(outputs=2)
        self._receive = self._config.start(self._ctx)

    def _collect(self) -> None:
        for sent, messages in zip(self.sent, self._ctx.sent, strict=True):
            sent += messages
            messages.clear()

    def restart(self) -> list[Any]:
        self._collect()
        pieces = decode(encode(self._ctx.held()))
        before, self._ctx = self._ctx, FakeContext(outputs=2)
        self._ctx.clock = before.clock
        self._ctx.kept = pieces
        self._receive = self._config.start(self._ctx)
        self._collect()
        return pieces

    def play(self, steps: tuple[Step, ...]) -> None:
        for step in steps:
            if isinstance(step, float):
                self._ctx.advance(step)
            else:
                self._receive(decode(encode(step)))
            self._collect()


@pytest.mark.parametrize("name", CASES)
def test_a_restart_at_any_moment_changes_nothing_of_what_is_sent(name):
    kind, config, steps = CASES[name]
    whole = Bench(kind, config)
    whole.play(steps)
    assert whole.sent[0], "the case shows something"
    held = 0
    for cut in range(len(steps) + 1):
        bench = Bench(kind, config)
        bench.play(steps[:cut])
        held += len(bench.restart())
        bench.play(steps[cut:])
        assert bench.sent == whole.sent, f"cut after step {cut}"
    assert held, "the case holds something"


TABLE_NODES = {
    "join": ("join tables", {"right": "b", "how": "cross"}),
    "lookup": ("join tables", {"right": "b", "how": "cross", "lookup": True}),
    "append": ("append tables", {"order": ["a", "b"]}),
    "sql": ("sql", {"query": "SELECT a.n, b.n AS m FROM a, b", "tables": "a, b"}),
}
ARRIVALS = ("a1", "b2", "b3", "a3", "a4", "b5", "a5")
"""Senders and message IDs: a pair by arrival, then pairs by ID around a table without a partner."""


@pytest.mark.parametrize("as_table", [list, pd.DataFrame])
@pytest.mark.parametrize("name", TABLE_NODES)
def test_a_restart_after_every_table_changes_no_result(name, as_table):
    kind, config = TABLE_NODES[name]
    flow = Flow()
    node = flow.add(kind, **config)
    for id in "ab":
        flow.add("change", id=id, rules=[]) >> node
    node >> flow.add("debug")

    def results(*runs):
        state, tables = None, []
        for arrivals in runs:
            with flow.run(state=state) as run:
                for sender, id in arrivals:
                    run.send(sender, {"_msgid": id, "payload": as_table([{"n": sender + id}])})
                    assert run.wait(60)
                state = decode(encode(run.snapshot()))
                tables += run.values()
        return ["".join(pd.DataFrame(each).to_numpy().flat) for each in tables]

    expected = ["a1b2", "a3b3", *["a4b3"] * (name == "lookup"), "a5b5"]
    assert results(ARRIVALS) == expected
    assert results(*([each] for each in ARRIVALS)) == expected


def test_what_was_due_while_nobody_ran_comes_at_once_and_the_rest_in_time():
    bench = Bench("delay", {"pauseType": "delay", "timeout": "2"})
    bench.play((m(1), 1.0, m(2)))
    pieces = decode(encode(bench._ctx.held()))
    away = FakeContext()
    away.clock = bench._ctx.clock
    away.advance(1.5)
    away.kept = pieces
    bench._config.start(away)
    away.sent[0].clear()
    away.advance(0.0)
    assert [msg["payload"] for msg in away.sent[0]] == [1]
    away.advance(0.49)
    assert len(away.sent[0]) == 1
    away.advance(0.02)
    assert [msg["payload"] for msg in away.sent[0]] == [1, 2]


FOR_A_TIME = (
    "batch by time", "delay", "join for a time", "rate limit", "topics at once",
    "topics one by one", "trigger", "trigger extended",
)  # fmt: skip
FOR_MESSAGES = (
    "batch by count", "batch by topic", "csv lines", "join auto", "join text", "sort",
    "trigger again and again", "trigger until reset",
)  # fmt: skip


@pytest.mark.asyncio
@pytest.mark.parametrize("name", [*FOR_A_TIME, *FOR_MESSAGES])
async def test_a_run_is_idle_when_all_that_is_held_waits_for_somebody(name):
    kind, config, steps = CASES[name]
    clock = VirtualClock()
    entries = [
        {"id": "t", "type": "tab"},
        {"id": "n", "type": kind, "z": "t", "wires": [], **config},
    ]
    run = await start(FlowDocument(entries), installed(), RunOptions(clock=clock))
    for msg in [decode(encode(step)) for step in steps if isinstance(step, dict)][:2]:
        run.send("n", msg)
    await run.settled()
    assert run.contexts.all_states()["n"], "something is held"
    assert await run.idle(0) is (name in FOR_MESSAGES)
    await clock.advance(10)
    assert await run.idle(0)
    await run.stop()
