"""Settings of ``vgd serve``: the admin API, its users, credential storage and processes."""

from collections.abc import Awaitable, Callable, Collection
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, SecretStr

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.services.network.cors import Cors
from vgd_kernel.toolkit.units.times import Seconds


def _several(value: object) -> object:
    return (value,) if isinstance(value, str) else value


def _processes(value: object) -> object:
    text = str(value).strip().lower()
    if text == "auto":
        return text
    if not (text.isdecimal() and len(text) <= 3 and 1 <= int(text) <= 256):
        raise ValueError("auto, or a number from 1 to 256")
    return int(text)


Permissions = Annotated[tuple[str, ...], BeforeValidator(_several)]
"""``*``, ``read``, ``write``, or single ones such as ``flows.read``."""


class AdminUser(BaseModel):
    """A user who can log in; a ``[[serve.admin_users]]`` table."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    username: str
    """The username."""
    password: SecretStr
    """The bcrypt password hash, as printed by ``npx node-red-admin hash-pw``."""
    permissions: Permissions = ("*",)
    """The user's permissions."""


class AdminToken(BaseModel):
    """A token that never expires; a table ``[[serve.admin_tokens]]``."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    token: SecretStr
    """The token that a client sends as ``Authorization: Bearer TOKEN``."""
    user: str = "admin"
    """The username that the token represents."""
    permissions: Permissions = ("*",)
    """The token's permissions."""


@dataclass(frozen=True, slots=True)
class LoginFunctions:
    """The functions of ``adminAuth`` in ``settings.js``.

    Attributes:
        names: Those that exist, of ``users``, ``authenticate``, ``tokens`` and ``default``.
        call: Takes a name and the arguments, and returns a user or None.
        token_header: The request header that has the argument of ``tokens``.
    """

    names: Collection[str] = ()
    call: Callable[..., Awaitable[dict[str, Any] | None]] | None = None
    token_header: str = "authorization"  # noqa: S105 - it is no secret

    async def find(self, name: str, *arguments: str) -> dict[str, Any] | None:
        """Return the user that a function finds; None if there is no such function."""
        return await self.call(name, *arguments) if self.call and name in self.names else None


class ServeSettings(BaseModel):
    """Admin API access and location, and credential storage."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    credential_secret: SecretStr | None = None
    """Secret for encrypting credentials; generated and stored if unset."""
    encrypt_credentials: bool = True
    """Whether to encrypt credentials; otherwise they are stored in plain text."""
    admin: bool = True
    """Whether to enable the admin API; otherwise only the HTTP nodes are served."""
    editor: bool = True
    """Whether to serve the editor with the admin API; opposite of Node-RED's ``disableEditor``."""
    admin_root: str = "/"
    """Path prefix for the admin API; ``/`` for none."""
    admin_cors: Cors | None = None
    """CORS settings for the admin API: a table, or just the allowed origins; disabled if unset.
    Node-RED's ``httpAdminCors``. Without authentication, origins must be listed explicitly."""
    admin_token: SecretStr | None = None
    """Token with full access. If this or any user is set, every request requires a token."""
    admin_tokens: tuple[AdminToken, ...] = ()
    """Additional tokens, each with its own permissions."""
    admin_users: tuple[AdminUser, ...] = ()
    """Users who can log in with a password to get a token."""
    admin_auth: bool = False
    """Enable authentication even without tokens or users, so that only ``admin_default``
    applies."""
    admin_default: Permissions = ()
    """Permissions for anonymous requests when authentication is enabled; none by default."""
    session_expiry_s: Seconds = Field(default=604_800.0, gt=0)
    """Session lifetime in seconds; defaults to a week, as in Node-RED."""

    state: Path | None = None
    """File or folder in which to persist node state, in-memory context and buffered messages (join,
    batch, sort, csv, delay, trigger). If unset, they are lost on restart, as in Node-RED.
    Two context keys that refer to one object may be restored as copies. Flags such as ``busy`` are
    reset if they are recognized. A polling loop continues with its restored message, and its inject
    node is skipped or logs a warning."""
    processes: Annotated[int | Literal["auto"], BeforeValidator(_processes)] = 1
    """Number of processes, in addition to the server process, across which to distribute tabs that
    share no memory. ``auto`` is one per core, and 1 runs everything in the server process. Tabs
    that use ``global`` or have AI, TCP, UDP or libp2p nodes stay there."""
    insecure: bool = False
    """Allow any account and machine to use the admin API if no token or user is set."""

    @property
    def is_guarded(self) -> bool:
        """Whether the admin API requires authentication."""
        return self.admin_auth or bool(self.admin_token or self.admin_tokens or self.admin_users)

    def user(self, name: str) -> AdminUser | None:
        """Return the configured user with a name, or None."""
        return next((user for user in self.admin_users if user.username == name), None)


TABLES = {"serve": ServeSettings}
