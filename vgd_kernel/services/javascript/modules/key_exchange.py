"""Diffie-Hellman and ECDH key exchange for the ``crypto`` module of JavaScript functions."""

import secrets
from typing import Any

from vgd_kernel.services.javascript.modules.ciphers import CipherError, Reply
from vgd_kernel.services.javascript.modules.keys import curve_of, loaded


def point(curve: str, private: bytes | None) -> Reply:
    """Return an EC private key and its public point, generating the key if none is given."""
    from cryptography.hazmat.primitives.asymmetric import ec

    used = curve_of(curve)
    if private is None:
        key = ec.generate_private_key(used)
    else:
        key = ec.derive_private_key(int.from_bytes(private), used)
    number = key.private_numbers().private_value
    return {
        "private": number.to_bytes((used.key_size + 7) // 8),
        "public": _written(key.public_key(), compressed=False),
    }


def _written(key: Any, *, compressed: bool) -> bytes:
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

    form = PublicFormat.CompressedPoint if compressed else PublicFormat.UncompressedPoint
    return bytes(key.public_bytes(Encoding.X962, form))


def _read(curve: str, data: bytes) -> Any:
    from cryptography.hazmat.primitives.asymmetric import ec

    try:
        return ec.EllipticCurvePublicKey.from_encoded_point(curve_of(curve), data)
    except ValueError:
        message = "Failed to compute ECDH key"
        raise CipherError("ERR_CRYPTO_OPERATION_FAILED", message) from None


def converted_point(curve: str, data: bytes, compressed: bool) -> Reply:
    """Return a public point in its other form."""
    return {"data": _written(_read(curve, data), compressed=compressed)}


def agreed_point(curve: str, private: bytes, other: bytes) -> Reply:
    """Return the ECDH shared secret of a private key and a peer's public point."""
    from cryptography.hazmat.primitives.asymmetric import ec

    own = ec.derive_private_key(int.from_bytes(private), curve_of(curve))
    return {"data": own.exchange(ec.ECDH(), _read(curve, other))}


def agreed_keys(private: str, public: str) -> Reply:
    """Return the shared secret of two PEM keys."""
    from cryptography.hazmat.primitives.asymmetric import ec

    own, other = loaded(private), loaded(public)
    arguments = (ec.ECDH(), other) if isinstance(own, ec.EllipticCurvePrivateKey) else (other,)
    return {"data": own.exchange(*arguments)}


def prime(bits: int) -> Reply:
    """Return a prime for Diffie-Hellman with the generator 2.

    Raises:
        CipherError: It is too short for OpenSSL.
    """
    from cryptography.hazmat.primitives.asymmetric import dh

    if bits < 512:
        raise CipherError("ERR_INVALID_ARG_VALUE", "Invalid DH parameters")
    number = dh.generate_parameters(2, bits).parameter_numbers().p
    return {"data": number.to_bytes((bits + 7) // 8)}


def power(base: bytes, exponent: bytes | None, modulus: bytes) -> Reply:
    """Return a modular power and its exponent, which is random if none is given."""
    used = exponent or secrets.token_bytes(len(modulus))
    divisor = int.from_bytes(modulus)
    number = pow(int.from_bytes(base), int.from_bytes(used), divisor)
    return {"data": number.to_bytes(len(modulus)), "exponent": used}
