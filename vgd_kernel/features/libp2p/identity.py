"""Creates, loads and locks a libp2p peer's private key and WebRTC certificate."""

import base64
import datetime
import hashlib
import sqlite3
from dataclasses import dataclass, field
from pathlib import Path

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.system.sqlite import lock

_ED25519_HEAD = b"\x08\x01\x12\x40"
"""libp2p's protobuf ``PrivateKey``: type 1, then 64 bytes, the seed and the public key."""

_NAMES = ["certificate", "certificateKey", "key"]


@dataclass(frozen=True, slots=True)
class Identity:
    """The secrets of a peer.

    Attributes:
        secrets: ``key`` in base64, ``certificate`` and ``certificateKey`` as PEM.
        hold: A lock that stops other local peers from using this identity until it is closed.
    """

    secrets: dict[str, str] = field(repr=False)
    hold: sqlite3.Connection


def take_identity(folder: Path, name: str) -> Identity:
    """Lock and return a named identity from a secrets folder, creating it if needed. Blocks.

    Raises:
        FlowError: Another peer is using the identity.
        PlatformError: The secrets cannot be read or written.
    """
    store, place = SecretStore(folder, installed()), f"libp2p:{name}"
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    digest = hashlib.sha256(name.encode("utf-8", "surrogatepass")).hexdigest()[:16]
    hold = lock(folder / f"libp2p-{digest}.lock")
    if hold is None:
        raise FlowError(
            f'The identity "{name}" is already in use. Stop the other flow, or give this '
            "libp2p-peer node another identity."
        )
    try:
        entry = {"id": place, "type": "vgd:libp2p-peer", "vgd": {"secrets": _NAMES}}
        secrets = dict(store.inject([entry])[0].get("credentials") or {})
        if secrets.keys() != set(_NAMES):
            secrets = {"key": _new_key(), **secrets, **_new_certificate()}
            store.set(place, secrets)
    except BaseException:
        hold.close()
        raise
    return Identity(secrets, hold)


def _new_key() -> str:
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    key = Ed25519PrivateKey.generate()
    data = _ED25519_HEAD + key.private_bytes_raw() + key.public_key().public_bytes_raw()
    return base64.b64encode(data).decode()


def _new_certificate() -> dict[str, str]:
    """Return a certificate that never expires, since its digest is in the peer's address."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "libp2p")])
    certificate = (
        x509.CertificateBuilder(subject, subject, key.public_key(), x509.random_serial_number())
        .not_valid_before(datetime.datetime(2000, 1, 1, tzinfo=datetime.UTC))
        .not_valid_after(datetime.datetime(9999, 12, 31, tzinfo=datetime.UTC))
        .sign(key, hashes.SHA256())
    )
    pem, plain = serialization.Encoding.PEM, serialization.NoEncryption()
    return {
        "certificate": certificate.public_bytes(pem).decode(),
        "certificateKey": key.private_bytes(pem, serialization.PrivateFormat.PKCS8, plain).decode(),
    }
