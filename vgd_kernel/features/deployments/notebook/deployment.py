"""The notebook's `Deployment` class, composed from features' mixins, and `deployments`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.feature_methods import with_feature_methods
from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.notebook.server import connect

if TYPE_CHECKING:
    from vgd_kernel.assembled import ExtendedDeployment
else:
    ExtendedDeployment = BaseDeployment


@with_feature_methods(BaseDeployment, "notebook.deployment_methods")
class Deployment(ExtendedDeployment):
    """A deployed flow, which the platform keeps running.

    Attributes:
        name: The deployment name.
        space: On a JupyterHub, the space that it runs in: ``@GROUP``, or the user who shared it.
            Empty for your own space.
    """


def deployments(space: str = "") -> list[Deployment]:
    """Return the server's deployments, or those that you can access in a hub space."""
    return [Deployment(status["name"], space) for status in connect(space=space).deployments()]
