"""Adds sharing methods to `Flow`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.jobs.notebook.flow_methods import FlowJobs
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.server_discovery import path_on_server

if TYPE_CHECKING:
    from vgd_kernel.features.hub.notebook.sharing import Shares
    from vgd_kernel.features.hub.sharing import Level


class FlowSharing(FlowJobs):
    """Adds `Flow.share` and `Flow.unshare`."""

    def share(self, to: str, may: Level = "look") -> Shares:
        """Save the flow, and share its file with a hub user or ``@GROUP``.

        Args:
            to: The user or ``@GROUP`` to share with. Their role still limits their access.
            may: The access level. ``look`` allows opening it. ``run`` also allows watching,
                starting and stopping the deployment named after the file. ``edit`` also allows
                saving and deploying it, and therefore running code in your space.
        """
        from vgd_kernel.features.hub.notebook.sharing import share_item

        file = self._save_own_file()
        path = path_on_server(file.resolve(), connect().url)
        return share_item(connect(), "flow", path, to, may)

    def unshare(self, to: str = "") -> None:
        """Revoke access to the flow's file for a user, a group or everyone."""
        file = self.path or self._generated_files().own() or Path(f"{self.name}.flow.json")
        connect().withdraw(["flow"], path_on_server(file.resolve(), connect().url), to)
