"""Jobs, their due times and their runs, with a clock that the test turns."""

import asyncio
import json
import os
from pathlib import Path
from types import SimpleNamespace

import pytest
from waiting import until

from vgd_kernel.features.jobs.execution import MAX_RESTARTS, STOPPED
from vgd_kernel.features.jobs.model import FieldError, UnknownJobError, run_remarks
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.asyncio

MINUTE = 60.0

REPORT = {"target": "report.ipynb"}
EVERY_MINUTE = {"kind": "cron", "cron": "* * * * *"}


async def test_a_job_that_is_run_now_tells_its_results_and_where_its_copy_is(
    schedule, runner, finished
):
    job = await schedule.create({**REPORT, "parameters": {"n": "2"}}, owner="a")
    assert (job.name, dict(job.parameters), job.owner) == ("report", {"n": 2}, "a")
    runner.ends.set()
    run = await schedule.run_now(job.id, cause="asked by a")
    assert (run.state, run.cause) == ("queued", "asked by a")
    (ended,) = await finished(schedule, job)
    assert (ended.state, ended.results) == ("succeeded", {"sum": 3})
    assert ended.output == f"{ended.folder}/report.ipynb"
    assert ended.files == (f"{ended.folder}/plot.png",)
    assert runner.asked == [("report.ipynb", {"n": 2})]
    assert (await schedule.describe(job.id))["last_run"]["id"] == run.id


async def test_a_run_may_have_parameters_of_its_own(schedule, runner, finished):
    job = await schedule.create({**REPORT, "parameters": {"n": 2}})
    runner.ends.set()
    await schedule.run_now(job.id, {"n": "5"})
    await finished(schedule, job)
    assert runner.asked == [("report.ipynb", {"n": 5})]
    with pytest.raises(FieldError, match="expected int"):
        await schedule.run_now(job.id, {"n": "many"})


@pytest.mark.parametrize("keep", [1, 5])
async def test_a_failed_run_that_may_have_expired_is_not_taken_for_none(
    schedule, runner, store, clock, finished, keep
):
    job = await schedule.create({**REPORT, "keep": {"runs": keep}})
    runner.error = FlowError("no network")
    runner.ends.set()
    failed = await schedule.run_now(job.id)
    await finished(schedule, job)
    clock.now += MINUTE
    await schedule.wait((await schedule.run_now(job.id)).id, timeout_s=60)
    again = failed.model_copy(update={"scheduled": clock.now + MINUTE})
    assert store[RunTable].failed_for(job, again) == ["expired" if keep == 1 else failed.id]


async def test_no_run_waits_for_a_run_of_its_own_job(schedule, runner):
    first, second = await schedule.create(REPORT), await schedule.create(REPORT)
    outer = await schedule.run_now(first.id)
    inner = await schedule.run_now(second.id, within=outer.id)
    with pytest.raises(FieldError, match="would start itself and wait forever"):
        await schedule.run_now(first.id, within=inner.id)


async def test_a_failure_is_kept_with_its_reason(schedule, runner, finished):
    job = await schedule.create(REPORT)
    runner.error = FlowError("cell 3: no such file")
    runner.ends.set()
    await schedule.run_now(job.id)
    (ended,) = await finished(schedule, job)
    assert (ended.state, ended.error) == ("failed", "cell 3: no such file")


async def test_a_run_that_failed_is_tried_again_after_its_wait(schedule, runner, clock, finished):
    job = await schedule.create({**REPORT, "retries": {"times": 1, "delay_s": 30}})
    runner.error = FlowError("no network")
    runner.ends.set()
    run = await schedule.run_now(job.id)
    async with asyncio.timeout(30):
        while (waiting := await schedule.run(job.id, run.id)).attempt == 1:
            await asyncio.sleep(0)
    assert (waiting.state, waiting.error) == ("queued", "no network")
    runner.error = None
    clock.now += 30
    await schedule.change(job.id, {"name": "awake"})  # a change makes it look at the clock
    (ended,) = await finished(schedule, job)
    assert (ended.id, ended.state, ended.attempt, ended.error) == (run.id, "succeeded", 2, "")


async def test_a_run_that_takes_too_long_is_ended_and_has_failed(schedule, finished):
    job = await schedule.create({**REPORT, "timeout_s": 0.01})
    await schedule.run_now(job.id)
    (ended,) = await finished(schedule, job)
    assert ended.state == "failed"
    assert "timed out after 0.01 s" in ended.error


