"""REST routes that list and drain workers, and sign or revoke their certificates in bulk."""

from __future__ import annotations

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.audit.extension import Watch
from vgd_kernel.features.deployments.service import Deployments


class WorkersHandler(VGDHandler):
    """``/workers``."""

    @allowed("workers:read")
    async def get(self) -> None:
        """Return the workers; the first call starts the embedded cluster."""
        platform = await self.platform()
        self.answer(platform[Deployments].workers())


class DrainBody(Body):
    """A request to drain a worker, or to stop draining it."""

    on: bool = True


class DrainHandler(VGDHandler):
    """``/workers/{name}/drain``."""

    @allowed("workers:change")
    async def post(self, name: str) -> None:
        """Move what runs on a worker elsewhere, and place nothing new there."""
        body = self.body(DrainBody)
        platform = await self.platform()
        self.answer(await platform[Deployments].drain(name, on=body.on))


WATCHES = [("worker", Watch)]
ROUTES = [("/workers", WorkersHandler), ("/workers/{name}/drain", DrainHandler)]
