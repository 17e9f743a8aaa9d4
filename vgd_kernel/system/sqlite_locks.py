"""Makes apsw and Python's ``sqlite3`` see each other's locks within one process.

apsw contains its own copy of SQLite. POSIX locks belong to a process, so SQLite's file layer, the
VFS, tracks its connections itself. With two copies, each takes itself for a file's only user: both
write at once, and the first to close deletes the write-ahead log that the other still commits to
(https://sqlite.org/howtocorrupt.html). So apsw opens its files through the VFS of ``sqlite3``.
"""

from __future__ import annotations

import _sqlite3
import ctypes
import sys
import threading
from contextlib import closing
from functools import cache

_NAME = "vgd-shared-locks"
_lock = threading.Lock()


class _Vfs(ctypes.Structure):
    """Version 3 of https://sqlite.org/c3ref/vfs.html; later versions only append fields."""

    _fields_ = (
        ("iVersion", ctypes.c_int),
        ("szOsFile", ctypes.c_int),
        ("mxPathname", ctypes.c_int),
        ("pNext", ctypes.c_void_p),
        ("zName", ctypes.c_void_p),
        ("pAppData", ctypes.c_void_p),
        ("xOpen", ctypes.c_void_p),
        ("other_methods", ctypes.c_void_p * 15),
    )


def shared_vfs() -> str | None:
    """Return the ``vfs`` for an `apsw.Connection`; None if this Python does not expose its own."""
    with _lock:
        return _register() if sys.platform == "linux" else None


def locks_are_shared() -> bool:
    """Tell whether both libraries can use a file at once; on Windows, locks belong to handles."""
    return shared_vfs() is not None or sys.platform == "win32"


@cache
def _register() -> str | None:
    import apsw

    def structure(name: str) -> _Vfs:
        pointer = ctypes.POINTER(_Vfs)()
        with closing(apsw.Connection(":memory:", vfs=name)) as empty:
            empty.file_control("main", apsw.SQLITE_FCNTL_VFS_POINTER, ctypes.addressof(pointer))
        return pointer.contents

    try:
        find = ctypes.CDLL(getattr(_sqlite3, "__file__", None)).sqlite3_vfs_find
    except (OSError, AttributeError):
        return None
    find.restype = ctypes.POINTER(_Vfs)
    theirs, own = find(b"unix").contents, structure("unix")
    # apsw only registers a VFS of its own class, so we replace the methods of one. It is never
    # freed, because threads may still use it while Python exits.
    ctypes.pythonapi.Py_IncRef(
        ctypes.py_object(apsw.VFS(_NAME, "unix", maxpathname=theirs.mxPathname))
    )
    shared = structure(_NAME)
    shared.other_methods = own.other_methods  # those of sqlite3 may be unable to load extensions
    shared.szOsFile, shared.pAppData, shared.xOpen = theirs.szOsFile, theirs.pAppData, theirs.xOpen
    return _NAME
