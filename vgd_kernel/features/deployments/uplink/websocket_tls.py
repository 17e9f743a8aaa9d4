"""TLS inside a WebSocket, as asyncio streams. A listener also accepts plain TLS on its port."""

import asyncio
import contextlib
import ssl
import threading
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Any, cast
from weakref import WeakSet

from websockets.client import ClientProtocol
from websockets.frames import DATA_OPCODES, Frame, Opcode
from websockets.http11 import Request, Response
from websockets.protocol import State
from websockets.server import ServerProtocol
from websockets.typing import Subprotocol
from websockets.uri import parse_uri

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
OnStreams = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Any]
Service = tuple[ssl.SSLContext, OnStreams]

JOIN, UPLINK = "vgd-join", "vgd-uplink"
"""WebSocket subprotocols. They select the service, so a reverse proxy may use any path."""

HANDSHAKE_LIMIT_S = 60.0
"""A listener closes a connection that has not completed its handshakes by then."""

CHUNK_BYTES = 64 * 1024

_TLS_HANDSHAKE = 0x16


class _Carrier(asyncio.Protocol, asyncio.Transport):
    """An asyncio protocol for the TCP connection, and a transport for the decrypted stream."""

    def __init__(self) -> None:
        super().__init__()
        self._loop = asyncio.get_running_loop()
        self._thread = threading.get_ident()
        self._socket: ClientProtocol | ServerProtocol | None = None
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls: ssl.SSLObject | None = None
        self._inner: asyncio.StreamReaderProtocol | None = None
        self._error: OSError | None = None
        self._is_aborted = False

    def _upgrade(self, event: Request | Response) -> None:
        raise NotImplementedError

    def _start_tls(self, service: Service, *, is_server: bool) -> None:
        context, self._on_streams = service
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=is_server)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._outer = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        is_over = False
        try:
            if self._socket is None:
                self._incoming.write(data)
            else:
                self._socket.receive_data(data)
                for event in self._socket.events_received():
                    if not isinstance(event, Frame):
                        self._upgrade(event)
                    elif event.opcode in DATA_OPCODES:
                        self._incoming.write(event.data)
                    elif event.opcode is Opcode.CLOSE:
                        is_over = True
            with contextlib.suppress(ssl.SSLWantReadError):
                is_over |= self._decrypt()
        except OSError as error:
            self._error, is_over = error, True
        self._flush()  # after an error, TLS tells the peer why
        if is_over:
            self._outer.close()

    def _decrypt(self) -> bool:
        """Pass on what has arrived; return whether the peer has closed TLS."""
        if self._tls is None:
            return False
        if self._inner is None:
            self._tls.do_handshake()
            self._inner = asyncio.StreamReaderProtocol(asyncio.StreamReader(), self._on_streams)
            self._inner.connection_made(self)
        while self._incoming.pending:
            if not (data := self._tls.read(CHUNK_BYTES)):
                return True
            self._inner.data_received(data)
        return False

    def _flush(self) -> None:
        if self._outer.is_closing():
            return
        if self._socket is None:
            self._outer.write(self._outgoing.read())
            return
        while self._socket.state is State.OPEN and self._outgoing.pending:
            self._socket.send_binary(self._outgoing.read(CHUNK_BYTES))
        for data in self._socket.data_to_send():
            if data:
                self._outer.write(data)
            else:
                self._outer.close()

    def connection_lost(self, exc: Exception | None) -> None:
        if self._inner is not None:
            self._inner.connection_lost(None)  # an error would discard what is not read yet

    def pause_writing(self) -> None:
        if self._inner is not None:
            self._inner.pause_writing()

    def resume_writing(self) -> None:
        if self._inner is not None:
            self._inner.resume_writing()

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if self._tls is not None and not self.is_closing():
            self._tls.write(data)
            self._flush()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        own = {"ssl_object": self._tls, "error": self._error}
        return own[name] if name in own else self._outer.get_extra_info(name, default)

    def get_write_buffer_size(self) -> int:
        return self._outer.get_write_buffer_size()

    def pause_reading(self) -> None:
        self._outer.pause_reading()

    def resume_reading(self) -> None:
        self._outer.resume_reading()

    def is_closing(self) -> bool:
        return self._is_aborted or self._outer.is_closing()

    def close(self) -> None:
        if not self.is_closing():
            self._outer.close()

    def abort(self) -> None:
        self._is_aborted = True
        if threading.get_ident() == self._thread:
            self._outer.abort()
            return
        # A revocation list cuts connections from the thread that received it.
        with contextlib.suppress(RuntimeError):  # its loop is closed, and so is the connection
            self._loop.call_soon_threadsafe(self._outer.abort)


