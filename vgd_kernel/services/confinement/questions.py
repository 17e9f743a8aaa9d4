"""Replies to a sandbox worker's blocking requests."""

from __future__ import annotations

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
from vgd_kernel.model.security.confinement import Policy, SandboxError
from vgd_kernel.services.confinement.connection import Outlet
from vgd_kernel.services.confinement.frames import ANSWER, Codec
from vgd_kernel.system import posix

CONNECT_S = 10.0


class Answers:
    """Replies to a worker's blocking requests, one at a time."""

    def __init__(self, end: socket.socket, codec: Codec) -> None:
        self._end, self._codec = end, codec
        self._outlet = Outlet(end)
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
