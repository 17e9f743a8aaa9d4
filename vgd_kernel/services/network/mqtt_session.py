"""The state of an MQTT session: unacknowledged outgoing and incoming messages; no I/O.

Source: OASIS, "MQTT Version 3.1.1", 4.3 and 4.4.
"""

import struct
from collections.abc import Iterator
from dataclasses import dataclass, field

from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network import mqtt_packets as packets
from vgd_kernel.services.network.mqtt_limits import MAX_ID, REFUSED, BrokerLimits, allowed, reason
from vgd_kernel.services.network.mqtt_outbox import Outbox
from vgd_kernel.services.network.mqtt_packets import Packet
from vgd_kernel.toolkit.net.mqtt import Done, MqttMessage, MqttSubscription


@dataclass(frozen=True, slots=True)
class Step:
    """The result of handling a packet.

    Attributes:
        reply: Packets to send, in order.
        message: The message to deliver.
    """

    reply: list[bytes] = field(default_factory=list)
    message: MqttMessage | None = None


class Session:
    """The protocol state, which survives reconnects.

    Attributes:
        outbox: The unacknowledged published messages.
    """

    def __init__(self, version: int) -> None:
        self._version = version
        self._incomplete: set[int] = set()
        self._subscribing: dict[int, tuple[MqttSubscription, Done]] = {}
        self._number = 0
        self.outbox = Outbox(version, self.next_id)

    def next_id(self) -> int:
        while True:
            self._number = self._number % MAX_ID + 1
            if self._number not in self.outbox and self._number not in self._subscribing:
                return self._number

    def begin(self, limits: BrokerLimits, *, resumed: bool) -> Iterator[bytes]:
        """Yield the first packets of a new connection; ``resumed`` is Session Present."""
        self.outbox.limits = limits
        self._subscribing.clear()
        if not resumed:
            self._incomplete.clear()
        yield from self.outbox.begin()

    def subscribe(self, subscription: MqttSubscription, done: Done) -> bytes | None:
        """Return the SUBSCRIBE packet, or None if the broker does not support the filter."""
        problem = self.outbox.limits.subscription_problem(subscription)
        if problem:
            done(_refusal(subscription, problem))
            return None
        number = self.next_id()
        self._subscribing[number] = (subscription, done)
        return packets.subscribe_packet(allowed(subscription), number, version=self._version)

    def take(self, packet: Packet) -> Step:
        """Handle PUBLISH, SUBACK and the acknowledgements.

        Raises:
            PeerError: The packet is broken.
        """
        try:
            if packet.kind == packets.PUBLISH:
                return self._take_publish(packet)
            if packet.kind == packets.SUBACK:
                return self._subscribed(packet)
            number, code = packets.read_acknowledge(packet)
        except struct.error, IndexError:
            raise PeerError("Malformed MQTT packet: missing packet ID") from None
        if packet.kind == packets.PUBREL:
            self._incomplete.discard(number)
            return Step([packets.acknowledge(packets.PUBCOMP, number)])
        if packet.kind == packets.PUBREC and code < REFUSED:
            self.outbox.received(number)
            return Step([packets.acknowledge(packets.PUBREL, number)])
        self.outbox.ended(number, code)
        return Step(list(self.outbox.admit()))

    def _subscribed(self, packet: Packet) -> Step:
        number, code, properties = packets.read_subscribed(packet, self._version)
        subscription, done = self._subscribing.pop(number, (None, None))
        if subscription is not None and done is not None:
            is_refused = code >= REFUSED
            done(_refusal(subscription, reason(code, properties)) if is_refused else None)
        return Step()

    def _take_publish(self, packet: Packet) -> Step:
        number, message = packets.read_publish(packet, self._version)
        if message.qos == 0:
            return Step(message=message)
        if message.qos == 1:
            return Step([packets.acknowledge(packets.PUBACK, number)], message)
        known = number in self._incomplete
        self._incomplete.add(number)
        return Step([packets.acknowledge(packets.PUBREC, number)], None if known else message)


def _refusal(subscription: MqttSubscription, why: str) -> PeerError:
    return PeerError(
        f"the broker rejected the subscription to {subscription.topic!r}: {why}. No messages will "
        "be received on it."
    )
