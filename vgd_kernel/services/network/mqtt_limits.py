"""What a broker takes, as it says when it accepts a connection; no I/O.

A client that sends more is disconnected, and would be again whenever it sends the same message
again. Source: OASIS, "MQTT Version 5.0", 3.2.2.3; brokers of older versions say nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from vgd_kernel.model.net.mqtt import MqttMessage, MqttSubscription

LARGEST_ID = 65535
"""So many packet ids there are, so this many messages may be under way (2.2.1)."""

LARGEST_PACKET = 268_435_460
"""A length of four bytes says 268,435,455, and it and the first byte come on top (2.1.4)."""

_SHARED = "$share/"


@dataclass(frozen=True, slots=True)
class BrokerLimits:
    """What one connection allows.

    Attributes:
        under_way: Messages of QoS 1 and 2 at a time.
        packet_bytes: Largest packet, its head included.
        qos: Highest of a message.
        keeps_retained: It takes retained messages.
        topic_aliases: The highest one.
        wildcards: It takes subscriptions with ``+`` and ``#``.
        shared: It takes subscriptions that begin with ``$share/``.
    """

    under_way: int = LARGEST_ID
    packet_bytes: int = LARGEST_PACKET
    qos: int = 2
    keeps_retained: bool = True
    topic_aliases: int = 0
    wildcards: bool = True
    shared: bool = True

    @classmethod
    def of(cls, properties: Mapping[str, Any]) -> BrokerLimits:
        """Read the properties of CONNACK; what is not there is not limited."""
        return cls(
            under_way=properties.get("receiveMaximum", LARGEST_ID) or LARGEST_ID,
            packet_bytes=properties.get("maximumPacketSize", LARGEST_PACKET) or LARGEST_PACKET,
            qos=properties.get("maximumQoS", 2),
            keeps_retained=properties.get("retainAvailable", True),
            topic_aliases=properties.get("topicAliasMaximum", 0),
            wildcards=properties.get("wildcardSubscriptionAvailable", True),
            shared=properties.get("sharedSubscriptionAvailable", True),
        )

    def problem(self, message: MqttMessage, packet: bytes) -> str:
        """Return why a message must not be sent, an empty text when it may."""
        if len(packet) > self.packet_bytes:
            return (
                f"the message on {message.topic!r} is {len(packet):,} bytes, but the broker "
                f"accepts at most {self.packet_bytes:,}. Send smaller messages, or increase the "
                "broker's limit (max_packet_size in mosquitto)."
            )
        if message.qos > self.qos:
            return (
                f"the message on {message.topic!r} has QoS {message.qos}, but the broker accepts "
                f"at most {self.qos}. Set a lower QoS, or allow this one on the broker."
            )
        if message.retain and not self.keeps_retained:
            return (
                f"the message on {message.topic!r} is retained, which the broker does not support. "
                "Turn off Retain, or allow it on the broker."
            )
        return ""

    def fitting(self, message: MqttMessage) -> MqttMessage:
        """Return a message without a topic alias that this connection does not have (3.3.2.3.4).

        Its topic is always sent, so nothing is lost.
        """
        if message.properties.get("topicAlias", 0) <= self.topic_aliases:
            return message
        others = {name: it for name, it in message.properties.items() if name != "topicAlias"}
        return replace(message, properties=others)

    def subscription_problem(self, subscription: MqttSubscription) -> str:
        """Return why a subscription must not be sent, an empty text when it may."""
        topic = subscription.topic
        if not self.shared and topic.startswith(_SHARED):
            return "it does not support shared subscriptions. Subscribe without $share/GROUP/"
        if not self.wildcards and ("+" in topic or "#" in topic):
            return "it does not support wildcards. List each topic"
        return ""


def allowed(subscription: MqttSubscription) -> MqttSubscription:
    """Return a subscription as it may be sent: a shared one takes what this client publishes.

    To ask for less there is a protocol error, which ends the connection (3.8.3.1).
    """
    if subscription.no_local and subscription.topic.startswith(_SHARED):
        return replace(subscription, no_local=False)
    return subscription
