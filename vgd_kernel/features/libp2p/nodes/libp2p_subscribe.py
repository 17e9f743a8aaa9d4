"""The libp2p subscribe node: messages of a gossipsub topic."""

from pydantic import Field

from vgd_kernel.features.libp2p.model import Arrival
from vgd_kernel.features.libp2p.nodes._libp2p import COLOR, DATATYPE, TAGS, Datatype, join, sender
from vgd_kernel.model import Context, Label, Node, NodeSpec, config_field, text_field
from vgd_kernel.model.fields import Text


class Libp2pSubscribe(Node):
    """Sends the messages that libp2p peers publish on a topic (gossipsub).

    **Output**: `msg.payload`, `msg.topic`, and the ID of the signing peer in `msg.peer`. Messages
    that this peer publishes are also received.

    Gossip has no backpressure: while the flow's queue is full, messages are dropped, and the number
    is logged. Messages of more than 1 MiB are ignored.
    """

    spec = NodeSpec(
        type="libp2p subscribe", category="network", color=COLOR, icon="graph", inputs=0,
        reaches="nothing",
        tags=(*TAGS, "gossipsub", "pubsub"), labels=(Label("{topic}"),),
        form={"peer": {}, "topic": {}, "datatype": DATATYPE},
    )  # fmt: skip

    peer: Text = config_field("libp2p-peer", title="Peer", required=True)
    topic: Text = text_field(
        "", title="Topic", description="Exact match; wildcards are not supported."
    )
    datatype: Datatype = Field(default="auto-detect", title="Output")

    def start(self, ctx: Context) -> None:
        if not self.topic:
            ctx.error("No topic is set. Enter one in this node.")
            return
        if (peer := join(ctx, self.peer)) is None:
            return
        send, dropped = sender(ctx, self.datatype, topic=self.topic), 0

        def take(arrival: Arrival) -> None:
            nonlocal dropped
            if ctx.has_room:
                send(arrival)
            else:
                dropped += 1

        def on_room(has_room: bool) -> None:
            nonlocal dropped
            if has_room and dropped:
                ctx.log(
                    f"{dropped:,} messages were dropped while the flow's queue was full",
                    level="warn",
                )
                dropped = 0

        ctx.on_room(on_room)
        ctx.on_close(peer.route(take, ctx.error, topic=self.topic).close)
