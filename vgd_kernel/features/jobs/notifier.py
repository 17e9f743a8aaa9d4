"""Sends a job's notifications when a run ends: to the log, a webhook, email or a deployed flow.

A notification stays in the store until delivery has finished, so it survives a restart.
"""

import asyncio
import contextlib
import hashlib
import logging
import sqlite3
from collections.abc import Iterable, Sequence
from datetime import datetime
from functools import partial
from pathlib import Path
from textwrap import shorten
from typing import Any

from vgd_kernel.features.jobs.delivery import WAITS_S, Notification, NotificationSender, SendToFlow
from vgd_kernel.features.jobs.mail import Attachment
from vgd_kernel.features.jobs.model import Job, JobRun, Notice, Occasion, utc_text
from vgd_kernel.features.jobs.report_attachments import attach_report
from vgd_kernel.features.jobs.run_page import result_text
from vgd_kernel.features.jobs.run_report import RunReport, report_url
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.runs import NoticeTable
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.toolkit.security.redaction import redact

logger = logging.getLogger(__name__)


class Notifier:
    """Sends the stored notifications. Use it on one event loop."""

    def __init__(
        self,
        table: NoticeTable,
        settings: ScheduleSettings,
        send: SendToFlow,
        root: Path = Path(),
        *,
        waits_s: Sequence[float] = WAITS_S,
    ) -> None:
        self._table = table
        self._settings = settings
        self._root = root
        self.sender = NotificationSender(settings, send, waits_s=waits_s)
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._pending: dict[int, tuple[Notice, asyncio.Event]] = {}

    async def send_pending(self) -> None:
        """Start sending the notifications that are new in the store."""
        for number, notice in (await asyncio.to_thread(self._table.all)).items():
            if number not in self._tasks:
                task = asyncio.get_running_loop().create_task(self._send(number, notice))
                self._tasks[number], self._pending[number] = task, (notice, asyncio.Event())

    async def close(self) -> None:
        """Stop; the next server sends the remaining notifications."""
        await cancel_and_wait(*self._tasks.values(), ignore_errors=True)

    async def _send(self, number: int, notice: Notice) -> None:
        try:
            await self._flush_outdated(number, notice)
            attachments, remarks = await self._attachments(notice)
            notification = Notification(
                to=notice.to,
                subject=subject(notice, self._settings),
                text="\n\n".join([text(notice, self._settings), *remarks]),
                topic=f"jobs/{notice.name}/{notice.on}",
                body=as_json(notice, self._settings),
                level=logging.ERROR if notice.on == "failure" else logging.INFO,
                attachments=attachments,
                id=hashlib.sha256(notice.model_dump_json().encode()).hexdigest()[:32],
            )
            record = partial(self._record, notice)
            if await self.sender.deliver(notification, record, self._pending[number][1]):
                await record("")
            await asyncio.to_thread(self._table.remove, number)
        finally:
            del self._tasks[number], self._pending[number]

    async def _flush_outdated(self, number: int, notice: Notice) -> None:
        """Finish earlier notifications of the opposite state now, so that none arrives later."""
        for at, (earlier, hurry) in list(self._pending.items()):
            is_same = (earlier.run.job, earlier.to) == (notice.run.job, notice.to)
            is_opposite = (earlier.on == "failure") != (notice.on == "failure")
            is_report = earlier.attach and earlier.on != "failure"  # it keeps all its attempts
            if at < number and at in self._tasks and is_same and is_opposite and not is_report:
                hurry.set()
                await asyncio.wait([self._tasks[at]])

    async def _record(self, notice: Notice, problem: str) -> None:
        await asyncio.to_thread(self._write_problem, notice, problem)

    def _write_problem(self, notice: Notice, problem: str) -> None:
        """Write a delivery problem to the run's record and log; an empty one clears the record."""
        if problem and notice.run.folder:
            log = self._root / notice.run.folder / LOG
            with (
                contextlib.suppress(OSError),
                log.open("a", encoding="utf-8", newline="\n") as file,
            ):
                file.write(f"--- notification to {notice.to}: {problem}\n")
        try:
            self._table.record_delivery(notice, problem)
        except (VgdError, sqlite3.Error) as error:  # the delivery continues
            logger.warning("Cannot update run %s: %s", notice.run.id, error)

    async def _attachments(self, notice: Notice) -> tuple[list[Attachment], list[str]]:
        if not notice.attach or notice.on == "failure":
            return [], []
        report = RunReport(self._root, notice.name, notice.run)
        try:
            return await asyncio.to_thread(attach_report, report, notice.name, notice.attach)
        except Exception:  # boundary: a notebook may hold anything; send the email anyway
            logger.exception("Could not generate the report of job %s", notice.name)
            return [], ["The report is not attached. See the server log for the reason."]


