"""A process's TLS identity (key, certificate, revocation list) and the SSL contexts that use it.

The identity is stored in a folder.

The certificate and revocation list can be replaced at run time, and existing contexts pick up the
new ones. The private key, and so the CURVE key, stays the same.
"""

import asyncio
import contextlib
import ssl
import time
from collections.abc import Callable, Collection, Iterable
from pathlib import Path

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ec import (
    EllipticCurvePrivateKey,
    EllipticCurvePublicKey,
)
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.services.security.certificates import (
    SKEW,
    at,
    curve_key_of,
    half_life_s,
    make_request,
    number_of,
    peer_of_certificate,
    to_pem,
)
from vgd_kernel.services.security.curve import derive_curve_keys
from vgd_kernel.services.security.ledger import GRACE_S
from vgd_kernel.services.security.names import Peer, Role
from vgd_kernel.services.security.tls_contexts import (
    Connections,
    RoleContext,
    make_context,
    peer_of,
)
from vgd_kernel.system.files import write_private

KEY, CERTIFICATE, AUTHORITY, REVOKED = FILES = (
    "key.pem",
    "certificate.pem",
    "authority.pem",
    "revoked.pem",
)

ENDPOINTS_FILE = "doors"
"""The file that lists the enrollment endpoints for renewal, one ``host:port`` per line."""

MAX_ENDPOINTS = 8


