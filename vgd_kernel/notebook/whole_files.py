"""Files that are written whole or not at all."""

from __future__ import annotations

import contextlib
import os
import secrets
import stat
from pathlib import Path

from vgd_kernel.services.durable import put_in_place


def write_whole(file: Path, data: bytes) -> None:
    """Replace a file's content in one step and sync it; a failure leaves the old content.

    A symbolic link stays a link, and its target gets the content. An existing file keeps its mode
    and, as far as this user may set them, its owner and group.

    Raises:
        OSError: It cannot be written.
    """
    try:
        old = file.stat()
    except FileNotFoundError:
        old = None
    if old is not None and not stat.S_ISREG(old.st_mode):
        file.write_bytes(data)  # a device or a pipe must not be replaced by a file
        return
    target = file.resolve()
    draft = target.with_name(f".{target.name[:60]}.{secrets.token_hex(4)}")
    try:
        draft.touch(0o666 if old is None else 0o600, exist_ok=False)
        with draft.open("wb") as stream:
            if old is not None:
                _copy_permissions(old, draft)
            stream.write(data)
            stream.flush()
            os.fsync(stream.fileno())
        put_in_place(draft, target)
    finally:
        draft.unlink(missing_ok=True)


def _copy_permissions(old: os.stat_result, draft: Path) -> None:
    if hasattr(os, "chown"):
        for owner, group in ((-1, old.st_gid), (old.st_uid, -1)):  # the second needs root
            with contextlib.suppress(OSError):
                os.chown(draft, owner, group)
    with contextlib.suppress(PermissionError):  # some network file systems have no modes
        draft.chmod(stat.S_IMODE(old.st_mode))


__all__ = ("write_whole",)
