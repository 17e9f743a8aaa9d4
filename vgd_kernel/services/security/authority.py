"""A cluster's certificate authority: issues and revokes certificates and enrollment tokens.

Its data is a folder of the user who runs the server. `vgd ca` and the server share it through a
lock, and the server watches the revocation list's file.
"""

import base64
import hashlib
import hmac
import secrets
import time
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from datetime import timedelta
from pathlib import Path
from typing import Self

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.services.security.certificates import (
    at,
    half_life_s,
    key_digest,
    key_to_pem,
    make_certificate,
    make_request,
    make_revocations,
    make_root,
    new_key,
    number_of,
    peer_of_certificate,
    to_pem,
)
from vgd_kernel.services.security.handshake_errors import JOIN
from vgd_kernel.services.security.identity import AUTHORITY, KEY, REVOKED, Identity, save_identity
from vgd_kernel.services.security.ledger import GRACE_S, Invitation, Issued, Ledger
from vgd_kernel.services.security.names import Peer, Role, check_name
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.system.files import locked, write_private

LIFETIME_S = 7 * 24 * 3600.0
"""How long a certificate is valid; the server renews it long before."""

INVITATION_S = 3600.0
"""How long a token can be used."""

SECRET_BYTES = 16

MAX_INVITATION_S = 10 * 365 * 24 * 3600.0

MAX_PREFIX = 54
"""Leaves room in a name for a hyphen and eight digits of the key."""

_LEDGER = "ledger.json"
_ADDRESS = "address"
_NEW_TOKEN = "Create a new one with `vgd ca token` on the server's machine."  # noqa: S105
_INVALID_TOKEN = f"the token is unknown, already used or expired, or was revoked. {_NEW_TOKEN}"


class RevokedError(PeerError):
    """The requesting peer's certificates were revoked."""