def as_json(notice: Notice, settings: ScheduleSettings | None = None) -> dict[str, Any]:
    """Return the JSON body for webhooks and flows: the occasion, the text and the run."""
    settings = settings or ScheduleSettings()
    return {
        "on": notice.on,
        "job": notice.name,
        "subject": subject(notice, settings),
        "text": text(notice, settings),
        "owner": notice.owner,
        "space": settings.space_name,
        "hub": settings.public_url,
        "link": link(notice, settings),
        "run": notice.run.model_dump(mode="json"),
    }


QUIET_S = 3600.0
"""A repeated failure notifies once, unless the runs are further apart than this: a job that runs
every minute sends one email in a night, and a daily job one each day."""

MAX_RESULTS = 20
MAX_ERROR_CHARACTERS = 4000

_VERBS = {"failure": "failed", "recovery": "recovered", "success": "succeeded"}


def occasion(run: JobRun, before: JobRun | None) -> Occasion | None:
    """Return ``failure`` or ``recovery`` if a finished run should be reported as one.

    ``before`` is the job's previous run that succeeded or failed. An interrupted run is always
    reported, because it may have done its work twice or only in part.
    """
    failed_before = before is not None and before.state == "failed"
    if run.state == "succeeded":
        return "recovery" if failed_before or run.interruption else None
    if run.state != "failed":
        return None
    if (
        failed_before
        and not run.interruption
        and before is not None
        and (run.finished or 0) - (before.finished or 0) < QUIET_S
        and _signature(run) == _signature(before)
    ):
        return None
    return "failure"


def _signature(run: JobRun) -> list[str]:
    """Return what identifies a failure. Words with digits, such as times and IDs, vary by run."""
    words = [word for word in run.error.split() if not any(map(str.isdigit, word))]
    return [run.failed_step, run.error_type, *words]


def notices(job: Job, run: JobRun, before: JobRun | None) -> Iterable[Notice]:
    """Return the notifications for a finished run; see `occasion` for the arguments."""
    succeeded: Occasion | None = "success" if run.state == "succeeded" else None
    occasions = [occasion(run, before), succeeded]
    return [
        Notice(
            to=each.to,
            on=on,
            name=job.name,
            run=run,
            owner=job.owner,
            attach=each.attach,
            include_error=each.include_error,
        )
        for each in job.notify
        for on in [one for one in occasions if one is not None and one in each.on][:1]
    ]


def subject(notice: Notice, settings: ScheduleSettings | None = None) -> str:
    """Return the subject line. On a hub, where job names repeat, it names the owner."""
    whose = f" of {notice.owner}" if notice.owner and settings and settings.space_name else ""
    return f"The job {notice.name}{whose} {_VERBS[notice.on]}"


def link(notice: Notice, settings: ScheduleSettings) -> str:
    """Return the URL of the run's report; empty if the server's public URL is unknown."""
    return report_url(settings, notice.run.job, notice.run.id) if settings.public_url else ""


def text(notice: Notice, settings: ScheduleSettings | None = None) -> str:
    """Return the text of a notification.

    An email has the error's text only on request, because that may quote code and data, and its
    recipients may be a report's readers.
    """
    settings = settings or ScheduleSettings()
    run = notice.run
    lines = [
        f"{subject(notice, settings)}.",
        "",
        f"Due: {_due_text(run)}",
        f"Run: {run.id}, attempt {run.attempt}",
    ]
    facts = {
        "Failed step": shorten(_masked(run.failed_step), 200),
        "Error type": shorten(_masked(run.error_type), 100),
        "Owner": notice.owner,
        "Space": settings.space_name,
        "Hub" if settings.space_name else "Server": settings.public_url,
        "Executed copy": run.output,
        "Report": link(notice, settings),
    }
    lines += [f"{name}: {value}" for name, value in facts.items() if value]
    for remark in filter(None, (run.interruption, run.warning and f"Warning: {run.warning}")):
        lines += ["", remark]
    if notice.on != "failure" and run.results:
        results = list(run.results.items())[:MAX_RESULTS]
        lines += ["", *(f"{name}: {shorten(result_text(value), 200)}" for name, value in results)]
    if run.error and not notice.to.startswith("mailto:"):
        lines += ["", run.error]
    elif run.error and notice.include_error:
        lines += ["", _masked(run.error)[:MAX_ERROR_CHARACTERS]]
    elif notice.on == "failure" and run.error:
        lines += ["", f"The job's owner can see the cause with: vgd job logs {run.job} {run.id}"]
    return "\n".join(lines)


def _due_text(run: JobRun) -> str:
    """Return the due time in the job's zone, or in UTC for a run without one."""
    if not run.due_time:
        return utc_text(run.due_s)
    return f"{datetime.fromisoformat(run.due_time):%Y-%m-%d %H:%M:%S %Z}"


def _masked(text: str) -> str:
    """Return a text as a viewer of the job would see it in the log."""
    from vgd_kernel.toolkit.security.hidden_values import masked_value  # slow to import

    return str(masked_value("error", redact(text)))
