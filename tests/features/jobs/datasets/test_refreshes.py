"""A refresh runs the jobs in order, for the due times of the stale runs."""

import pytest

from vgd_kernel.features.jobs.datasets.refreshes import RefreshConflictError
from vgd_kernel.toolkit.runtime.datasets import Dataset

pytestmark = pytest.mark.asyncio

FIRST, SECOND = "2026-01-01", "2026-01-02"


async def test_only_stale_jobs_run_for_their_own_due_times(shop):
    assert (await shop.schedule.refreshes.start()).id == ""
    await shop.go("orders", SECOND)
    assert (await shop.refresh()).state == "succeeded"
    assert shop.ran == [("mart", FIRST), ("summary", FIRST)]
    assert shop.outdated() == {}


@pytest.mark.exhaustive
async def test_followers_run_once_for_the_day_of_the_failed_load(warehouse):
    await warehouse.add("orders", writes="orders")
    await warehouse.add("payments", writes="payments")
    mart = {"reads": "orders payments", "writes": "mart", "trigger": {"parameter": "upstream"}}
    await warehouse.add("mart", after="orders payments", **mart)
    await warehouse.add("summary", reads="mart payments", writes="summary", after="mart")
    await warehouse.go("orders payments", FIRST)
    warehouse.failing = {"payments"}
    await warehouse.go("orders payments", SECOND)
    warehouse.failing = set()
    await warehouse.refresh()
    assert warehouse.ran == [("payments", SECOND), ("mart", SECOND), ("summary", SECOND)]
    assert warehouse.outdated() == {}
    run, *_ = await warehouse.schedule.runs(warehouse.ids["mart"])
    assert run.parameters["upstream"]["payments"] == {"number": 1}


async def test_jobs_that_append_or_send_need_confirmation(shop):
    def mail(work):
        work.read("summary")
        work.record("send", Dataset("other", "", "email"))

    await shop.add("log", reads="mart", writes="log", mode="append")
    await shop.add("mail", mail)
    await shop.go("log mail orders")
    plan = await shop.schedule.refreshes.plan()
    assert {step.name: step.effects for step in plan.steps} == {
        "mart": [], "summary": [], "log": ["appends to log"], "mail": ["sends to email"],
    }  # fmt: skip
    with pytest.raises(RefreshConflictError, match=r"confirmation\. Job mail sends to email\. R"):
        await shop.refresh(confirm="log")
    assert shop.ran == []
    await shop.refresh(confirm="log mail")
    assert sorted(name for name, _ in shop.ran) == ["log", "mail", "mart", "summary"]


@pytest.mark.exhaustive
async def test_a_refresh_of_one_dataset_runs_only_what_it_needs(shop):
    await shop.add("mail", after="mart")
    await shop.go("orders")
    refresh = await shop.refresh("mart")
    assert shop.ran == [("mart", FIRST)]
    assert sorted(each["name"] for each in refresh.left_out) == ["mail", "summary"]


async def test_a_failure_skips_only_the_steps_that_depend_on_it(shop):
    await shop.add("count", reads="orders", writes="count")
    await shop.go("count orders")
    shop.failing = {"mart"}
    refresh = await shop.refresh()
    assert refresh.state == "failed"
    assert {step.name: step.state for step in refresh.steps} == {
        "mart": "failed", "summary": "skipped", "count": "succeeded",
    }  # fmt: skip


@pytest.mark.exhaustive
async def test_a_run_has_the_parameters_of_the_stale_run(shop):
    await shop.add("region", lambda w: (w.read("orders"), w.write(w.parameters["region"])))
    await shop.go("region", region="north")
    await shop.go("orders")
    await shop.refresh("north")
    assert "north" not in shop.outdated()


@pytest.mark.exhaustive
async def test_a_job_that_adds_to_a_replaced_table_runs_after_the_replacement(shop):
    await shop.add("extra", writes="mart", mode="upsert")
    await shop.go("extra orders")
    await shop.refresh("summary")
    assert [name for name, _ in shop.ran] == ["mart", "extra", "summary"]


async def test_a_job_that_is_running_is_not_run_a_second_time(shop):
    await shop.go("orders")
    shop.functions["mart"] = lambda work: None
    has_begun, may_end = shop.hold("mart")
    await shop.schedule.run_now(shop.ids["mart"])
    await has_begun.wait()
    plan = await shop.schedule.refreshes.plan()
    may_end.set()
    assert (plan.steps, [each["name"] for each in plan.left_out]) == ([], ["mart", "summary"])


@pytest.mark.exhaustive
async def test_a_restarted_server_continues_a_refresh(shop):
    await shop.go("orders")
    has_begun, _ = shop.hold("summary")
    shop.ran.clear()
    started = await shop.schedule.refreshes.start()
    await has_begun.wait()
    with pytest.raises(RefreshConflictError, match="already running"):
        await shop.schedule.refreshes.start()
    shop.gates.clear()
    await shop.restart()
    assert (await shop.schedule.refreshes.get(started.id, wait_s=30)).state == "succeeded"
    for name in ("mart", "summary"):
        runs = await shop.schedule.runs(shop.ids[name])
        assert [run.refresh for run in runs] == [started.id, ""]