async def test_a_due_job_is_run_once_for_each_due_time(schedule, runner, clock, finished):
    runner.ends.set()
    job = await schedule.create({**REPORT, "trigger": EVERY_MINUTE})
    assert (await schedule.describe(job.id))["next_run"] == clock.now + MINUTE
    clock.now += MINUTE + 1
    await schedule.change(job.id, {"name": "renamed"})
    (ended,) = await finished(schedule, job)
    assert ended.scheduled == 1001 * MINUTE
    await schedule.change(job.id, {"name": "again"})
    assert len(await schedule.runs(job.id)) == 1


async def test_a_job_that_is_added_paused_stays_so_when_it_gets_a_trigger(schedule):
    job = await schedule.create({**REPORT, "paused": True})
    assert (await schedule.change(job.id, {"trigger": EVERY_MINUTE})).paused


async def test_a_paused_job_is_not_due_but_can_be_run(schedule, runner, clock, finished):
    runner.ends.set()
    job = await schedule.create({**REPORT, "trigger": EVERY_MINUTE, "paused": True})
    assert (await schedule.describe(job.id))["next_run"] is None
    clock.now += MINUTE + 1
    await schedule.change(job.id, {"name": "renamed"})
    await schedule.run_now(job.id)
    assert len(await finished(schedule, job)) == 1
    await schedule.change(job.id, {"paused": False})
    assert (await schedule.describe(job.id))["next_run"] == 1002 * MINUTE


async def test_runs_beyond_the_limit_wait_their_turn(schedule, runner, finished):
    job = await schedule.create(REPORT)
    first = await schedule.run_now(job.id)
    await runner.began.wait()
    second = await schedule.run_now(job.id)
    assert (await schedule.run(job.id, first.id)).state == "running"
    assert (await schedule.run(job.id, second.id)).state == "queued"
    runner.ends.set()
    await finished(schedule, job, 2)


async def test_a_cancelled_run_says_so_whether_it_went_on_or_waited(schedule, runner):
    job = await schedule.create(REPORT)
    runs = [await schedule.run_now(job.id), await schedule.run_now(job.id)]
    await runner.began.wait()
    for run in reversed(runs):
        await schedule.cancel(run.id, reason="cancelled by ada")
        ended = await schedule.run(job.id, run.id)
        assert (ended.state, ended.error) == ("cancelled", "cancelled by ada")
    assert len(runner.asked) == 1


async def test_a_job_runs_after_another_one_and_gets_its_results(schedule, runner, finished):
    first = await schedule.create(REPORT)
    after = {"kind": "job", "job": first.id, "parameter": "n"}
    second = await schedule.create({**REPORT, "name": "second", "trigger": after})
    runner.ends.set()
    await schedule.run_now(first.id)
    (ended,) = await finished(schedule, second)
    assert ended.cause == "after report"
    assert runner.asked[1] == ("report.ipynb", {"n": {"sum": 3}})
    with pytest.raises(FieldError, match="Other jobs run after job report: second"):
        await schedule.remove(first.id)


async def test_jobs_that_would_start_each_other_are_refused(schedule):
    first = await schedule.create(REPORT)
    after = {"kind": "job", "job": first.id}
    second = await schedule.create({**REPORT, "name": "second", "trigger": after})
    with pytest.raises(FieldError, match="report after second after report") as caught:
        await schedule.change(first.id, {"trigger": {"kind": "job", "job": second.id}})
    assert caught.value.field == "trigger.job"
    with pytest.raises(FieldError, match="upstream job 'none' was not found"):
        await schedule.change(first.id, {"trigger": {"kind": "job", "job": "none"}})


