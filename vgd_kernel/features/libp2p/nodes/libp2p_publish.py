"""The libp2p publish node, which sends messages to a gossipsub topic."""

from typing import ClassVar

from vgd_kernel.features.libp2p.nodes._libp2p import COLOR, TAGS, TIMEOUT_S, as_bytes, join, name_of
from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    config_field,
    text_field,
)
from vgd_kernel.model.fields import Text


class Libp2pPublish(Node):
    """Publishes `msg.payload`, signed, to the libp2p peers that subscribe to a topic (gossipsub).

    - **Topic**: defaults to `msg.topic`
    - Buffers are sent unchanged, objects as JSON, anything else as text; at most 1 MiB

    Messages are not stored, so a peer that is offline never receives them. The node logs when its
    messages stop reaching other peers.
    """

    spec = NodeSpec(
        type="libp2p publish", category="network", color=COLOR, icon="graph", outputs=0,
        reaches="nothing",
        align_right=True, tags=(*TAGS, "gossipsub", "pubsub"), labels=(Label("{topic}"),),
    )  # fmt: skip
    only_reads: ClassVar[bool] = True

    peer: Text = config_field("libp2p-peer", title="Peer", required=True)
    topic: Text = text_field("", title="Topic", description="Defaults to msg.topic.")

    def start(self, ctx: Context) -> Receive | None:
        if (peer := join(ctx, self.peer)) is None:
            return None
        had_recipients = True

        async def publish(msg: Message) -> None:
            nonlocal had_recipients
            topic, data = name_of(self.topic, msg, "topic"), as_bytes(msg.get("payload", UNDEFINED))
            recipients = await peer.ask("publish", timeout_s=TIMEOUT_S, topic=topic, data=data)
            if had_recipients and not recipients:
                ctx.log(f'No other peer is subscribed to "{topic}"')
            had_recipients = bool(recipients)

        return ctx.parallel(publish, at_once=1)  # concurrent signing would reorder messages
