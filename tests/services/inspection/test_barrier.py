"""Trying one node of a run: what it sends is seen, and goes no further."""

import pytest

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.services.inspection.node_trial import try_node

pytestmark = pytest.mark.asyncio


async def test_what_a_tried_node_sends_is_held_back_and_not_counted():
    entries = [{"id": id, "type": "junction", "z": "t", "wires": wires}
               for id, wires in (("a", [["b"]]), ("b", []))]  # fmt: skip
    run = await start(
        FlowDocument([{"id": "t", "type": "tab"}, *entries]), installed(), RunOptions()
    )
    got = []
    run.tap("b", got.append)
    await try_node(run, "a", lambda: run.send("a", {"payload": 1}))
    assert (got, run.counters()["a"].sent, run.counters()["b"].received) == ([], (1,), 0)
    run.send("a", {"payload": 2})
    assert await run.idle(60)
    assert [msg["payload"] for msg in got] == [2]
    assert run.counters()["b"].received == 1
    await run.stop()
