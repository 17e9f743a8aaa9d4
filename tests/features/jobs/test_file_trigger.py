"""Jobs that start when files appear or change."""

import asyncio
import os

import pytest
from waiting import until, until_value

from vgd_kernel.features.jobs.file_trigger import Scan, pause_s, scan_files, settled
from vgd_kernel.features.jobs.running.written import PROGRAM, WRITTEN
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.jobs import JobFileTable

WAITING = {
    "target": "report.ipynb",
    "trigger": {"kind": "file", "path": "*.csv", "parameter": "of"},
}


@pytest.mark.parametrize(
    ("seen", "before", "now", "changed"),
    [
        ({}, {}, {"a": (1, 1)}, []),  # new, and perhaps not whole yet
        ({}, {"a": (1, 1)}, {"a": (1, 1)}, ["a"]),
        ({}, {"a": (1, 1)}, {"a": (2, 9)}, []),  # it grows
        ({"a": (1, 1)}, {"a": (1, 1)}, {"a": (1, 1)}, []),
        ({"a": (1, 1)}, {"a": (1, 2)}, {"a": (1, 2)}, ["a"]),
        ({"a": (1, 1)}, {"a": (1, 1)}, {}, []),  # it went away
    ],
)
def test_a_file_has_changed_when_it_is_new_and_nobody_writes_it_any_more(
    seen, before, now, changed
):
    assert settled(seen, before, now) == changed


@pytest.mark.parametrize(
    ("settled", "told", "pause"),
    [(False, {"quiet": True}, 2), (True, {}, 20), (True, {"news": True}, 4),
     (True, {"quiet": True}, 400)],
)  # fmt: skip
def test_files_are_looked_at_seldom_where_the_system_tells_of_no_change(settled, told, pause):
    look = Scan(ended=0, took_s=1, settled=settled)
    assert pause_s(look, 2, look_s=1, **told) == pause


def test_what_runs_leave_in_their_folders_counts_only_when_it_is_meant(tmp_path):
    for name in ("a.csv", "data/b.csv", "runs/x-1/c.csv", "data/folder.csv/d"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    assert sorted(scan_files(tmp_path, "**/*.csv")) == ["a.csv", "data/b.csv"]
    assert sorted(scan_files(tmp_path, "runs/*/*.csv")) == ["runs/x-1/c.csv"]


async def baseline(store, job):
    """Wait until the files that are there do not start a job any more."""
    await until(lambda: store[JobFileTable].get(job.id, "*.csv") is not None)


@pytest.mark.asyncio
async def test_files_start_a_run_and_are_its_parameter_also_when_no_server_ran(
    begin, root, runner, finished, store
):
    settings = ScheduleSettings(file_look_s=0.01)
    runner.ends.set()
    (root / "old.csv").touch()
    schedule = await begin(settings=settings)
    job = await schedule.create(WAITING)
    await baseline(store, job)
    # 1. A file appears while the server runs.
    (root / "new.csv").touch()
    (ended,) = await finished(schedule, job)
    assert (ended.cause, ended.parameters) == ("new.csv changed", {"of": [str(root / "new.csv")]})
    # 2. Another one changes while it does not.
    await schedule.close()
    os.utime(root / "old.csv", (1, 1))
    schedule = await begin(settings=settings)
    (ended, _) = await finished(schedule, job, 2)
    assert ended.cause == "old.csv changed"
    # 3. A job that catches nothing up does not look back.
    await schedule.change(job.id, {"catch_up": "skip"})
    await schedule.close()
    os.utime(root / "old.csv", (2, 2))
    schedule = await begin(settings=settings)
    (root / "last.csv").touch()
    assert (await finished(schedule, job, 3))[0].cause == "last.csv changed"


@pytest.mark.asyncio
async def test_what_a_run_writes_itself_does_not_start_its_job_again(
    begin, root, runner, clock, finished, store
):
    schedule = await begin(settings=ScheduleSettings(file_look_s=0.01))
    job = await schedule.create(WAITING)
    await baseline(store, job)
    (root / "first.csv").touch()
    await runner.began.wait()
    (run,) = await schedule.runs(job.id)
    # while it goes on it writes a file, and somebody else another one
    (root / run.folder / WRITTEN).write_text(f"{root / 'own.csv'}\n")
    for name in ("own.csv", "other.csv"):
        (root / name).touch()
        os.utime(root / name, (clock.now, clock.now))
    runner.ends.set()
    last, _ = await finished(schedule, job, 2)
    assert last.cause == "other.csv changed"


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_a_file_that_a_shell_of_each_run_may_have_written_starts_one_more_run(
    begin, root, runner, clock, store
):
    schedule = await begin(settings=ScheduleSettings(file_look_s=0.01))
    job = await schedule.create(WAITING)
    await baseline(store, job)

    async def runs(count):
        return await until_value(lambda: schedule.runs(job.id), lambda runs: len(runs) >= count)

    (root / "first.csv").touch()
    for number, names in enumerate((["curl.csv"], ["curl.csv", "other.csv"]), 1):
        await runner.began.wait()
        run = (await runs(number))[0]
        (root / run.folder / WRITTEN).write_text(f"{PROGRAM}\n")
        clock.now += 1
        for name in names:
            (root / name).touch()
            os.utime(root / name, (clock.now, clock.now))
        await runs(number + 1)
        runner.began.clear()
        going, runner.ends = runner.ends, asyncio.Event()
        going.set()
    causes = [run.cause for run in await runs(3)]
    assert causes == ["other.csv changed", "curl.csv changed", "first.csv changed"]


@pytest.mark.exhaustive
@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("pattern", "files", "advice"),
    [
        ("in/*.csv", ["ct/in/a.txt"], "'ct/in/*.csv'"),
        ("*.csv", ["ct/a.csv"], "'ct/*.csv'"),
        ("in/*.csv", ["ct/in/a.csv", "in/a.txt"], ""),
        ("ct/in/*.csv", ["ct/in/a.csv"], ""),
        ("in/*.csv", ["ct/a.csv"], ""),
    ],
)
async def test_the_author_of_a_job_learns_what_it_watches(schedule, root, pattern, files, advice):
    for name in files:
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).touch()
    (root / "report.ipynb").rename(root / "ct/report.ipynb")
    trigger = {"kind": "file", "path": pattern}
    job = await schedule.create({"target": "ct/report.ipynb", "trigger": trigger}, owner="ada")
    remarks = await schedule.remarks(job.id)
    assert remarks["watches"] == str(root.resolve() / pattern)
    assert [advice in text for text in remarks.get("warnings", ())] == [True] * bool(advice)
