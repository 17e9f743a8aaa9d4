"""The REST route for a deployment's log, which has the lines of its nodes and the platform."""

from __future__ import annotations

from vgd_server.access import allowed
from vgd_server.base import MAX_WAIT_S, VGDHandler

from vgd_kernel.features.deployments.service import Deployments


class LogsHandler(VGDHandler):
    """``/deployments/{name}/logs``."""

    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return the lines after a sequence number, optionally waiting for the first."""
        deployments = (await self.platform())[Deployments]
        after = int(self.query_number("after", 0))
        wait_s = self.query_number("wait_s", 0, most=MAX_WAIT_S, unit="s")
        records = await deployments.journal(name).wait("log", after=after, timeout_s=wait_s)
        logs = [{"seq": record.seq, **record.body} for record in records]
        self.answer({"logs": logs, "next": records[-1].seq if records else after})


ROUTES = [("/deployments/{name}/logs", LogsHandler)]
