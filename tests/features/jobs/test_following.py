"""A job that follows several jobs, and the report of a backfill about its followers."""

import asyncio
import json
from datetime import datetime

import pytest
import pytest_asyncio

from vgd_kernel.features.jobs.model import FieldError, waiting_text
from vgd_kernel.features.jobs.samples import job_samples
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.telemetry.metrics import METRICS

pytestmark = pytest.mark.asyncio

HOUR = 3600


class Warehouse:
    """Jobs whose schedules never come due, so that the test decides about every run."""

    def __init__(self, schedule, runner, clock, store):
        self.schedule, self.runner, self.clock, self.store = schedule, runner, clock, store

    async def job(self, name, when="0 2 * * *", zone="UTC", **fields):
        if isinstance(when, str):
            when = {"kind": "cron", "cron": when, "timezone": zone}
        elif isinstance(when, list):
            when = {"kind": "jobs", "jobs": [job.id for job in when]}
        plan = {"target": "report.ipynb", "name": name, "trigger": when}
        return await self.schedule.create(plan | fields)

    async def start(self, job, due):
        self.clock.now += 1
        return await self.schedule.run_now(job.id, due_time=due)

    async def run(self, job, due, *, fails=False):
        self.runner.error = FlowError("The file is late.") if fails else None
        await self.start(job, due)
        await self.settle()
        self.runner.error = None

    async def settle(self):
        self.runner.ends.set()
        async with asyncio.timeout(60):
            while unfinished := self.store[RunTable].unfinished():
                await self.schedule.wait(unfinished[0][0].id, timeout_s=30)
                await asyncio.sleep(0)

    async def due_times(self, job):
        return [run.due_time[5:16] for run in reversed(await self.schedule.runs(job.id))]

    async def waiting(self, job):
        listed = {each["id"]: each for each in json.loads(await self.schedule.describe_all())}
        assert listed[job.id] == await self.schedule.describe(job.id)
        return waiting_text(listed[job.id])

    async def backfill(self, job, start, end, **options):
        """Return what the plan reports, and what the backfill reports when it has ended."""
        self.clock.now += 1
        answer = await self.schedule.backfills.start(job, start, end, **options)
        await self.settle()
        status = (await self.schedule.backfills.of(job))[0] if answer["backfill"] else {}
        return [
            [(each["name"], each["day"][5:], each["reason"]) for each in report.get("missed", ())]
            for report in (answer, status)
        ]


@pytest_asyncio.fixture
async def house(begin, runner, clock, store):
    clock.now = datetime.fromisoformat("2026-03-20T12:10Z").timestamp()
    schedule = await begin(settings=ScheduleSettings(jobs_at_once=4))
    return Warehouse(schedule, runner, clock, store)


@pytest_asyncio.fixture
async def jobs(house):
    orders, payments = await house.job("orders"), await house.job("payments", "0 3 * * *")
    return orders, payments, await house.job("mart", [orders, payments])


async def test_it_runs_when_all_have_succeeded_for_a_day_and_after_each_repeat(house, jobs):
    orders, payments, mart = jobs
    await house.run(orders, "2026-03-01T02:00")
    assert await house.waiting(mart) == "waiting for payments (has not run for 2026-03-01)"
    await house.run(payments, "2026-03-01T03:00", fails=True)
    assert await house.waiting(mart) == "waiting for payments (failed for 2026-03-01)"
    await house.run(payments, "2026-03-02T03:00")
    assert await house.due_times(mart) == []
    await house.run(payments, "2026-03-01")
    assert await house.waiting(mart) == "waiting for orders (has not run for 2026-03-02)"
    await house.run(orders, "2026-03-02T02:00")
    await house.run(orders, "2026-03-02T02:00")
    assert await house.due_times(mart) == ["03-01T02:00", "03-02T03:00", "03-02T03:00"]
    assert await house.waiting(mart) == ""


async def test_a_failed_repeat_holds_it_although_an_earlier_run_succeeded(house, jobs):
    orders, payments, mart = jobs
    await house.run(orders, "2026-03-01")
    await house.run(orders, "2026-03-01", fails=True)
    await house.run(payments, "2026-03-01")
    assert await house.due_times(mart) == []


