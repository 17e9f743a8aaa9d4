"""The outbox's durable queue (a `DurableLog`).

The queue ``NAME`` is the folder ``NAME.log``. It never reads the clock, so a clock jump affects
neither order nor content.
"""

import hashlib
import json
import logging
import sqlite3
import struct
import threading
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path

from vgd_kernel.features.edge.migrations import migrate_outbox
from vgd_kernel.features.edge.model import Stored
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.outboxes import open_outboxes
from vgd_kernel.system.durable_log import HEADER_BYTES, DurableLog, LogInUseError, Record
from vgd_kernel.system.files import write_private

READ_BYTES = 4 << 20
"""Approximate maximum size of one read."""

_TIME = struct.Struct("<d")
_OVERHEAD_BYTES = HEADER_BYTES + _TIME.size


logger = logging.getLogger(__name__)


class Outbox:
    """Implements `vgd_kernel.features.edge.model.Queue`, and is thread-safe."""

    def __init__(self, path: Path, run: str = "", notes: Path | None = None) -> None:
        """Open or create a run's queue. Raises PlatformError if it is unreadable or in use.

        While it is closed with items in it, a note in the folder ``notes`` says so.
        """
        self.damaged, self.run, self.problem = 0, run, ""
        self._path = path
        self._lock = threading.RLock()
        self._removed: set[int] = set()  # removed out of order
        with self._using_disk():
            folder = path.with_name(f"{path.name}.log")
            if folder.is_symlink():  # a sandbox has checked the path, not this sibling of it
                raise OSError(f"{folder.name} is a symbolic link")
            self._log = DurableLog(folder)
            try:
                self._log.create()
                migrate_outbox(path, self._log, partial(_append, self._log))
                self._gone = self._log.released
                self.folder = folder.absolute()
                self._note = notes and notes / hashlib.sha256(bytes(self.folder)).hexdigest()
                if self._note:
                    self._note.unlink(missing_ok=True)
            except BaseException:
                self._log.close()
                raise
        open_outboxes[id(self)] = self

    @contextmanager
    def _using_disk(self) -> Iterator[None]:
        try:
            with self._lock:
                yield
        except LogInUseError:
            raise PlatformError(
                f"The outbox {self._path} is in use by another flow or process. Stop the other "
                "one, or give this outbox its own file."
            ) from None
        except (OSError, sqlite3.Error) as error:
            raise PlatformError(
                f"Cannot use the outbox {self._path}: {error}. Check its permissions and the "
                "disk's free space."
            ) from None

    @property
    def count(self) -> int:
        """Other threads read this without the lock, so it must never be too low."""
        return self._log.last - self._gone

    @property
    def size_bytes(self) -> int:
        with self._lock:
            log = self._log
            return max(0, log.size_bytes - _OVERHEAD_BYTES * (log.last - log.released))

    def put(self, items: Sequence[tuple[float, bytes]]) -> None:
        with self._using_disk():
            _append(self._log, items)

    def first(self, limit: int) -> list[Stored]:
        with self._using_disk():
            while self.count:
                after = self._log.released
                records = self._log.read(after, READ_BYTES, limit + len(self._removed))
                if records and records[0].first == after + 1:
                    return [
                        Stored(number, _TIME.unpack_from(data)[0], data[_TIME.size :])
                        for expected, (number, _, data) in enumerate(records, after + 1)
                        if number == expected and number not in self._removed
                    ][:limit]
                upto = records[0].first - 1 if records else self._log.last
                logger.error("%d items in the outbox %s are corrupt", upto - after, self._path)
                self.damaged += upto - after
                self._release(upto)
            return []

    def remove(self, numbers: Collection[int]) -> None:
        """Remove items. One removed before an older item reappears after a restart."""
        with self._using_disk():
            log = self._log
            self._removed.update(it for it in numbers if log.released < it <= log.last)
            self._release(log.released)

    def _release(self, upto: int) -> None:
        while upto + 1 in self._removed:
            upto += 1
        try:
            self._log.release(upto)
        finally:
            self._removed = {number for number in self._removed if number > upto}
            self._gone = self._log.released + len(self._removed)

    def trim(self, size_bytes: int) -> int:
        with self._using_disk():
            before = self.count
            self._log.trim(size_bytes, overhead_bytes=_OVERHEAD_BYTES)
            self._release(self._log.released)
            return before - self.count

    def close(self) -> None:
        open_outboxes.pop(id(self), None)
        with self._lock, closing(self._log), suppress(OSError):
            if self._note and (count := self._log.last - self._log.released):
                self._note.parent.mkdir(parents=True, exist_ok=True)
                note = {"folder": str(self.folder), "run": self.run, "count": count}
                write_private(self._note, json.dumps(note).encode(), sync=False)


def _append(log: DurableLog, items: Sequence[tuple[float, bytes]]) -> None:
    numbered = enumerate(items, log.last + 1)
    if records := [Record(at, at, _TIME.pack(time_s) + data) for at, (time_s, data) in numbered]:
        log.append(records)
