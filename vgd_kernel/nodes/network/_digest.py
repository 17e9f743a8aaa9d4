"""Builds the header for HTTP Digest authentication (RFC 7616) in the http request node."""

import hashlib
import re
import secrets

from vgd_kernel.model.errors import FlowError

_PART = re.compile(
    r"""([!#$%&'*+.^_`|~0-9a-z-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+)))?""", re.IGNORECASE
)
"""A parameter of a challenge, or the name of its scheme, which has no value."""

_ESCAPED = re.compile(r"\\(.)")
_BARE = frozenset({"qop", "nc", "algorithm", "userhash"})


# SHA-512/256 has different initial values, so it is not a truncated SHA-512 (FIPS 180-4, 5.3.6.2).
# The RFC's example in 3.9.2 wrongly used truncation: erratum 4897.
_HASHES = {
    name: own
    for name, own in (("md5", "md5"), ("sha-256", "sha256"), ("sha-512-256", "sha512_256"))
    if own in hashlib.algorithms_available
}
"""The available hash algorithms by their name in a challenge, weakest first."""


def challenges_of(header: str) -> list[dict[str, str]]:
    """Return the Digest challenges of a ``WWW-Authenticate`` header, which may hold several.

    >>> challenges_of('Basic realm="a", Digest realm="b, c", nonce=1')
    [{'realm': 'b, c', 'nonce': '1'}]
    """
    challenges: list[dict[str, str]] = []
    current: dict[str, str] = {}
    for part in _PART.finditer(header):
        name, quoted, bare = part[1].lower(), part[2], part[3]
        if quoted or bare:
            current[name] = _ESCAPED.sub(r"\1", quoted or "") or bare
        elif quoted is None:
            current = {}
            if name == "digest":
                challenges.append(current)
    return challenges


def _strongest(header: str) -> tuple[dict[str, str], str]:
    """Return the challenge with the strongest supported hash, and that hash's name."""
    order = list(_HASHES)
    offered = [
        (params, params.get("algorithm", "md5").lower().removesuffix("-sess"))
        for params in challenges_of(header)
    ]
    known = [item for item in offered if item[1] in order]
    if offered and not known:
        names = ", ".join(params["algorithm"] for params, _ in offered)
        raise FlowError(
            f"The server's digest challenge requires {names}; expected one of "
            f"{', '.join(name.upper() for name in order)}."
        )
    return max(known, key=lambda item: order.index(item[1])) if known else ({}, "")


def digest_header(
    challenge: str,
    *,
    user: str,
    password: str,
    method: str,
    path: str,
    nonce: str = "",
    body: bytes = b"",
) -> str:
    """Return the ``Authorization`` header for the strongest supported challenge.

    Args:
        challenge: The ``WWW-Authenticate`` header.
        path: The request path, with its query.
        nonce: The client nonce. It is generated if empty.
        body: The request body, which is signed for ``auth-int``.

    Raises:
        FlowError: The challenge is incomplete, or none of its hashes is supported.
    """
    params, kind = _strongest(challenge)
    for name in ("nonce", "realm"):
        if name not in params:
            raise FlowError(
                f"The server's digest challenge has no {name}. Use a different authentication type."
            )

    def digest(data: str | bytes) -> str:
        data = data.encode() if isinstance(data, str) else data
        return hashlib.new(_HASHES[kind], data).hexdigest()

    algorithm = params.get("algorithm", "")
    is_session = algorithm.lower().endswith("-sess")
    offered = [word.strip().lower() for word in params.get("qop", "").split(",")]
    quality = next((word for word in ("auth", "auth-int") if word in offered), "")
    own = nonce or secrets.token_hex(16)
    first = digest(f"{user}:{params['realm']}:{password}")
    if is_session:
        first = digest(f"{first}:{params['nonce']}:{own}")
    signed = f":{digest(body)}" if quality == "auth-int" else ""
    second = digest(f"{method}:{path}{signed}")
    middle = f"{params['nonce']}:00000001:{own}:{quality}" if quality else params["nonce"]
    is_hidden = params.get("userhash", "").lower() == "true"
    fields = {
        "username": digest(f"{user}:{params['realm']}") if is_hidden else user,
        "realm": params["realm"], "nonce": params["nonce"], "uri": path,
        "qop": quality, "response": digest(f"{first}:{middle}:{second}"),
        "nc": "00000001" if quality else "", "cnonce": own if quality or is_session else "",
        "algorithm": algorithm, "opaque": params.get("opaque", ""),
        "userhash": "true" if is_hidden else "",
    }  # fmt: skip
    return "Digest " + ", ".join(
        f"{name}={value}" if name in _BARE else f'{name}="{value}"'
        for name, value in fields.items()
        if value
    )
