"""How long a flow is away when its worker dies or freezes."""

from __future__ import annotations

import asyncio
import os
import signal
import time
from collections.abc import Iterator
from typing import Any

from figures import Row, middle_of
from waiting import until

from cluster.platform import own_cluster

WORKERS = 2

TICKS: list[dict[str, Any]] = [
    {"id": "tab", "type": "tab"},
    {
        "id": "tick", "type": "inject", "z": "tab", "repeat": "0.01", "once": True, "onceDelay": 0,
        "props": [{"p": "payload"}], "payloadType": "date", "wires": [["out"]],
    },
    {"id": "out", "type": "debug", "z": "tab", "active": True, "wires": []},
]  # fmt: skip


def recovering_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Recovering from a lost worker.

    One of two local workers is killed or frozen. The figure is the time from the signal to the
    flow's first message on the other worker.
    """
    for what, number in (("kill -9", signal.SIGKILL), ("SIGSTOP", signal.SIGSTOP)):
        taken = [asyncio.run(_outage_s(number)) for _ in range(repetitions)]
        yield middle_of(f"recovery after {what} of a worker", "s", taken)


async def _outage_s(number: signal.Signals) -> float:
    """Deploy a flow that ticks, send its worker a signal, and return for how long it is away."""
    async with own_cluster(WORKERS) as service:
        await service.put("flow", TICKS)

        def ticks_after(moment: float) -> list[float]:
            records = service.journal("flow").read("debug")
            return [record.body["time"] for record in records if record.body["time"] > moment]

        await until(lambda: len(ticks_after(0)) > 10)
        host = service.describe("flow")["worker"]
        pid = next(w["pid"] for w in service.workers()["workers"] if w["name"] == host)
        os.kill(pid, number)
        away = time.time()
        await until(lambda: bool(ticks_after(away)))
        return ticks_after(away)[0] - away
