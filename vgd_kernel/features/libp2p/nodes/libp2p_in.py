"""The libp2p in node, which accepts streams from other peers."""

from pydantic import Field

from vgd_kernel.features.libp2p.model import Framing
from vgd_kernel.features.libp2p.nodes._libp2p import (
    COLOR,
    DATATYPE,
    FRAMINGS,
    TAGS,
    Datatype,
    join,
    sender,
)
from vgd_kernel.model import Context, Label, Node, NodeSpec, config_field, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint


class Libp2pIn(Node):
    """Accepts direct streams of a protocol from libp2p peers, and sends the data that it receives.

    - **Protocol**: a name that both sides agree on, such as `/plant/orders/1.0.0`
    - **Framing**: where a message ends. With *one message for each stream* the other peer writes
      its request and closes its half of the stream; the reply closes the other half

    **Output**: `msg.payload`, `msg.protocol`, the remote peer's authenticated ID in `msg.peer`, and
    `msg._session`, which a **libp2p out** node uses to reply, up to 60 seconds after the other peer
    has closed its half.

    A message of more than 1 MiB closes its stream. While the flow's queue is full, streams are not
    read.
    """

    spec = NodeSpec(
        type="libp2p in", category="network", color=COLOR, icon="graph", inputs=0,
        reaches="nothing",
        tags=(*TAGS, "stream", "protocol"), labels=(Label("{protocol}"),),
        form={"peer": {}, "protocol": {}, "framing": hint(labels=FRAMINGS), "datatype": DATATYPE},
    )  # fmt: skip

    peer: Text = config_field("libp2p-peer", title="Peer", required=True)
    protocol: Text = text_field("/vgd/1.0.0", title="Protocol")
    framing: Framing = Field(default="whole", title="Framing")
    datatype: Datatype = Field(default="auto-detect", title="Output")

    def start(self, ctx: Context) -> None:
        if not (protocol := self.protocol.strip()):
            ctx.error("No protocol is set. Enter one such as /chat/1.0.0 in this node.")
            return
        if (peer := join(ctx, self.peer)) is None:
            return
        take = sender(ctx, self.datatype, protocol=protocol)
        route = peer.route(take, ctx.error, protocol=protocol, framing=self.framing)
        ctx.on_room(lambda has_room: route.hold(not has_room))
        ctx.on_close(route.close)
