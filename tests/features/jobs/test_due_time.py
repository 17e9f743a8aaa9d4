"""Every run knows the time that it is for; backfills run a past range."""

import json
from datetime import datetime

import pytest

from vgd_kernel.features.jobs.backfill import plan
from vgd_kernel.features.jobs.decisions import Limits, decide_due
from vgd_kernel.features.jobs.model import FieldError, Job, JobRun
from vgd_kernel.features.jobs.running.notebook_parameters import notebook_parameters
from vgd_kernel.features.jobs.running.parameters import due_source, due_value
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.jobs import DueJob, JobTable
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.exhaustive

DAILY = {"kind": "cron", "cron": "30 0 * * *", "timezone": "Europe/Berlin", "parameter": "day"}
JOB = {"target": "day.ipynb", "trigger": DAILY}


def at(text):
    return datetime.fromisoformat(text).timestamp()


def notebook(source):
    cell = {"cell_type": "code", "metadata": {"tags": ["parameters"]}, "source": source}
    return {"cells": [cell], "metadata": {"kernelspec": {"name": "python3"}}}


@pytest.fixture(autouse=True)
def day(root, clock, runner):
    (root / "day.ipynb").write_text(json.dumps(notebook("day = '2020-01-01'\nflag = True")))
    clock.now = at("2026-03-27T12:00+01:00")


def days(runner, name="day.ipynb"):
    return [values.get("day") for target, values in runner.asked if target == name]


@pytest.mark.parametrize(
    ("declared", "expected"),
    [
        ("day = 'unset'", "'2026-03-29T00:30:00+01:00'"),
        ("day = None", "'2026-03-29T00:30:00+01:00'"),
        ("day = '20200131'", "'20260329'"),
        ("day = 20200131", "20260329"),
        ("day = 0", "1774740600"),
        ("day = 0.0", "1774740600.0"),
        ("day: date | None = None", "datetime.date(2026, 3, 29)"),
        ("day = dt.date.today() - timedelta(1)", "datetime.date(2026, 3, 29)"),
        ("day = datetime.now().date()", "datetime.date(2026, 3, 29)"),
        ("day = datetime.datetime(2020, 1, 1)", "datetime.datetime(2026, 3, 29, 0, 30, tzinfo"),
        ("day = pd.Timestamp.now()", "Timestamp('2026-03-29 00:30:00+0100'"),
        ("day = date.today().isoformat()", "'2026-03-29'"),
        ("day = datetime.now().strftime('%d.%m.%Y')", "'29.03.2026'"),
    ],
)
def test_the_due_time_has_the_type_of_its_parameter(declared, expected):
    parameter = notebook_parameters(notebook(declared))["day"]
    value = due_value(parameter, "2026-03-29T00:30:00+01:00")
    if parameter.time_type:
        value = eval(due_source(parameter, value))
    assert repr(value).startswith(expected)


@pytest.mark.asyncio
async def test_caught_up_runs_and_their_followers_get_each_missed_time(
    begin, runner, root, clock, finished
):
    (root / "next.ipynb").write_text(json.dumps(notebook("day = 20200101")))
    first = await begin()
    job = await first.create({**JOB, "catch_up": "all", "when_busy": "skip"})
    after = await first.create({"target": "next.ipynb", "trigger": {"kind": "job", "job": job.id}})
    await first.close()
    clock.now = at("2026-03-30T12:00+02:00")
    runner.ends.set()
    runs = await finished(await begin(), after, 3)
    assert days(runner) == ["2026-03-28", "2026-03-29", "2026-03-30"]
    assert days(runner, "next.ipynb") == [20260328, 20260329, 20260330]
    assert [run.due_time for run in runs] == [
        "2026-03-30T00:30:00+02:00", "2026-03-29T00:30:00+01:00", "2026-03-28T00:30:00+01:00",
    ]  # fmt: skip


