"""The libp2p out node, which writes to a new stream or replies on a message's stream."""

from functools import partial
from typing import Literal

from pydantic import Field

from vgd_kernel.features.libp2p.model import Framing, Peer
from vgd_kernel.features.libp2p.nodes import _libp2p as libp2p
from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    config_field,
    text_field,
)
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.fields import NumberText, Text
from vgd_kernel.model.form import hint

_AT_ONCE = 16
_DIALS = {"mode": ["dial"]}


class Libp2pOut(Node):
    """Sends `msg.payload` to one libp2p peer over a direct stream, and passes on the response.

    - **Target**: a multiaddress, or a peer ID, which is looked up in the DHT. The default is
      `msg.peer`
    - **Framing**: with *one message for each stream* every message is a separate request, and is
      sent on with the response in `msg.payload` once the other peer has closed the stream. With the
      others one stream for each target stays open, and incoming data is sent as new messages
    - **Reply** writes to the stream that `msg._session` names, in that stream's framing;
      `msg.complete` closes it afterwards

    Buffers are sent unchanged, objects as JSON, anything else as text; at most 1 MiB. A peer that
    cannot be reached in time raises an error that a *catch* node can handle.
    """

    spec = NodeSpec(
        type="libp2p out", category="network", color=libp2p.COLOR, icon="graph", align_right=True,
        reaches="nothing",
        tags=(*libp2p.TAGS, "stream", "protocol", "request", "dial"),
        form={
            "peer": {},
            "mode": hint(labels={"dial": "Open a stream", "reply": "Reply"}),
            "target": hint(when=_DIALS),
            "protocol": hint(when=_DIALS),
            "framing": hint(labels=libp2p.FRAMINGS, when=_DIALS),
            "datatype": {**libp2p.DATATYPE, "when": _DIALS},
        },
    )  # fmt: skip

    peer: Text = config_field("libp2p-peer", title="Peer", required=True)
    mode: Literal["dial", "reply"] = Field(default="dial", title="Action")
    target: Text = text_field(
        "", title="Target", description="Address or peer ID. Defaults to msg.peer."
    )
    protocol: Text = text_field(
        "/vgd/1.0.0", title="Protocol", description="Defaults to msg.protocol."
    )
    framing: Framing = Field(default="whole", title="Framing")
    datatype: libp2p.Datatype = Field(default="auto-detect", title="Output")
    timeout: NumberText = text_field("30", title="Timeout", description="Seconds.")

    def start(self, ctx: Context) -> Receive | None:
        if (peer := libp2p.join(ctx, self.peer)) is None:
            return None
        if self.mode == "reply":
            return ctx.parallel(partial(self._reply, peer), at_once=_AT_ONCE, in_order=False)
        route = peer.route(libp2p.sender(ctx, self.datatype), ctx.error, name=ctx.id)
        ctx.on_room(lambda has_room: route.hold(not has_room))
        ctx.on_close(route.close)
        return ctx.parallel(partial(self._send, peer, ctx.id), at_once=_AT_ONCE)

    async def _send(self, peer: Peer, name: str, msg: Message) -> Message | None:
        answer = await peer.ask(
            "send",
            timeout_s=libp2p.seconds(self.timeout),
            name=name,
            target=libp2p.name_of(self.target.strip(), msg, "peer"),
            protocol=libp2p.name_of(self.protocol.strip(), msg, "protocol"),
            framing=self.framing,
            data=libp2p.as_bytes(msg.get("payload", UNDEFINED)),
        )
        if answer is None:
            return None
        msg["payload"] = libp2p.as_payload(bytes(answer["data"]), self.datatype)
        msg["peer"] = answer["peer"]
        return msg

    async def _reply(self, peer: Peer, msg: Message) -> None:
        session = msg.get("_session")
        if not isinstance(session, dict) or session.get("type") != "libp2p":
            raise MessageError(
                "The message has no stream. Preserve msg._session from the libp2p in node, or "
                "have this node open a stream."
            )
        await peer.ask(
            "reply",
            timeout_s=libp2p.seconds(self.timeout),
            id=str(session.get("id")),
            data=libp2p.as_bytes(msg["payload"]) if "payload" in msg else None,
            ends="complete" in msg,
        )
