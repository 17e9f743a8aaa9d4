"""ZeroMQ sockets on the event loop, encrypted and open only to known keys.

These are plain non-blocking sockets, read when their descriptor is ready. That is as fast as a
dedicated thread, since messages come in batches, and a run's queue needs no lock. ZeroMQ encrypts
and sends heartbeats in its own I/O thread, so a busy loop is not mistaken for a dead one.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.selector import selector_of

if TYPE_CHECKING:
    import zmq

    from vgd_kernel.services.security.curve import CurveKeys

logger = logging.getLogger(__name__)

PER_TURN = 16
"""The number of messages that are read before yielding to the loop."""

HEARTBEAT_MS = 250
SILENT_MS = 2000
"""A connection that is silent for this long is dropped, the same as a worker's heartbeat."""

RECEIVER_SILENT_MS = 600_000
"""The same at the receiving end. Only a complete frame resets ZeroMQ's timeout, and a large one
takes long on a slow link; the sender gets heartbeats meanwhile, and detects an outage itself."""

RECONNECT_MS = (20, 1000)
"""The initial and maximum reconnect delay."""

CONNECT_LIMIT_MS, HANDSHAKE_LIMIT_MS = 2000, 8000
"""When packets are dropped, the system would back off its connection attempts, and ZeroMQ would
wait 30 s for a handshake, so a restored path would be noticed late."""

ZAP = "inproc://zeromq.zap.01"
"""The endpoint at which ZeroMQ authenticates keys (RFC 27/ZAP)."""

Authorize = Callable[[bytes], str | None]
"""Returns the name for a public key (CURVE, Z85), or None to reject it."""


TRIM_THRESHOLD, MMAP_THRESHOLD = (-1, 32_000_000), (-3, 4_000_000)
"""Parameters of glibc's ``mallopt`` and their values in bytes."""


def keep_freed_memory() -> None:
    """Make glibc retain freed memory for the next message.

    Otherwise it is returned to the system after each large message and faulted in again for the
    next one, which is half of the time that it takes to receive 64 KiB.
    """
    import ctypes  # only a process with wires needs it

    with suppress(OSError, AttributeError, TypeError):
        library = ctypes.CDLL(None)
        for parameter, size_bytes in (TRIM_THRESHOLD, MMAP_THRESHOLD):
            library.mallopt(parameter, size_bytes)


class LoopSocket:
    """A ZeroMQ socket that passes incoming messages to a callback on the running loop."""

    def __init__(self, socket: zmq.Socket[bytes], on_frames: Callable[[list[bytes]], None]) -> None:
        self._loop = asyncio.get_running_loop()
        self._socket = socket
        self._on_frames = on_frames
        self._descriptor = socket.fileno()
        self._is_scheduled = False
        self._selector = selector_of(self._loop)
        self._selector.add_reader(self._descriptor, self._poll)
        self.poll_soon()

    def send(self, frames: Sequence[Any]) -> bool:
        """Send a message; return False if no peer is connected."""
        import zmq

        if self._socket.closed:
            return False
        try:
            self._socket.send_multipart(frames, zmq.DONTWAIT)
        except zmq.ZMQError as error:
            if error.errno not in (zmq.EAGAIN, zmq.EHOSTUNREACH):
                raise
            return False
        finally:
            self.poll_soon()  # edge-triggered: sending may have consumed the event
        return True

    def poll_soon(self) -> None:
        """Check for messages; any use of the socket may have consumed its notification."""
        if not self._is_scheduled:
            self._is_scheduled = True
            self._loop.call_soon(self._poll)

    def _poll(self) -> None:
        import zmq

        self._is_scheduled = False
        if self._socket.closed:
            return
        for _ in range(PER_TURN):
            try:
                frames = self._socket.recv_multipart(zmq.DONTWAIT)
            except zmq.Again:
                return
            try:
                self._on_frames(frames)
            except Exception:
                logger.exception("Could not accept a message on a wire")
            if self._socket.closed:
                return
        self.poll_soon()

    def close(self, linger_ms: int = 0) -> None:
        """Close the socket, allowing ``linger_ms`` for unsent messages."""
        if not self._socket.closed:
            self._selector.remove_reader(self._descriptor)
            self._socket.close(linger_ms)


def _prepare(socket: zmq.Socket[bytes], keys: CurveKeys) -> None:
    """Set the keys, heartbeats and queue limits that both ends use."""
    socket.curve_publickey, socket.curve_secretkey = keys.public, keys.secret
    socket.heartbeat_ivl = HEARTBEAT_MS
    socket.heartbeat_timeout = SILENT_MS
    socket.sndhwm = socket.rcvhwm = 0  # the wires' windows bound the data in flight


