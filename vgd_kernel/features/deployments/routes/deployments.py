"""REST routes that deploy, inspect, start, stop, scale, move, roll back and delete flows."""

import asyncio
from typing import Any

from tornado import web
from vgd_server.access import allowed, has_permission, refusal
from vgd_server.base import Body, VGDHandler
from vgd_server.people import person_of

from vgd_kernel.app import Platform, check_flow
from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.audit.differences import NODES, Facts, Hidden
from vgd_kernel.features.audit.extension import StoredWatch, node_facts
from vgd_kernel.features.deployments.consents import IMPLIED, Consent
from vgd_kernel.features.deployments.control.placement_events import Move
from vgd_kernel.features.deployments.device_values import Changes
from vgd_kernel.features.deployments.partition_map import MAIN
from vgd_kernel.features.deployments.replicas import partition_of
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.saved_contexts import restart_without
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.confinement.grants import Grants
from vgd_kernel.toolkit.distribution.placement import Placement


class DeploymentBody(Body):
    """A flow to be deployed."""

    flow: list[dict[str, Any]]
    placement: Placement | None = None
    environment: dict[str, str] | None = None
    strict: bool = False
    kind: DeployKind = "nodes"
    rollout: RolloutPlan | None = None
    source: str | None = None
    folder: str | None = None
    sandbox: bool | None = None
    grants: Grants | None = None
    public: bool | None = None
    device_environment: Changes | None = None
    device_secrets: Changes | None = None
    confirm: tuple[Consent, ...] = IMPLIED


class ScaleBody(Body):
    """The desired number of replicas of a partition."""

    replicas: int
    partition: str = MAIN


class ClearContextBody(Body):
    """The context keys to delete; all if empty."""

    keys: list[str]


class RollbackBody(Body):
    """The revision to go back to."""

    revision: int
    confirm: tuple[Consent, ...] = IMPLIED


async def guard_stage(handler: VGDHandler, platform: Platform, name: str) -> None:
    """Respond with 403 if the deployment is a stage and the user may not promote."""
    outcome = platform[Deployments].rollouts.outcome(name)
    if outcome and outcome.stage and not await has_permission(handler, "deployments:promote"):
        raise web.HTTPError(403, refusal("deployments:promote"))


class DeploymentsHandler(VGDHandler):
    @allowed("deployments:read", share="any")
    async def get(self) -> None:
        deployments = (await self.platform())[Deployments]
        rows = deployments.all()
        if deployments.overviews is not None:
            overviews = await deployments.overviews(rows)
            rows = [row | {"overview": overviews[row["name"]]} for row in rows]
        self.answer({"deployments": rows})


class DeploymentHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        platform = await self.platform()
        self.answer(platform[Deployments].describe(name))

    @allowed("deployments:change", share="deployment")
    async def put(self, name: str) -> None:
        """Deploy and start a new revision; a flow with errors is rejected.

        With ``strict``, that includes unknown types and dangling wires.
        """
        body = self.body(DeploymentBody)
        document = FlowDocument(body.flow)
        platform = await self.platform()
        await guard_stage(self, platform, name)
        source, folder = (
            path and self.own_path(path, platform.root) for path in (body.source, body.folder)
        )
        origin = await platform[Deployments].origin_of(source, folder)
        registry, is_guest = installed(), person_of(self).is_guest
        is_confined = body.sandbox or platform.settings.sandbox.policy("deployments").confined
        if not (is_guest or is_confined):
            registry = registry.in_folder(
                platform.root / (origin.folder if origin else ""), document, may_run=True
            )
        refuse(await asyncio.to_thread(check_flow, document, registry), strict=body.strict)
        deployed = await platform[Deployments].put(
            name,
            body.flow,
            placement=body.placement,
            environment=body.environment,
            owner=self.user,
            strict=body.strict,
            kind=body.kind,
            rollout=body.rollout,
            sandbox=body.sandbox,
            grants=body.grants,
            public=body.public,
            is_guest=is_guest,
            origin=origin,
            device_environment=body.device_environment,
            device_secrets=body.device_secrets,
            confirm=body.confirm,
        )
        self.answer(deployed, 201 if deployed["revision"] == 1 else 200)

    @allowed("deployments:change")
    async def delete(self, name: str) -> None:
        platform = await self.platform()
        await guard_stage(self, platform, name)
        await platform[Deployments].remove(name)
        self.set_status(204)
        self.finish()


class NodesHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        platform = await self.platform()
        self.answer({"nodes": platform[Deployments].homes(name)})


class StartHandler(VGDHandler):
    @allowed("deployments:run", share="deployment")
    async def post(self, name: str) -> None:
        """Set a deployment's desired state to running."""
        platform = await self.platform()
        self.answer(await platform[Deployments].set_desired(name, running=True))


