"""The REST route that lists the installed node types."""

import asyncio
from collections.abc import Iterable
from os.path import isdir
from pathlib import Path

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry, installed
from vgd_kernel.services.confinement.config import Place
from vgd_kernel.services.palette_cache import cached_palette
from vgd_server.access import allowed
from vgd_server.base import VGDHandler
from vgd_server.people import person_of


def folder_types(
    handler: VGDHandler, folder: str, entries: Iterable[Entry] = (), place: Place = "deployments"
) -> Registry:
    """Return the node types that a flow in a folder would have; none of the folder's code runs.

    Raises:
        FlowError: The server has no such folder.
    """
    policy = handler.settings["vgd_settings"]().sandbox.policy(place)
    if person_of(handler).is_guest or policy.confined:
        return installed()
    root = Path(handler.settings["server_root_dir"]).expanduser().resolve()
    path = root / handler.own_path(folder, root)
    if not isdir(path) or not path.resolve().is_relative_to(root):  # noqa: PTH112 - any text
        raise FlowError(f"No folder {folder!r} on this server. Use a path below its root folder.")
    return installed().in_folder(path.resolve(), entries)


class PaletteHandler(VGDHandler):
    @allowed("flows:read", share="any", verbatim=True)
    async def get(self) -> None:
        registry = folder_types(self, self.get_query_argument("folder", ""))
        types = await asyncio.to_thread(cached_palette, registry)
        error = registry.load_error()
        self.answer({"types": types, **({"load_error": error} if error else {})})


ROUTES = [("/palette", PaletteHandler)]
