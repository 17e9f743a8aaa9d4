"""Rollouts: what shifting loses, what a killed canary loses, and how well the judge judges."""

from __future__ import annotations

import asyncio
import os
import random
import signal
import tempfile
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

from cluster.platform import own_cluster
from figures import Measure, Row, fault_count
from waiting import until

from operations.judging import BASE_RATE, FAULTS, SHAPES, is_stopped, simulate
from operations.numbered import Account, account, numbered_flow
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan, Strategy
from vgd_kernel.features.deployments.service import Deployments

LABELS = {"canary": "canary", "judged": "in place"}
RATE = 5000
"""Messages a second."""


WARM_S = 5.0
"""The old revision runs so long before the rollout."""


class _Plant:
    """The numbered flow on a server with two worker processes."""

    def __init__(self, service: Deployments, folder: Path) -> None:
        self.service = service
        self._folder = folder

    async def deploy(self, version: str, failing: float, **plan: Any) -> None:
        flow = numbered_flow(self._folder, version, rate=RATE, failing=failing)
        await self.service.put("plant", flow, rollout=RolloutPlan(**plan))

    async def until_over(self) -> str:
        """Wait until the revision that stays runs alone; return the verdict."""

        def is_over() -> bool:
            plant = self.service.describe("plant")
            return plant["rollout"] is None and plant["running"] == plant["revision"]

        await until(is_over)
        return str(self.service.rollouts.history("plant")["revisions"][1]["verdict"])

    async def account(self) -> Account:
        await until(lambda: account(self._folder) is not None)
        with suppress(AssertionError):  # what has not come by then is lost
            await until(lambda: (now := account(self._folder)) is not None and not now.lost)
        result = account(self._folder)
        assert result is not None, "the source has stopped"
        return result


@asynccontextmanager
async def _running(failing: float = 0.0) -> AsyncIterator[_Plant]:
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        async with own_cluster(2) as service:
            plant = _Plant(service, Path(name))
            await plant.deploy("old", failing)
            await until(lambda: service.describe("plant")["state"] == "running")
            await asyncio.sleep(WARM_S)
            yield plant


async def _shift() -> list[Row]:
    async with _running() as plant:
        await plant.deploy("new", 0.0, strategy="canary", duration_s=9, key="topic")
        assert await plant.until_over() == "passed"
        result = await plant.account()
    name = f"shift 0, 10, 25, 50, 100, 0 % at {RATE:,} messages/s"
    return [
        fault_count(f"{name}: {what}", "messages", count, result.sent)
        for what, count in (
            ("lost", result.lost), ("doubled", result.doubled), ("out of order", result.late)
        )
    ]  # fmt: skip


async def _kill() -> list[Row]:
    async with _running() as plant:
        service = plant.service
        await plant.deploy("new", 0.0, strategy="canary", shares=(50,), key="topic")
        await until(lambda: service.describe("plant")["rollout"]["progress"] > 0.01)
        stable, canary = (part["worker"] for part in service.describe("plant")["partitions"])
        assert stable != canary, "the canary has a worker of its own"
        (pid,) = (w["pid"] for w in service.workers()["workers"] if w["name"] == canary)
        os.kill(pid, signal.SIGKILL)
        assert await plant.until_over() == "rolled back"
        result = await plant.account()
    name = "the canary killed at 50 %"
    return [
        fault_count(f"{name}: lost", "messages", result.lost, result.sent),
        fault_count(f"{name}: out of order", "messages", result.late, result.sent),
        Row(f"{name}: redelivered", "messages", result.doubled, result.sent),
    ]


async def _back(strategy: Strategy) -> list[Row]:
    async with _running(BASE_RATE) as plant:
        began_s = time.monotonic()
        await plant.deploy("bad", 10 * BASE_RATE, strategy=strategy)
        assert await plant.until_over() == "rolled back"
        name = f"errors x10, {LABELS[strategy]}: from the deploy until the old revision runs alone"
        return [Row(name, "s", time.monotonic() - began_s)]


def shifting(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Rollouts under load.

    Numbered messages pass through local workers while a rollout shifts traffic, its canary is
    killed, or its new revision fails ten times as often. A message that is lost or reordered during
    the first two fails the run.
    """
    for scenario in (_shift, _kill, lambda: _back("canary"), lambda: _back("judged")):
        yield from asyncio.run(scenario())


def judging(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Wrong decisions of rollouts.

    Simulated rollouts run with fixed seeds. The figure is the share that is stopped although the
    revisions do not differ, or is not stopped although the new one has a fault.
    """
    count = 20 if quick else 1000
    strategies: tuple[Strategy, ...] = ("canary", "judged")
    for strategy in strategies:
        for rate in (1, 100, RATE):
            rng = random.Random(rate)
            courses = (simulate(rng, strategy, 1, rate=rate, step_s=2) for _ in range(count))
            share = 100 * sum(map(is_stopped, courses)) / count
            name = f"no difference, {LABELS[strategy]}, {rate:,} messages/s: rolled back or held"
            yield Row(name, "%", share, count)
        # in place, the latency of a flow with long waits has no baseline
        shapes = (SHAPES if strategy == "canary" else SHAPES[:2]) * max(1, count // 100)
        for fault in FAULTS:
            rng = random.Random(fault)
            courses = (simulate(rng, strategy, 1, step_s=2, fault=fault, shape=s) for s in shapes)
            share = 100 * sum(not is_stopped(course) for course in courses) / len(shapes)
            name = f"{fault}, {LABELS[strategy]}, 100 messages/s: neither rolled back nor held"
            yield Row(name, "%", share, len(shapes))


PARTS: dict[str, Measure] = {"operations-shifting": shifting, "operations-judging": judging}
