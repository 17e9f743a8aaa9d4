"""Reads HashiCorp Vault's key-value engines, versions 1 and 2, through its HTTP API.

Paths are as in the API and in policies, after ``/v1/``; version 2 has ``data/`` after the mount
path. Leases are not renewed, so engines with short-lived secrets are not supported.

A standby that cannot forward a request redirects it to the active node. Like Vault's own client
(``api/client.go``), this follows one redirect, and none from HTTPS to HTTP.

While Vault is sealed or unreachable, the last response is used, so that a replica can still move to
another worker. A rejection clears that cached value.
"""

import json
import logging
import re
import ssl
from collections.abc import Mapping
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote

import httpx

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.secrets.config import SecretSettings
from vgd_kernel.services.secrets.files import MAX_BYTES, read_secret
from vgd_kernel.system.http import limited
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.net.tls import relax_x509_checks
from vgd_kernel.toolkit.security.confinement import listed

_OF_VAULT_ITSELF = frozenset({"auth", "sys", "identity", "cubbyhole"})
"""``auth/token/lookup-self`` would hand out our own token."""

SERVICE_ACCOUNT_FILE = Path("/var/run/secrets/kubernetes.io/serviceaccount/token")

_REDIRECTS = frozenset({301, 302, 307})

_HEADER_VALUE = re.compile(r"[\x21-\x7e]+")

logger = logging.getLogger(__name__)


class _UnavailableError(PlatformError):
    """Vault is temporarily unavailable."""


class _StatusError(PlatformError):
    """Vault has answered with an error, which ``status`` has without the advice."""

    def __init__(self, status: str, advice: str) -> None:
        super().__init__(f"{status}. {advice}")
        self.status = status


class _RefusedError(_StatusError):
    """Vault rejected the token for this request."""


class VaultApi:
    """A Vault client. Methods raise a `PlatformError` that contains no secret."""

    def __init__(self, settings: SecretSettings) -> None:
        """Validate the settings without contacting Vault."""
        if not _is_private(_parse(settings.vault_address)):
            raise PlatformError(
                f"Invalid VGD_VAULT_ADDRESS {settings.vault_address!r}. Ask the server's "
                "administrator to set it to https://HOST:PORT, or to http for a Vault on this "
                "machine."
            )
        _check_login(settings)
        self._settings = settings
        self._token_of_role = ""
        self._last: dict[str, Mapping[str, Any]] = {}

    def read(self, path: str) -> Mapping[str, Any]:
        """Return the keys and values of a secret, in its newest version."""
        is_plain = _is_plain(path) and path.partition("/")[0] not in _OF_VAULT_ITSELF
        if not is_plain or not any(
            fnmatchcase(path, p) for p in listed(self._settings.vault_paths)
        ):
            raise PlatformError(
                "this path is not allowed. Use a key-value engine path, such as "
                "secret/data/plant/db, that matches VGD_VAULT_PATHS "
                f"({self._settings.vault_paths})."
            )
        last = self._last.pop(path, None)
        try:
            data = self._get(quote(path)).get("data")
        except _UnavailableError as error:
            if last is None:
                raise
            logger.warning("Using the cached value of %s: %s", path, error)
            self._last[path] = last
            return last
        if isinstance(data, dict) and data.keys() == {"data", "metadata"}:
            data = data["data"]
        if not isinstance(data, dict) or "accessor" in data:  # a token, seen through a namespace
            raise PlatformError("Vault has no keys at this path. Correct the path.")
        self._last[path] = data
        return data

    def _get(self, path: str) -> dict[str, Any]:
        settings = self._settings
        if not (settings.vault_role_id or settings.vault_kubernetes_role):
            file = settings.vault_token_file  # without one, an agent adds its own token
            return self._ask("GET", path, _token_in(file) if file else "")
        if self._token_of_role:
            try:
                return self._ask("GET", path, self._token_of_role)
            except _RefusedError:
                self._token_of_role = ""  # it has expired
        self._token_of_role = self._log_in()
        return self._ask("GET", path, self._token_of_role)

    def _log_in(self) -> str:
        settings = self._settings
        if settings.vault_kubernetes_role:  # the kubelet replaces the token, so it is reread
            file = settings.vault_kubernetes_token_file or SERVICE_ACCOUNT_FILE
            method = "kubernetes"
            login = {"role": settings.vault_kubernetes_role, "jwt": _token_in(file)}
        else:
            method, login = "approle", {"role_id": settings.vault_role_id}
            if settings.vault_secret_id_file:
                login["secret_id"] = _token_in(settings.vault_secret_id_file)
        path = f"auth/{quote(_mount(settings) or method)}/login"
        try:
            auth = self._ask("POST", path, "", json=login).get("auth")
        except _StatusError as error:
            raise PlatformError(
                f"The login at {path} failed: {error.status}. Check the role, its credentials and "
                "VGD_VAULT_AUTH_MOUNT."
            ) from None
        if not isinstance(auth, dict) or not (token := auth.get("client_token")):
            raise PlatformError(f"The login at {path} returned no token. Use a role without MFA.")
        return str(token)

    def _ask(self, method: str, path: str, token: str, **request: Any) -> dict[str, Any]:
        url = httpx.URL(f"{self._settings.vault_address.rstrip('/')}/v1/{path}")
        answer, body = self._send(method, url, token, request)
        if answer.status_code in _REDIRECTS:
            active = _active_node(url, answer.headers.get("Location", ""), path)
            answer, body = self._send(method, active, token, request)
        return _content(answer.status_code, body)

    def _send(
        self, method: str, url: httpx.URL, token: str, request: Mapping[str, Any]
    ) -> tuple[httpx.Response, bytes]:
        settings = self._settings
        headers = {
            "X-Vault-Request": "true",  # an agent may demand it
            "X-Vault-Token": token,
            "X-Vault-Namespace": settings.vault_namespace,
        }
        try:
            trust = relax_x509_checks(ssl.create_default_context(cafile=settings.vault_ca_file))
        except OSError as error:
            raise PlatformError(
                f"Cannot use {settings.vault_ca_file}: {error}. Set VGD_VAULT_CA_FILE to a file "
                "with PEM certificates."
            ) from None
        too_large = PlatformError("Vault's response exceeds 1 MiB.")
        try:
            with httpx.stream(
                method, url, verify=trust,
                headers={name.encode(): value.encode() for name, value in headers.items() if value},
                timeout=settings.vault_timeout_s, trust_env=False, **request,
            ) as answer:  # fmt: skip
                body = b"".join(limited(answer.iter_bytes(), MAX_BYTES, too_large))
        except httpx.HTTPError as error:
            raise _UnavailableError(
                f"Vault is not responding at {_origin(url)}: {error or 'no reason'}. Check that "
                "it is running, and check VGD_VAULT_ADDRESS and VGD_VAULT_CA_FILE."
            ) from None
        return answer, body


