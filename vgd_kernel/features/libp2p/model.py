"""What libp2p nodes ask of the service that runs js-libp2p."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

MOST_BYTES = 1024 * 1024
"""Largest message; the pubsub specification suggests it, and go-libp2p enforces it."""

Framing = Literal["whole", "length", "lines", "none"]
"""What a message of a stream is: all of it, what a varint announces, a line, or what has come."""


@dataclass(frozen=True, slots=True)
class PeerOptions:
    """How a peer takes part.

    Attributes:
        name: For people.
        flow: Name of its run.
        identity: Name under which its key is kept in the secrets.
        key: Its private key in libp2p's protobuf form, in base64; empty: the kept one.
        listen: Multiaddresses.
        bootstrap: Multiaddresses of peers that it stays connected to.
        mdns: It announces itself on the local network, and connects to those that do.
        dht: Whether it answers the questions of others, only asks, or does neither.
        dht_protocol: Tells DHTs apart.
        namespaces: First parts of keys whose values it takes without a signature.
        relay: It relays connections of peers that cannot listen.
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
    """A message of a topic or a stream.

    Attributes:
        peer: Id of who wrote it; proven by a signature, or by Noise.
        data: Its bytes.
        stream: Id of its stream; empty for a topic.
    """

    peer: str
    data: bytes
    stream: str = ""


class Route(Protocol):
    """What brings a node its messages."""

    def hold(self, is_held: bool) -> None:
        """Stop reading its streams, or go on."""

    def close(self) -> None:
        """End it, and its streams."""


class Peer(Protocol):
    """A peer that is kept running.

    Attributes:
        problem: Why it does not run; empty while it runs, or starts.
        facts: ``id``, ``name``, ``flow``, ``addresses``, ``connections``; empty unless it runs.
    """

    problem: str
    facts: Mapping[str, Any]

    def watch(self, changed: Callable[[], None]) -> Callable[[], None]:
        """Call back when the attributes may have changed; return what ends that."""

    def route(
        self, take: Callable[[Arrival], None], refuse: Callable[[str], None], **what: str
    ) -> Route:
        """Have messages come, also after a restart.

        Args:
            take: Gets each.
            refuse: Gets a sentence about what was wrong with a stream, or with the route.
            what: ``topic``; or ``protocol`` and ``framing`` of the streams that others open; or
                only ``name``, which ``send`` names for the streams that this peer opens.
        """

    async def ask(self, verb: str, *, timeout_s: float, **arguments: Any) -> Any:
        """Have the peer do something; see ``features/libp2p/scripts/host.js``.

        Raises:
            PeerError: It failed, or took too long; the text says why.
        """

    async def close(self) -> None:
        """Leave the network."""


class Libp2p(Protocol):
    """Starts peers."""

    def open(self, options: PeerOptions) -> Peer:
        """Return a peer, which starts in the background."""
