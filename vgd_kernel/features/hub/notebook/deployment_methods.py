"""What a deployment gains in a JupyterHub: it can be shared."""

from __future__ import annotations

from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.features.hub.notebook.sharing import Shares
from vgd_kernel.features.hub.sharing import Level


class DeploymentSharing(BaseDeployment):
    """Adds `Deployment.share` and `Deployment.unshare`."""

    def share(self, to: str, may: Level = "look") -> Shares:
        """Share it with a user or an ``@GROUP`` of the hub, as far as their role allows.

        Args:
            to: Who gets it.
            may: ``look``: watch it live, with messages and log; ``run``: also start and stop it
                and send it messages; ``edit``: also deploy other flows under its name, which run
                with this space's files and secrets.
        """
        return Shares([self._server().share("deployment", self.name, to, may)])

    def unshare(self, to: str = "") -> None:
        """Withdraw its share from a user or group, or from all; who watches it is cut off."""
        self._server().withdraw(["deployment"], self.name, to)


__all__ = ("DeploymentSharing",)