def key_of(secret: Mapping[str, Any], key: str) -> str:
    """Return one value of a secret as text; the key may be left out of a secret that has one."""
    if not key and len(secret) == 1:
        (key,) = secret
    if secret.get(key) in (None, ""):
        raise PlatformError(
            f"it has no key {key!r}. Put one of these after a # in the reference: "
            f"{', '.join(sorted(secret))}."
        )
    value = secret[key]
    return value if isinstance(value, str) else json.dumps(value)


def _parse(address: str) -> httpx.URL:
    try:
        return httpx.URL(address)
    except httpx.InvalidURL:
        return httpx.URL()


def _origin(url: httpx.URL) -> str:
    return f"{url.scheme}://{url.netloc.decode()}"


def _is_private(url: httpx.URL) -> bool:
    """Return whether a URL uses HTTPS or a loopback address."""
    return bool(url.host) and (
        url.scheme == "https" or (url.scheme == "http" and is_loopback(url.host))
    )


def _is_plain(path: str) -> bool:
    return not {"", ".", ".."} & set(path.split("/"))


def _mount(settings: SecretSettings) -> str:
    return settings.vault_auth_mount.strip("/").removeprefix("auth/")


def _check_login(settings: SecretSettings) -> None:
    is_approle, is_kubernetes = bool(settings.vault_role_id), bool(settings.vault_kubernetes_role)
    if is_kubernetes and (is_approle or settings.vault_token_file or settings.vault_secret_id_file):
        raise PlatformError(
            "VGD_VAULT_KUBERNETES_ROLE is set together with a token file or an AppRole. Choose "
            "one way to log in."
        )
    if settings.vault_kubernetes_token_file and not is_kubernetes:
        raise PlatformError("VGD_VAULT_KUBERNETES_TOKEN_FILE needs VGD_VAULT_KUBERNETES_ROLE.")
    if settings.vault_auth_mount and not (is_approle or is_kubernetes):
        raise PlatformError(
            "VGD_VAULT_AUTH_MOUNT needs VGD_VAULT_ROLE_ID or VGD_VAULT_KUBERNETES_ROLE."
        )
    if settings.vault_auth_mount and not _is_plain(_mount(settings)):
        raise PlatformError("VGD_VAULT_AUTH_MOUNT must be a path such as k8s/plant.")


def _active_node(standby: httpx.URL, location: str, path: str) -> httpx.URL:
    """Return where a standby redirects, if the credentials may be sent there."""
    url = _parse(location)
    if not url.host or not url.path.endswith(f"/v1/{unquote(path)}"):
        raise PlatformError(
            "Vault redirects to something other than the same path on its active node. Check "
            "VGD_VAULT_ADDRESS."
        )
    if not _is_private(url) or (standby.scheme == "https" and url.scheme != "https"):
        raise PlatformError(
            f"Vault redirects to {_origin(url)}, which is not encrypted, so nothing was sent "
            "there. Set api_addr of the active node to an https address."
        )
    return url


def _token_in(file: Path) -> str:
    token = read_secret(file).strip()
    if not _HEADER_VALUE.fullmatch(token):
        raise PlatformError(f"{file} must contain only a token, but has several words.")
    return token


def _content(status: int, body: bytes) -> dict[str, Any]:
    """Return the JSON of an answer, or raise what its status means."""
    try:
        content = json.loads(body)
    except ValueError, RecursionError:
        content = None
    if status == httpx.codes.OK and isinstance(content, dict):
        return content
    errors = content.get("errors") if isinstance(content, dict) else None
    reasons = " ".join(" ".join(map(str, errors)).split())[:200] if isinstance(errors, list) else ""
    seen = f"Vault returned {status} {reasons}".strip()
    if status == httpx.codes.NOT_FOUND:
        raise _StatusError(
            seen,
            "The secret does not exist or was deleted. With version 2 of the engine, the path "
            "has data/ after the engine's mount path: secret/data/plant/db",
        )
    if status in (httpx.codes.BAD_REQUEST, httpx.codes.FORBIDDEN):
        raise _RefusedError(
            seen,
            "Check VGD_VAULT_TOKEN_FILE or the role, and that its policy can read the path.",
        )
    if status in _REDIRECTS:  # a second one: the nodes are electing a leader
        raise _UnavailableError(
            f"{seen}. This is not the active node. Try again, or check api_addr."
        )
    if status == httpx.codes.TOO_MANY_REQUESTS or httpx.codes.is_server_error(status):
        raise _UnavailableError(f"{seen}. Check that it is unsealed and healthy.")
    raise _StatusError(seen, "The response is not a JSON secret. Check VGD_VAULT_ADDRESS.")