@pytest.mark.exhaustive
async def test_parents_that_end_together_start_one_run(house):
    parents = [await house.job(f"load {number}") for number in range(4)]
    mart = await house.job("mart", parents)
    for day in range(1, 6):
        house.runner.ends.clear()
        for parent in parents:
            await house.start(parent, f"2026-03-0{day}")
        await house.settle()
    assert await house.due_times(mart) == [f"03-0{day}T00:00" for day in range(1, 6)]


@pytest.mark.exhaustive
async def test_a_weekly_parent_counts_with_its_latest_earlier_run(house):
    daily, weekly = await house.job("daily"), await house.job("weekly", "0 1 * * mon")
    mart = await house.job("mart", [daily, weekly])
    await house.run(weekly, "2026-03-02")
    await house.run(weekly, "2026-03-16", fails=True)
    for day in ("01", "03", "09", "17"):
        await house.run(daily, f"2026-03-{day}")
    assert await house.due_times(mart) == ["03-03T00:00"]


@pytest.mark.exhaustive
async def test_a_parent_that_follows_a_daily_job_is_awaited_daily(house):
    orders, payments = await house.job("orders"), await house.job("payments")
    staging = await house.job("staging", [orders])
    mart = await house.job("mart", [staging, payments])
    await house.run(orders, "2026-03-01")
    await house.run(payments, "2026-03-02")
    assert await house.due_times(mart) == []
    await house.run(orders, "2026-03-02")
    assert await house.due_times(mart) == ["03-02T00:00"]


@pytest.mark.exhaustive
async def test_an_hourly_parent_refreshes_it_and_a_queued_run_absorbs_triggers(house):
    daily, hourly = await house.job("daily"), await house.job("hourly", "0 * * * *")
    trigger = {"kind": "jobs", "jobs": ["daily", "hourly"], "parameter": "of"}
    mart = await house.job("mart", trigger)
    await house.run(hourly, "2026-03-01T01:00")
    await house.run(daily, "2026-03-01T02:00")
    await house.run(hourly, "2026-03-01T03:00")
    house.schedule.execution.limit(None, {mart.id: 0})
    await house.start(mart, "2026-03-01")  # a manual run absorbs nothing
    for hour in (4, 5, 6):
        house.runner.results = {"hour": hour}
        run = await house.start(hourly, f"2026-03-01T0{hour}:00")
        await house.schedule.wait(run.id, timeout_s=30)
    house.schedule.execution.limit(None, {})
    await house.settle()
    assert await house.due_times(mart) == [f"03-01T0{hour}:00" for hour in (2, 3, 0, 6)]
    assert house.runner.asked[-1][1]["of"] == {"daily": {"sum": 3}, "hourly": {"hour": 6}}


@pytest.mark.exhaustive
async def test_days_are_those_of_its_zone_which_defaults_to_that_of_its_parents(house):
    early = await house.job("early", "30 0 * * *", "Europe/Berlin")
    late = await house.job("late", "0 6 * * *", "Europe/Berlin")
    berlin = await house.job("berlin", [early, late])
    utc = await house.job("utc", {"kind": "jobs", "jobs": ["early", "late"], "timezone": "UTC"})
    await house.run(early, "2026-03-02T00:30")
    await house.run(late, "2026-03-02T06:00")
    assert (await house.due_times(berlin), await house.due_times(utc)) == (["03-02T06:00"], [])
    await house.run(early, "2026-03-03T00:30")
    assert await house.due_times(utc) == ["03-02T23:30"]


async def test_a_manual_run_a_restart_and_deleted_runs_change_nothing(house, begin):
    orders, payments = await house.job("orders", keep={"runs": 1}), await house.job("payments")
    mart = await house.job("mart", [orders, payments])
    await house.run(orders, "2026-03-01")
    await house.run(orders, "2026-03-02")
    await house.run(mart, "2026-03-01T12:00")
    await house.schedule.close()
    house.schedule = await begin()
    assert await house.due_times(orders) == ["03-02T00:00"]
    assert "payments (has not run for 2026-03-02 and earlier)" in await house.waiting(mart)
    await house.run(payments, "2026-03-01")
    assert await house.due_times(mart) == ["03-01T12:00", "03-01T00:00"]


