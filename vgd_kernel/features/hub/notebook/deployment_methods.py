"""Adds sharing methods to `Deployment`."""

from __future__ import annotations

from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.features.hub.notebook.sharing import Shares, share_item
from vgd_kernel.features.hub.sharing import Level


class DeploymentSharing(BaseDeployment):
    """Adds `Deployment.share` and `Deployment.unshare`."""

    def share(self, to: str, may: Level = "look") -> Shares:
        """Share the deployment with a hub user or ``@GROUP``, within the limits of their role.

        Args:
            to: The user or ``@GROUP`` to share with.
            may: The access level. ``look`` allows watching it live, with messages and logs. ``run``
                also allows starting it, stopping it and sending it messages. ``edit`` also allows
                deploying other flows under its name, which run with this space's files and secrets.
        """
        return share_item(self._server(), "deployment", self.name, to, may)

    def unshare(self, to: str = "") -> None:
        """Revoke access for a user, a group or everyone, and disconnect their live views."""
        self._server().withdraw(["deployment"], self.name, to)