@pytest.mark.asyncio
async def test_the_due_time_stays_through_a_restart_and_a_retry(begin, runner, clock, finished):
    first = await begin()
    job = await first.create({**JOB, "paused": True, "retries": {"times": 2, "delay_s": 0}})
    await first.run_now(job.id)
    await runner.began.wait()
    await first.close()
    clock.now += 86400
    runner.error = FlowError("no data")
    runner.ends.set()
    await finished(await begin(), job)
    assert runner.due_times == ["2026-03-27T12:00:00+01:00"] * 3
    assert days(runner) == ["2026-03-27"] * 3


@pytest.mark.asyncio
async def test_a_run_on_demand_can_be_for_another_time(schedule, runner, finished):
    job = await schedule.create(JOB)
    runner.ends.set()
    outer = await schedule.run_now(job.id, due_time="2025-07-01T08:00")
    await schedule.run_now(job.id, {"day": "2025-01-02"})
    await finished(schedule, job, 2)
    assert runner.due_times == ["2025-07-01T08:00:00+02:00", "2025-01-02T00:00:00+01:00"]
    assert days(runner) == ["2025-07-01", "2025-01-02"]
    other = await schedule.create({"target": "report.ipynb"})
    assert (await schedule.run_now(other.id, within=outer.id)).due_time == outer.due_time


def job_of(**trigger):
    return Job(id="j", name="j", target="-", created=at("2026-12-01T00:00:10.5Z"), trigger=trigger)


def planned(job, start, end, runs=(), *, rerun=False):
    return plan(job, start, end, at("2026-12-01T12:00Z"), runs, rerun=rerun)


@pytest.mark.parametrize(("date", "hours"), [("2026-03-29", 23), ("2026-10-25", 25)])
def test_a_range_has_the_due_times_of_the_schedule_when_clocks_change(date, hours):
    hourly = job_of(kind="cron", cron="0 * * * *", timezone="Europe/Berlin")
    assert len({each["due_time"] for each in planned(hourly, date, date)}) == hours
    every = job_of(kind="interval", every_s=3600, timezone="Europe/Berlin")
    assert len(planned(every, date, date)) == hours
    nightly = job_of(kind="cron", cron="30 2 * * *", timezone="Europe/Berlin")
    assert len(planned(nightly, date, date)) == 1


def test_times_that_succeeded_or_are_pending_are_skipped():
    job = job_of(kind="cron", cron="@daily")
    runs = [
        JobRun(id=state, job="j", state=state, scheduled=at(f"2026-01-0{number}T00:00Z"))
        for number, state in enumerate(("succeeded", "queued", "failed"), 1)
    ]
    for rerun, first in ((False, "succeeded"), (True, "run")):
        times = planned(job, "2026-01-01", "2026-01-04", runs, rerun=rerun)
        assert [each["action"] for each in times] == [first, "pending", "run", "run"]


@pytest.mark.parametrize(
    ("trigger", "start", "end", "problem"),
    [
        ({"kind": "none"}, "2026-01-01", "", "has no schedule"),
        (DAILY, "yesterday", "", "not a valid date"),
        (DAILY, "2027-01-01", "", "in the future"),
        (DAILY, "2026-02-01", "2026-01-01", "before the start"),
        (DAILY, "2026-01-01T05:00", "2026-01-01", "is not due"),
        ({"kind": "interval", "every_s": 1}, "1971-01-01", "", "more than 1000"),
        ({"kind": "cron", "cron": "* * * * * *"}, "1971-01-01", "", "more than 1000"),
    ],
)
def test_a_range_that_cannot_run_is_refused(trigger, start, end, problem):
    with pytest.raises(FieldError, match=problem):
        planned(job_of(**trigger), start, end)


