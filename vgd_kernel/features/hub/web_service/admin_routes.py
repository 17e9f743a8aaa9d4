"""``/hub/vgd/api/…``: administrators' routes for the audit log, usage and limits of a hub.

The routes and responses match those of a server, so the same client works for both.
"""

import asyncio
import json
from typing import Any

from tornado import web
from vgd_server.access import refusal
from vgd_server.forwarding import API

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.audit.routes import MAX_ENTRIES, query_of
from vgd_kernel.features.hub.routes.usage import span_of
from vgd_kernel.features.hub.usage.limits import LimitError, Limits, limit_change, table_json
from vgd_kernel.features.hub.web_service.auth import HubHandler
from vgd_kernel.features.hub.web_service.periodic_tasks import PeriodicTasks
from vgd_kernel.services.server_discovery import WHOLE_HUB

NEEDED = "spaces:change"


class _AdminHandler(HubHandler):
    """Base handler for administrators, who may access every space."""

    who = ""

    @property
    def audit(self) -> AuditLog:
        log: AuditLog = self.settings["vgd_spaces"].audit
        return log

    @property
    def periodic_tasks(self) -> PeriodicTasks:
        periodic_tasks: PeriodicTasks = self.settings["vgd_periodic_tasks"]
        return periodic_tasks

    async def admit(self, permission: str) -> None:
        """Reject a user who lacks ``permission`` or ``spaces:change``."""
        user = await self.api_user()
        self.who = user["name"]
        for each in (NEEDED, permission):
            if each not in self.role_of(user):
                raise web.HTTPError(403, "%s", refusal(each))


class _Audit(_AdminHandler):
    async def get(self) -> None:
        await self.admit("audit:read")
        texts = [self.get_query_argument(*pair) for pair in (("after", "0"), ("limit", "1000"))]
        if not all(text.isdecimal() and len(text) < 20 for text in texts):
            raise web.HTTPError(400, "after and limit must be integers.")
        after, limit = map(int, texts)
        self.finish({"entries": await self.audit.entries(after, max(1, min(limit, MAX_ENTRIES)))})


class _Changes(_AdminHandler):
    async def get(self) -> None:
        await self.admit("audit:read")
        self.finish(await self.audit.changes(query_of(self)))


class _Usage(_AdminHandler):
    async def get(self) -> None:
        await self.admit("workers:read")
        span = span_of(self)
        await self.periodic_tasks.collect(fresh=True)
        self.finish(await asyncio.to_thread(self.periodic_tasks.usage.report, *span))


class _Limits(_AdminHandler):
    async def get(self) -> None:
        await self.admit("workers:read")
        table = await asyncio.to_thread(self.periodic_tasks.usage.limits.read)
        self.finish({"limits": table_json(table), "of_hub": {}})


class _Limit(_AdminHandler):
    _change: dict[str, Any] | None = None

    async def put(self, name: str) -> None:
        await self.admit("workers:change")
        try:
            fields = dict(json.loads(self.request.body).items())
        except ValueError, AttributeError, RecursionError:
            raise LimitError('Send a JSON object such as {"memory": "2GB"}.') from None
        before, after = await asyncio.to_thread(self.periodic_tasks.usage.limits.set, name, fields)
        await self._apply(name, before, after)
        self.finish(after.to_json())

    async def delete(self, name: str) -> None:
        await self.admit("workers:change")
        await self._apply(
            name, await asyncio.to_thread(self.periodic_tasks.usage.limits.remove, name), Limits()
        )
        self.set_status(204)

    async def _apply(self, name: str, before: Limits, after: Limits) -> None:
        self._change = limit_change(name, before, after)
        await self.periodic_tasks.apply_limits()

    def on_finish(self) -> None:
        self.audit.note(
            f"{self.request.method} {self.request.path}",
            self.get_status(),
            who=self.who,
            address=str(self.request.remote_ip),
            permission=NEEDED,
            change=self._change,
        )


def hub_routes(prefix: str) -> list[tuple[str, type[web.RequestHandler]]]:
    handlers = {
        "audit": _Audit, "audit/changes": _Changes, "usage": _Usage, "limits": _Limits,
        "limits/(.+)": _Limit,
    }  # fmt: skip
    return [(f"{prefix}{WHOLE_HUB}{API}{path}", handler) for path, handler in handlers.items()]
