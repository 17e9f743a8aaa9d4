"""REST routes for the starter flow templates."""

import asyncio

from tornado import web

from vgd_kernel.model.registry import installed
from vgd_server.access import allowed
from vgd_server.base import VGDHandler


class StartersHandler(VGDHandler):
    @allowed("flows:read", verbatim=True)
    async def get(self) -> None:
        """Return a summary card for each starter."""
        from vgd_kernel.services.starters import starters

        cards = await asyncio.to_thread(
            lambda: [{"name": name, **starter.card()} for name, starter in starters().items()]
        )
        self.answer({"starters": cards})


class StarterHandler(VGDHandler):
    @allowed("flows:read", verbatim=True)
    async def get(self, name: str) -> None:
        """Return a starter's flow and files. The client saves them with its own permissions."""
        from vgd_kernel.services.starters import starters

        starter = (await asyncio.to_thread(starters)).get(name)
        if starter is None:
            raise web.HTTPError(
                404, f"Unknown starter. Available starters: {', '.join(starters())}."
            )
        self.answer(
            await asyncio.to_thread(
                lambda: {"flow": starter.entries(installed()), "files": starter.files()}
            )
        )


ROUTES = [("/starters", StartersHandler), ("/starters/{name}", StarterHandler)]
