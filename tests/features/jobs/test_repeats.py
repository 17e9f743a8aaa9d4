"""A job appends the rows of a day once, unless the user confirms a repeat."""

import asyncio
import json

import pytest
import pytest_asyncio

from vgd_kernel import Flow
from vgd_kernel.features.jobs.errors import RepeatedAppendError
from vgd_kernel.features.jobs.running.folder import APPENDS
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.datasets import (
    DATASETS,
    Dataset,
    DatasetAccess,
    FileStamp,
    append_accesses,
)
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS, RunWatermarks, Watermark, WatermarkLog

pytestmark = pytest.mark.asyncio

DAILY = {"kind": "cron", "cron": "0 6 * * *", "timezone": "UTC"}
DAY = "2026-03-02"
NOON_S = 1_772_452_800.0
"""On that day."""


@pytest_asyncio.fixture(autouse=True)
async def load(runner, clock, root):
    """Make each run write orders.csv, in the way that the runner's attributes say."""
    clock.now, run = NOON_S, runner.run
    runner.modes, runner.is_guarded, runner.watermarks = ["append"], False, {}
    (file := root / "orders.csv").touch()

    async def write(target, parameters, *, folder, **options):
        folder.mkdir(parents=True, exist_ok=True)
        dataset, files = Dataset("file", "file", str(file)), (FileStamp(str(file), 0, 0),)
        writes = [DatasetAccess(dataset, "write", x, 1, mode=x, files=files) for x in runner.modes]
        append_accesses(folder / DATASETS, writes)
        WatermarkLog(folder / WATERMARKS).add(RunWatermarks(proposed=runner.watermarks))
        if runner.is_guarded:
            log = AppendLog.of_job(folder / APPENDS, is_strict=True)
            log.begin_append("append", file.name, is_guarded=True)
        return await run(target, parameters, folder=folder, **options)

    runner.run = write
    runner.ends.set()


async def create(schedule, trigger=DAILY, **fields):
    return await schedule.create({"target": "report.ipynb", "trigger": trigger, **fields})


async def run(schedule, job, *arguments, **options):
    started = await schedule.run_now(job.id, *arguments, **options)
    await schedule.wait(started.id, timeout_s=30)
    return await schedule.run(job.id, started.id)


async def test_a_day_is_refused_until_it_is_confirmed(schedule, root):
    job = await create(schedule, keep={"runs": 1})
    first = await run(schedule, job)
    assert (first.warning, first.outside_files) == ("", ("orders.csv",))
    await run(schedule, job, due_time="2026-03-01")
    await run(schedule, job, {"n": 2})  # the first run has expired by now
    for values, due in (({}, ""), ({}, DAY), ({"n": 1}, f"{DAY}T23:59:59"), ({"n": 2}, "")):
        with pytest.raises(RepeatedAppendError, match=f"orders.csv for {DAY} .*append_again=True"):
            await schedule.run_now(job.id, values, due_time=due)
    again = await run(schedule, job, append_again=True)
    assert (again.state, again.appended_before) == ("succeeded", (str(root / "orders.csv"),))


@pytest.mark.exhaustive
async def test_a_day_is_that_of_the_job_s_zone(schedule):
    job = await create(schedule, {**DAILY, "timezone": "Asia/Tokyo"})
    await run(schedule, job, due_time="2026-03-01T14:00Z")
    assert (await run(schedule, job, due_time="2026-03-01T16:00Z")).state == "succeeded"
    with pytest.raises(RepeatedAppendError):
        await schedule.run_now(job.id)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "trigger", [{**DAILY, "cron": "0 6,18 * * tue"}, {"kind": "interval", "every_s": 13 * 3600}]
)
async def test_with_several_times_a_day_the_unit_is_the_due_time(schedule, trigger):
    job = await create(schedule, trigger)
    for hour in ("06", "07"):
        assert (await run(schedule, job, due_time=f"{DAY}T{hour}:00")).state == "succeeded"
    with pytest.raises(RepeatedAppendError, match="T07:00"):
        await schedule.run_now(job.id, due_time=f"{DAY}T07:00")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("trigger", "changes"),
    [
        ({"kind": "none"}, {}),
        ({"kind": "file", "path": "in/*.csv"}, {}),
        ({"kind": "topic", "topic": "a"}, {}),
        (DAILY, {"modes": ["upsert"]}),
        (DAILY, {"modes": ["delete", "append"]}),
        (DAILY, {"watermarks": {"api": Watermark("api", "id", "7", [])}}),
    ],
)
async def test_other_runs_may_be_repeated(schedule, runner, trigger, changes):
    vars(runner).update(changes)
    job = await create(schedule, trigger)
    assert [(await run(schedule, job)).state for _ in range(2)] == ["succeeded"] * 2


