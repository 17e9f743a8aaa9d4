"""Transactions as statements that other servers replay; see `vgd_kernel.features.servers`.

A statement must change the same rows wherever it runs: times and random values come in as
parameters. The number of changed rows is recorded with it, so a replica that differs is noticed.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple, Protocol

SEAT = Path("servers", "seat.json")
"""Lies in the state folder of a server that is one of several."""

Parameters = Sequence[Any] | Mapping[str, Any]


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
        """Hear that the file of this server cannot be written: another one has to lead."""


class Rows:
    """What a cursor gives, read to its end: before that ``RETURNING`` has no right count."""

    def __init__(self, cursor: sqlite3.Cursor) -> None:
        """Read a cursor."""
        self._rows = iter(cursor.fetchall())
        self.rowcount = cursor.rowcount
        self.lastrowid = cursor.lastrowid
        self.description = cursor.description

    def __iter__(self) -> Iterator[Any]:
        """Yield the rows that are left."""
        return self._rows

    def fetchone(self) -> Any:
        """Return the next row, None after the last."""
        return next(self._rows, None)

    def fetchall(self) -> list[Any]:
        """Return the rows that are left."""
        return list(self._rows)


class Recorder:
    """Stands for the connection inside of a transaction, and notes what changes something."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        """Record on a connection whose transaction has begun."""
        self._connection = connection
        self._statements: list[Statement] = []

    def execute(self, sql: str, parameters: Parameters = ()) -> Rows:
        """Run a statement."""
        rows = Rows(self._connection.execute(sql, parameters))
        if rows.rowcount != 0 and sql.lstrip()[:6].upper() != "SELECT":
            values = dict(parameters) if isinstance(parameters, Mapping) else tuple(parameters)
            self._statements.append(Statement(sql, values, rows.rowcount))
        return rows

    def executemany(self, sql: str, rows: Iterable[Parameters]) -> Rows:
        """Run a statement once for each row of parameters."""
        total = Rows(self._connection.cursor())
        total.rowcount = sum(self.execute(sql, parameters).rowcount for parameters in rows)
        return total

    def submit(self, sequencer: Sequencer) -> bool:
        """Make what was recorded the next entry of the log; False when nothing was changed."""
        if not self._statements:
            return False
        self._connection.execute("UPDATE replica SET applied = applied + 1")
        (index,) = self._connection.execute("SELECT applied FROM replica").fetchone()
        sequencer.append(index, self._statements)
        return True


def is_replica(folder: Path) -> bool:
    """Tell whether a state folder belongs to one of several servers."""
    return (folder / SEAT).exists()


__all__ = ("SEAT", "Recorder", "Sequencer", "Statement", "is_replica")
