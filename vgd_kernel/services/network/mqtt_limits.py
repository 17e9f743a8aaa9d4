"""MQTT broker limits from CONNACK, and descriptions of reason codes; no I/O.

A client that exceeds the limits is disconnected, and again on each resend. Source: OASIS, "MQTT
Version 5.0", 3.2.2.3. Older versions announce no limits.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from vgd_kernel.toolkit.net.mqtt import MqttMessage, MqttSubscription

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


# Descriptions of MQTT reason codes; no I/O.
#
# Source: OASIS, "MQTT Version 5.0", 2.4, and "MQTT Version 3.1.1", 3.2.2.3 and 3.9.3.

REFUSED = 0x80
"""Reason codes from this value on are failures."""

UNKNOWN_PACKET_ID = 0x92

_WORDS = {
    0x80: "no reason given", 0x81: "malformed packet", 0x82: "protocol error",
    0x83: "not accepted by this broker", 0x84: "unsupported MQTT version",
    0x85: "the client ID is not valid", 0x86: "bad user name or password", 0x87: "not authorized",
    0x88: "the broker is not available", 0x89: "the broker is busy", 0x8A: "the client is banned",
    0x8B: "the broker is shutting down", 0x8C: "bad authentication method",
    0x8D: "keep-alive timeout",
    0x8E: "another client has connected with the same client ID",
    0x8F: "the topic filter is not valid", 0x90: "the topic is not valid",
    0x91: "the packet ID is in use", 0x92: "the packet ID was not found",
    0x93: "receive maximum exceeded", 0x94: "the topic alias is not valid",
    0x95: "the packet is too large", 0x96: "message rate too high", 0x97: "quota exceeded",
    0x98: "administrative action", 0x99: "invalid payload format",
    0x9A: "retained messages are not supported", 0x9B: "this QoS is not supported",
    0x9C: "use another server", 0x9D: "the server has moved",
    0x9E: "shared subscriptions are not supported", 0x9F: "connection rate exceeded",
    0xA0: "maximum connect time exceeded",
    0xA1: "subscription identifiers are not supported",
    0xA2: "wildcard subscriptions are not supported",
}  # fmt: skip

OVER_MESSAGES = frozenset({0x81, 0x82, 0x90, 0x93, 0x94, 0x95, 0x99, 0x9A, 0x9B})
"""Disconnect reasons that a published message can cause."""


def reason(code: int, properties: Mapping[str, Any] | None = None) -> str:
    """Describe a reason code, with any explanation from the packet's properties.

    >>> reason(0x87), reason(0x9D, {"serverReference": "b2.example:1883"})
    ('not authorized (0x87)', 'the server has moved (0x9D) to b2.example:1883')
    """
    words = _WORDS.get(code, "reason code")
    text = f"{words} (0x{code:02X})"
    details = properties or {}
    if details.get("serverReference"):
        text += (
            f" to {details['serverReference']}"
            if code == 0x9D
            else f": {details['serverReference']}"
        )
    if details.get("reasonString"):
        text += f": {details['reasonString']}"
    return text
