"""HTTP Basic authentication middleware (RFC 7617), like Node-RED's ``httpNodeAuth``."""

import asyncio
import base64
import hashlib
import hmac
import re
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, field_validator, model_validator

from vgd_kernel.services.network.responses import Receive, Send, send_answer
from vgd_kernel.services.rights.passwords import password_matches
from vgd_kernel.toolkit.net.http import AsgiApp

_HASH = re.compile(r"\$2[abxy]?\$\d\d\$[./A-Za-z0-9]{53}|[0-9a-f]{32}")
_CHALLENGE = (
    ("WWW-Authenticate", 'Basic realm="Authorization Required"'),
    ("Content-Type", "text/plain; charset=utf-8"),
)


class BasicAuth(BaseModel):
    """A username and a password hash; ``USER:HASH`` in a variable."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    user: str
    """The username."""
    # not a SecretStr: workers and kernels, which get no secrets, must still ask for the password
    password: str = Field(repr=False)
    """The bcrypt password hash, as printed by ``npx node-red-admin hash-pw``."""
    websockets: bool = True
    """Whether WebSockets require the password, too. In Node-RED they do not."""

    @model_validator(mode="before")
    @classmethod
    def _split(cls, data: Any) -> Any:
        if not isinstance(data, str):
            return data
        user, _, password = data.partition(":")
        return {"user": user, "password": password}

    @field_validator("password")
    @classmethod
    def _check(cls, password: str) -> str:
        if not _HASH.fullmatch(password):
            raise ValueError("a bcrypt hash, as printed by `npx node-red-admin hash-pw`")
        return password


class Password:
    """Middleware that requires HTTP Basic authentication."""

    def __init__(self, auth: BasicAuth) -> None:
        self.kinds = ["http", "websocket"] if auth.websockets else ["http"]
        self._auth = auth
        self._accepted = b""
        self._hashing = asyncio.Lock()  # wrong passwords must not occupy all threads

    def knows(self, scope: Any) -> bool:
        """Return whether a request has the last accepted credentials, without hashing."""
        return bool(self._accepted) and hmac.compare_digest(self._accepted, _credentials(scope))

    async def __call__(self, scope: Any, receive: Receive, send: Send, proceed: AsgiApp) -> None:
        """Pass on a request with the password, and a browser's preflight, which has none."""
        is_socket = scope["type"] == "websocket"
        is_exempt = not self._auth.websockets if is_socket else scope["method"] == "OPTIONS"
        if is_exempt or self.knows(scope) or await self._verify(scope):
            await proceed(scope, receive, send)
        elif is_socket:
            await send({"type": "websocket.close"})
        else:
            await send_answer(send, (401, _CHALLENGE, b"Unauthorized"))

    async def _verify(self, scope: Any) -> bool:
        header, hashed = _credentials(scope), self._auth.password
        scheme, _, token = header.strip().partition(b" ")
        try:
            user, colon, password = base64.b64decode(token + b"==").decode().partition(":")
        except ValueError:
            return False
        if scheme.lower() != b"basic" or not colon or user != self._auth.user:
            return False
        if hashed.startswith("$"):
            async with self._hashing:
                is_right = self.knows(scope) or await asyncio.to_thread(
                    password_matches, password, hashed
                )
        else:
            digest = hashlib.md5(password.encode()).hexdigest()  # noqa: S324 - Node-RED's old format
            is_right = hmac.compare_digest(digest, hashed)
        if is_right:
            self._accepted = header
        return is_right


def _credentials(scope: Any) -> bytes:
    return next((value for name, value in scope["headers"] if name == b"authorization"), b"")
