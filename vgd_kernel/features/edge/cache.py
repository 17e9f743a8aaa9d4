"""The cache is an SQLite file that several nodes and processes may share.

Recency is tracked with a counter, not the clock. An entry with a timestamp in the future counts as
expired, because its age is unknown.
"""

from __future__ import annotations

from pathlib import Path

from vgd_kernel.model.errors import MessageError
from vgd_kernel.system.sqlite import Database

_MIGRATIONS = (
    """
    CREATE TABLE entry (
        key BLOB PRIMARY KEY,
        used INTEGER NOT NULL,
        time_s REAL NOT NULL,
        data BLOB NOT NULL
    ) STRICT;
    CREATE INDEX entry_by_use ON entry (used);
    CREATE TABLE total (count INTEGER NOT NULL, size_bytes INTEGER NOT NULL) STRICT;
    INSERT INTO total VALUES (0, 0);
    CREATE TRIGGER added AFTER INSERT ON entry BEGIN
        UPDATE total SET count = count + 1,
            size_bytes = size_bytes + length(new.key) + length(new.data);
    END;
    CREATE TRIGGER removed AFTER DELETE ON entry BEGIN
        UPDATE total SET count = count - 1,
            size_bytes = size_bytes - length(old.key) - length(old.data);
    END;
    """,
)
_NEXT_USE = "SELECT coalesce(max(used), 0) + 1 FROM entry"


class DiskCache:
    """An LRU cache on disk. Implements `edge.model.Cache`, and is thread-safe."""

    def __init__(self, path: Path, *, count: int, size_bytes: int) -> None:
        self._database = Database(path, _MIGRATIONS)
        self._database.read("PRAGMA synchronous=NORMAL")  # a power failure only causes misses
        self._count, self._size_bytes = count, size_bytes

    def get(self, key: str, *, since_s: float, now_s: float) -> tuple[float, bytes] | None:
        select = "SELECT time_s, data FROM entry WHERE key = ? AND time_s BETWEEN ? AND ?"
        rows = self._database.read(select, (_encoded(key), since_s, now_s))
        if not rows:
            return None
        with self._database.transaction() as connection:
            (use,) = connection.execute(_NEXT_USE).fetchone()
            connection.execute("UPDATE entry SET used = ? WHERE key = ?", (use, _encoded(key)))
        return rows[0][0], rows[0][1]

    def set(self, key: str, data: bytes, now_s: float) -> None:
        name = _encoded(key)
        if len(name) + len(data) > self._size_bytes:
            raise MessageError(
                f"The key and value are {len(name) + len(data):,} bytes, which exceeds the cache "
                f"size of {self._size_bytes:,}. Increase the cache size."
            )
        is_full = "SELECT count > ? OR size_bytes > ? FROM total"
        with self._database.transaction() as connection:
            (use,) = connection.execute(_NEXT_USE).fetchone()
            connection.execute("DELETE FROM entry WHERE key = ?", (name,))
            connection.execute("INSERT INTO entry VALUES (?, ?, ?, ?)", (name, use, now_s, data))
            while connection.execute(is_full, (self._count, self._size_bytes)).fetchone()[0]:
                connection.execute("DELETE FROM entry WHERE used = (SELECT min(used) FROM entry)")

    def remove(self, key: str | None) -> None:
        with self._database.transaction() as connection:
            if key is None:
                connection.execute("DELETE FROM entry")
            else:
                connection.execute("DELETE FROM entry WHERE key = ?", (_encoded(key),))

    def close(self) -> None:
        self._database.close()


def _encoded(key: str) -> bytes:
    return key.encode("utf-8", "surrogatepass")  # JavaScript strings may have lone surrogates
