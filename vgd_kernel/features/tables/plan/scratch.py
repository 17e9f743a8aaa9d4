"""Temporary folders for queries. They can be huge, so those of killed processes are removed."""

from __future__ import annotations

import contextlib
import os
import platform
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from vgd_kernel.system import posix
from vgd_kernel.system.files import lock_file


@contextlib.contextmanager
def scratch_folder() -> Iterator[Path]:
    """Yield a locked temporary folder. Those of killed processes, often huge, are removed."""
    prefix = f"vgd-query-{platform.node()}+"  # locks may not reach other machines
    with contextlib.ExitStack() as stack:
        temporary = tempfile.TemporaryDirectory(prefix=prefix, ignore_cleanup_errors=True)
        folder = Path(stack.enter_context(temporary))
        with contextlib.suppress(OSError):
            stack.enter_context(_locked(folder))
            for other in folder.parent.glob(f"{prefix}*"):
                _remove_if_abandoned(other)
        yield folder


def _remove_if_abandoned(folder: Path) -> None:
    with contextlib.suppress(OSError):
        # An empty one may be about to be locked.
        if folder.lstat().st_uid == posix.getuid() and any(folder.iterdir()):
            with _locked(folder):
                shutil.rmtree(folder)


@contextlib.contextmanager
def _locked(folder: Path) -> Iterator[None]:
    descriptor = os.open(folder, os.O_RDONLY)  # Windows refuses, so nothing is removed there
    try:
        if not lock_file(descriptor):
            raise BlockingIOError("The folder is in use.")
        yield
    finally:
        os.close(descriptor)