async def test_what_ran_when_the_server_stopped_runs_again_at_once(
    schedule, runner, begin, finished
):
    job = await schedule.create({**REPORT, "name": "nightly", "trigger": EVERY_MINUTE})
    runs = [await schedule.run_now(job.id), await schedule.run_now(job.id)]
    await runner.began.wait()
    await schedule.close()
    runner.ends.set()
    again = await begin()
    assert [found["name"] for found in json.loads(await again.describe_all())] == ["nightly"]
    ended = {run.id: run for run in await finished(again, job, 2)}
    assert [ended[run.id].state for run in runs] == ["succeeded", "succeeded"]
    assert [ended[run.id].attempt for run in runs] == [2, 1]
    assert [ended[run.id].interruption for run in runs] == [
        "The server stopped during attempt 1. The run was restarted and may repeat work.", "",
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("on_interrupt", "state", "error", "attempts", "occasion"),
    [("rerun", "succeeded", "", 2, "recovery"), ("fail", "failed", STOPPED, 1, "failure")],
)
async def test_an_interrupted_run_is_reported_and_is_repeated_only_if_that_is_safe(
    schedule, runner, begin, finished, sent, on_interrupt, state, error, attempts, occasion
):
    fields = {"retries": {"times": 2}, "notify": [{"to": "flow:ops/in"}]}
    job = await schedule.create({**REPORT, **fields, "on_interrupt": on_interrupt})
    await schedule.run_now(job.id)
    await runner.began.wait()
    await schedule.close()
    runner.ends.set()
    (ended,) = await finished(await begin(), job)
    assert (ended.state, ended.error, len(runner.asked)) == (state, error, attempts)
    notification = (await sent.get())[-1]["payload"]
    assert notification["on"] == occasion
    assert ended.interruption in notification["text"]
    assert "attempt 1" in ended.interruption
    assert run_remarks(ended.model_dump()).count("The server stopped") == 1


async def test_a_later_run_waits_for_a_retry_until_that_is_canceled(
    schedule, runner, begin, finished
):
    job = await schedule.create({**REPORT, "retries": {"times": 1}})
    runner.error = FlowError("source down")
    runner.ends.set()
    first, second = await schedule.run_now(job.id), await schedule.run_now(job.id)
    await until(lambda: schedule.execution.line.blocked_by(second.id))
    await schedule.close()
    again = await begin()
    waiting = await again.run(job.id, second.id)
    assert waiting.progress.text == f"waiting for the retry of run {first.id}"
    assert len(runner.asked) == 1
    runner.error = None
    await again.cancel(first.id)
    assert [run.state for run in await finished(again, job, 2)] == ["succeeded", "cancelled"]


async def test_only_a_retry_of_an_older_run_gets_a_warning(schedule, runner, root, clock, finished):
    os.utime(root / "report.ipynb", (0, 0))  # before the time of the test's clock
    job = await schedule.create({**REPORT, "trigger": {"kind": "cron", "cron": "0 6 * * *"}})
    runner.ends.set()
    new = await schedule.run_now(job.id, due_time="2020-01-02T06:00")
    clock.now += 1  # the due time counts, not the order of the runs
    old = await schedule.run_now(job.id, due_time="2020-01-01T06:00")
    await finished(schedule, job, 2)
    (warning,) = await schedule.retry_warnings(job.id, run=old.id)
    assert f"A later run has succeeded ({new.id}, due 2020-01-02" in warning
    assert await schedule.retry_warnings(job.id, due_time="2020-01-01") == [warning]
    assert await schedule.retry_warnings(job.id, run=new.id) == []
    assert await schedule.retry_warnings(job.id, due_time="2020-01-02") == []
    assert await schedule.retry_warnings(job.id, due_time="2019-01-01") == [], "it is no retry"


async def test_a_run_that_ends_its_server_again_and_again_fails_in_the_end(
    schedule, runner, begin, finished
):
    job = await schedule.create(REPORT)
    await schedule.run_now(job.id)
    for _ in range(MAX_RESTARTS + 1):
        await runner.began.wait()
        await schedule.close()
        runner.began.clear()
        schedule = await begin()
    (ended,) = await finished(schedule, job)
    assert (ended.state, ended.error) == ("failed", STOPPED)


async def test_an_owner_who_may_not_run_jobs_any_more_is_told(begin, runner, finished):
    def may_run(owner):
        return f"{owner} may run no jobs. Ask an admin for the role runner."

    schedule = await begin(may_run=may_run)
    job = await schedule.create({**REPORT, "retries": {"times": 3}}, owner="ada")
    await schedule.run_now(job.id)
    (ended,) = await finished(schedule, job)
    assert (ended.state, ended.error) == (
        "failed", "ada may run no jobs. Ask an admin for the role runner.",
    )  # fmt: skip
    assert runner.asked == []


async def test_a_run_tells_how_far_it_has_come(schedule, runner, finished):
    job = await schedule.create(REPORT)
    run = await schedule.run_now(job.id)
    await runner.began.wait()
    assert (await schedule.run(job.id, run.id)).progress.text == "half"
    runner.ends.set()
    (ended,) = await finished(schedule, job)
    assert ended.progress is None


