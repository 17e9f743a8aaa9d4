"""REST routes for a deployment's revisions, which are immutable and numbered from 1."""

from __future__ import annotations

import asyncio
from typing import Any

from vgd_server.access import allowed
from vgd_server.base import VGDHandler

from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision


class RevisionsHandler(VGDHandler):
    """``/deployments/{name}/revisions``."""

    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return all revisions, oldest first, without their flows."""
        platform = await self.platform()
        revisions = await platform[Deployments].revisions(name)
        self.answer({"revisions": [_describe(revision) for revision in revisions]})


class RevisionHandler(VGDHandler):
    """``/deployments/{name}/revisions/{revision}``."""

    @allowed("deployments:read", share="deployment")
    async def get(self, name: str, number: str) -> None:
        """Return one revision with its flow, without secrets even if it awaits its migration."""
        platform = await self.platform()
        revision = await platform[Deployments].revision(name, self.path_number("revision", number))
        table = platform.store[DeploymentTable]
        flow = await asyncio.to_thread(table.take_out, name, revision.flow)
        self.answer({**_describe(revision), "flow": flow})


def _describe(revision: Revision) -> dict[str, Any]:
    return {
        "number": revision.number,
        "strict": revision.strict,
        "labels": dict(revision.placement.labels),
        "environment": sorted(revision.environment),  # names only: values may be secret
        "owner": revision.owner,
        "created": revision.created,
        "nodes": len(revision.flow),
    }


ROUTES = [
    ("/deployments/{name}/revisions", RevisionsHandler),
    ("/deployments/{name}/revisions/{revision}", RevisionHandler),
]
