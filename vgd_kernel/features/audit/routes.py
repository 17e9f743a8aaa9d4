"""The audit log."""

from __future__ import annotations

import time

from tornado import web
from vgd_server.access import allowed
from vgd_server.base import VGDHandler

from vgd_kernel.features.audit.changes import FILTERS, Question
from vgd_kernel.features.audit.log import AuditLog

MOST = 10_000
"""Entries of one answer."""


def question_of(handler: web.RequestHandler) -> Question:
    """Return what the query of a request asks the log.

    Raises:
        FlowError: Its words mean no time.
    """
    return Question.of(
        {name: handler.get_query_argument(name, "") for name in FILTERS}, time.time()
    )


class _Reading(VGDHandler):
    async def audit_log(self) -> AuditLog:
        """Return the log; the server that runs the platform has it."""
        await self.platform()
        log: AuditLog = self.settings["vgd_audit"]()
        return log


class AuditHandler(_Reading):
    """``/audit``."""

    @allowed("audit:read")
    async def get(self) -> None:
        """Return the entries after a number, oldest first."""
        log = await self.audit_log()
        after = int(self.query_number("after", 0))
        limit = int(self.query_number("limit", 1000, most=MOST))
        self.answer({"entries": await log.entries(after, max(1, limit))})


class ChangesHandler(_Reading):
    """``/audit/changes``."""

    @allowed("audit:read")
    async def get(self) -> None:
        """Return who changed what, by time, person and thing."""
        self.answer(await (await self.audit_log()).changes(question_of(self)))


ROUTES = [("/audit", AuditHandler), ("/audit/changes", ChangesHandler)]
