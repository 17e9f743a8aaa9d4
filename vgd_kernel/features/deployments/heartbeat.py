"""The worker's heartbeat, which distinguishes a busy process from a dead or unreachable one.

A Python thread sends a byte every quarter second, even while the event loop is blocked. A call that
holds the GIL silences that thread. The server then connects to the worker's ZeroMQ port, where
libzmq's own thread greets every connection without the GIL. Only a running process can send either;
for a frozen one, the system accepts the connection and nothing follows.
"""

import asyncio
import contextlib
import socket
import ssl
import threading
import time
from collections.abc import Callable

from vgd_kernel.system.patches import isolate_tls_errors
from vgd_kernel.system.tasks import awake_timeout, cancel_and_wait

INTERVAL_S = 0.25
"""Eight beats may be missed before a worker counts as lost after two seconds."""

PROBE_AFTER_S = 0.4
"""After this much silence the server tries the ZeroMQ port."""

ZMTP_SIGNATURE = b"\xff"
"""The first byte of ZeroMQ's greeting (RFC 23/ZMTP)."""

_NEVER_S = 1e9
"""A handshake needs the worker's GIL, so only the silence limits it."""

CONNECT_LIMIT_S = 2.0
"""The minimum connect timeout, however short the heartbeat timeout: a handshake takes a few beats.
"""

HANDSHAKE_POLL_S = 0.02
"""The polling interval during a TLS handshake, which takes several round trips."""

HANDSHAKE_POLLS = 100
"""The number of polls before a handshake is abandoned, which is after two seconds."""


class Heartbeat:
    """Sends heartbeats to every client; with a TLS context, clients need a certificate."""

    def __init__(self, host: str, context: ssl.SSLContext | None = None, port: int = 0) -> None:
        isolate_tls_errors()
        self._context = context
        self._handshakes: dict[ssl.SSLSocket, int] = {}
        self._listeners: list[socket.socket] = []
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self._listener = socket.create_server((host, port), family=family)
        self._listener.setblocking(False)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._beat, name="vgd-pulse", daemon=True)

    @property
    def port(self) -> int:
        return int(self._listener.getsockname()[1])

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()
        self._listener.close()

    def _beat(self) -> None:
        while not self._stopped.wait(HANDSHAKE_POLL_S if self._handshakes else INTERVAL_S):
            with contextlib.suppress(BlockingIOError):
                while True:
                    self._accept(self._listener.accept()[0])
            for greeted in tuple(self._handshakes):
                self._handshake(greeted)
            for connection in tuple(self._listeners):
                try:
                    connection.send(b".")
                except BlockingIOError, ssl.SSLWantWriteError:
                    continue  # the peer is not reading, so it still has beats buffered
                except OSError:
                    connection.close()
                    self._listeners.remove(connection)
        for connection in (*self._listeners, *self._handshakes):
            connection.close()

    def _accept(self, connection: socket.socket) -> None:
        connection.setblocking(False)
        if self._context is None:
            self._listeners.append(connection)
            return
        greeted = self._context.wrap_socket(
            connection, server_side=True, do_handshake_on_connect=False
        )
        self._handshakes[greeted] = HANDSHAKE_POLLS

    def _handshake(self, connection: ssl.SSLSocket) -> None:
        try:
            connection.do_handshake()
        except ssl.SSLWantReadError, ssl.SSLWantWriteError:
            self._handshakes[connection] -= 1
            if self._handshakes[connection]:
                return
            connection.close()
        except OSError:
            connection.close()
        else:
            self._listeners.append(connection)
        del self._handshakes[connection]


async def is_running(wires_address: str, limit_s: float) -> bool:
    """Return whether the process behind a ZeroMQ address runs, even if it holds the GIL."""
    host, _, port = wires_address.removeprefix("tcp://").rpartition(":")
    try:
        async with asyncio.timeout(limit_s):
            reader, writer = await asyncio.open_connection(host.strip("[]"), int(port))
            try:
                return await reader.read(1) == ZMTP_SIGNATURE
            finally:
                writer.transport.abort()
    except OSError, ValueError:
        return False


async def watch_heartbeat(
    host: str,
    port: int,
    *,
    silent_after_s: float,
    context: ssl.SSLContext | None = None,
    wires_address: str = "",
    on_beat: Callable[[], None] = lambda: None,
) -> str:
    """Wait until a worker's heartbeat stops, and return the reason."""
    beat = asyncio.Event()
    last_s = time.monotonic()
    limit_s = max(silent_after_s, CONNECT_LIMIT_S)

    def record_beat() -> None:
        nonlocal last_s
        last_s = time.monotonic()
        beat.set()
        on_beat()

    def connected() -> None:
        nonlocal limit_s
        limit_s = silent_after_s
        beat.set()

    async def probe() -> None:
        while wires_address:
            if (left_s := last_s + PROBE_AFTER_S - time.monotonic()) > 0:
                await asyncio.sleep(left_s)
            elif await is_running(wires_address, silent_after_s):
                record_beat()
            else:
                await asyncio.sleep(INTERVAL_S)

    async def await_silence() -> str:
        with contextlib.suppress(TimeoutError):
            while True:
                beat.clear()
                async with awake_timeout(limit_s):
                    await beat.wait()
        return f"no heartbeat for {silent_after_s:g} s"

    probing = asyncio.ensure_future(probe())
    ends = [asyncio.ensure_future(_read_beats(host, port, context, record_beat, connected))]
    ends.append(asyncio.ensure_future(await_silence()))
    try:
        done, _ = await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
        return done.pop().result()
    finally:
        await cancel_and_wait(probing, *ends, ignore_errors=True)


async def _read_beats(
    host: str,
    port: int,
    context: ssl.SSLContext | None,
    on_beat: Callable[[], None],
    connected: Callable[[], None],
) -> str:
    try:
        reader, writer = await asyncio.open_connection(
            host, port, ssl=context, ssl_handshake_timeout=None if context is None else _NEVER_S
        )
    except OSError as error:
        return f"its heartbeat is unreachable ({error or 'no answer'})"
    connected()
    try:
        while await reader.read(4096):
            on_beat()
    except OSError as error:
        return f"its heartbeat was interrupted ({error})"
    finally:
        writer.transport.abort()  # a frozen worker would not complete the TLS shutdown
        with contextlib.suppress(OSError):
            await writer.wait_closed()
    return "its process exited"
