"""Which nodes of a run do not work, also when they do not say so themselves."""

import asyncio
from collections.abc import Callable
from contextlib import asynccontextmanager
from typing import Any, ClassVar

import pytest

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import Context, FlowDocument, Node, NodeSpec, installed
from vgd_kernel.testing import VirtualClock
from vgd_kernel.toolkit.telemetry.faults import START_LIMIT_S

pytestmark = pytest.mark.asyncio


class Sensor(Node):
    """A source of another package; it does what the test says."""

    spec = NodeSpec(type="sensor", category="test", color="#DDDDDD", icon="gear", inputs=0)
    does: ClassVar[list[Callable[[Context], Any]]] = []

    def start(self, ctx: Context) -> None:
        self.does[0](ctx)


@asynccontextmanager
async def sensor(does, **options):
    contexts = []
    Sensor.does[:] = [lambda ctx: (contexts.append(ctx), does(ctx))]
    registry = installed().copy()
    registry.add(Sensor)
    document = FlowDocument([{"id": "s", "type": "sensor", "wires": [[]]}])
    run = await start(document, registry, RunOptions(**options))
    try:
        yield run, contexts[0], document
    finally:
        await run.stop()


def faults(run):
    return [(fault.kind, fault.cause) for fault in run.faults()]


async def test_an_error_at_the_start_is_a_fault_until_the_source_sends():
    async with sensor(lambda ctx: ctx.error("no device")) as (run, ctx, _):
        assert faults(run) == [("not-started", "no device")]
        ctx.send({"payload": 1})
        assert faults(run) == []


async def test_a_task_that_fails_after_start_has_returned_is_waited_for():
    async def connect():
        await asyncio.sleep(0)
        raise ConnectionError("refused")

    async with sensor(lambda ctx: ctx.spawn(connect(), source=True)) as (run, _, _):
        assert run.start_failures() == []
        await run.wait_started()
        assert faults(run) == [("not-started", "ConnectionError: refused")]


async def test_a_red_status_is_a_fault_until_it_turns_green():
    async with sensor(lambda ctx: ctx.status("yellow", "ring", "connecting")) as (run, ctx, _):
        assert faults(run) == [("starting", "connecting")]
        ctx.status("red", "ring", "node-red:common.status.disconnected")
        ctx.status("yellow", "ring", "connecting")
        assert faults(run) == [("not-started", "disconnected")]
        ctx.status("green", "dot", "connected")
        assert faults(run) == []
        ctx.status("red", "ring", "lost")
        assert faults(run) == [("interrupted", "lost")]
        assert run.start_failures() == []


async def test_a_red_dot_or_an_error_of_a_source_that_sends_is_no_fault():
    async with sensor(lambda ctx: None) as (run, ctx, _):
        ctx.send({"payload": 99})
        ctx.status("red", "dot", "too hot")
        ctx.error("one reading was garbled")
        assert faults(run) == []


async def test_a_node_that_reports_for_itself_is_believed():
    async with sensor(lambda ctx: ctx.report_ready()) as (run, ctx, _):
        ctx.status("red", "ring", "no clients")
        assert faults(run) == []


async def test_a_node_that_never_gets_ready_has_not_started():
    clock = VirtualClock()
    async with sensor(lambda ctx: ctx.report_starting("dialing"), clock=clock) as (run, ctx, _):
        await clock.advance(START_LIMIT_S + 1)
        assert faults(run) == [
            ("not-started", "it was not ready after 30 s and is still trying (dialing)")
        ]
        ctx.report_ready()
        assert faults(run) == []


async def test_deploying_the_same_flow_tries_a_failed_source_again():
    async with sensor(lambda ctx: ctx.error("no device")) as (run, _, document):
        Sensor.does[0] = lambda ctx: None
        assert (await run.deploy(document, "nodes")).started == ("s",)
        assert faults(run) == []


async def test_disabled_nodes_and_comments_are_not_left_out():
    document = FlowDocument(
        [
            {"id": "on", "type": "tab"},
            {"id": "off", "type": "tab", "disabled": True},
            {"id": "note", "type": "comment", "z": "on"},
            {"id": "a", "type": "no such type", "z": "on", "d": True},
            {"id": "b", "type": "no such type", "z": "off"},
            {"id": "c", "type": "subflow:gone", "z": "off"},
        ]
    )
    run = await start(document, installed())
    assert run.faults() == ()
    await run.stop()
