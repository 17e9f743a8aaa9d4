"""The disk cache of row answers: one SQLite file for all of an account's flows and processes.

It holds digests of the prompts, and the answers as JSON.
"""

import json
import sqlite3
import threading
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.system import sqlite

_SETUP = """
-- A commit survives a killed process without waiting for the disk.
PRAGMA synchronous=NORMAL;
CREATE TABLE IF NOT EXISTS answers (key BLOB PRIMARY KEY, used_s REAL, answer TEXT);
CREATE INDEX IF NOT EXISTS answers_by_use ON answers (used_s);
"""
_EVICT_OLDEST_TENTH = """
DELETE FROM answers WHERE rowid IN (
    SELECT rowid FROM answers ORDER BY used_s LIMIT (SELECT count(*) / 10 + 1 FROM answers)
)
"""
_USED_BYTES = """
SELECT (page_count - freelist_count) * page_size
FROM pragma_page_count, pragma_freelist_count, pragma_page_size
"""
_SIZE_CHECKS = 100
"""How often the size is checked while an empty cache fills, so it can be about 1 % too large."""


@dataclass(frozen=True, slots=True)
class CacheFile:
    """The location and size limit of the cache; a run service."""

    path: Path
    limit_bytes: int


class DiskCache:
    """A connection that opens on first use. Its methods block, and any thread may call them."""

    def __init__(self, file: CacheFile) -> None:
        self._file = file
        self._lock = threading.Lock()
        self._connection: sqlite3.Connection | None = None
        self._bytes_until_check = 0

    def get(self, keys: Iterable[bytes]) -> dict[bytes, Any]:
        """Return the stored answers among some keys, and mark them as used."""
        answers = {}
        with self._lock, self._connect() as connection:
            for key in keys:
                for (text,) in connection.execute("SELECT answer FROM answers WHERE key=?", (key,)):
                    answers[key] = json.loads(text)
            uses = [(time.time(), key) for key in answers]
            connection.executemany("UPDATE answers SET used_s=? WHERE key=?", uses)
        return answers

    def put(self, answers: Mapping[bytes, Any]) -> None:
        rows = [(key, time.time(), json.dumps(answer)) for key, answer in answers.items()]
        with self._lock, self._connect() as connection:
            connection.executemany("INSERT OR REPLACE INTO answers VALUES (?, ?, ?)", rows)
            self._bytes_until_check -= sum(len(key) + len(text) for key, _, text in rows)
            if self._bytes_until_check < 0:
                self._bytes_until_check = self._file.limit_bytes // _SIZE_CHECKS
                self._evict(connection)

    def _evict(self, connection: sqlite3.Connection) -> None:
        while connection.execute(_USED_BYTES).fetchone()[0] > self._file.limit_bytes:
            if not connection.execute(_EVICT_OLDEST_TENTH).rowcount:
                return

    def clear(self) -> int:
        with self._lock:
            with self._connect() as connection:
                count = connection.execute("DELETE FROM answers").rowcount
            sqlite.erase_old_content(connection)
        return count

    def close(self) -> None:
        with self._lock:
            if self._connection is not None:
                self._connection.close()

    def _connect(self) -> sqlite3.Connection:
        if self._connection is None:
            self._file.path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            self._connection = sqlite.connect(self._file.path, _SETUP)
            sqlite.enable_wal(self._connection)
        return self._connection
