"""REST routes for the current and past snapshots of the mesh."""

import msgspec
from vgd_server.access import allowed
from vgd_server.base import VGDHandler

from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.mesh.survey import Survey


class MeshHandler(VGDHandler):
    @allowed("workers:read")
    async def get(self) -> None:
        """Return a current or past snapshot, starting the embedded cluster if needed."""
        at_s = self.query_number("at", -1.0)
        platform = await self.platform()
        platform[Deployments].ensure_cluster()
        snapshot = await (platform[Survey].now() if at_s < 0 else platform[Survey].at(at_s))
        self.answer(msgspec.to_builtins(snapshot))


class MeshHistoryHandler(VGDHandler):
    @allowed("workers:read")
    async def get(self) -> None:
        """Return what has changed over the last day."""
        platform = await self.platform()
        self.answer(await platform[Survey].timeline())


ROUTES = [("/mesh", MeshHandler), ("/mesh/history", MeshHistoryHandler)]
