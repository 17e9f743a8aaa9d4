"""The layout of a hub's folder. It contains no absolute paths, so it can be moved.

::

    jupyterhub_config.py   login, TLS, additional services
    vgd.toml               settings
    keys/                  tokens, the cookie secret, the shared password
    jupyterhub.sqlite      users, groups, their tokens
    spaces/  homes/        users' files and state
    guide/                 the notebooks of the guide
    run/                   the running process and its log
"""

import secrets
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, Self

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import write_private

Key = Literal["service-token", "admin-token", "proxy-token", "cookie-secret", "password"]

TOKENS: tuple[Key, ...] = ("service-token", "admin-token", "proxy-token", "cookie-secret")
"""The keys that only programs use."""

SERVICE = "vgd"
ADMIN_SERVICE = "vgd-hub"
"""The identity of ``vgd hub`` in requests to the hub and the spaces."""

HAND_OVER = "hand-over.lock"
"""While this file is in the spaces folder, a stopping service leaves the workers running."""


@dataclass(frozen=True, slots=True)
class HubFolder:
    path: Path

    @classmethod
    def at(cls, path: Path) -> Self:
        """Open a hub's folder; raise `PlatformError` if it is invalid or unreadable."""
        folder = cls(path.resolve())
        if not (folder.config.is_file() and folder.keys.is_dir()):
            raise PlatformError(
                f"{folder.path} is not a hub folder: it needs {folder.config.name} and keys/. "
                "Change to the hub's folder, pass --folder, or create one: vgd hub init"
            )
        folder.key("admin-token")
        return folder

    @property
    def config(self) -> Path:
        return self.path / "jupyterhub_config.py"

    @property
    def keys(self) -> Path:
        """The folder of the keys, for the hub's account alone."""
        return self.path / "keys"

    @property
    def database(self) -> Path:
        return self.path / "jupyterhub.sqlite"

    @property
    def run(self) -> Path:
        """Runtime files, which are excluded from backups."""
        return self.path / "run"

    @property
    def log(self) -> Path:
        """The combined log of the hub, the service and users' servers."""
        return self.run / "hub.log"

    def key(self, name: Key) -> str:
        """Return a key.

        Raises:
            PlatformError: It cannot be read.
        """
        try:
            return (self.keys / name).read_text("utf-8").strip()
        except OSError as error:
            raise PlatformError(
                f"Cannot read the hub key {self.keys / name}: {error.strerror}. Run this as the "
                "account that created the hub, or restore the file from a backup."
            ) from None

    def renew(self, name: Key) -> None:
        """Regenerate a key."""
        text = new_password() if name == "password" else secrets.token_hex(32)
        write_private(self.keys / name, f"{text}\n".encode())


def new_password() -> str:
    """Return a password of 80 bits that can be read out and typed."""
    return "-".join(secrets.token_hex(2) for _ in range(5))
