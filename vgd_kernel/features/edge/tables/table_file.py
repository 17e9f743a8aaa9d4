"""The tables of one machine: one SQLite file that its workers, servers and notebooks share."""

import contextlib
import json
import logging
import math
import socket
import sqlite3
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from datetime import UTC, date, datetime
from numbers import Integral, Real
from pathlib import Path
from typing import Any

from vgd_kernel.features.edge.table_model import (
    MAX_ROWS,
    MAX_VALUE_BYTES,
    ColumnType,
    Record,
    Schema,
)
from vgd_kernel.features.edge.tables import statements
from vgd_kernel.features.edge.tables.layout import MIGRATIONS, listed, matching, quoted
from vgd_kernel.features.edge.tables.replica import Replica
from vgd_kernel.features.edge.tables.versions import Conflict, Stamp, Version
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.system.sqlite import Database

# ruff: noqa: S608 - names in statements are those of a checked schema; values are parameters

logger = logging.getLogger(__name__)


class TableFile:
    """Implements `EdgeTables` in a file that is created on first use. It is thread-safe.

    Attributes:
        damage: A warning that a corrupt file was moved aside, or an empty string.
    """

    def __init__(self, path: Path, *, clock: Callable[[], float] = time.time) -> None:
        self.path = path
        self.damage = ""
        self.clock = clock
        self._author = socket.gethostname()
        self._lock = threading.RLock()
        self._database: Database | None = None
        self._inode = 0
        self._declared: list[Schema] = []

    def sign_as(self, author: str) -> None:
        """Attribute writes to a worker's name instead of the hostname."""
        self._author = author

    def declare(self, schema: Schema) -> None:
        with self.replica(schema):
            pass

    def write(self, schema: Schema, rows: Sequence[Any]) -> list[Record]:
        written = []
        complete = [_with_key(schema, row) for row in _checked(schema, rows)]
        with self.replica(schema) as replica:
            for row in complete:
                changes = ", ".join(f"{quoted(c)} = excluded.{quoted(c)}" for c in row)
                replica.connection.execute(
                    f"INSERT INTO {quoted(schema.name)} ({listed(row)}) "
                    f"VALUES ({', '.join('?' * len(row))}) "
                    f"ON CONFLICT ({listed(schema.key)}) DO UPDATE SET {changes}",
                    tuple(row.values()),
                )
                written += _select(replica, schema, {column: row[column] for column in schema.key})
        return written

    def read(self, schema: Schema, match: Mapping[str, Any]) -> list[Record]:
        with self.replica(schema) as replica:
            return _select(replica, schema, to_columns(schema, match))

    def delete(self, schema: Schema, matches: Sequence[Any]) -> list[Record]:
        """Delete matching rows. If a match has the entire key, its other values are ignored."""
        deleted = []
        with self.replica(schema) as replica:
            for match in _checked(schema, matches):
                if not match:
                    raise FlowError(
                        "The object is empty. Specify the key or values of the rows to delete. To "
                        f"delete all rows, use SQL: DELETE FROM {schema.name}"
                    )
                has_key = match.keys() >= set(schema.key)
                values = {column: match[column] for column in schema.key} if has_key else match
                deleted += _select(replica, schema, values)
                replica.connection.execute(
                    f"DELETE FROM {quoted(schema.name)} WHERE {matching(values)}",
                    tuple(values.values()),
                )
        return deleted

    def execute(self, schema: Schema, sql: str, parameters: Any) -> list[Record]:
        with self.replica(schema) as replica:
            rows = statements.execute(replica.connection, replica.schemas, sql, parameters)
        return _typed(schema, rows)

    def conflicts(self, table: str = "") -> list[Record]:
        with self.replica() as replica:
            rows = replica.connection.execute(
                "SELECT name, key, version FROM vgd_version WHERE conflict_us IS NOT NULL "
                "AND ? IN ('', name) ORDER BY conflict_us DESC, name, key LIMIT ?",
                (table.lower(), MAX_ENTRIES),
            ).fetchall()
        entries = [
            describe(replica.schemas[name], key, conflict)
            for name, key, text in rows
            for conflict in Version.from_text(text).conflicts
        ]
        return sorted(entries, key=lambda entry: -entry["winner"]["at"])[:MAX_ENTRIES]

    def schemas(self) -> dict[str, Schema]:
        """Return the tables by name, without creating the file."""
        if not self._declared and not self.path.exists():
            return {}
        with self.replica() as replica:
            return replica.schemas

    @contextmanager
    def replica(self, schema: Schema | None = None) -> Iterator[Replica]:
        """Open a transaction and declare the table. Writes are versioned when it commits.

        Raises:
            FlowError: The table exists with a different key or column type.
            PlatformError: A disk error, or the file was corrupt and has been moved aside.
        """
        with self._lock:
            try:
                with self._open().transaction() as connection:
                    replica = self._replica(connection)
                    if schema is not None:
                        replica.declare(schema)
                    yield replica
                    replica.stamp()
                    replica.save()
            except sqlite3.DatabaseError as error:
                if not _is_damage(error):
                    raise
                self._move_aside()
                raise PlatformError(self.damage) from None
            if schema is not None and schema not in self._declared:
                self._declared.append(schema)

    def _replica(self, connection: sqlite3.Connection) -> Replica:
        replica = Replica(connection, self._author, int(self.clock() * 1e6))
        replica.stamp()  # what other programs have written
        return replica

    def _open(self) -> Database:
        """Return the database; another process may have moved the file that was open."""
        with suppress(OSError):
            if self._database is not None and self.path.stat().st_ino == self._inode:
                return self._database
        self.close()
        try:
            database = Database(self.path, MIGRATIONS)
        except PlatformError as error:
            if not _is_damage(error.__context__):
                raise
            self._move_aside()
            database = Database(self.path, MIGRATIONS)
        self._database, self._inode = database, self.path.stat().st_ino
        with database.transaction() as connection:  # so that a new file fills from other workers
            replica = self._replica(connection)
            for schema in self._declared:
                replica.declare(schema)
            replica.save()
        return database

    def _move_aside(self) -> None:
        self.close()
        aside = f"{self.path.name}.damaged-{int(self.clock())}"
        for suffix in ("", "-wal", "-shm"):
            with suppress(OSError):
                Path(f"{self.path}{suffix}").replace(self.path.with_name(f"{aside}{suffix}"))
        self.damage = (
            f"{self.path} was corrupt and has been moved to {aside}. The tables start empty and "
            "sync from the other workers. Rows that no other worker had received are only in that "
            "file."
        )
        logger.error("%s", self.damage)

    def close(self) -> None:
        """Close the file; the next call opens it again."""
        with self._lock:
            if self._database is not None:
                self._database.close()
                self._database = None


