"""Backup options, and the service protocol that the backup node uses."""

from typing import Any, Protocol

from pydantic import BaseModel, ConfigDict, Field


class BackupOrder(BaseModel):
    """The options of ``vgd backup``.

    Attributes:
        to: The destination; defaults to ``backups`` in the folder that is backed up.
        keep: The number of recent archives to retain; 0 retains all.
        passphrase_file: The file with the passphrase; empty disables encryption.
        exclude: Names or paths to exclude, with the wildcards ``*`` and ``?``.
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
        """Return the result of ``vgd backup --json``; cancellation leaves no archive.

        Raises:
            PlatformError: No backup was written.
        """