class Identity:
    """This process's credentials, and the authority that it trusts.

    Attributes:
        curve: Keys for pyzmq; the public one is in the certificate.
    """

    key: EllipticCurvePrivateKey
    certificate: x509.Certificate
    authority: x509.Certificate
    revoked: x509.CertificateRevocationList
    peer: Peer

    def __init__(self, folder: Path, *, clock: Callable[[], float] = time.time) -> None:
        """Read a folder.

        Raises:
            PlatformError: There is no identity in it, or a damaged one.
        """
        self.folder = folder
        self._clock = clock
        self._contexts: dict[tuple[frozenset[Role], bool, bool], RoleContext] = {}
        self._open_contexts: list[ssl.SSLContext] = []
        self._connections = Connections()
        self._seen = self._file_stamps()
        self._read()
        self.curve = derive_curve_keys(self.key)

    @property
    def name(self) -> str:
        return self.peer.name

    @property
    def role(self) -> Role:
        return self.peer.role

    @property
    def is_revoked(self) -> bool:
        return self._is_revoked(self.certificate.serial_number)

    @property
    def problem(self) -> str:
        """Why peers would reject this certificate, with advice; empty if it is valid."""
        advice = "Run `vgd ca token` on the server's machine, and join again with the new token."
        if self.is_revoked:
            return f"the certificate of the {self.peer} was revoked. {advice}"
        if self.certificate.not_valid_after_utc <= at(self._clock()):
            when = f"{self.certificate.not_valid_after_utc:%Y-%m-%d %H:%M} UTC"
            if self.role == "worker" and self.endpoints:
                advice = (
                    "It will be renewed as soon as a server is reachable at "
                    f"{' or '.join(self.endpoints)}."
                )
            return (
                f"the certificate of the {self.peer} expired at {when}, or this machine's clock "
                f"is ahead. {advice}"
            )
        return ""

    @property
    def clock_problem(self) -> str:
        """Why this machine's clock must be wrong, so that TLS fails; empty without evidence."""
        now, begin = at(self._clock()), self.certificate.not_valid_before_utc
        if now >= max(begin, self.revoked.last_update_utc):
            return ""
        issued = max(begin + SKEW, self.revoked.last_update_utc + 2 * SKEW)  # both are dated back
        return (
            f"this machine's clock is wrong: it is earlier than {issued:%Y-%m-%d %H:%M} UTC, when "
            "its certificates were issued. Set the clock, for example with NTP; it then "
            "reconnects automatically."
        )

    @property
    def due_s(self) -> float:
        """The wall-clock time when renewal is due, at half the certificate's lifetime."""
        return half_life_s(self.certificate)

    @property
    def endpoints(self) -> list[str]:
        """The enrollment endpoints as ``host:port``, most recently recorded first."""
        try:
            return (self.folder / ENDPOINTS_FILE).read_text("utf-8", "replace").split()
        except OSError:
            return []

    def record_endpoints(self, addresses: Iterable[str]) -> None:
        """Record enrollment endpoints; if the write fails, the old list stays."""
        before = self.endpoints
        endpoints = list(dict.fromkeys([*filter(None, addresses), *before]))[:MAX_ENDPOINTS]
        if endpoints != before:
            with contextlib.suppress(OSError):
                write_private(self.folder / ENDPOINTS_FILE, "\n".join(endpoints).encode())

    def require(self, role: Role, *, may_be_expired: bool = False) -> None:
        """Check that the identity has a role and a valid certificate.

        ``may_be_expired`` is for a process that can run offline until its certificate is renewed.

        Raises:
            PlatformError: The check failed; the message says what to do.
        """
        if self.role != role:
            raise PlatformError(
                f"The identity in {self.folder} is the {self.peer}, but the role {role} is "
                f"required. Create one with `vgd ca issue NAME --role {role}`, and set "
                "VGD_IDENTITY to its folder."
            )
        if self.problem and (self.is_revoked or not may_be_expired):
            raise PlatformError(self.problem)

    def request(self) -> bytes:
        """Return a request for a new certificate, as PEM."""
        return to_pem(make_request(self.key))

    def server_context(self, *roles: Role) -> RoleContext:
        """Return a listener context that accepts peers with these roles."""
        return self._context(roles, server=True)

    def open_context(self) -> ssl.SSLContext:
        """Return a listener context that requires no client certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        self._load_certificates(context)
        self._open_contexts.append(context)
        return context

    def client_context(self, *roles: Role) -> RoleContext:
        """Return a context for connections to peers of these roles."""
        return self._context(roles, server=False)

    def mesh_context(self, *, server: bool) -> RoleContext:
        """Return a context for the mesh, with a grace period for expired certificates.

        A worker that is overdue for renewal accepts another worker's expired certificate for as
        long as a server would renew it, so that their tables keep merging. It rejects any that
        expired before its own certificate or revocation list was issued, because lists omit those.
        """
        return self._context(("worker", "server"), server=server, grace=self.role == "worker")

    def _check_time(self, peer: Peer, begin_s: float, end_s: float) -> str:
        now_s = self._clock()
        if now_s < begin_s:
            return "certificate is not yet valid"
        issued = self.certificate.not_valid_before_utc + SKEW  # both are dated back
        listed = self.revoked.last_update_utc + 2 * SKEW
        earliest_s = max(issued.timestamp(), listed.timestamp(), now_s - GRACE_S)
        is_in_grace = peer.role == "worker" and end_s > earliest_s
        if now_s < end_s or (is_in_grace and self.due_s <= now_s):
            return ""
        return "certificate has expired"

    def _context(
        self, roles: Collection[Role], *, server: bool, grace: bool = False
    ) -> RoleContext:
        key = (frozenset(roles), server, grace)
        if key not in self._contexts:
            context = make_context(roles, self._connections, server=server)
            context.owner = self.role
            if grace:
                context.check_times_by(self._check_time)
            context.load_verify_locations(self.folder / AUTHORITY)
            self._load_certificates(context)
            self._contexts[key] = context
        return self._contexts[key]

    def _load_certificates(self, context: ssl.SSLContext) -> None:
        context.load_cert_chain(self.folder / CERTIFICATE, self.folder / KEY)
        context.load_verify_locations(self.folder / REVOKED)

    def watch(self, writer: asyncio.StreamWriter) -> tuple[Peer, bytes]:
        """Register a connection to be aborted if its peer is revoked.

        Returns:
            The peer, and the public CURVE key in its certificate.
        """
        connection = writer.get_extra_info("ssl_object")
        peer = peer_of(connection)
        self._connections.add(writer, peer)
        certificate = x509.load_der_x509_certificate(connection.getpeercert(binary_form=True))
        return peer, curve_key_of(certificate)

    def cut(self, names: Collection[str]) -> None:
        """Abort the connections of peers by name.

        A connection may predate the revoked certificate, so serial numbers are not enough.
        """
        self._connections.cut(lambda peer: peer.name in names)

    def take(self, *, certificate: bytes = b"", revoked: bytes = b"") -> None:
        """Install a new PEM certificate or revocation list.

        Raises:
            PeerError: It is not from our authority, or not for our key.
        """
        if certificate:
            renewed = x509.load_pem_x509_certificate(certificate)
            self.check(renewed)
            if renewed.public_key() != self.key.public_key():
                raise PeerError("the new certificate does not match this machine's key")
            write_private(self.folder / CERTIFICATE, certificate)
        if revoked:
            listed = x509.load_pem_x509_crl(revoked)
            signer = self.authority.public_key()
            assert isinstance(signer, EllipticCurvePublicKey)
            if not listed.is_signature_valid(signer):
                raise PeerError("the revocation list is not signed by this cluster's authority")
            if number_of(listed) > number_of(self.revoked):
                write_private(self.folder / REVOKED, revoked)
        self.refresh()

    def refresh(self) -> bool:
        """Reload changed files and disconnect revoked peers; return whether any changed."""
        seen = self._file_stamps()
        if seen == self._seen:
            return False
        self._seen = seen
        self._read()
        for context in (*self._contexts.values(), *self._open_contexts):
            self._load_certificates(context)
        self._connections.cut(lambda peer: self._is_revoked(peer.serial))
        return True

    def check(self, certificate: x509.Certificate) -> Peer:
        """Validate a certificate and return its subject.

        Raises:
            PeerError: It is from another authority, expired or revoked.
        """
        try:
            certificate.verify_directly_issued_by(self.authority)
        except InvalidSignature, ValueError, TypeError:
            raise PeerError(
                f"the certificate was issued by {certificate.issuer.rfc4514_string()}, not by "
                f"{self.authority.subject.rfc4514_string()}"
            ) from None
        peer = peer_of_certificate(certificate)
        if peer is None:
            raise PeerError(
                "the certificate has no name and role, so it was not issued by `vgd ca`"
            )
        if self._is_revoked(certificate.serial_number):
            raise PeerError(f"the certificate of the {peer} was revoked")
        if certificate.not_valid_after_utc <= at(self._clock()):
            raise PeerError(f"the certificate of the {peer} has expired")
        return peer

    def _is_revoked(self, serial: int) -> bool:
        return self.revoked.get_revoked_certificate_by_serial_number(serial) is not None

    def _file_stamps(self) -> tuple[tuple[int, int], ...]:
        try:
            stats = [(self.folder / name).stat() for name in FILES]
        except OSError as error:
            raise PlatformError(
                f"{self.folder} contains no identity: {error.strerror} ({error.filename}). It "
                f"must contain {', '.join(FILES)}. Create one with `vgd ca issue NAME --role "
                "ROLE`."
            ) from None
        return tuple((entry.st_ino, entry.st_mtime_ns) for entry in stats)

    def _read(self) -> None:
        key, certificate, authority, revoked = ((self.folder / name).read_bytes() for name in FILES)
        try:
            private_key = load_pem_private_key(key, None)
            self.certificate = x509.load_pem_x509_certificate(certificate)
            self.authority = x509.load_pem_x509_certificate(authority)
            self.revoked = x509.load_pem_x509_crl(revoked)
        except (ValueError, TypeError) as error:
            raise PlatformError(
                f"Cannot read the identity in {self.folder}: {error}. Copy the folder created by "
                "`vgd ca issue` again."
            ) from None
        peer = peer_of_certificate(self.certificate)
        if not isinstance(private_key, EllipticCurvePrivateKey) or peer is None:
            raise PlatformError(
                f"The identity in {self.folder} was not created by `vgd ca issue`: it needs a "
                "P-256 key and a certificate with a name and a role. Copy the folder again."
            )
        self.key, self.peer = private_key, peer


def save_identity(
    folder: Path, *, key: bytes, certificate: bytes, authority: bytes, revoked: bytes
) -> None:
    """Write an identity (all as PEM) into a folder that only this user can read.

    Raises:
        OSError: It cannot be written.
    """
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    folder.chmod(0o700)
    for name, data in zip(FILES, (key, certificate, authority, revoked), strict=True):
        write_private(folder / name, data)
