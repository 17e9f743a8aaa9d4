"""Copies what the processes of a run print into its log, up to a limit."""

from __future__ import annotations

import contextlib
import os
import select
import threading
from pathlib import Path

MOST_LOG_BYTES = 10_000_000
"""The log of a run is truncated at this size, over all of its tries."""

TAIL_BYTES = 64_000
"""The end of a truncated log is appended when the try ends: it has the error."""

_PIPE_BYTES = 1 << 20
"""The most that a pipe holds on Linux."""


class RunLog:
    """A thread that drains a pipe into a file.

    It runs in the process that started the run, so it also gets the last words of one that crashes.
    """

    def __init__(self, pipe: int, path: Path) -> None:
        """Start to copy; this takes over the reading end of the pipe."""
        self._pipe, self._path = pipe, path
        self._woken, self._wake = os.pipe()
        self._written = threading.Event()
        self._tail = b""
        self._is_truncated = False
        threading.Thread(target=self._copy, name="vgd-run-log", daemon=True).start()

    def finish(self) -> None:
        """Block until all that was printed so far is in the file; call it once."""
        os.close(self._wake)
        self._written.wait()

    def _copy(self) -> None:
        poll = select.poll()
        poll.register(self._pipe, select.POLLIN)
        poll.register(self._woken, select.POLLIN)
        self._append(b"")  # a run that prints nothing has an empty log
        try:
            while self._woken not in (ready := dict(poll.poll())):
                if not self._take():
                    poll.unregister(self._pipe)
            if self._pipe in ready:
                self._take()
            if self._tail:
                self._append(b"[vgd: the end of the output follows.]\n" + self._tail)
        finally:
            self._written.set()
            os.close(self._woken)
        # a program that the run left behind would get SIGPIPE if nobody read
        while os.read(self._pipe, _PIPE_BYTES):
            pass
        os.close(self._pipe)

    def _take(self) -> bool:
        """Move what the pipe holds to the file; False when it is closed."""
        chunk = os.read(self._pipe, _PIPE_BYTES)
        if self._is_truncated:
            self._tail = (self._tail + chunk)[-TAIL_BYTES:]
        elif chunk:
            room = max(0, MOST_LOG_BYTES - self._append(b""))
            self._append(chunk[:room])
            if len(chunk) > room:
                self._is_truncated, self._tail = True, chunk[room:][-TAIL_BYTES:]
                limit = f"{MOST_LOG_BYTES / 1e6:g} MB"
                self._append(f"\n[vgd: log truncated at its limit of {limit}.]\n".encode())
        return bool(chunk)

    def _append(self, data: bytes) -> int:
        """Append to the file and return its size. A full disk must not block the run."""
        with contextlib.suppress(OSError), self._path.open("ab") as file:
            file.write(data)
            return file.tell()
        return 0


__all__ = ("MOST_LOG_BYTES", "TAIL_BYTES", "RunLog")
