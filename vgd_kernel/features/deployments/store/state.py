"""The table of replicas' saved state: node states and contexts, one row per value."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from vgd_kernel.system.sqlite import Database

StateKey = tuple[str, str, str]
"""Store, scope and key; see `vgd_kernel.engine.state.change_tracker`."""


@dataclass(frozen=True, slots=True)
class StateChanges:
    """A batch of changes to a replica's state.

    Attributes:
        epoch: The epoch of the run that made them.
        version: Increases with every change in that run.
        values: The new values; None for a deleted key.
        whole: Delete every key that is not in ``values``.
        only: Delete every key except these; None to delete none.
    """

    epoch: int
    version: int
    values: Mapping[StateKey, bytes | None] = field(repr=False)
    whole: bool = False
    only: Collection[StateKey] | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class Transfer:
    """Values that go from one replica to another.

    Attributes:
        keys: Maps each key to its key in the target, or to None if both replicas drop it.
        is_copy: The source keeps the values too.
        values: Values to write into the target.
    """

    source: str
    target: str
    keys: Mapping[StateKey, StateKey | None]
    is_copy: bool = False
    values: Mapping[StateKey, bytes] = field(default_factory=dict)


class StateTable:
    """Reads and writes the state of replicas; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def begin(self, copy: str, epoch: int) -> dict[StateKey, bytes]:
        """Return a starting run's stored state, and reject changes from older runs from now on.

        The replica must already have been placed (`CopyTable.place`).
        """
        with self._database.transaction() as connection:
            connection.execute(
                "INSERT OR REPLACE INTO copy_state_cursor SELECT id, ?, 0 FROM copy WHERE id = ?",
                (epoch, copy),
            )
            rows = connection.execute(
                "SELECT store, scope, key, value FROM copy_state WHERE copy = ?", (copy,)
            ).fetchall()
        return {(_text(row[0]), _text(row[1]), _text(row[2])): row[3] for row in rows}

    def scopes(self, copy: str) -> list[tuple[str, str]]:
        rows = self._database.read(
            "SELECT DISTINCT store, scope FROM copy_state WHERE copy = ?", (copy,)
        )
        return [(_text(store), _text(scope)) for store, scope in rows]

    def keys(self, copy: str) -> list[StateKey]:
        rows = self._database.read(
            "SELECT store, scope, key FROM copy_state WHERE copy = ?", (copy,)
        )
        return [(_text(store), _text(scope), _text(key)) for store, scope, key in rows]

    def transfer(self, transfers: Collection[Transfer]) -> None:
        """Move values between stopped replicas; a target need not have been placed yet."""
        select = "SELECT value FROM copy_state WHERE (copy, store, scope, key) = (?, ?, ?, ?)"
        delete = "DELETE FROM copy_state WHERE (copy, store, scope, key) = (?, ?, ?, ?)"
        removed, added = [], []
        with self._database.transaction() as connection:
            for each in transfers:  # all are read first, since two replicas may swap a key
                connection.execute(
                    "INSERT OR IGNORE INTO copy "
                    "SELECT ?, deployment, epoch, '' FROM copy WHERE id = ?",
                    (each.target, each.source),
                )
                added += [(each.target, *map(_bytes, k), data) for k, data in each.values.items()]
                for key, new_key in each.keys.items():
                    source = (each.source, *map(_bytes, key))
                    target = (each.target, *map(_bytes, new_key or key))
                    removed += [target] if each.is_copy else [source, target]
                    if new_key and (row := connection.execute(select, source).fetchone()):
                        added.append((*target, row[0]))
            connection.executemany(delete, removed)
            connection.executemany("REPLACE INTO copy_state VALUES (?, ?, ?, ?, ?)", added)

    def version(self, copy: str, epoch: int) -> int:
        """Return the stored version of a run; -1 if the stored state is from another run."""
        rows = self._database.read(
            "SELECT version FROM copy_state_cursor WHERE copy = ? AND epoch = ?", (copy, epoch)
        )
        return int(rows[0][0]) if rows else -1

    def read(self, copy: str, store: str) -> dict[StateKey, bytes]:
        rows = self._database.read(
            "SELECT scope, key, value FROM copy_state WHERE copy = ? AND store = ?",
            (copy, _bytes(store)),
        )
        return {(store, _text(row[0]), _text(row[1])): row[2] for row in rows}

    def delete(self, copy: str, values: Mapping[StateKey, bytes]) -> None:
        """Delete values of a replica, except those that have changed since they were read."""
        with self._database.transaction() as connection:
            connection.executemany(
                "DELETE FROM copy_state "
                "WHERE copy = ? AND store = ? AND scope = ? AND key = ? AND value = ?",
                [(copy, *map(_bytes, key), value) for key, value in values.items()],
            )

    def apply(self, copy: str, changes: StateChanges) -> bool:
        """Store changes; return False if they come from a superseded run."""
        with self._database.transaction() as connection:
            moved = connection.execute(
                "UPDATE copy_state_cursor SET epoch = ?, version = ? WHERE copy = ? AND epoch <= ?",
                (changes.epoch, changes.version, copy, changes.epoch),
            ).rowcount
            if not moved:
                return False
            if changes.whole:
                connection.execute("DELETE FROM copy_state WHERE copy = ?", (copy,))
            values = dict(changes.values)
            if changes.only is not None:
                rows = connection.execute(
                    "SELECT store, scope, key FROM copy_state WHERE copy = ?", (copy,)
                )
                keys = ((_text(row[0]), _text(row[1]), _text(row[2])) for row in rows)
                values |= dict.fromkeys(key for key in keys if key not in changes.only)
            for key, value in values.items():
                place = (copy, *map(_bytes, key))
                if value is None:
                    connection.execute(
                        "DELETE FROM copy_state "
                        "WHERE copy = ? AND store = ? AND scope = ? AND key = ?",
                        place,
                    )
                else:
                    connection.execute(
                        "INSERT OR REPLACE INTO copy_state VALUES (?, ?, ?, ?, ?)", (*place, value)
                    )
        return True


def _bytes(text: str) -> bytes:
    return text.encode("utf-8", "surrogatepass")


def _text(data: bytes) -> str:
    return data.decode("utf-8", "surrogatepass")
