"""Writes and reads the audit log file, which consists of append-only JSON lines.

All servers of a state folder share one file under a lock. A dedicated thread writes in order, so
that requests do not wait for the disk. Pending entries are flushed when the process exits.
"""

import asyncio
import itertools
import json
import logging
import os
import re
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, BinaryIO

from vgd_kernel.features.audit.chain import Entry, link
from vgd_kernel.features.audit.search import ChangeQuery, query_changes
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import BINARY, locked, sync_folder

FILE = "audit.jsonl"

TAIL_BYTES = 16_384
"""The size of the first read when looking for the last entry."""

_NUMBER = re.compile(rb'{"seq": (\d+)')
_FIELDS = frozenset(
    {"seq", "time", "who", "address", "space", "what", "result", "previous", "hash"}
)

logger = logging.getLogger(__name__)


class AuditLog:
    def __init__(self, folder: Path) -> None:
        self._file = folder / FILE
        self._lock = folder / "audit.lock"
        self._writer = ThreadPoolExecutor(max_workers=1, thread_name_prefix="audit")

    def note(
        self,
        what: str,
        result: int,
        *,
        who: str,
        address: str = "",
        space: str = "",
        permission: str = "",
        change: Mapping[str, Any] | None = None,
    ) -> None:
        """Queue an entry. If writing fails, the error and the entry are logged.

        Args:
            what: The attempted action, such as the method and path of a request.
            result: The outcome, as an HTTP status.
            who: The username; empty if unknown.
            space: The hub space, if any.
            change: Optional details: the resource's ``kind``, ``name`` and ``id``, the ``action``,
                and the changed fields ``before`` and ``after``.
        """
        fields = {
            "time": time.time(),
            "who": who,
            "address": address,
            "space": space,
            "permission": permission,
            "what": what,
            "result": result,
            **({"change": change} if change else {}),
        }
        self._writer.submit(self._append, fields)

    async def entries(self, after: int = 0, limit: int = 1000) -> list[Entry]:
        """Flush the queue, and return the entries after a number, oldest first.

        Raises:
            PlatformError: The file cannot be read.
        """
        reading = self._writer.submit(self._read, after, limit)
        return await asyncio.wrap_future(reading)

    async def changes(self, question: ChangeQuery) -> dict[str, Any]:
        """Flush the queue, and run `query_changes`; raise `PlatformError` on a read error."""
        await asyncio.wrap_future(self._writer.submit(lambda: None))
        return await asyncio.to_thread(query_changes, read_entries(self._file), question)

    def _append(self, fields: Mapping[str, Any]) -> None:
        try:
            with locked(self._lock):
                is_new = not self._file.exists()
                descriptor = os.open(
                    self._file, os.O_RDWR | os.O_APPEND | os.O_CREAT | BINARY, 0o600
                )
                with os.fdopen(descriptor, "a+b") as file:
                    line = json.dumps(link(fields, _last(file))) + "\n"
                    file.write(line.encode())
                    file.flush()
                    os.fsync(file.fileno())  # noqa: TID251 - it appends
                if is_new:
                    sync_folder(self._file.parent)
        except (OSError, ValueError, KeyError, TypeError) as error:
            logger.error("Cannot write to the audit log %s (%s): %s", self._file, error, fields)

    def _read(self, after: int, limit: int) -> list[Entry]:
        later = (entry for entry in read_entries(self._file, after) if entry["seq"] > after)
        return list(itertools.islice(later, limit))


def read_entries(file: Path, after: int = 0) -> Iterator[Entry]:
    """Yield the entries of a log or export, skipping most of those up to ``after``.

    Raises:
        PlatformError: It cannot be read, or a line is no entry.
    """
    try:
        with file.open("rb") as lines:
            for line in lines:
                number = _NUMBER.match(line)
                if line.strip() and not (number and int(number[1]) <= after):
                    try:
                        entry = json.loads(line)
                    except ValueError:
                        if number and not line.endswith(b"\n"):  # it is being written
                            return
                        raise
                    if missing := _FIELDS - entry.keys():
                        raise ValueError(f"an entry has no {', '.join(sorted(missing))}")
                    yield entry
    except FileNotFoundError:
        return
    except (OSError, ValueError, AttributeError) as error:
        raise PlatformError(
            f"Cannot read the audit log {file}: {error}. It must contain one JSON object per "
            "line. Move the file away, and find out who changed it."
        ) from error


def _last(file: BinaryIO) -> Entry | None:
    """Return the last entry, if any, and truncate an incomplete line left by a crash."""
    size, taken = file.seek(0, os.SEEK_END), TAIL_BYTES
    while True:
        start = max(0, size - taken)
        file.seek(start)
        whole, _, torn = file.read(size - start).rpartition(b"\n")
        before, _, last = whole.rpartition(b"\n")
        if before or start == 0:
            break
        taken *= 2
    if torn:
        file.truncate(size - len(torn))
    entry: Entry | None = json.loads(last) if last else None
    return entry
