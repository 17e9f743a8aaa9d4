"""REST routes for the devices of a deployment that runs on each device of a group."""

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.deployments.device_values import Changes
from vgd_kernel.features.deployments.routes.deployments import guard_stage
from vgd_kernel.features.deployments.service import Deployments


class DeviceValuesBody(Body):
    """Changes of the devices' own variables and secrets."""

    environment: Changes | None = None
    secrets: Changes | None = None


class ForgetBody(Body):
    """A device that is permanently gone."""

    device: str


class GroupHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return the devices, with the names of their variables."""
        platform = await self.platform()
        self.answer({"devices": await platform[Deployments].devices(name)})

    @allowed("deployments:change")
    async def patch(self, name: str) -> None:
        """Change the values of some devices."""
        body = self.body(DeviceValuesBody)
        platform = await self.platform()
        await guard_stage(self, platform, name)
        change = platform[Deployments].set_device_values
        self.answer(await change(name, body.environment, body.secrets, owner=self.user))


class ForgetHandler(VGDHandler):
    @allowed("deployments:change")
    async def post(self, name: str) -> None:
        """Remove an offline device from the group."""
        body = self.body(ForgetBody)
        platform = await self.platform()
        await guard_stage(self, platform, name)
        self.answer(await platform[Deployments].forget_device(name, body.device))


ROUTES = [
    ("/deployments/{name}/devices", GroupHandler),
    ("/deployments/{name}/devices/forget", ForgetHandler),
]
