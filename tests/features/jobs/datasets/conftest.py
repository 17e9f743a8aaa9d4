"""A warehouse in memory, whose jobs are functions that a real scheduler runs."""

import asyncio
import json

import pytest_asyncio

from vgd_kernel.features.jobs.running import Outcome
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.toolkit.runtime.dataset_recording import stamps
from vgd_kernel.toolkit.runtime.datasets import DATASETS, Dataset, DatasetAccess, append_accesses

NEW_YEAR = 1_767_225_600.0
"""2026-01-01 00:00 UTC."""


def table(name):
    return Dataset("table", "postgres://db:5432", name)


class Work:
    """What a job's function uses to record its accesses."""

    def __init__(self, warehouse, folder, parameters):
        self.warehouse, self.folder, self.parameters = warehouse, folder, parameters

    def record(self, action, name, **details):
        dataset = name if isinstance(name, Dataset) else table(name)
        access = DatasetAccess(dataset, action, "step", self.warehouse.tick(), **details)
        append_accesses(self.folder / DATASETS, [access])

    def read(self, name, **details):
        self.record("read", name, **details)

    def write(self, name, mode="replace", rows=1, **details):
        self.record("write", name, mode=mode, rows=rows, is_changed=rows > 0, **details)

    def read_files(self, pattern):
        root = self.warehouse.root
        paths = sorted(root.glob(pattern))
        self.read(Dataset("file", "file", f"{root}/{pattern}"), files=stamps(paths))

    def write_file(self, name, text="x", **options):
        path = self.warehouse.root / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        self.write(Dataset("file", "file", str(path)), files=stamps([path]), **options)


class Warehouse:
    """The scheduler's runner and clock, with short ways to add jobs and to look at datasets."""

    def __init__(self, store, root):
        self.store, self.root = store, root
        self.now = NEW_YEAR
        self.functions, self.ids, self.failing, self.gates = {}, {}, set(), {}
        self.ran = []

    def tick(self):
        self.now += 0.01
        return self.now

    async def start(self):
        self.schedule = Schedule(
            self.store,
            self,
            self.root,
            ScheduleSettings(jobs_at_once=2),
            clock=self.tick,
            send=None,
        )
        await self.schedule.start()

    async def restart(self):
        await self.schedule.close()
        await self.start()

    def expect(self, targets):
        pass

    async def close(self):
        pass

    async def run(self, target, parameters, *, folder, variables, **_):
        name = target.stem
        self.ran.append((name, variables["VGD_DUE_TIME"][:10]))
        folder.mkdir(parents=True, exist_ok=True)
        if name in self.failing:
            raise TargetError("The source is not there.")
        self.functions[name](Work(self, folder, parameters))
        if name in self.gates:
            reached, opened = self.gates[name]
            reached.set()
            await opened.wait()
        return Outcome(None, {"number": len(self.ran)}, [])

    def hold(self, name):
        """Keep a job's runs from ending; return the events for "it has written" and "go on"."""
        self.gates[name] = asyncio.Event(), asyncio.Event()
        return self.gates[name]

    async def add(self, name, function=None, *, reads="", writes="", mode="replace", **fields):
        def copy(work):
            for each in reads.split():
                work.read(each)
            for each in writes.split():
                work.write(each, mode)

        if after := [self.ids[each] for each in fields.pop("after", "").split()]:
            one, several = {"kind": "job", "job": after[0]}, {"kind": "jobs", "jobs": after}
            trigger = {**several, "timezone": "UTC"} if after[1:] else one
            fields["trigger"] = trigger | fields.get("trigger", {})
        source = "day: str = ''\nregion: str = ''\nupstream = {}\n"
        cell = {"cell_type": "code", "metadata": {"tags": ["parameters"]}, "source": source}
        notebook = {"cells": [cell], "metadata": {"kernelspec": {"name": "python3"}}}
        target = fields.pop("target", f"{name}.ipynb")
        (self.root / target).write_text(json.dumps(notebook))
        self.functions[name] = function or copy
        self.ids[name] = (await self.schedule.create({"target": target, **fields})).id

    async def go(self, names, due="", **parameters):
        """Run jobs one after another, with whatever they trigger."""
        for name in names.split():
            await self.schedule.run_now(self.ids[name], parameters, due_time=due)
            await self.idle()

    def edit(self, name, **cell):
        """Add a code cell to a job's notebook, or without a ``source`` change its last one."""
        file = self.root / f"{name}.ipynb"
        notebook = json.loads(file.read_text())
        notebook["cells"] += [{"cell_type": "code", "metadata": {}}] if "source" in cell else []
        notebook["cells"][-1] |= cell
        file.write_text(json.dumps(notebook))

    async def cancel_backfill(self, name, first, last):
        """Cancel a backfill while its first run has done nothing yet, and the others are queued."""
        job, function = await self.schedule.get(self.ids[name]), self.functions[name]
        self.functions[name] = lambda work: None
        has_begun, _ = self.hold(name)
        started = await self.schedule.backfills.start(job, first, last, rerun=True)
        await has_begun.wait()
        await self.schedule.backfills.cancel(job, started["backfill"]["id"], "Canceled.")
        self.functions[name] = function
        del self.gates[name]

    async def idle(self):
        while unfinished := self.store[RunTable].unfinished():
            await self.schedule.wait(unfinished[0][0].id, timeout_s=30)
            await asyncio.sleep(0)

    async def refresh(self, *names, confirm=""):
        """Run a refresh to its end, and return it; `ran` then has only its runs."""
        self.ran.clear()
        ids = [self.ids[name] for name in confirm.split()]
        started = await self.schedule.refreshes.start(names, confirm=ids)
        ended = await self.schedule.refreshes.get(started.id, wait_s=30)
        await self.idle()
        return ended

    def datasets(self, only=None):
        view = self.schedule.datasets.view(only and [self.ids[name] for name in only.split()])
        return {each["label"]: each for each in view.map()["datasets"]}

    def outdated(self):
        """Return the kinds of reasons of each dataset that has some."""
        kinds = {k: [r["kind"] for r in v["reasons"]] for k, v in self.datasets().items()}
        return {label: " ".join(each) for label, each in kinds.items() if each}


@pytest_asyncio.fixture
async def warehouse(store, root):
    opened = Warehouse(store, root.resolve())
    await opened.start()
    yield opened
    await opened.schedule.close()


@pytest_asyncio.fixture
async def shop(warehouse):
    """Two loads, a mart of both, and a summary of the mart; all have run, and none follows."""
    await warehouse.add("orders", writes="orders")
    await warehouse.add("payments", writes="payments")
    await warehouse.add("mart", reads="orders payments", writes="mart")
    await warehouse.add("summary", reads="mart", writes="summary")
    await warehouse.go("orders payments mart summary", "2026-01-01")
    return warehouse
