"""JSON Web Key conversion; the names follow RFC 7518, section 6, and RFC 8037, section 2."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from typing import Any

from vgd_kernel.services.javascript.modules.ciphers import CipherError, Reply
from vgd_kernel.services.javascript.modules.keys import curve_of, loaded, written

_CURVES = {"secp256r1": "P-256", "secp384r1": "P-384", "secp521r1": "P-521"}
_RSA_PRIVATE = {"d": "d", "p": "p", "q": "q", "dp": "dmp1", "dq": "dmq1", "qi": "iqmp"}
"""What `RSAPrivateNumbers` calls them."""


def _bytes(text: str) -> bytes:
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def _number(text: str) -> int:
    return int.from_bytes(_bytes(text))


def _text(value: int | bytes, length: int = 0) -> str:
    if isinstance(value, int):
        value = value.to_bytes(length or (value.bit_length() + 7) // 8)
    return base64.urlsafe_b64encode(value).rstrip(b"=").decode()


def key_of_jwk(jwk: Mapping[str, str]) -> Reply:
    """Convert a JWK to PEM."""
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
    except (KeyError, ValueError, TypeError):
        raise CipherError("ERR_CRYPTO_INVALID_JWK", f"Invalid JWK {jwk.get('kty')} key") from None
    return {"key": written(key, "pkcs8" if "d" in jwk else "spki")}


def jwk_of_key(text: str) -> Reply:
    """Convert a PEM key to a JWK."""
    key = loaded(text)
    private = key if hasattr(key, "private_bytes") else None
    public = key if private is None else key.public_key()
    if not hasattr(public, "public_numbers"):
        name = type(public).__name__.lstrip("_").removesuffix("PublicKey")
        found = {"d": _text(private.private_bytes_raw())} if private else {}
        shown = _text(public.public_bytes_raw())
        return {"key": {"crv": name, **found, "x": shown, "kty": "OKP"}}
    numbers = public.public_numbers()
    secret = private.private_numbers() if private else None
    if hasattr(numbers, "n"):
        found = {"kty": "RSA", "n": _text(numbers.n), "e": _text(numbers.e)}
        if secret:
            found |= {here: _text(getattr(secret, there)) for here, there in _RSA_PRIVATE.items()}
        return {"key": found}
    length = (public.curve.key_size + 7) // 8
    name = _CURVES.get(public.curve.name, public.curve.name)
    found = {"kty": "EC", "x": _text(numbers.x, length), "y": _text(numbers.y, length), "crv": name}
    return {"key": found | ({"d": _text(secret.private_value, length)} if secret else {})}
