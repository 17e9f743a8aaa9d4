"""MQTT packets and sessions, without a network."""

from __future__ import annotations

import contextlib

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network import mqtt_packets as packets
from vgd_kernel.services.network.mqtt_packets import (
    PacketReader,
    pack_properties,
    publish_packet,
    read_properties,
    read_publish,
)
from vgd_kernel.services.network.mqtt_session import Session
from vgd_kernel.toolkit.net.mqtt import MqttMessage


@given(
    topic=st.text(max_size=20),
    payload=st.binary(max_size=300),
    qos=st.integers(0, 2),
    cut=st.integers(0, 400),
)
def test_a_message_survives_however_the_stream_is_cut(
    topic: str, payload: bytes, qos: int, cut: int
) -> None:
    topic = topic.encode("utf-8", "replace").decode()
    message = MqttMessage(topic, payload, qos, True, {"userProperties": {"a": "b"}})
    data = publish_packet(message, 7, version=5) * 2
    reader = PacketReader()
    found = [*reader.feed(data[:cut]), *reader.feed(data[cut:])]
    assert [read_publish(packet, 5) for packet in found] == [(7 if qos else 0, message)] * 2


@given(st.binary(max_size=40))
def test_broken_bytes_are_at_most_an_error_of_the_peer(data: bytes) -> None:
    with contextlib.suppress(PeerError):
        for packet in PacketReader().feed(data):
            if packet.kind in (packets.PUBLISH, packets.PUBACK, packets.PUBREC, packets.PUBREL):
                Session(5).take(packet)


def test_properties_come_back_as_they_went() -> None:
    given = {
        "correlationData": b"\x01\x02", "messageExpiryInterval": 60, "topicAlias": 3,
        "payloadFormatIndicator": True, "userProperties": {"a": ["1", "2"], "b": "3"},
        "subscriptionIdentifier": 300,
    }  # fmt: skip
    data = pack_properties(given)
    assert read_properties(data, 0) == (given, len(data))


def test_a_message_of_qos_2_is_handed_on_once() -> None:
    session = Session(4)
    (packet,) = PacketReader().feed(publish_packet(MqttMessage("t", b"x", 2), 5, version=4))
    assert session.take(packet).message == MqttMessage("t", b"x", 2)
    assert session.take(packet).message is None


def test_a_length_that_no_packet_has_is_an_error() -> None:
    with pytest.raises(PeerError, match="4 bytes"):
        list(PacketReader().feed(b"\x30\xff\xff\xff\xff\xff\x01"))
