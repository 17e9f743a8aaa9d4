"""The interfaces and data classes through which libp2p nodes use a peer."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

MAX_BYTES = 1024 * 1024
"""Largest message; the pubsub specification suggests it, and go-libp2p enforces it."""

Framing = Literal["whole", "length", "lines", "none"]
"""The message boundary: the end of the stream, a varint length, a newline, or any chunk."""


@dataclass(frozen=True, slots=True)
class PeerOptions:
    """The configuration of a peer.

    Attributes:
        flow: The name of its run.
        identity: The name under which its key is stored in the secrets.
        key: A base64 private key in libp2p's protobuf format; empty for the stored key.
        listen: Multiaddresses to listen on.
        bootstrap: Multiaddresses of peers to stay connected to.
        mdns: Announce it on the local network, and connect to discovered peers.
        dht: Whether it answers DHT queries, only sends them, or does neither.
        dht_protocol: Identifies the DHT.
        namespaces: Key prefixes whose values it accepts without a signature.
        relay: Relay connections for peers that cannot listen.
        ice_servers: URLs of STUN servers for WebRTC.
    """

    name: str
    flow: str
    identity: str
    key: str = field(default="", repr=False)
    listen: tuple[str, ...] = ()
    bootstrap: tuple[str, ...] = ()
    mdns: bool = False
    dht: Literal["server", "client", "off"] = "server"
    dht_protocol: str = "/ipfs/kad/1.0.0"
    namespaces: tuple[str, ...] = ()
    relay: bool = False
    ice_servers: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Arrival:
    """A message received from a topic or a stream.

    Attributes:
        peer: The sender's ID, authenticated by a signature or by Noise.
    """

    peer: str
    data: bytes
    stream: str = ""


class Route(Protocol):
    """A node's subscription to a topic or to streams."""

    def hold(self, is_held: bool) -> None:
        """Pause or resume reading its streams."""

    def close(self) -> None:
        """Unsubscribe, and close its streams."""


class Peer(Protocol):
    """A supervised libp2p peer.

    Attributes:
        problem: The reason that it is not running; empty while it is running or starting.
        facts: ``id``, ``name``, ``flow``, ``addresses``, ``connections``; empty unless it runs.
    """

    problem: str
    facts: Mapping[str, Any]

    def watch(self, changed: Callable[[], None]) -> Callable[[], None]:
        """Register a callback for attribute changes; return a function that removes it."""

    def route(
        self, take: Callable[[Arrival], None], refuse: Callable[[str], None], **what: str
    ) -> Route:
        """Subscribe to messages; the subscription survives restarts.

        Args:
            take: Receives each message.
            refuse: Receives an error message about a stream or the route.
            what: ``topic``; or ``protocol`` and ``framing`` for inbound streams; or only ``name``,
                which ``send`` uses for outbound streams.
        """

    async def ask(self, verb: str, *, timeout_s: float, **arguments: Any) -> Any:
        """Run a command in the peer; see ``features/libp2p/scripts/host.js``.

        Raises:
            PeerError: It failed, or took too long; the text says why.
        """

    async def close(self) -> None:
        """Leave the network."""


class Libp2p(Protocol):
    def open(self, options: PeerOptions) -> Peer:
        """Return a peer, which starts in the background."""
