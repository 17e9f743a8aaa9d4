"""Reads a user's file that may be an SQLite database in use.

Such a file must not be opened like others. Its latest commits are in the write-ahead log, and
closing it drops every POSIX lock that the process holds on it. Another process then deletes the log
that this one still commits to (https://sqlite.org/howtocorrupt.html).
"""

import errno
import hashlib
import sqlite3
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from io import BufferedReader, BytesIO
from pathlib import Path

from vgd_kernel.system.paths import file_uri
from vgd_kernel.system.sqlite import opened

SQLITE_HEADER = b"SQLite format 3\0"
SIDE_FILES = ("-wal", "-shm", "-journal")
"""The suffixes of the files that SQLite keeps beside a database."""

_MAX_IN_MEMORY_BYTES = 2**28
_MIN_PAGE_BYTES = 512
_PAGES_PER_STEP = 4096
"""Ctrl+C is handled between the steps of a copy."""


def write_ahead_log(path: Path) -> Path | None:
    """Return the log of a database, if it has one; a commit changes only that file."""
    log = Path(f"{path.resolve()}-wal")
    try:
        return log if log.is_file() else None
    except OSError:  # the name is too long
        return None


def is_database(path: Path) -> bool:
    """Detect a database with SQLite, which takes no locks here and drops none on closing."""
    size_bytes = path.stat().st_size
    if not size_bytes or size_bytes % _MIN_PAGE_BYTES:
        return False
    uri = f"{file_uri(path.absolute())}?mode=ro&immutable=1"
    try:
        with closing(sqlite3.connect(uri, uri=True)) as connection:
            connection.execute("PRAGMA schema_version")
    except sqlite3.Error as error:
        return error.sqlite_errorcode == sqlite3.SQLITE_CORRUPT  # also during a commit
    return True


def is_side_file(path: Path) -> bool:
    """Return whether a file belongs to a database beside it; patterns and folders skip it."""
    if not path.name.endswith(SIDE_FILES):
        return False
    database = path.parent / path.name.rpartition("-")[0]
    return database.is_file() and is_database(database)


def first_bytes(path: Path, count: int) -> bytes:
    """Return the start of a file, to detect its format; of a database, only `SQLITE_HEADER`."""
    if is_database(path):
        return SQLITE_HEADER[:count]
    with path.open("rb") as file:
        return file.read(count)


@contextmanager
def database_copy(path: Path) -> Iterator[Path]:
    """Yield a temporary copy of a database with all of its commits.

    Raises:
        sqlite3.Error: It is damaged, or stays locked.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-database-") as folder:
        copy = Path(folder) / "copy.sqlite"
        # not read-only: such a connection leaves the side files that it creates behind
        with opened(path, access="rw") as source, opened(copy) as target:
            source.execute("BEGIN")  # otherwise each write of another connection restarts the copy
            source.execute("SELECT count(*) FROM sqlite_master").fetchall()
            target.execute("PRAGMA synchronous=OFF")
            source.backup(target, pages=_PAGES_PER_STEP, progress=lambda *_: None)
        yield copy


@contextmanager
def open_content(path: Path) -> Iterator[BufferedReader | BytesIO]:
    """Open a file for reading; a database with a write-ahead log is read from a complete copy.

    Raises:
        OSError: It cannot be read.
    """
    if not (write_ahead_log(path) and is_database(path)):
        with path.open("rb") as file:
            yield file
        return
    try:
        if hasattr(sqlite3.Connection, "serialize") and path.stat().st_size < _MAX_IN_MEMORY_BYTES:
            # the bytes that the file has once it is closed; a copy has other counters in its header
            with opened(path, "BEGIN; SELECT count(*) FROM sqlite_master", access="rw") as database:
                content = database.serialize()
            yield BytesIO(content)
        else:
            with database_copy(path) as copy, copy.open("rb") as file:
                yield file
    except sqlite3.Error as error:
        raise OSError(errno.EIO, str(error), str(path)) from error


def file_digest(path: Path) -> str:
    """Return the SHA-256 of what `open_content` reads."""
    with open_content(path) as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
