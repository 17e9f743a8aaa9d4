"""The certificate authority and keys of a server group, separate from the workers'.

etcd gives every certificate of this authority full access, so only servers get one. Every server
has the authority's key, because any of them may have to admit a new server.
"""

import hashlib
import secrets
import ssl
import time
from datetime import timedelta
from pathlib import Path
from typing import Self

from cryptography import x509
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from vgd_kernel.services.security import certificates
from vgd_kernel.services.security.names import Peer
from vgd_kernel.system.files import write_private

BACKDATED = timedelta(days=2)
"""Lets a server with a wrong clock connect, so that the problem can be reported."""

_NONCE_BYTES = 12


class Keys:
    """The paths of one server's key files.

    Attributes:
        certificate: This server's certificate, for etcd and the gate, as server and client.
    """

    def __init__(self, folder: Path) -> None:
        self.authority = folder / "authority.pem"
        self.authority_key = folder / "authority-key.pem"
        self.certificate = folder / "certificate.pem"
        self.key = folder / "key.pem"

    @classmethod
    def create(
        cls, folder: Path, name: str, host: str, authority: tuple[bytes, bytes] | None = None
    ) -> Self:
        """Write the key files for a server with the IP address ``host``.

        ``authority`` is a certificate and key as PEM; None creates a new authority.
        """
        begin = certificates.at(time.time()) - BACKDATED
        if authority is None:
            root_key = certificates.new_key()
            root = certificates.make_root(root_key, "servers", begin)
        else:
            loaded = load_pem_private_key(authority[1], None)
            assert isinstance(loaded, EllipticCurvePrivateKey)
            root, root_key = x509.load_pem_x509_certificate(authority[0]), loaded
        key = certificates.new_key()
        certificate = certificates.make_certificate(
            certificates.make_request(key),
            Peer("servers", "server", name, x509.random_serial_number()),
            (host,),
            root=root,
            root_key=root_key,
            now=begin,
            lifetime=certificates.AUTHORITY_LIFETIME,
        )
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        keys = cls(folder)
        write_private(keys.authority, certificates.to_pem(root))
        write_private(keys.authority_key, certificates.key_to_pem(root_key))
        write_private(keys.certificate, certificates.to_pem(certificate))
        write_private(keys.key, certificates.key_to_pem(key))
        return keys

    @property
    def fingerprint(self) -> bytes:
        """SHA-256 of the authority's certificate; a token carries it."""
        return x509.load_pem_x509_certificate(self.authority.read_bytes()).fingerprint(SHA256())

    def context(self, *, listens: bool) -> ssl.SSLContext:
        """Return a TLS context for the gate. Clients without a certificate may only join."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if listens else ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_OPTIONAL if listens else ssl.CERT_REQUIRED
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        context.load_verify_locations(self.authority)
        context.load_cert_chain(self.certificate, self.key)
        return context

    def seal(self, data: bytes) -> bytes:
        """Encrypt data for the servers, so that a copy of etcd's folder does not show it."""
        nonce = secrets.token_bytes(_NONCE_BYTES)
        return nonce + self._cipher().encrypt(nonce, data, None)

    def unseal(self, data: bytes) -> bytes:
        """Decrypt what `seal` returned; ValueError when it is something else."""
        try:
            return self._cipher().decrypt(data[:_NONCE_BYTES], data[_NONCE_BYTES:], None)
        except InvalidTag:
            raise ValueError("it was not encrypted by these servers") from None

    def _cipher(self) -> AESGCM:
        return AESGCM(hashlib.sha256(b"sealed\0" + self.authority_key.read_bytes()).digest())
