"""REST routes for a server's resource usage and limits."""

import asyncio
import time

from pydantic import ConfigDict
from tornado import web
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.audit.extension import note_change
from vgd_kernel.features.audit.periods import bounds
from vgd_kernel.features.hub.usage.limits import Limits, limit_change, table_json
from vgd_kernel.features.hub.usage.service import Usage


class LimitFields(Body):
    """Limits by resource. `LimitFile` validates them, so that all errors are the same."""

    model_config = ConfigDict(extra="allow")


def span_of(handler: web.RequestHandler) -> tuple[float, float]:
    """Parse a request's time range; raise `FlowError` if a phrase is invalid."""
    words = {name: handler.get_query_argument(name, "") for name in ("since", "until", "during")}
    return bounds(time.time(), **(words if any(words.values()) else {"during": "30 days"}))


class UsageHandler(VGDHandler):
    @allowed("workers:read")
    async def get(self) -> None:
        """Return the current and past usage of the server and each flow."""
        span, fresh = span_of(self), self.get_query_argument("fresh", "true") != "false"
        self.answer(await (await self.platform())[Usage].report(*span, fresh=fresh))


class LimitsHandler(VGDHandler):
    @allowed("workers:read")
    async def get(self) -> None:
        """Return the limits that are set here, and those that the hub sets for this space."""
        own, of_hub = await (await self.platform())[Usage].refresh()
        self.answer({"limits": table_json(own), "of_hub": table_json(of_hub)})


class LimitHandler(VGDHandler):
    @allowed("workers:change")
    async def put(self, name: str) -> None:
        """Set or remove limits of a flow or of the total; other limits are unchanged."""
        fields = self.body(LimitFields).model_extra or {}
        usage = (await self.platform())[Usage]
        before, after = await asyncio.to_thread(usage.file.set, name, fields)
        await usage.refresh()
        self._note(name, before, after)
        self.answer(after.to_json())

    @allowed("workers:change")
    async def delete(self, name: str) -> None:
        usage = (await self.platform())[Usage]
        before = await asyncio.to_thread(usage.file.remove, name)
        await usage.refresh()
        self._note(name, before, Limits())
        self.set_status(204)
        self.finish()

    def _note(self, name: str, before: Limits, after: Limits) -> None:
        note_change(self, limit_change(name, before, after))


ROUTES = [("/usage", UsageHandler), ("/limits", LimitsHandler), ("/limits/{path}", LimitHandler)]
