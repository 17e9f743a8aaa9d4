"""What becomes of due times and of failures. Pure: the clock and new ids are given."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.jobs.model import (
    CronTrigger,
    EventTrigger,
    IntervalTrigger,
    Job,
    JobRun,
    JobTrigger,
    OnceTrigger,
    RunState,
    utc_text,
)
from vgd_kernel.features.jobs.store.jobs import DueJob, Turn
from vgd_kernel.features.jobs.timetable import due_text, next_due
from vgd_kernel.system.retry import backoff_s

CORRECTION_S = 3 * 3600.0
"""A clock that is set back by more was wrong before, and what it says now counts; as in Debian's
cron. After smaller steps the times that come again are not due again."""

FIRST_SPAN_S = 60.0
"""Where the search for the latest due times begins; it doubles."""


@dataclass(frozen=True, slots=True)
class Limits:
    """Bounds of what is decided.

    Attributes:
        late_s: A due time longer ago was missed; the job's ``catch_up`` says what becomes of it.
        caught_up: Most due times that ``catch_up = all`` makes up for; the newest ones.
        waiting: Most runs of one job that wait.
    """

    late_s: float = 60.0
    caught_up: int = 100
    waiting: int = 100


def turn(
    found: DueJob, now: float, *, busy: int, limits: Limits, new_id: Callable[[], str]
) -> Turn:
    """Return what becomes of the due times of a job until now.

    Args:
        found: The job; its due time has come.
        now: Seconds since the epoch.
        busy: Runs of it that go on or wait.
        limits: See `Limits`.
        new_id: Gives ids for new runs.
    """
    job = found.job
    assert found.due is not None, "only what has a due time has a turn"
    assert found.due <= now, "only what is due has a turn"
    latest = latest_due(job, found.due, now, most=limits.caught_up + 1)
    missed = [due for due in latest if due < now - limits.late_s]
    wanted = [due for due in latest if due >= now - limits.late_s]
    runs: list[JobRun] = []
    if missed and job.catch_up == "skip":
        runs.append(_left_out(job, missed[-1], _MISSED.format(utc_text(missed[-1])), new_id()))
    elif job.catch_up == "all":
        wanted = [*missed, *wanted]
        if len(wanted) > limits.caught_up:
            first = wanted.pop(0)
            reason = _TOO_MANY.format(utc_text(first), limits.caught_up)
            runs.append(_left_out(job, first, reason, new_id()))
    elif not wanted:  # once; a run that is on time stands for the missed ones, too
        wanted = missed[-1:]
    if missed and job.catch_up == "all":  # or all but the first would be skipped as overlapping
        job = job.model_copy(update={"when_busy": "wait"})
    for due in wanted:
        runs.append(new_run(job, due, id=new_id(), busy=busy, limits=limits))
        busy += runs[-1].state == "queued"
    return Turn(found, runs, next_due(job, max(now, latest[-1])), latest[-1])


_MISSED = (
    "No server was running when the run was due at {}, and catch_up is 'skip'. Run the job now if "
    "needed, or set catch_up to 'once'."
)
_TOO_MANY = (
    "No server was running for the runs due at {} and earlier, and catch-up is limited to {} "
    "runs. Use `vgd job backfill` for the earlier times."
)


def new_run(
    job: Job,
    scheduled: float,
    *,
    id: str,
    busy: int,
    limits: Limits,
    cause: str = "schedule",
    value: Any = None,
    after: JobRun | None = None,
) -> JobRun:
    """Return a run that waits, or one that is left out because too many go on already.

    Args:
        job: Its job.
        scheduled: When it was due, seconds since the epoch.
        id: Its id.
        busy: Runs of the job that go on or wait.
        limits: See `Limits`.
        cause: Why it runs.
        value: What happened, for the parameter that the trigger names.
        after: The run that it follows; it is for the same due time and in the same backfill.
    """
    due = {"due_time": due_text(job, scheduled)}
    if after is not None:
        due = after.model_dump(include={"due_time", "due_parameter", "backfill"})
    reason = "" if due.get("backfill") else _refusal(job, busy, limits)
    if reason:
        return _left_out(job, scheduled, reason, id).model_copy(update=due)
    parameters = dict(job.parameters)
    if isinstance(job.trigger, EventTrigger) and job.trigger.parameter:
        parameters[job.trigger.parameter] = value
    run = JobRun(id=id, job=job.id, scheduled=scheduled, cause=cause, parameters=parameters)
    return run.model_copy(update=due)


def _refusal(job: Job, busy: int, limits: Limits) -> str:
    if job.when_busy == "skip" and busy >= job.at_once:
        return (
            f"Skipped because {busy} earlier runs were still running (at_once is {job.at_once}, "
            "and when_busy is 'skip'). Run the job less often, increase at_once, or set when_busy "
            "to 'wait'."
        )
    if busy >= job.at_once + limits.waiting:
        return (
            f"{busy - job.at_once} runs are already queued, and the limit is {limits.waiting}. "
            "Run the job less often, or increase at_once."
        )
    return ""


def follows(job: Job, state: RunState) -> bool:
    """Tell whether a job that waits for another one is started by how a run of that one ended."""
    if job.paused or not isinstance(job.trigger, JobTrigger):
        return False
    wanted = {"success": {"succeeded"}, "failure": {"failed"}}
    return state in wanted.get(job.trigger.when, {"succeeded", "failed", "cancelled"})


def latest_due(job: Job, since: float, now: float, *, most: int) -> list[float]:
    """Return the latest due times of a job in a span of time, oldest first.

    The search goes back from the end in growing steps, so a month of a job that is due every
    second costs no more than a minute of it.

    Args:
        job: The job.
        since: Its earliest due time of interest, which is one.
        now: End of the span.
        most: So many at most.
    """
    span = FIRST_SPAN_S
    while True:
        begin = now - span
        due = since if begin <= since else next_due(job, begin)
        found: list[float] = []
        while due is not None and due <= now:
            found.append(due)
            due = next_due(job, due)
        if begin <= since or len(found) >= most:
            return found[-most:]
        span *= 2


def next_try_s(job: Job, run: JobRun) -> float | None:
    """Return the seconds until the next try of a run that failed, None when none is left."""
    if run.attempt > job.retries.times:
        return None
    retries = job.retries
    return backoff_s(run.attempt - 1, retries.delay_s, retries.most_s, factor=retries.factor)


def due_by(found: DueJob, now: float) -> float | None:
    """Return the next due time of a job by a clock that may have been set back.

    Args:
        found: The job with its due time by the clock of before.
        now: What the clock says now.
    """
    job, due, had = found.job, found.due, found.had
    if job.paused or (due is not None and due <= now) or isinstance(job.trigger, OnceTrigger):
        return due
    if had is None or had <= now or had - now > CORRECTION_S or _follows_time(job):
        return next_due(job, now)
    return next_due(job, had)


def _follows_time(job: Job) -> bool:
    """Tell whether a job is due again and again rather than at fixed times of day."""
    if isinstance(job.trigger, IntervalTrigger):
        return True
    if not isinstance(job.trigger, CronTrigger):
        return False
    return any(field.startswith("*") for field in job.trigger.cron.split()[-5:-3])


def _left_out(job: Job, due: float, reason: str, id: str) -> JobRun:
    return JobRun(
        id=id, job=job.id, state="skipped", scheduled=due, due_time=due_text(job, due),
        finished=due, error=f"skipped: {reason}",
    )  # fmt: skip
