"""Describes jobs for the UI: the form's preview, a job's status, and the calendar of runs."""

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise
from typing import Any

from cronsim.explain import Expression

from vgd_kernel.features.jobs.following import Wait
from vgd_kernel.features.jobs.model import (
    CronTrigger,
    FieldError,
    Job,
    JobPlan,
    JobRun,
    Trigger,
    trigger_text,
)
from vgd_kernel.features.jobs.running.notebook_parameters import UntaggedError
from vgd_kernel.features.jobs.store.jobs import DueJob, JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.timetable import CronError, count_due, next_due
from vgd_kernel.features.jobs.validation import JobValidator, read_job
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.units.cron import read_cron

NEXT_TIMES = 4

MAX_PER_DAY = 24
"""Maximum upcoming runs per job and day in the calendar; more would be unreadable."""

MAX_UPCOMING = 5000

DAY_S = 86_400.0

_BY_URGENCY = ("running", "queued", "failed", "cancelled", "skipped")


@dataclass(frozen=True, slots=True)
class Preview:
    """The feedback that the form shows while a job is edited.

    Attributes:
        problems: The field and message of each error.
        when: The trigger in words; empty if it is invalid.
        next: The next due times, seconds since the epoch.
        warnings: Likely mistakes that are accepted anyway.
        cell_to_tag: The index of the notebook's cell whose missing tag causes a problem, if any.
    """

    problems: tuple[tuple[str, str], ...]
    when: str
    next: tuple[float, ...]
    warnings: tuple[str, ...] = ()
    cell_to_tag: int | None = None


def preview(fields: Mapping[str, Any], checks: JobValidator, now: float) -> Preview:
    """Validate the possibly invalid `JobPlan` fields of an unsaved job; reads its target."""
    generated = {"id": "new", "created": now}
    problems: dict[str, str] = {}
    # validation stops at the first error, so omit parts to find the others
    warnings, cell_to_tag = list[str](), None
    for left_out in ("", "trigger", "parameters"):
        subset = {name: value for name, value in fields.items() if name != left_out}
        try:
            checked = checks.check(read_job({**subset, **generated}), now)
            warnings = warnings or [
                *checks.parameter_warnings(checked, checked.parameters),
                *checks.misplaced_pattern(checked),
                *checks.frozen_variables(checked),
                *checks.data_loss_warnings(checked),
            ]
        except FieldError as error:
            problems |= dict(error.problems)
            if isinstance(error.__cause__, UntaggedError):
                cell_to_tag = error.__cause__.cell
    when, times = "", list[float]()
    try:  # the trigger alone, regardless of other errors
        job = read_job(
            {**generated, "target": "-", "trigger": fields.get("trigger", {"kind": "none"})}
        )
        while len(times) < NEXT_TIMES:
            due = next_due(job, times[-1] if times else now)
            if due is None:
                break
            times.append(due)
        when = in_words(job.trigger)
    except FieldError, CronError:
        pass  # already among the problems
    return Preview(tuple(problems.items()), when, tuple(times), tuple(warnings), cell_to_tag)


def defaults() -> dict[str, Any]:
    return JobPlan(target="-").model_dump(mode="json", exclude={"target"})


def in_words(trigger: Trigger, names: Mapping[str, str] | None = None) -> str:
    """Describe a trigger in plain English; ``names`` has those of jobs by ID.

    >>> in_words(CronTrigger(cron="0 6 * * 1-5", timezone="Europe/Berlin"))
    'at 06:00 on Monday through Friday, Europe/Berlin'
    >>> in_words(CronTrigger(cron="@daily", timezone="UTC"))
    'at 00:00 every day, UTC'
    """
    if isinstance(trigger, CronTrigger):
        return f"{_cron_in_words(trigger.cron)}, {trigger.timezone}"
    return trigger_text(trigger.model_dump(mode="json"), names)


@lru_cache
def _cron_in_words(text: str) -> str:
    """Describe a cron expression in words, or return it unchanged if the library cannot."""
    cron = read_cron(text)
    *fields, year = cron.fields
    fields[3] = fields[3].replace("?", "*")
    fields[5] = fields[5].replace("?", "*")
    nearest = fields[3][:-1] if fields[3][:-1].isdecimal() and fields[3][-1] == "W" else ""
    fields[3] = nearest or fields[3]
    try:
        words = str(Expression(fields).explain())
    except ValueError:
        return text
    if nearest:
        words = words.replace("on the ", "on the weekday nearest to the ", 1)
    return words[:1].lower() + words[1:] + (f" in {year}" if year != "*" else "")


