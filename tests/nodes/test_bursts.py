"""In a burst every node sees what the deliveries before its own have done, and nothing else."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings

from tests.nodes.bursts import IN_V8, Flow, plain_flows, shared_flows
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.toolkit.telemetry.events import DebugMessage, Event

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]


async def _played(flow: Flow, payload: Any, one_by_one: bool) -> str:
    """Return what arrives at the ends, in order, and the contexts afterwards."""
    services = {JavaScriptFactory: MiniRacerFactory()}
    arrived: list[Any] = []

    def observe(event: Event) -> None:
        if isinstance(event, DebugMessage):
            arrived.append([event.node, event.value])

    options = RunOptions(services=services, seed=1, one_by_one=one_by_one, observer=observe)
    run = await start(FlowDocument(flow), installed(), options)
    ends = [e["id"] for e in flow if e["type"] == "junction" and not any(e["wires"])]
    try:
        for id in ends:
            run.tap(id, lambda msg, id=id: arrived.append([id, {**msg, "_msgid": ""}]))  # type: ignore[misc]
        run.send("source", {"payload": payload})
        assert await run.idle(60)
        contexts = [run.contexts.read(place) for place in ("t", "global")]
        return json.dumps([arrived, contexts], default=str)
    finally:
        await run.stop()


def played(flow: Flow, payload: Any = None, *, one_by_one: bool = False) -> Any:
    return json.loads(asyncio.run(_played(flow, payload, one_by_one)))


@settings(max_examples=30, derandomize=True, deadline=None, suppress_health_check=list(HealthCheck))
@given(flow=shared_flows())
def test_messages_handled_together_do_what_they_do_one_by_one(flow: Flow) -> None:
    payload = [number * 7919 % 1000 for number in range(100)]
    assert played(flow, payload) == played(flow, payload, one_by_one=True)


@settings(max_examples=40, derandomize=True, deadline=None, suppress_health_check=list(HealthCheck))
@given(flow=plain_flows())
def test_messages_that_nobody_shares_arrive_as_they_do_one_by_one(flow: Flow) -> None:
    payload = [number * 7919 % 1000 for number in range(60)]
    assert played(flow, payload) == played(flow, payload, one_by_one=True)


def flow_of(*entries: dict[str, Any]) -> Flow:
    """Return a tab where a split sends to the first entry, and ``end0`` is a sink."""
    first = entries[0]["id"]
    return [
        {"id": "t", "type": "tab", "label": ""},
        {"id": "source", "z": "t", "type": "split", "wires": [[first]]},
        *({"z": "t", **entry} for entry in entries),
        {"id": "end0", "z": "t", "type": "junction", "wires": [[]]},
        {"id": "end1", "z": "t", "type": "junction", "wires": [[]]},
    ]


def payloads(result: Any) -> list[Any]:
    return [msg["payload"] for _, msg in result[0]]


@pytest.mark.parametrize("count", [8, 9, 12, 1500])
@pytest.mark.parametrize("before", ["", IN_V8])
def test_an_alarm_that_sets_a_flag_is_told_once(count: int, before: str) -> None:
    alarm = flow_of(
        {"id": "s", "type": "switch", "property": "told", "propertyType": "flow",
         "rules": [{"t": "null"}], "wires": [["f"]]},
        {"id": "f", "type": "function", "func": f"{before}flow.set('told', 1); return msg;",
         "wires": [["end0"]]},
    )  # fmt: skip
    assert payloads(played(alarm, list(range(count)))) == [0]


@pytest.mark.asyncio
async def test_an_object_of_a_context_on_its_way_changes_for_all_that_hold_it() -> None:
    flow = flow_of(
        {"id": "f", "type": "function", "func": "msg.box = flow.get('box'); return msg;",
         "wires": [["s"]]},
        {"id": "s", "type": "switch", "property": "box.n", "rules": [{"t": "lt", "v": "2"}],
         "wires": [["g"]]},
        {"id": "g", "type": "function", "func": "msg.box.n += 1; return msg;", "wires": [[]]},
    )  # fmt: skip
    services = {JavaScriptFactory: MiniRacerFactory()}
    plain = [entry for entry in flow if entry["id"] in "tfsg"]
    run = await start(FlowDocument(plain), installed(), RunOptions(services=services))
    arrived: list[Any] = []
    try:
        run.contexts.write("t", "box", {"n": 0})
        run.tap("g", arrived.append)
        for _ in range(9):
            run.send("f", {})
        assert await run.idle(60)
    finally:
        await run.stop()
    assert len(arrived) == 2


@pytest.mark.parametrize("count", [8, 9, 300])
def test_a_reading_is_compared_with_the_one_before_it(count: int) -> None:
    last = "const l = flow.get('last'); msg.payload = l === undefined ? 0 : msg.payload - l;"
    flow = flow_of(
        {"id": "f", "type": "function", "func": f"{IN_V8}{last} return msg;", "wires": [["end0"]]},
        {"id": "c", "type": "change", "wires": [[]],
         "rules": [{"t": "set", "p": "last", "pt": "flow", "to": "payload", "tot": "msg"}]},
    )  # fmt: skip
    flow[1]["wires"] = [["f", "c"]]
    assert payloads(played(flow, list(range(0, 5 * count, 5)))) == [0] + [5] * (count - 1)


@pytest.mark.asyncio
async def test_a_switch_takes_turns_as_soon_as_somebody_could_tell() -> None:
    """1. nobody else sees more than messages; 2. a deployment adds somebody, the switch goes on."""
    rules = [{"t": "gte", "v": "0", "vt": "num"}]
    switch = {"id": "s", "type": "switch", "property": "payload", "rules": rules}
    count = "const n = flow.get('n') || 0; flow.set('n', n + 1); msg.payload = n; return msg;"
    alone = flow_of(
        {**switch, "wires": [["f"]]}, {"id": "f", "type": "function", "func": count, "wires": [[]]}
    )
    alone = [entry for entry in alone if not entry["id"].startswith("end")]
    reads = "msg.payload = flow.get('n') || 0; return msg;"
    more = [
        *(entry | ({"wires": [["s", "j"]]} if entry["id"] == "source" else {}) for entry in alone),
        {"id": "j", "z": "t", "type": "junction", "wires": [["k"]]},
        {"id": "k", "z": "t", "type": "junction", "wires": [["g"]]},
        {"id": "g", "z": "t", "type": "function", "func": reads, "wires": [["end0"]]},
        {"id": "end0", "z": "t", "type": "junction", "wires": [[]]},
    ]

    async def seen(first: Flow, deployed: Flow | None) -> list[Any]:
        services = {JavaScriptFactory: MiniRacerFactory()}
        run = await start(FlowDocument(first), installed(), RunOptions(services=services))
        arrived: list[Any] = []
        try:
            if deployed is not None:
                run.send("s", {"payload": 1})
                assert await run.idle(60)
                assert "s" not in (await run.deploy(FlowDocument(deployed), "nodes")).stopped
                run.contexts.delete("t", "n")
            run.tap("end0", lambda msg: arrived.append(msg["payload"]))
            run.send("source", {"payload": list(range(9))})
            assert await run.idle(60)
            return arrived
        finally:
            await run.stop()

    assert await seen(alone, more) == await seen(more, None)
