"""Settings of ``vgd serve``."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, SecretStr

from vgd_kernel.model.times import Seconds
from vgd_kernel.services.network.cors import Cors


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
    """Somebody who may log in; a table ``[[serve.admin_users]]``."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    username: str
    """Name to log in with."""
    password: SecretStr
    """Hash of the password by bcrypt, as ``npx node-red-admin hash-pw`` prints it."""
    permissions: Permissions = ("*",)
    """What they may do."""


class AdminToken(BaseModel):
    """A token that never expires; a table ``[[serve.admin_tokens]]``."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    token: SecretStr
    """What a client sends as ``Authorization: Bearer TOKEN``."""
    user: str = "admin"
    """Name that it stands for."""
    permissions: Permissions = ("*",)
    """What it allows."""


class ServeSettings(BaseModel):
    """Who may use the admin API, where it is, and how credentials are kept."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    credential_secret: SecretStr | None = None
    """Secret text that credentials are encrypted with; one is generated and kept when absent."""
    encrypt_credentials: bool = True
    """Encrypt credentials; when not they are kept in plain text."""
    admin: bool = True
    """Offer the admin API; without it only the HTTP nodes answer."""
    admin_root: str = "/"
    """Path that the admin API is below; ``/`` for none."""
    admin_cors: Cors | None = None
    """Which pages of other origins may use the admin API: a table, or just the origins; none when
    absent. Node-RED's ``httpAdminCors``. Where nobody logs in, origins must be named."""
    admin_token: SecretStr | None = None
    """A token that allows everything; with it, or with users, every request needs a token."""
    admin_tokens: tuple[AdminToken, ...] = ()
    """Further tokens, each with what it allows."""
    admin_users: tuple[AdminUser, ...] = ()
    """Who may log in with a password and so get a token."""
    admin_default: Permissions = ()
    """What is allowed without logging in, where logging in is asked for; nothing at first."""
    session_expiry_s: Seconds = Field(default=604_800.0, gt=0)
    """Seconds that a log-in lasts; a week, as in Node-RED."""

    state: Path | None = None
    """File or folder that keeps states of nodes, contexts in memory, and messages that nodes hold
    (join, batch, sort, csv, delay, trigger); as in Node-RED these are lost when it is absent."""
    processes: Annotated[int | Literal["auto"], BeforeValidator(_processes)] = 1
    """Over how many processes tabs that share nothing in memory are spread, beside the one that
    serves; ``auto`` is one for each core, and with 1 everything runs in the one that serves."""
    insecure: bool = False
    """Let everybody on the network use the admin API when neither token nor user is set."""

    @property
    def is_guarded(self) -> bool:
        """The admin API asks who somebody is."""
        return bool(self.admin_token or self.admin_tokens or self.admin_users)

    def user(self, name: str) -> AdminUser | None:
        """Return who logs in by a name, None when the settings have no such user."""
        return next((user for user in self.admin_users if user.username == name), None)


TABLES = {"serve": ServeSettings}

__all__ = ("TABLES", "AdminToken", "AdminUser", "Permissions", "ServeSettings")
