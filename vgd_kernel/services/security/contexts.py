"""TLS contexts that let in only peers of certain roles.

OpenSSL checks chain, times and revocation, and tells the other side by a TLS alert. What it does
not know is the role: that is looked at when the handshake ends, before a byte is handed to anybody.
The `ssl` module has a place for it, the classes of a context's sockets and objects, so asyncio,
tornado (which is Dask) and plain sockets are checked alike.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import socket
import ssl
import threading
from collections.abc import Callable, Collection
from typing import Any
from weakref import WeakKeyDictionary

from vgd_kernel.services.security.names import Peer, Role

logger = logging.getLogger(__name__)


Connection = ssl.SSLSocket | asyncio.StreamWriter

CheckTime = Callable[[Peer, float, float], str]
"""Gets a peer, and when its certificate begins and ends; returns why it is refused, or nothing."""

_NO_CHECK_TIME = 0x200000
"""OpenSSL's X509_V_FLAG_NO_CHECK_TIME, which the `ssl` module does not name."""


class Connections:
    """Open connections, as long as somebody has them, and their peers."""

    def __init__(self) -> None:
        """Begin with none."""
        self._peers: WeakKeyDictionary[Connection, Peer] = WeakKeyDictionary()
        self._lock = threading.Lock()  # a worker's pulse has a thread of its own

    def add(self, connection: Connection, peer: Peer) -> None:
        """Remember a connection."""
        with self._lock:
            self._peers[connection] = peer

    def cut(self, is_revoked: Callable[[Peer], bool]) -> None:
        """Break off the connections of some peers."""
        with self._lock:
            found = [entry for entry, peer in self._peers.items() if is_revoked(peer)]
        for connection in found:
            if isinstance(connection, asyncio.StreamWriter):
                connection.transport.abort()
                continue
            with contextlib.suppress(OSError):  # it was closed meanwhile
                # not SSLSocket's own method, which would leave the reader without TLS
                socket.socket.shutdown(connection, socket.SHUT_RDWR)


class RoleContext(ssl.SSLContext):
    """A context for mutual TLS.

    Attributes:
        owner: Role of this process.
        roles: Which peers are let in.
        connections: Where those that were are remembered; asyncio's are by `Identity.watch`.
        check_time: Set by `check_times_by`.
    """

    owner: Role
    roles: frozenset[Role]
    connections: Connections
    check_time: CheckTime | None = None

    def check_times_by(self, check: CheckTime) -> None:
        """Have a function judge the dates in certificates; OpenSSL still checks all the rest."""
        self.check_time = check
        self.verify_flags |= _NO_CHECK_TIME


class _CheckedSocket(ssl.SSLSocket):
    def do_handshake(self, block: bool = False) -> None:
        super().do_handshake(block)
        assert isinstance(self.context, RoleContext)
        self.context.connections.add(self, _admit(self.context, self.getpeercert()))


class _CheckedObject(ssl.SSLObject):
    def do_handshake(self) -> None:
        super().do_handshake()
        assert isinstance(self.context, RoleContext)
        _admit(self.context, self.getpeercert())


def make_context(roles: Collection[Role], connections: Connections, *, server: bool) -> RoleContext:
    """Return a context without keys for one end of connections.

    Host names are not compared: workers move between addresses, and the name in the certificate
    says who they are. Sessions are not resumed, since that would leave out the checks.
    """
    context = RoleContext(ssl.PROTOCOL_TLS_SERVER if server else ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_REQUIRED
    context.verify_flags |= ssl.VERIFY_CRL_CHECK_LEAF
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    if server:
        context.num_tickets = 0
    context.roles = frozenset(roles)
    context.connections = connections
    context.sslsocket_class = _CheckedSocket
    context.sslobject_class = _CheckedObject
    return context


def peer_of(connection: ssl.SSLObject | ssl.SSLSocket) -> Peer:
    """Return who is at the other end of a connection, made with a context of an `Identity`."""
    peer = Peer.from_tls(connection.getpeercert() or {})
    assert peer is not None, "the handshake lets nobody in without a name"
    return peer


def _admit(context: RoleContext, certificate: dict[str, Any] | None) -> Peer:
    peer = Peer.from_tls(certificate or {})
    if peer is not None and peer.role in context.roles:
        if context.check_time is not None and certificate is not None:
            dates = (ssl.cert_time_to_seconds(certificate[k]) for k in ("notBefore", "notAfter"))
            if text := context.check_time(peer, *dates):
                raise _refusal("CERTIFICATE_VERIFY_FAILED", text)
        return peer
    wanted = " or ".join(sorted(context.roles))
    who = "an unknown peer" if peer is None else f"the {peer}"
    text = f"{who} does not have a certificate with the role {wanted}"
    logger.warning("Rejected a connection: %s", text)
    raise _refusal("WRONG_ROLE", text)


def _refusal(reason: str, text: str) -> ssl.SSLCertVerificationError:
    error = ssl.SSLCertVerificationError(ssl.SSL_ERROR_SSL, text)
    error.reason, error.verify_message = reason, text
    return error
