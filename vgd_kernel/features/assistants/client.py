"""`Client` methods that read and edit the flows that are open in JupyterLab."""

from collections.abc import Sequence

from vgd_kernel.features.assistants.settings import PAGE_TIMEOUT_S
from vgd_kernel.services.base_client import BaseClient, Json


class CanvasCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def open_flows(self) -> list[Json]:
        """Return the ``id`` and ``title`` of each canvas that you have open in JupyterLab."""
        return list(self._call("GET", "canvases")["canvases"])

    def open_flow(self, canvas: str = "") -> Json:
        """Return the flow on a canvas, without secrets. The ID is optional if only one is open."""
        return self._call("GET", "canvases/flow", params={"canvas": canvas}, wait_s=PAGE_TIMEOUT_S)

    def edit_open_flow(
        self, nodes: Sequence[Json] = (), remove: Sequence[str] = (), canvas: str = ""
    ) -> Json:
        """Show an edit on a canvas for a person to accept or reject, and return its problems."""
        body = {"canvas": canvas, "nodes": list(nodes), "remove": list(remove)}
        return self._call("POST", "canvases/edits", json=body, wait_s=PAGE_TIMEOUT_S)
