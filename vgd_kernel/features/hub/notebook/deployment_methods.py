"""Adds sharing methods to `Deployment`."""

from typing import Literal

from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.features.hub.notebook.sharing import Shares, share_item
from vgd_kernel.features.hub.sharing import Level


class DeploymentSharing(BaseDeployment):
    """Adds `Deployment.share`, `Deployment.share_pages` and `Deployment.unshare`."""

    def share(self, to: str, may: Level = "look") -> Shares:
        """Share the deployment with a hub user or ``@GROUP``, within the limits of their role.

        Args:
            to: The user or ``@GROUP`` to share with.
            may: The access level. ``look`` allows watching it live, with messages and logs. ``run``
                also allows starting it, stopping it and sending it messages. ``edit`` also allows
                deploying other flows under its name, which run with this space's files and secrets.
        """
        return share_item(self._server(), "deployment", self.name, to, may)

    def share_pages(self, to: str, may: Literal["look", "run"] = "look") -> Shares:
        """Share only the deployment's pages, and nothing of its flow, messages or logs.

        Args:
            to: The hub user or ``@GROUP`` to share with.
            may: ``look`` opens its live reports, and ``run`` also its forms.
        """
        return share_item(self._server(), "page", self.name, to, may)

    def unshare(self, to: str = "") -> None:
        """Revoke access for a user, a group or everyone, and disconnect their live views."""
        self._server().withdraw(["deployment", "page"], self.name, to)
