"""Encodes and decodes MQTT 3.1, 3.1.1 and 5 control packets and their properties; no I/O.

Source: OASIS, "MQTT Version 3.1.1" and "MQTT Version 5.0", chapters 2 and 3; for data types and
properties, 1.5 and 2.2.2.2 of the latter. Property names are those of MQTT.js.
"""

import struct
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from vgd_kernel.model.errors import PeerError
from vgd_kernel.toolkit.net.mqtt import MqttMessage, MqttOptions, MqttSubscription
from vgd_kernel.toolkit.values.well_formed import to_utf8

CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP = 2, 3, 4, 5, 6, 7
SUBACK, UNSUBACK, PINGRESP, DISCONNECT = 9, 11, 13, 14
PING = b"\xc0\x00"

_MAGIC = {3: (b"\x00\x06MQIsdp", 3), 4: (b"\x00\x04MQTT", 4), 5: (b"\x00\x04MQTT", 5)}
_LONGEST_LENGTH = 4
_TWO = struct.Struct("!H")


_Kind = Literal["byte", "two", "four", "number", "text", "bytes", "pairs", "flag"]

_PROPERTIES: dict[int, tuple[str, _Kind]] = {
    1: ("payloadFormatIndicator", "flag"), 2: ("messageExpiryInterval", "four"),
    3: ("contentType", "text"), 8: ("responseTopic", "text"), 9: ("correlationData", "bytes"),
    11: ("subscriptionIdentifier", "number"), 17: ("sessionExpiryInterval", "four"),
    18: ("assignedClientIdentifier", "text"), 19: ("serverKeepAlive", "two"),
    21: ("authenticationMethod", "text"), 22: ("authenticationData", "bytes"),
    23: ("requestProblemInformation", "flag"), 24: ("willDelayInterval", "four"),
    25: ("requestResponseInformation", "flag"), 26: ("responseInformation", "text"),
    28: ("serverReference", "text"), 31: ("reasonString", "text"), 33: ("receiveMaximum", "two"),
    34: ("topicAliasMaximum", "two"), 35: ("topicAlias", "two"), 36: ("maximumQoS", "byte"),
    37: ("retainAvailable", "flag"), 38: ("userProperties", "pairs"),
    39: ("maximumPacketSize", "four"), 40: ("wildcardSubscriptionAvailable", "flag"),
    41: ("subscriptionIdentifiersAvailable", "flag"),
    42: ("sharedSubscriptionAvailable", "flag"),
}  # fmt: skip
_NUMBERS = {name: (number, kind) for number, (name, kind) in _PROPERTIES.items()}
_STRUCTS = {"byte": struct.Struct("!B"), "two": struct.Struct("!H"), "four": struct.Struct("!I")}


@dataclass(frozen=True, slots=True)
class Packet:
    """A received packet.

    Attributes:
        kind: Its type, 1 to 15.
        flags: The low bits of its first byte.
        body: What follows the length.
    """

    kind: int
    flags: int
    body: bytes


class PacketReader:
    def __init__(self) -> None:
        self._buffer = bytearray()

    def feed(self, data: bytes) -> Iterator[Packet]:
        """Add bytes and yield the complete packets.

        Raises:
            PeerError: A packet has an invalid length field.
        """
        buffer = self._buffer
        buffer += data
        at = 0
        try:
            while at + 2 <= len(buffer):
                length, shift, end = 0, 0, at + 1
                while True:
                    if end >= len(buffer):
                        return
                    byte = buffer[end]
                    end += 1
                    length |= (byte & 127) << shift
                    shift += 7
                    if not byte & 128:
                        break
                    if end - at > _LONGEST_LENGTH:
                        raise PeerError("Malformed MQTT packet: the length field exceeds 4 bytes")
                if len(buffer) < end + length:
                    return
                first = buffer[at]
                body = bytes(buffer[end : end + length])
                at = end + length
                yield Packet(first >> 4, first & 15, body)
        finally:
            del buffer[:at]


