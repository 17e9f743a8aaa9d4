"""Non-blocking reader and writer for the platform's side of a worker's sockets."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable

from vgd_kernel.services.confinement.frames import HEAD
from vgd_kernel.services.confinement.lookout import Lookout

READ_BYTES = 1 << 16
"""Read size per loop iteration, so that one flooding worker cannot stall the others."""


class Outlet:
    """A buffered, non-blocking socket writer."""

    def __init__(self, end: socket.socket) -> None:
        end.setblocking(False)
        self._end = end
        self._loop = asyncio.get_running_loop()
        self._unsent = bytearray()

    @property
    def is_behind(self) -> bool:
        """Whether buffered data is waiting to be written."""
        return bool(self._unsent)

    def write(self, data: bytes) -> None:
        """Write now, or when there is room."""
        if self._unsent:
            self._unsent += data
        elif (sent := self._send(data)) < len(data):
            self._unsent += memoryview(data)[sent:]
            self._loop.add_writer(self._end, self._go_on)

    def close(self) -> None:
        self._loop.remove_writer(self._end)

    def _send(self, data: bytes | bytearray) -> int:
        try:
            return self._end.send(data)
        except BlockingIOError:
            return 0
        except OSError:  # the worker has exited, which the reader detects
            return len(data)

    def _go_on(self) -> None:
        del self._unsent[: self._send(self._unsent)]
        if not self._unsent:
            self.close()


class Inlet:
    """Splits a worker's output into frames and counts them toward its output limit.

    Attributes:
        used_bytes: Bytes received since the owner last reset this to 0.
    """

    LEAST_BYTES = 256
    """The minimum size charged per frame; a small message uses this much memory."""

    def __init__(
        self,
        end: socket.socket,
        most_bytes: int,
        on_frame: Callable[[int, int, bytes], None],
        on_end: Callable[[bool], None],
    ) -> None:
        """Start reading. ``on_end`` gets True at the limit, False if the worker disconnects."""
        self.used_bytes = 0
        self._end, self._most_bytes = end, most_bytes
        self._on_frame, self._on_end = on_frame, on_end
        self._unread = bytearray()
        self._is_open = True
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(end, self._read)
        self._lookout = Lookout(end.fileno())

    def expect(self) -> None:
        """Busy-poll briefly, and read any data that arrives."""
        if self._lookout.has_come():
            self._read()

    def close(self) -> None:
        """Stop reading and discard buffered frames."""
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
