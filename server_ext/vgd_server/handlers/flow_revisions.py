"""REST routes that commit, list, read and move a flow file's revisions, numbered from 1."""

import asyncio
import time
from dataclasses import asdict
from pathlib import Path
from typing import Any

from pydantic import Field

from vgd_kernel.services.revisions import FlowRevision, RevisionStore
from vgd_server.access import allowed
from vgd_server.base import Body, BodyError, VGDHandler
from vgd_server.people import person_of


class CommitBody(Body):
    """A flow to commit."""

    path: str = Field(min_length=1)
    message: str = Field(default="", max_length=2000)
    flow: list[dict[str, Any]]


class MoveBody(Body):
    """A file that was renamed."""

    path: str = Field(min_length=1)
    to: str = Field(min_length=1)


class _Handler(VGDHandler):
    async def revisions(self) -> RevisionStore:
        return (await self.platform()).revisions

    def key(self, path: str) -> str:
        """Return the revision key of a file in the contents manager: its absolute path."""
        name = path.split(":", 1)[-1].strip("/")  # without the drive of live co-editing, `RTC:`
        root = getattr(self.contents_manager, "root_dir", None)
        return str(Path(root, name).resolve()) if root else f"contents:{name}"

    def path_of_query(self) -> str:
        """Return the key of the file that the query names.

        Raises:
            BodyError: It names none.
        """
        path = self.get_query_argument("path", "")
        if not path:
            raise BodyError(
                "The query parameter path is required. Add ?path=FILE.",
                [{"field": "path", "text": "is missing"}],
            )
        return self.key(path)


class FlowRevisionsHandler(_Handler):
    @allowed("flows:read")
    async def get(self) -> None:
        """Return the revisions of a file, newest first, without their flows."""
        key = self.path_of_query()
        store = await self.revisions()
        revisions = await asyncio.to_thread(store.all, key)
        self.answer({"revisions": [asdict(revision) for revision in revisions]})

    @allowed("flows:change")
    async def post(self) -> None:
        """Store a flow as the next revision of a file."""
        body = self.body(CommitBody)
        store = await self.revisions()

        def commit() -> FlowRevision:
            return store.commit(
                self.key(body.path),
                body.flow,
                message=body.message,
                author=person_of(self).name,
                now=time.time(),
            )

        self.answer(asdict(await asyncio.to_thread(commit)), 201)


class FlowRevisionHandler(_Handler):
    @allowed("flows:read")
    async def get(self, number: str) -> None:
        key = self.path_of_query()
        store = await self.revisions()
        revision = self.path_number("number", number)
        self.answer({"flow": await asyncio.to_thread(store.entries, key, revision)})


class FlowRevisionMoveHandler(_Handler):
    @allowed("flows:change")
    async def post(self) -> None:
        """Let the revisions follow a renamed file."""
        body = self.body(MoveBody)
        store = await self.revisions()
        await asyncio.to_thread(store.move, self.key(body.path), self.key(body.to))
        self.set_status(204)
        self.finish()


ROUTES = [
    ("/flow-revisions", FlowRevisionsHandler),
    ("/flow-revisions/move", FlowRevisionMoveHandler),
    ("/flow-revisions/{number}", FlowRevisionHandler),
]
