"""Authentication and authorization for the admin API: tokens, passwords and permissions.

If no tokens or users are configured, only the owner is admitted. Sessions are stored in
``.sessions.json``, so that they survive a restart. Source: Node-RED, ``editor-api/lib/auth``.
"""

import asyncio
import secrets
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass
from typing import Any

from vgd_kernel.features.nodered.admin.request import User
from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.features.nodered.runtime.files import RuntimeFiles
from vgd_kernel.features.nodered.settings import LoginFunctions, ServeSettings
from vgd_kernel.services.rights.passwords import password_matches
from vgd_kernel.system import http_access
from vgd_kernel.system.http_access import Refusal, Request

TOKEN_BYTES = 128
"""The random bytes in a token, as in Node-RED."""

ATTEMPTS = 5
"""The login attempts allowed per username within `ATTEMPTS_WINDOW_S`."""

ATTEMPTS_WINDOW_S = 600.0

MAX_CACHED_USERS = 10_000
"""The size of the cache of users by token, which open WebSockets rely on."""


class UnauthorizedError(RefusedError):
    """The request is unauthenticated, or its user lacks a permission.

    Attributes:
        challenge: Value of the header ``WWW-Authenticate``; empty for none.
    """

    def __init__(self, text: str, challenge: str = "") -> None:
        super().__init__(text, status=401, code="unauthorized")
        self.challenge = challenge


@dataclass(frozen=True, slots=True)
class Session:
    """A login session; ``scope`` lists its permissions, and ``expires`` is in epoch seconds."""

    user: str
    client: str
    scope: tuple[str, ...]
    expires: float


