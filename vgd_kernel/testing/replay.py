"""Replays a recording's inputs against a flow in virtual time, and compares two recordings."""

import time
from dataclasses import replace as with_changes

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.debugging.recording import Recording
from vgd_kernel.model import FlowDocument, Registry, installed
from vgd_kernel.model.document.cases import ALWAYS_IGNORED, Expected, compare
from vgd_kernel.model.message import clone
from vgd_kernel.testing.clock import VirtualClock
from vgd_kernel.testing.engines import engines
from vgd_kernel.testing.stepping import advance, settle
from vgd_kernel.toolkit.values.serialize import to_jsonable

EXTRA_WAIT_S = 30.0
"""How much longer than the recorded run a replay waits for threads and I/O, in total."""


async def replay(
    recording: Recording,
    document: FlowDocument,
    registry: Registry | None = None,
    options: RunOptions | None = None,
) -> Recording:
    """Run a flow with the inputs of a recording at their times, and return a new recording.

    The recorded sources (inject, mqtt in) are not started. Their messages are delivered to the
    original receivers instead. Time is virtual, so delays complete instantly.

    Args:
        recording: The recording whose inputs are replayed.
        document: The recorded flow, or a modified one.
        registry: The node types. Defaults to the installed ones.
        options: The run options. The clock is replaced.

    Raises:
        UnknownNodeError: A node that received an input no longer exists.
    """
    inputs = recording.inputs()
    sources = {each.source for each in inputs if each.source}
    entries = [
        {**entry, "d": True} if entry["id"] in sources else dict(entry) for entry in document
    ]
    clock = VirtualClock(recording.started_s)
    options = options or RunOptions()
    virtual = with_changes(options, clock=clock, services={**engines(), **options.services})
    run = await start(FlowDocument(entries), registry or installed(), virtual)
    try:
        # A handler may never end, or wait for a later input, so real work gets a limited time.
        recorded_s = recording[-1].time_s if len(recording) else 0.0
        deadline_s = time.monotonic() + EXTRA_WAIT_S + recorded_s
        recorder = run.record(limit=max(1, 10 * len(recording)))
        for delivery in inputs:
            await advance(run, clock, delivery.time_s - clock.now(), deadline_s)
            run.send(delivery.node, clone(delivery.msg))
        await settle(run, clock, deadline_s)
        while not await run.idle(0) and clock.next_s is not None:
            await advance(run, clock, clock.next_s - clock.now(), deadline_s)
        return recorder.stop()
    finally:
        await run.stop()


def differences(before: Recording, now: Recording) -> dict[str, tuple[str, ...]]:
    """Return the differences in what each node received, ignoring timing.

    Inputs to source nodes (button presses) are ignored, because a replay bypasses those nodes.
    """
    by_node = {}
    sources = {each.source for each in (*before, *now) if each.origin == "source"}
    for node in dict.fromkeys(each.node for each in (*before, *now) if each.node not in sources):
        expected = tuple(to_jsonable(msg) for msg in before.of(node))
        lines = compare(
            Expected(node=node, messages=expected, mode="exact"), now.of(node), ALWAYS_IGNORED
        )
        if lines:
            by_node[node] = lines
    return by_node
