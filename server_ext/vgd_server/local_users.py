"""Username and password authentication for servers without a JupyterHub.

Clients use HTTP Basic authentication (RFC 7617). The server's token still works, and identifies the
account that runs it. Names, password hashes and roles are in ``[[rights.users]]`` in ``vgd.toml``.
"""

from __future__ import annotations

import asyncio
import base64
import binascii
import getpass
import hashlib
import secrets
from typing import Any

from jupyter_server.auth import IdentityProvider, User

from vgd_kernel.services.rights import LocalUser
from vgd_kernel.services.rights.passwords import password_matches
from vgd_server.people import has_token


class LocalUsers(IdentityProvider):  # type: ignore[misc]  # jupyter_server has no types here
    """A Jupyter identity provider with local user accounts.

    Any Jupyter server can use it as ``ServerApp.identity_provider_class``.
    """

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._salt = secrets.token_bytes(16)
        self._known: set[bytes] = set()  # verified logins, because bcrypt is slow
        self._owner = User(username=getpass.getuser())

    async def get_user(self, handler: Any) -> User | None:
        """Return the user who sent a request, or None if they are unknown."""
        login = _basic(handler.request.headers.get("Authorization", ""))
        if login is None:
            if has_token(self, handler):
                handler._token_authenticated = True
                return self._owner
            result = super().get_user(handler)
            return await result if asyncio.iscoroutine(result) else result
        name, password = login
        users: tuple[LocalUser, ...] = handler.settings["vgd_settings"]().rights.users
        user = next((user for user in users if user.username == name), None)
        if user is None or not await self._matches(user, password):
            return None
        handler._token_authenticated = True  # no cookie was used, so no page can have forged it
        return User(username=name)

    async def _matches(self, user: LocalUser, password: str) -> bool:
        hashed = user.password.get_secret_value()
        text = "\0".join((user.username, hashed, password)).encode()
        digest = hashlib.sha256(self._salt + text).digest()
        if digest not in self._known:
            if not await asyncio.to_thread(password_matches, password, hashed):
                return False
            self._known.add(digest)
        return True


def _basic(header: str) -> tuple[str, str] | None:
    """Return name and password of an ``Authorization`` header, None when it has none."""
    scheme, _, text = header.partition(" ")
    if scheme.lower() != "basic":
        return None
    try:
        name, _, password = base64.b64decode(text, validate=True).decode().partition(":")
    except (binascii.Error, UnicodeDecodeError):
        return None
    return name, password
