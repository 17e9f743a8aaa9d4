"""Records the project folder that a state folder belongs to.

A state folder's name contains only a hash of that folder's path. So each server records the path,
along with two things that identify the folder after a move: its inode, which survives a rename, and
some file names, which survive a backup.
"""

import hashlib
import itertools
import json
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.system.files import write_private

FILE = "folder.json"

MAX_NAMES = 50
"""The number of file names to record; a folder may hold many thousands."""


@dataclass(frozen=True, slots=True)
class Origin:
    """A state folder's project folder, as of the last server start.

    Attributes:
        path: Its path; empty if unknown.
        device: The device number of its file system.
        inode: Its inode, which may be reused after it is deleted.
        names: The names of some of its files.
        set_aside: Whether another state replaced this one, so it is adopted only by name.
    """

    path: str = ""
    device: int = 0
    inode: int = 0
    names: tuple[str, ...] = ()
    set_aside: bool = False

    def is_object(self, folder: Path) -> bool:
        status = folder.stat()
        return self.inode != 0 and (self.device, self.inode) == (status.st_dev, status.st_ino)


def describe(folder: Path) -> Origin:
    """Return the identifying details of a folder."""
    status = folder.stat()
    visible = (each.name for each in folder.iterdir() if not each.name.startswith("."))
    names = tuple(itertools.islice(visible, MAX_NAMES))
    return Origin(str(folder), status.st_dev, status.st_ino, names)


def read_origin(state: Path) -> Origin:
    """Return a state folder's recorded origin; empty if it has none."""
    try:
        fields = json.loads((state / FILE).read_text(encoding="utf-8"))
        return Origin(**{**fields, "names": tuple(fields["names"])})
    except OSError, ValueError, TypeError, KeyError:
        return Origin()


def write_origin(state: Path, origin: Origin) -> None:
    if origin != read_origin(state):
        write_private(state / FILE, json.dumps(asdict(origin), ensure_ascii=False).encode())


def name_of_state(folder: Path) -> str:
    digest = hashlib.sha256(str(folder).encode()).hexdigest()[:8]
    return f"{folder.name or 'root'}-{digest}"


def folder_among(state: Path, files: Iterable[str]) -> str:
    """Return the ancestor of these files whose hash matches a state folder, or ""."""
    above = (folder for file in files for folder in Path(file).parents)
    return next((str(each) for each in above if name_of_state(each) == state.name), "")
