"""Derives pyzmq's CURVE keys from an identity's private key.

The CURVE key is derived with HKDF (RFC 5869), so it need not be stored. Its public half is included
in the certificate.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey

PURPOSE = b"visualgriddev curve key 1"
"""HKDF's ``info``: another purpose would get another key out of the same secret."""


@dataclass(frozen=True, slots=True)
class CurveKeys:
    """A pair of CURVE keys as ``zmq.curve_keypair`` makes them.

    Attributes:
        public: 40 bytes of Z85 text.
        secret: 40 bytes of Z85 text.
    """

    public: bytes
    secret: bytes = field(repr=False)


def derive_curve_keys(key: EllipticCurvePrivateKey) -> CurveKeys:
    """Return the CURVE keys that belong to a private key: always the same ones."""
    # a worker without an identity needs none of it
    from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
    from cryptography.hazmat.primitives.hashes import SHA256
    from cryptography.hazmat.primitives.kdf.hkdf import HKDF

    size = (key.key_size + 7) // 8
    seed = key.private_numbers().private_value.to_bytes(size)
    secret = HKDF(algorithm=SHA256(), length=32, salt=None, info=PURPOSE).derive(seed)
    public = X25519PrivateKey.from_private_bytes(secret).public_key().public_bytes_raw()
    return CurveKeys(to_z85(public), to_z85(secret))


def to_z85(data: bytes) -> bytes:
    """Return 32 bytes of a key as the text that pyzmq takes."""
    from zmq.utils import z85

    return bytes(z85.encode(data))


def from_z85(text: bytes) -> bytes:
    from zmq.utils import z85

    return bytes(z85.decode(text))
