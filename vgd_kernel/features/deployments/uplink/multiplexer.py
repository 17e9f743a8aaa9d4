"""Multiplexes many streams over one connection, like yamux.

A frame has a length, a kind, a stream number and data. Each stream has a separate window, so one
that is not read blocks no other, and memory is bounded.
"""

import asyncio
import itertools
import struct
import zlib
from collections.abc import Callable

from vgd_kernel.system.rpc import FramedStream, read_framed
from vgd_kernel.system.tasks import cancel_and_wait

WINDOW_BYTES = 128 * 1024
"""Unread data of a stream. On a slow link, a heartbeat waits behind at most this much of each."""

CHUNK_BYTES = 8 * 1024
"""Only a complete frame resets the timeout, so one must cross the slowest link within it."""

MAX_STREAMS = 4096

LINK, WIRES, NOTICE = "link", "wires:", "notice:"
"""The stream names: to a worker's endpoint; to wires, with the receiver's ID if the server is to
relay them; and one whose name carries a message for the worker's log."""

_HEAD = struct.Struct("!BI")
_OPEN, _DATA, _DEFLATED, _CREDIT, _CLOSE, _PING = range(6)

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
Accept = Callable[[str, Streams], object]


class Multiplexer:
    """One end of a multiplexed connection. Use it on one loop.

    Attributes:
        on_ping: Called when the peer sends a ping because it has no other data.
        why_closed: Why the connection was closed; empty until then.
    """

    def __init__(self, connection: FramedStream, *, is_dialer: bool, compress: str = "") -> None:
        """Wrap a connection; what this end sends on streams named ``compress`` is deflated."""
        self.on_ping: Callable[[], None] = lambda: None
        self.why_closed = ""
        self._connection = connection
        self._compress = compress
        self._parity = int(is_dialer)
        self._numbers = itertools.count(2 + self._parity, 2)
        self._streams: dict[int, _Stream] = {}
        self._now = asyncio.get_running_loop().time
        self._sent_s = self._received_s = self._now()

    def open(self, name: str) -> Streams:
        """Open a stream; the peer closes it if it does not know the name.

        Raises:
            ConnectionError: The connection has ended, or has too many streams.
        """
        if self.why_closed or len(self._streams) >= MAX_STREAMS:
            raise ConnectionError(self.why_closed or f"it has {MAX_STREAMS} open streams")
        number = next(self._numbers)
        self._send(_OPEN, number, name.encode()[:CHUNK_BYTES])
        return self._add(number, name)

    def _add(self, number: int, name: str) -> Streams:
        def send(kind: int, data: bytes) -> None:
            if kind == _CLOSE:
                self._streams.pop(number, None)
            self._send(kind, number, data)

        reader = asyncio.StreamReader()
        protocol = asyncio.StreamReaderProtocol(reader)
        stream = self._streams[number] = _Stream(protocol, send, compress=name == self._compress)
        protocol.connection_made(stream)
        return reader, asyncio.StreamWriter(stream, protocol, reader, asyncio.get_running_loop())

    def _send(self, kind: int, number: int, data: bytes = b"") -> None:
        self._sent_s = self._now()
        self._connection.write_framed(_HEAD.pack(kind, number) + data)

    async def run(self, accept: Accept, *, ping_s: float, silent_s: float) -> None:
        """Carry streams until the connection ends.

        Args:
            accept: Called with the name of each stream that the peer opens.
            ping_s: A ping is sent after this long without other data.
            silent_s: The connection is closed after this long without data from the peer.
        """
        watching = asyncio.ensure_future(self._watch(ping_s, silent_s))
        try:
            reader = self._connection.reader
            while (frame := await read_framed(reader, 2 * CHUNK_BYTES)) and not self.why_closed:
                self._received_s = self._now()
                kind, number = _HEAD.unpack_from(frame)
                self._receive(kind, number, frame[_HEAD.size :], accept)
        except (ValueError, struct.error, zlib.error) as error:
            self.close(f"it broke the protocol ({error})")
        finally:
            self.close("its connection closed")
            await cancel_and_wait(watching)

    def _receive(self, kind: int, number: int, data: bytes, accept: Accept) -> None:
        if kind == _PING:
            self.on_ping()
        elif kind == _OPEN:
            if number in self._streams or number % 2 == self._parity:
                raise ValueError("a stream number is in use")
            if len(self._streams) < MAX_STREAMS:
                name = data.decode(errors="replace")
                accept(name, self._add(number, name))
            else:
                self._send(_CLOSE, number)
        elif (stream := self._streams.get(number)) is None:
            return  # this end has closed it
        elif kind == _CLOSE:
            self._streams.pop(number).end()
        elif kind == _CREDIT:
            stream.allow(int.from_bytes(data))
        elif kind in (_DATA, _DEFLATED):
            stream.receive(data, is_deflated=kind == _DEFLATED)

    async def _watch(self, ping_s: float, silent_s: float) -> None:
        while (now_s := self._now()) < self._received_s + silent_s:
            if now_s >= self._sent_s + ping_s:
                self._send(_PING, 0)
            due_s = min(self._sent_s + ping_s, self._received_s + silent_s)
            await asyncio.sleep(due_s - now_s)
            if self._now() - due_s > ping_s / 4:  # this end was blocked, and could not listen
                self._received_s = max(self._received_s, self._now() - silent_s + ping_s)
        self.close(f"no heartbeat for {silent_s:g} s")

    def close(self, why: str) -> None:
        self.why_closed = self.why_closed or why
        self._connection.abort()
        while self._streams:
            self._streams.popitem()[1].end()


