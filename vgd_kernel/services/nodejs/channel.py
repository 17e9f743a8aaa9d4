"""A non-blocking socket to Node.js that carries length-prefixed frames.

Node.js inherits its end, so there is no address for other processes to connect to. Windows cannot
pass sockets to children, so there Node.js opens a named pipe, which two threads bridge to the
socket.
"""

import socket
import threading
from collections.abc import Iterator
from contextlib import suppress
from multiprocessing.connection import Listener

from vgd_kernel.system.host import CAN_PASS_SOCKETS
from vgd_kernel.system.rpc import framed, take_frames
from vgd_kernel.system.selector import Selector
from vgd_kernel.system.sockets import pipe_address

_CHUNK_BYTES = 2**16


class Channel:
    """Python's end of a channel.

    Attributes:
        socket: Python's end.
        address: What the script gets as an argument: a file descriptor, or the name of a pipe.
        inherited: File descriptors that the process has to be started with.
    """

    def __init__(self, selector: Selector) -> None:
        self.socket, self._far = socket.socketpair()
        self.socket.setblocking(False)
        self._selector = selector
        self._incoming = bytearray()
        self._outgoing = bytearray()
        self._awaits_room = False
        self.inherited: tuple[int, ...] = ()
        if not CAN_PASS_SOCKETS:
            self.address = pipe_address("channel")
            listener = Listener(self.address)
            threading.Thread(target=join, args=(listener, self._far.dup()), daemon=True).start()
        else:
            self.address = str(self._far.fileno())
            self.inherited = (self._far.fileno(),)

    @property
    def unsent_bytes(self) -> int:
        """The number of bytes that Node.js has not accepted yet."""
        return len(self._outgoing)

    def handed_over(self) -> None:
        """Close this process's copy of the far end."""
        self._far.close()

    def put(self, data: bytes) -> None:
        """Queue a frame; `flush` sends it."""
        self._outgoing += framed(data, "little")

    def send(self, data: bytes) -> bool:
        """Queue a frame and flush; return whether everything was sent."""
        self._outgoing += framed(data, "little")
        self.flush()
        return not self._outgoing

    def flush(self) -> None:
        """Send as much as the socket takes, and the rest when it has room."""
        try:
            if self._outgoing:
                del self._outgoing[: self.socket.send(self._outgoing)]
        except BlockingIOError:
            pass
        except OSError:  # the process has ended, which its waiter reports
            self._outgoing.clear()
        if bool(self._outgoing) != self._awaits_room:
            self._awaits_room = not self._awaits_room
            if self._awaits_room:
                self._selector.add_writer(self.socket, self.flush)
            else:
                self._selector.remove_writer(self.socket)

    def receive(self) -> int | None:
        """Read once, and return the number of bytes or None at EOF."""
        try:
            data = self.socket.recv(_CHUNK_BYTES)
        except BlockingIOError:
            return 0
        except OSError:
            return None
        self._incoming += data
        return len(data) or None

    def frames(self) -> Iterator[bytearray]:
        return take_frames(self._incoming, "little")

    def close(self) -> None:
        self._outgoing.clear()
        self.flush()
        self.socket.close()
        self._far.close()


def join(listener: Listener, end: socket.socket) -> None:
    """Pass bytes between a socket and the first client of a pipe, until either is closed."""

    def to_pipe() -> None:
        with suppress(OSError), pipe:
            while data := end.recv(_CHUNK_BYTES):
                pipe.send_bytes(data)

    with listener:
        pipe = listener.accept()
    threading.Thread(target=to_pipe, daemon=True).start()
    with suppress(OSError, EOFError), end:
        while True:
            end.sendall(pipe.recv_bytes())
