"""The ``endpoint`` config node: a service's address, credentials and retry settings."""

from typing import Self

from vgd_kernel.features.agents.addresses import Address, address_hosts
from vgd_kernel.features.agents.nodes._calling import COLOR, router_of
from vgd_kernel.features.agents.nodes._target_config import TARGET_FORM, TargetConfig, check_address
from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.security.guard import Reach


class Endpoint(TargetConfig):
    """The address, credentials, timeouts and retries of a service that *call* nodes use.

    **Address**: `https://api.example.com/v1`, `mqtt://broker`, `mcp://host/mcp`, `a2a://host`.
    The credentials are sent to this host and port only.

    **Error handling**: each attempt has a timeout. A call that the service has not accepted (no
    connection, HTTP 429 or 503) is retried with backoff, or after the `Retry-After` delay. A call
    that may already have run (timeout, broken connection, HTTP 500) is retried only if it is
    idempotent, such as a GET, unless you select **Retry calls that may already have run**. After
    several consecutive failures the circuit opens: calls fail immediately during the cooldown, and
    then one trial call checks whether the service has recovered.
    """

    spec = NodeSpec(
        type="endpoint",
        category="agents",
        color=COLOR,
        icon="plug",
        reaches="network",
        guarded=True,
        inputs=0,
        outputs=0,
        config=True,
        labels=(Label("{address}"),),
        form={"address": hint(), **TARGET_FORM},
    )

    address: str = text_field(
        title="Address", description="For example, https://api.example.com/v1."
    )

    @checked
    def _check_address(self) -> Self:
        check_address("address", self.address)
        return self

    def reach(self) -> Reach:
        return Reach(hosts=address_hosts(self.address))

    def start(self, ctx: Context) -> None:
        """Share a link."""
        target = self._target(Address.parse(self.address), ctx)
        ctx.share(router_of(ctx.service).link(target, ctx))
