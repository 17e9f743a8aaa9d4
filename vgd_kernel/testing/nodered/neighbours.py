"""Whether the other threads of this process, and the processes that it started, are at work."""

from __future__ import annotations

import os
import threading

_AT_WORK = (b"R", b"D", b"T")
"""States of proc_pid_stat(5): running or waiting for a core, waiting for a disk, stopped."""

_GUARDS = ("vgd-watchdog", "vgd-javascript")
"""Threads that wake up many times a second, and that no case waits for."""


class Neighbours:
    """Detects busy threads and child processes in ``/proc``. Without it, none are busy."""

    def __init__(self) -> None:
        self._own = {str(os.getpid())}
        self._seen: set[str] = set()
        self._working = ""

    def are_at_work(self) -> bool:
        """Return whether any thread other than the caller's is busy."""
        if not (self._working and _is_at_work(self._working)):
            self._working = next(filter(_is_at_work, self._threads()), "")
        return bool(self._working)

    def _threads(self) -> list[str]:
        skipped = {str(each.native_id) for each in threading.enumerate() if each.name in _GUARDS}
        skipped.add(str(threading.get_native_id()))
        return [
            f"{pid}/task/{id}"
            for pid in self._family()
            for id in _listed(f"{pid}/task")
            if id not in skipped
        ]

    def _family(self) -> set[str]:
        names = set(_listed(""))
        parents = {pid: _stat(pid)[1].decode() for pid in names - self._seen if pid.isdigit()}
        self._seen = names
        self._own &= names
        while children := [pid for pid, parent in parents.items() if parent in self._own]:
            self._own.update(children)
            parents = {pid: parent for pid, parent in parents.items() if pid not in self._own}
        return self._own


def _is_at_work(thread: str) -> bool:
    return _stat(thread)[0] in _AT_WORK


def _stat(path: str) -> list[bytes]:
    """Return the state, the parent and the rest. They are empty if the task has exited."""
    try:
        with open(f"/proc/{path}/stat", "rb", buffering=0) as file:  # noqa: PTH123 - half the time
            return file.read(256).rpartition(b")")[2].split(None, 2) or [b"", b""]
    except OSError:
        return [b"", b""]


def _listed(path: str) -> list[str]:
    try:
        return os.listdir(f"/proc/{path}")  # noqa: PTH208 - names are all that is needed
    except OSError:
        return []
