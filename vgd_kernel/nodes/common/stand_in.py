"""The stand in node: takes the place of a finished node when part of a flow runs again."""

from pydantic import Field

from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive
from vgd_kernel.model.document.partial_runs import Sends
from vgd_kernel.model.document.pins import PinReader, send_stored
from vgd_kernel.model.node import OutputsFrom


class StandIn(Node):
    """Takes the place of a finished node when part of a flow runs again.

    **Input**: a message that the node has sent before, or the one that starts the run.

    **Output**: the node's earlier messages.
    """

    spec = NodeSpec(
        type="stand in",
        category="common",
        color="#DDDDDD",
        icon="junction",
        reaches="nothing",
        outputs=OutputsFrom("outputs"),
        hidden=True,
    )

    node: str = Field(default="", title="Replaced node")
    sends: Sends = Field(default="input", title="Sends")
    outputs: int = Field(default=1, title="Outputs")

    def can_be_first_step(self) -> bool:
        return self.sends == "stored"

    def writes(self) -> bool:
        """Return whether later steps must assume that the replaced node wrote what they read."""
        return self.sends == "stored"

    @property
    def is_silent(self) -> bool:
        return self.sends == "nothing"

    def start(self, ctx: Context) -> Receive:
        if self.sends != "stored":
            return ctx.send
        stored = ctx.service(PinReader).read({"node": self.node})

        def receive(msg: Message) -> None:
            send_stored(ctx, stored, msg)

        return receive
