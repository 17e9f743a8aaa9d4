"""The ``call`` node: calls an HTTP, MQTT, MCP or A2A address through the router."""

from typing import Literal, Self

from pydantic import Field

from vgd_kernel.features.agents.addresses import Address, AddressError, address_hosts
from vgd_kernel.features.agents.calls import Call, Target
from vgd_kernel.features.agents.nodes._calling import (
    CALLING_FORM,
    COLOR,
    CallHandler,
    CallingNode,
    router_of,
)
from vgd_kernel.features.agents.nodes._target_config import check_address, shared_by
from vgd_kernel.features.agents.router import Link
from vgd_kernel.model import Context, Message, NodeSpec, Receive, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import config_field
from vgd_kernel.toolkit.security.guard import Reach

MAX_SERVICES = 256
"""Limit of services that one node connects to, since messages can name any number."""


class CallNode(CallingNode):
    """Sends `payload` to an HTTP, MQTT, MCP or A2A address, and passes on the response.

    - `https://host/path`: an HTTP request. Objects are sent as JSON, and JSON responses are parsed.
    - `mqtt://broker/topic?qos=1`: publishes. `&retain` retains; `&reply` waits for an MQTT 5 reply.
    - `mcp://host/mcp#tool`: calls a tool; also `#resource:URI`, `#prompt:NAME` and `#list:tools`.
    - `a2a://host`: sends a message to an agent and waits for its task.

    With an **endpoint**, which has credentials, timeout, retries and the circuit breaker, the
    address may be relative (`/orders`, `#search`). An empty address is taken from `msg.address`.

    **Output**: the response in `payload`; `msg.call` has the trace ID and each attempt with its
    duration. A `traceparent` of the message, its HTTP request or its MQTT properties is propagated.

    **Errors** go to *catch* nodes with `msg.error.code` (`ETIMEDOUT`, `EAUTH`, `ECIRCUITOPEN`,
    `ETOOLARGE`, …). The message goes to the dead-letter queue, where you can resend or delete it in
    the *Calls* panel, or with `run.dead_letters()`, `run.send_again()` and `run.drop_letters()`.
    Dead letters survive restarts in a deployment and with `flow.run(state="FILE")`. Each node keeps
    up to 10,000, and persists those of up to 8 MB.
    """

    spec = NodeSpec(
        type="call",
        category="agents",
        color=COLOR,
        icon="plug",
        reaches="network",
        guarded=True,
        labels=(Label("{address}"),),
        tags=("router", "http", "mqtt", "mcp", "a2a", "retry", "circuit breaker", "dead letter"),
        form={
            "address": hint(),
            "endpoint": hint(),
            "method": hint(section="HTTP"),
            "headers": hint(section="HTTP", widget="pairs"),
            **CALLING_FORM,
        },
    )

    address: str = text_field(
        title="Address", description="https://…, mqtt://…, mcp://…#tool or a2a://…"
    )
    endpoint: str = config_field(
        "endpoint",
        title="Endpoint",
        description="Credentials and retry settings. Leave empty for the defaults.",
    )
    method: Literal["POST", "GET", "PUT", "PATCH", "DELETE"] = Field(default="POST", title="Method")
    headers: dict[str, str] = Field(default={}, title="Headers")

    @checked
    def _check_address(self) -> Self:
        if not self.endpoint:
            check_address("address", self.address)
        return self

    def reach(self) -> Reach:
        return Reach(hosts=address_hosts(self.address))

    def start(self, ctx: Context) -> Receive:
        shared: Link | None = shared_by(ctx, self.endpoint, "endpoint") if self.endpoint else None
        links = {shared.target.address.place: shared} if shared else {}
        options = {"method": self.method, "headers": self.headers}

        def route(text: str) -> tuple[Link, Address]:
            address = shared.target.address.join(text) if shared else Address.parse(text)
            if address.place not in links:
                if shared or len(links) >= MAX_SERVICES:
                    allowed = (
                        shared.target.address if shared else f"at most {MAX_SERVICES} services"
                    )
                    raise AddressError(f"The address is {address!s:.200}; expected {allowed}.")
                links[address.place] = router_of(ctx.service).link(Target(address), ctx)
            return links[address.place], address

        fixed = route(self.address) if self.address.strip() else None

        async def prepare(msg: Message) -> tuple[Link, Call]:
            link, address = fixed or route(str(msg.get("address") or ""))
            return link, Call(address, msg.get("payload"), options)

        return CallHandler(ctx, self, prepare).receive