class ClearContextHandler(VGDHandler):
    @allowed("deployments:run", share="deployment")
    async def post(self, name: str) -> None:
        """Restart a deployment without some of its context keys."""
        keys, platform = self.body(ClearContextBody).keys, await self.platform()
        states = platform.store[StateTable]
        self.answer(await restart_without(platform[Deployments], states, name, keys))


class StopHandler(VGDHandler):
    @allowed("deployments:run", share="deployment")
    async def post(self, name: str) -> None:
        """Set a deployment's desired state to stopped."""
        platform = await self.platform()
        self.answer(await platform[Deployments].set_desired(name, running=False))


class ScaleHandler(VGDHandler):
    @allowed("deployments:change", share="deployment")
    async def post(self, name: str) -> None:
        """Change a partition's replica count; the remaining replicas keep running."""
        body = self.body(ScaleBody)
        platform = await self.platform()
        self.answer(await platform[Deployments].scale(name, body.partition, body.replicas))


class RollbackHandler(VGDHandler):
    @allowed("deployments:change", share="deployment")
    async def post(self, name: str) -> None:
        """Deploy an older revision again, as a new revision."""
        body = self.body(RollbackBody)
        rollback = (await self.platform())[Deployments].rollback
        self.answer(await rollback(name, body.revision, owner=self.user, confirm=body.confirm))


class DeploymentWatch(StoredWatch):
    async def begin(self) -> None:
        """Read the deployment; a promotion changes that of the stage."""
        if self.subject.action == "promoted":
            self.key += f".{self.body.get('to')}"
        await super().begin()

    async def read(self, key: str) -> Facts | None:
        """Return the desired state of a deployment."""
        platform = await self.handler.platform()
        table, sandboxes = platform.store[DeploymentTable], platform[Deployments].sandboxes

        def read() -> Facts | None:
            row = table.get(key)
            revision = None if row is None else table.revision(key, row.revision)
            if row is None or revision is None:
                return None
            variables = dict(revision.environment) | {
                f"{name} of {device}": reference
                for kind in (revision.devices.environment, revision.devices.secrets)
                for device, own in kind.items()
                for name, reference in own.items()
            }
            return {
                "revision": row.revision,
                "state": row.desired,
                "replicas": dict(row.replicas),
                "placement": revision.placement.model_dump(exclude_defaults=True),
                "environment": {name: Hidden(text) for name, text in variables.items()},
                **sandboxes.choice(key).facts(),
                NODES: node_facts(revision.flow),
            }

        return await asyncio.to_thread(read)


WATCHES = [("deployment", DeploymentWatch)]


class StatusHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return the deployment and, while it runs, each node's counters and status."""
        deployments = (await self.platform())[Deployments]
        self.answer(await deployments.status(name))


class MoveBody(Body):
    """The replica to move."""

    replica: int
    partition: str = MAIN


class MoveHandler(VGDHandler):
    @allowed("workers:change")
    async def post(self, name: str) -> None:
        """Move a replica to the best other worker that fits; without one it stays."""
        body = self.body(MoveBody)
        deployments = (await self.platform())[Deployments]
        deployments.describe(name)
        item = deployments.controller.machine.items.get(name)
        copies = {}
        if item:
            copies = {(partition_of(c.id), c.replica): c.id for c in item.wanted()}
        if (body.partition, body.replica) not in copies:
            raise FlowError(
                f'"{name}" has no replica {body.replica} of partition "{body.partition}". Check '
                "the deployment's status for its replicas."
            )
        await deployments.controller.post(Move(copies[body.partition, body.replica])).wait()
        self.answer(deployments.describe(name))


class RevisionsHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return all revisions, oldest first, without their flows."""
        platform = await self.platform()
        revisions = await platform[Deployments].revisions(name)
        self.answer({"revisions": [_describe_revision(revision) for revision in revisions]})


class RevisionHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str, number: str) -> None:
        """Return one revision with its flow."""
        platform = await self.platform()
        revision = await platform[Deployments].revision(name, self.path_number("revision", number))
        self.answer({**_describe_revision(revision), "flow": revision.flow})


def _describe_revision(revision: Revision) -> dict[str, Any]:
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
    ("/deployments", DeploymentsHandler),
    ("/deployments/{name}", DeploymentHandler),
    ("/deployments/{name}/nodes", NodesHandler),
    ("/deployments/{name}/start", StartHandler),
    ("/deployments/{name}/clear-context", ClearContextHandler),
    ("/deployments/{name}/stop", StopHandler),
    ("/deployments/{name}/scale", ScaleHandler),
    ("/deployments/{name}/rollback", RollbackHandler),
    ("/deployments/{name}/move", MoveHandler),
    ("/deployments/{name}/status", StatusHandler),
    ("/deployments/{name}/revisions", RevisionsHandler),
    ("/deployments/{name}/revisions/{revision}", RevisionHandler),
]