def scheduled_runs(jobs: Iterable[Job], begin: float, end: float) -> list[tuple[str, float]]:
    """Return the job id and due time of each scheduled run of unpaused jobs in ``[begin, end)``."""
    runs: list[tuple[str, float]] = []
    for job in jobs:
        day, count, due = begin, 0, begin - 0.001
        while len(runs) < MAX_UPCOMING:
            later = next_due(job, due)
            if later is None or later >= end:
                break
            due = later
            if due >= day + DAY_S:
                day, count = day + (due - day) // DAY_S * DAY_S, 0
            if count == MAX_PER_DAY:
                due = day + DAY_S - 1
                continue
            count += 1
            runs.append((job.id, due))
    return runs


def count_coming(jobs: Iterable[Job], begin: float, end: float) -> int:
    """Count the scheduled runs in a time range; see `scheduled_runs`."""
    count = 0
    for job in jobs:
        with suppress(CronError):  # the zones of this machine have changed
            count += count_due(job, begin, end)
    return count


def headlines(table: RunTable, last: Mapping[str, JobRun]) -> dict[str, dict[str, str]]:
    """Return the ``state`` and a ``text`` of each job whose ``last`` run does not tell its state.

    The last run is the one that was requested last, so it is only one of a backfill's days.
    """
    active = [each for each in table.active_backfills() if each[0] in last]
    running = {job for job, _, is_running in active if is_running}
    lines = {
        job: {"state": "running", "text": ""} for job in running if last[job].state != "running"
    }
    backfills = {job: run.backfill for job, run in last.items() if run.backfill}
    for job, backfill in (backfills | {job: id for job, id, _ in active if id}).items():
        counts = table.backfill_counts(job, backfill)
        state = next((each for each in _BY_URGENCY if each in counts), last[job].state)
        text = ", ".join(f"{count} {each}" for each, count in counts.items())
        lines[job] = {"state": "running" if job in running else state, "text": f"Backfill: {text}"}
    return lines


def describe(
    row: DueJob,
    last: JobRun | None,
    problem: str = "",
    unapproved: Iterable[str] = (),
    watermarks: list[dict[str, str]] | None = None,
    waits: Sequence[Wait] = (),
    headline: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Return a job as JSON, with its next due time, its last run, and why it cannot run."""
    return {
        **row.job.model_dump(mode="json"),
        "when": in_words(row.job.trigger),
        "problem": problem,
        **({"unapproved": list(unapproved)} if unapproved else {}),
        **({"watermarks": watermarks} if watermarks else {}),
        **({"waiting": [wait.to_json() for wait in waits]} if waits else {}),
        **({"headline": headline} if headline else {}),
        "next_run": row.due,
        "last_run": None if last is None else last.model_dump(mode="json"),
    }


MAX_RUNS = 5000
"""Limit on past runs in one response; `Calendar.days` counts all of them."""


class Calendar:
    """Looks up past and upcoming runs by time; the callback ``now`` adds a run's progress."""

    def __init__(
        self, store: Store, now: Callable[[JobRun], JobRun], clock: Callable[[], float]
    ) -> None:
        self._store = store
        self._now = now
        self._clock = clock

    async def runs(self, begin: float, end: float) -> list[JobRun]:
        """Return the runs that were due in a time range, newest first, at most `MAX_RUNS`."""
        runs = await asyncio.to_thread(self._store[RunTable].between, begin, end, most=MAX_RUNS)
        return [self._now(run) for run in runs]

    async def scheduled_runs(self, begin: float, end: float) -> list[tuple[str, float]]:
        """Return the scheduled runs in a time range as pairs of job id and due time."""
        jobs = await asyncio.to_thread(self._jobs)
        return await asyncio.to_thread(scheduled_runs, jobs, max(begin, self._clock()), end)

    async def days(self, bounds: Sequence[float]) -> list[dict[str, int]]:
        """Count the runs between consecutive ``bounds`` (ascending epoch seconds).

        Each range has a count per state, and the number of scheduled runs as ``coming``.
        """
        return await asyncio.to_thread(self._count, bounds, self._clock())

    def _count(self, bounds: Sequence[float], now: float) -> list[dict[str, int]]:
        jobs, days = self._jobs(), []
        for begin, end in pairwise(bounds):
            day = self._store[RunTable].count(begin, end)
            if end > now and (count := count_coming(jobs, max(begin, now), end)):
                day["coming"] = count
            days.append(day)
        return days

    def _jobs(self) -> list[Job]:
        return [each.job for each in self._store[JobTable].all() if each.due is not None]
