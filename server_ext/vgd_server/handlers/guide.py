"""The REST route that serves the guide notebooks bundled with the package."""

import asyncio
from base64 import b64encode

from vgd_kernel.services.guide_copy import guide_copy
from vgd_server.access import allowed
from vgd_server.base import VGDHandler


class GuideHandler(VGDHandler):
    @allowed("flows:read", verbatim=True)
    async def get(self) -> None:
        """Return the notebooks and their data files, for JupyterLab to save for the user."""
        self.answer({"files": await asyncio.to_thread(_contents)})


def _contents() -> dict[str, str]:
    return {name: b64encode(data).decode() for name, data in guide_copy().items()}


ROUTES = [("/guide", GuideHandler)]
