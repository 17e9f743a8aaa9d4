"""Waits until a folder's changes are replicated to the other servers; see `servers/file_sync`.

A server that shares a folder writes a file there with the folder's state as committed in etcd, so
that other processes can wait for their changes to be committed.
"""

import contextlib
import json
import os
import time
from pathlib import Path

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import DRAFT_SUFFIX

LIMIT_S = 10.0
"""A change is shared within half a second while a majority of the servers runs."""

_PREFIX = "shared-"


def base_file(folder: Path, group: str) -> Path:
    """Return the file that a group of servers leaves in a folder."""
    return folder / f"{_PREFIX}{group}.json"


def is_shared(folder: Path) -> bool:
    return any(folder.glob(f"{_PREFIX}*.json"))


def stamp_of(folder: Path) -> str:
    """Return a string that changes whenever a file in a folder is replaced."""
    marks = []
    with contextlib.suppress(FileNotFoundError):
        for name in sorted(os.listdir(folder)):  # noqa: PTH208 - names are wanted
            if not name.startswith(_PREFIX) and not name.endswith(("lock", DRAFT_SUFFIX)):
                status = (folder / name).stat()
                marks.append(f"{name}:{status.st_ino}:{status.st_mtime_ns}:{status.st_size}")
    return " ".join(marks)


def wait_until_shared(folder: Path, *, limit_s: float = LIMIT_S) -> None:
    """Wait until a majority of the servers has a folder's files; a no-op with one server.

    Raises:
        PlatformError: The wait timed out.
    """
    until_s = time.monotonic() + limit_s
    while any(_stamp_in(base) != stamp_of(folder) for base in folder.glob(f"{_PREFIX}*.json")):
        if time.monotonic() > until_s:
            raise PlatformError(
                "The change is saved only on this machine, because it did not reach a majority of "
                f"the servers within {limit_s:g} s. It takes effect once this server can reach "
                "them. See `vgd servers`."
            )
        time.sleep(0.02)


def _stamp_in(base: Path) -> str:
    with contextlib.suppress(FileNotFoundError):  # the group was dissolved just now
        return str(json.loads(base.read_bytes())["stamp"])
    return ""
