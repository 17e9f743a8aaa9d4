"""What is asked of a backup, and the service that makes one for a node."""

from __future__ import annotations

from typing import Any, Protocol

from pydantic import BaseModel, ConfigDict, Field


class BackupOrder(BaseModel):
    """The options of ``vgd backup``.

    Attributes:
        to: Folder of the archives; ``backups`` in the folder that is backed up when empty.
        keep: So many of the newest archives stay; 0: all.
        passphrase_file: Holds the passphrase; empty: the archive is not encrypted.
        exclude: Names or paths that are left out, with ``*`` and ``?``.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    to: str = ""
    keep: int = Field(default=0, ge=0)
    passphrase_file: str = ""
    exclude: tuple[str, ...] = ()

    def arguments(self) -> list[str]:
        """Return it as arguments of the command.

        >>> BackupOrder(keep=7, exclude=("*.tmp",)).arguments()
        ['--keep=7', '--exclude=*.tmp']
        """
        options = {"to": self.to, "keep": self.keep, "passphrase-file": self.passphrase_file}
        return [
            *(f"--{name}={value}" for name, value in options.items() if value),
            *(f"--exclude={pattern}" for pattern in self.exclude),
        ]


class Backups(Protocol):
    """Backs up the folder that this process works in."""

    async def make(self, order: BackupOrder) -> dict[str, Any]:
        """Return what ``vgd backup --json`` prints; cancelled, it leaves no archive.

        Raises:
            PlatformError: No backup was written.
        """