def _is_damage(error: BaseException | None) -> bool:
    code = getattr(error, "sqlite_errorcode", 0) & 0xFF
    return code in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)


def _checked(schema: Schema, rows: Sequence[Any]) -> list[Record]:
    if len(rows) > MAX_ROWS:
        raise FlowError(
            f"The message has {len(rows):,} rows, which exceeds the limit of {MAX_ROWS:,}."
        )
    return [to_columns(schema, row) for row in rows]


def _with_key(schema: Schema, row: Record) -> Record:
    """Return a row with a key. Generated IDs are random, because counters would collide."""
    if schema.key_text == "id: text" and row.get(schema.key[0]) is None:
        return {**row, schema.key[0]: f"{time.time_ns() // 1000:013x}-{uuid.uuid4().hex[:12]}"}
    for column in schema.key:
        if row.get(column) is None or "\0" in str(row[column]):
            raise FlowError(
                f"A row has {row.get(column)!r:.80} as {column}, which is the key of table "
                f"{schema.name}. A key must have a value without NUL characters."
            )
    return row


def _select(replica: Replica, schema: Schema, match: Mapping[str, Any]) -> list[Record]:
    columns = ", ".join(f"{quoted(column)} AS {quoted(column)}" for column in schema.columns)
    cursor = replica.connection.execute(
        f"SELECT {columns} FROM {quoted(schema.name)} WHERE {matching(match)} "
        f"ORDER BY {listed(schema.key)}",
        tuple(match.values()),
    )
    return _typed(schema, statements.records(cursor))


def _typed(schema: Schema, rows: list[Record]) -> list[Record]:
    kinds = schema.columns
    return [{c: from_column(kinds.get(c, ""), value) for c, value in row.items()} for row in rows]


# Formats write conflicts for the conflict log.

MAX_ENTRIES = 1000
"""Maximum number of conflicts returned, newest first."""

_SENTENCES = {
    "overwritten": "{column} is {value}, written by {winner}; {lost}, written by {loser}, was lost",
    "deleted": "deleted by {winner}; {column} = {lost}, written by {loser}, was lost",
    "revived": "written again by {winner} after {loser} had deleted it; {column} = {lost} was lost",
}


