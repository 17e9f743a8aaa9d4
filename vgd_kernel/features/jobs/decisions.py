"""Scheduling rules for missed due times, overlapping runs and retries. No I/O."""

from collections.abc import Callable, Iterable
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
from vgd_kernel.features.jobs.store.jobs import DueJob, DueUpdate
from vgd_kernel.features.jobs.timetable import due_text, next_due
from vgd_kernel.system.retry import backoff_s

CORRECTION_S = 3 * 3600.0
"""A clock that is set back by more than this is treated as corrected, as in Debian's cron. After a
smaller step, repeated times are not due again."""

FIRST_SPAN_S = 60.0
"""Initial window of the search for the latest due times; it doubles."""


@dataclass(frozen=True, slots=True)
class Limits:
    """Limits on catching up and queuing.

    Attributes:
        late_s: An older due time counts as missed, and the job's ``catch_up`` applies.
        caught_up: Maximum due times that ``catch_up = all`` runs; the newest ones.
        waiting: Maximum queued runs per job.
    """

    late_s: float = 60.0
    caught_up: int = 100
    waiting: int = 100


def decide_due(
    row: DueJob, now: float, *, busy: int, limits: Limits, new_id: Callable[[], str]
) -> DueUpdate:
    """Return the runs and next due time of a due job with ``busy`` active or queued runs."""
    job = row.job
    assert row.due is not None, "only what has a due time has a turn"
    assert row.due <= now, "only what is due has a turn"
    latest = latest_due(job, row.due, now, most=limits.caught_up + 1)
    missed = [due for due in latest if due < now - limits.late_s]
    due_times = [due for due in latest if due >= now - limits.late_s]
    runs: list[JobRun] = []
    if missed and job.catch_up == "skip":
        runs.append(_skipped_run(job, missed[-1], _MISSED.format(utc_text(missed[-1])), new_id()))
    elif job.catch_up == "all":
        due_times = [*missed, *due_times]
        if len(due_times) > limits.caught_up:
            first = due_times.pop(0)
            reason = _TOO_MANY.format(utc_text(first), limits.caught_up)
            runs.append(_skipped_run(job, first, reason, new_id()))
    elif not due_times:  # once; a run that is on time stands for the missed ones, too
        due_times = missed[-1:]
    if missed and job.catch_up == "all":  # or all but the first would be skipped as overlapping
        job = job.model_copy(update={"when_busy": "wait"})
    for due in due_times:
        runs.append(new_run(job, due, id=new_id(), busy=busy, limits=limits))
        busy += runs[-1].state == "queued"
    return DueUpdate(row, runs, next_due(job, max(now, latest[-1])), latest[-1])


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
    refusal: str = "",
) -> JobRun:
    """Return a queued run, or a skipped one if the job has too many already.

    Args:
        scheduled: When it was due, seconds since the epoch.
        busy: The number of the job's active and queued runs.
        limits: See `Limits`.
        cause: Why it runs.
        value: The event's value, for the parameter that the trigger names.
        after: The upstream run, whose due time, backfill and confirmation it shares.
        refusal: Why the event cannot be accepted, if it cannot.
    """
    due: dict[str, Any] = {"due_time": due_text(job, scheduled)}
    if after is not None:
        due = after.model_dump(include={"due_time", "due_parameter", "backfill", "append_again"})
    reason = refusal or ("" if due.get("backfill") else _refusal(job, busy, limits))
    if reason:
        return _skipped_run(job, scheduled, reason, id).model_copy(update=due)
    parameters, supplied = dict(job.parameters), tuple[str, ...]()
    if isinstance(job.trigger, EventTrigger) and job.trigger.parameter:
        parameters[job.trigger.parameter] = value
        supplied = (job.trigger.parameter,)
    run = JobRun(id=id, job=job.id, scheduled=scheduled, cause=cause, parameters=parameters)
    return run.model_copy(update={**due, "supplied": supplied})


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
    """Return whether an upstream run that ended in this state triggers a job."""
    if job.paused or not isinstance(job.trigger, JobTrigger):
        return False
    states = {"success": {"succeeded"}, "failure": {"failed"}}
    return state in states.get(job.trigger.when, {"succeeded", "failed", "cancelled"})


def latest_due(job: Job, since: float, now: float, *, most: int) -> list[float]:
    """Return up to ``most`` of the latest due times from ``since`` (a due time) to now.

    They are sorted oldest first. The search goes back from the end in growing steps, so a month of
    a job that is due every second costs no more than a minute of it.
    """
    span = FIRST_SPAN_S
    while True:
        begin = now - span
        due = since if begin <= since else next_due(job, begin)
        times: list[float] = []
        while due is not None and due <= now:
            times.append(due)
            due = next_due(job, due)
        if begin <= since or len(times) >= most:
            return times[-most:]
        span *= 2


def next_try_s(job: Job, run: JobRun) -> float | None:
    """Return the delay before retrying a failed run, or None if no retry is left."""
    if run.attempt > job.retries.times:
        return None
    retries = job.retries
    return backoff_s(run.attempt - 1, retries.delay_s, retries.most_s, factor=retries.factor)


def overwrite_warning(retried: JobRun, runs: Iterable[JobRun]) -> str:
    """Return a warning if a manual retry may overwrite the files of one of a job's newer runs."""
    newer = [
        run
        for run in runs
        if (run.state == "succeeded" and _order(run) > _order(retried))
        or (run.state in ("queued", "running") and run.due_s > retried.due_s)
    ]
    if not newer:
        return ""
    run = max(newer, key=lambda each: (each.state == "succeeded", _order(each)))
    state = "has succeeded" if run.state == "succeeded" else f"is {run.state}"
    return (
        f"A later run {state} ({run.id}, due {run.due_time or utc_text(run.scheduled)}). "
        "This run may overwrite its files with older data."
    )


def _order(run: JobRun) -> tuple[int, float]:
    return run.due_s, run.scheduled


def due_by(row: DueJob, now: float) -> float | None:
    """Return a job's next due time after the clock may have been set back to ``now``."""
    job, due, had = row.job, row.due, row.had
    if job.paused or (due is not None and due <= now) or isinstance(job.trigger, OnceTrigger):
        return due
    if had is None or had <= now or had - now > CORRECTION_S or _follows_time(job):
        return next_due(job, now)
    return next_due(job, had)


def _follows_time(job: Job) -> bool:
    """Return whether a job repeats at intervals rather than at fixed times of day."""
    if isinstance(job.trigger, IntervalTrigger):
        return True
    if not isinstance(job.trigger, CronTrigger):
        return False
    return any(field.startswith("*") for field in job.trigger.cron.split()[-5:-3])


def _skipped_run(job: Job, due: float, reason: str, id: str) -> JobRun:
    return JobRun(
        id=id, job=job.id, state="skipped", scheduled=due, due_time=due_text(job, due),
        finished=due, error=f"skipped: {reason}",
    )  # fmt: skip
