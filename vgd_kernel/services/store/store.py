"""Opens a state folder: its database, its tables and its ownership lock."""

import contextlib
import os
import secrets
import sqlite3
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.sqlite import Database, Sequencer, lock

MEMBERSHIP_FILE = Path("servers", "seat.json")
"""A file that exists in the state folder of a replicated server."""

TableT = TypeVar("TableT")


class StateInUseError(PlatformError):
    """Another process holds the state folder."""


class Store:
    """An open state folder. One process at a time: a lock file is held until `close`.

    Attributes:
        database: Only for migrations; other code uses a table, such as ``store[JobTable]``.
    """

    def __init__(
        self,
        folder: Path,
        *,
        sequencer: Sequencer | None = None,
    ) -> None:
        """Open or create a state folder.

        Args:
            sequencer: Commits on several servers; needed when the folder belongs to one of them.

        Raises:
            StateInUseError: Another process holds it.
            PlatformError: The database cannot be read.
        """
        self.folder = folder
        if sequencer is None and is_replica(folder):
            raise StateInUseError(
                f"The state folder {folder} is shared by several servers and can be changed only "
                "through the leader. Start `vgd serve` here and use it instead."
            )
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        self._lock = _hold(folder)
        try:
            self.database = Database(folder / "vgd.sqlite", MIGRATIONS, sequencer=sequencer)
        except BaseException:
            self._lock.close()
            raise
        (folder / "pid").write_text(str(os.getpid()), encoding="ascii", newline="\n")
        self._tables: dict[Callable[[Database], Any], Any] = {}

    def __getitem__(self, table: Callable[[Database], TableT]) -> TableT:
        """Return a feature's table, given its class: ``store[JobTable]``."""
        if table not in self._tables:
            self._tables.setdefault(table, table(self.database))
        opened: TableT = self._tables[table]
        return opened

    @property
    def written(self) -> int:
        """The number of committed transactions; cached reads are valid while it is unchanged."""
        return self.database.written

    def is_empty(self) -> bool:
        """Return whether no table has a row, apart from the record of migrations."""
        read = self.database.read
        tables = read(
            "SELECT name FROM sqlite_master WHERE type = 'table' AND name != 'data_version'"
        )
        return not any(read(f'SELECT 1 FROM "{name}" LIMIT 1') for (name,) in tables)  # noqa: S608 - the names are our own

    def cluster_id(self) -> str:
        """Return this cluster's unique ID, creating it on the first call."""
        if rows := self.database.read("SELECT id FROM cluster"):
            return str(rows[0][0])
        id = secrets.token_hex(8)
        with self.database.transaction() as connection:
            connection.execute("INSERT INTO cluster VALUES (?)", (id,))
        return id

    def sequence_by(self, sequencer: Sequencer | None) -> None:
        """Commit through a sequencer from now on, or only locally with None."""
        self.database.sequence_by(sequencer)

    def close(self) -> None:
        self.database.close()
        self._lock.close()


def _hold(folder: Path) -> sqlite3.Connection:
    """Hold a state folder until the connection is closed or the process ends."""
    held = lock(folder / "lock.sqlite")
    if held is None:
        holder = "unknown"
        with contextlib.suppress(OSError):
            holder = (folder / "pid").read_text(encoding="ascii")
        raise StateInUseError(
            f"The state folder {folder} is in use by another server (process {holder}). Use that "
            "server, stop it, or set VGD_STATE_DIR to another folder."
        )
    return held


def is_replica(folder: Path) -> bool:
    """Return whether a state folder belongs to one of several servers."""
    return (folder / MEMBERSHIP_FILE).exists()
