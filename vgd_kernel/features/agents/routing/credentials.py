"""Builds authentication headers for a `Login`, and fetches and refreshes OAuth tokens."""

from __future__ import annotations

import asyncio
import base64
import json
import re
import time
from collections.abc import Mapping
from urllib.parse import quote_plus, urlencode

from vgd_kernel.features.agents.calls import MEGABYTE, CallFailedError, Target
from vgd_kernel.features.agents.routing.retries import network_failure, status_failure
from vgd_kernel.model.errors import RequestError
from vgd_kernel.model.net.http import HttpAnswer, HttpCall, http_session
from vgd_kernel.model.node import FindService
from vgd_kernel.model.security.redaction import conceal

_SENDABLE = re.compile(r"[\x20-\x7e]+")
_LIFE_USED = 0.9
"""The fraction of a token's lifetime after which it is refreshed, so none expires in transit."""


class Credentials:
    """The authentication headers and cached token of one target."""

    def __init__(self, target: Target, service: FindService) -> None:
        self._target = target
        self._service = service
        self._fetching = asyncio.Lock()
        self._token = ""
        self._until_s = 0.0

    @property
    def can_renew(self) -> bool:
        """Whether a new token can be fetched after a rejection."""
        return self._target.login.kind == "client"

    def forget(self) -> None:
        """Treat the current token as expired."""
        self._until_s = 0.0

    async def headers(self) -> Mapping[str, str]:
        """Return the authentication headers.

        Raises:
            CallFailedError: The secret is missing, or the token endpoint gives no token.
        """
        login = self._target.login
        match login.kind:
            case "token":
                return {"Authorization": f"Bearer {_sendable(login.secret)}"}
            case "key":
                return {login.name or "X-API-Key": _sendable(login.secret)}
            case "password":
                return _basic(login.name, login.secret)
            case "client":
                async with self._fetching:
                    if time.monotonic() >= self._until_s:
                        await self._fetch()
                return {"Authorization": f"Bearer {self._token}"}
        return {}

    async def _fetch(self) -> None:
        """Get a token by the client credentials grant (RFC 6749, 4.4)."""
        login, address = self._target.login, self._target.address
        form = {"grant_type": "client_credentials"}
        if login.scopes:
            form["scope"] = login.scopes
        if address.protocol == "mcp":  # whose servers require RFC 8707
            form["resource"] = address.url
        answer = await self._post(form, _basic(quote_plus(login.name), quote_plus(login.secret)))
        if answer.status in (400, 401):  # 2.3.1 lets servers take the secret in the body instead
            answer = await self._post(
                form | {"client_id": login.name, "client_secret": login.secret}, {}
            )
        body = answer.body.decode("utf-8", "replace")
        try:
            issued = json.loads(body)
            token, life_s = issued["access_token"], float(issued.get("expires_in") or "inf")
        except (ValueError, TypeError, KeyError, RecursionError):
            if status_failure(answer.status, answer.headers).outcome != "refused":
                text = f"The token endpoint returned HTTP {answer.status} instead of a token."
                raise CallFailedError(text, "ESTATUS", "unsent") from None
            shown = f" ({body:.200})" if answer.status >= 400 else ""
            raise CallFailedError(
                f"{login.url} did not return an access_token: HTTP {answer.status}{shown}. Check "
                "the token URL, client ID, secret and scopes.",
                "EAUTH",
            ) from None
        self._token = _sendable(str(token))
        conceal(self._token)
        self._until_s = time.monotonic() + life_s * _LIFE_USED

    async def _post(self, form: Mapping[str, str], headers: Mapping[str, str]) -> HttpAnswer:
        target, session = self._target, http_session(self._service)
        call = HttpCall(
            "POST",
            target.login.url,
            {**headers, "Content-Type": "application/x-www-form-urlencoded"},
            urlencode(form).encode(),
            follow=False,
            tls=target.tls() if target.tls else None,
            max_bytes=MEGABYTE,
        )
        try:
            answer: HttpAnswer = await session.request(call)
        except RequestError as error:
            raise network_failure(f"Token endpoint: {error}", error.code) from None
        finally:
            await session.close()
        return answer


def _basic(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def _sendable(secret: str) -> str:
    """Return a secret without the line break that pasting often brings along."""
    if not _SENDABLE.fullmatch(secret.strip()):
        seen = (
            "contains characters that are not allowed in a header" if secret.strip() else "is empty"
        )
        raise CallFailedError(
            f"The secret {seen}. Enter a token or key in the config node.", "EAUTH"
        )
    return secret.strip()
