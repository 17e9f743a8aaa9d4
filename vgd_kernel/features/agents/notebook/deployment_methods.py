"""`Deployment.offer`: the published tools of a deployed flow."""

from vgd_kernel.features.agents.notebook.offer import Offer
from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.model.registry import has_type
from vgd_kernel.toolkit.net.offer_address import address_of_entry


class DeploymentOffers(BaseDeployment):
    """Adds `Deployment.offer`."""

    def offer(self, name: str | None = None) -> Offer:
        """Return the published tools at the server's URL, optionally by name; see `Flow.offer`.

        Raises:
            UnknownNodeError: The deployed flow has no matching node, or more than one.
        """
        offers = [entry for entry in self._deployed_flow() if has_type(entry, "offer")]
        named = [e for e in offers if name in (None, e["id"], e.get("name"), address_of_entry(e))]
        if len(named) != 1:
            names = ", ".join(repr(address_of_entry(entry)) for entry in offers) or "none"
            raise UnknownNodeError(
                f"Specify which endpoint to call. This deployment has: {names}. To add one, call "
                "flow.offer() and deploy again."
            )
        self._require_node(named[0]["id"])
        base = f"{self._server().url}vgd/api/offers/{self.name}"
        return Offer(named[0]["id"], address_of_entry(named[0]), self.ask, lambda: base)
