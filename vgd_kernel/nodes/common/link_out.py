"""The link out node: sends messages to link in nodes without a visible wire."""

from typing import Literal

from pydantic import Field

from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.runtime.platform_context import platform


class LinkOut(Node):
    """Sends messages to the *link in* nodes that are linked to it, on any tab.

    **Input**: any message.

    With *Return to the caller*, the message is returned to the *link call* node that sent it. If
    there is none, the message is dropped with a warning.
    """

    spec = NodeSpec(
        type="link out",
        category="common",
        color="#DDDDDD",
        icon="link",
        reaches="nothing",
        shares="nothing",
        outputs=0,
        align_right=True,
        passes_through=True,
        tags=("wire", "tab", "jump"),
        form={
            "mode": hint(
                labels={"link": "Send to link in nodes", "return": "Return to the caller"}
            ),
            "links": hint(
                "Sends to", "", widget="links", types=["link in"], when={"mode": ["link"]}
            ),
        },
        labels=(Label("link return", {"mode": ["return"]}),),
    )

    mode: Literal["link", "return"] = Field(default="link", title="Mode")
    links: list[str] = Field(default=[], title="Links", description="IDs of link in nodes.")

    @property
    def sees_only_message(self) -> bool:
        """False in return mode, which depends on the caller."""
        return self.mode == "link"

    @property
    def passes_once(self) -> bool:
        return self.mode == "link"

    def start(self, ctx: Context) -> Receive:
        """Forward messages. The engine has already turned the links into wires."""
        if self.mode == "link":
            return ctx.send

        give_back = platform(ctx).link_return

        def receive(msg: Message) -> None:
            calls = msg.get("_linkSource")
            call = calls.pop() if isinstance(calls, list) and calls else None
            if not calls:
                msg.pop("_linkSource", None)
            if not isinstance(call, dict) or not give_back(call["node"], call["id"], msg):
                ctx.log("Missing return node information", level="warn", msg=msg)

        return receive
