"""Previews an unsaved job for the form, and lists upcoming runs for the calendar."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from cronsim.explain import Expression

from vgd_kernel.features.jobs.checks import Checks, read_job
from vgd_kernel.features.jobs.errors import FieldError
from vgd_kernel.features.jobs.model import CronTrigger, Job, JobPlan, JobRun, Trigger, trigger_text
from vgd_kernel.features.jobs.store.jobs import DueJob
from vgd_kernel.features.jobs.timetable import CronError, count_due, next_due
from vgd_kernel.model.cron import read_cron

NEXT_TIMES = 4
"""Number of due times in a preview."""

MOST_A_DAY = 24
"""Maximum upcoming runs per job and day in the calendar; more would be unreadable."""

MOST_COMING = 5000
"""Maximum upcoming runs in the calendar."""

DAY_S = 86_400.0


@dataclass(frozen=True, slots=True)
class Preview:
    """The feedback that the form shows while a job is edited.

    Attributes:
        problems: The field and message of each error.
        when: The trigger in words; empty if it is invalid.
        next: The next due times, seconds since the epoch.
        warnings: Likely mistakes that are accepted anyway.
    """

    problems: tuple[tuple[str, str], ...]
    when: str
    next: tuple[float, ...]
    warnings: tuple[str, ...] = ()


def preview(fields: Mapping[str, Any], checks: Checks, now: float) -> Preview:
    """Validate the possibly invalid `JobPlan` fields of an unsaved job; reads its target."""
    given = {"id": "new", "created": now}
    problems: dict[str, str] = {}
    # validation stops at the first error, so omit parts to find the others
    warnings = list[str]()
    for left_out in ("", "trigger", "parameters"):
        said = {name: value for name, value in fields.items() if name != left_out}
        try:
            checked = checks.check(read_job({**said, **given}), now)
            warnings = warnings or [
                *checks.undeclared(checked, checked.parameters),
                *checks.misplaced_pattern(checked),
            ]
        except FieldError as error:
            problems |= dict(error.problems)
    when, times = "", list[float]()
    try:  # the trigger alone, regardless of other errors
        job = read_job({**given, "target": "-", "trigger": fields.get("trigger", {"kind": "none"})})
        while len(times) < NEXT_TIMES:
            due = next_due(job, times[-1] if times else now)
            if due is None:
                break
            times.append(due)
        when = in_words(job.trigger)
    except (FieldError, CronError):
        pass  # already among the problems
    return Preview(tuple(problems.items()), when, tuple(times), tuple(warnings))


def defaults() -> dict[str, Any]:
    """Return the default fields of a job as JSON."""
    return JobPlan(target="-").model_dump(mode="json", exclude={"target"})


def in_words(trigger: Trigger) -> str:
    """Describe a trigger in plain English.

    >>> in_words(CronTrigger(cron="0 6 * * 1-5", timezone="Europe/Berlin"))
    'at 06:00 on Monday through Friday, Europe/Berlin'
    >>> in_words(CronTrigger(cron="@daily", timezone="UTC"))
    'at 00:00 every day, UTC'
    """
    if isinstance(trigger, CronTrigger):
        return f"{_cron_in_words(trigger.cron)}, {trigger.timezone}"
    return trigger_text(trigger.model_dump(mode="json"))


@lru_cache
def _cron_in_words(text: str) -> str:
    """Return a cron text in words; one that the library has none for stays as it is."""
    cron = read_cron(text)
    *fields, year = cron.fields
    fields[3] = fields[3].replace("?", "*")
    fields[5] = fields[5].replace("?", "*")
    nearest = fields[3][:-1] if fields[3][:-1].isdecimal() and fields[3][-1] == "W" else ""
    fields[3] = nearest or fields[3]
    try:
        said = str(Expression(fields).explain())
    except ValueError:
        return text
    if nearest:
        said = said.replace("on the ", "on the weekday nearest to the ", 1)
    return said[:1].lower() + said[1:] + (f" in {year}" if year != "*" else "")


def coming(jobs: Iterable[Job], begin: float, end: float) -> list[tuple[str, float]]:
    """Return the job id and due time of each scheduled run of unpaused jobs in ``[begin, end)``."""
    found: list[tuple[str, float]] = []
    for job in jobs:
        day, count, due = begin, 0, begin - 0.001
        while len(found) < MOST_COMING:
            later = next_due(job, due)
            if later is None or later >= end:
                break
            due = later
            if due >= day + DAY_S:
                day, count = day + (due - day) // DAY_S * DAY_S, 0
            if count == MOST_A_DAY:
                due = day + DAY_S - 1
                continue
            count += 1
            found.append((job.id, due))
    return found


def count_coming(jobs: Iterable[Job], begin: float, end: float) -> int:
    """Count the scheduled runs in a time range; see `coming`."""
    count = 0
    for job in jobs:
        with suppress(CronError):  # the zones of this machine have changed
            count += count_due(job, begin, end)
    return count


def describe(
    found: DueJob, last: JobRun | None, problem: str = "", unapproved: Iterable[str] = ()
) -> dict[str, Any]:
    """Return a job as JSON, with its next due time, its last run, and why it cannot run."""
    return {
        **found.job.model_dump(mode="json"),
        "when": in_words(found.job.trigger),
        "problem": problem,
        **({"unapproved": list(unapproved)} if unapproved else {}),
        "next_run": found.due,
        "last_run": None if last is None else last.model_dump(mode="json"),
    }
