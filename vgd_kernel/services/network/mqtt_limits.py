"""The limits that an MQTT broker announces in CONNACK; no I/O.

A client that exceeds them is disconnected, and again on each resend. Source: OASIS, "MQTT Version
5.0", 3.2.2.3. Older versions announce no limits.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from vgd_kernel.model.net.mqtt import MqttMessage, MqttSubscription

MAX_ID = 65535
"""The number of packet IDs, and so of messages in flight (2.2.1)."""

MAX_PACKET = 268_435_460
"""The maximum remaining length of 268,435,455, plus five header bytes (2.1.4)."""

_SHARED = "$share/"


@dataclass(frozen=True, slots=True)
class BrokerLimits:
    """The limits of one connection.

    Attributes:
        under_way: Maximum QoS 1 and 2 messages in flight.
        packet_bytes: Maximum packet size, including its header.
        qos: Maximum QoS.
        keeps_retained: Whether retained messages are supported.
        topic_aliases: The highest topic alias.
        wildcards: Whether subscriptions may contain ``+`` and ``#``.
        shared: Whether ``$share/`` subscriptions are supported.
    """

    under_way: int = MAX_ID
    packet_bytes: int = MAX_PACKET
    qos: int = 2
    keeps_retained: bool = True
    topic_aliases: int = 0
    wildcards: bool = True
    shared: bool = True

    @classmethod
    def of(cls, properties: Mapping[str, Any]) -> BrokerLimits:
        """Read the CONNACK properties; an absent one means no limit."""
        return cls(
            under_way=properties.get("receiveMaximum", MAX_ID) or MAX_ID,
            packet_bytes=properties.get("maximumPacketSize", MAX_PACKET) or MAX_PACKET,
            qos=properties.get("maximumQoS", 2),
            keeps_retained=properties.get("retainAvailable", True),
            topic_aliases=properties.get("topicAliasMaximum", 0),
            wildcards=properties.get("wildcardSubscriptionAvailable", True),
            shared=properties.get("sharedSubscriptionAvailable", True),
        )

    def problem(self, message: MqttMessage, packet: bytes) -> str:
        """Return why a message must not be sent, or an empty string."""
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
        """Return why a subscription must not be sent, or an empty string."""
        topic = subscription.topic
        if not self.shared and topic.startswith(_SHARED):
            return "it does not support shared subscriptions. Subscribe without $share/GROUP/"
        if not self.wildcards and ("+" in topic or "#" in topic):
            return "it does not support wildcards. List each topic"
        return ""


def allowed(subscription: MqttSubscription) -> MqttSubscription:
    """Clear No Local on a shared subscription, where it is a protocol error (3.8.3.1)."""
    if subscription.no_local and subscription.topic.startswith(_SHARED):
        return replace(subscription, no_local=False)
    return subscription
