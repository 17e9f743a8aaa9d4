"""Descriptions of MQTT reason codes; no I/O.

Source: OASIS, "MQTT Version 5.0", 2.4, and "MQTT Version 3.1.1", 3.2.2.3 and 3.9.3.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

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

    Args:
        code: Its reason code.
        properties: Of its packet; what they say in words stands beside the code.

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
