"""Who is told what when a run has ended. Pure."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from textwrap import shorten

from vgd_kernel.features.jobs.model import Job, JobRun, Notice, Occasion, utc_text
from vgd_kernel.features.jobs.run_page import result_text
from vgd_kernel.features.jobs.run_report import report_url
from vgd_kernel.features.jobs.settings import ScheduleSettings

QUIET_S = 3600.0
"""Consecutive failures notify once, unless they are further apart than this: a job that runs every
minute sends one email in a night, and a daily job one each day."""

MOST_RESULTS = 20
"""Maximum results in the text of a notification."""

_HAPPENED = {"failure": "failed", "recovery": "recovered", "success": "succeeded"}


def occasion(run: JobRun, before: JobRun | None) -> Occasion | None:
    """Return ``failure`` or ``recovery`` if a finished run should be reported as one.

    ``before`` is the job's previous run that succeeded or failed.
    """
    failed_before = before is not None and before.state == "failed"
    if run.state == "succeeded":
        return "recovery" if failed_before else None
    if run.state != "failed":
        return None
    if (
        failed_before
        and before is not None
        and (run.finished or 0) - (before.finished or 0) < QUIET_S
    ):
        return None
    return "failure"


def notices(job: Job, run: JobRun, before: JobRun | None) -> Iterable[Notice]:
    """Return the notifications for a finished run; see `occasion` for the arguments."""
    succeeded: Occasion | None = "success" if run.state == "succeeded" else None
    occasions = [occasion(run, before), succeeded]
    return [
        Notice(to=each.to, on=on, name=job.name, run=run, owner=job.owner, attach=each.attach)
        for each in job.notify
        for on in [one for one in occasions if one is not None and one in each.on][:1]
    ]


def subject(notice: Notice, settings: ScheduleSettings | None = None) -> str:
    """Return the subject line. On a hub, where job names repeat, it names the owner."""
    whose = f" of {notice.owner}" if notice.owner and settings and settings.space_name else ""
    return f"The job {notice.name}{whose} {_HAPPENED[notice.on]}"


def link(notice: Notice, settings: ScheduleSettings) -> str:
    """Return the URL of the run's report; empty if the server's public URL is unknown."""
    return report_url(settings, notice.run.job, notice.run.id) if settings.public_url else ""


def text(notice: Notice, settings: ScheduleSettings | None = None) -> str:
    """Return the text of a notification.

    An email leaves out the error, which may quote code: its recipients are a report's readers.
    """
    settings = settings or ScheduleSettings()
    run = notice.run
    due = utc_text(
        datetime.fromisoformat(run.due_time).timestamp() if run.due_time else run.scheduled
    )
    lines = [
        f"{subject(notice, settings)}.",
        "",
        f"Due: {due}",
        f"Run: {run.id}, attempt {run.attempt}",
    ]
    facts = {
        "Owner": notice.owner,
        "Space": settings.space_name,
        "Hub" if settings.space_name else "Server": settings.public_url,
        "Executed copy": run.output,
        "Report": link(notice, settings),
    }
    lines += [f"{name}: {value}" for name, value in facts.items() if value]
    if notice.on != "failure" and run.results:
        results = list(run.results.items())[:MOST_RESULTS]
        lines += ["", *(f"{name}: {shorten(result_text(value), 200)}" for name, value in results)]
    if run.error and not notice.to.startswith("mailto:"):
        lines += ["", run.error]
    elif notice.on == "failure" and run.error:
        lines += ["", f"The job's owner can see the cause with: vgd job logs {run.job} {run.id}"]
    return "\n".join(lines)
