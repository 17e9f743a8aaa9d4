"""Node-RED's credential encryption: AES-256-CTR, keyed by the SHA-256 of a secret.

The file holds ``{"$": IV + TEXT}``: the initialization vector as 32 hex digits, then base64. There
is no checksum, so a wrong secret shows up as invalid JSON. Source: Node-RED,
``nodes/credentials.js``.
"""

import base64
import binascii
import hashlib
import secrets
from collections.abc import Mapping
from typing import Any

from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.services.json_text import read_json, write_json

MARK = "$"
"""The one key of encrypted credentials."""

_VECTOR_BYTES = 16


def encrypt(secret: str, values: Mapping[str, Any]) -> dict[str, Any]:
    """Encrypt credentials with a new initialization vector."""
    vector = secrets.token_bytes(_VECTOR_BYTES)
    encrypted = _apply(secret, vector, write_json(values))
    return {MARK: vector.hex() + base64.b64encode(encrypted).decode()}


def decrypt(secret: str, data: Mapping[str, Any]) -> dict[str, Any] | None:
    """Decrypt credentials; None if the secret is wrong."""
    text = str(data[MARK])
    try:
        vector = bytes.fromhex(text[: 2 * _VECTOR_BYTES])
        plain = _apply(secret, vector, base64.b64decode(text[2 * _VECTOR_BYTES :]))
        values = read_json(plain, "the text")
    except ValueError, binascii.Error, FlowSyntaxError:
        return None
    return values if isinstance(values, dict) else None


def is_encrypted(data: Mapping[str, Any]) -> bool:
    return MARK in data and len(data) == 1


def _apply(secret: str, vector: bytes, data: bytes) -> bytes:
    from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

    cipher = Cipher(algorithms.AES(hashlib.sha256(secret.encode()).digest()), modes.CTR(vector))
    both = cipher.encryptor()  # the two directions of a stream cipher are the same
    return both.update(data) + both.finalize()