def frame(first: int, *parts: bytes) -> bytes:
    """Return a packet of a first byte and the parts of its body."""
    body = b"".join(parts)
    return bytes((first,)) + pack_number(len(body)) + body


def connect_packet(options: MqttOptions) -> bytes:
    magic, level = _MAGIC[options.version]
    flags = 2 if options.clean else 0
    tail = [pack_text(options.client_id)]
    will = options.will
    if will is not None:
        flags |= 4 | will.qos << 3 | (32 if will.retain else 0)
        if options.version == 5:
            tail.append(pack_properties(will.properties))
        tail += (pack_text(will.topic), _TWO.pack(len(will.payload)) + will.payload)
    if options.user:
        flags |= 128
        tail.append(pack_text(options.user))
    if options.password:
        flags |= 64
        tail.append(pack_text(options.password))
    properties = pack_properties(options.properties) if options.version == 5 else b""
    keepalive = _TWO.pack(min(65535, int(options.keepalive_s)))
    return frame(0x10, magic, bytes((level, flags)), keepalive, properties, *tail)


def publish_packet(
    message: MqttMessage, number: int, *, version: int, again: bool = False
) -> bytes:
    """Return PUBLISH; ``number`` is its packet id when the QoS is not 0."""
    first = 0x30 | (8 if again else 0) | message.qos << 1 | (1 if message.retain else 0)
    parts = [pack_text(message.topic)]
    if message.qos:
        parts.append(_TWO.pack(number))
    if version == 5:
        parts.append(pack_properties(message.properties))
    return frame(first, *parts, message.payload)


def read_publish(packet: Packet, version: int) -> tuple[int, MqttMessage]:
    """Return packet id (0 for QoS 0) and message of a PUBLISH.

    Raises:
        PeerError: It is broken.
    """
    body, qos, number = packet.body, packet.flags >> 1 & 3, 0
    topic, at = read_text(body, 0)
    if qos:
        number = _TWO.unpack_from(body, at)[0]
        at += 2
    properties: dict[str, Any] = {}
    if version == 5:
        properties, at = read_properties(body, at)
    retain, again = bool(packet.flags & 1), bool(packet.flags & 8)
    return number, MqttMessage(topic, body[at:], qos, retain, properties, number, again)


def acknowledge(kind: int, number: int) -> bytes:
    return bytes((kind << 4 | (2 if kind == PUBREL else 0), 2)) + _TWO.pack(number)


def read_acknowledge(packet: Packet) -> tuple[int, int]:
    """Return packet id and reason code of PUBACK, PUBREC, PUBREL or PUBCOMP."""
    code = packet.body[2] if len(packet.body) > 2 else 0
    return _TWO.unpack_from(packet.body)[0], code


def read_subscribed(packet: Packet, version: int) -> tuple[int, int, dict[str, Any]]:
    """Return packet id, reason code and properties of a SUBACK for one filter."""
    number, at = _TWO.unpack_from(packet.body)[0], 2
    properties: dict[str, Any] = {}
    if version == 5:
        properties, at = read_properties(packet.body, at)
    return number, packet.body[at], properties


def read_disconnect(packet: Packet) -> tuple[int, dict[str, Any]]:
    body = packet.body
    return body[0] if body else 0, read_properties(body, 1)[0] if len(body) > 1 else {}


def subscribe_packet(subscription: MqttSubscription, number: int, *, version: int) -> bytes:
    options, properties = subscription.qos, b""
    if version == 5:
        options |= 4 if subscription.no_local else 0
        options |= 8 if subscription.retain_as_published else 0
        options |= subscription.retain_handling << 4
        identifier = subscription.identifier
        properties = pack_properties({"subscriptionIdentifier": identifier} if identifier else {})
    return frame(
        0x82, _TWO.pack(number), properties, pack_text(subscription.topic), bytes((options,))
    )


def unsubscribe_packet(topic: str, number: int, *, version: int) -> bytes:
    properties = pack_properties({}) if version == 5 else b""
    return frame(0xA2, _TWO.pack(number), properties, pack_text(topic))