@pytest.mark.asyncio
async def test_a_backfill_survives_a_restart_and_loses_no_run_to_any_limit(begin, runner, finished):
    settings = ScheduleSettings(jobs_at_once=1, waiting_runs=1)
    first = await begin(settings=settings)
    limits = {"when_busy": "skip", "keep": {"runs": 2}}
    job = await first.create({**JOB, **limits})
    trigger = {"kind": "job", "job": job.id}
    after = await first.create({"target": "report.ipynb", "trigger": trigger, **limits})
    assert (await first.backfills.start(job, "2026-03-20", dry_run=True))["backfill"] is None
    assert await first.runs(job.id) == []
    await first.backfills.start(job, "2026-03-20", "2026-03-25")
    await runner.began.wait()
    again = await first.backfills.start(job, "2026-03-20", "2026-03-25")
    assert {each["action"] for each in again["times"]} == {"pending"}
    await first.close()

    second = await begin(settings=settings)
    regular = decide_due(
        DueJob(job, at("2026-03-28T00:30+01:00")), at("2026-03-28T00:30+01:00"),
        busy=second.execution.line.busy(job.id), limits=Limits(waiting=1), new_id=str,
    )  # fmt: skip
    assert [run.state for run in regular.runs] == ["queued"]
    await second.run_now(job.id)
    runner.ends.set()
    await finished(second, after, 7)
    assert days(runner) == [f"2026-03-{day}" for day in (20, 20, 27, 21, 22, 23, 24, 25)]
    (status,) = await second.backfills.of(job)
    assert (status["state"], status["counts"]) == ("succeeded", {"succeeded": 6})


@pytest.mark.asyncio
async def test_a_cancelled_backfill_starts_nothing_more(schedule, runner, finished):
    job = await schedule.create({**JOB, "keep": {"runs": 1}})
    started = await schedule.backfills.start(job, "2025-01-01", "2025-12-31")
    await runner.began.wait()
    status = await schedule.backfills.cancel(job, started["backfill"]["id"], "enough")
    assert (status["state"], status["counts"]) == ("cancelled", {"cancelled": 365})
    runner.ends.set()
    await schedule.backfills.start(job, "2026-01-01", "2026-01-01")
    await schedule.wait((await schedule.runs(job.id))[0].id, timeout_s=60)
    assert days(runner) == ["2025-01-01", "2026-01-01"]
    assert [each["total"] for each in await schedule.backfills.of(job)] == [1]


NO_EFFECT = [
    ("catch_up", {"catch_up": "all"}),
    ("catch_up", {"catch_up": "skip", "trigger": {"kind": "topic", "topic": "a"}}),
    ("catch_up", {"catch_up": "all", "trigger": {"kind": "file", "path": "*.csv"}}),
    ("when_busy", {"when_busy": "skip"}),
    ("retries.delay_s", {"retries": {"delay_s": 5}}),
    ("placement.replicas", {"placement": {"replicas": 2}}),
]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("field", "fields"),
    [
        *NO_EFFECT,
        ("parameters.day", {"trigger": DAILY, "parameters": {"day": "2026-01-01"}}),
        ("trigger.parameter", {"trigger": {**DAILY, "parameter": "dya"}}),
        ("trigger.parameter", {"trigger": {**DAILY, "parameter": "flag"}}),
        ("trigger.timezone", {"trigger": {"kind": "interval", "every_s": 9, "timezone": "Mars"}}),
        ("parameters.payload", {"target": "a.flow.json", "parameters": {"payload": 1}}),
    ],
)
async def test_an_option_without_effect_is_refused(schedule, root, field, fields):
    (root / "a.flow.json").write_text('[{"id": "t", "type": "tab"}]')
    with pytest.raises(FieldError) as refusal:
        await schedule.create({"target": "day.ipynb", **fields})
    assert refusal.value.field == field


@pytest.mark.asyncio
@pytest.mark.parametrize("fields", [fields for _, fields in NO_EFFECT])
async def test_a_stored_job_with_such_an_option_still_works(
    schedule, store, runner, finished, fields
):
    job = Job(id="old", name="old", created=1, target="day.ipynb", **fields)
    store[JobTable].put(job, due=None)
    sent_by_a_form = job.model_dump(mode="json", exclude={"id", "owner", "created"})
    assert (await schedule.change("old", {**sent_by_a_form, "name": "new"})).name == "new"
    await schedule.pause("old", paused=True)
    runner.ends.set()
    await schedule.run_now("old")
    assert [run.state for run in await finished(schedule, job)] == ["succeeded"]
