"""A port whose connections end with it, also those in the middle of their handshake.

`asyncio.Server` leaves these to themselves, and in a mesh somebody is always dialling.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import socket
import ssl
from collections.abc import Awaitable, Callable

from vgd_kernel.services.mesh.connection import Stream
from vgd_kernel.system.selector import selector_of
from vgd_kernel.system.tasks import TaskSet

HANDSHAKE_LIMIT_S = 10.0
"""Time for a handshake; asyncio would wait a minute."""

REST_S = 1.0
"""Pause when nothing can be accepted, as without free descriptors."""

logger = logging.getLogger(__name__)


class Listener:
    """Listens from the moment it is made, and accepts while `run` runs.

    Attributes:
        host: Address that it listens on.
        port: Its port.
    """

    def __init__(self, host: str, port: int = 0) -> None:
        """Listen; port 0 is any.

        Raises:
            OSError: The port is taken, or the address is none of this machine.
        """
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self._socket = socket.create_server((host, port), family=family, backlog=1024)
        self._socket.setblocking(False)
        self.host, self.port = self._socket.getsockname()[:2]
        self._tasks = TaskSet("listener")

    async def run(
        self, serve: Callable[[Stream], Awaitable[object]], context: ssl.SSLContext | None = None
    ) -> None:
        """Serve each connection, by TLS with a context, until cancelled; then end them all."""
        selector, knocked = selector_of(asyncio.get_running_loop()), asyncio.Event()
        descriptor = self._socket.fileno()
        try:
            while True:
                selector.add_reader(descriptor, knocked.set)
                await knocked.wait()
                selector.remove_reader(descriptor)
                knocked.clear()
                try:
                    accepted, _ = self._socket.accept()
                except (BlockingIOError, ConnectionAbortedError):
                    continue
                except OSError as error:
                    logger.warning("Port %d is not accepting connections: %s", self.port, error)
                    await asyncio.sleep(REST_S)
                    continue
                adopt(self._tasks, accepted, serve, context)
        finally:
            selector.remove_reader(descriptor)
            self.close()
            await self._tasks.close()

    async def cut(self) -> None:
        """End the connections that there are; new ones are served."""
        await self._tasks.close()

    def close(self) -> None:
        """Close the port; not while `run` runs."""
        self._socket.close()


def adopt(
    tasks: TaskSet,
    connected: socket.socket,
    serve: Callable[[Stream], Awaitable[object]],
    context: ssl.SSLContext | None = None,
) -> asyncio.Task[None]:
    """Serve a socket in a task; it is closed however that ends, even before it has begun."""
    has_begun = False

    async def work() -> None:
        nonlocal has_begun
        has_begun = True
        loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
        streams: list[Stream] = []
        protocol = asyncio.StreamReaderProtocol(reader, lambda *ends: streams.append(Stream(*ends)))
        limit_s = None if context is None else HANDSHAKE_LIMIT_S
        try:
            await loop.connect_accepted_socket(
                lambda: protocol, connected, ssl=context, ssl_handshake_timeout=limit_s
            )
            await serve(streams[0])
        except OSError as error:
            logger.debug("A connection failed: %s", error)
        finally:
            with contextlib.suppress(OSError):
                connected.shutdown(socket.SHUT_RDWR)
            for stream in streams:
                stream.abort()

    task = tasks.spawn(work())
    task.add_done_callback(lambda _: None if has_begun else connected.close())
    return task
