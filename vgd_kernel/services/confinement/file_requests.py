"""Performs file operations for sandboxed Python code, after checking them with the guard.

Landlock can grant only entire folders, including hidden files. A worker therefore has no access to
the flow's files and requests each one (`inside.files`). Every argument is untrusted.
"""

# ruff: noqa: PTH102, PTH105, PTH107, PTH112, PTH114, PTH116, PTH118 - as the worker calls them

from __future__ import annotations

import errno
import io
import os
import stat
from collections.abc import Callable
from typing import Any

from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard
from vgd_kernel.system import posix

_WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND


class FileRequests:
    """Carries out the file operations of one node; relative paths start at the flow's folder."""

    def __init__(self, guard: PolicyGuard) -> None:
        self._guard = guard

    def perform(self, operation: str, arguments: list[Any]) -> Any:
        """Return the result of an operation. Blocks.

        Raises:
            SandboxError: The guard refuses it.
            OSError: It failed.
        """
        operations: dict[str, Callable[..., Any]] = {
            "open": self._open,
            "stat": lambda name: _status(os.stat(self._path(name))),
            "list": self._list,
            "mkdir": self._make_folder,
            "remove": lambda name: os.remove(self._entry(name)),
            "rename": self._rename,
        }
        return operations[operation](*arguments)

    def _path(self, name: str, *, write: bool = False) -> str:
        path = os.path.join(self._guard.folder, name)
        self._guard.check_path(path, write=write)
        return os.path.realpath(path)

    def _entry(self, name: str) -> str:
        """Return a plain file that may be removed or renamed; a folder may hold hidden files."""
        path, real = os.path.join(self._guard.folder, name), self._path(name, write=True)
        if os.path.islink(path) or os.path.isdir(real):
            raise OSError(errno.EPERM, "The sandbox can remove and rename only regular files")
        return real

    def _open(self, name: str, flags: int) -> io.FileIO:
        path = self._path(name, write=bool(flags & _WRITING))
        flags = (
            flags & (_WRITING | os.O_EXCL) | posix.O_NOFOLLOW | posix.O_NONBLOCK | posix.O_NOCTTY
        )
        descriptor = os.open(path, flags, 0o666)
        if not stat.S_ISREG(mode := os.fstat(descriptor).st_mode):
            os.close(descriptor)
            number = errno.EISDIR if stat.S_ISDIR(mode) else errno.EPERM
            raise OSError(number, os.strerror(number))
        return io.FileIO(descriptor)  # which is closed even if the worker is gone by then

    def _list(self, name: str) -> list[tuple[str, bool]]:
        with os.scandir(self._path(name)) as entries:
            return [(e.name, e.is_dir()) for e in entries if self._guard.allows_path(e.path)]

    def _make_folder(self, name: str) -> None:
        existed = os.path.lexists(os.path.join(self._guard.folder, name))
        path = self._path(name, write=True)  # this creates the output folder
        if existed or not os.path.isdir(path):
            os.mkdir(path)

    def _rename(self, old: str, new: str) -> None:
        os.replace(self._entry(old), self._entry(new))  # noqa: TID251 - confined code asked for it


def _status(status: os.stat_result) -> list[Any]:
    times = {name: getattr(status, name) for name in dir(status) if "time" in name}
    return [list(status), times]
