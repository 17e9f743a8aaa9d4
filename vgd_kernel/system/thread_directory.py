"""A working directory for each thread.

On Linux, ``unshare(CLONE_FS)`` detaches a thread's working directory from that of other threads.
It is called before every change of directory, so a thread or process that was started in between
keeps the directory that it was started in. macOS and Windows have no such call, and Docker's
default seccomp profile denies it.
"""

import contextlib
import os
import sys
import threading
from collections.abc import Callable
from functools import cache

from vgd_kernel.system import patches

_CLONE_FS = 0x200

_NOWHERE = "/proc"
"""Replaces a deleted directory: it has no user files, and none can be created in it."""


@cache
def _unshare() -> Callable[[int], int] | None:
    if sys.platform != "linux":
        return None
    import ctypes

    try:
        unshare = ctypes.PyDLL(None).unshare  # keeps the GIL, which is slow to get back
    except OSError, AttributeError:
        return None
    results: list[int] = []
    probe = threading.Thread(target=lambda: results.append(unshare(_CLONE_FS)))
    probe.start()
    probe.join()
    return unshare if results == [0] else None


def is_supported() -> bool:
    """Return whether a thread can have its own working directory."""
    return _unshare() is not None


def directory() -> str:
    """Return this thread's working directory; empty if it was deleted."""
    try:
        return os.getcwd()  # noqa: PTH109 - on the hot path
    except OSError:
        return ""


def change(path: str) -> str:
    """Change the working directory of this thread alone, if supported; return the new one."""
    unshare = _unshare()
    if unshare is None or unshare(_CLONE_FS):
        return directory()
    patches.make_library_paths_absolute()
    with contextlib.suppress(OSError):
        os.chdir(path)
        return path
    os.chdir(_NOWHERE)
    return _NOWHERE


def follow(path: str) -> None:
    """Move this thread to the working directory of the thread that it works for."""
    if path != directory():
        change(path)
