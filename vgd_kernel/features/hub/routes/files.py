"""REST routes for the files of a group's space, which has no JupyterLab."""

import asyncio
import base64
from pathlib import Path

from pydantic import Base64Bytes
from tornado import web
from vgd_server.access import allowed, has_permission, refusal
from vgd_server.base import Body, VGDHandler
from vgd_server.people import person_of

from vgd_kernel.features.hub.group_files import GroupFiles
from vgd_kernel.features.hub.spaces.permissions import GROUP
from vgd_kernel.features.jobs.extension import saving
from vgd_kernel.features.jobs.run_report import TABLES
from vgd_kernel.model.errors import FlowError


class FileBody(Body):
    """The content of a file."""

    content: Base64Bytes


class _Handler(VGDHandler):
    def files(self) -> GroupFiles:
        """Return the group's files. Personal spaces are refused: they hold private files."""
        if not person_of(self).space.startswith(GROUP):
            raise FlowError(
                "This is not a group's space. Specify one with --space, such as @plant, in a "
                "JupyterHub. Your own files are in JupyterLab's file browser."
            )
        return GroupFiles(Path(self.contents_manager.root_dir))


class FilesHandler(_Handler):
    @allowed("flows:read")
    async def get(self) -> None:
        folder = self.get_query_argument("folder", "")
        self.answer(await asyncio.to_thread(self.files().listing, folder))


class FileHandler(_Handler):
    """``/files/{path}``; a notebook is code that jobs run, so writing needs ``jobs:change``."""

    @allowed("flows:read")
    async def get(self, path: str) -> None:
        """Return a file. A backup holds secrets, so it requires ``jobs:change``."""
        if ".vgd.tar.gz" in path.lower() and not await has_permission(self, "jobs:change"):
            raise web.HTTPError(403, refusal("jobs:change"))
        content = await asyncio.to_thread(self.files().read, path)
        content = await self.settings["vgd_intake"].extract_from_file(content, path)
        self.sends_data = path.lower().endswith((*TABLES, ".report.html"))
        self.answer({"path": path, "content": base64.b64encode(content).decode()})

    @allowed("jobs:change")
    async def put(self, path: str) -> None:
        """Save a file, in place of one that is there."""
        files, body = self.files(), self.body(FileBody)
        content = await self.settings["vgd_intake"].extract_from_file(body.content, path)
        async with saving(self, path):
            saved = await asyncio.to_thread(files.write, path, content)
        self.answer(saved)

    @allowed("jobs:change")
    async def delete(self, path: str) -> None:
        await asyncio.to_thread(self.files().remove, path)
        self.set_status(204)
        self.finish()


ROUTES = [("/files", FilesHandler), ("/files/{path}", FileHandler)]
