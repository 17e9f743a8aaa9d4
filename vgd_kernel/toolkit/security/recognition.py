"""Recognizes secrets by their names and by their values.

A secret's name or a known token format is enough to move a value to the secret store. A string
that only looks random is reported, because it may be the ID of a document. Hexadecimal strings and
UUIDs are IDs or hashes, unless their name says otherwise.
"""

import re
from collections.abc import Iterator
from functools import lru_cache

_NAME = re.compile(
    r"(?:passw(?:or)?d\d?|(?:^|[_\-.\s\[\"'])(?:passphrase|pwd|secret|token|authorization|"
    r"(?:access|auth|bearer|refresh|api|bot)token|clientsecret|credentials|"
    r"(?:api|app|private|secret|access|account|subscription|license)[_-]?key)|"
    r"(?:db|sql|ftp|smtp|mail|mqtt|user|admin)_?(?:pass|pw)|-(?:key|auth))[\]\"']*$",
    re.IGNORECASE,
)
_CAMEL = re.compile(r"(?<=[a-z0-9])(?=[A-Z])")
_IDENTIFIER = re.compile(
    r"(?:(?:idempotency|partition|row|record|sort|primary|foreign|cache|public|routing|object|s3|"
    r"join|group)[_-]?key|(?<![a-z])(?:ids?|hash|sha\d*|digest|checksum|etag))\W*$",
    re.IGNORECASE,
)
_KEY_NAME = re.compile(r".+(?:key|auth)|auth|(?P<ambiguous>key|code|app_?id)", re.IGNORECASE)
_KEY = re.compile(r"(?=.*\d)(?=.*[A-Za-z])[\w+/=%~:-]{8,}")
_SHORTEST_AMBIGUOUS = 16
"""A shorter ``key`` or ``code`` is more likely that of a record."""

_FORMATS = {
    "a private key": r"-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----(?s:.*?)(?:-----END[^-]*-----|\Z)",
    "an AWS access key": r"\b(?:AKIA|ASIA)[0-9A-Z]{16}\b",
    "a GitHub token": r"\b(?:gh[pousr]_[A-Za-z0-9]{30,}|github_pat_\w{40,})",
    "a GitLab token": r"\bgl(?:pat|ptt|dt|rt)-[\w.-]{20,}",
    "a Slack token": r"\b(?:xox[abeprs]|xapp)-[A-Za-z0-9-]{10,}",
    "a Google API key": r"\b(?:AIza[\w-]{35}|GOCSPX-[\w-]{28}|ya29\.[\w.-]{30,})",
    "a Stripe key": r"\b(?:[sr]k_(?:live|test)|whsec)_[0-9A-Za-z]{16,}",
    "an AI provider's API key": r"\b(?:sk-[\w-]{32,}|(?:hf_|gsk_|xai-|pplx-)[A-Za-z0-9]{30,})",
    "a package registry's token": r"\b(?:npm_[A-Za-z0-9]{36}|(?:pypi-AgE|dckr_pat_)[\w-]{20,})",
    "a SendGrid key": r"\bSG\.[\w-]{22}\.[\w-]{43}",
    "a Vault or Grafana token": r"\b(?:hv[sb]\.|glsa_|glc_)[\w+/=-]{24,}",
    "a cloud service's token": r"\b(?:dapi|do[opr]_v1_|shp(?:at|ss)_)[0-9a-f]{32,}",
    "a Telegram bot token": r"(?:\b|(?<=/bot))[0-9]{8,10}:[\w-]{35}(?![\w-])",
    "a JSON Web Token": r"\beyJ[\w-]{10,}\.eyJ[\w-]{10,}\.[\w-]{10,}",
    "a webhook's secret path": (
        r"(?:(?<=hooks\.slack\.com/)|(?<=discord\.com/api/webhooks/)|(?<=hooks\.zapier\.com/)|"
        r"(?<=webhook\.office\.com/))(?=[\w/@-]*\d)[\w/@-]{20,}"
    ),
}
TOKEN = re.compile("|".join(f"({pattern})" for pattern in _FORMATS.values()), re.ASCII)
"""Matches the tokens of well-known services."""

_ENCODED = re.compile(
    r"-----BEGIN .*?(?:-----END|\Z)|(?:;base64,|\$2[aby]\$)\S+|[\w+/=-]{200,}|\$\{[^}]*", re.DOTALL
)
"""Certificates, images, password hashes and references."""
_CANDIDATE = re.compile(r"[\w+-]{20,}", re.ASCII)
_UNBROKEN = re.compile(r"(?<![^\W_])(?![A-Za-z]{0,4}[\da-fA-FT]+(?![^\W_]))[^\W_]{16,}")
_WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+|\d+")
_SHORTEST_MEAN_WORD = 3.5
"""The words of a name are longer on average; those of random letters and digits have about 2.2."""


@lru_cache(maxsize=4096)
def is_secret_name(name: str) -> bool:
    """Return whether a name suggests a secret: ``apiKey``, ``db_password``, ``X-Auth``."""
    words = _CAMEL.sub("_", name)
    return bool(_NAME.search(words)) and not _IDENTIFIER.search(words)


def is_named_secret(name: str, value: str) -> bool:
    """Return whether a header, parameter or variable has a secret's name, or is a key.

    >>> is_named_secret("weather_key", "4f9a1c77d2"), is_named_secret("color_key", "region")
    (True, False)
    """
    if is_secret_name(name):
        return True
    match = _KEY_NAME.fullmatch(name)
    if match is None or _IDENTIFIER.search(name.replace("app_id", "")) or not _KEY.fullmatch(value):
        return False
    return not match["ambiguous"] or len(value) >= _SHORTEST_AMBIGUOUS


def secrets_by_value(text: str, name: str = "") -> Iterator[tuple[str, str]]:
    """Yield a description and the text of each token and random string in a named value."""
    for match in TOKEN.finditer(text):
        yield list(_FORMATS)[(match.lastindex or 1) - 1], match[0]
    rest = _ENCODED.sub(" ", TOKEN.sub(" ", text))
    for match in _CANDIDATE.finditer(rest):
        label = rest[max(0, match.start() - 40) : match.start()] or name
        is_random = len(match[0]) < _SHORTEST_MEAN_WORD * len(_WORD.findall(match[0]))
        is_id = _IDENTIFIER.search(_CAMEL.sub("_", label)) or re.match(r"sha\d+-", match[0])
        if is_random and not is_id and _UNBROKEN.search(match[0]):
            yield "a random string that may be a secret", match[0]


def secret_values(text: str) -> list[str]:
    """Return the tokens and random strings in any text."""
    return [secret for _, secret in secrets_by_value(text)]


def is_secret(name: str, value: object = "") -> bool:
    return is_named_secret(name, str(value)) or any(secrets_by_value(str(value), name))
