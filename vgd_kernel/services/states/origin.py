"""What a state folder remembers of the folder that it belongs to.

The name of a state folder holds a hash of that folder's path, which nobody can read back. So each
server notes the path beside its state, with what tells the folder after a move: its number in the
file system, which a rename keeps, and names of files in it, which a backup keeps.
"""

from __future__ import annotations

import hashlib
import itertools
import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path

from vgd_kernel.system.files import write_private

FILE = "folder.json"

MOST_NAMES = 50
"""So many names tell a folder from others; a folder may hold many thousands."""


@dataclass(frozen=True, slots=True)
class Origin:
    """The folder of a state folder, as it was when a server last started there.

    Attributes:
        path: Of the folder; empty: not known.
        device: The file system that it lies on.
        inode: Its number there; the next folder may get it when this one is gone.
        names: Of some files in it.
        set_aside: Another state took the place of this one; it is taken back by name alone.
    """

    path: str = ""
    device: int = 0
    inode: int = 0
    names: tuple[str, ...] = ()
    set_aside: bool = False

    def is_object(self, folder: Path) -> bool:
        """Tell whether a folder is the same one for the file system."""
        status = folder.stat()
        return self.inode != 0 and (self.device, self.inode) == (status.st_dev, status.st_ino)


def describe(folder: Path) -> Origin:
    """Return what tells a folder from others."""
    status = folder.stat()
    visible = (each.name for each in folder.iterdir() if not each.name.startswith("."))
    names = tuple(itertools.islice(visible, MOST_NAMES))
    return Origin(str(folder), status.st_dev, status.st_ino, names)


def read_origin(state: Path) -> Origin:
    """Return what a state folder remembers; one of before remembers nothing."""
    try:
        fields = json.loads((state / FILE).read_text(encoding="utf-8"))
        return Origin(**{**fields, "names": tuple(fields["names"])})
    except (OSError, ValueError, TypeError, KeyError):
        return Origin()


def write_origin(state: Path, origin: Origin) -> None:
    """Have a state folder remember its folder."""
    if origin != read_origin(state):
        write_private(state / FILE, json.dumps(asdict(origin), ensure_ascii=False).encode())


def name_of_state(folder: Path) -> str:
    """Return the name of the state folder of a folder, whose path is resolved."""
    digest = hashlib.sha256(str(folder).encode()).hexdigest()[:8]
    return f"{folder.name or 'root'}-{digest}"


def folder_among(state: Path, files: Iterable[str]) -> str:
    """Return the folder of a state folder that lies above one of some files; empty: none does."""
    above = (folder for file in files for folder in Path(file).parents)
    return next((str(each) for each in above if name_of_state(each) == state.name), "")
