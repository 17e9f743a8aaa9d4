"""Sets up mesh snapshots in a server."""

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.mesh.survey import Survey


def setup(platform: Platform) -> Hooks:
    # `platform.servers` is replaced after the setup when there are several servers
    survey = Survey(
        platform[Deployments], platform.store.folder, servers=lambda: platform.servers()
    )
    platform.provide(survey=survey)
    return Hooks(after_start=survey.start, before_stop=survey.close)
