"""Mutual TLS contexts that accept only peers with certain roles.

OpenSSL checks the chain, dates and revocation, and reports failures with a TLS alert. The role is
checked here when the handshake completes, before any data is delivered. The check is in the
context's socket and object classes, so it covers asyncio, Tornado (Dask) and plain sockets.
"""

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
"""Takes a peer and its certificate's validity period; returns a rejection reason or ""."""

_NO_CHECK_TIME = 0x200000
"""OpenSSL's X509_V_FLAG_NO_CHECK_TIME, which the `ssl` module does not name."""


class Connections:
    """A weak registry of open connections and their peers."""

    def __init__(self) -> None:
        self._peers: WeakKeyDictionary[Connection, Peer] = WeakKeyDictionary()
        self._lock = threading.Lock()  # a worker's heartbeat runs in another thread

    def add(self, connection: Connection, peer: Peer) -> None:
        with self._lock:
            self._peers[connection] = peer

    def cut(self, is_revoked: Callable[[Peer], bool]) -> None:
        """Abort the connections of matching peers."""
        with self._lock:
            revoked = [entry for entry, peer in self._peers.items() if is_revoked(peer)]
        for connection in revoked:
            if isinstance(connection, asyncio.StreamWriter):
                connection.transport.abort()
                continue
            with contextlib.suppress(OSError):  # it was closed meanwhile
                # not SSLSocket's own method, which would leave the reader without TLS
                socket.socket.shutdown(connection, socket.SHUT_RDWR)


class RoleContext(ssl.SSLContext):
    """A context for mutual TLS.

    Attributes:
        owner: The role of this process.
        roles: The accepted peer roles.
        connections: Registers accepted sockets; `Identity.watch` registers asyncio streams.
        check_time: Set by `check_times_by`.
    """

    owner: Role
    roles: frozenset[Role]
    connections: Connections
    check_time: CheckTime | None = None

    def check_times_by(self, check: CheckTime) -> None:
        """Replace OpenSSL's check of certificate dates with a function."""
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
    """Return a client or server context without keys.

    Host names are not verified, because workers change addresses and the certificate's name
    identifies them. Session resumption is disabled, because it would skip the checks.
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
    """Return the peer of a connection that uses an `Identity`'s context."""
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
    roles = " or ".join(sorted(context.roles))
    who = "an unknown peer" if peer is None else f"the {peer}"
    text = f"{who} does not have a certificate with the role {roles}"
    logger.warning("Rejected a connection: %s", text)
    raise _refusal("WRONG_ROLE", text)


def _refusal(reason: str, text: str) -> ssl.SSLCertVerificationError:
    error = ssl.SSLCertVerificationError(ssl.SSL_ERROR_SSL, text)
    error.reason, error.verify_message = reason, text
    return error