@pytest.mark.exhaustive
async def test_a_job_that_has_stopped_appending_may_repeat_earlier_days(schedule, runner):
    job = await create(schedule)
    await run(schedule, job, due_time="2026-03-01")
    runner.modes = ["upsert"]
    await run(schedule, job)
    assert (await run(schedule, job, due_time="2026-03-01")).state == "succeeded"


async def test_a_backfill_skips_a_day_that_a_manual_run_has_loaded(schedule, finished):
    job = await create(schedule)
    await run(schedule, job)
    plan = await schedule.backfills.start(job, "2026-03-01")
    assert [each["action"] for each in plan["times"]] == ["run", "appended"]
    assert f"already appended for {DAY}" in plan["warnings"][-1]
    await finished(schedule, job, 2)
    with pytest.raises(RepeatedAppendError, match="and 1 more"):
        await schedule.backfills.start(job, "2026-03-01", rerun=True)
    await schedule.backfills.start(job, "2026-03-01", rerun=True, append_again=True)
    assert [each.state for each in await finished(schedule, job, 4)] == ["succeeded"] * 4


@pytest.mark.exhaustive
async def test_a_scheduled_run_fails_after_a_manual_one_which_has_said_so(
    schedule, clock, runner, sent, finished
):
    notify = [{"to": "flow:ops/in"}]
    job = await create(
        schedule, {**DAILY, "cron": "0 18 * * *"}, notify=notify, retries={"times": 2}
    )
    await run(schedule, job, due_time="2026-03-01")
    (warning,) = await schedule.upcoming_warnings(job.id)
    assert f"scheduled run at {DAY}T18:00" in warning
    assert (await run(schedule, job, {"n": 2})).warning == ""
    assert (await run(schedule, job)).warning == warning
    clock.now += 6 * 3600
    schedule.execution.changed.set()
    refused, *_ = await finished(schedule, job, 4)
    assert (refused.state, refused.error_type) == ("failed", "Already appended")
    assert "already appended" in str(await asyncio.wait_for(sent.get(), 30))
    assert len(runner.asked) == 3
    confirmed = await run(schedule, job, repeats=refused.id, append_again=True)
    assert confirmed.state == "succeeded"


@pytest.mark.exhaustive
async def test_the_first_run_of_a_flow_is_warned_too(schedule, root):
    for append in (False, True):
        flow = Flow()
        flow.read_table("in.csv").write_table("out.csv", append=append)
        flow.save(root / f"{append}.flow.json")
        job = await create(schedule, {**DAILY, "cron": "0 18 * * *"}, target=f"{append}.flow.json")
        assert len(await schedule.upcoming_warnings(job.id)) == append


async def test_runs_that_are_requested_together_append_once(begin, runner):
    schedule = await begin(settings=ScheduleSettings(jobs_at_once=2))
    job = await create(schedule, at_once=2)
    await run(schedule, job, due_time="2026-03-01")
    runner.ends.clear()
    waits = [asyncio.create_task(run(schedule, job)) for _ in range(2)]
    await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    runner.ends.set()
    states = sorted(each.state for each in await asyncio.gather(*waits))
    assert (states, len(runner.asked)) == (["failed", "succeeded"], 2)


