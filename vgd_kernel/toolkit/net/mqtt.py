"""The MQTT client protocols, message types and topic filters, for MQTT 3.1, 3.1.1 and 5."""

import re
import ssl
from collections.abc import Callable, Mapping
from dataclasses import field
from typing import Any, Literal, Protocol, runtime_checkable

from vgd_kernel._dataclasses import dataclass

Version = Literal[3, 4, 5]
"""Protocol level: 3 is MQTT 3.1, 4 is 3.1.1."""

Done = Callable[[BaseException | None], None]
"""Called with the error of an operation, or with None if it succeeded."""

Handle = Callable[[Callable[[], None], Callable[[], None]], None]
"""Calls the first function, which queues messages, and the second once they are handled."""


@dataclass(frozen=True, slots=True)
class MqttMessage:
    """An outgoing or incoming MQTT message.

    Attributes:
        topic: The topic, without wildcards.
        payload: Any bytes.
        qos: 0, 1 or 2.
        properties: MQTT 5 properties, named as in MQTT.js (``responseTopic``, ``userProperties``).
        number: The packet ID of an incoming message with QoS 1 or 2.
        again: The DUP flag: the broker may have sent this message before.
    """

    topic: str
    payload: bytes
    qos: int = 0
    retain: bool = False
    properties: Mapping[str, Any] = field(default_factory=dict)
    number: int = field(default=0, compare=False)
    again: bool = field(default=False, compare=False)


@dataclass(frozen=True, slots=True)
class MqttSubscription:
    """An MQTT subscription.

    Attributes:
        topic: The topic filter, which may have wildcards.
        qos: The maximum QoS.
        no_local: MQTT 5: do not receive this client's own messages.
        retain_as_published: MQTT 5: keep the retain flag as the publisher set it.
        retain_handling: MQTT 5: send retained messages always (0), only if new (1) or never (2).
        identifier: MQTT 5: returned with each message, or 0 for none.
    """

    topic: str
    qos: int = 0
    no_local: bool = False
    retain_as_published: bool = False
    retain_handling: int = 0
    identifier: int = 0


@dataclass(frozen=True, slots=True)
class MqttOptions:
    """The connection options of an MQTT client.

    Attributes:
        url: A ``ws://`` or ``wss://`` URL to use instead of the host and port.
        version: The protocol level.
        client_id: The client ID, which must not be empty.
        user: The user name, if any.
        keepalive_s: The keepalive interval, or 0 to disable it.
        will: The message that the broker publishes if this client disappears.
        properties: The MQTT 5 connection properties.
        tls: The TLS context, or None for plain TCP.
        server_name: The name expected in the certificate. Defaults to the host.
        reconnect_s: The delay before reconnecting.
    """

    host: str = "localhost"
    port: int = 1883
    url: str = ""
    version: Version = 4
    client_id: str = ""
    user: str = ""
    password: str = field(default="", repr=False)
    keepalive_s: float = 60.0
    clean: bool = True
    will: MqttMessage | None = None
    properties: Mapping[str, Any] = field(default_factory=dict)
    tls: ssl.SSLContext | None = field(default=None, repr=False)
    server_name: str = ""
    reconnect_s: float = 5.0


class MqttListener(Protocol):
    def connecting(self) -> None:
        """Another connection attempt has started."""

    def connected(self, properties: Mapping[str, Any]) -> None:
        """The broker accepted the connection, with these MQTT 5 properties."""

    def disconnected(self, reason: str) -> None:
        """The connection was lost."""

    def failed(self, reason: str) -> None:
        """A connection attempt failed."""

    def received(self, message: MqttMessage) -> None:
        """A message arrived."""


class MqttClient(Protocol):
    """An MQTT connection that reconnects automatically.

    Attributes:
        is_resumed: The broker knew the session when it accepted the latest connection.
    """

    is_resumed: bool

    def publish(self, message: MqttMessage, done: Done) -> None:
        """Publish a message. While disconnected, QoS 1 and 2 are queued and QoS 0 is dropped."""

    def on_room(self, call: Callable[[bool], None]) -> None:
        """Set the callback that gets False when the outgoing queue is full, and True afterward.

        It replaces the previous callback. Publishing to a full queue loses nothing.
        """

    def subscribe(self, subscription: MqttSubscription, done: Done | None = None) -> None:
        """Subscribe. Does nothing while disconnected.

        ``done`` gets the broker's result. Without it, a rejection is logged.
        """

    def unsubscribe(self, topic: str) -> None:
        """End a subscription; does nothing while there is no connection."""

    def read(self, *, on: bool) -> None:
        """Resume or pause reading from the socket, to apply backpressure to the broker."""

    def read_answers(self) -> None:
        """Read the broker's acknowledgements on this connection even while messages wait."""

    async def close(self) -> None:
        """Disconnect permanently."""


@runtime_checkable
class MqttConnector(Protocol):
    def acknowledging(self, handle: Handle) -> MqttConnector:
        """Return a connector whose clients acknowledge messages only once they are handled.

        That applies to messages of QoS 1 and 2. In a persistent session, the broker redelivers
        what a process had not acknowledged when it ended.
        """

    def connect(self, options: MqttOptions, listener: MqttListener) -> MqttClient:
        """Return a new client, which starts connecting."""


_SUBSCRIBABLE = re.compile(r"(#\Z|(\+|[^+#]*)(/(\+|[^+#]*))*(/(\+|#|[^+#]*))?\Z)")
_SHARED = re.compile(r"\$share/[^#+/]+/(.*)\Z", re.DOTALL)


def can_subscribe(topic: str) -> bool:
    """Return whether a topic filter is well formed."""
    return bool(_SUBSCRIBABLE.match(topic))


def matcher(topic: str) -> Callable[[str], bool]:
    """Return a function that tests whether a topic matches a filter.

    >>> matcher("a/+/c")("a/b/c"), matcher("a/#")("a"), matcher("$share/g/a/+")("a/b")
    (True, True, True)
    """
    if topic == "#":
        return lambda name: True
    shared = _SHARED.match(topic)
    text = re.escape(shared[1] if shared else topic).replace(r"\+", "[^/]+").replace(r"\#", "#")
    if text.endswith("/#"):
        text = text[:-2] + "(/.*)?"
    pattern = re.compile(text, re.DOTALL)
    return lambda name: pattern.fullmatch(name) is not None
