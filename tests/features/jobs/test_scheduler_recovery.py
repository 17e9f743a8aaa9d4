"""A full disk, two schedulers, a changed clock, and targets that went bad."""

import asyncio
import json

import pytest
from waiting import until

from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.store import Store

pytestmark = pytest.mark.asyncio

MINUTE, HOUR = 60.0, 3600.0
MINUTELY = {"target": "report.ipynb", "trigger": {"kind": "cron", "cron": "* * * * *"}}


@pytest.fixture
def disk(store, monkeypatch):
    """Fill and free the disk of the store: SQLite may have no further page."""
    monkeypatch.setattr("vgd_kernel.features.jobs.execution.WRITE_AGAIN_S", 0.01)
    monkeypatch.setattr("vgd_kernel.features.jobs.due_times.RETRY_S", 0.01)

    def fill(*, full):
        pages = store.database.read("PRAGMA page_count")[0][0] if full else 1_000_000
        store.database.read(f"PRAGMA max_page_count={pages}")

    return fill


async def seen(caplog, text):
    await until(lambda: text in caplog.text)


async def test_while_the_disk_is_full_what_is_due_waits_and_runs_once_then(
    schedule, runner, clock, disk, finished, caplog
):
    big = {"of": ["x" * 20_000]}  # so that a run needs a further page
    job = await schedule.create({**MINUTELY, "parameters": big})
    runner.ends.set()
    disk(full=True)
    with pytest.raises(PlatformError, match=r"free up some disk space\. Nothing was changed"):
        await schedule.run_now(job.id)
    clock.now += MINUTE
    schedule._execution.changed.set()
    await seen(caplog, "Due runs will start as soon as possible")
    assert await schedule.runs(job.id) == []
    disk(full=False)
    (ended,) = await finished(schedule, job)
    assert (ended.state, ended.scheduled) == ("succeeded", clock.now)


async def test_the_end_of_a_run_is_kept_as_soon_as_there_is_room(
    schedule, runner, disk, finished, caplog
):
    job = await schedule.create(MINUTELY)
    run = await schedule.run_now(job.id)
    await runner.began.wait()
    disk(full=True)
    runner.results = {"rows": ["x" * 20_000]}
    runner.ends.set()
    await seen(caplog, "will be saved as soon as possible")
    assert (await schedule.run(job.id, run.id)).state == "running"
    disk(full=False)
    (ended,) = await finished(schedule, job)
    assert ended.results == runner.results


async def test_a_second_server_on_the_same_folder_is_refused(schedule, store):
    with pytest.raises(PlatformError, match="in use by another server"):
        Store(store.folder)


async def test_two_schedules_over_one_store_run_a_due_time_once(begin, clock, runner, finished):
    first, second = await begin(), await begin()
    runner.ends.set()
    job = await first.create(MINUTELY)
    for _ in range(5):
        clock.now += MINUTE
        first._execution.changed.set()
        second._execution.changed.set()
        async with asyncio.timeout(30):
            while (await first.describe(job.id))["next_run"] <= clock.now:
                await asyncio.sleep(0)
    runs = await finished(first, job, 5)
    assert [run.scheduled for run in runs] == [clock.now - n * MINUTE for n in range(5)]
    assert len(runner.asked) == 5


async def test_a_clock_that_is_set_forwards_or_back_neither_loses_nor_doubles(
    schedule, clock, runner, finished
):
    runner.ends.set()
    daily = {"kind": "cron", "cron": "0 17 * * *"}  # the clock begins at 16:40
    job = await schedule.create({"target": "report.ipynb", "trigger": daily})
    clock.now += HOUR
    schedule._execution.changed.set()
    (ended,) = await finished(schedule, job)
    clock.now -= HOUR / 2 + 20 * MINUTE  # 16:50: what is due at 17:00 has run
    schedule._execution.changed.set()
    await schedule.change(job.id, {"name": "looked at"})
    described = await schedule.describe(job.id)
    assert described["next_run"] == ended.scheduled + 24 * HOUR
    assert len(await schedule.runs(job.id)) == 1


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (None, "report.ipynb: No such file"),
        ("{}", "is not a valid notebook"),
        (json.dumps({"cells": [], "metadata": {}}), "has no kernelspec"),
    ],
)
async def test_a_notebook_that_went_bad_says_so_in_its_run(
    store, root, clock, finished, text, reason
):
    async def send(*_):
        pass

    runner = Runner((), {})  # none of these gets as far as a process
    schedule = Schedule(store, runner, root, ScheduleSettings(), clock=clock, send=send)
    await schedule.start()
    job = await schedule.create(MINUTELY)
    (root / "report.ipynb").unlink()
    if text is not None:
        (root / "report.ipynb").write_text(text)
    clock.now += MINUTE
    schedule._execution.changed.set()
    (ended,) = await finished(schedule, job)
    await schedule.close()
    assert (ended.state, reason in ended.error) == ("failed", True), ended.error
