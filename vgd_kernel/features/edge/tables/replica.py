"""Replicates a table file's rows: versions local writes, exports them, and merges remote ones.

All of this happens within one transaction.
"""

# ruff: noqa: S608 - names in statements are those of a checked schema; values are parameters

import json
import sqlite3
from collections.abc import Iterable, Sequence
from typing import Any

from vgd_kernel.features.edge.table_model import Schema
from vgd_kernel.features.edge.tables.layout import ensure_table, listed, matching, quoted, schemas
from vgd_kernel.features.edge.tables.versions import Stamp, Version, merge

MAX_AHEAD_US = 24 * 3600 * 10**6
"""The hybrid clock follows stamps up to a day ahead of this machine's time. A later stamp comes
from a wrong clock, so it applies only to its row and does not advance the clock."""

ROWS_PER_ANSWER = 1000
CHARACTERS_PER_ANSWER = 1_000_000
"""Page size for other workers. Merging a page blocks writers for about 0.1 s."""


class Replica:
    """A table file during an open transaction.

    Attributes:
        id: The file's ID. A recreated file gets a new one, so peers read it from the start.
    """

    def __init__(self, connection: sqlite3.Connection, author: str, now_us: int) -> None:
        """Load the file's ID, clock and sequence number. `save` writes them back."""
        self.connection = connection
        self.schemas = schemas(connection)
        self._author = author
        self._now_us = now_us
        self.id, self._clock_us, self._seq = connection.execute("SELECT * FROM vgd_file").fetchone()
        self._first_seq = self._seq

    def declare(self, schema: Schema) -> None:
        """Create or extend a table. New columns get the values already merged from peers."""
        before = self.schemas.get(schema.name)
        combined = self.schemas[schema.name] = ensure_table(self.connection, schema, before)
        if before is not None and combined != before:
            query = "SELECT key, version FROM vgd_version WHERE name = ?"
            for key, text in self.connection.execute(query, (schema.name,)):
                self._materialize(combined, key, Version.from_text(text))
            self.connection.execute("DELETE FROM vgd_touched")

    def stamp(self) -> None:
        """Create versions for the rows that were modified since the last call."""
        touched = self.connection.execute("SELECT DISTINCT name, key FROM vgd_touched").fetchall()
        for name, noted in touched:
            schema, values = self.schemas[name], json.loads(noted)
            key, cells = json.dumps(values), _cell_names(schema)
            row = self.connection.execute(
                f"SELECT {listed((*schema.key, *cells))} FROM {quoted(name)} "
                f"WHERE {matching(schema.key)}",
                values,
            ).fetchone()
            now = row and dict(zip(cells.values(), row[len(values) :], strict=True))
            before = self._version(name, key)
            self._clock_us = max(self._clock_us + 1, self._now_us)
            stamp = Stamp(max(self._clock_us, before.latest_us + 1), self._author)
            if (after := before.written(now, stamp)) is not before:
                self._store_version(name, key, after)
        if touched:
            self.connection.execute("DELETE FROM vgd_touched")

    def changes(self, name: str, file: str, after: int, max_characters: int = 0) -> dict[str, Any]:
        """Return versions of a table that follow a cursor, with the next cursor."""
        seq = after if file == self.id and after <= self._seq else 0  # new or restored file
        query = "SELECT key, version, seq FROM vgd_version WHERE name = ? AND seq > ? ORDER BY seq"
        rows: list[list[str]] = []
        size, limit = 0, max_characters or CHARACTERS_PER_ANSWER
        for key, text, number in self.connection.execute(query, (name, seq)):
            size += len(key) + len(text)
            if len(rows) == ROWS_PER_ANSWER or (rows and size > limit):
                return {"rows": rows, "file": self.id, "seq": seq, "has_more": True}
            rows.append([key, text])
            seq = number
        return {"rows": rows, "file": self.id, "seq": seq, "has_more": False}

    def last_change(self, name: str) -> int:
        """Return the number of the newest version of a table."""
        query = "SELECT max(seq) FROM vgd_version WHERE name = ?"
        return self.connection.execute(query, (name,)).fetchone()[0] or 0

    def merge(self, name: str, rows: Iterable[Sequence[str]]) -> None:
        """Merge versions that `changes` of another file has returned."""
        for key, text in rows:
            before = self._version(name, key)
            after = merge(before, Version.from_text(text))
            if after.latest_us <= self._now_us + MAX_AHEAD_US:
                self._clock_us = max(self._clock_us, after.latest_us)
            if after != before:
                self._store_version(name, key, after)
                self._materialize(self.schemas[name], key, after)
        self.connection.execute("DELETE FROM vgd_touched")

    def cursor(self, peer: str, name: str) -> tuple[str, int]:
        """Return a peer's file ID, and the sequence number up to which its table is merged."""
        query = "SELECT file, seq FROM vgd_cursor WHERE peer = ? AND name = ?"
        return self.connection.execute(query, (peer, name)).fetchone() or ("", 0)

    def advance(self, peer: str, name: str, file: str, seq: int) -> None:
        """Remember a cursor, in the transaction that has merged its rows."""
        if (file, seq) != self.cursor(peer, name):
            statement = "INSERT OR REPLACE INTO vgd_cursor VALUES (?, ?, ?, ?)"
            self.connection.execute(statement, (peer, name, file, seq))

    def save(self) -> None:
        """Write the clock back, if anything has changed."""
        if self._seq != self._first_seq:
            statement = "UPDATE vgd_file SET clock_us = ?, seq = ?"
            clock_us = min(self._clock_us, self._now_us + MAX_AHEAD_US)
            self.connection.execute(statement, (clock_us, self._seq))

    def _version(self, name: str, key: str) -> Version:
        query = "SELECT version FROM vgd_version WHERE name = ? AND key = ?"
        row = self.connection.execute(query, (name, key)).fetchone()
        return Version.from_text(row[0]) if row else Version()

    def _store_version(self, name: str, key: str, version: Version) -> None:
        self._seq += 1
        conflict_us = max((each.winner.stamp.time_us for each in version.conflicts), default=None)
        self.connection.execute(
            "INSERT OR REPLACE INTO vgd_version VALUES (?, ?, ?, ?, ?)",
            (name, key, version.to_text(), self._seq, conflict_us),
        )

    def _materialize(self, schema: Schema, key: str, version: Version) -> None:
        """Update a table's row to match its version."""
        table, values, cells = quoted(schema.name), json.loads(key), _cell_names(schema)
        if not version.cells:
            self.connection.execute(f"DELETE FROM {table} WHERE {matching(schema.key)}", values)
            return
        values += [version.cells[c].value if c in version.cells else None for c in cells.values()]
        self.connection.execute(
            f"INSERT OR REPLACE INTO {table} ({listed((*schema.key, *cells))}) "
            f"VALUES ({', '.join('?' * len(values))})",
            values,
        )


def _cell_names(schema: Schema) -> dict[str, str]:
    """Return each column's name in versions. It includes the type, which may vary by worker."""
    return {c: f"{c.lower()}:{kind}" for c, kind in schema.columns.items() if c not in schema.key}
