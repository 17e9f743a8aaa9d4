"""A server's SQLite replica: replays log entries, and exports and restores snapshots.

It replays statements, including migrations, without knowing the schema. A server on an older
version therefore has the whole state, although it cannot lead.
"""

import sqlite3
import threading
from collections.abc import Mapping
from contextlib import closing, suppress
from pathlib import Path

from vgd_kernel.features.servers.log import decode
from vgd_kernel.services.store.migrations import LOCAL_TABLES
from vgd_kernel.system.sqlite import ERASE, connect, erase_old_content

NOTHING = -1
"""The position of a file that needs a snapshot first."""

_WRONG_STATE = frozenset({sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_CORRUPT})


class DivergedError(Exception):
    """An entry has a different effect here than it had on the leader."""


class Replica:
    """A dedicated, thread-safe connection to the file."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._lock = threading.Lock()
        self._must_erase = False
        self._connection = connect(path, autocommit=True)
        path.chmod(0o600)
        for pragma in ("journal_mode=WAL", "synchronous=FULL", "foreign_keys=ON"):
            self._connection.execute(f"PRAGMA {pragma}")

    def position(self) -> tuple[int, int]:
        """Return the index of the last entry in the file, or `NOTHING`, and its schema version."""
        with self._lock:
            (schema,) = self._connection.execute("PRAGMA user_version").fetchone()
            return _applied(self._connection), schema

    def begin(self) -> None:
        """Mark the file's current content as the state before the first entry."""
        with self._lock:
            self._connection.executescript(
                "BEGIN IMMEDIATE; DROP TABLE IF EXISTS replica;"
                "CREATE TABLE replica (applied INTEGER NOT NULL); INSERT INTO replica VALUES (0);"
                "COMMIT"
            )

    def apply(self, entries: Mapping[int, bytes]) -> None:
        """Replay entries, by their indexes, in one transaction.

        Raises:
            DivergedError: This file is not what the leader's was.
            sqlite3.Error: It cannot be written.
        """
        with self._lock:
            try:
                self._connection.execute("BEGIN IMMEDIATE")
                applied = _applied(self._connection)
                while applied + 1 in entries:  # a commit of our last term may have come between
                    applied += 1
                    self._replay(applied, entries[applied])
                self._connection.execute("UPDATE replica SET applied = ?", (applied,))
                self._connection.execute("COMMIT")
            finally:
                if self._connection.in_transaction:
                    self._connection.execute("ROLLBACK")
            if self._must_erase:
                with suppress(sqlite3.OperationalError):  # tried again after the next entry
                    self._must_erase = not erase_old_content(self._connection)

    def _replay(self, index: int, entry: bytes) -> None:
        for sql, parameters, changed_rows in decode(entry):
            self._must_erase |= sql == ERASE
            try:
                cursor = self._connection.execute(sql, parameters)
                cursor.fetchall()
            except sqlite3.Error as error:
                if error.sqlite_errorcode & 0xFF in _WRONG_STATE:
                    raise DivergedError(f"entry {index} fails here: {error}") from None
                raise
            if min(changed_rows, cursor.rowcount) >= 0 and cursor.rowcount != changed_rows:
                raise DivergedError(
                    f"entry {index} changes {cursor.rowcount} rows here instead of {changed_rows}"
                )

    def export(self, target: Path) -> int:
        """Write a snapshot without the local-only rows, and return its position."""
        with (
            closing(connect(self.path, autocommit=True)) as source,
            closing(connect(target, autocommit=True)) as copy,
        ):
            source.backup(copy)  # page by page, so rowids stay what they are; VACUUM would not
            copy.execute("PRAGMA journal_mode=OFF")
            copy.execute("PRAGMA secure_delete=ON")
            tables = {name for (name,) in copy.execute("SELECT name FROM sqlite_master")}
            for table in tables.intersection(LOCAL_TABLES):
                copy.execute(f"DELETE FROM {table}")  # noqa: S608 - constant names
            return _applied(copy)

    def restore(self, snapshot: Path) -> None:
        """Replace the file's content with a snapshot, in one transaction."""
        with closing(connect(snapshot, autocommit=True)) as source, self._lock:
            source.backup(self._connection)
            self._connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")  # the old pages go, too

    def close(self) -> None:
        with self._lock:
            self._connection.close()


def _applied(connection: sqlite3.Connection) -> int:
    if not connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'replica'").fetchall():
        return NOTHING
    return int(connection.execute("SELECT applied FROM replica").fetchall()[0][0])
