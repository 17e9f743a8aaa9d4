"""Sends a job's notifications when a run ends: to the log, a webhook, email or a deployed flow.

A notification stays in the store until delivery has finished, so it survives a restart.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import sqlite3
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.courier import WAITS_S, Courier, Letter, SendToFlow
from vgd_kernel.features.jobs.enclosing import enclose
from vgd_kernel.features.jobs.mail import Attachment
from vgd_kernel.features.jobs.model import Notice
from vgd_kernel.features.jobs.run_report import RunReport
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.notices import NoticeTable
from vgd_kernel.features.jobs.telling import link, subject, text
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.tasks import cancel_and_wait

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
        self.courier = Courier(settings, send, waits_s=waits_s)
        self._telling: dict[int, asyncio.Task[None]] = {}

    async def look(self) -> None:
        """Start sending the notifications that are new in the store."""
        for number, notice in (await asyncio.to_thread(self._table.all)).items():
            if number not in self._telling:
                task = asyncio.get_running_loop().create_task(self._tell(number, notice))
                self._telling[number] = task

    async def close(self) -> None:
        """Stop; the next server sends the remaining notifications."""
        await cancel_and_wait(*self._telling.values(), ignore_errors=True)

    async def _tell(self, number: int, notice: Notice) -> None:
        try:
            attachments, remarks = await self._enclose(notice)
            letter = Letter(
                to=notice.to,
                subject=subject(notice, self._settings),
                text="\n\n".join([text(notice, self._settings), *remarks]),
                topic=f"jobs/{notice.name}/{notice.on}",
                body=as_json(notice, self._settings),
                level=logging.ERROR if notice.on == "failure" else logging.INFO,
                attachments=attachments,
            )
            record = partial(self._record, notice)
            if await self.courier.deliver(letter, record):
                await record("")
            await asyncio.to_thread(self._table.remove, number)
        finally:
            del self._telling[number]

    async def _record(self, notice: Notice, problem: str) -> None:
        await asyncio.to_thread(self._write_problem, notice, problem)

    def _write_problem(self, notice: Notice, problem: str) -> None:
        """Report a problem to the job's owner, in the run's record and its log; empty: none."""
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

    async def _enclose(self, notice: Notice) -> tuple[list[Attachment], list[str]]:
        if not notice.attach or notice.on == "failure":
            return [], []
        report = RunReport(self._root, notice.name, notice.run)
        try:
            return await asyncio.to_thread(enclose, report, notice.name, notice.attach)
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
