"""One connection to an MQTT broker: packet parsing, flow control and keep-alive."""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Any

from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.network import mqtt_packets as packets
from vgd_kernel.services.network.mqtt_limits import reason as reason_of
from vgd_kernel.services.network.mqtt_packets import read_properties

_REFUSALS = {
    1: "Connection refused: Unacceptable protocol version",
    2: "Connection refused: Identifier rejected",
    3: "Connection refused: Server unavailable",
    4: "Connection refused: Bad username or password",
    5: "Connection refused: Not authorized",
}
_FOR_SESSION = frozenset(
    {
        packets.PUBLISH, packets.PUBACK, packets.PUBREC, packets.PUBREL, packets.PUBCOMP,
        packets.SUBACK,
    }
)  # fmt: skip
MAX_UNSENT_BYTES = 4 * 1024 * 1024
"""Write buffer size above which publishers are asked to pause."""


def _retrieve_exception(future: asyncio.Future[bool]) -> None:
    """Retrieve a future's exception, so that asyncio does not log it."""
    if not future.cancelled():
        future.exception()


class Link(asyncio.Protocol):
    """The asyncio protocol of one MQTT connection.

    Attributes:
        accepted: Resolves when the broker accepts; True if it resumed the session.
        lost: Resolves with the reason when the connection closes.
        properties: The broker's MQTT 5 properties.
        cut: Whether the broker closed the connection, rather than the network or this side.
        code: The broker's disconnect reason code, or 0.
        is_slow: Whether the write buffer is over its limit.
    """

    def __init__(
        self,
        version: int,
        take: Callable[[Link, packets.Packet], None],
        slow: Callable[[], None] = lambda: None,
    ) -> None:
        """``take`` handles session packets; ``slow`` is called when `is_slow` changes."""
        self._slow = slow
        self._loop = asyncio.get_running_loop()
        self._version = version
        self._take = take
        self._reader = packets.PacketReader()
        self._unread: deque[packets.Packet] = deque()
        self._reads = True
        self._needs_acknowledgements = False
        self._is_paused = False
        self._transport: asyncio.Transport | None = None
        self._out: list[bytes] = []
        self._open_pings = 0
        self._ping_timer: asyncio.TimerHandle | None = None
        self._reason = ""
        self.accepted: asyncio.Future[bool] = self._loop.create_future()
        self.accepted.add_done_callback(_retrieve_exception)
        self.lost: asyncio.Future[str] = self._loop.create_future()
        self.properties: dict[str, Any] = {}
        self.cut = False
        self.code = 0
        self.is_slow = False

    # asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        transport.set_write_buffer_limits(MAX_UNSENT_BYTES)

    def pause_writing(self) -> None:
        self.is_slow = True
        self._slow()

    def resume_writing(self) -> None:
        self.is_slow = False
        self._slow()

    def data_received(self, data: bytes) -> None:
        """Handle complete packets, buffering messages while delivery is paused."""
        try:
            while self._reads and self._unread:
                self._take(self, self._unread.popleft())
            for packet in self._reader.feed(data):
                if packet.kind not in _FOR_SESSION:
                    self._control(packet)
                elif packet.kind == packets.PUBLISH and (self._unread or not self._reads):
                    self._unread.append(packet)
                else:
                    self._take(self, packet)
        except PeerError as error:
            self._reason = str(error)
            self.abort()

    def hold_back(self) -> None:
        """Buffer messages until `read`; they can arrive together with the broker's CONNACK."""
        self._reads = False

    def read(self, *, on: bool) -> None:
        """Resume or pause message delivery; messages that were already read are buffered."""
        if (on and self._reads) or self._transport is None:
            return
        self._reads = on
        self._throttle()
        if on:
            self._open_pings = 0
            self._loop.call_soon(self.data_received, b"")

    def need(self, *, acknowledgements: bool) -> None:
        """Set whether to keep reading acknowledgements while delivery is paused.

        They are interleaved with messages, so a flow that subscribes and publishes on one broker
        would otherwise deadlock when it is full.
        """
        self._needs_acknowledgements = acknowledgements
        self._throttle()

    def _throttle(self) -> None:
        is_paused = not self._reads and not self._needs_acknowledgements
        if self._transport is not None and is_paused is not self._is_paused:
            self._is_paused = is_paused
            (self._transport.pause_reading if is_paused else self._transport.resume_reading)()

    def connection_lost(self, error: Exception | None) -> None:
        if self._ping_timer is not None:
            self._ping_timer.cancel()
        self._transport = None
        # one that closes before it has read all resets the connection
        self.cut = self.code != 0 or (
            not self._reason
            and isinstance(error, (ConnectionResetError, BrokenPipeError, type(None)))
        )
        reason = self._reason or (str(error) if error else "the broker closed the connection")
        if not self.accepted.done():
            self.accepted.set_exception(PeerError(reason))
        if not self.lost.done():
            self.lost.set_result(reason)

    # packets

    def _control(self, packet: packets.Packet) -> None:
        if packet.kind == packets.CONNACK:
            self._connack(packet.body)
        elif packet.kind == packets.PINGRESP:
            self._open_pings = 0
        elif packet.kind == packets.DISCONNECT:
            self.code, properties = packets.read_disconnect(packet)
            why = reason_of(self.code, properties)
            self._reason = f"the broker disconnected this client: {why}"

    def _connack(self, body: bytes) -> None:
        if len(body) < 2:
            raise PeerError("Malformed MQTT packet: missing flags or reason code")
        if self._version == 5 and len(body) > 2:
            self.properties, _ = read_properties(body, 2)
        if self.accepted.done():
            return
        code = body[1]
        if code:
            text = f"Connection refused: {reason_of(code, self.properties)}"
            self.accepted.set_exception(PeerError(_REFUSALS.get(code, text)))
        else:
            self.accepted.set_result(bool(body[0] & 1))

    def write(self, packet: bytes) -> None:
        """Send a packet; those of one turn of the loop go out together."""
        self._out.append(packet)
        if len(self._out) == 1:
            self._loop.call_soon(self._flush)

    def _flush(self) -> None:
        out, self._out = self._out, []
        if self._transport is not None and out:
            self._transport.write(b"".join(out))

    def keep_alive(self, interval_s: float) -> None:
        """Ping twice in this time; a broker that leaves two pings unanswered is lost (3.1.2.10).

        A broker waits one and a half intervals, so the loop may be blocked for a whole one.
        """
        if interval_s > 0:
            self._ping_timer = self._loop.call_later(interval_s / 2, self._ping, interval_s)

    def _ping(self, interval_s: float) -> None:
        if self._open_pings >= 2 and self._reads:  # a reply may be unread while paused
            self._reason = "the broker is not responding"
            self.abort()
            return
        self._open_pings += 1
        self.write(packets.PING)
        self.keep_alive(interval_s)

    def finish(self) -> None:
        """Close when all is sent."""
        self._flush()
        if self._transport is not None:
            self._transport.close()

    def abort(self) -> None:
        """Close immediately."""
        if self._ping_timer is not None:
            self._ping_timer.cancel()
        if self._transport is not None:
            self._transport.abort()
