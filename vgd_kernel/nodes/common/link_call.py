"""The link call node: sends a message to a link in node and waits for the response."""

import math
from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    Timer,
    clone,
    text_field,
)
from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.model.fields import NumberText
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.values import parse_float
from vgd_kernel.toolkit.runtime.platform_context import platform

_DEFAULT_S = 30.0


class LinkCall(Node):
    """Calls the flow that starts at a *link in* node, on any tab, and passes on the response.

    **Input**: any message. The called flow must end with a *link out* node set to *Return to the
    caller*. It can contain any number of nodes, including other calls.

    **Output**: the returned message. A timeout raises an error that a *catch* node can handle. A
    response that arrives after the timeout is still sent.

    With *Set by msg.target*, `msg.target` is the ID or name of the *link in* node. A name must be
    on the same tab or unique in the flow.
    """

    spec = NodeSpec(
        type="link call",
        category="common",
        color="#DDDDDD",
        icon="link",
        reaches="nothing",
        shares="nothing",
        tags=(
            "subroutine",
            "function",
            "return",
            "tab",
            "execute workflow",
            "sub-workflow",
            "metanode",
            "component",
        ),
        form={
            "linkType": hint(
                "Target", "", labels={"static": "Fixed target", "dynamic": "Set by msg.target"}
            ),
            "links": hint(
                "Calls",
                "",
                widget="links",
                types=["link in"],
                single=True,
                when={"linkType": ["static"]},
            ),
            "timeout": hint("Timeout (seconds)", ""),
        },
    )
    defers_done: ClassVar[bool] = True

    links: list[str] = Field(default=[], title="Target", description="ID of a link in node.")
    linkType: Literal["static", "dynamic"] = Field(  # noqa: N815 - Node-RED's name
        default="static", title="Target is", description="Fixed, or set dynamically by msg.target."
    )
    timeout: NumberText = text_field("30", title="Timeout", description="Seconds.")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop empty fields, and convert the single target of older flows to a list."""
        entry = {key: value for key, value in raw.items() if value}
        if isinstance(entry.get("links"), str):
            entry["links"] = [entry["links"]]
        return entry

    def start(self, ctx: Context) -> Receive:
        open_calls: dict[str, tuple[Message, Message, Timer]] = {}
        dynamic = self.linkType == "dynamic"
        fixed = self.links[0] if self.links else None
        seconds = parse_float(self.timeout)
        timeout_s = _DEFAULT_S if math.isnan(seconds) else max(seconds, 0.0)

        def end(call: str) -> None:
            ctx.error("timeout", open_calls.pop(call)[1])

        def come_back(call: str, msg: Message) -> None:
            ctx.send(msg)
            if call in open_calls:
                called, _, timer = open_calls.pop(call)
                timer.cancel()
                ctx.done(called)  # the original, even if another message was returned

        platform(ctx).on_link_return(come_back)

        def receive(msg: Message) -> None:
            target = msg.get("target") if dynamic else fixed
            try:
                deliver = platform(ctx).link(target, by_name=dynamic)
            except UnknownNodeError as error:
                ctx.error(f"Error: {error}", msg)
                return
            call = ctx.new_id()
            calls = msg.get("_linkSource")
            calls = msg["_linkSource"] = calls if isinstance(calls, list) else []
            open_calls[call] = (msg, clone(msg), ctx.after(timeout_s, end, call))
            calls.append({"id": call, "node": ctx.id})
            deliver(msg)

        return receive
