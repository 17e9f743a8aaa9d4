"""The REST routes for the current user, which every JupyterLab page requests."""

from vgd_server.access import allowed, permissions
from vgd_server.base import VGDHandler
from vgd_server.people import person_of


class MeHandler(VGDHandler):
    @allowed("spaces:read", share="any")
    async def get(self) -> None:
        """Return the user's name and permissions, and the space that they are in."""
        person = person_of(self)
        self.answer(
            {
                "username": person.username,
                "name": person.name,
                "permissions": await permissions(self),
                "space": person.space,
            }
        )


class SpacesHandler(VGDHandler):
    @allowed("spaces:read")
    async def get(self) -> None:
        """Return the spaces that the user belongs in, and what is shared with them."""
        if not self.settings["vgd_platform"].is_deferred:
            await self.platform()  # in a hub, this forwards the request to the service
        self.answer({"user": self.user, "spaces": [], "shared": [], "reports": ""})


ROUTES = [("/me", MeHandler), ("/spaces", SpacesHandler)]
