"""What becomes of due times, missed ones, busy jobs, failures and changed clocks, as tables."""

from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vgd_kernel.features.jobs.decisions import (
    Limits,
    decide_due,
    due_by,
    follows,
    latest_due,
    new_run,
    next_try_s,
)
from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.store.jobs import DueJob

MINUTE, HOUR, DAY = 60.0, 3600.0, 86400.0
LIMITS = Limits(late_s=60.0, caught_up=3, waiting=2)
MINUTELY = {"kind": "cron", "cron": "* * * * *"}
DAILY = {"kind": "cron", "cron": "0 6 * * *"}


def job(trigger=MINUTELY, **fields):
    return Job(id="j", target="a.ipynb", created=0.0, trigger=trigger, **fields)


def taken(found, now, busy=0):
    numbers = count(1)
    return decide_due(found, now, busy=busy, limits=LIMITS, new_id=lambda: str(next(numbers)))


def states(turned):
    return [(run.state, run.scheduled / MINUTE) for run in turned.runs]


@pytest.mark.parametrize(
    ("catch_up", "late_minutes", "expected"),
    [
        ("skip", 0, [("queued", 10)]),
        ("skip", 1, [("queued", 10), ("queued", 11)]),  # both are on time
        ("skip", 5, [("skipped", 13), ("queued", 14), ("queued", 15)]),
        ("once", 5, [("queued", 14), ("queued", 15)]),
        ("all", 2, [("queued", 10), ("queued", 11), ("queued", 12)]),
        (
            "all",
            9999,
            [("skipped", 10006), ("queued", 10007), ("queued", 10008), ("queued", 10009)],
        ),
    ],
)
def test_what_was_missed_is_left_out_or_made_up_for_and_bounded(catch_up, late_minutes, expected):
    found = DueJob(job(catch_up=catch_up, at_once=9), due=10 * MINUTE)
    turned = taken(found, (10 + late_minutes) * MINUTE)
    assert states(turned) == expected
    assert (turned.had, turned.due) == (
        (10 + late_minutes) * MINUTE, (11 + late_minutes) * MINUTE,
    )  # fmt: skip


def test_one_run_stands_for_all_that_were_missed_when_none_is_on_time():
    found = DueJob(job(DAILY, catch_up="once"), due=6 * HOUR)
    turned = taken(found, 9 * DAY)
    assert states(turned) == [("queued", (8 * DAY + 6 * HOUR) / MINUTE)]
    assert turned.due == 9 * DAY + 6 * HOUR


def test_a_run_that_is_left_out_says_why_and_what_to_do():
    found = DueJob(job(DAILY, catch_up="skip"), due=6 * HOUR)
    (run,) = taken(found, DAY).runs
    assert "No server was running when the run was due at 1970-01-01 06:00:00 UTC" in run.error
    assert "set catch_up to 'once'" in run.error


@given(st.integers(0, 10**6), st.integers(1, 50))
def test_the_latest_due_times_are_those_that_a_walk_from_the_first_one_finds(length_s, most):
    minutes = length_s // 600
    found = latest_due(job(), MINUTE, MINUTE + minutes * MINUTE, most=most)
    assert found == [(1 + n) * MINUTE for n in range(minutes + 1)][-most:]


def test_a_job_that_is_due_every_second_is_caught_up_after_a_month_without_a_long_search():
    found = DueJob(job({"kind": "interval", "every_s": 1}, at_once=9, catch_up="all"), due=1.0)
    turned = taken(found, 30 * DAY)
    assert turned.due == 30 * DAY + 1
    assert len(turned.runs) == 4


@pytest.mark.parametrize(
    ("fields", "busy", "state", "reason"),
    [
        ({"when_busy": "skip"}, 0, "queued", ""),
        ({"when_busy": "skip"}, 1, "skipped", "1 earlier runs were still running (at_once is 1,"),
        ({"when_busy": "skip", "at_once": 2}, 1, "queued", ""),
        ({"when_busy": "wait"}, 2, "queued", ""),
        ({"when_busy": "wait"}, 3, "skipped", "2 runs are already queued"),
    ],
)
def test_a_busy_job_lets_its_run_wait_or_leaves_it_out(fields, busy, state, reason):
    run = new_run(job(**fields), 5.0, id="r", busy=busy, limits=LIMITS)
    assert run.state == state
    assert reason in run.error


def test_what_happened_is_a_parameter_when_the_trigger_names_one():
    after = {"kind": "job", "job": "other", "parameter": "before"}
    asked = job(after, parameters={"n": 1})
    run = new_run(asked, 5.0, id="r", busy=0, limits=LIMITS, cause="after other", value={"sum": 3})
    assert run.parameters == {"n": 1, "before": {"sum": 3}}


@pytest.mark.parametrize(
    ("when", "states"),
    [
        ("success", {"succeeded"}),
        ("failure", {"failed"}),
        ("end", {"succeeded", "failed", "cancelled"}),
    ],
)
def test_a_job_follows_another_one_by_how_it_ended(when, states):
    waiting = job({"kind": "job", "job": "other", "when": when})
    every = ("succeeded", "failed", "cancelled", "skipped")
    assert {state for state in every if follows(waiting, state)} == states
    assert not any(follows(waiting.model_copy(update={"paused": True}), state) for state in every)


@pytest.mark.parametrize(
    ("attempt", "wait_s"), [(1, 10.0), (2, 30.0), (3, 90.0), (4, 100.0), (900, 100.0), (901, None)]
)
def test_tries_come_at_growing_distances_until_none_is_left(attempt, wait_s):
    retries = {"times": 900, "delay_s": 10, "factor": 3, "most_s": 100}
    run = JobRun(id="r", job="j", scheduled=0.0, attempt=attempt)
    assert next_try_s(job(retries=retries), run) == wait_s


@pytest.mark.parametrize(
    ("trigger", "had", "now", "due"),
    [
        # set back by minutes: what ran does not run again, what follows time goes on
        (DAILY, DAY + 6 * HOUR, DAY + 5.9 * HOUR, 2 * DAY + 6 * HOUR),
        (MINUTELY, DAY + 6 * HOUR, DAY + 5 * HOUR, DAY + 5 * HOUR + MINUTE),
        ({"kind": "interval", "every_s": 60}, DAY, DAY - HOUR, DAY - HOUR + MINUTE),
        # set back by more: it was wrong before
        (DAILY, 900 * DAY + 6 * HOUR, DAY, DAY + 6 * HOUR),
        # it never ran yet, or the clock is right
        (DAILY, None, DAY, DAY + 6 * HOUR),
        (DAILY, 6 * HOUR, DAY, DAY + 6 * HOUR),
    ],
)
def test_a_clock_that_was_set_back_moves_due_times(trigger, had, now, due):
    before = DueJob(job(trigger), due=None if had is None else had + DAY, had=had)
    assert due_by(before, now) == due


def test_a_due_time_that_has_come_and_a_single_moment_stay_when_the_clock_is_set_back():
    once = job({"kind": "once", "at": "1970-01-02T00:00:00Z"})
    assert due_by(DueJob(once, due=None, had=DAY), HOUR) is None
    assert due_by(DueJob(once, due=DAY), HOUR) == DAY
    assert due_by(DueJob(job(DAILY), due=6 * HOUR), DAY) == 6 * HOUR
    assert due_by(DueJob(job(DAILY, paused=True), due=None), DAY) is None