class Access:
    """Authenticates and authorizes admin API requests."""

    def __init__(
        self,
        settings: ServeSettings,
        files: RuntimeFiles,
        now: Callable[[], float] = time.time,
        functions: LoginFunctions | None = None,
    ) -> None:
        """Load the stored sessions.

        Args:
            settings: The configured tokens and users.
            files: Stores the sessions.
            now: Returns seconds since the epoch.
            functions: The ``adminAuth`` functions, which provide additional users.

        Raises:
            FlowSyntaxError: The sessions file is not valid JSON.
        """
        self._settings = settings
        self._path = files.folder / ".sessions.json"
        self._files = files
        self._now = now
        self._functions = functions or LoginFunctions()
        self._looked_up: dict[str, User] = {}  # by token; the default user has an empty one
        self._writing = asyncio.Lock()
        self._attempts: list[tuple[float, str]] = []
        self._sessions: dict[str, Session] = {}
        if settings.is_guarded:
            self._sessions = self._read()

    @property
    def is_guarded(self) -> bool:
        """Whether authentication is required."""
        return self._settings.is_guarded

    def refusal(self, scope: Mapping[str, Any]) -> Refusal | None:
        """Return why a request is refused where no login is configured, or None."""
        if self.is_guarded or self._settings.insecure:
            return None
        request, cors = Request(scope), self._settings.admin_cors
        if cors is not None and cors.names(request.headers.get("origin", "")):
            request.headers.pop("origin", None)
        refusal = http_access.Access().refusal(request)
        if refusal is None:
            return None
        return refusal._replace(text=f"{refusal.text} For the admin API, set VGD_ADMIN_TOKEN.")

    async def authorize(
        self, token: str | None, permission: str, headers: Mapping[str, Any] | None = None
    ) -> User | None:
        """Return `user`, after a `look_up`."""
        token = self.custom_token(headers or {}) or token
        await self.look_up(token)
        return self.user(token, permission)

    def custom_token(self, headers: Mapping[str, Any]) -> str:
        """Return the token in the header that ``adminAuth.tokenHeader`` names, if any."""
        name = self._functions.token_header
        return "" if name == "authorization" else str(headers.get(name, ""))

    async def look_up(self, token: str | None) -> None:
        """Resolve a token with the ``adminAuth`` functions, and cache the result for `user`."""
        functions = self._functions
        if not functions.names:
            return
        if token and (session := self._sessions.get(token)):
            user = await functions.find("users", session.user)
            self._remember(token, user if token in self._sessions else None)
        elif token and self._fixed_user(token) is None:
            self._remember(token, await functions.find("tokens", token))
        if not token or self._user_of(token) is None:
            self._remember("", await functions.find("default"))

    def _remember(self, token: str, user: Mapping[str, Any] | None) -> None:
        self._looked_up.pop(token, None)
        if user is not None:
            name = str(user.get("username", ""))
            self._looked_up[token] = User(name, _strings(user.get("permissions")), not token)
        if len(self._looked_up) > MAX_CACHED_USERS:
            del self._looked_up[next(iter(self._looked_up))]

    def user(self, token: str | None, permission: str) -> User | None:
        """Return a token's user, or None if authentication is off.

        Raises:
            UnauthorizedError: The user is unknown, or lacks the ``permission`` (unless it is
                empty).
        """
        if not self.is_guarded:
            return None
        user = self._user_of(token) if token else None
        if user is None:
            user = self._anonymous(token)
        if permission and not allows(user.permissions, permission):
            raise UnauthorizedError(
                f"This request requires the permission {permission}, but the user has: "
                f"{', '.join(user.permissions) or 'none'}. Log in as a user with that permission."
            )
        return user

    def _anonymous(self, token: str | None) -> User:
        if self._settings.admin_default:
            return User("", self._settings.admin_default, anonymous=True)
        if "" in self._looked_up:
            return self._looked_up[""]
        wrong = ', error="invalid_token"' if token else ""
        raise UnauthorizedError(
            "The token is invalid or has expired. Log in again."
            if token
            else "This request requires a token (Authorization: Bearer TOKEN). Log in to get one.",
            f'Bearer realm="Users"{wrong}',
        )

    def _fixed_user(self, token: str) -> User | None:
        for known, user in self._fixed():
            if secrets.compare_digest(known.encode(), token.encode()):
                return user
        return None

    def _user_of(self, token: str) -> User | None:
        session = self._sessions.get(token)
        if session is None:
            return self._fixed_user(token) or self._looked_up.get(token)
        if session.expires < self._now():
            return None
        today = self._settings.user(session.user) or self._looked_up.get(token)
        if today is None:  # since removed from the settings
            return None
        return User(session.user, common(session.scope, today.permissions))

    def _fixed(self) -> list[tuple[str, User]]:
        own = self._settings.admin_token
        tokens = [(own.get_secret_value(), User("admin", ("*",)))] if own is not None else []
        configured = self._settings.admin_tokens
        return tokens + [
            (t.token.get_secret_value(), User(t.user, t.permissions)) for t in configured
        ]

    @property
    def has_users(self) -> bool:
        return bool(
            self._settings.admin_users or {"users", "authenticate"} & {*self._functions.names}
        )

    async def log_in(
        self, username: str, password: str, client: str, scope: tuple[str, ...]
    ) -> tuple[str, float] | None:
        """Return a new token and its seconds to live, None when the password is wrong.

        Raises:
            RefusedError: Too many attempts.
        """
        now = self._now()
        self._attempts = [item for item in self._attempts if item[0] + ATTEMPTS_WINDOW_S > now]
        self._attempts.append((now, username))
        if sum(name == username for _, name in self._attempts) > ATTEMPTS:
            raise RefusedError("Too many login attempts. Wait 10 minutes and try again")
        user = await self._authenticate(username, password)
        if user is None:
            return None
        permissions = _strings(user.get("permissions"))
        scope = scope or permissions
        if not all(allows(permissions, permission) for permission in scope):
            return None
        self._attempts = [item for item in self._attempts if item[1] != username]
        token = secrets.token_urlsafe(TOKEN_BYTES)
        lifetime = self._settings.session_expiry_s
        if user.get("token"):  # the function `tokens` knows it
            return str(user["token"]), lifetime
        self._sessions[token] = Session(username, client, scope, now + lifetime)
        await self._save_sessions()
        return token, lifetime

    async def _authenticate(self, username: str, password: str) -> dict[str, Any] | None:
        user: dict[str, Any] | None = None
        if (own := self._settings.user(username)) is not None:
            user = {"password": own.password.get_secret_value(), "permissions": own.permissions}
        elif "authenticate" not in self._functions.names:
            user = await self._functions.find("users", username)
        hashed = (user or {}).get("password")
        matches = await asyncio.to_thread(password_matches, password, str(hashed or _DUMMY_HASH))
        if matches and hashed:
            return user
        return await self._functions.find("authenticate", username, password)

    async def revoke(self, token: str) -> None:
        self._looked_up.pop(token, None)
        if self._sessions.pop(token, None) is not None:
            await self._save_sessions()

    async def _save_sessions(self) -> None:
        now = self._now()
        for token in [t for t, session in self._sessions.items() if session.expires < now]:
            del self._sessions[token]
            self._looked_up.pop(token, None)
        sessions = {token: asdict(session) for token, session in self._sessions.items()}
        async with self._writing:
            await asyncio.to_thread(self._files.write, self._path, sessions)

    def _read(self) -> dict[str, Session]:
        data = self._files.read(self._path)
        if not isinstance(data, dict):
            return {}
        sessions = {}
        for token, fields in data.items():
            if isinstance(fields, dict) and fields.keys() == set(Session.__slots__):
                sessions[token] = Session(**{**fields, "scope": tuple(fields["scope"])})
            elif isinstance(fields, dict) and fields.keys() >= {"accessToken", *Session.__slots__}:
                scope, expires = _strings(fields["scope"]), fields["expires"] / 1000  # Node-RED's
                sessions[token] = Session(fields["user"], fields["client"], scope, expires)
        return sessions


def _strings(value: Any) -> tuple[str, ...]:
    items = value if isinstance(value, (list, tuple)) else [value]
    return tuple(item for item in items if isinstance(item, str))


_DUMMY_HASH = "$2b$08$nzI6AvV1yojb56jlJtR/zOpspzkQSkijREYc2jct95e1/4QaHIncC"
"""A dummy hash for unknown users, so that the response takes equally long."""


def common(scope: tuple[str, ...], permissions: tuple[str, ...]) -> tuple[str, ...]:
    """Return the intersection of a session's scope and its user's current permissions.

    >>> common(("*",), ("read",)), common(("flows.read", "flows.write"), ("read",))
    (('read',), ('flows.read',))
    """
    retained = [item for item in scope if allows(permissions, item)]
    return tuple(dict.fromkeys([*retained, *(item for item in permissions if allows(scope, item))]))


def allows(permissions: tuple[str, ...], required: str) -> bool:
    """Return whether permissions include one.

    >>> allows(("read", "inject.write"), "flows.read"), allows(("read",), "flows.write")
    (True, False)
    """
    for granted in permissions:
        if granted in ("*", required):
            return True
        if granted in ("read", "*.read") and (required == "read" or required.endswith(".read")):
            return True
        if granted in ("write", "*.write") and (required == "write" or required.endswith(".write")):
            return True
    return False
