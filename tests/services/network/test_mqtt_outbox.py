"""What is published, and what a broker makes of it; without a network."""

from __future__ import annotations

from typing import Any

import pytest

from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network import mqtt_packets as packets
from vgd_kernel.services.network.mqtt_limits import BrokerLimits
from vgd_kernel.services.network.mqtt_outbox import MAX_DISCONNECTS, WAITING_LIMIT
from vgd_kernel.services.network.mqtt_packets import Packet, PacketReader, read_publish
from vgd_kernel.services.network.mqtt_session import Session
from vgd_kernel.toolkit.net.mqtt import MqttMessage, MqttSubscription


class Publisher:
    """A session, and how its messages ended by their payload."""

    def __init__(self, version: int = 5, **limits: Any) -> None:
        self.version = version
        self.session = Session(version)
        self.limits = BrokerLimits(**limits)
        self.ends: dict[bytes, BaseException | None] = {}
        self.connect()

    def connect(self) -> list[bytes]:
        return self.payloads(self.session.begin(self.limits, resumed=True))

    def publish(self, payload: bytes, qos: int = 1, **more: Any) -> bool:
        message = MqttMessage("t", payload, qos, **more)

        def done(error: BaseException | None) -> None:
            self.ends[payload] = error

        return self.session.outbox.publish(message, done, connected=True) is not None

    def payloads(self, sent: Any) -> list[bytes]:
        reader = PacketReader()
        found = [packet for data in sent for packet in reader.feed(data)]
        return [read_publish(packet, self.version)[1].payload for packet in found]

    def acknowledge(self, number: int) -> list[bytes]:
        (packet,) = PacketReader().feed(packets.acknowledge(packets.PUBACK, number))
        return self.payloads(self.session.take(packet).reply)


@pytest.mark.parametrize("qos", [0, 1, 2])
def test_what_the_broker_does_not_take_is_refused_and_the_rest_goes_on(qos: int) -> None:
    publisher = Publisher(packet_bytes=100, keeps_retained=False)
    assert not publisher.publish(b"x" * 200, qos)
    assert not publisher.publish(b"kept", qos, retain=True)
    assert publisher.publish(b"small", qos)
    assert "at most 100" in str(publisher.ends[b"x" * 200])
    assert "retained" in str(publisher.ends[b"kept"])


def test_a_qos_that_the_broker_does_not_have_is_refused() -> None:
    publisher = Publisher(qos=1)
    assert [publisher.publish(b"%d" % qos, qos) for qos in (0, 1, 2)] == [True, True, False]
    assert "at most 1" in str(publisher.ends[b"2"])


def test_a_message_that_waits_meets_the_limits_of_the_next_connection() -> None:
    publisher = Publisher()
    publisher.publish(b"x" * 200)
    publisher.publish(b"small")
    publisher.limits = BrokerLimits(packet_bytes=100)
    assert publisher.connect() == [b"small"]
    assert isinstance(publisher.ends[b"x" * 200], PeerError)


def test_the_server_says_how_many_may_be_under_way() -> None:
    publisher = Publisher(under_way=2)
    assert [publisher.publish(b"%d" % number) for number in range(4)] == [True, True, False, False]
    assert publisher.acknowledge(1) == [b"2"]
    publisher.limits = BrokerLimits(under_way=1)
    assert publisher.connect() == [b"1"], "also on the next connection"


def test_a_topic_alias_ends_with_its_connection() -> None:
    publisher = Publisher(topic_aliases=3)
    publisher.publish(b"x", properties={"topicAlias": 3, "contentType": "a/b"})
    publisher.limits = BrokerLimits()
    (data,) = publisher.session.begin(publisher.limits, resumed=True)
    (packet,) = PacketReader().feed(data)
    assert read_publish(packet, 5)[1].properties == {"contentType": "a/b"}


def test_what_was_not_acknowledged_is_sent_again_as_a_duplicate() -> None:
    publisher = Publisher(4)
    publisher.publish(b"x")
    (again,) = publisher.session.begin(BrokerLimits(), resumed=True)
    assert again[0] & 8
    publisher.acknowledge(1)
    assert publisher.ends == {b"x": None}
    assert publisher.connect() == []


def test_more_messages_than_may_wait_for_a_broker_that_is_away_are_errors() -> None:
    outbox = Session(4).outbox
    ended: list[BaseException | None] = []
    for _ in range(WAITING_LIMIT + 1):
        outbox.publish(MqttMessage("t", b"", 1), ended.append, connected=False)
    assert len(ended) == 1
    assert isinstance(ended[0], PeerError)


def test_a_message_that_ends_connections_is_found_among_others_and_refused() -> None:
    publisher = Publisher(4)
    everything = [b"%d" % number for number in range(50)]
    for payload in everything:
        publisher.publish(payload)
    arrived: list[bytes] = []
    ends = 0
    sent = list(everything)
    number = {payload: 1 + index for index, payload in enumerate(everything)}
    while sent:
        payload = sent.pop(0)
        if payload == b"31":
            ends += 1
            publisher.session.outbox.cut(0)
            sent = publisher.connect()
        else:
            arrived.append(payload)
            sent += publisher.acknowledge(number[payload])
    assert arrived == [payload for payload in everything if payload != b"31"]
    assert "each" not in str(publisher.ends[b"31"])
    assert "the broker disconnects" in str(publisher.ends[b"31"])
    assert ends == MAX_DISCONNECTS + 1


def test_a_broker_that_says_why_it_ends_the_connection_is_believed_at_once() -> None:
    publisher = Publisher()
    publisher.publish(b"x")
    publisher.session.outbox.cut(0x8B)  # it shuts down
    assert publisher.connect() == [b"x"]
    publisher.session.outbox.cut(0x99)
    assert "invalid payload format" in str(publisher.ends[b"x"])


def subscribed(session: Session, body: bytes, **subscription: Any) -> list[str]:
    said: list[str] = []
    session.subscribe(MqttSubscription(**subscription), lambda error: said.append(str(error)))
    session.take(Packet(packets.SUBACK, 0, body))
    return said


def test_a_refused_subscription_is_told_with_its_reason() -> None:
    assert subscribed(Session(4), b"\x00\x01\x02", topic="a") == ["None"]
    (text,) = subscribed(Session(4), b"\x00\x01\x80", topic="a")
    assert "'a'" in text
    (text,) = subscribed(Session(5), b"\x00\x01\x00\x87", topic="a")
    assert "not authorized (0x87)" in text


def test_a_subscription_that_the_broker_does_not_have_is_not_sent() -> None:
    session = Session(5)
    list(session.begin(BrokerLimits(wildcards=False, shared=False), resumed=False))
    said: list[str] = []
    for topic in ("a/#", "$share/g/a", "a"):
        packet = session.subscribe(MqttSubscription(topic), lambda error: said.append(str(error)))
        assert (packet is None) is (topic != "a")
    assert "does not support wildcards" in said[0]
    assert "does not support shared" in said[1]
