"""SQLite files: connections, a lock, and `Database`, which adds migrations and replication.

What a `Database` has committed survives ``kill -9`` (write-ahead log) and a power cut
(``synchronous=FULL``). All calls are blocking and thread-safe; on an event loop they go through
``asyncio.to_thread``.

SQLite 3.34 is enough, which RHEL 9 has. Tables are STRICT where SQLite knows that (3.37); elsewhere
they are made without it, and a file that a newer SQLite has made is refused with that reason.

With several servers a `Sequencer` gets the statements of each transaction before its ``COMMIT``,
and the others replay them. So a statement must change the same rows wherever it runs: times and
random values come in as parameters. The number of changed rows is recorded with it, so a replica
that differs is noticed.
"""

import sqlite3
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any, Literal, NamedTuple, Protocol, cast

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.paths import file_uri

STRICT_SINCE = (3, 37, 0)
"""The first version of SQLite with STRICT tables, which enforce column types."""

WAIT_S = 10
"""The busy timeout: how long to wait for another writer of the same file."""

ERASE = "PRAGMA secure_delete=ON"
"""A statement that changes no row; a replica that replays it calls `erase_old_content`."""

DATA_VERSIONS = "CREATE TABLE data_version (kind TEXT PRIMARY KEY, version INTEGER NOT NULL) STRICT"
"""The schema migration that `Database.migrate_data` needs."""

_DISK_FAULTS = frozenset({sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR, sqlite3.SQLITE_READONLY})

Parameters = Sequence[Any] | Mapping[str, Any]

Access = Literal["create", "rw", "ro"]
"""Whether a missing file is created; if not, whether the file may be written."""


class UnwritableError(PlatformError, sqlite3.OperationalError):
    """A transaction could not be written and was rolled back."""


def connect(
    path: Path,
    setup: str = "",
    *,
    access: Access = "create",
    autocommit: bool = False,
    wait_s: float | None = None,
) -> sqlite3.Connection:
    """Open a file without changing its journal mode or schema version; any thread may use it.

    Args:
        path: The file.
        setup: A script to run first, such as pragmas and ``CREATE TABLE IF NOT EXISTS``.
        access: See `Access`. A read-only connection leaves the side files that it creates behind.
        autocommit: Only an explicit ``BEGIN`` starts a transaction.
        wait_s: How long to wait for another writer; `WAIT_S` by default.

    Raises:
        sqlite3.Error: The file cannot be opened, or the script fails.
    """
    connection = sqlite3.connect(
        path if access == "create" else f"{file_uri(path.absolute())}?mode={access}",
        timeout=WAIT_S if wait_s is None else wait_s,
        isolation_level=None if autocommit else "DEFERRED",
        check_same_thread=False,
        uri=access != "create",
    )
    try:
        connection.executescript(setup)
    except sqlite3.Error:
        connection.close()
        raise
    return connection


@contextmanager
def opened(
    path: Path, setup: str = "", *, access: Access = "create", wait_s: float | None = None
) -> Iterator[sqlite3.Connection]:
    """`connect` for one block: commit if it succeeds, roll back if it raises, and close."""
    with closing(connect(path, setup, access=access, wait_s=wait_s)) as connection, connection:
        yield connection


def enable_wal(connection: sqlite3.Connection) -> None:
    """Switch to WAL mode. Retry, because SQLite ignores the busy timeout for this."""
    until = time.monotonic() + WAIT_S
    while True:
        try:
            connection.execute("PRAGMA journal_mode=WAL")
            return
        except sqlite3.OperationalError as error:
            busy = error.sqlite_errorcode & 0xFF == sqlite3.SQLITE_BUSY
            if not busy or time.monotonic() > until:
                raise
            time.sleep(0.01)


def lock(path: Path) -> sqlite3.Connection | None:
    """Lock a file until the connection closes or the process exits; None if it is locked.

    Unlike `vgd_kernel.system.files.lock_file` this works on Windows too, and it both excludes other
    threads and is not inherited by forked children.
    """
    connection = connect(path, autocommit=True, wait_s=0)
    try:
        connection.execute("PRAGMA journal_mode = MEMORY")  # a full disk has no room for a journal
        connection.execute("BEGIN EXCLUSIVE")
    except sqlite3.OperationalError:
        connection.close()
        return None
    return connection


def erase_old_content(connection: sqlite3.Connection) -> bool:
    """Rewrite a file and empty its write-ahead log, so that nothing deleted remains in either.

    The rowids of tables with a primary key or another index stay. Returns False if a reader kept
    the log from being emptied.

    Raises:
        sqlite3.Error: The file is locked, or the disk has no room for a copy of it.
    """
    connection.execute("VACUUM")
    is_busy, _, _ = connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
    return not is_busy


