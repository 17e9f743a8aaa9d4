"""Hashes, derived keys and random bytes for the module ``crypto``."""

import hashlib
import hmac
import secrets
from typing import Any

_SPELLINGS = {"blake2b512": "blake2b", "blake2s256": "blake2s", "rmd160": "ripemd160"}
_SHAKE_BYTES = {"shake_128": 16, "shake_256": 32}

MAX_RANDOM_BYTES = 2**26
"""A quarter of an isolate's heap."""


def _algorithm(name: str) -> str | None:
    """Return the name that hashlib has for one of OpenSSL; None if there is no such hash."""
    name = name.lower().removeprefix("rsa-").replace("sha-", "sha").replace("/", "-")
    name = name.replace("shake", "shake-").replace("--", "-")
    name = _SPELLINGS.get(name, name.replace("-", "_"))
    return name if name in hashlib.algorithms_available else None


def names() -> list[str]:
    """Return the available hashes, spelled as in Node.js."""
    spellings = {"blake2b": "blake2b512", "blake2s": "blake2s256"}
    return sorted(
        spellings.get(name, name.replace("shake_", "shake").replace("_", "-"))
        for name in hashlib.algorithms_available
    )


def digest(name: str, key: bytes | None, data: bytes, length: int | None = None) -> bytes | None:
    """Return a hash, or with a key an HMAC; None if there is no such algorithm."""
    if (algorithm := _algorithm(name)) is None:
        return None
    if key is not None:
        return None if algorithm in _SHAKE_BYTES else hmac.digest(key, data, algorithm)
    state: Any = hashlib.new(algorithm, data, usedforsecurity=False)
    if algorithm in _SHAKE_BYTES:
        return bytes(state.digest(_SHAKE_BYTES[algorithm] if length is None else length))
    if length not in (None, state.digest_size):
        raise ValueError(f"outputLength is not supported for {name}")
    return bytes(state.digest())


def pbkdf2(name: str, password: bytes, salt: bytes, rounds: int, length: int) -> bytes | None:
    """Derive a key (RFC 8018); None if there is no such hash."""
    if (algorithm := _algorithm(name)) is None or algorithm in _SHAKE_BYTES:
        return None
    return hashlib.pbkdf2_hmac(algorithm, password, salt, rounds, length)


def scrypt(password: bytes, salt: bytes, length: int, n: int, r: int, p: int) -> bytes:
    """Derive a key (RFC 7914)."""
    memory = 128 * n * r * 2 + 2**20
    return hashlib.scrypt(password, salt=salt, n=n, r=r, p=p, maxmem=memory, dklen=length)


def hkdf(name: str, key: bytes, salt: bytes, info: bytes, length: int) -> bytes:
    """Derive a key (RFC 5869)."""
    if (algorithm := _algorithm(name)) is None:
        raise ValueError(f"Invalid digest: {name}")
    secret = hmac.digest(salt, key, algorithm)
    if length > 255 * len(secret):
        raise ValueError("Invalid key length")
    blocks = [b""]
    while len(secret) * (len(blocks) - 1) < length:
        blocks.append(hmac.digest(secret, blocks[-1] + info + bytes([len(blocks)]), algorithm))
    return b"".join(blocks)[:length]


def random_bytes(size: float) -> bytes:
    """Return bytes from the system's secure generator."""
    if size > MAX_RANDOM_BYTES:
        raise ValueError(f"At most {MAX_RANDOM_BYTES:,} random bytes can be generated at a time.")
    return secrets.token_bytes(int(size))
