"""A schedule whose runs, clock and flows the test holds in its hands."""

import asyncio
import json

import pytest
import pytest_asyncio

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import Outcome
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.services.store import Store

MINUTE = 60.0


class FakeRunner:
    """Runs nothing; ends each run when and how the test says."""

    def __init__(self):
        self.asked = []
        self.resumed = []
        self.due_times = []
        self.ends = asyncio.Event()
        self.error = None
        self.results = {"sum": 3}
        self.began = asyncio.Event()

    def expect(self, targets):
        self.expected = list(targets)

    async def close(self):
        pass

    async def run(self, target, parameters, *, run, folder, progress, placement, resume, variables):
        self.due_times.append(variables["VGD_DUE_TIME"])
        self.asked.append((target.name, dict(parameters)))
        self.resumed.append(resume)
        folder.mkdir(parents=True, exist_ok=True)
        copy = folder / target.name
        copy.touch()
        progress(Progress(done=1, of=2, text="half"))
        self.began.set()
        await self.ends.wait()
        if self.error is not None:
            raise self.error
        return Outcome(copy, self.results, [folder / "plot.png"])


class Clock:
    """Wall-clock time that stands still."""

    now = 1000 * MINUTE

    def __call__(self):
        return self.now


@pytest.fixture
def root(tmp_path):
    folder = tmp_path / "root"
    folder.mkdir()
    source = "n: int = 1\nof = []\n"
    cell = {"cell_type": "code", "metadata": {"tags": ["parameters"]}, "source": source}
    (folder / "report.ipynb").write_text(
        json.dumps({"cells": [cell], "metadata": {"kernelspec": {"name": "python3"}}})
    )
    return folder


@pytest.fixture
def store(tmp_path):
    opened = Store(tmp_path / "state")
    yield opened
    opened.close()


@pytest.fixture
def clock():
    return Clock()


@pytest_asyncio.fixture
async def runner():
    return FakeRunner()


@pytest_asyncio.fixture
async def sent():
    """Messages that flows got."""
    return asyncio.Queue()


@pytest_asyncio.fixture
async def begin(store, runner, root, clock, sent):
    """Start a schedule over the same store, as a restarted server does."""

    async def send(*message):
        sent.put_nowait(message)

    async def start(*, settings=None, **options):
        chosen = settings or ScheduleSettings(jobs_at_once=1)
        started.append(Schedule(store, runner, root, chosen, clock=clock, send=send, **options))
        await started[-1].start()
        return started[-1]

    started = []
    yield start
    for schedule in started:
        await schedule.close()


@pytest_asyncio.fixture
async def schedule(begin):
    return await begin()


@pytest.fixture
def finished():
    """Return the runs of a job that have ended, as soon as there are so many."""

    async def wait(schedule, job, count=1):
        async with asyncio.timeout(60):
            while True:
                runs = await schedule.runs(job.id)
                ended = [run for run in runs if run.finished is not None]
                if len(ended) >= count:
                    return ended
                for run in runs:
                    await schedule.wait(run.id, timeout_s=30)
                await asyncio.sleep(0)

    return wait