class Statement(NamedTuple):
    """A statement that ran; ``changed_rows`` is -1 where SQLite does not count them."""

    sql: str
    parameters: Parameters
    changed_rows: int


class Sequencer(Protocol):
    """Puts the transactions of the leading server into the log that all servers apply."""

    def admit(self) -> None:
        """Wait until this server may write; `UnwritableError` says why it may not."""

    def append(self, index: int, statements: Sequence[Statement]) -> None:
        """Return when a majority has a transaction on disk; else raise `UnwritableError`."""

    def fail(self, reason: str) -> None:
        """Report that this server's file cannot be written, so another server must lead."""


class Rows:
    """A fully fetched cursor; with ``RETURNING``, the row count is only right at the end."""

    def __init__(self, cursor: sqlite3.Cursor) -> None:
        self._rows = iter(cursor.fetchall())
        self.rowcount = cursor.rowcount
        self.lastrowid = cursor.lastrowid
        self.description = cursor.description

    def __iter__(self) -> Iterator[Any]:
        return self._rows

    def fetchone(self) -> Any:
        return next(self._rows, None)

    def fetchall(self) -> list[Any]:
        return list(self._rows)


class Recorder:
    """Wraps a connection during a transaction, and records the statements that change data."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._statements: list[Statement] = []

    def execute(self, sql: str, parameters: Parameters = ()) -> Rows:
        rows = Rows(self._connection.execute(sql, parameters))
        if rows.rowcount != 0 and sql.lstrip()[:6].upper() != "SELECT":
            values = dict(parameters) if isinstance(parameters, Mapping) else tuple(parameters)
            self._statements.append(Statement(sql, values, rows.rowcount))
        return rows

    def executemany(self, sql: str, rows: Iterable[Parameters]) -> Rows:
        total = Rows(self._connection.cursor())
        total.rowcount = sum(self.execute(sql, parameters).rowcount for parameters in rows)
        return total

    def submit(self, sequencer: Sequencer) -> bool:
        """Append the recorded statements to the log; return False if there are none."""
        if not self._statements:
            return False
        self._connection.execute("UPDATE replica SET applied = applied + 1")
        (index,) = self._connection.execute("SELECT applied FROM replica").fetchone()
        sequencer.append(index, self._statements)
        return True


class Database:
    """An open SQLite file at the newest schema version."""

    def __init__(
        self,
        path: Path,
        migrations: Sequence[str],
        *,
        sequencer: Sequencer | None = None,
    ) -> None:
        """Open or create the file, and migrate it.

        Args:
            migrations: One script per schema version.
            sequencer: Commits on several servers, migrations included; None with one server.

        Raises:
            PlatformError: It is not a database of VGD, or of a newer VGD.
        """
        self.path = path
        self.written = 0
        self._lock = threading.RLock()
        self._sequencer = sequencer
        try:
            path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            self._connection = connect(path, autocommit=True)
        except (sqlite3.Error, OSError) as error:
            raise _unusable(path, error) from None
        try:
            path.chmod(0o600)
            enable_wal(self._connection)
            self._connection.execute("PRAGMA synchronous=FULL")
            self._connection.execute("PRAGMA foreign_keys=ON")
            self._migrate(migrations)
        except PlatformError:
            self._connection.close()
            raise
        except (sqlite3.DatabaseError, OSError) as error:
            self._connection.close()
            raise _unusable(path, error) from None

    def _version(self) -> int:
        return int(self._connection.execute("PRAGMA user_version").fetchone()[0])

    def _migrate(self, migrations: Sequence[str]) -> None:
        if (version := self._version()) > len(migrations):
            raise PlatformError(
                f"{self.path} has schema version {version}, but this version supports up to "
                f"{len(migrations)}. It was written by a newer VisualGridDev; upgrade this "
                "installation."
            )
        if version < len(migrations):
            with self.transaction() as connection:
                # read the version again, because another process may have migrated meanwhile
                for number in range(self._version(), len(migrations)):
                    for statement in _statements(migrations[number]):
                        connection.execute(statement)
                    connection.execute(f"PRAGMA user_version={number + 1}")

    def migrate_data[T](self, kind: str, steps: Sequence[Callable[[T], None]], subject: T) -> None:
        """Run the numbered migrations of a kind of data that have not run on this file yet.

        They are for what SQL cannot do, and need the table `DATA_VERSIONS`. A step commits by
        itself and is repeated after an interruption, so it must be idempotent.

        Raises:
            PlatformError: A step has failed, or the data is of a newer VGD.
        """
        rows = self.read("SELECT version FROM data_version WHERE kind = ?", (kind,))
        version = rows[0][0] if rows else 0
        if version > len(steps):
            raise PlatformError(
                f"The {kind} in {self.path} were written by a newer VisualGridDev; upgrade this "
                "installation."
            )
        for number, step in enumerate(steps[version:], version + 1):
            step(subject)
            with self.transaction() as connection:
                connection.execute(
                    "INSERT INTO data_version VALUES (?, ?) "
                    "ON CONFLICT (kind) DO UPDATE SET version = max(version, excluded.version)",
                    (kind, number),
                )

    @contextmanager
    def transaction(self, *, local: bool = False) -> Iterator[sqlite3.Connection]:
        """Run statements in a transaction, which is rolled back if the block raises.

        Args:
            local: The rows stay on this server when there are several; see `LOCAL_TABLES`.

        Raises:
            UnwritableError: The disk is full or cannot be written, or too few servers answer.
        """
        if not local and (waited_for := self._sequencer) is not None:
            waited_for.admit()  # before the lock, so that other threads are not blocked
        with self._lock:
            sequencer = None if local else self._sequencer
            outcome = "Nothing was changed."
            try:
                self._connection.execute("BEGIN IMMEDIATE")
                if sequencer is None:
                    yield self._connection
                else:
                    recorder = Recorder(self._connection)
                    yield cast("sqlite3.Connection", recorder)
                    if recorder.submit(sequencer):
                        outcome = "The other servers have saved the change."
                try:
                    self._connection.execute("COMMIT")
                except BaseException as error:
                    if sequencer is not None:  # the log may be ahead of this file now
                        sequencer.fail(f"{self.path} cannot be written: {error}")
                    raise
                self.written += 1
            except BaseException as error:
                if self._connection.in_transaction:  # a full disk ends it before
                    self._connection.execute("ROLLBACK")
                if isinstance(error, sqlite3.OperationalError) and not isinstance(
                    error, UnwritableError
                ):
                    if sequencer is not None and _code(error) in _DISK_FAULTS:
                        sequencer.fail(f"{self.path} cannot be written: {error}")
                    raise UnwritableError(
                        f"{self.path} cannot be written: {error}; {_advice(error)} {outcome}"
                    ) from error
                raise

    def erase_old_content(self) -> None:
        """Call `erase_old_content` here and on the other servers.

        Raises:
            PlatformError: It must be repeated.
        """
        with self.transaction() as connection:
            connection.execute(ERASE)
        with self._lock, suppress(sqlite3.OperationalError):
            if erase_old_content(self._connection):
                return
        raise PlatformError(
            f"Old passwords cannot be erased from {self.path}, because it is in use or its disk is "
            "full. Close other programs that read it, or free up disk space, and try again."
        )

    def sequence_by(self, sequencer: Sequencer | None) -> None:
        """Replicate later transactions through a sequencer; None commits only locally."""
        with self._lock:
            self._sequencer = sequencer

    def read(self, query: str, parameters: Sequence[Any] = ()) -> list[tuple[Any, ...]]:
        """Return all rows of a query; it does not wait for a commit on other servers."""
        if self._lock.acquire(blocking=self._sequencer is None):
            try:
                return self._connection.execute(query, parameters).fetchall()
            finally:
                self._lock.release()
        with opened(self.path) as reader:
            return reader.execute(query, parameters).fetchall()

    def close(self) -> None:
        """Close the file; this does nothing if it is already closed."""
        with self._lock:
            self._connection.close()


def _statements(script: str) -> Iterator[str]:
    """Split a script into statements, because `executescript` would end the transaction."""
    if sqlite3.sqlite_version_info < STRICT_SINCE:
        script = script.replace(") STRICT, ", ") ").replace(") STRICT", ")")
    statement = ""
    for part in script.split(";"):
        statement += f"{part};"
        if sqlite3.complete_statement(statement):
            yield statement
            statement = ""


def _unusable(path: Path, error: Exception) -> PlatformError:
    return PlatformError(f"{path} cannot be read: {error}; {_advice(error)}")


def _code(error: Exception) -> int:
    return int(getattr(error, "sqlite_errorcode", 0)) & 0xFF


def _advice(error: Exception) -> str:
    """Return advice on how to fix an SQLite error."""
    match _code(error):
        case sqlite3.SQLITE_FULL:
            return "free up some disk space."
        case sqlite3.SQLITE_BUSY:
            return "another process is using it. Wait for that process, or stop it."
        case sqlite3.SQLITE_CORRUPT if "malformed database schema" in str(error):
            return (
                f"this Python has SQLite {sqlite3.sqlite_version}, but the file requires 3.37 or "
                "newer. Use a Python build with a newer SQLite."
            )
        case sqlite3.SQLITE_NOTADB | sqlite3.SQLITE_CORRUPT:
            return (
                "it is not a valid VisualGridDev database. Move the file away to start over, or "
                "restore it from a backup."
            )
    return "this user must be able to read and write the file. Check its permissions and the path."
