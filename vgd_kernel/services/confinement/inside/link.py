"""The sandbox worker's end of its sockets to the flow's process: jobs in, results and calls out."""

import os
import socket
import threading
from collections.abc import Iterator
from contextvars import ContextVar
from functools import cached_property
from typing import Any
from weakref import WeakKeyDictionary

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.services.confinement.frames import EFFECT, HEAD, QUESTION, Codec
from vgd_kernel.system import posix
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse
from vgd_kernel.toolkit.security.confinement import SandboxError

current_job: ContextVar[int] = ContextVar("current_job", default=0)


class Link:
    """Two sockets: one for all frames, one for the answers that the code waits for.

    Attributes:
        descriptor: Readable when jobs have come.
    """

    def __init__(self, descriptor: int, answers: int) -> None:
        self.descriptor = descriptor
        self._answers = answers
        self._responses: WeakKeyDictionary[HttpResponse, int] = WeakKeyDictionary()
        self.codec = Codec(self._responses.__getitem__, self._borrow)
        self._unread = bytearray()
        self._unsent: list[bytes] = []
        self._writing, self._asking = threading.RLock(), threading.Lock()

    def use(self, codec: type[Codec]) -> None:
        """Write and read the following frames with another codec."""
        self.codec = codec(self._responses.__getitem__, self._borrow)

    @cached_property
    def _socket(self) -> socket.socket:
        return socket.socket(fileno=self._answers)

    def _borrow(self, number: int, request: HttpRequest) -> HttpResponse:
        response = HttpResponse(request, _answer_from_inside)
        self._responses[response] = number
        return response

    def frames(self) -> Iterator[tuple[int, int, bytes]]:
        """Wait for data, and yield kind, job and body of each frame that is complete."""
        data, unread = os.read(self.descriptor, 1 << 16), self._unread
        if not data:
            os._exit(0)
        unread += data
        while len(unread) >= HEAD.size:
            kind, job, size = HEAD.unpack_from(unread)
            if len(unread) < (end := HEAD.size + size):
                return
            body = bytes(unread[HEAD.size : end])
            del unread[:end]
            yield kind, job, body

    def add(self, kind: int, value: dict[str, Any]) -> None:
        """Queue a frame to be sent with the next write."""
        with self._writing:
            self._unsent.append(self.codec.write(kind, current_job.get(), value))

    def withdraw(self, job: int) -> None:
        """Drop the queued frames of a job."""
        with self._writing:
            self._unsent = [each for each in self._unsent if HEAD.unpack_from(each)[1] != job]

    def write(self, frame: bytes) -> None:
        with self._writing:
            self._unsent.append(frame)
            data = memoryview(b"".join(self._unsent))
            self._unsent.clear()
            while data:
                data = data[os.write(self.descriptor, data) :]

    def send(self, kind: int, value: dict[str, Any]) -> None:
        with self._writing:
            self.write(self.codec.write(kind, current_job.get(), value))

    def notify(self, call: str, /, **arguments: Any) -> None:
        self.send(EFFECT, {"call": call, **arguments})

    def ask(self, call: str, /, **arguments: Any) -> Any:
        """Return the platform's answer; for a connection that is its descriptor.

        Raises:
            SandboxError: The policy does not allow it.
            OSError: The connection could not be made.
            ExpressionError: Any other reason.
        """
        with self._asking:
            self.send(QUESTION, {"call": call, **arguments})
            data, descriptors, _, _ = posix.recv_fds(self._socket, 1 << 16, 1)
            frame = bytearray(data)
            while len(frame) < HEAD.size or len(frame) < HEAD.size + HEAD.unpack_from(frame)[2]:
                frame += self._socket.recv(1 << 16) or os._exit(0)
            answer = self.codec.read(frame[0], bytes(frame[HEAD.size :]))
        if "kind" in answer:
            raise SandboxError(answer["error"], answer["kind"])
        if "errno" in answer:
            raise OSError(answer["errno"], answer["error"])
        if "error" in answer:
            raise ExpressionError(answer["error"])
        return descriptors[0] if descriptors else answer["value"]


def _answer_from_inside(*_: object) -> bool:
    raise SandboxError(
        "Sandboxed code cannot respond to an HTTP request directly. Send the message to an http "
        "response node.",
        "network",
    )