def describe(schema: Schema, key: str, conflict: Conflict) -> Record:
    """Return a conflict as a log entry, with a readable description in ``text``."""
    name, _, kind = conflict.column.partition(":")
    column = next((each for each in schema.columns if each.lower() == name), name)
    winner, loser = conflict.winner, conflict.loser
    row = dict(zip(schema.key, json.loads(key), strict=True))
    value, lost = from_column(kind, winner.value), from_column(kind, loser.value)
    sentence = _SENTENCES[conflict.kind].format(
        column=column,
        value=_shown(value),
        lost=_shown(lost),
        winner=f"{winner.stamp.author} at {_moment(winner.stamp)}",
        loser=f"{loser.stamp.author} at {_moment(loser.stamp)}",
    )
    place = ", ".join(f"{each} = {_shown(part)}" for each, part in row.items())
    return {
        "table": schema.name,
        "key": row,
        "column": column,
        "kind": conflict.kind,
        "winner": {"value": value, "by": winner.stamp.author, "at": winner.stamp.time_us / 1e6},
        "loser": {"value": lost, "by": loser.stamp.author, "at": loser.stamp.time_us / 1e6},
        "text": f"{schema.name} ({place}): {sentence}.",
    }


def _moment(stamp: Stamp) -> str:
    return f"{datetime.fromtimestamp(stamp.time_us // 10**6, UTC):%Y-%m-%d %H:%M:%S} UTC"


def _shown(value: object) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= 80 else f"{text[:79]}…"


_EXPECTED: Mapping[ColumnType, str] = {
    "text": "a string",
    "integer": "an integer of at most 64 bits",
    "number": "a finite number",
    "boolean": "true or false",
    "json": "a JSON-serializable value",
}


def to_columns(schema: Schema, row: Any) -> dict[str, Any]:
    """Convert a row to SQLite values, with the column names spelled as in the schema.

    Raises:
        FlowError: It is not an object, or has an unknown column or an invalid value.
    """
    if not isinstance(row, Mapping):
        raise FlowError(
            f"Invalid row {row!r:.80}. A row must be an object with one value per column."
        )
    spelled = {column.lower(): column for column in schema.columns}
    values = {}
    for name, value in row.items():
        if (column := spelled.get(str(name).lower())) is None:
            raise FlowError(
                f"Table {schema.name} has no column {name!r:.80}. Available columns: "
                f"{', '.join(schema.columns)}. Add it to the node's columns, or omit it."
            )
        values[column] = None if value is None else _stored(column, schema.columns[column], value)
    return values


def _stored(column: str, kind: ColumnType, value: Any) -> Any:
    try:
        stored = _convert(kind, value)
        size_bytes = len(stored.encode()) if isinstance(stored, str) else 0
    except ValueError, TypeError, OverflowError, RecursionError:
        seen = f"a {type(value).__name__}" if kind == "json" else f"{value!r:.80}"
        raise FlowError(f"Column {column} must be {_EXPECTED[kind]}, but got {seen}.") from None
    if size_bytes > MAX_VALUE_BYTES:
        raise FlowError(
            f"The value for column {column} is {size_bytes:,} bytes, which exceeds the limit of "
            f"{MAX_VALUE_BYTES:,}. Store large values in files."
        )
    return stored


def _convert(kind: ColumnType, value: Any) -> Any:
    """Convert a value losslessly. MQTT, CSV and forms deliver numbers as strings."""
    if kind == "json":
        return json.dumps(value, ensure_ascii=False, allow_nan=False, sort_keys=True)
    if kind == "boolean":
        truth = {"true": 1, "1": 1, "false": 0, "0": 0}.get(str(value).strip().lower())
        if truth is None:
            raise ValueError(value)
        return truth
    if kind == "text" and isinstance(value, date):
        return value.isoformat()
    if isinstance(value, bool) or not isinstance(value, (str, Real)):
        raise TypeError(value)
    if kind == "text":
        return str(value)
    if kind == "integer":
        whole = int(value) if isinstance(value, (str, Integral)) else int(float(value))
        if not -(2**63) <= whole < 2**63 or (not isinstance(value, str) and whole != value):
            raise ValueError(value)
        return whole
    if not math.isfinite(number := float(value)):
        raise ValueError(value)
    return number


def from_column(kind: str, value: Any) -> Any:
    if kind == "boolean" and value in (0, 1):
        return bool(value)
    if kind == "json" and isinstance(value, str):
        with contextlib.suppress(ValueError):  # it was cut in the conflict log
            return json.loads(value)
    return value
