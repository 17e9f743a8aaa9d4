"""Which errors make a node count as failing on every message."""

import pytest
from device_flows import TAB, node

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.features.deployments.worker.failing_nodes import FailingNodes
from vgd_kernel.model import FlowDocument, installed


@pytest.mark.asyncio
@pytest.mark.parametrize("result", ["msg", "None"])
@pytest.mark.parametrize(
    ("beats", "is_caught", "is_failing"),
    [
        ("x x x x", False, False),
        ("x x x x x", False, True),
        ("xxxxxxxx", True, False),
        ("......... xxxxx", False, True),
        ("x.x.x.x.x.x.x.x", False, False),
        ("xxxxx . . . . .", False, False),
    ],
)
async def test_only_lasting_uncaught_errors_are_a_fault(beats, is_caught, is_failing, result):
    code = f"assert msg['payload'] == '.'\nreturn {result}"
    entries = [TAB, node("n", "python", "out", code=code), node("out", "debug")]
    entries += [node("catch", "catch", "out")] * is_caught
    run = await start(FlowDocument(entries), installed(), RunOptions())
    try:
        failing = FailingNodes(run)
        for payloads in beats.split():
            for payload in payloads:
                run.inject("n", {"payload": payload})
            await run.idle()
            faults = [fault.node for fault in failing.faults()]
        assert faults == ["n"] * is_failing
        failing.reset()
        assert not list(failing.faults())
    finally:
        await run.stop()
