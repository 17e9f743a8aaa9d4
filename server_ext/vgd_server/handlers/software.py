"""The REST route for the package versions that deployments and jobs run with."""

import asyncio

from vgd_kernel.services.software import software
from vgd_server.access import allowed
from vgd_server.base import VGDHandler


class SoftwareHandler(VGDHandler):
    @allowed("flows:read", verbatim=True)
    async def get(self) -> None:
        """Describe the installation of the process that manages deployments and jobs."""
        await self.platform()  # forwards the request if that is another process
        names = map(self.get_query_arguments, ("module", "type"))
        self.answer(await asyncio.to_thread(software, *names))


ROUTES = [("/software", SoftwareHandler)]
