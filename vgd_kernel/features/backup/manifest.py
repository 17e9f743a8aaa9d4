"""What an archive says of itself.

An archive is a tar file, compressed by gzip, so any machine can look into it. Its first member is
the manifest, its last one marks the end, and between them each *part* has a folder of its name.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.errors import PlatformError

FORMAT = 1
"""Grows when an older release could not restore what a newer one writes."""

MANIFEST = "vgd-backup.json"
END = "vgd-backup.end"

SUFFIX = ".vgd.tar.gz"
SEALED_SUFFIX = f"{SUFFIX}.age"

ARCHIVE_NAME = re.compile(r".+\.vgd\.tar\.gz(\.age)?(\.part)?", re.DOTALL)
"""Backups are never part of a backup, wherever they lie."""

Kind = Literal["folder", "space", "hub"]

Role = Literal["files", "home", "state", "account", "other"]
"""What a part is.

``files``: flows, notebooks and runs. ``home``: the same in the home of an account, without its
hidden entries. ``state``: a state folder, or a folder of them. ``account``: what all folders of
an account share, such as secrets, identities and models. ``other``: a folder that a setting names.
"""

Tell = Callable[[int, int], None]
"""Gets the bytes that are done, and those expected in all."""


class BackupError(PlatformError):
    """A backup cannot be made or restored; nothing of it is left behind."""


class Part(BaseModel):
    """A folder in an archive.

    Attributes:
        name: Of its folder in the archive.
        role: What it is.
        path: Where it lay.
        account: That must be on the machine for it: whose home it is, or who runs its spaces.
    """

    model_config = ConfigDict(frozen=True, defer_build=True)

    name: str = Field(pattern=r"^[a-z]+(-\d+)?$")
    role: Role
    path: str = Field(pattern=r"^[^\x00]+$")
    account: str = ""


class Manifest(BaseModel):
    """The first member of an archive.

    Attributes:
        format: See `FORMAT`.
        release: Of VisualGridDev, which wrote it.
        store_version: Schema version of that release's store.
        kind: What it is a backup of.
        name: Of the folder, space or hub.
        created: Seconds since the epoch.
        size_bytes: Of all files, when the backup began.
        state_dir: The state folder that the folder's ``vgd.toml`` names; empty: none.
        parts: The part called ``files`` is the folder itself.
    """

    model_config = ConfigDict(frozen=True, defer_build=True)

    format: int = FORMAT
    release: str
    store_version: int
    kind: Kind
    name: str
    created: float = Field(ge=0, le=1e11)
    size_bytes: int = Field(ge=0)
    state_dir: str = ""
    parts: tuple[Part, ...] = Field(min_length=1)


@dataclass(frozen=True, slots=True)
class Summary:
    """What came of a backup, a check or a restore.

    Attributes:
        archive: The file.
        manifest: What it says of itself.
        files: How many it holds.
        size_bytes: Of these files.
        seconds: That the work took.
        warnings: What a person should know, a sentence each.
    """

    archive: Path
    manifest: Manifest
    files: int
    size_bytes: int
    seconds: float
    warnings: tuple[str, ...] = ()

    def to_json(self) -> dict[str, Any]:
        """Return it as ``--json`` prints it."""
        return {
            "archive": str(self.archive),
            **self.manifest.model_dump(mode="json", include={"kind", "name", "created", "release"}),
            "files": self.files,
            "bytes": self.size_bytes,
            "seconds": round(self.seconds, 3),
            "warnings": list(self.warnings),
        }


def silently(done: int, of: int) -> None:
    """Show no progress."""
