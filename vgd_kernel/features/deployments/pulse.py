"""The pulse of a worker: a byte every quarter second, from a thread of its own.

A stopped or frozen process sends none; a process whose event loop is busy with one long call
still does, so that a slow flow is not taken for a lost worker (the engine's time limit deals
with slow nodes).
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
import ssl
import threading

INTERVAL_S = 0.25
"""Eight beats may be missed before a worker counts as lost after two seconds."""

CONNECT_LIMIT_S = 2.0
"""Least time for the connection, however short a silence may be: a handshake takes some beats."""

GREETING_S = 0.02
"""Pause between two looks at a TLS handshake, which takes some messages to and fro."""

GREETINGS = 100
"""Looks at a handshake before it is given up, which is after two seconds."""


class Pulse:
    """Sends the beats to whoever connects, and has a certificate where there is a context."""

    def __init__(self, host: str, context: ssl.SSLContext | None = None) -> None:
        """Listen on a free port of an address."""
        self._context = context
        self._greeted: dict[ssl.SSLSocket, int] = {}
        self._listeners: list[socket.socket] = []
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self._listener = socket.create_server((host, 0), family=family)
        self._listener.setblocking(False)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._beat, name="vgd-pulse", daemon=True)

    @property
    def port(self) -> int:
        """Port where the pulse can be heard."""
        return int(self._listener.getsockname()[1])

    def start(self) -> None:
        """Begin to beat."""
        self._thread.start()

    def stop(self) -> None:
        """End the thread and close every connection."""
        self._stopped.set()
        self._thread.join()
        self._listener.close()

    def _beat(self) -> None:
        while not self._stopped.wait(GREETING_S if self._greeted else INTERVAL_S):
            with contextlib.suppress(BlockingIOError):
                while True:
                    self._accept(self._listener.accept()[0])
            for greeted in tuple(self._greeted):
                self._greet(greeted)
            for connection in tuple(self._listeners):
                try:
                    connection.send(b".")
                except (BlockingIOError, ssl.SSLWantWriteError):
                    continue  # the other side does not read; it has enough beats to read
                except OSError:
                    connection.close()
                    self._listeners.remove(connection)
        for connection in (*self._listeners, *self._greeted):
            connection.close()

    def _accept(self, connection: socket.socket) -> None:
        connection.setblocking(False)
        if self._context is None:
            self._listeners.append(connection)
            return
        greeted = self._context.wrap_socket(
            connection, server_side=True, do_handshake_on_connect=False
        )
        self._greeted[greeted] = GREETINGS

    def _greet(self, connection: ssl.SSLSocket) -> None:
        try:
            connection.do_handshake()
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
            self._greeted[connection] -= 1
            if self._greeted[connection]:
                return
            connection.close()
        except OSError:
            connection.close()
        else:
            self._listeners.append(connection)
        del self._greeted[connection]


async def listen_to_pulse(
    host: str, port: int, *, silent_after_s: float, context: ssl.SSLContext | None = None
) -> str:
    """Return when a worker's pulse stops, with the reason as a text."""
    try:
        async with asyncio.timeout(max(silent_after_s, CONNECT_LIMIT_S)):
            reader, writer = await asyncio.open_connection(host, port, ssl=context)
    except (OSError, TimeoutError) as error:
        return f"its pulse cannot be heard ({error or 'no answer'})"
    try:
        while await _next_beat(reader, silent_after_s):
            pass
    except TimeoutError:
        return f"no pulse for {silent_after_s:g} s"
    except OSError as error:
        return f"its pulse broke off ({error})"
    finally:
        writer.transport.abort()  # a frozen worker would not answer the farewell of TLS
        with contextlib.suppress(OSError):
            await writer.wait_closed()
    return "its process ended"


async def _next_beat(reader: asyncio.StreamReader, silent_after_s: float) -> bytes:
    try:
        async with asyncio.timeout(silent_after_s):
            return await reader.read(4096)
    except TimeoutError:
        # It may be that this loop stood still and the beats lie unread: look once more.
        async with asyncio.timeout(INTERVAL_S):
            return await reader.read(4096)


__all__ = ("INTERVAL_S", "Pulse", "listen_to_pulse")