class Authority:
    """The certificate authority of one domain.

    Attributes:
        known_names: Returns names that are in use, even if their certificates are long forgotten.
    """

    def __init__(self, folder: Path, *, clock: Callable[[], float] = time.time) -> None:
        """Open the authority in a folder.

        Raises:
            PlatformError: There is none, or it is damaged.
        """
        self._folder = folder
        self._clock = clock
        self.known_names: Callable[[], Iterable[str]] = tuple
        try:
            key = load_pem_private_key((folder / KEY).read_bytes(), None)
            self.certificate = x509.load_pem_x509_certificate((folder / AUTHORITY).read_bytes())
            self._read()
        except (OSError, ValueError) as error:
            raise PlatformError(
                f"No usable certificate authority in {folder}: {error}. Create one with `vgd ca "
                "init`."
            ) from None
        assert isinstance(key, EllipticCurvePrivateKey)
        self._key = key

    @classmethod
    def create(
        cls, folder: Path, *, domain: str = "vgd", clock: Callable[[], float] = time.time
    ) -> Self:
        """Create an authority in a folder; ``domain`` is the first part of all names.

        Raises:
            PlatformError: One already exists, or the folder cannot be written.
        """
        check_name(domain)
        if (folder / KEY).exists():
            raise PlatformError(
                f"A certificate authority already exists in {folder}. Use it as it is, or move "
                "the folder away to start over, which invalidates all certificates."
            )
        key, now = new_key(), at(clock())
        root = make_root(key, domain, now)
        revoked = make_revocations({}, previous=None, root=root, root_key=key, now=now)
        try:
            with locked(folder / "lock"):
                write_private(folder / AUTHORITY, to_pem(root))
                write_private(folder / REVOKED, to_pem(revoked))
                write_private(folder / _LEDGER, Ledger(domain).to_text().encode())
                write_private(folder / KEY, key_to_pem(key))
        except OSError as error:
            raise PlatformError(
                f"Cannot write to {folder}: {error.strerror}. Set VGD_STATE_DIR to a writable "
                "folder."
            ) from None
        return cls(folder, clock=clock)

    @property
    def revoked(self) -> bytes:
        return (self._folder / REVOKED).read_bytes()

    @property
    def fingerprint(self) -> bytes:
        """SHA-256 of the authority's certificate; a token carries it."""
        return self.certificate.fingerprint(SHA256())

    @property
    def address(self) -> str:
        """The enrollment endpoint as ``host:port``; empty until a server has listened."""
        file = self._folder / _ADDRESS
        return file.read_text("utf-8") if file.exists() else ""

    def note_address(self, address: str) -> None:
        """Record the enrollment endpoint, for use in tokens."""
        write_private(self._folder / _ADDRESS, address.encode())

    def wait_until_shared(self) -> None:
        """Return when a majority of the servers has all changes; `PlatformError` after a while."""
        wait_until_shared(self._folder)

    def issued(self) -> tuple[Issued, ...]:
        """Return the certificates that have not been forgotten, the newest last."""
        return self._read().issued

    def barred(self) -> frozenset[str]:
        """Return the names whose newest certificate was revoked."""
        newest = {entry.name: entry for entry in self.issued()}
        return frozenset(name for name, entry in newest.items() if entry.revoked_s is not None)

    def issue(
        self,
        name: str,
        role: Role,
        folder: Path,
        *,
        hosts: Iterable[str] = (),
        lifetime_s: float = LIFETIME_S,
    ) -> Identity:
        """Write a new identity to a folder, replacing any that is there.

        ``hosts`` are the host names and addresses for the certificate.

        Raises:
            PlatformError: The name is invalid, or the folder cannot be written.
        """
        key = new_key()
        certificate = self.sign(
            to_pem(make_request(key)), name, role, hosts=hosts, lifetime_s=lifetime_s
        )
        try:
            save_identity(
                folder,
                key=key_to_pem(key),
                certificate=certificate,
                authority=to_pem(self.certificate),
                revoked=self.revoked,
            )
        except OSError as error:
            raise PlatformError(
                f"Cannot write to {folder}: {error.strerror}. Check its permissions and free space."
            ) from None
        identity = Identity(folder, clock=self._clock)
        identity.record_endpoints([self.address])
        return identity

    def sign(
        self,
        request: bytes,
        name: str,
        role: Role,
        *,
        hosts: Iterable[str] = (),
        lifetime_s: float = LIFETIME_S,
    ) -> bytes:
        """Sign a PEM request with the given name and role, and return the PEM certificate.

        Raises:
            PeerError: The request is damaged or not signed by its own key.
            PlatformError: The name is invalid.
        """
        with self._changing():
            ledger, certificate = self._sign(self._read(), request, name, role, hosts, lifetime_s)
            self._write(ledger)
        return certificate

    def _sign(
        self,
        ledger: Ledger,
        request: bytes,
        name: str,
        role: Role,
        hosts: Iterable[str] = (),
        lifetime_s: float = LIFETIME_S,
    ) -> tuple[Ledger, bytes]:
        peer = Peer(ledger.domain, role, check_name(name), x509.random_serial_number())
        now, hosts = self._clock(), tuple(hosts)
        try:
            csr = x509.load_pem_x509_csr(request)
            if not csr.is_signature_valid:
                raise ValueError("its signature is invalid")
            certificate = make_certificate(
                csr,
                peer,
                hosts,
                root=self.certificate,
                root_key=self._key,
                now=at(now),
                lifetime=timedelta(seconds=lifetime_s),
            )
        except (ValueError, OverflowError, x509.ExtensionNotFound) as error:
            raise PeerError(
                f"cannot issue a certificate: {error}. The request needs both keys, valid hosts "
                "and a valid lifetime"
            ) from None
        until, key = certificate.not_valid_after_utc.timestamp(), key_digest(certificate)
        return ledger.with_issued(peer, hosts, key, now=now, until=until), to_pem(certificate)

    def renew(self, request: bytes, peer: Peer) -> bytes:
        """Issue a new certificate for a peer, with the hosts and lifetime of its newest one.

        Raises:
            PeerError: It was revoked or is not known, or the request is damaged.
        """
        known = [e for e in self._read().issued if (e.name, e.role) == (peer.name, peer.role)]
        if not known or known[-1].revoked_s is not None:
            raise PeerError(f"the {peer} has no renewable certificate")
        newest = known[-1]
        lifetime_s = newest.expires_s - newest.issued_s
        return self.sign(request, peer.name, peer.role, hosts=newest.hosts, lifetime_s=lifetime_s)

    def renew_absent(self, certificate: bytes, request: bytes) -> bytes:
        """Renew a returning worker's certificate; empty if renewal is not due yet.

        The request must be signed by the old certificate's key, and the new certificate is for that
        key, so replaying a request gains nothing.

        Args:
            certificate: Its current PEM certificate, which may have expired up to `GRACE_S` ago.
            request: A PEM request for the same key.

        Raises:
            RevokedError: The certificate was revoked.
            PeerError: The worker is unknown, its name was reassigned, or the grace period is over.
        """
        try:
            old, csr = (
                x509.load_pem_x509_certificate(certificate),
                x509.load_pem_x509_csr(request),
            )
            old.verify_directly_issued_by(self.certificate)
            is_owner = csr.is_signature_valid and csr.public_key() == old.public_key()
        except InvalidSignature, ValueError, TypeError:
            is_owner = False
        peer = peer_of_certificate(old) if is_owner else None
        if peer is None or peer.role != "worker":
            raise PeerError("a worker certificate from this authority and its key are required")
        named = [e for e in self.issued() if (e.name, e.role) == (peer.name, peer.role)]
        own = [e for e in named if e.key == key_digest(old) or int(e.serial, 16) == peer.serial]
        if any(entry.revoked_s is not None for entry in own):
            raise RevokedError(f"the certificate of the {peer} was revoked")
        if old.not_valid_after_utc.timestamp() + GRACE_S <= self._clock():
            raise PeerError(
                f"the certificate of the {peer} expired on {old.not_valid_after_utc:%Y-%m-%d}, "
                f"more than {GRACE_S / 86400:g} days ago. {JOIN}"
            )
        if not own or own[-1] is not named[-1]:
            raise PeerError(
                f"the name {peer.name} is unknown or now belongs to another key. {JOIN}"
            )
        return self.renew(request, peer) if half_life_s(old) <= self._clock() else b""

    def revoke(self, name: str) -> int:
        """Revoke all certificates and tokens of a name, and return their number.

        Raises:
            PeerError: There are none.
        """
        with self._changing():
            ledger, changed = self._read().with_revoked(name, self._clock())
            if not changed:
                known = sorted({entry.name for entry in ledger.issued})
                raise PeerError(
                    f"No valid certificate or token was issued to {name!r}. Known names: {known}. "
                    "See `vgd ca list`."
                )
            self._write_revocations(ledger, self.revoked)
        return changed

    def catch_up(self, current: Authority) -> None:
        """Give a restored copy the certificates, revocations and tokens of the one it replaces."""
        with self._changing():
            ledger = current._read().with_certificates_of(self._read())
            try:
                self._write_revocations(ledger, self.revoked, current.revoked)
            except FileNotFoundError, ValueError:  # a damaged list may be why it is restored
                self._write_revocations(ledger, self.revoked)

    def _write_revocations(self, ledger: Ledger, *previous: bytes) -> None:
        revoked = make_revocations(
            {int(e.serial, 16): at(e.revoked_s) for e in ledger.issued if e.revoked_s is not None},
            previous=max(map(x509.load_pem_x509_crl, previous), key=number_of),
            root=self.certificate,
            root_key=self._key,
            now=at(self._clock()),
        )
        self._write(ledger)
        write_private(self._folder / REVOKED, to_pem(revoked))

    def invite(
        self, name: str, role: Role, *, lifetime_s: float = INVITATION_S, uses: int | None = None
    ) -> str:
        """Return a token for one machine, or for ``uses`` workers whose names start with ``name``.

        Raises:
            PlatformError: The name, the lifetime or the limit is invalid.
        """
        if uses is not None:
            _check_shared(name, role, uses, lifetime_s)
        # a token that begins with a hyphen would be taken for an option on the command line
        secret = bytes([secrets.randbelow(248)]) + secrets.token_bytes(SECRET_BYTES - 1)
        now_s = self._clock()
        invitation = Invitation(_digest(secret), check_name(name), role, now_s + lifetime_s, uses)
        with self._changing():
            self._write(self._read().with_invitation(invitation, now_s))
        return base64.urlsafe_b64encode(secret + self.fingerprint).decode()

    def invitations(self) -> tuple[Invitation, ...]:
        """Return the tokens; expired ones are dropped when the next is created."""
        return self._read().invitations

    def revoke_invitation(self, id: str) -> Invitation:
        """Revoke a token; the machines that it has admitted stay.

        Raises:
            PeerError: There is none with this ID.
        """
        with self._changing():
            ledger = self._read()
            for invitation in ledger.invitations:
                if invitation.id == id:
                    self._write(ledger.without(invitation))
                    return invitation
        raise PeerError(f"No token has the ID {id!r}. See `vgd ca tokens`.")

    def redeem(self, secret: bytes, request: bytes, name: str = "") -> bytes:
        """Return a certificate (PEM) in exchange for a token. Each key counts as one use.

        Args:
            secret: That of the token.
            request: A certificate request, as PEM.
            name: What a worker with a shared token wants to be called; empty for a generated name.

        Raises:
            PeerError: The token is unknown, used or too old, the name is taken, or the request is
                damaged.
        """
        digest = _digest(secret)
        try:
            key = key_digest(x509.load_pem_x509_csr(request))
        except ValueError as error:
            raise PeerError(f"cannot issue a certificate: {error}") from None
        with self._changing():
            ledger = self._read()
            matches = (e for e in ledger.invitations if hmac.compare_digest(e.digest, digest))
            token = next(matches, None)
            if token is None or token.expires_s <= self._clock():
                raise PeerError(_INVALID_TOKEN)
            name = self._name_for(ledger, token, key, name)
            ledger, certificate = self._sign(ledger, request, name, token.role)
            self._write(ledger.with_admitted(token, key))
        return certificate

    def _name_for(self, ledger: Ledger, token: Invitation, key: str, requested: str) -> str:
        if key in token.keys:  # a retry, which must not undo a revocation or a replacement
            for entry in {e.name: e for e in ledger.issued if e.role == token.role}.values():
                if entry.key == key and entry.revoked_s is None:
                    return entry.name
            raise PeerError(_INVALID_TOKEN)
        if token.uses is None:
            if token.keys:
                raise PeerError(_INVALID_TOKEN)
            return token.name
        if len(token.keys) >= token.uses:
            raise PeerError(f"the token has reached its limit of {token.uses} uses. {_NEW_TOKEN}")
        name = requested or f"{token.name}-{key[:8]}"
        if not name.startswith(f"{token.name}-"):
            raise PeerError(
                f"this token admits only names that start with {token.name}-. Change --name, or "
                "omit it to get a unique name."
            )
        taken = [entry.name for entry in ledger.issued] + [e.name for e in ledger.invitations]
        if name.lower() in map(str.lower, (*taken, *self.known_names())):
            raise PeerError(
                f"the name {name} belongs to another machine. Omit --name to get a unique name, "
                f"or replace that machine with a token from `vgd ca token {name}`."
            )
        return name

    def _changing(self) -> AbstractContextManager[None]:
        return locked(self._folder / "lock")

    def _read(self) -> Ledger:
        return Ledger.from_text((self._folder / _LEDGER).read_text("utf-8"))

    def _write(self, ledger: Ledger) -> None:
        write_private(self._folder / _LEDGER, ledger.to_text().encode())


def _check_shared(prefix: str, role: Role, uses: int, lifetime_s: float) -> None:
    if role != "worker":
        raise PlatformError(f"Only workers can share a token. Create one for each {role}.")
    if uses < 1:
        raise PlatformError(f"A token needs at least 1 use, but got {uses}.")
    if not 0 < lifetime_s <= MAX_INVITATION_S:
        raise PlatformError("A shared token must expire in the future, and within ten years.")
    if len(prefix) > MAX_PREFIX:
        raise PlatformError(f"The name of a shared token has at most {MAX_PREFIX} characters.")


def _digest(secret: bytes) -> str:
    return hashlib.sha256(secret).hexdigest()
