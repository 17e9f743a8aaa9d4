"""REST routes that list and manage devices."""

from typing import Any

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.audit.extension import StoredWatch
from vgd_kernel.features.deployments.errors import UnknownWorkerError
from vgd_kernel.features.devices.service import Devices
from vgd_kernel.services.redacted_output import RECENT_WRITES


class LabelsBody(Body):
    """Labels to set or, with None, to remove, and labels to reset to the device's values."""

    labels: dict[str, str | None] = Field(default_factory=dict)
    reset: list[str] = Field(default_factory=list)


class _Handler(VGDHandler):
    async def devices(self) -> Devices:
        return (await self.platform())[Devices]


class DevicesHandler(_Handler):
    @allowed("workers:read")
    async def get(self) -> None:
        """Return all devices, including those that are offline."""
        self.answer({"devices": (await self.devices()).all()})


class DeviceHandler(_Handler):
    @allowed("workers:read")
    async def get(self, name: str) -> None:
        self.answer((await self.devices()).describe(name))

    @allowed("workers:change")
    async def patch(self, name: str) -> None:
        body = self.body(LabelsBody)
        self.answer(await (await self.devices()).set_labels(name, body.labels, body.reset))

    @allowed("servers:change")  # like every revocation
    async def delete(self, name: str) -> None:
        force = self.get_query_argument("force", "") in ("true", "1")
        self.answer(await (await self.devices()).remove(name, force=force))


class LogHandler(_Handler):
    @allowed("deployments:read")  # it has what flows print
    async def get(self, name: str) -> None:
        """Return the last lines of its worker's output."""
        lines = int(self.query_number("lines", 200, most=RECENT_WRITES))
        self.answer({"lines": await (await self.devices()).log(name, lines)})


class RestartHandler(_Handler):
    @allowed("workers:change")
    async def post(self, name: str) -> None:
        job_wait_s = (await self.platform()).settings.cluster.job_wait_s
        self.answer(await (await self.devices()).restart(name, job_wait_s), 202)


class ClonesHandler(_Handler):
    @allowed("servers:change")  # it lets a refused machine have the device's secrets
    async def delete(self, name: str) -> None:
        self.answer(await (await self.devices()).forget_clones(name))


class DeviceWatch(StoredWatch):
    async def read(self, key: str) -> dict[str, Any] | None:
        """Return what requests can change."""
        try:
            device = (await self.handler.platform())[Devices].describe(key)
        except UnknownWorkerError:
            return None
        return {field: device[field] for field in ("labels", "clones")}


WATCHES = [("device", DeviceWatch)]
ROUTES = [
    ("/devices", DevicesHandler),
    ("/devices/{name}", DeviceHandler),
    ("/devices/{name}/log", LogHandler),
    ("/devices/{name}/restart", RestartHandler),
    ("/devices/{name}/clones", ClonesHandler),
]
