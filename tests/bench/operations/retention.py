"""What it costs to retain the last data of every node, in CPU time."""

from __future__ import annotations

import asyncio
import gc
import time
from collections.abc import Iterator
from typing import Any

from figures import Measure, Row

from operations.telemetry import CHAIN, chain
from vgd_kernel.engine import Run, RunOptions
from vgd_kernel.services.inspection.retention import Retention

SHAPES = {"single messages": 1, "bursts of 1,000": 1000, "bursts of 20,000": 20_000}


async def round_s(run: Run, burst: int) -> float:
    """Return the CPU time for some milliseconds of messages with a small record each."""
    groups: list[list[dict[str, Any]]] = [
        [{"_msgid": str(n), "payload": {"id": n, "tags": ["a"]}} for n in range(burst)]
        for _ in range(100 if burst == 1 else 1)
    ]
    began_s = time.thread_time()
    for msgs in groups:
        run.send_all("n0", msgs)
        await run.idle()
    return time.thread_time() - began_s


async def observed(*, is_attached: bool) -> Run:
    """Start a chain as a notebook does."""
    retention = Retention()
    retention.policy = "first"
    if is_attached:
        retention.attach()
    return await chain(CHAIN, RunOptions(prepare=retention.prepare))


async def shape_rows(shape: str, seconds: float) -> list[Row]:
    """Return the one-time cost at the start of a run, and the cost from then on."""
    runs = [
        await chain(CHAIN, RunOptions()),
        await observed(is_attached=True),
        await observed(is_attached=False),
    ]

    async def totals_s(seconds: float) -> list[float]:
        totals, turn = [0.0] * len(runs), 0
        while totals[0] < seconds or turn % len(runs):
            turn += 1
            for step in range(len(runs)):
                index = (turn + step) % len(runs)
                totals[index] += await round_s(runs[index], SHAPES[shape])
        return totals

    gc.disable()  # a collection would be charged to whichever run it meets
    try:
        first = await totals_s(1.0)
        plain_s, attached_s, detached_s = await totals_s(seconds)
    finally:
        gc.enable()
    for run in runs:
        await run.stop()
    once_ms, later = (first[2] - first[0]) * 1000, (detached_s / plain_s - 1) * 100
    return [
        Row(f"retention, {shape}: canvas attached", "%", (attached_s / plain_s - 1) * 100),
        Row(f"retention, {shape}: no canvas, later", "%", later),
        Row(f"retention, {shape}: no canvas, once per run", "ms", once_ms),
    ]


def rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Keeping each node's last data.

    Runs with and without retention take turns, and their total CPU times are compared, because a
    median would hide work that happens rarely. A negative value is noise. Retention's budget also
    grows during the other runs' turns, which overstates the cost with a canvas.

    Even without a canvas, a run in a notebook copies its first messages so that you can inspect
    them, unless you pass `keep_data=False`. The other rows exclude that one-time cost.
    """
    for shape in SHAPES:
        yield from asyncio.run(shape_rows(shape, 0.5 if quick else 2.0 * repetitions))


PARTS: dict[str, Measure] = {"operations-retention": rows}
