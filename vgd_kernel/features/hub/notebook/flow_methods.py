"""What a flow gains in a JupyterHub: its file can be shared."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.jobs.notebook.flow_methods import FlowJobs
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.finding import path_on_server

if TYPE_CHECKING:
    from vgd_kernel.features.hub.notebook.sharing import Shares
    from vgd_kernel.features.hub.sharing import Level


class FlowSharing(FlowJobs):
    """Adds `Flow.share` and `Flow.unshare`."""

    def share(self, to: str, may: Level = "look") -> Shares:
        """Save the flow, and share its file with a user or an ``@GROUP`` of the hub.

        Args:
            to: Who gets it, as far as their role allows.
            may: ``look``: open it; ``run``: also watch, start and stop the deployment that has the
                file's name; ``edit``: also save and deploy it, and so run code in your space.
        """
        from vgd_kernel.features.hub.notebook.sharing import Shares

        file = self._save_own_file()
        path = path_on_server(file.resolve(), connect().url)
        return Shares([connect().share("flow", path, to, may)])

    def unshare(self, to: str = "") -> None:
        """Withdraw the share of its file from a user or group, or from all."""
        file = self.path or self._generated_files().own() or Path(f"{self.name}.flow.json")
        connect().withdraw(["flow"], path_on_server(file.resolve(), connect().url), to)


__all__ = ("FlowSharing",)