def listen(
    context: zmq.Context[zmq.Socket[bytes]],
    keys: CurveKeys,
    host: str,
    max_bytes: int,
    port: str = "*",
) -> zmq.Socket[bytes]:
    """Return a ROUTER that listens on a port of a host, a free one when none is named."""
    import zmq

    socket = context.socket(zmq.ROUTER)
    _prepare(socket, keys)
    socket.heartbeat_timeout = RECEIVER_SILENT_MS
    socket.curve_server = True
    socket.zap_domain = b"wires"
    socket.maxmsgsize = max_bytes
    socket.ipv6 = ":" in host
    try:
        socket.bind(f"tcp://[{host}]:{port}" if ":" in host else f"tcp://{host}:{port}")
    except zmq.ZMQError:
        socket.close(0)
        raise
    return socket


def listen_for_relay(socket: zmq.Socket[bytes]) -> int:
    """Add a loopback port without heartbeats to a ROUTER, and return it."""
    import zmq

    socket.heartbeat_ivl = 0  # an endpoint keeps the options that it was bound with
    socket.bind(f"tcp://{LOOPBACK}:*")
    return int(socket.getsockopt_string(zmq.LAST_ENDPOINT).rstrip("\0").rpartition(":")[2])


def dial(
    context: zmq.Context[zmq.Socket[bytes]], keys: CurveKeys, address: str, public_key: bytes
) -> zmq.Socket[bytes]:
    """Return a DEALER for an address, which connects only to the owner of the key."""
    import zmq

    socket = context.socket(zmq.DEALER)
    _prepare(socket, keys)
    socket.curve_serverkey = public_key
    socket.reconnect_ivl, socket.reconnect_ivl_max = RECONNECT_MS
    socket.connect_timeout, socket.handshake_ivl = CONNECT_LIMIT_MS, HANDSHAKE_LIMIT_MS
    socket.immediate = True  # do not queue without a connection: that could be lost unnoticed
    socket.ipv6 = "[" in address
    return socket


def redial(socket: zmq.Socket[bytes], address: str) -> None:
    """Reconnect a DEALER that was rejected."""
    import zmq

    with suppress(zmq.ZMQError):  # ZeroMQ has given the connection up, but may know the address
        socket.disconnect(address)
    socket.connect(address)


def authenticator(context: zmq.Context[zmq.Socket[bytes]], authorize: Authorize) -> LoopSocket:
    """Start the ZAP handler, which decides which keys may connect."""
    import zmq
    from zmq.utils import z85

    refused: deque[list[bytes]] = deque(maxlen=100)  # warn once per key
    admitted: set[tuple[bytes, ...]] = set()  # a worker that restarts is rejected until it rejoins

    def authenticate(frames: list[bytes]) -> None:
        version, request, _, address, _, mechanism, *credentials = frames
        name = authorize(z85.encode(credentials[0])) if mechanism == b"CURVE" else None
        if name is not None:
            admitted.add(tuple(credentials))
        elif tuple(credentials) not in admitted and credentials not in refused:
            refused.append(credentials)
            logger.warning(
                "Rejected a peer at %s: its key does not belong to a worker of this cluster",
                address.decode(errors="replace"),
            )
        verdict = [b"400", b"unknown key", b""] if name is None else [b"200", b"", name.encode()]
        handler.send([version, request, *verdict, b""])

    socket = context.socket(zmq.REP)
    socket.bind(ZAP)
    handler = LoopSocket(socket, authenticate)
    return handler


def watch(
    socket: zmq.Socket[bytes], connected: Callable[[], None], lost: Callable[[str], None]
) -> LoopSocket:
    """Monitor a DEALER, and report each connection, disconnection and rejection."""
    import zmq
    from zmq.utils.monitor import parse_monitor_message

    def on_frames(frames: list[bytes]) -> None:
        match parse_monitor_message(frames)["event"]:
            case zmq.EVENT_HANDSHAKE_SUCCEEDED:
                connected()
            case zmq.EVENT_HANDSHAKE_FAILED_AUTH:
                lost("it does not recognize this worker's key; both must be in the same cluster")
            case zmq.EVENT_DISCONNECTED:
                lost("")

    events = (
        zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_HANDSHAKE_FAILED_AUTH | zmq.EVENT_DISCONNECTED
    )
    return LoopSocket(socket.get_monitor_socket(events), on_frames)
