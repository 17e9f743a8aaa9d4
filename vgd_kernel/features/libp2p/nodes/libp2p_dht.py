"""The libp2p dht node: look-ups in the Kademlia DHT."""

from typing import Any, Literal

from pydantic import Field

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
from vgd_kernel.model.fields import NumberText, Text
from vgd_kernel.model.form import hint

_ACTIONS = {
    "peer": "Find a peer",
    "providers": "Find providers",
    "provide": "Become a provider",
    "get": "Get a value",
    "put": "Put a value",
    "self": "Describe this peer",
}


class Libp2pDht(Node):
    """Looks up peers, providers and values in the distributed hash table of a libp2p network.

    The **key** is set on the node, or taken from `msg.topic`.

    - **Find a peer**: the key is its ID; `msg.payload` becomes `{id, addresses}`
    - **Find providers**: the key is a CID, or any string, which is hashed to a CID; `msg.payload`
      becomes a list of up to 20 `{id, addresses}`
    - **Become a provider** of such a key, until this peer stops
    - **Put** `msg.payload` (at most 10 KiB) or **get** it. The key is `/NAMESPACE/NAME`, or a name
      in the first namespace of the peer. Values are not signed and live in the memory of the
      peers that know the namespace: any of them can change one
    - **Describe this peer**: `msg.payload` becomes `{id, addresses, connections}`

    **Outputs**: the first output is used when a result was found or another peer accepted the
    record (`msg.peers` is the number of peers), and the second otherwise. If the DHT has no peers,
    the node waits for one until the timeout.
    """

    spec = NodeSpec(
        type="libp2p dht", category="network", color=libp2p.COLOR, icon="search", outputs=2,
        reaches="nothing",
        output_labels=("found or stored", "nothing"), tags=(*libp2p.TAGS, "kademlia", "lookup"),
        form={
            "peer": {},
            "action": hint(labels=_ACTIONS),
            "key": hint(when={"action": [name for name in _ACTIONS if name != "self"]}),
            "datatype": {**libp2p.DATATYPE, "when": {"action": ["get"]}},
        },
    )  # fmt: skip

    peer: Text = config_field("libp2p-peer", title="Peer", required=True)
    action: Literal["peer", "providers", "provide", "get", "put", "self"] = Field(
        default="peer", title="Action"
    )
    key: Text = text_field("", title="Key", description="Defaults to msg.topic.")
    datatype: libp2p.Datatype = Field(default="auto-detect", title="Output")
    timeout: NumberText = text_field("30", title="Timeout", description="Seconds.")

    def start(self, ctx: Context) -> Receive | None:
        if (peer := libp2p.join(ctx, self.peer)) is None:
            return None
        action, timeout_s = self.action, libp2p.seconds(self.timeout)

        async def look_up(msg: Message) -> list[Message | None]:
            arguments: dict[str, Any] = {}
            if action != "self":
                arguments["key"] = libp2p.name_of(self.key, msg, "topic")
            if action == "put":
                arguments["data"] = libp2p.as_bytes(msg.get("payload", UNDEFINED))
            answer = await peer.ask(action, timeout_s=timeout_s, **arguments)
            if action in ("provide", "put"):
                msg["peers"] = answer
            elif action == "get" and answer is not None:
                msg["payload"] = libp2p.as_payload(bytes(answer), self.datatype)
            elif answer is not None:
                msg["payload"] = answer
            return [None, msg] if answer in (None, 0) else [msg, None]

        return ctx.parallel(look_up, at_once=8)
