"""The on-disk LRU cache, and the `EdgeFiles` service that opens cache and outbox files."""

import hashlib
import re
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import NoReturn

import msgspec

from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import Message
from vgd_kernel.services.message_serialization import PORTABLE, Packer, Unpacker, join
from vgd_kernel.services.outboxes import NOTES
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.distribution.placement import MAX_REPLICAS

MAX_BYTES = 64 << 20
"""Maximum size of a stored message."""

ONE_REPLICA = ".one-replica"
"""Marker file in the outbox folder: a deployment was scaled down to a single replica."""


# The cache is an SQLite file that several nodes and processes may share.
#
# Recency is tracked with a counter, not the clock. An entry with a timestamp in the future counts
# as expired, because its age is unknown.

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


class LocalFiles:
    """Implements `edge.model.EdgeFiles`. Messages are stored in the format used on wires."""

    def __init__(self, folder: Path) -> None:
        """``folder`` holds the files that have no explicit path."""
        self._folder, self._notes = folder, folder / NOTES

    def open_queue(self, run: str, node: str, path: str = "") -> Outbox:
        """Open a queue, and move in the messages of replicas that were removed."""
        queue = Outbox(self._path("outbox", run, node, path), run, self._notes)
        if path:
            return queue
        try:
            for abandoned in self._abandoned(run, node):
                with closing(Outbox(abandoned, run, self._notes)) as other:
                    while items := other.first(1000):
                        queue.put([(item.time_s, item.data) for item in items])
                        other.remove([item.number for item in items])
        except BaseException:
            queue.close()
            raise
        return queue

    def has_queue(self, run: str, node: str) -> bool:
        folder = Path(f"{self._path('outbox', run, node, '')}.log")
        try:
            return folder.exists() or any(self._abandoned(run, node))
        except OSError:
            return False

    def is_temporary(self, run: str) -> bool:
        from vgd_kernel.features.deployments.replicas import is_canary

        return is_canary(run)

    def _abandoned(self, run: str, node: str) -> Iterator[Path]:
        """Yield the node's queues in other replicas of a main part, ``NAME`` or ``NAME#N``."""
        folder, name = self._folder / "outbox", run.partition("#")[0]
        if "/" in run or not (folder / ONE_REPLICA).exists():
            return
        stored = {path.name.removesuffix(".log") for path in folder.iterdir()}
        for replica in (name, *(f"{name}#{n}" for n in range(1, MAX_REPLICAS))):
            if replica != run and (path := self._path("outbox", replica, node, "")).name in stored:
                yield path

    def open_cache(
        self, run: str, node: str, path: str, *, count: int, size_bytes: int
    ) -> DiskCache:
        return DiskCache(self._path("cache", run, node, path), count=count, size_bytes=size_bytes)

    def _path(self, kind: str, run: str, node: str, path: str) -> Path:
        if path:
            return Path(path).expanduser()
        digest = hashlib.sha256(ascii((run, node)).encode()).hexdigest()[:12]
        readable = re.sub(r"[^A-Za-z0-9]+", "-", f"{run} {node}")[-60:].strip("-")
        return self._folder / kind / f"{readable}-{digest}.sqlite"

    def pack(self, msg: Message) -> bytes:
        try:
            parcel = Packer(_no_response, MAX_BYTES).pack(msg)
        except MessageError as error:
            path = error.property_path
            seen = f"{path} cannot be stored: {error.problem}" if path else error.problem or error
            raise MessageError(
                f"{seen}. Convert, split or delete it first. Supported values are {PORTABLE}, up "
                f"to {MAX_BYTES >> 20} MiB."
            ) from None
        return msgspec.msgpack.encode([join([parcel]), *parcel[1:]])

    def unpack(self, data: bytes) -> Message:
        body, *apart = msgspec.msgpack.decode(data)
        return Unpacker().unpack(body, apart, _no_response)[0]


def _no_response(*_: object) -> NoReturn:
    raise TypeError("an open HTTP request ends with its connection")
