"""The REST route for the counters and status of a deployment's nodes."""

from __future__ import annotations

from vgd_server.access import allowed
from vgd_server.base import VGDHandler

from vgd_kernel.features.deployments.service import Deployments


class StatusHandler(VGDHandler):
    """``/deployments/{name}/status``."""

    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return the deployment and, while it runs, each node's counters and status."""
        deployments = (await self.platform())[Deployments]
        self.answer(await deployments.status(name))


ROUTES = [("/deployments/{name}/status", StatusHandler)]
