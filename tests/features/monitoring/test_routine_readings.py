"""A routine check asks only the deployments whose metrics have changed, and misses no count."""

import random
from types import SimpleNamespace

import pytest
import pytest_asyncio
from waiting import until

from vgd_kernel.features.deployments.rollouts import readings
from vgd_kernel.features.deployments.rollouts.goals import Goal
from vgd_kernel.features.healing.monitor import ask_replica

pytestmark = pytest.mark.asyncio

FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "a", "type": "json", "z": "t", "wires": [[]]},
]


class CountedReadings(readings.Readings):
    polls = 0

    async def ask(self, *args, **options):
        self.polls += 1
        return await super().ask(*args, **options)


class Plant:
    def __init__(self, platform):
        self.deployments, self.report = platform.deployments, platform.collector.samples
        self.revision = 0

    async def deploy(self):
        self.revision += 1
        await self.deployments.put("plant", [FLOW[0], FLOW[1] | {"name": f"v{self.revision}"}])

        def is_running():
            plant = self.deployments.describe("plant")
            return (plant["state"], plant["running"]) == ("running", self.revision)

        await until(is_running)
        await self.settle()

    async def send(self, payload="1"):
        await self.deployments.send("plant", "a", {"payload": payload})
        await self.settle()

    async def settle(self):
        while not (await ask_replica(self.deployments, "plant", "run.fitness"))["is_idle"]:
            pass

    async def read(self, reader, *, limit=None, is_routine=True):
        spec = self.deployments._catalog.get("plant")
        return await reader.read(spec, [Goal(limit=limit)], is_routine=is_routine)


@pytest_asyncio.fixture
async def plant(platform):
    plant = Plant(platform)
    await plant.deploy()
    return plant


async def test_the_slices_equal_those_of_polling_every_time(plant, monkeypatch):
    rng, now_s = random.Random(0), 0
    monkeypatch.setattr(readings, "time", SimpleNamespace(monotonic=lambda: now_s))
    fast, slow = (CountedReadings(plant.deployments.controller) for _ in range(2))
    for step in range(100):
        now_s += 20
        if step in (45, 90):
            await plant.deploy()
        if rng.random() < 0.2:
            await plant.send(rng.choice(["1", "no JSON"]))
        if rng.random() < 0.9:
            await plant.report()
        await plant.read(fast, is_routine=rng.random() < 0.95)
        await plant.read(slow, is_routine=False)
        assert fast.past(plant.revision) == slow.past(plant.revision)
    assert slow.polls == 100
    assert fast.polls < 60


@pytest.mark.parametrize(
    ("options", "messages"),
    [({"limit": 5}, [1, 0]), ({"is_routine": False}, [1, 0]), ({}, [0, 1])],
)
async def test_only_a_baseline_waits_for_the_next_report(plant, options, messages):
    reader = readings.Readings(plant.deployments.controller)
    for _ in range(3):
        await plant.read(reader, **options)
        await plant.report()
    await plant.send()
    for expected in messages:
        assert (await plant.read(reader, **options)).stable.get("messages", 0) == expected
        await plant.report()
