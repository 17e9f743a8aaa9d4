"""The queue of unacknowledged MQTT messages with QoS 1 or 2; no I/O.

Messages stay here across reconnects until the broker acknowledges them. They also wait here while
disconnected or at the broker's in-flight limit, and are sent in order.

Before MQTT 5, a broker rejects a message only by disconnecting (mosquitto does for
``max_packet_size`` and ``max_qos``), and does so on every resend. After such a disconnect, messages
are sent one at a time, then two, four and so on. One that causes `MAX_DISCONNECTS` disconnects by
itself fails.

Source: OASIS, "MQTT Version 3.1.1", 4.3 and 4.4; "MQTT Version 5.0", 3.3.4 and 4.9.
"""

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Literal

from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network import mqtt_packets as packets
from vgd_kernel.services.network.mqtt_limits import (
    MAX_ID,
    OVER_MESSAGES,
    REFUSED,
    UNKNOWN_PACKET_ID,
    BrokerLimits,
)
from vgd_kernel.services.network.mqtt_limits import reason as reason_of
from vgd_kernel.toolkit.net.mqtt import Done, MqttMessage

WAITING_LIMIT = 1000
"""Queue length at which publishing fails while disconnected, or pauses while connected."""

MAX_WAITING = 100_000
"""The hard queue limit while connected; a flow that can pause stays below it."""

MAX_DISCONNECTS = 3
"""Disconnects that one message may cause before it fails; a single one may be a restart."""


@dataclass(slots=True)
class _Sent:
    message: MqttMessage
    done: Done
    awaits: Literal["received", "completed"] = "received"
    ends: int = 0


class Outbox:
    """The outgoing messages of one session.

    Attributes:
        limits: The broker's limits for the current connection.
    """

    def __init__(self, version: int, next_id: Callable[[], int]) -> None:
        """Start without a message; ``next_id`` gives packet ids that are not in use."""
        self._version = version
        self._next_id = next_id
        self._sent: dict[int, _Sent] = {}
        self._again: deque[int] = deque()  # of the sent ones: not yet on this connection
        self._waiting: deque[_Sent] = deque()
        self._together = MAX_ID
        self.limits = BrokerLimits()

    def __contains__(self, number: int) -> bool:
        return number in self._sent

    @property
    def waiting(self) -> int:
        """The number of messages that have not been sent yet."""
        return len(self._waiting)

    @property
    def _has_room(self) -> bool:
        in_flight = len(self._sent) - len(self._again)
        return in_flight < self.limits.under_way and in_flight < self._together

    def publish(self, message: MqttMessage, done: Done, *, connected: bool) -> bytes | None:
        """Return the packet to send now, None when there is none."""
        if message.qos == 0:
            if not connected:
                done(None)
                return None
            if message.properties:
                message = self.limits.fitting(message)
            packet = packets.publish_packet(message, 0, version=self._version)
            if len(packet) > self.limits.packet_bytes or message.retain:
                problem = self.limits.problem(message, packet)
                if problem:
                    done(PeerError(problem))
                    return None
            done(None)
            return packet
        sent = _Sent(message, done)
        if connected and not self._waiting and not self._again and self._has_room:
            return self._send(sent)
        if len(self._waiting) >= (MAX_WAITING if connected else WAITING_LIMIT):
            done(
                PeerError(
                    f"{len(self._waiting)} messages are already queued for the broker. Check why "
                    "it is slow or offline, or publish less."
                )
            )
        else:
            self._waiting.append(sent)
        return None

    def _pack(self, message: MqttMessage, number: int, *, again: bool = False) -> bytes:
        if "topicAlias" in message.properties:
            message = self.limits.fitting(message)
        return packets.publish_packet(message, number, version=self._version, again=again)

    def _send(self, sent: _Sent, number: int = 0) -> bytes | None:
        """Return a message's packet, or None if it violates the broker's limits."""
        again = bool(number)
        number = number or self._next_id()
        packet = self._pack(sent.message, number, again=again)
        problem = self.limits.problem(sent.message, packet)
        if problem:
            self._sent.pop(number, None)
            sent.done(PeerError(problem))
            return None
        self._sent[number] = sent
        return packet

    def begin(self) -> Iterator[bytes]:
        """Yield the first packets of a new connection: retransmissions, then queued messages."""
        self._again.clear()
        for number, sent in self._sent.items():
            if sent.awaits == "completed":
                yield packets.acknowledge(packets.PUBREL, number)
            else:
                self._again.append(number)
        yield from self.admit()

    def admit(self) -> Iterator[bytes]:
        """Yield the queued packets that may be sent now."""
        while self._again and self._has_room:
            number = self._again.popleft()
            if packet := self._send(self._sent[number], number):
                yield packet
        while self._waiting and not self._again and self._has_room:
            if packet := self._send(self._waiting.popleft()):
                yield packet

    def received(self, number: int) -> None:
        sent = self._sent.get(number)
        if sent is not None:
            sent.awaits = "completed"

    def ended(self, number: int, code: int) -> None:
        """Record the final acknowledgement of a message."""
        sent = self._sent.pop(number, None)
        if sent is None:
            return
        self._together = min(2 * self._together, MAX_ID)
        # a broker that has forgotten the session had the message before (4.3.3)
        is_known = sent.awaits == "completed" and code == UNKNOWN_PACKET_ID
        if code >= REFUSED and not is_known:
            text = f"the broker rejected the message on {sent.message.topic!r}: {reason_of(code)}"
            sent.done(PeerError(text))
        else:
            sent.done(None)

    def cut(self, code: int) -> None:
        """Handle a disconnect by the broker, with its reason code or 0."""
        if code and code not in OVER_MESSAGES:
            return
        again = set(self._again)
        in_flight = [
            number
            for number, sent in self._sent.items()
            if sent.awaits == "received" and number not in again
        ]
        if not in_flight:
            return
        self._together = 1
        sent = self._sent[in_flight[0]]
        if len(in_flight) > 1:
            return
        sent.ends += 1
        if code or sent.ends >= MAX_DISCONNECTS:
            del self._sent[in_flight[0]]
            message = sent.message
            why = reason_of(code) if code else "no reason given"
            sent.done(
                PeerError(
                    f"the broker disconnects when it receives the message on {message.topic!r} "
                    f"({len(message.payload):,} bytes, QoS "
                    f"{message.qos}{', retained' if message.retain else ''}): {why}. Check the "
                    "broker's limits and its log."
                )
            )

    def give_up(self) -> None:
        """Fail all pending messages."""
        error = PeerError("the connection closed before the broker received the message")
        for sent in (*self._sent.values(), *self._waiting):
            sent.done(error)
        self._sent.clear()
        self._again.clear()
        self._waiting.clear()
