"""`Deployment`, with the methods that features add in ``notebook/deployment_methods.py``."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.feature import extended
from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.notebook.server import connect

if TYPE_CHECKING:
    from vgd_kernel.assembled import ExtendedDeployment


else:
    ExtendedDeployment = extended(BaseDeployment, "notebook.deployment_methods")


class Deployment(ExtendedDeployment):
    """A flow that the platform keeps running, by name.

    Attributes:
        name: Its name.
        space: In a JupyterHub, where it runs: ``@GROUP``, or who shares it; empty for one's own.
    """


def deployments(space: str = "") -> list[Deployment]:
    """Return all deployments of the server, or those that one may see in a space of the hub."""
    return [Deployment(status["name"], space) for status in connect(space=space).deployments()]


__all__ = ("Deployment", "deployments")
