"""Stores the last day of mesh snapshots in a server-local SQLite file. Calls block."""

import zlib
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import msgspec

from vgd_kernel.features.mesh.snapshot import Level, MeshSnapshot
from vgd_kernel.system.sqlite import opened

RETENTION_S = 24 * 3600.0

MAX_BYTES = 200_000_000
"""The total size limit. A snapshot of 200 machines is 15 kB, and a quiet day has 1,440."""

MAX_EVENTS = 1000
"""The number of recent changes to list."""

SCHEMA = """
PRAGMA synchronous = NORMAL;
CREATE TABLE IF NOT EXISTS pictures (
    time REAL PRIMARY KEY, size INTEGER NOT NULL, data BLOB NOT NULL
);
CREATE TABLE IF NOT EXISTS events (time REAL NOT NULL, level TEXT NOT NULL, text TEXT NOT NULL);
CREATE INDEX IF NOT EXISTS events_by_time ON events (time);
"""


class History:
    """The snapshot database, created on first write. All calls may raise `sqlite3.Error`."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def add(self, snapshot: MeshSnapshot, events: Iterable[tuple[Level, str]]) -> None:
        """Store a snapshot with its change events, and delete expired ones."""
        data, time = zlib.compress(msgspec.json.encode(snapshot)), snapshot.time
        with opened(self._path, SCHEMA) as connection:
            execute = connection.execute
            execute("INSERT OR REPLACE INTO pictures VALUES (?, ?, ?)", (time, len(data), data))
            connection.executemany(
                "INSERT INTO events VALUES (?, ?, ?)", ((time, *event) for event in events)
            )
            execute("DELETE FROM pictures WHERE time < ?", (time - RETENTION_S,))
            while execute("SELECT total(size) FROM pictures").fetchone()[0] > MAX_BYTES:
                execute("DELETE FROM pictures WHERE time = (SELECT min(time) FROM pictures)")
            execute("DELETE FROM events WHERE time < (SELECT min(time) FROM pictures)")

    def at(self, time: float) -> MeshSnapshot | None:
        """Return the last snapshot at or before a time, or None."""
        if not self._path.exists():
            return None
        with opened(self._path, SCHEMA) as connection:
            row = connection.execute(
                "SELECT data FROM pictures WHERE time <= ? ORDER BY time DESC LIMIT 1", (time,)
            ).fetchone()
        return (
            None if row is None else msgspec.json.decode(zlib.decompress(row[0]), type=MeshSnapshot)
        )

    def timeline(self) -> dict[str, Any]:
        """Return the first snapshot's time and the changes since, newest first, as JSON."""
        if not self._path.exists():
            return {"since": None, "events": []}
        with opened(self._path, SCHEMA) as connection:
            since = connection.execute("SELECT min(time) FROM pictures").fetchone()[0]
            rows = connection.execute(
                "SELECT time, level, text FROM events ORDER BY time DESC, rowid LIMIT ?",
                (MAX_EVENTS,),
            ).fetchall()
        keys = ("time", "level", "text")
        return {"since": since, "events": [dict(zip(keys, row, strict=True)) for row in rows]}
