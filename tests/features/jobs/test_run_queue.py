"""The line in which runs wait."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vgd_kernel.features.jobs.run_queue import QueuedRun, RunQueue


def add(line, *runs, at_once=1, ready=0.0):
    """Let runs wait; the first letter of each names its job."""
    for run in runs:
        line.add(QueuedRun(run, run[0], at_once), ready=ready, now=0.0)


def going(line, now=0.0):
    found = []
    while (waiting := line.next(now)) is not None:
        found.append(waiting.run)
    return found


def test_who_came_first_goes_first_but_nobody_waits_for_one_that_may_not_go():
    line = RunQueue(at_once=2)
    add(line, "a1", "a2", "b1", "c1")
    assert going(line) == ["a1", "b1"]
    line.ended("b")
    assert going(line) == ["c1"]
    line.ended("a")
    assert going(line) == ["a2"]


def test_runs_of_a_job_go_side_by_side_when_it_says_so():
    line = RunQueue(at_once=9)
    add(line, "a1", "a2", "a3", at_once=2)
    assert going(line) == ["a1", "a2"]


def test_a_later_try_waits_for_its_moment_also_when_the_clock_is_set_back():
    line = RunQueue(at_once=9)
    add(line, "a1", ready=100.0)
    add(line, "b1", ready=50.0)
    assert (going(line, 49.0), line.next_ready()) == ([], 50.0)
    line.clock_set_back(10.0)
    assert (going(line, 40.0), line.next_ready()) == (["b1"], 90.0)


def test_who_leaves_is_counted_no_more():
    line = RunQueue(at_once=1)
    add(line, "a1", "a2")
    add(line, "a3", ready=9.0)
    assert going(line) == ["a1"]
    assert line.busy("a") == 3
    assert [line.leave(run) for run in ("a1", "a2", "a3")] == [False, True, True]
    assert (line.busy("a"), line.next_ready()) == (1, None)


@given(st.lists(st.sampled_from("abc"), max_size=30), st.integers(1, 4), st.integers(1, 3))
def test_never_more_go_than_may_and_all_have_their_turn(jobs, at_once, of_job):
    line = RunQueue(at_once)
    names = [f"{job}{number}" for number, job in enumerate(jobs)]
    add(line, *names, at_once=of_job)
    gone, now = [], []
    while now := [*now, *going(line)]:
        assert len(now) <= at_once
        assert all([run[0] for run in now].count(job) <= of_job for job in "abc")
        gone.append(now.pop(0))
        line.ended(gone[-1][0])
    assert sorted(gone) == sorted(names)


def test_a_run_that_another_one_waits_for_goes_though_all_places_are_taken():
    line = RunQueue(1)
    line.add(QueuedRun("outer", "a", 1), ready=0, now=0)
    assert line.next(0).run == "outer"
    line.add(QueuedRun("other", "b", 1), ready=0, now=0)
    line.add(QueuedRun("inner", "c", 1, awaited=True), ready=0, now=0)
    assert line.next(0).run == "inner"
    assert line.next(0) is None


@pytest.mark.parametrize("is_backfill", [False, True])
@pytest.mark.parametrize(("at_once", "meanwhile"), [(1, ["b1"]), (2, ["a2", "b1"])])
def test_a_retry_holds_up_its_job_if_that_has_one_run_at_a_time(is_backfill, at_once, meanwhile):
    line = RunQueue(9)
    for run, ready in (("a1", 5), ("a2", 0)):
        queued = QueuedRun(run, "a", at_once, is_backfill=is_backfill, is_retry=run == "a1")
        line.add(queued, ready=ready, now=0)
    add(line, "b1")
    assert sorted(going(line)) == meanwhile
    assert going(line, 5) == ["a1"]
    line.ended("a", is_backfill=is_backfill)
    assert going(line, 5) == ([] if "a2" in meanwhile else ["a2"])


def test_a_retry_that_holds_up_an_awaited_run_needs_no_free_slot():
    line = RunQueue(1)
    add(line, "b1")
    assert going(line) == ["b1"]
    line.add(QueuedRun("inner", "a", 1, awaited=True), ready=0, now=0)
    line.add(QueuedRun("retry", "a", 1, is_retry=True), ready=0, now=0)
    assert going(line) == ["retry"]
    line.ended("a")
    assert going(line) == ["inner"]