def disconnect_packet(version: int) -> bytes:
    return b"\xe0\x02\x00\x00" if version == 5 else b"\xe0\x00"


def pack_number(number: int) -> bytes:
    """Return a number of one to four bytes, 7 bits each.

    >>> pack_number(321).hex()
    'c102'
    """
    out = bytearray()
    while True:
        number, low = number >> 7, number & 127
        out.append(low | 128 if number else low)
        if not number:
            return bytes(out)


def _read_number(data: bytes, at: int) -> tuple[int, int]:
    number = shift = 0
    while True:
        byte = data[at]
        at += 1
        number |= (byte & 127) << shift
        if not byte & 128:
            return number, at
        shift += 7


def pack_text(text: str) -> bytes:
    """Encode a length-prefixed string."""
    data = to_utf8(text)[:65535]
    return _TWO.pack(len(data)) + data


def _read_bytes(data: bytes, at: int) -> tuple[bytes, int]:
    end = at + 2 + _TWO.unpack_from(data, at)[0]
    return data[at + 2 : end], end


def read_text(data: bytes, at: int) -> tuple[str, int]:
    """Return the string at an offset, and the offset after it.

    Raises:
        PeerError: There is none.
    """
    try:
        raw, end = _read_bytes(data, at)
    except struct.error:
        raise PeerError("Malformed MQTT packet: invalid string length") from None
    return raw.decode("utf-8", "replace"), end


def pack_properties(properties: Mapping[str, Any]) -> bytes:
    """Return properties with their length; names that MQTT lacks are left out."""
    out = bytearray()
    for name, value in properties.items():
        known = _NUMBERS.get(name)
        if known is None or value is None:
            continue
        number, kind = known
        if kind == "pairs":
            for key, text in value.items():
                for item in text if isinstance(text, list) else [text]:
                    out += bytes((number,)) + pack_text(str(key)) + pack_text(str(item))
        else:
            out.append(number)
            out += _pack(kind, value)
    return pack_number(len(out)) + bytes(out)


def _pack(kind: _Kind, value: Any) -> bytes:
    if kind == "text":
        return pack_text(str(value))
    if kind == "bytes":
        data = to_utf8(value) if isinstance(value, str) else bytes(value)
        return _TWO.pack(len(data)) + data
    if kind == "number":
        return pack_number(int(value))
    if kind == "flag":
        return b"\x01" if value else b"\x00"
    return _STRUCTS[kind].pack(int(value))


def read_properties(data: bytes, at: int) -> tuple[dict[str, Any], int]:
    """Return the properties at an offset, and the offset after them.

    Raises:
        PeerError: They are broken.
    """
    properties: dict[str, Any] = {}
    try:
        length, at = _read_number(data, at)
        end = at + length
        while at < end:
            name, kind = _PROPERTIES[data[at]]
            value, at = _read(kind, data, at + 1)
            if kind == "pairs":
                key, text = value
                pairs = properties.setdefault(name, {})
                if key in pairs:
                    known = pairs[key]
                    pairs[key] = [*known, text] if isinstance(known, list) else [known, text]
                else:
                    pairs[key] = text
            elif name == "subscriptionIdentifier" and name in properties:
                known = properties[name]
                properties[name] = [*known, value] if isinstance(known, list) else [known, value]
            else:
                properties[name] = value
    except KeyError, IndexError, struct.error:
        raise PeerError("Malformed MQTT packet: invalid MQTT 5 properties") from None
    return properties, end


def _read(kind: _Kind, data: bytes, at: int) -> tuple[Any, int]:
    if kind == "text":
        return read_text(data, at)
    if kind == "bytes":
        return _read_bytes(data, at)
    if kind == "number":
        return _read_number(data, at)
    if kind == "flag":
        return data[at] == 1, at + 1
    if kind == "pairs":
        key, at = read_text(data, at)
        text, at = read_text(data, at)
        return (key, text), at
    layout = _STRUCTS[kind]
    return layout.unpack_from(data, at)[0], at + layout.size
