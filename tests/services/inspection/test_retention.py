"""Retention as a worker has it: only while a canvas is attached."""

import asyncio

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.services.inspection import Inspection
from vgd_kernel.services.inspection.snapshots import Snapshot


def flow(*targets):
    nodes = [{"id": id, "type": "junction", "z": "t", "wires": [[]]} for id in "bc"]
    first = {"id": "a", "type": "junction", "z": "t", "wires": [list(targets)]}
    return FlowDocument([{"id": "t", "type": "tab"}, first, *nodes])


def test_data_is_retained_from_attaching_to_detaching_and_across_new_wires():
    async def scenario():
        inspection = Inspection()
        retention = inspection.retention
        run = await start(flow("b"), installed(), RunOptions(prepare=inspection.prepare))

        async def send(payload):
            run.send("a", {"payload": payload})
            await run.idle()

        def received(node):
            inputs = retention.node_data(node).inputs
            return [each.msg["payload"] for port in inputs for each in port.messages]

        await send(1)
        assert retention.node_data("a") is None
        retention.attach()
        await send(2)
        (port,) = retention.node_data("a").outputs
        assert (port.count, port.last.number, port.is_whole, received("b")) == (2, 2, False, [2])
        await run.deploy(flow("c"), "nodes")
        await send(3)
        assert (received("a"), received("c")) == ([2, 3], [3])
        assert retention.node_data("b").inputs == []
        assert run.received_count == sum(node.received for node in run.counters().values()) == 6
        retention.detach()
        await send(4)
        assert retention.node_data("a") is None
        assert all(port.observers == () for node in run._nodes.values() for port in node.ports)
        await run.stop()

    asyncio.run(scenario())


def test_an_object_that_cleans_up_after_itself_is_never_copied():
    closed = []

    class Handle:
        def __del__(self):
            closed.append(True)

    handle = Handle()
    snapshot = Snapshot({"payload": [handle]}, 2**20)
    assert snapshot.is_shared
    del snapshot
    assert not closed
