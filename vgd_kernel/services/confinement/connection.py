"""Non-blocking I/O with a sandbox worker, and the network connections opened on its behalf."""

import asyncio
import errno
import io
import socket
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from inspect import isawaitable
from typing import Any

from vgd_kernel.engine.execution.sandbox_guard import check_host
from vgd_kernel.model.errors import MessageError, VgdError
from vgd_kernel.services.confinement.busy_poll import BusyPoller
from vgd_kernel.services.confinement.frames import ANSWER, HEAD, Codec
from vgd_kernel.system import posix
from vgd_kernel.toolkit.security.confinement import Policy, SandboxError

READ_BYTES = 1 << 16
"""Read size per loop iteration, so that one flooding worker cannot stall the others."""


class SocketWriter:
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
            self._loop.add_writer(self._end, self._drain)

    def close(self) -> None:
        self._loop.remove_writer(self._end)

    def _send(self, data: bytes | bytearray) -> int:
        try:
            return self._end.send(data)
        except BlockingIOError:
            return 0
        except OSError:  # the worker has exited, which the reader detects
            return len(data)

    def _drain(self) -> None:
        del self._unsent[: self._send(self._unsent)]
        if not self._unsent:
            self.close()


class FrameReader:
    """Splits a worker's output into frames and counts them toward its output limit.

    Attributes:
        used_bytes: Bytes received since the owner last reset this to 0.
    """

    MIN_BYTES = 256
    """The minimum size charged per frame; a small message uses this much memory."""

    def __init__(
        self,
        end: socket.socket,
        max_bytes: int,
        on_frame: Callable[[int, int, bytes], None],
        on_end: Callable[[bool], None],
    ) -> None:
        """Start reading. ``on_end`` gets True at the limit, False if the worker disconnects."""
        self.used_bytes = 0
        self._end, self._max_bytes = end, max_bytes
        self._on_frame, self._on_end = on_frame, on_end
        self._unread = bytearray()
        self._is_open = True
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(end, self._read)
        self._lookout = BusyPoller(end.fileno())

    def expect(self) -> None:
        """Busy-poll briefly, and read any data that arrives."""
        if self._lookout.is_readable():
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
            if self.used_bytes + size > self._max_bytes:
                return self._on_end(True)
            begin = start + HEAD.size
            if len(unread) < begin + size:
                break
            start = begin + size
            self.used_bytes += size if size > self.MIN_BYTES else self.MIN_BYTES
            self._on_frame(kind, job, bytes(unread[begin:start]) if size else b"")
        del unread[:start]
        return None


CONNECT_S = 10.0


class Answers:
    """Replies to a worker's blocking requests, one at a time."""

    def __init__(self, end: socket.socket, codec: Codec) -> None:
        self._end, self._codec = end, codec
        self._outlet = SocketWriter(end)
        self._waiting: asyncio.Task[None] | None = None

    def answer(self, find: Callable[[], Any]) -> None:
        """Send what a function returns, awaits or raises.

        Raises:
            ValueError: The worker has not taken the answer before.
        """
        if self._waiting is not None or self._outlet.is_behind:
            raise ValueError("a question before the last answer")
        try:
            value = find()
        except VgdError as error:
            return self._refuse(error)
        if not isawaitable(value):
            return self._send(value)
        work = asyncio.ensure_future(value)
        work.add_done_callback(lambda _: work.cancelled() or work.exception())  # may be unawaited
        self._waiting = asyncio.ensure_future(self._later(work))
        return None

    def close(self) -> None:
        self._outlet.close()
        if self._waiting is not None:
            self._waiting.cancel()

    async def _later(self, work: Awaitable[Any]) -> None:
        try:
            self._send(await work)
        except Exception as error:  # noqa: BLE001 - whatever it is, the code that asked gets it
            self._refuse(error)
        finally:
            self._waiting = None

    def _send(self, value: Any) -> None:
        if isinstance(value, socket.socket | io.FileIO):
            with value, suppress(OSError):
                posix.send_fds(self._end, [self._codec.write(ANSWER, 0, {})], [value.fileno()])
            return
        try:
            self._outlet.write(self._codec.write(ANSWER, 0, {"value": value}))
        except MessageError as error:
            self._refuse(error)

    def _refuse(self, error: Exception) -> None:
        answer: dict[str, Any] = {"error": str(error)}
        if isinstance(error, SandboxError):
            answer["kind"] = error.kind
        elif isinstance(error, OSError):
            answer = {
                "error": error.strerror or str(error),
                "errno": error.errno or errno.ETIMEDOUT,
            }
        self._outlet.write(self._codec.write(ANSWER, 0, answer))


def connect(policy: Policy, host: str, port: int) -> Awaitable[socket.socket]:
    """Return a connection for a worker, which can make none itself.

    Raises:
        SandboxError: The policy does not allow the host.
    """
    check_host(replace(policy, confined=True), host, port)
    return asyncio.to_thread(socket.create_connection, (host, port), CONNECT_S)
