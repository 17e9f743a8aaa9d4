"""Symmetric ciphers for the ``crypto`` module of JavaScript functions.

Failures are returned as ``{"code", "message"}``, worded as in Node.js 24. Each call reprocesses all
data so far, which keeps this module stateless; scripts pass little data.
"""

import re
from collections.abc import Callable, Mapping
from importlib import import_module
from importlib.util import find_spec
from typing import Any

_AES = re.compile(r"(?:id-)?aes-?(128|192|256)(?:-(cbc|ecb|ctr|gcm|ofb|cfb8?))?\Z")
_OF_OPENSSL = re.compile(r"(?:id-)?(?:aes|aria|camellia)-?(?:128|192|256)|chacha20|des-ede|sm4")
_BLOCK_BYTES = {"aes": 16, "des": 8}
_NAMES = tuple(
    f"aes-{bits}-{mode}"
    for bits in (128, 192, 256)
    for mode in ("cbc", "cfb", "cfb8", "ctr", "ecb", "gcm", "ofb")
)
CIPHERS = (*_NAMES, "chacha20-poly1305", "des-ede3-cbc", "des-ede3-ecb")
CURVES = {
    "brainpoolP256r1": "BrainpoolP256R1", "brainpoolP384r1": "BrainpoolP384R1",
    "brainpoolP512r1": "BrainpoolP512R1", "prime192v1": "SECP192R1", "prime256v1": "SECP256R1",
    "secp224r1": "SECP224R1", "secp256k1": "SECP256K1", "secp384r1": "SECP384R1",
    "secp521r1": "SECP521R1", "sect283k1": "SECT283K1", "sect571r1": "SECT571R1",
}  # fmt: skip
"""Curves by the names of OpenSSL, with their classes."""
_TAG_BYTES = 16

UNSUPPORTED = "unsupported"
"""Code of a `CipherError` whose message names a feature that only Node.js has."""

Reply = dict[str, Any]


class CipherError(Exception):
    """A Node.js-style error for an invalid key or invalid data.

    Attributes:
        code: Its code; empty where it has none.
    """

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


def _wrong_data(words: str, number: str) -> CipherError:
    code = "ERR_OSSL_" + words.upper().replace(" ", "_")
    return CipherError(code, f"error:1C8000{number}:Provider routines::{words}")


def _modes() -> dict[str, Any]:
    from cryptography.hazmat.primitives.ciphers import modes

    moved = "cryptography.hazmat.decrepit.ciphers.modes"  # only in recent versions
    old = import_module(moved) if find_spec(moved) else modes
    by_name = {"cbc": modes.CBC, "ctr": modes.CTR, "gcm": modes.GCM, "ecb": modes.ECB}
    for name in ("CFB", "CFB8", "OFB"):
        by_name[name.lower()] = getattr(old, name, None) or getattr(modes, name)
    return by_name


