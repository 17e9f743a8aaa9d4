"""REST routes that preview a flow's access, and read or change a deployment's sandbox."""

import asyncio
from pathlib import PurePath
from typing import Any, Literal

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler
from vgd_server.people import person_of

from vgd_kernel.features.deployments.errors import UnknownDeploymentError
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.routes.deployments import guard_stage
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model import FlowDocument
from vgd_kernel.services.confinement.access import Subject
from vgd_kernel.services.confinement.grants import Grants, SandboxChoice


class SandboxBody(Body):
    """A change to a sandbox; omitted fields are unchanged."""

    enabled: bool | None = None
    grants: Grants | None = None


class DraftBody(Body):
    """A flow as it would be deployed."""

    flow: list[dict[str, Any]]
    source: str | None = None
    folder: str | None = None
    sandbox: bool | None = None
    grants: Grants | None = None


class ReachBody(DraftBody):
    """A flow as it would be imported or scheduled."""

    place: Literal["imported", "jobs", "deployments"] = "imported"


class ReachHandler(VGDHandler):
    @allowed("flows:read", share="any")
    async def post(self) -> None:
        """Return what a flow accesses, and the sandbox node that applies the policy to it."""
        body = self.body(ReachBody)
        deployments = (await self.platform())[Deployments]
        access, entries = deployments.sandboxes.access, FlowDocument(body.flow).entries()
        is_guest = person_of(self).is_guest
        choice = access.changed(
            body.place, SandboxChoice(), body.sandbox, body.grants, is_guest=is_guest
        )
        place = (None, None) if is_guest else (body.source, body.folder)
        origin = await deployments.origin_of(*place) or Origin()
        subject = Subject(body.place, PurePath(origin.source).name, origin.folder, entries, choice)
        preview = await asyncio.to_thread(access.preview, subject)
        self.answer(preview | {"refused": []} if is_guest else preview)  # refusals describe files


class DeploymentReachHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def post(self, name: str) -> None:
        """Return what a flow would access if deployed under a name, which may be new."""
        body, is_guest = self.body(DraftBody), person_of(self).is_guest
        deployments = (await self.platform())[Deployments]
        access, entries = deployments.sandboxes.access, FlowDocument(body.flow).entries()
        choice = await deployments.sandbox_choice(
            name, body.sandbox, body.grants, is_guest=is_guest
        )
        origin = None if is_guest else await deployments.origin_of(body.source, body.folder)
        try:
            folder = origin.folder if origin else deployments.describe(name)["folder"] or ""
        except UnknownDeploymentError:
            folder = ""
        subject = Subject("deployments", name, folder, entries, choice, is_guest)
        self.answer(await asyncio.to_thread(access.reach, subject))


class SandboxHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        self.answer((await self.platform())[Deployments].describe(name)["sandbox"])

    @allowed("deployments:change")
    async def patch(self, name: str) -> None:
        """Switch the sandbox or replace the grants; closed to guests."""
        body, platform = self.body(SandboxBody), await self.platform()
        await guard_stage(self, platform, name)
        self.answer(await platform[Deployments].set_sandbox(name, body.enabled, body.grants))


ROUTES = [
    ("/sandbox/reach", ReachHandler),
    ("/deployments/{name}/reach", DeploymentReachHandler),
    ("/deployments/{name}/sandbox", SandboxHandler),
]