class _Accepted(_Carrier):
    def __init__(self, services: Mapping[str, Service]) -> None:
        super().__init__()
        self._services = services
        self._deadline = self._loop.call_later(HANDSHAKE_LIMIT_S, self.abort_handshake)

    def abort_handshake(self) -> None:
        """Close the connection unless a handler has it."""
        if self._inner is None and hasattr(self, "_outer"):
            self._outer.abort()

    def data_received(self, data: bytes) -> None:
        """Distinguish TLS from HTTP by the first byte."""
        if self._socket is None and self._tls is None:
            if data[0] == _TLS_HANDSHAKE:
                self._start_tls(self._services[JOIN], is_server=True)
            else:
                self._socket = ServerProtocol(subprotocols=list(map(Subprotocol, self._services)))
        super().data_received(data)

    def _upgrade(self, event: Request | Response) -> None:
        assert isinstance(self._socket, ServerProtocol)
        assert isinstance(event, Request)
        self._socket.send_response(self._socket.accept(event))
        if self._socket.state is State.OPEN:
            self._start_tls(self._services[str(self._socket.subprotocol)], is_server=True)

    def connection_lost(self, exc: Exception | None) -> None:
        self._deadline.cancel()
        super().connection_lost(exc)


class _Dialed(_Carrier):
    def __init__(
        self, writer: asyncio.StreamWriter, url: str, service: str, context: ssl.SSLContext
    ) -> None:
        super().__init__()
        self.opened: asyncio.Future[Streams] = self._loop.create_future()
        self._writer = writer  # it would close the connection when it is collected
        self._context = context
        self._socket = ClientProtocol(parse_uri(url), subprotocols=[Subprotocol(service)])
        self._socket.send_request(self._socket.connect())
        writer.transport.set_protocol(self)
        self.connection_made(writer.transport)
        self._flush()

    def _upgrade(self, event: Request | Response) -> None:
        assert self._socket is not None
        assert isinstance(event, Response)
        if self._socket.handshake_exc is not None:
            raise ConnectionError(
                f"it answered with HTTP {event.status_code} instead of opening a WebSocket (a "
                "reverse proxy must forward the Upgrade and Connection headers to the join port)"
            )
        self._start_tls((self._context, self._open), is_server=False)

    def _open(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not self.opened.done():
            self.opened.set_result((reader, writer))

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.opened.done():
            closed = ConnectionResetError("it closed the connection")
            self.opened.set_exception(self._error or closed)
        super().connection_lost(exc)


@contextlib.asynccontextmanager
async def listening(host: str, port: int, services: Mapping[str, Service]) -> AsyncIterator[int]:
    """Serve WebSocket subprotocols in a context that yields the port; plain TLS goes to `JOIN`.

    Raises:
        OSError: The port is taken.
    """
    connections: WeakSet[_Accepted] = WeakSet()

    def accept() -> _Accepted:
        connections.add(connection := _Accepted(services))
        return connection

    server = await asyncio.get_running_loop().create_server(accept, host, port, backlog=1024)
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        server.close()
        for connection in tuple(connections):
            connection.abort_handshake()


async def upgrade(
    writer: asyncio.StreamWriter, url: str, service: str, context: ssl.SSLContext
) -> Streams:
    """Open a WebSocket over a new connection, and TLS inside it.

    Raises:
        OSError: One of the handshakes failed.
    """
    return await _Dialed(writer, url, service, context).opened
