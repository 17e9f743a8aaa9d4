"""The REST route for the current user's identity and permissions."""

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


ROUTES = [("/me", MeHandler)]