@pytest.mark.exhaustive
async def test_a_follower_has_the_days_of_its_upstream_job(schedule, runner, finished):
    upstream = await create(schedule, name="upstream")
    follower = await create(schedule, {"kind": "job", "job": upstream.id})
    await run(schedule, upstream)
    await finished(schedule, follower)
    with pytest.raises(RepeatedAppendError):
        await schedule.run_now(follower.id)
    await run(schedule, upstream, append_again=True)
    assert [each.state for each in await finished(schedule, follower, 2)] == ["succeeded"] * 2


@pytest.mark.exhaustive
async def test_a_retried_parent_gets_the_run_that_it_has_started(schedule):
    parent = await run(schedule, await create(schedule, {"kind": "none"}, name="parent"))
    job = await create(schedule)
    first, second = [await run(schedule, job, within=parent.id) for _ in range(2)]
    assert first == second


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("is_guarded", [False, True])
async def test_a_failed_run_is_repeated_only_if_that_skips_its_rows(schedule, runner, is_guarded):
    runner.is_guarded, runner.error = is_guarded, TargetError("no")
    job = await create(schedule, retries={"times": 1, "delay_s": 0})
    failed = await run(schedule, job, due_time=f"{DAY}T06:00")
    assert (failed.attempt, "was not retried" in failed.error) == (1 + is_guarded, not is_guarded)
    with pytest.raises(RepeatedAppendError):  # another due time knows nothing of that run
        await schedule.run_now(job.id)
    runner.error = None
    plan = await schedule.backfills.start(job, DAY, dry_run=True)
    assert plan["times"][0]["action"] == ("run" if is_guarded else "appended")


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_guarded", [False, True])
async def test_so_is_an_interrupted_run(begin, runner, finished, is_guarded):
    runner.is_guarded = is_guarded
    runner.ends.clear()
    job = await create(schedule := await begin())
    started = await schedule.run_now(job.id)
    await runner.began.wait()
    assert (started.id in await schedule.hold(0)) is not is_guarded
    await schedule.close()
    runner.ends.set()
    (ended,) = await finished(schedule := await begin(), job)
    assert (ended.state, len(runner.asked)) == (("succeeded", 2) if is_guarded else ("failed", 1))
    with pytest.raises(RepeatedAppendError):
        await schedule.run_now(job.id)


async def test_a_stopping_server_waits_for_its_runs_and_names_the_rest(schedule, runner, caplog):
    runner.is_guarded = True
    runner.ends.clear()
    job = await create(schedule)
    started = await schedule.run_now(job.id)
    await runner.began.wait()
    await schedule.drain(0.01)
    assert f"Waiting up to 0.01 s for these jobs to finish: {job.name}." in caplog.text
    assert f"Job {job.name} is interrupted for {DAY}" in caplog.text
    assert "The next start repeats it." in caplog.text
    caplog.clear()
    runner.ends.set()
    await schedule.drain(60)
    assert (await schedule.run(job.id, started.id)).state == "succeeded"
    assert "interrupted" not in caplog.text


async def test_a_held_queue_starts_its_runs_when_the_time_is_over(schedule, clock, finished):
    job = await create(schedule)
    await schedule.hold(60)
    await schedule.run_now(job.id)
    assert schedule.execution.line.ready()
    clock.now += 60
    schedule.execution.changed.set()
    assert [each.state for each in await finished(schedule, job)] == ["succeeded"]


@pytest.mark.exhaustive
async def test_a_job_s_headline_covers_its_backfill(schedule, runner, finished):
    runner.ends.clear()
    job = await create(schedule)
    await schedule.backfills.start(job, "2026-02-28")
    await runner.began.wait()
    headline = {"state": "running", "text": "Backfill: 2 queued, 1 running"}
    assert json.loads(await schedule.describe_all())[0]["headline"] == headline
    await schedule.cancel((await schedule.runs(job.id))[1].id)
    runner.ends.set()
    await finished(schedule, job, 3)
    status = await schedule.describe(job.id)
    assert (status["last_run"]["state"], status["headline"]["state"]) == ("succeeded", "cancelled")
