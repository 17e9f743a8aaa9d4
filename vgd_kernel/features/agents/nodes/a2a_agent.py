"""``a2a agent``: an agent that speaks the Agent2Agent protocol, by its card."""

from __future__ import annotations

from typing import Self

from pydantic import Field

from vgd_kernel.features.agents.addresses import Address, address_hosts
from vgd_kernel.features.agents.nodes._calling import COLOR, router_of
from vgd_kernel.features.agents.nodes._remote_agent import RemoteAgent
from vgd_kernel.features.agents.nodes._target_config import (
    TARGET_FORM,
    TargetConfig,
    check_address,
    own_url_field,
)
from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.guard import Reach
from vgd_kernel.model.labels import Label


class A2aAgent(TargetConfig):
    """A remote agent that speaks A2A 1.0 or 0.3, for *a2a send* nodes and for an *agent*.

    **URL**: the agent's base URL, which serves `.well-known/agent-card.json`, or the URL of the
    card itself. Credentials go to this host only, unless you trust the addresses in the card.

    **Push notifications**: the agent notifies the flow's HTTP port when a task has changed, so the
    results of long-running tasks arrive immediately. Each task has its own token, and a
    notification only makes the flow query the agent. Tasks are also polled, with or without
    notifications.

    **Agents**: list this node among the tools of an *agent*, which can then delegate work to it;
    the card's description and skills tell the model when. Retries and the circuit breaker work as
    in *endpoint*.
    """

    spec = NodeSpec(
        type="a2a agent",
        category="agents",
        color=COLOR,
        icon="robot",
        reaches="network",
        guarded=True,
        inputs=0,
        outputs=0,
        config=True,
        modules=("a2a", "httpx2"),
        extra="agents",
        labels=(Label("{url}"),),
        form={
            "url": hint(),
            **TARGET_FORM,
            "trust_card": hint(section="Connection"),
            "push": hint(section="Long tasks"),
            "own_url": hint(section="Long tasks", when={"push": [True]}),
            "look_every": hint(section="Long tasks"),
        },
    )

    url: str = text_field(title="URL", description="The URL of the agent or its agent card.")
    trust_card: bool = Field(
        default=False, title="Send credentials to hosts listed in the agent card"
    )
    push: bool = Field(default=False, title="Request push notifications")
    own_url: str = own_url_field()
    look_every: float = Field(default=30, gt=0, le=86400, title="Maximum polling interval (s)")

    @checked
    def _check_urls(self) -> Self:
        check_address(self.url, "a2a")
        check_address(self.own_url)
        return self

    def reach(self) -> Reach:
        return Reach(hosts=address_hosts(self.url, "a2a"))

    def start(self, ctx: Context) -> None:
        """Share the agent, and listen for its notifications if they are asked for."""
        address = Address.parse(self.url, protocol="a2a")
        target = self._target(address, ctx, trusts_card=self.trust_card)
        agent = RemoteAgent(ctx, router_of(ctx.service).link(target, ctx), self.look_every)
        if self.push:
            agent.listen(self.own_url.rstrip("/ "))
        ctx.share(agent)
