"""Twenty times ``kill -9``: how long a flow is down each time."""

from __future__ import annotations

import asyncio
import os
import signal
import time
from collections.abc import Iterator

from cluster.platform import own_cluster
from cluster.recovering import TICKS
from figures import Measure, Row, middle_of
from waiting import until

from vgd_kernel.features.deployments.control.placement_state import LOSSES_ALLOWED
from vgd_kernel.features.deployments.service import Deployments

KILLS = 20


def recovery_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Repeated crashes of a worker.

    A flow's worker is killed 20 times, with and without a second worker. The figure is the flow's
    downtime.
    """
    for workers, what in ((2, "two workers"), (1, "its only worker")):
        outages_s = asyncio.run(_outages_s(workers, 2 if quick else KILLS))
        name = f"{len(outages_s)} kills, {what}"
        yield middle_of(f"{name}: median recovery", "s", outages_s)
        yield Row(f"{name}: longest", "s", max(outages_s), len(outages_s))


async def _outages_s(workers: int, kills: int) -> list[float]:
    outages_s = []
    async with own_cluster(workers) as service:
        await service.put("flow", TICKS)
        for number in range(1, kills + 1):
            await until(lambda: len(service.workers()["workers"]) == workers)
            outages_s.append(await _outage_s(service))
            if number % (LOSSES_ALLOWED - 1) == 0:  # or the flow is taken for the cause
                await service.set_desired("flow", running=False)
                await service.set_desired("flow", running=True)
    return outages_s


async def _outage_s(service: Deployments) -> float:
    """Return the time from the signal to the first message of the flow in another process."""

    def first_tick_after(moment: float) -> float:
        times = (record.body["time"] for record in service.journal("flow").read("debug"))
        return next((tick for tick in times if tick > moment), 0.0)

    working = time.time() + 0.5
    await until(lambda: first_tick_after(working) > 0)
    host = service.describe("flow")["worker"]
    os.kill(
        next(w["pid"] for w in service.workers()["workers"] if w["name"] == host), signal.SIGKILL
    )
    killed = time.time()
    await until(lambda: first_tick_after(killed + 0.005) > 0)
    return first_tick_after(killed + 0.005) - killed


PARTS: dict[str, Measure] = {"operations-recovery": recovery_rows}
