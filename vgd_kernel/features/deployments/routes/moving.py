"""The REST route that moves one replica of a deployment to another worker."""

from __future__ import annotations

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.deployments.control.machine_events import Move
from vgd_kernel.features.deployments.copies import partition_of
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.homes import MAIN


class MoveBody(Body):
    """The replica to move."""

    replica: int
    partition: str = MAIN


class MoveHandler(VGDHandler):
    """``/deployments/{name}/move``."""

    @allowed("workers:change")
    async def post(self, name: str) -> None:
        """Move a replica to the best other worker that fits; without one it stays."""
        body = self.body(MoveBody)
        deployments = (await self.platform())[Deployments]
        deployments.describe(name)
        item = deployments.controller.machine.items.get(name)
        copies = {(partition_of(c.id), c.replica): c.id for c in (item.wanted() if item else ())}
        if (body.partition, body.replica) not in copies:
            raise FlowError(
                f'"{name}" has no replica {body.replica} of partition "{body.partition}". Check '
                "the deployment's status for its replicas."
            )
        await deployments.controller.post(Move(copies[body.partition, body.replica])).wait()
        self.answer(deployments.describe(name))


ROUTES = [("/deployments/{name}/move", MoveHandler)]
