"""The platform's ends of a worker's sockets; nothing here waits more than a moment."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable

from vgd_kernel.services.confinement.frames import HEAD
from vgd_kernel.services.confinement.lookout import Lookout

READ_BYTES = 1 << 16
"""Read in one turn of the loop, so that a worker that floods does not hold up the others."""


class Outlet:
    """Writes to a socket as fast as the other side reads."""

    def __init__(self, end: socket.socket) -> None:
        """Take the socket."""
        end.setblocking(False)
        self._end = end
        self._loop = asyncio.get_running_loop()
        self._unsent = bytearray()

    @property
    def is_behind(self) -> bool:
        """Whether something still waits to be written."""
        return bool(self._unsent)

    def write(self, data: bytes) -> None:
        """Write now, or when there is room."""
        if self._unsent:
            self._unsent += data
        elif (sent := self._send(data)) < len(data):
            self._unsent += memoryview(data)[sent:]
            self._loop.add_writer(self._end, self._go_on)

    def close(self) -> None:
        """Write no more."""
        self._loop.remove_writer(self._end)

    def _send(self, data: bytes | bytearray) -> int:
        try:
            return self._end.send(data)
        except BlockingIOError:
            return 0
        except OSError:  # the worker has ended, which the reader finds
            return len(data)

    def _go_on(self) -> None:
        del self._unsent[: self._send(self._unsent)]
        if not self._unsent:
            self.close()


class Inlet:
    """Cuts what a worker writes into frames, and counts them against its limit.

    Attributes:
        used_bytes: What has come since the owner last set it to 0.
    """

    LEAST_BYTES = 256
    """What a frame counts at least: a small message takes that much memory."""

    def __init__(
        self,
        end: socket.socket,
        most_bytes: int,
        on_frame: Callable[[int, int, bytes], None],
        on_end: Callable[[bool], None],
    ) -> None:
        """Begin to read; ``on_end`` gets True at the limit, False when the worker has hung up."""
        self.used_bytes = 0
        self._end, self._most_bytes = end, most_bytes
        self._on_frame, self._on_end = on_frame, on_end
        self._unread = bytearray()
        self._is_open = True
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(end, self._read)
        self._lookout = Lookout(end.fileno())

    def expect(self) -> None:
        """Read now what comes within a moment."""
        if self._lookout.has_come():
            self._read()

    def close(self) -> None:
        """Read no more, and drop what has been read."""
        self._is_open = False
        self._loop.remove_reader(self._end)

    def _read(self) -> None:
        try:
            data = self._end.recv(READ_BYTES)
        except BlockingIOError:
            return None
        except OSError:
            data = b""
        if not data:
            return self._on_end(False)
        unread, start = self._unread, 0
        unread += data
        while self._is_open and len(unread) - start >= HEAD.size:
            kind, job, size = HEAD.unpack_from(unread, start)
            if self.used_bytes + size > self._most_bytes:
                return self._on_end(True)
            begin = start + HEAD.size
            if len(unread) < begin + size:
                break
            start = begin + size
            self.used_bytes += size if size > self.LEAST_BYTES else self.LEAST_BYTES
            self._on_frame(kind, job, bytes(unread[begin:start]) if size else b"")
        del unread[:start]
        return None
