"""Makes the server send a worker the models of a flow's *predict* nodes (`shipping`)."""

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.flow import Entry
from vgd_kernel.settings import models_folder


def setup(platform: Platform) -> Hooks:
    folder = models_folder(platform.settings)

    async def ship_models(link: Link, flow: list[Entry]) -> list[Entry]:
        from vgd_kernel.features.serving.registry import Registry
        from vgd_kernel.features.serving.shipping import ship

        return await ship(Registry(folder), link, flow)

    platform[Deployments].controller.preparers["predict"] = ship_models
    return Hooks()
