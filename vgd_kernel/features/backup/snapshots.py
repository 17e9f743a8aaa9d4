"""Consistent copies of files that are being written.

Closing a file releases all of the process's POSIX locks on it, including SQLite's. A backup
therefore runs in a separate process, never in one that has the stores open.
"""

from __future__ import annotations

import contextlib
import io
import os
import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from vgd_kernel.system.files import without_links
from vgd_kernel.system.live_files import SQLITE_HEADER, database_copy

SMALL_BYTES = 8 * 1024 * 1024
"""A file up to this size is read into memory, and reread if it changed meanwhile."""

TRIES = 5


@dataclass(slots=True)
class Snapshot:
    """The content of one file, for the archive.

    Attributes:
        data: Has at least ``size_bytes`` bytes, unless the file shrinks.
        status: The file's owner, mode and modification time.
        is_database: Whether SQLite made the copy.
        is_torn: Whether the file changed during the read; set when the ``with`` block exits.
    """

    data: IO[bytes]
    size_bytes: int
    status: os.stat_result
    is_database: bool = False
    is_torn: bool = False


@contextlib.contextmanager
def snapshot(path: Path) -> Iterator[Snapshot]:
    """Yield a consistent copy of a regular file.

    Raises:
        OSError: It cannot be read, or has become a link.
        sqlite3.Error: It is a database that is damaged, or stays locked.
    """
    with _open(path) as file:
        status = os.fstat(file.fileno())
        is_database = file.read(len(SQLITE_HEADER)) == SQLITE_HEADER
    with _of_database(path, status) if is_database else of_bytes(path) as content:
        yield content


@contextlib.contextmanager
def of_bytes(path: Path) -> Iterator[Snapshot]:
    """Yield the raw bytes of a regular file, even if it is a database."""
    with _open(path) as file:
        for _ in range(TRIES):
            status = os.fstat(file.fileno())
            if status.st_size > SMALL_BYTES:
                content = Snapshot(file, status.st_size, status)
                file.seek(0)
                yield content
                content.is_torn = _has_changed(file, status)
                return
            file.seek(0)
            data = file.read(status.st_size)
            if not (is_torn := _has_changed(file, status)):
                break
        yield Snapshot(io.BytesIO(data), len(data), status, is_torn=is_torn)


@contextlib.contextmanager
def _of_database(path: Path, status: os.stat_result) -> Iterator[Snapshot]:
    with database_copy(path) as copy:
        if not os.path.samestat(status, path.lstat()):
            raise sqlite3.OperationalError("it was replaced by another file")
        with copy.open("rb") as file:
            yield Snapshot(file, copy.stat().st_size, status, is_database=True)


def _open(path: Path) -> IO[bytes]:
    """Open without following a link, and without waiting for a pipe that has taken its place."""
    return open(path, "rb", opener=without_links)


def _has_changed(file: IO[bytes], before: os.stat_result) -> bool:
    now = os.fstat(file.fileno())
    return (now.st_mtime_ns, now.st_size) != (before.st_mtime_ns, before.st_size)