@pytest.mark.exhaustive
async def test_an_incomplete_day_is_not_listed_after_a_later_complete_one(house, jobs):
    orders, payments, mart = jobs
    for job, day in ((orders, 1), (orders, 2), (payments, 2)):
        await house.run(job, f"2026-03-0{day}")
    assert await house.waiting(mart) == ""
    await house.run(orders, "2026-03-01")
    assert await house.waiting(mart) == "waiting for payments (has not run for 2026-03-01)"


async def test_cycles_and_missing_parents_are_refused_and_one_job_is_the_plain_trigger(house, jobs):
    orders, payments, mart = jobs
    report = await house.job("report", [mart, mart])
    assert (report.trigger.kind, report.trigger.job) == ("job", mart.id)
    cycle = {"trigger": {"kind": "jobs", "jobs": [orders.id, report.id]}}
    with pytest.raises(FieldError, match="payments after report after mart after payments"):
        await house.schedule.change(payments.id, cycle)
    with pytest.raises(FieldError, match="'refunds' was not found"):
        await house.job("other", {"kind": "jobs", "jobs": ["orders", "refunds"]})
    with pytest.raises(FieldError, match="Other jobs run after job payments: mart"):
        await house.schedule.remove(payments.id)


@pytest.mark.exhaustive
async def test_a_parent_is_overdue_from_its_own_due_time(house, jobs, store):
    orders, payments, mart = jobs

    def overdue_hours(time):
        samples = job_samples(store, datetime.fromisoformat(time).timestamp())
        assert all(tuple(each.labels) == METRICS[each.name].labels for each in samples)
        return {
            (each.labels["job_name"], each.labels["parent_name"]): round(each.value / HOUR)
            for each in samples
            if each.name == "vgd_job_parent_overdue_seconds"
        }

    await house.backfill(orders, "2026-03-01", "2026-03-01")
    assert overdue_hours("2026-03-21T02:30Z") == {}
    await house.run(orders, "2026-03-21T02:00")
    assert overdue_hours("2026-03-21T02:30Z") == {("mart", "payments"): 0}
    assert overdue_hours("2026-03-21T05:00Z") == {("mart", "payments"): 2}
    await house.schedule.pause(mart.id, paused=True)
    assert overdue_hours("2026-03-21T05:00Z") == {}
    await house.schedule.pause(mart.id, paused=False)
    await house.run(payments, "2026-03-21")
    assert overdue_hours("2026-03-21T05:00Z") == {}


@pytest.mark.exhaustive
async def test_a_backfill_reports_the_followers_that_wait(house, jobs):
    orders, payments, mart = jobs
    await house.job("report", [mart])
    await house.job("alarm", {"kind": "job", "job": orders.id, "when": "failure"})
    await house.run(payments, "2026-03-01")
    missed = [
        ("mart", "03-02", "It waits for payments, which has not run."),
        ("report", "03-02", "It waits for mart, which has not run."),
    ]
    assert await house.backfill(orders, "2026-03-01", "2026-03-02") == [missed, missed]
    assert await house.backfill(payments, "2026-03-01", "2026-03-02") == [[], []]
    assert await house.due_times(mart) == ["03-01T02:00", "03-01T03:00", "03-02T03:00"]
    assert "missed" not in (await house.schedule.backfills.of(orders))[0]


@pytest.mark.exhaustive
async def test_a_backfill_reports_skipped_days_and_paused_followers(house):
    orders = await house.job("orders")
    await house.run(orders, "2026-03-01T02:00")
    mart = await house.job("mart", [orders])
    [(name, day, reason)], ended = await house.backfill(orders, "2026-03-01", "2026-03-02")
    assert (name, day, "rerun" in reason, ended) == ("mart", "03-01", True, [])
    await house.schedule.pause(mart.id, paused=True)
    paused = [("mart", "03-02", "It is paused.")]
    assert await house.backfill(orders, "2026-03-02", "2026-03-02", rerun=True) == [paused, paused]


async def test_a_backfill_reports_the_followers_of_its_failed_runs(house, jobs):
    orders, payments, _ = jobs
    await house.run(payments, "2026-03-01")
    house.runner.error = FlowError("The file is late.")
    missed = [("mart", "03-01", "It waits for orders, which failed.")]
    assert await house.backfill(orders, "2026-03-01", "2026-03-01") == [[], missed]
