"""A context store that saves values losslessly in SQLite, one row per key."""

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.engine.state.change_tracker import RANKS, KeyOrder
from vgd_kernel.services.contexts.encoding import decode, encode, encode_context
from vgd_kernel.services.contexts.write_behind import WriteBehind
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.runtime.context_stores import ScopeId

logger = logging.getLogger(__name__)


# One SQLite file of values by store, scope and key.
#
# Several processes may write to the same file: each writes only the keys that it changed, in short
# transactions, and waits for the others. The file has a write-ahead log; what `ValueFile.write` has
# returned from survives ``kill -9`` and a power cut.

Key = tuple[str, str, str]
"""Store, scope and top-level key."""

_MIGRATIONS = (
    # two processes may open a new file at the same time
    """
    CREATE TABLE IF NOT EXISTS value (
        store BLOB NOT NULL,
        scope BLOB NOT NULL,
        key BLOB NOT NULL,
        value BLOB NOT NULL,
        PRIMARY KEY (store, scope, key)
    ) STRICT, WITHOUT ROWID;
    """,
)


class ValueFile:
    """An open file of values. All calls block; on a loop they go through a thread."""

    def __init__(self, path: Path) -> None:
        """Open or create the file.

        Raises:
            PlatformError: The file is invalid or inaccessible.
        """
        self._database = Database(path, _MIGRATIONS)

    def load(self) -> dict[Key, bytes]:
        rows = self._database.read("SELECT store, scope, key, value FROM value")
        return {(_text(row[0]), _text(row[1]), _text(row[2])): row[3] for row in rows}

    def write(self, batch: Mapping[Key, bytes | None]) -> None:
        """Write values together; None deletes one.

        Raises:
            sqlite3.Error: The disk is full, or the file is held too long by others.
        """
        rows = [(*map(_bytes, key), value) for key, value in batch.items() if value is not None]
        deleted = [tuple(map(_bytes, key)) for key, value in batch.items() if value is None]
        with self._database.transaction() as connection:
            connection.executemany("INSERT OR REPLACE INTO value VALUES (?, ?, ?, ?)", rows)
            connection.executemany(
                "DELETE FROM value WHERE store = ? AND scope = ? AND key = ?", deleted
            )

    def close(self) -> None:
        self._database.close()


def _bytes(text: str) -> bytes:
    """Encode a string, allowing lone surrogates as JavaScript does."""
    return text.encode("utf-8", "surrogatepass")


def _text(data: bytes) -> str:
    return data.decode("utf-8", "surrogatepass")


class SqliteStore:
    """A context store in an SQLite file. Create it in a thread, then use it on one loop.

    Attributes:
        values: Scope to its values.
        refresh: None: what others write to the file is seen at the next start.
    """

    refresh: Callable[[ScopeId], None] | None = None

    def __init__(self, name: str, path: Path, *, flush_interval_s: float) -> None:
        """Read what the file has under a store's name.

        Args:
            name: Name of the store; a file can hold several.
            flush_interval_s: Time from a change to its write.

        Raises:
            PlatformError: The file is something else, or cannot be used.
        """
        self.synchronize: Callable[[ScopeId], None] = lambda scope: None
        self.exact: Callable[[ScopeId, Any], Any] = lambda scope, key: self.values[scope][key]
        self._name = name
        self._file = ValueFile(path)
        self.values: dict[ScopeId, dict[Any, Any]] = {}
        rows = self._file.load()
        self._order = KeyOrder(rows, decode)
        for key in self._order.sort(key for key in rows if key[0] == name):
            self._take(*key[1:], rows[key])
        self._stored_keys = {scope: set(values) for scope, values in self.values.items()}
        self._writer: WriteBehind[Key] = WriteBehind(
            f"the context store {name} in {path}",
            self._encode,
            self._file.write,
            interval_s=flush_interval_s,
            related=self._changed_ranks,
        )

    def _take(self, scope: ScopeId, key: str, data: bytes) -> None:
        try:
            self.values.setdefault(scope, {})[key] = decode(data)
        except ValueError as error:
            logger.warning("Skipping the value %s of the context %s: %s", key, scope, error)

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Write the value later."""
        self._stored_keys.setdefault(scope, set()).add(str(key))
        self._writer.mark((self._name, scope, str(key)))

    def removed(self, scope: ScopeId) -> None:
        """Delete the values of the scope later."""
        for key in self._stored_keys.pop(scope, ()):
            self._writer.mark((self._name, scope, key))

    def _changed_ranks(self, keys: Iterable[Key]) -> Iterator[Key]:
        for store, scope in {key[:2] for key in keys if key[0] != RANKS}:
            yield from self._order.update(store, scope, self.values.get(scope, ()))

    def _encode(self, key: Key) -> bytes | None:
        if key[0] == RANKS:
            return encode(rank) if (rank := self._order.ranks.get(key)) else None
        self.synchronize(key[1])
        values = self.values.get(key[1], {})
        if key[2] not in values:
            return None
        try:
            return encode_context(self.exact(*key[1:]))
        except ValueError as error:
            logger.error(
                "The context store %s cannot save %r of %s: %s", self._name, key[2], key[1], error
            )
            return None  # otherwise a restart would restore an outdated value

    async def flush(self) -> bool:
        """Write what changed so far; False when it could not be written."""
        return await self._writer.flush()

    async def close(self) -> None:
        await self._writer.close()
        self._file.close()
