"""Which messages are traced, and that the trace stays with them whatever nodes do."""

from contextlib import asynccontextmanager

import pytest

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.reporting.tracer import AWAKE_S, FOLLOWED_PER_S
from vgd_kernel.model import installed
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.testing.clock import VirtualClock
from vgd_kernel.testing.engines import engines
from vgd_kernel.toolkit.telemetry.events import DebugMessage, LogRecord
from vgd_kernel.toolkit.telemetry.tracing import Tracing

pytestmark = pytest.mark.asyncio

CALLER = "00-" + "a" * 32 + "-" + "b" * 16


@asynccontextmanager
async def chain(*nodes, share=0.0, **options):
    """Run ``in``, these nodes as ``n0``, ``n1``, …, and ``out`` in a row."""
    ids = ["in", *(f"n{number}" for number in range(len(nodes))), "out"]
    configs = [{"type": "inject"}, *nodes, {"type": "debug", "complete": "true"}]
    entries = [
        {"id": id, "z": "t", "wires": [ids[at + 1 : at + 2]], **config}
        for at, (id, config) in enumerate(zip(ids, configs, strict=True))
    ]
    spans, events, clock = [], [], VirtualClock()
    services = {**engines(), Tracing: Tracing(lambda name: share, spans.append)}
    run = await start(
        FlowDocument([{"id": "t", "type": "tab"}, *entries]),
        installed(),
        RunOptions(services=services, clock=clock, observer=events.append, strict=True, **options),
    )
    try:
        yield run, spans, events, clock
    finally:
        await run.stop()


def python(code):
    return {"type": "python", "code": code}


def way_to(span, spans):
    by_id = {each.context.span_id: each for each in spans}
    return [*way_to(by_id[span.parent], spans), span.node] if span.parent in by_id else [span.node]


@pytest.mark.parametrize("hooks", [{}, {"onSend": lambda events: None}], ids=["plain", "hooked"])
async def test_the_trace_survives_new_messages_tasks_timers_and_splitting(hooks):
    nodes = (
        python("return {'payload': 1}"),
        python("import asyncio\nawait asyncio.sleep(0)\nreturn {'payload': 2}"),
        {"type": "delay", "pauseType": "delay", "timeout": "5", "timeoutUnits": "seconds"},
        {"type": "function", "func": "return {payload: Array.from('ab').reverse()};"},
        {"type": "split"},
    )
    async with chain(*nodes, share=1.0, hooks=hooks) as (run, spans, _, clock):
        run.inject("in", {})
        await run.settled()
        await clock.advance(5)
        await run.idle()
    ends = [span for span in spans if span.node == "out"]
    assert [way_to(end, spans) for end in ends] == [["in", "n0", "n1", "n2", "n3", "n4", "out"]] * 2
    assert len({span.context.trace_id for span in spans}) == 1
    assert ends[0].start_s - spans[0].start_s == pytest.approx(5)


async def test_a_trace_node_samples_by_its_condition_and_lets_every_message_pass():
    sampler = {"type": "trace", "condition": "payload + 1 > 2"}
    waits = python("import asyncio\nawait asyncio.sleep(0)\nreturn {'payload': msg['payload']}")
    async with chain(sampler, waits) as (run, spans, events, _):
        for payload in (1, 2, "no number", 0):
            run.inject("in", {"payload": payload})
        await run.idle()
    arrived = [event.msg for event in events if isinstance(event, DebugMessage)]
    assert [(msg["payload"], "_trace" in msg) for msg in arrived] == [
        (1, False), (2, True), ("no number", False), (0, False),
    ]  # fmt: skip
    assert way_to(spans[-1], spans) == ["n0", "n1", "out"]


async def test_a_caller_decides_and_a_broken_traceparent_does_not():
    async with chain(python("return msg"), share=1e-12) as (run, spans, _, _):
        for traceparent in (f"{CALLER}-00", "00-junk", f"{CALLER}-01"):
            run.send("n0", {"userProperties": {"traceparent": traceparent}})
        run.send("n0", {"_trace": {"not": "one"}})
        await run.idle()
    assert [(span.node, span.context.trace_id) for span in spans] == [
        ("n0", "a" * 32), ("out", "a" * 32),
    ]  # fmt: skip
    assert spans[0].parent == "b" * 16


async def test_an_error_is_in_the_span_and_log_lines_name_their_cause_and_trace():
    failing = python("node.log('about to')\nraise ValueError('no')")
    async with chain(failing, share=1.0) as (run, spans, events, _):
        run.send("n0", {"_msgid": "m1"})
        await run.idle()
    (span,) = spans
    assert span.error.startswith("ValueError: no")
    lines = [event.to_json() for event in events if isinstance(event, LogRecord)]
    assert [(line["cause"], line["trace"]) for line in lines] == [("m1", span.context.trace_id)] * 2


async def test_following_is_limited_ends_by_itself_and_leaves_nothing_on_the_way():
    async with chain() as (run, spans, events, clock):
        run.inject("in", {})
        await run.idle()
        assert (run.tracer.is_on, "_trace" in events[-1].msg) == (False, False)
        run.tracer.follow(30)
        for _ in range(1000):
            run.inject("in", {})
        await run.idle()
        assert len(spans) / 2 == pytest.approx(FOLLOWED_PER_S, abs=1)
        await clock.advance(30 + AWAKE_S)
        assert not run.tracer.is_on
        assert run._nodes["in"].ports[0].is_plain