def _algorithm(name: str, key: bytes, iv: bytes | None) -> tuple[Any, str, int]:
    """Return the keyed algorithm, the mode and the block size in bytes.

    Raises:
        CipherError: The cipher is unknown, or the key or IV has the wrong length.
    """
    from cryptography.hazmat.decrepit.ciphers.algorithms import TripleDES
    from cryptography.hazmat.primitives.ciphers import algorithms

    aes = _AES.match(name)
    is_des = name.startswith(("des-ede3", "des3"))
    if aes is None and not is_des:
        if _OF_OPENSSL.match(name):
            raise CipherError(UNSUPPORTED, f"The cipher {name}")
        raise CipherError("ERR_CRYPTO_UNKNOWN_CIPHER", "Unknown cipher")
    if aes:
        mode = aes[2] or "cbc"
    elif name.endswith(("ecb", "ede3")):
        mode = "ecb"
    else:
        mode = "cbc"
    block = _BLOCK_BYTES["aes" if aes else "des"]
    if (mode == "gcm" and not iv) or (mode not in ("gcm", "ecb") and len(iv or b"") != block):
        raise CipherError("ERR_CRYPTO_INVALID_IV", "Invalid initialization vector")
    if len(key) != (int(aes[1]) // 8 if aes else 24):
        raise CipherError("ERR_CRYPTO_INVALID_KEYLEN", "Invalid key length")
    return (algorithms.AES(key) if aes else TripleDES(key)), mode, block


def cipher(
    encrypts: bool,
    name: str,
    key: bytes,
    iv: bytes | None,
    data: bytes,
    how: Mapping[str, Any],
) -> Reply:
    """Process all data so far and return ``data``, plus ``tag`` at the end of an encryption."""
    if name == "chacha20-poly1305":
        return _chacha(encrypts, key, iv or b"", data, how)
    algorithm, mode, block = _algorithm(name, key, iv)
    if how.get("checks"):
        return {}
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers import Cipher

    ends, tag = how["last"], how.get("tag")
    mode_class = _modes()[mode]
    is_verifying = mode == "gcm" and not encrypts and ends
    arguments: tuple[Any, ...]
    if mode == "ecb":
        arguments = ()
    elif is_verifying:
        arguments = (iv, tag, 4)  # 4: the shortest tag
    else:
        arguments = (iv,)
    worker = Cipher(algorithm, mode_class(*arguments))
    context: Any = worker.encryptor() if encrypts else worker.decryptor()
    if mode == "gcm" and how["extra"]:
        context.authenticate_additional_data(how["extra"])
    if mode not in ("cbc", "ecb"):
        output = context.update(data)
        if ends and (mode != "gcm" or encrypts or tag is not None):
            try:
                output += context.finalize()
            except InvalidTag:
                raise CipherError("", _NO_TAG) from None
        elif ends:
            raise CipherError("", _NO_TAG)
        return {"data": output, "tag": context.tag if mode == "gcm" and encrypts and ends else None}
    return {"data": _blocks(context, data, block, encrypts=encrypts, how=how)}


_NO_TAG = "Unsupported state or unable to authenticate data"


def _blocks(
    context: Any, data: bytes, block: int, *, encrypts: bool, how: Mapping[str, Any]
) -> bytes:
    """Process complete blocks, adding or removing padding at the end."""
    padded = how["padded"]
    if not how["last"]:
        held = 1 if padded and not encrypts and data else 0  # the last block may be padding
        return bytes(context.update(data[: (len(data) - held) // block * block]))
    if encrypts and padded:
        missing = block - len(data) % block
        data += bytes([missing]) * missing
    if len(data) % block or (padded and not data):
        raise _wrong_data("wrong final block length", "6B")
    output = bytes(context.update(data) + context.finalize())
    if not encrypts and padded:
        length = output[-1]
        if not 0 < length <= block or output[-length:] != bytes([length]) * length:
            raise _wrong_data("bad decrypt", "64")
        return output[:-length]
    return output


def _chacha(
    encrypts: bool,
    key: bytes,
    iv: bytes,
    data: bytes,
    how: Mapping[str, Any],
) -> Reply:
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

    if len(key) != 32:
        raise CipherError("ERR_CRYPTO_INVALID_KEYLEN", "Invalid key length")
    if len(iv) != 12:
        raise CipherError("ERR_CRYPTO_INVALID_IV", "Invalid initialization vector")
    if how.get("checks"):
        return {}
    worker, extra = ChaCha20Poly1305(key), how["extra"] or None
    if encrypts or not how["last"]:  # both ways are the same stream
        output = worker.encrypt(iv, data, extra)
        return {"data": output[:-_TAG_BYTES], "tag": output[-_TAG_BYTES:]}
    try:
        return {"data": worker.decrypt(iv, data + (how["tag"] or b""), extra)}
    except InvalidTag:
        raise CipherError("", _NO_TAG) from None


def returning_errors(work: Callable[..., Reply]) -> Callable[..., Reply]:
    """Wrap a function so that it returns its errors instead of raising them."""

    def answer(*arguments: Any) -> Reply:
        try:
            return work(*arguments)
        except CipherError as error:
            return {"code": error.code, "message": str(error)}
        except (ValueError, TypeError) as error:
            return {"code": "ERR_OSSL_EVP", "message": str(error)}

    return answer