class _Stream(asyncio.Transport):
    def __init__(
        self, protocol: asyncio.Protocol, send: Callable[[int, bytes], None], *, compress: bool
    ) -> None:
        super().__init__()
        self._protocol = protocol
        self._send = send
        self._unsent = bytearray()
        self._credit = WINDOW_BYTES
        self._owed = 0
        self._deflater = zlib.compressobj() if compress else None
        self._inflater = zlib.decompressobj()
        self._is_reading = self._is_writing = True
        self._is_closing = self._has_ended = False

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if not self._is_closing:
            self._unsent += data
            self.allow(0)

    def allow(self, more_bytes: int) -> None:
        self._credit = min(WINDOW_BYTES, self._credit + more_bytes)
        while size := min(len(self._unsent), self._credit, CHUNK_BYTES):
            chunk = bytes(self._unsent[:size])
            del self._unsent[:size]
            self._credit -= size
            if (deflater := self._deflater) is None:
                self._send(_DATA, chunk)
            else:
                self._send(_DEFLATED, deflater.compress(chunk) + deflater.flush(zlib.Z_SYNC_FLUSH))
        if self._is_writing == bool(self._unsent):
            self._is_writing = not self._unsent
            (self._protocol.resume_writing if self._is_writing else self._protocol.pause_writing)()
        if self._is_closing and not self._unsent:
            self.abort()

    def receive(self, data: bytes, *, is_deflated: bool) -> None:
        if is_deflated:
            data = self._inflater.decompress(data, WINDOW_BYTES + 1)
        self._owed += len(data)
        if self._owed > WINDOW_BYTES:
            raise ValueError("a stream exceeded its window")
        self._protocol.data_received(data)
        self._grant()

    def _grant(self) -> None:
        if self._is_reading and self._owed >= WINDOW_BYTES // 4 and not self._has_ended:
            self._send(_CREDIT, self._owed.to_bytes(4))
            self._owed = 0

    def pause_reading(self) -> None:
        self._is_reading = False

    def resume_reading(self) -> None:
        self._is_reading = True
        self._grant()

    def get_write_buffer_size(self) -> int:
        return len(self._unsent)

    def is_closing(self) -> bool:
        return self._is_closing

    def close(self) -> None:
        if not self._is_closing:
            self._is_closing = True
            self.allow(0)

    def abort(self) -> None:
        if not self._has_ended:
            self._send(_CLOSE, b"")
            self.end()

    def end(self) -> None:
        self._is_closing = self._has_ended = True
        self._unsent.clear()
        self._protocol.connection_lost(None)
