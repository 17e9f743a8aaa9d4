"""A TCP listener that closes all its connections when it stops, even during a handshake.

`asyncio.Server` leaves those open, and in a mesh some member is always connecting.
"""

import asyncio
import contextlib
import logging
import socket
import ssl
from collections.abc import Awaitable, Callable

from vgd_kernel.features.deployments.mesh.connection import MeshStream
from vgd_kernel.system.selector import selector_of
from vgd_kernel.system.tasks import TaskSet

HANDSHAKE_LIMIT_S = 10.0
"""Time for a handshake; asyncio would wait a minute."""

REST_S = 1.0
"""The pause after ``accept`` fails, for example when file descriptors run out."""

logger = logging.getLogger(__name__)


class Listener:
    """Binds its ``host`` and ``port`` when created, and accepts connections during `run`."""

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
        self,
        serve: Callable[[MeshStream], Awaitable[object]],
        context: ssl.SSLContext | None = None,
    ) -> None:
        """Serve connections, over TLS with a context, until canceled; then close them all."""
        selector, readable = selector_of(asyncio.get_running_loop()), asyncio.Event()
        descriptor = self._socket.fileno()
        try:
            while True:
                selector.add_reader(descriptor, readable.set)
                await readable.wait()
                selector.remove_reader(descriptor)
                readable.clear()
                try:
                    accepted, _ = self._socket.accept()
                except BlockingIOError, ConnectionAbortedError:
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
        """Close the existing connections, and keep accepting new ones."""
        await self._tasks.close()

    def close(self) -> None:
        """Close the port; not while `run` runs."""
        self._socket.close()


def adopt(
    tasks: TaskSet,
    connected: socket.socket,
    serve: Callable[[MeshStream], Awaitable[object]],
    context: ssl.SSLContext | None = None,
) -> asyncio.Task[None]:
    """Serve a socket in a task; the socket is closed even if the task never starts."""
    has_begun = False

    async def work() -> None:
        nonlocal has_begun
        has_begun = True
        loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
        streams: list[MeshStream] = []
        protocol = asyncio.StreamReaderProtocol(
            reader, lambda *ends: streams.append(MeshStream(*ends))
        )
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
