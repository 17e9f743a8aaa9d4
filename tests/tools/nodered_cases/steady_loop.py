"""An event loop whose clock pauses while work is running, for timing-sensitive cases.

A case may require that a message follows another after 20 ms, with a timer firing in between. On a
busy machine, the first message could still be in flight when the second is due. Here time passes
only while the loop waits, and never by more than it asked for, so earlier events finish before
later ones on any machine. On Linux, it also pauses while other threads or child processes are busy.
"""

import asyncio
import os
import selectors
import threading
from time import monotonic, thread_time

BUSY_S = 2.0
"""After this much uninterrupted CPU time the clock runs anyway, so that cycles end."""

CHECK_S = 0.01
"""The most loop time between two checks of threads and processes. One takes up to 1 ms."""

PAUSE_S = 0.02
"""The real time between two checks while they are busy."""

MAX_PAUSE_S = 20.0
"""The clock resumes after they have been busy this long, because one may never finish."""


class _TimedSelector(selectors.DefaultSelector):
    """A selector that adds up the time that the loop has waited, in ``passed_s``."""

    def __init__(self) -> None:
        super().__init__()
        self.passed_s = 0.0
        self._seen_cpu_s = self._rested_cpu_s = thread_time()
        self._neighbours = BusyDetector()
        self._look_s = 0.0
        self._stood_s = 0.0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        """Wait for at most the requested time."""
        cpu_s = thread_time()
        if cpu_s - self._rested_cpu_s > BUSY_S:
            self.passed_s += cpu_s - self._seen_cpu_s
        self._seen_cpu_s = cpu_s
        if timeout is not None and timeout <= 0:
            return super().select(0)
        self._rested_cpu_s = cpu_s
        if self._is_paused():
            began_s = monotonic()
            ready = super().select(PAUSE_S)
            self._stood_s += min(monotonic() - began_s, PAUSE_S)
            return ready
        max_s, began_s = min(timeout or CHECK_S, CHECK_S), monotonic()
        ready = super().select(max_s)
        self.passed_s += min(monotonic() - began_s, max_s)
        return ready

    def _is_paused(self) -> bool:
        if self.passed_s < self._look_s:
            return False
        if not self._neighbours.are_at_work():
            self._stood_s = 0.0
        elif self._stood_s < MAX_PAUSE_S:
            return True
        self._look_s = self.passed_s + CHECK_S
        return False


class SteadyLoop(asyncio.SelectorEventLoop):
    """An event loop with a pausing clock. Other threads and processes sleep in real time."""

    def __init__(self) -> None:
        self._waits = _TimedSelector()
        super().__init__(self._waits)

    def time(self) -> float:
        """Return how many seconds the loop has waited."""
        return self._waits.passed_s


_AT_WORK = (b"R", b"D", b"T")
"""States of proc_pid_stat(5): running or waiting for a core, waiting for a disk, stopped."""

_GUARDS = ("vgd-watchdog", "vgd-javascript")
"""Threads that wake up many times a second, and that no case waits for."""


class BusyDetector:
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
