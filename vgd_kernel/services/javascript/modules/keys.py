"""Keys (PEM, JWK), signatures and RSA encryption for the JavaScript ``crypto`` module."""

import base64
from collections.abc import Mapping
from typing import Any

from vgd_kernel.services.javascript.modules.ciphers import CURVES, UNSUPPORTED, CipherError, Reply
from vgd_kernel.toolkit.js.kinds import BigInt

_CURVE_CLASSES = CURVES | {f"P-{bits}": f"SECP{bits}R1" for bits in (256, 384, 521)}
_NO_KEY = CipherError("ERR_OSSL_UNSUPPORTED", "error:1E08010C:DECODER routines::unsupported")
_PSS = 6
"""``RSA_PKCS1_PSS_PADDING``."""


def loaded(text: str, passphrase: str | None = None) -> Any:
    """Load a key from PEM.

    Raises:
        CipherError: The string contains no valid key.
    """
    from cryptography import x509
    from cryptography.hazmat.primitives import serialization

    data, secret = (
        text.encode(),
        passphrase.encode() if passphrase and "ENCRYPTED" in text else None,
    )
    try:
        if "CERTIFICATE" in text:
            return x509.load_pem_x509_certificate(data).public_key()
        if "PRIVATE" in text:
            return serialization.load_pem_private_key(data, secret)
        return serialization.load_pem_public_key(data)
    except ValueError, TypeError:
        raise _NO_KEY from None


def _kind(key: Any) -> str:
    name = type(key).__name__.lower()
    kinds = ("rsa", "dsa", "ed25519", "ed448", "x25519", "x448")
    return next((kind for kind in kinds if kind in name), "ec")


def written(key: Any, type: str, format: str = "pem") -> Any:
    """Return a key as text or, in the format ``der``, bytes."""
    from cryptography.hazmat.primitives.serialization import (
        Encoding,
        NoEncryption,
        PrivateFormat,
        PublicFormat,
    )

    encoding = Encoding.DER if format == "der" else Encoding.PEM
    if hasattr(key, "private_bytes"):
        shape = PrivateFormat.PKCS8 if type == "pkcs8" else PrivateFormat.TraditionalOpenSSL
        encoded = key.private_bytes(encoding, shape, NoEncryption())
    else:
        public = PublicFormat.PKCS1 if type == "pkcs1" else PublicFormat.SubjectPublicKeyInfo
        encoded = key.public_bytes(encoding, public)
    return encoded if format == "der" else encoded.decode()


def _facts(key: Any) -> Reply:
    """Return the type and details that a ``KeyObject`` reports."""
    public = key.public_key() if hasattr(key, "public_key") else key
    kind = _kind(key)
    details: Reply = {}
    if kind == "ec":
        name = {"secp192r1": "prime192v1", "secp256r1": "prime256v1"}
        details = {"namedCurve": name.get(public.curve.name, public.curve.name)}
    elif kind == "rsa":
        exponent = BigInt(public.public_numbers().e)
        details = {"modulusLength": public.key_size, "publicExponent": exponent}
    return {"kind": kind, "details": details}


def converted(text: str, type: str, format: str, passphrase: str | None = None) -> Reply:
    """Convert a key to another format; the type ``public`` derives the public key."""
    key = loaded(text, passphrase)
    if type == "public":
        key, type = (key.public_key() if hasattr(key, "public_key") else key), "spki"
    return {"key": written(key, type, format), **_facts(key)}


def curve_of(name: str) -> Any:
    """Return a curve by its name.

    Raises:
        CipherError: There is none.
    """
    from cryptography.hazmat.primitives.asymmetric import ec

    if name not in _CURVE_CLASSES:
        raise CipherError("ERR_CRYPTO_INVALID_CURVE", "Invalid EC curve name")
    return getattr(ec, _CURVE_CLASSES[name])()


