"""What the run history costs a deployment's worker, in CPU time.

A worker records every message until a budget is spent, and then runs without taps for `PAUSE_S`.
So the cost is highest at the rate that just stays within the budget.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator

from figures import Measure, Row, middle_of

from operations.telemetry import CHAIN, chain, hop_us
from vgd_kernel.engine import Run, RunOptions
from vgd_kernel.features.history.messages import COLLECT_EVERY_S
from vgd_kernel.features.history.questions import BUDGET, MessageTraces
from vgd_kernel.services.inspection import Inspection

MESSAGES = BUDGET // (2 * CHAIN) - 1
"""The most that are recorded between two collections: a step copies its input and its output."""


async def interval_s(run: Run, traces: MessageTraces | None = None) -> float:
    """Return the CPU time for the messages between two collections, and for one collection."""
    began_s = time.process_time()
    for number in range(MESSAGES):
        run.send("n0", {"payload": {"id": number, "tags": ["a"]}})
        await run.idle()
    if traces is not None:
        await traces.take()
    return time.process_time() - began_s


async def history_rows(rounds: int) -> list[Row]:
    """Compare a run that has a history with one that has none, in turns."""
    plain, recorded = await chain(CHAIN, RunOptions()), await chain(CHAIN, RunOptions())
    traces = MessageTraces(recorded, Inspection())
    await interval_s(recorded)
    assert await traces.take(), "the first messages are samples"
    added_s = [await interval_s(recorded, traces) - await interval_s(plain) for _ in range(rounds)]
    await hop_us(recorded, 10 * BUDGET)
    busy = [await hop_us(recorded, 1000) / await hop_us(plain, 1000) for _ in range(20 * rounds)]
    for run in (plain, recorded):
        await run.stop()
    steps_us = [each / MESSAGES / CHAIN * 1e6 for each in added_s]
    shares = [each / COLLECT_EVERY_S * 100 for each in added_s]
    return [
        middle_of("history: added to a recorded step", "µs", steps_us),
        middle_of("history: 200 steps a second, all recorded", "% of a core", shares),
        middle_of("history: a busy flow, between samples", "%", [100 * (x - 1) for x in busy]),
    ]


def rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The message history.

    Runs with and without a history take turns, and their CPU times are compared. A worker records
    every message until its budget is spent, so the cost is highest at the rate that just stays
    within the budget. A negative value is noise.
    """
    yield from asyncio.run(history_rows(1 if quick else 4 * repetitions))


PARTS: dict[str, Measure] = {"operations-history": rows}