async def test_a_flow_goes_on_where_its_last_try_or_another_run_failed(
    schedule, runner, root, finished
):
    (root / "plant.flow.json").write_text("[]")
    job = await schedule.create(
        {"target": "plant.flow.json", "retries": {"times": 1, "delay_s": 0}}
    )
    runner.error = FlowError("no network")
    runner.ends.set()
    first = await schedule.run_now(job.id, {"payload": {"n": 2}, "run_for_s": 1})
    await finished(schedule, job)
    runner.error = None
    resumed = await schedule.run_now(job.id, {"run_for_s": 2}, resumes=first.id)
    assert resumed.parameters == {"payload": {"n": 2}, "run_for_s": 2}
    await finished(schedule, job, 2)
    assert runner.resumed == [None, first.id, first.id]
    report = await schedule.create(REPORT)
    run = await schedule.run_now(report.id)
    with pytest.raises(FieldError, match="only flows can be resumed"):
        await schedule.run_now(report.id, resumes=run.id)


@pytest.mark.parametrize("way", ["resumes", "repeats"])
async def test_a_repeated_run_gets_no_parameter_that_the_job_has_gained(schedule, root, way):
    (root / "plant.flow.json").write_text("[]")
    job = await schedule.create({"target": "plant.flow.json"})
    first = await schedule.run_now(job.id)
    await schedule.change(job.id, {"parameters": {"run_for_s": 2}})
    assert (await schedule.run_now(job.id, **{way: first.id})).parameters == {}


async def test_a_retry_names_the_defaults_of_a_file_that_has_changed(schedule, root, clock):
    tab = {"id": "t", "type": "tab", "env": [{"name": "a"}, {"name": "b"}]}
    (file := root / "plant.flow.json").write_text(json.dumps([tab]))
    job = await schedule.create({"target": file.name, "parameters": {"a": "x"}})
    run = await schedule.run_now(job.id)
    os.utime(file, (0, clock.now - 1))
    assert await schedule.retry_warnings(job.id, run=run.id) == []
    os.utime(file, (0, clock.now + 1))
    (warning,) = await schedule.retry_warnings(job.id, run=run.id)
    assert warning.endswith("current defaults apply to: b.")


async def test_a_flow_is_told_of_a_failure_and_of_the_recovery(schedule, runner, sent, finished):
    job = await schedule.create({**REPORT, "notify": [{"to": "flow:plant/alarm"}]})
    runner.ends.set()
    for count, error in enumerate((None, FlowError("no network"), FlowError("no network"), None)):
        runner.error = error
        await schedule.run_now(job.id)
        await finished(schedule, job, count + 1)
    told = [await sent.get(), await sent.get()]
    assert [(name, node, msg["topic"]) for name, node, msg in told] == [
        ("plant", "alarm", "jobs/report/failure"), ("plant", "alarm", "jobs/report/recovery"),
    ]  # fmt: skip
    assert told[0][2]["payload"]["run"]["error"] == "no network"


async def test_the_folders_of_runs_that_are_not_kept_are_removed(schedule, runner, root):
    job = await schedule.create({**REPORT, "keep": {"runs": 1}})
    runner.ends.set()
    for _ in range(3):
        run = await schedule.run_now(job.id)
        await schedule.wait(run.id, timeout_s=30)
    (kept,) = await schedule.runs(job.id)
    assert [folder.name for folder in (root / "runs").iterdir()] == [Path(kept.folder).name]


CRON = {"kind": "cron", "cron": "0 3 * * *"}


@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    ("field", "fields"),
    [
        ("trigger.cron", {"trigger": {**CRON, "cron": "every day"}}),
        ("trigger.timezone", {"trigger": {**CRON, "timezone": "Mars/Olympus"}}),
        ("trigger.cron", {"trigger": {"kind": "cron"}}),
        ("trigger.every_s", {"trigger": {"kind": "interval", "every_s": 0}}),
        ("trigger.at", {"trigger": {"kind": "once", "at": "1970-01-01T00:00:00Z"}}),
        ("trigger.at", {"trigger": {"kind": "once", "at": "2036-01-01T00:00:00"}}),
        ("trigger", {"trigger": {"kind": "moon"}}),
        ("trigger.path", {"trigger": {"kind": "file", "path": "../*.csv"}}),
        ("trigger.path", {"trigger": {"kind": "file", "path": "**x"}}),
        ("trigger.topic", {"trigger": {"kind": "topic", "topic": "a/#/b"}}),
        ("trigger.parameter", {"trigger": {"kind": "topic", "topic": "a", "parameter": "a b"}}),
        ("retries.times", {"retries": {"times": -1}}),
        ("notify.0.to", {"notify": [{"to": "somebody"}]}),
        ("colour", {"colour": "red"}),
        ("owner", {"owner": "me"}),
        ("target", {"target": "none.ipynb"}),
        ("target", {"target": "../outside.ipynb"}),
        ("target", {"target": "/etc/passwd"}),
        ("parameters.n", {"parameters": {"n": "many"}}),
        ("parameters.class", {"parameters": {"class": 1}}),
    ],
)
async def test_a_field_that_cannot_be_used_is_named_and_nothing_is_kept(schedule, field, fields):
    with pytest.raises(
        FieldError, match=r"expected|is required|\b[Uu]se |Choose|Check|Remove"
    ) as caught:
        await schedule.create({**REPORT, **fields})
    assert caught.value.field == field
    assert json.loads(await schedule.describe_all()) == []


