"""REST routes for worker upgrades, which are admin-only since new code gets a device's secrets."""

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.audit.extension import note_change
from vgd_kernel.features.upgrades.service import UpgradeRequest, Upgrades

MAX_AUDITED = 40
"""The limit of device names in an audit entry, which reaches a hub in an HTTP header."""


class UpgradeBody(UpgradeRequest, Body):
    """The version, the devices and the waves."""


class UpgradesHandler(VGDHandler):
    @allowed("workers:read")
    async def get(self) -> None:
        self.answer({"upgrades": (await self.platform())[Upgrades].all()})

    @allowed("servers:change")
    async def post(self) -> None:
        body = self.body(UpgradeBody)
        upgrade = await (await self.platform())[Upgrades].start(body, self.user)
        after = {key: upgrade[key] for key in ("version", "sha256")}
        after |= body.model_dump(include={"devices", "labels", "all"}, exclude_defaults=True)
        if len(body.devices) > MAX_AUDITED:
            after["devices"][MAX_AUDITED:] = [f"{len(body.devices) - MAX_AUDITED} more"]
        note_change(self, {"kind": "upgrade", "name": upgrade["id"], "after": after})
        self.answer(upgrade, 201)


class UpgradeHandler(VGDHandler):
    @allowed("workers:read")
    async def get(self, id: str) -> None:
        self.answer((await self.platform())[Upgrades].get(id))


class CancelHandler(VGDHandler):
    @allowed("servers:change")
    async def post(self, id: str) -> None:
        upgrade = await (await self.platform())[Upgrades].cancel(id)
        note_change(self, {"kind": "upgrade", "name": upgrade["id"]})
        self.answer(upgrade)


ROUTES = [
    ("/upgrades", UpgradesHandler),
    ("/upgrades/{id}", UpgradeHandler),
    ("/upgrades/{id}/cancel", CancelHandler),
]
