"""The libp2p-peer node: the peer that libp2p nodes share."""

from collections.abc import Iterable, Mapping
from typing import ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.libp2p.model import Libp2p, PeerOptions
from vgd_kernel.features.libp2p.nodes._libp2p import COLOR
from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials

_ROLES = {"server": "Server (query and respond)", "client": "Client (query only)", "off": "Off"}


class Libp2pPeer(NodeWithCredentials):
    """A peer of a libp2p network, shared by the **libp2p** nodes.

    It runs js-libp2p, which you install once with `vgd libp2p install`. Connections are encrypted
    with Noise. It contacts only the peers that you name here or in a message, and those that it
    learns about from them. Anyone who can reach one of its addresses can connect, so check
    `msg.peer`.

    - **Listen on**: `/ip4/0.0.0.0/tcp/4001`; for browsers `/ip4/0.0.0.0/tcp/4002/ws` or
      `/ip4/0.0.0.0/udp/4003/webrtc-direct`. The log shows the addresses to give to others
    - **Bootstrap**: addresses of peers that it stays connected to
    - **mDNS**: finds peers of the local network
    - **Identity**: the name under which its key is stored in the machine's secrets, so that its
      peer ID stays the same. The default is this node's ID. The secret `private_key` replaces that
      key, wherever the flow runs (libp2p's protobuf form in base64)
    - **Namespaces**: DHT keys `/NAMESPACE/…` whose values it keeps; they are not signed
    - **Relay**: lets browsers reach each other through this peer, and then directly by WebRTC
    """

    spec = NodeSpec(
        type="libp2p-peer", category="network", color=COLOR, icon="gear", reaches="network",
        inputs=0, outputs=0, config=True,
        form={
            "listen": hint(widget="texts"),
            "bootstrap": hint(widget="texts"),
            "mdns": hint(),
            "identity": hint(),
            "dht": hint(labels=_ROLES, section="DHT"),
            "dht_protocol": hint(section="DHT"),
            "namespaces": hint(widget="texts", section="DHT"),
            "relay": hint(section="Behind NAT"),
            "ice_servers": hint(widget="texts", section="Behind NAT"),
        },
    )  # fmt: skip
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "private_key": "password"
    }

    listen: list[Text] = Field(default=["/ip4/127.0.0.1/tcp/0"], title="Listen on")
    bootstrap: list[Text] = Field(default=[], title="Bootstrap addresses")
    mdns: bool = Field(default=False, title="Discover peers with mDNS")
    identity: Text = text_field("", title="Identity", description="Defaults to this node's ID.")
    dht: Literal["server", "client", "off"] = Field(default="server", title="Role")
    dht_protocol: Text = text_field(
        "/ipfs/kad/1.0.0", title="Protocol", description="Must be the same for all peers in a DHT."
    )
    namespaces: list[Text] = Field(default=["vgd"], title="Value namespaces")
    relay: bool = Field(default=False, title="Relay for other peers")
    ice_servers: list[Text] = Field(
        default=[], title="STUN servers", description="For WebRTC: stun:HOST:PORT."
    )

    def start(self, ctx: Context) -> None:
        """Start the peer, and log its addresses and its problems once each."""
        options = PeerOptions(
            name=self.name or ctx.id,
            flow=platform(ctx).run_name,
            identity=self.identity or ctx.id,
            key=self._credentials["private_key"].strip(),
            listen=_filled(self.listen),
            bootstrap=_filled(self.bootstrap),
            mdns=self.mdns,
            dht=self.dht,
            dht_protocol=self.dht_protocol.strip() or "/ipfs/kad/1.0.0",
            namespaces=_filled(name.strip("/") for name in self.namespaces),
            relay=self.relay,
            ice_servers=_filled(self.ice_servers),
        )
        peer = ctx.service(Libp2p).open(options)  # type: ignore[type-abstract]  # by protocol
        last = ""

        def log() -> None:
            nonlocal last
            where = ", ".join(peer.facts.get("addresses", ()))
            line = peer.problem or (f"listening on {where}" if where else "")
            if line and line != last:
                last = line
                ctx.log(line, level="error" if peer.problem else "info")

        ctx.on_close(peer.close)
        ctx.on_close(peer.watch(log))
        ctx.share(peer)
        ctx.offer("peers", lambda: dict(peer.facts), reads=True)


def _filled(texts: Iterable[str]) -> tuple[str, ...]:
    return tuple(filter(None, map(str.strip, texts)))