def generate_keys(type: str, how: Mapping[str, Any]) -> Reply:
    from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa, x25519

    key: Any
    if type == "rsa":
        key = rsa.generate_private_key(how["exponent"], how["bits"])
    elif type == "ec":
        key = ec.generate_private_key(curve_of(how["curve"]))
    elif type in ("ed25519", "x25519"):
        classes: Any = {"ed25519": ed25519.Ed25519PrivateKey, "x25519": x25519.X25519PrivateKey}
        key = classes[type].generate()
    elif type.startswith(("dh", "dsa", "ed448", "ml-", "rsa-pss", "slh-", "x448")):
        raise CipherError(UNSUPPORTED, f"Generating {type} keys")
    else:
        raise CipherError("ERR_INVALID_ARG_VALUE", f"The argument 'type' is invalid: {type}")
    public = written(key.public_key(), "spki")
    return {"private": written(key, "pkcs8"), "public": public, **_facts(key)}


def _hash(name: str | None) -> Any:
    from cryptography.hazmat.primitives import hashes

    spelled = (name or "sha256").upper().removeprefix("RSA-").replace("SHA-", "SHA")
    spelled = spelled.replace("-", "_")
    algorithm = getattr(hashes, spelled, None)
    if algorithm is None:
        raise CipherError("ERR_CRYPTO_INVALID_DIGEST", f"Invalid digest: {name}")
    return algorithm()


def _arguments(key: Any, name: str | None, how: Mapping[str, Any]) -> tuple[Any, ...]:
    from cryptography.hazmat.primitives.asymmetric import ec, padding

    if _kind(key) in ("ed25519", "ed448"):
        return ()
    used = _hash(name)
    if _kind(key) == "ec":
        return (ec.ECDSA(used),)
    if _kind(key) == "dsa":
        return (used,)
    if how["padding"] == _PSS:
        default = padding.PSS.MAX_LENGTH if hasattr(key, "sign") else padding.PSS.AUTO
        lengths: dict[Any, Any] = {None: default, -2: default, -1: padding.PSS.DIGEST_LENGTH}
        length = lengths.get(how["salt"], how["salt"])
        return padding.PSS(padding.MGF1(used), length), used
    return padding.PKCS1v15(), used


def _as_numbers(key: Any, signature: bytes) -> bytes:
    """Return a signature as two numbers of one length, the form IEEE P1363 of Node.js."""
    from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature

    length = (key.curve.key_size + 7) // 8
    return b"".join(part.to_bytes(length) for part in decode_dss_signature(signature))


def _from_numbers(signature: bytes) -> bytes:
    from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature

    half = len(signature) // 2
    return encode_dss_signature(int.from_bytes(signature[:half]), int.from_bytes(signature[half:]))


def signed(data: bytes, name: str | None, text: str, how: Mapping[str, Any]) -> Reply:
    key = loaded(text, how["passphrase"])
    signature = key.sign(data, *_arguments(key, name, how))
    return {"data": _as_numbers(key, signature) if how["raw"] and _kind(key) == "ec" else signature}


def verified(
    data: bytes, signature: bytes, name: str | None, text: str, how: Mapping[str, Any]
) -> Reply:
    from cryptography.exceptions import InvalidSignature

    key = loaded(text, how["passphrase"])
    key = key.public_key() if hasattr(key, "public_key") else key
    if how["raw"] and _kind(key) == "ec":
        signature = _from_numbers(signature)
    try:
        key.verify(signature, data, *_arguments(key, name, how))
    except InvalidSignature:
        return {"good": False}
    return {"good": True}


def crypted(
    kind: str,
    text: str,
    data: bytes,
    padding_number: int,
    hash_name: str,
    label: bytes | None,
    passphrase: str | None,
) -> Reply:
    """Encrypt with a public RSA key, or decrypt with a private one."""
    from cryptography.hazmat.primitives.asymmetric import padding

    if padding_number not in (1, 4):
        raise CipherError(UNSUPPORTED, f"RSA padding {padding_number}")
    used = _hash(hash_name)
    oaep = padding.OAEP(padding.MGF1(used), used, label)
    chosen = padding.PKCS1v15() if padding_number == 1 else oaep
    key = loaded(text, passphrase)
    if kind == "encrypt":
        key = key.public_key() if hasattr(key, "public_key") else key
        return {"data": key.encrypt(data, chosen)}
    try:
        return {"data": key.decrypt(data, chosen)}
    except ValueError:
        message = "error:02000079:rsa routines::oaep decoding error"
        raise CipherError("ERR_OSSL_RSA_OAEP_DECODING_ERROR", message) from None


