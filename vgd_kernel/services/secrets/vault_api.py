"""Reads the key-value engines of HashiCorp Vault, versions 1 and 2, by its HTTP API.

A path is the one of the API and of policies, after ``/v1/``: version 2 has ``data/`` behind the
name of the engine. Leases are not renewed, so engines that make short-lived secrets do not fit.

While Vault is sealed or out of reach, the answer that this process had last stands in: a copy that
moves to another worker should not depend on it. A refusal ends that.
"""

from __future__ import annotations

import json
import logging
import re
import ssl
from collections.abc import Mapping
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any
from urllib.parse import quote

import httpx

from vgd_kernel.model.confinement import listed
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.secrets.config import SecretSettings
from vgd_kernel.services.secrets.files import MOST_BYTES, read_secret
from vgd_kernel.system.http import is_loopback, limited

_OF_VAULT_ITSELF = frozenset({"auth", "sys", "identity", "cubbyhole"})
"""``auth/token/lookup-self`` would hand out our own token."""

_HEADER_VALUE = re.compile(r"[\x21-\x7e]+")

logger = logging.getLogger(__name__)


class _AwayError(PlatformError):
    """Vault cannot answer now."""


class _RefusedError(PlatformError):
    """Vault does not take the token for this."""


class VaultApi:
    """One Vault; every method raises a `PlatformError` that holds no secret."""

    def __init__(self, settings: SecretSettings) -> None:
        """Check the address; nothing is asked yet."""
        try:
            url = httpx.URL(settings.vault_address)
        except httpx.InvalidURL:
            url = httpx.URL()
        if not url.host or not (
            url.scheme == "https" or (url.scheme == "http" and is_loopback(url.host))
        ):
            raise PlatformError(
                f"VGD_VAULT_ADDRESS is {settings.vault_address!r}; expected https://HOST:PORT of a "
                "Vault, or http for one on this machine. Who runs the server can set it."
            )
        self._settings = settings
        self._token_of_role = ""
        self._last: dict[str, Mapping[str, Any]] = {}

    def read(self, path: str) -> Mapping[str, Any]:
        """Return the keys and values of a secret, in its newest version."""
        steps = path.split("/")
        is_plain = not {"", ".", ".."} & set(steps) and not _OF_VAULT_ITSELF & set(steps[:1])
        if not is_plain or not any(
            fnmatchcase(path, p) for p in listed(self._settings.vault_paths)
        ):
            raise PlatformError(
                "this path is not allowed; expected one of a key-value engine, such as "
                f"secret/data/plant/db, that fits VGD_VAULT_PATHS ({self._settings.vault_paths})."
            )
        last = self._last.pop(path, None)
        try:
            data = self._get(quote(path)).get("data")
        except _AwayError as error:
            if last is None:
                raise
            logger.warning("%s is taken as it was read last: %s", path, error)
            self._last[path] = last
            return last
        if isinstance(data, dict) and data.keys() == {"data", "metadata"}:
            data = data["data"]
        if not isinstance(data, dict) or "accessor" in data:  # a token, seen through a namespace
            raise PlatformError("Vault has no keys there; expected a secret. Correct the path.")
        self._last[path] = data
        return data

    def _get(self, path: str) -> dict[str, Any]:
        settings = self._settings
        if not settings.vault_role_id:  # without a file, an agent adds its own token
            file = settings.vault_token_file
            return self._ask("GET", path, _token_in(file) if file else "")
        if self._token_of_role:
            try:
                return self._ask("GET", path, self._token_of_role)
            except _RefusedError:
                self._token_of_role = ""  # it has expired
        login = {"role_id": settings.vault_role_id}
        if settings.vault_secret_id_file:
            login["secret_id"] = _token_in(settings.vault_secret_id_file)
        answer = self._ask("POST", "auth/approle/login", "", json=login)
        self._token_of_role = str((answer.get("auth") or {}).get("client_token", ""))
        return self._ask("GET", path, self._token_of_role)

    def _ask(self, method: str, path: str, token: str, **request: Any) -> dict[str, Any]:
        settings = self._settings
        headers = {
            "X-Vault-Request": "true",  # an agent may demand it
            "X-Vault-Token": token,
            "X-Vault-Namespace": settings.vault_namespace,
        }
        try:
            trust = ssl.create_default_context(cafile=settings.vault_ca_file)
        except OSError as error:
            raise PlatformError(
                f"{settings.vault_ca_file} cannot be used: {error}; expected certificates in PEM. "
                "Correct VGD_VAULT_CA_FILE."
            ) from None
        too_large = PlatformError("Vault's answer has more than 1 MiB; expected less.")
        try:
            with httpx.stream(
                method, f"{settings.vault_address.rstrip('/')}/v1/{path}", verify=trust,
                headers={name.encode(): value.encode() for name, value in headers.items() if value},
                timeout=settings.vault_timeout_s, trust_env=False, **request,
            ) as answer:  # fmt: skip
                body = b"".join(limited(answer.iter_bytes(), MOST_BYTES, too_large))
        except httpx.HTTPError as error:
            raise _AwayError(
                f"Vault does not answer at {settings.vault_address}: {error or 'no reason'}; "
                "expected it to. See to it, or correct VGD_VAULT_ADDRESS and VGD_VAULT_CA_FILE."
            ) from None
        return _content(answer.status_code, body)


def key_of(secret: Mapping[str, Any], key: str) -> str:
    """Return one value of a secret as text; the key may be left out of a secret that has one."""
    if not key and len(secret) == 1:
        (key,) = secret
    if secret.get(key) in (None, ""):
        raise PlatformError(
            f"it has no value for the key {key!r}; expected one of {', '.join(sorted(secret))} "
            "behind a #. Correct the reference."
        )
    value = secret[key]
    return value if isinstance(value, str) else json.dumps(value)


def _token_in(file: Path) -> str:
    token = read_secret(file).strip()
    if not _HEADER_VALUE.fullmatch(token):
        raise PlatformError(f"{file} has several words; expected a token and nothing else.")
    return token


def _content(status: int, body: bytes) -> dict[str, Any]:
    """Return the JSON of an answer, or raise what its status means."""
    try:
        content = json.loads(body)
    except (ValueError, RecursionError):
        content = None
    if status == httpx.codes.OK and isinstance(content, dict):
        return content
    errors = content.get("errors") if isinstance(content, dict) else None
    reasons = " ".join(" ".join(map(str, errors)).split())[:200] if isinstance(errors, list) else ""
    seen = f"Vault answers {status} {reasons}".strip()
    if status == httpx.codes.NOT_FOUND:
        raise PlatformError(
            f"{seen}; expected a secret there that is not deleted. With version 2 of the engine "
            "the path has data/ behind the engine's name: secret/data/plant/db"
        )
    if status in (httpx.codes.BAD_REQUEST, httpx.codes.FORBIDDEN):
        raise _RefusedError(
            f"{seen}; expected a valid log-in whose policy may read the path. Look at "
            "VGD_VAULT_TOKEN_FILE or VGD_VAULT_ROLE_ID, and at the policy."
        )
    if status == httpx.codes.TOO_MANY_REQUESTS or httpx.codes.is_server_error(status):
        raise _AwayError(f"{seen}; expected it to be unsealed and well. See to it.")
    raise PlatformError(  # a redirection is not followed: it would get the token
        f"{seen}; expected a secret as JSON. VGD_VAULT_ADDRESS must name the active Vault."
    )


__all__ = ("VaultApi", "key_of")
