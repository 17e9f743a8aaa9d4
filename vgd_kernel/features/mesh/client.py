"""`Client` methods for the mesh of machines."""

from vgd_kernel.services.base_client import BaseClient, Json


class MeshCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def mesh(self, at_s: float | None = None) -> Json:
        """Return the machines and links, now or at a time within the last day."""
        return self._call("GET", "mesh", params={} if at_s is None else {"at": at_s})

    def mesh_history(self) -> Json:
        """Return when the mesh history starts, and the changes since then."""
        return self._call("GET", "mesh/history")
