"""REST routes for the server group. Each server handles them itself, even without a leader."""

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.toolkit.units.times import Hours


class ServersHandler(VGDHandler):
    @allowed("servers:read")
    async def get(self) -> None:
        """Return the group's servers, if any, and the problem that blocks changes."""
        self.answer(await self.settings["vgd_platform"].describe_servers())

    @allowed("servers:change")
    async def delete(self) -> None:
        """Dissolve the group, and continue as the only server."""
        force = self.get_query_argument("force", "") == "true"
        await self.settings["vgd_platform"].dissolve(force=force)
        self.set_status(204)
        self.finish()


class ServerHandler(VGDHandler):
    @allowed("servers:change")
    async def delete(self, name: str) -> None:
        """Remove another server."""
        await self.settings["vgd_platform"].remove_server(name)
        self.set_status(204)
        self.finish()


class TokenBody(Body):
    """The lifetime of a join token."""

    hours: Hours = Field(default=1.0, gt=0, le=24 * 30)


class TokensHandler(VGDHandler):
    @allowed("servers:change")
    async def post(self) -> None:
        """Create a one-time join token; the first one starts etcd here."""
        lifetime_s = self.body(TokenBody).hours * 3600
        self.answer({"token": await self.settings["vgd_platform"].invite(lifetime_s)}, 201)


ROUTES = [
    ("/servers", ServersHandler),
    ("/servers/{name}", ServerHandler),
    ("/server-tokens", TokensHandler),
]