async def test_values_that_the_notebook_does_not_declare_are_taken_with_a_warning(schedule):
    trigger = {"kind": "topic", "topic": "a", "parameter": "m"}
    job = await schedule.create({**REPORT, "parameters": {"town": 1, "n": 1}, "trigger": trigger})
    town, m = await schedule.parameter_warnings(job.id)
    assert "'town'" in town
    assert "'m'" in m
    told = await schedule.preview({**REPORT, "parameters": {"town": 1}})
    assert (told.problems, told.warnings) == ((), (town,))


async def test_a_change_that_cannot_be_used_changes_nothing(schedule):
    job = await schedule.create({**REPORT, "trigger": CRON})
    with pytest.raises(FieldError):
        await schedule.change(job.id, {"trigger": {**CRON, "cron": "61 * * * *"}})
    assert await schedule.get(job.id) == job


async def test_what_is_not_there_is_named(schedule):
    job = await schedule.create(REPORT)
    with pytest.raises(UnknownJobError, match="Job 'none' was not found"):
        await schedule.get("none")
    with pytest.raises(UnknownJobError, match="Run 'none' of job"):
        await schedule.run(job.id, "none")


async def test_a_removed_job_is_ended_and_forgotten(schedule, runner):
    job = await schedule.create(REPORT)
    await schedule.run_now(job.id)
    await runner.began.wait()
    await schedule.remove(job.id)
    assert json.loads(await schedule.describe_all()) == []


async def test_an_absolute_path_below_the_root_is_kept_as_a_relative_one(schedule, root):
    job = await schedule.create({"target": str(root / "report.ipynb")})
    assert job.target == "report.ipynb"


async def test_the_process_of_a_run_is_started_before_its_due_time(schedule, runner, clock, root):
    await schedule.create({**REPORT, "trigger": EVERY_MINUTE})
    later = {"kind": "cron", "cron": "0 3 * * *"}
    await schedule.create({**REPORT, "trigger": later})
    for seconds, expected in ((40, []), (51, [root / "report.ipynb"])):
        clock.now = 1000 * MINUTE + seconds
        runner.expected = None
        schedule._execution.changed.set()
        # a look that was under way has the time of before
        await until(lambda expected=expected: runner.expected == expected)


async def test_another_cron_text_without_a_zone_is_meant_in_the_zone_of_the_one_before(schedule):
    trigger = {"kind": "cron", "cron": "0 6 * * *", "timezone": "Europe/Berlin"}
    job = await schedule.create({**REPORT, "trigger": trigger})
    changed = await schedule.change(job.id, {"trigger": {"kind": "cron", "cron": "0 7 * * *"}})
    assert changed.trigger.timezone == "Europe/Berlin"


async def test_a_deposed_leader_ends_its_run_and_the_next_one_waits_for_that(
    begin, runner, store, clock, finished
):
    deposed = asyncio.Event()
    leading = SimpleNamespace(deposed=deposed.wait, handover_s=lambda: 8.0)
    first = await begin(leading=leading)
    job = await first.create(REPORT)
    await first.run_now(job.id)
    await runner.began.wait()
    await first.close()
    await (await begin(leading=leading)).close()
    ((run, ready),) = store[RunTable].unfinished()
    assert (run.state, ready, len(runner.asked)) == ("queued", clock.now + 8, 1)

    clock.now += 8
    deposed.set()
    (ended,) = await finished(await begin(leading=leading), job)
    assert (ended.state, ended.error) == ("failed", STOPPED)
