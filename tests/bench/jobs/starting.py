"""A server with many jobs: when a flow that is due sends its first message, and the idle cost."""

from __future__ import annotations

import asyncio
import json
import statistics
import tempfile
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from figures import Row
from servers import run_platform
from waiting import until_value

from vgd_kernel.app import Platform
from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.store.jobs import JobTable

FLOW = [
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "props": [{"p": "payload"}], "payload": "",
     "payloadType": "date", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "name": "began", "complete": "payload", "wires": []},
]  # fmt: skip
"""Tells when its first message was sent."""

APART_S = 4.0
"""From due time to due time: a run is over by then."""

IN_THE_TABLE = 10_000


@asynccontextmanager
async def busy_table() -> AsyncIterator[Platform]:
    """Start a server whose table is full of jobs that are due some day."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        folder = Path(name)
        (folder / "when.flow.json").write_text(json.dumps(FLOW), encoding="utf-8")
        async with run_platform(folder) as platform:
            far = time.time() + 24 * 3600
            trigger = {"kind": "cron", "cron": "0 6 * * *"}
            for number in range(IN_THE_TABLE):
                fields = {"id": f"{number:016x}", "target": "when.flow.json", "created": 0}
                job = Job.model_validate({**fields, "trigger": trigger})
                platform.store[JobTable].put(job, due=far + number)
            yield platform


def starting_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Starting a scheduled flow.

    A server has 10,000 jobs, of which one is due every four seconds. The figure is the 99th
    percentile of the delay until a flow's first message.
    """
    late = asyncio.run(_start(2 if quick else 15 * repetitions))
    p99 = statistics.quantiles(late, n=100)[98] if len(late) > 2 else max(late)
    what = f"start of a scheduled flow after its due time, {IN_THE_TABLE:,} jobs in the table"
    yield Row(f"{what}, p99", "s", round(p99, 2), len(late))


async def _start(count: int) -> list[float]:
    async with busy_table() as platform:
        first = time.time() + 12  # the process of a run is started ten seconds before
        jobs = [
            await platform.schedule.create(
                {
                    "target": "when.flow.json",
                    "trigger": {
                        "kind": "once",
                        "at": datetime.fromtimestamp(first + APART_S * number, UTC),
                    },
                }
            )
            for number in range(count)
        ]
        late = []
        for job in jobs:
            runs = await until_value(
                partial(platform.schedule.runs, job.id), lambda it: it and it[0].finished
            )
            assert runs[0].state == "succeeded", runs[0].error
            late.append(runs[0].results["began"] / 1000 - runs[0].scheduled)
        return late


def idle_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Jobs that are not due.

    A server has 10,000 jobs, and its CPU time is measured while none is due, for 12 seconds per
    repetition.
    """
    share = asyncio.run(_rest(2.0 if quick else 12.0 * repetitions))
    yield Row(f"a server while none of its {IN_THE_TABLE:,} jobs is due", "% of a core", share)


async def _rest(seconds: float) -> float:
    async with busy_table():
        await asyncio.sleep(2)  # what the start left to do
        used, began = time.process_time(), time.monotonic()
        await asyncio.sleep(seconds)
        return 100 * (time.process_time() - used) / (time.monotonic() - began)
