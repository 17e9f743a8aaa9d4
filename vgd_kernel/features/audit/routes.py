"""REST routes that read the audit log, and `FlowWatch`, which records flow file changes in it."""

import asyncio
import time

from jupyter_server.utils import ensure_async
from tornado import web
from vgd_server.access import allowed
from vgd_server.base import VGDHandler

from vgd_kernel.features.audit.differences import NODES, Facts
from vgd_kernel.features.audit.extension import StoredWatch, node_facts
from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.audit.search import FILTERS, ChangeQuery
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import FlowDocument

MAX_ENTRIES = 10_000


def query_of(handler: web.RequestHandler) -> ChangeQuery:
    """Parse a request's filters; raise `FlowError` if a time phrase is invalid."""
    return ChangeQuery.of(
        {name: handler.get_query_argument(name, "") for name in FILTERS}, time.time()
    )


class _AuditLogHandler(VGDHandler):
    async def audit_log(self) -> AuditLog:
        """Return the log, which belongs to the server that runs the platform."""
        await self.platform()
        log: AuditLog = self.settings["vgd_audit"]()
        return log


class AuditHandler(_AuditLogHandler):
    @allowed("audit:read")
    async def get(self) -> None:
        """Return the entries after a number, oldest first."""
        log = await self.audit_log()
        after = int(self.query_number("after", 0))
        limit = int(self.query_number("limit", 1000, most=MAX_ENTRIES))
        self.answer({"entries": await log.entries(after, max(1, limit))})


class ChangesHandler(_AuditLogHandler):
    @allowed("audit:read")
    async def get(self) -> None:
        """Return changes, filtered by time, user and resource."""
        self.answer(await (await self.audit_log()).changes(query_of(self)))


class FlowWatch(StoredWatch):
    """Describes changes of flow files for the audit log."""

    async def read(self, key: str) -> Facts | None:
        """Return the nodes of a flow file."""
        try:
            file = await ensure_async(
                self.handler.contents_manager.get(key, type="file", format="text")
            )
            document = await asyncio.to_thread(FlowDocument.from_json, file["content"])
        except web.HTTPError, VgdError:
            return None
        return {NODES: await asyncio.to_thread(node_facts, document.entries())}

    async def after(self) -> Facts | None:
        """Read the file again, or use the request body for a revision or a rename."""
        if self.subject.key:
            return await super().after()
        body = self.body
        self.key = str(body.get("path", ""))
        return {field: body.get(field) for field in ("message", "to")}


WATCHES = [("flow", FlowWatch)]
ROUTES = [("/audit", AuditHandler), ("/audit/changes", ChangesHandler)]
