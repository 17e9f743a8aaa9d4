"""``POST /moves``: updates the references to a file or folder that was renamed or moved."""

import asyncio
import os
from pathlib import Path

from pydantic import Field
from tornado import web

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.moves import Move
from vgd_server.access import allowed, has_permission, refusal
from vgd_server.base import Body, VGDHandler
from vgd_server.moves import locate

_PATH = r"^[^\x00]+$"


class MoveBody(Body):
    """The old and new path of a file or folder; ``to`` is null after a deletion."""

    path: str = Field(pattern=_PATH, max_length=4096)
    to: str | None = Field(pattern=_PATH, max_length=4096)


class MovesHandler(VGDHandler):
    @allowed("flows:change")
    async def post(self) -> None:
        """Update the references to a file or folder that has moved."""
        body = self.body(MoveBody)
        platform = await self.platform()
        root = platform.root
        old = await asyncio.to_thread(locate, root, body.path)
        new = None if body.to is None else await asyncio.to_thread(locate, root, body.to)
        if root.is_relative_to(old) or (new is not None and new.is_relative_to(old)):
            raise FlowError(
                f"Invalid move of {body.path}: the server's root folder cannot move, and a folder "
                "cannot move into itself. Correct the paths."
            )
        if await asyncio.to_thread(os.path.lexists, old):
            await self._check_name_was_reused(body.path, new)
        if new is not None:
            await platform.follow_move(Move(old, new))
        self.answer({"path": _below(root, old), "to": new and _below(root, new)})

    async def _check_name_was_reused(self, path: str, new: Path | None) -> None:
        """Refuse a move that did not happen on this disk, as on another server of a group."""
        if new is not None and not await asyncio.to_thread(os.path.lexists, new):
            raise FlowError(f"{path} still exists. Move it first.")
        # If both files exist, this amounts to choosing what jobs and deployments run.
        for permission in ("jobs:change", "deployments:change"):
            if not await has_permission(self, permission):
                raise web.HTTPError(403, refusal(permission))


def _below(root: Path, path: Path) -> str | None:
    return path.relative_to(root).as_posix() if path.is_relative_to(root) else None


ROUTES = [("/moves", MovesHandler)]
