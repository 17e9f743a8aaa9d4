"""Fallback routes for shares on a server outside a hub, where sharing is off.

In a hub, the server forwards these requests to the service (`web_service.share_routes`).
"""

from vgd_server.access import allowed
from vgd_server.base import VGDHandler

from vgd_kernel.model.errors import FlowError

ALONE = (
    "Sharing requires a JupyterHub, and this server is not part of one. To give users access "
    "here, assign them a role ([[rights.users]] in vgd.toml)."
)


class SharesHandler(VGDHandler):
    @allowed("spaces:read")
    async def get(self) -> None:
        await self.platform()
        self.answer({"shares": []})

    @allowed("spaces:share")
    async def post(self) -> None:
        await self.platform()
        raise FlowError(ALONE)


class ShareHandler(VGDHandler):
    @allowed("spaces:share")
    async def delete(self, id: str) -> None:
        await self.platform()
        raise FlowError(ALONE)


class ConfirmationHandler(VGDHandler):
    @allowed("spaces:share")
    async def post(self, id: str) -> None:
        await self.platform()
        raise FlowError(ALONE)


ROUTES = [
    ("/shares", SharesHandler),
    ("/shares/{id}", ShareHandler),
    ("/shares/{id}/confirmation", ConfirmationHandler),
]
