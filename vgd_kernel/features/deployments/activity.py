"""Records the flow that each worker thread executes; readable in a hang or after a crash.

The worker writes the IDs into shared memory, one slot per thread; slot 0 is the event loop's. A
server on the same machine opens that memory through ``/proc`` and keeps it after the process ends.
A worker with a data directory also finds the record of its previous process, and reports it to a
server on any machine. This needs Linux; elsewhere the record is empty.
"""

import contextlib
import itertools
import mmap
import os
import threading
from pathlib import Path

from vgd_kernel.system import posix
from vgd_kernel.system.files import anonymous_file, read_at
from vgd_kernel.system.host import HAS_PROCFS

SLOT_BYTES = 256
SLOTS = 128
"""Further threads share slots, which at worst hides one of them."""

_NAME = "vgd-activity"
_SHARED_MEMORY = Path("/dev/shm")  # noqa: S108 - the file is created exclusively


class Activity:
    """Writes the activity record in the worker. Create it on the event loop's thread.

    Attributes:
        descriptor: The file descriptor of the record; None where there is no record.
        at_last_exit: The replicas that were executing when the previous process ended.
    """

    def __init__(self, key: str = "") -> None:
        """Create the record; with a ``key``, the next process with that key finds it."""
        self.descriptor: int | None = None
        self.at_last_exit: frozenset[str] = frozenset()
        self._path: Path | None = None
        self._memory: mmap.mmap | bytearray = bytearray(SLOTS * SLOT_BYTES)
        self._slots = itertools.cycle(range(SLOT_BYTES, SLOTS * SLOT_BYTES, SLOT_BYTES))
        self._thread = threading.local()
        self._thread.offset = 0
        if HAS_PROCFS:
            with contextlib.suppress(OSError):
                self._share(
                    self._replace_file(key) if key else anonymous_file(_NAME, _SHARED_MEMORY)
                )

    def _replace_file(self, key: str) -> int:
        path = _SHARED_MEMORY / f"{_NAME}-{posix.getuid()}-{key}"
        with contextlib.suppress(FileNotFoundError):
            status = path.lstat()
            if status.st_uid == posix.getuid():
                self.at_last_exit = _active(path.read_bytes())
            path.unlink()  # a server may still read the old one
        descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600)
        self._path = path
        return descriptor

    def _share(self, descriptor: int) -> None:
        try:
            os.write(descriptor, self._memory)  # allocates it: a write to a hole could crash
            self._memory = mmap.mmap(descriptor, len(self._memory))
        except OSError, ValueError:
            os.close(descriptor)
        else:
            self.descriptor = descriptor
            posix.register_at_fork(after_in_child=self._detach)

    def _detach(self) -> None:
        self._memory = bytearray(SLOTS * SLOT_BYTES)

    def mark(self, replica: str) -> None:
        """Record what this thread executes from now on; empty for no flow."""
        try:
            offset = self._thread.offset
        except AttributeError:
            offset = self._thread.offset = next(self._slots)
        text = replica.encode(errors="replace")[: SLOT_BYTES - 1] + b"\0"
        self._memory[offset : offset + len(text)] = text

    def close(self) -> None:
        self._detach()
        if self.descriptor is not None:
            os.close(self.descriptor)
            self.descriptor = None
        if self._path is not None:
            self._path.unlink(missing_ok=True)


class ActivityReader:
    """Reads the activity record from a server on the worker's machine."""

    def __init__(self, pid: int, descriptor: int | None) -> None:
        self._descriptor: int | None = None
        if descriptor is not None:
            path = Path(f"/proc/{pid:d}/fd/{descriptor:d}")
            with contextlib.suppress(OSError):
                if _NAME in path.readlink().name:
                    self._descriptor = os.open(path, os.O_RDONLY | posix.O_NONBLOCK)

    def read(self) -> frozenset[str] | None:
        """Return the replicas that are executing, or were at the exit; None if that is unknown."""
        if self._descriptor is not None:
            with contextlib.suppress(OSError):
                return _active(read_at(self._descriptor, SLOTS * SLOT_BYTES, 0))
        return None

    def close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None


def _active(record: bytes) -> frozenset[str]:
    """Return the event loop's replica, or else those of other threads, which often only wait."""
    slots = (record[at : at + SLOT_BYTES] for at in range(0, len(record), SLOT_BYTES))
    ids = [slot.partition(b"\0")[0].decode(errors="replace") for slot in slots]
    return frozenset(filter(None, ids[:1] if any(ids[:1]) else ids))
