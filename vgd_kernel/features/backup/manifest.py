"""The backup archive's format and manifest, and the result and error types of backups.

An archive is a standard gzipped tar file. Its first member is the manifest, its last member marks
the end, and each *part* in between is a folder named after the part.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.errors import PlatformError

FORMAT = 1
"""Incremented when the layout of the archive changes; `reader` refuses a higher one."""

MANIFEST = "vgd-backup.json"
END = "vgd-backup.end"

SUFFIX = ".vgd.tar.gz"
SEALED_SUFFIX = f"{SUFFIX}.age"

ARCHIVE_NAME = re.compile(r".+\.vgd\.tar\.gz(\.age)?(\.part)?", re.DOTALL)
"""Matches archives, which are always excluded from backups."""

Kind = Literal["folder", "space", "hub"]

Role = Literal["files", "home", "state", "account", "other"]
"""The kind of data in a part.

``files``: flows, notebooks and runs. ``home``: the same in the home of an account, without its
hidden entries. ``state``: a state folder, or a folder of them. ``account``: what all folders of
an account share, such as secrets, identities and models. ``other``: a folder that a setting names.
"""

OnProgress = Callable[[int, int], None]
"""A progress callback that receives the completed and the total bytes."""


class BackupError(PlatformError):
    """A backup or restore failed, and its partial results were removed."""


class Part(BaseModel):
    """A folder in an archive.

    Attributes:
        name: The folder name in the archive.
        path: The original location.
        account: The system account that a restore requires: the home's owner, or the account that
            runs the spaces.
    """

    model_config = ConfigDict(frozen=True, defer_build=True)

    name: str = Field(pattern=r"^[a-z]+(-\d+)?$")
    role: Role
    path: str = Field(pattern=r"^[^\x00]+$")
    account: str = ""


class Manifest(BaseModel):
    """The first member of an archive.

    Attributes:
        release: The VisualGridDev version that wrote the archive.
        store_version: The schema version of that release's store.
        name: The name of the folder, space or hub.
        created: Seconds since the epoch.
        size_bytes: The total size of the files when the backup started.
        state_dir: The state folder set in the folder's ``vgd.toml``, if any.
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
    """The result of a backup, check or restore. Each warning is a sentence."""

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


def no_progress(done: int, of: int) -> None:
    """Show no progress."""