# JSON Web Key conversion; the names follow RFC 7518, section 6, and RFC 8037, section 2.

_CURVES = {"secp256r1": "P-256", "secp384r1": "P-384", "secp521r1": "P-521"}
_RSA_PRIVATE = {"d": "d", "p": "p", "q": "q", "dp": "dmp1", "dq": "dmq1", "qi": "iqmp"}
"""JWK field names to `RSAPrivateNumbers` attributes."""


def _bytes(text: str) -> bytes:
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def _number(text: str) -> int:
    return int.from_bytes(_bytes(text))


def _text(value: int | bytes, length: int = 0) -> str:
    if isinstance(value, int):
        value = value.to_bytes(length or (value.bit_length() + 7) // 8)
    return base64.urlsafe_b64encode(value).rstrip(b"=").decode()


def key_of_jwk(jwk: Mapping[str, str]) -> Reply:
    from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa, x25519

    key: Any
    try:
        match jwk["kty"]:
            case "RSA":
                open_rsa = rsa.RSAPublicNumbers(_number(jwk["e"]), _number(jwk["n"]))
                if "d" in jwk:
                    parts = {there: _number(jwk[here]) for here, there in _RSA_PRIVATE.items()}
                    key = rsa.RSAPrivateNumbers(**parts, public_numbers=open_rsa).private_key()
                else:
                    key = open_rsa.public_key()
            case "EC":
                curve = curve_of(jwk["crv"])
                open_ec = ec.EllipticCurvePublicNumbers(_number(jwk["x"]), _number(jwk["y"]), curve)
                key = (
                    ec.EllipticCurvePrivateNumbers(_number(jwk["d"]), open_ec).private_key()
                    if "d" in jwk
                    else open_ec.public_key()
                )
            case "OKP":
                module: Any = {"Ed25519": ed25519, "X25519": x25519}[jwk["crv"]]
                kind = "Private" if "d" in jwk else "Public"
                make = getattr(
                    getattr(module, f"{jwk['crv']}{kind}Key"), f"from_{kind.lower()}_bytes"
                )
                key = make(_bytes(jwk["d" if "d" in jwk else "x"]))
            case _:
                raise KeyError(jwk["kty"])
    except KeyError, ValueError, TypeError:
        raise CipherError("ERR_CRYPTO_INVALID_JWK", f"Invalid JWK {jwk.get('kty')} key") from None
    return {"key": written(key, "pkcs8" if "d" in jwk else "spki")}


def jwk_of_key(text: str) -> Reply:
    key = loaded(text)
    private = key if hasattr(key, "private_bytes") else None
    public = key if private is None else key.public_key()
    if not hasattr(public, "public_numbers"):
        name = type(public).__name__.lstrip("_").removesuffix("PublicKey")
        fields = {"d": _text(private.private_bytes_raw())} if private else {}
        shown = _text(public.public_bytes_raw())
        return {"key": {"crv": name, **fields, "x": shown, "kty": "OKP"}}
    numbers = public.public_numbers()
    secret = private.private_numbers() if private else None
    if hasattr(numbers, "n"):
        fields = {"kty": "RSA", "n": _text(numbers.n), "e": _text(numbers.e)}
        if secret:
            fields |= {here: _text(getattr(secret, there)) for here, there in _RSA_PRIVATE.items()}
        return {"key": fields}
    length = (public.curve.key_size + 7) // 8
    name = _CURVES.get(public.curve.name, public.curve.name)
    fields = {
        "kty": "EC",
        "x": _text(numbers.x, length),
        "y": _text(numbers.y, length),
        "crv": name,
    }
    return {"key": fields | ({"d": _text(secret.private_value, length)} if secret else {})}
