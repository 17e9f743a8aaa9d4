"""The table of each deployment's recent debug messages and log lines."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.system.sqlite import Database


@dataclass(frozen=True, slots=True)
class Record:
    """One line of a journal.

    Attributes:
        seq: 1, 2, ... within the deployment, never used twice.
        kind: ``debug``, ``log`` or ``display``.
        node: The ID of the node that it came from, empty for the platform.
        body: The event as a JSON object.
    """

    seq: int
    kind: str
    node: str
    body: dict[str, Any]


@dataclass(frozen=True, slots=True)
class Cursor:
    """The position of a journal.

    Attributes:
        seq: The number of its last record.
        sources: The epoch and number of the last record from each replica, by replica ID.
    """

    seq: int = 0
    sources: Mapping[str, tuple[int, int]] = field(default_factory=dict)


class JournalTable:
    """Reads and writes journals; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def load(self, deployment: str) -> tuple[list[Record], Cursor]:
        """Return a deployment's stored records, oldest first, and its cursor."""
        rows = self._database.read(
            "SELECT seq, kind, node, body FROM journal WHERE deployment = ? ORDER BY seq",
            (deployment,),
        )
        records = [Record(seq, kind, node, json.loads(body)) for seq, kind, node, body in rows]
        cursors = self._database.read(
            "SELECT seq FROM journal_cursor WHERE deployment = ?", (deployment,)
        )
        sources = self._database.read(
            "SELECT copy, epoch, seq FROM journal_source WHERE deployment = ?", (deployment,)
        )
        return records, Cursor(
            cursors[0][0] if cursors else 0, {copy: (epoch, seq) for copy, epoch, seq in sources}
        )

    def append(
        self, deployment: str, records: Sequence[Record], cursor: Cursor, *, size: int
    ) -> bool:
        """Add records, keep the last ``size``, move the cursor; False for a removed deployment."""
        with self._database.transaction(local=True) as connection:
            row = connection.execute(
                "SELECT 1 FROM deployment WHERE name = ?", (deployment,)
            ).fetchone()
            if row is None:
                return False
            connection.executemany(
                "INSERT OR REPLACE INTO journal VALUES (?, ?, ?, ?, ?)",
                [(deployment, r.seq, r.kind, r.node, json.dumps(r.body)) for r in records],
            )
            connection.execute(
                "DELETE FROM journal WHERE deployment = ? AND seq <= ?",
                (deployment, cursor.seq - size),
            )
            connection.execute(
                "INSERT OR REPLACE INTO journal_cursor VALUES (?, ?)", (deployment, cursor.seq)
            )
            connection.executemany(
                "INSERT OR REPLACE INTO journal_source VALUES (?, ?, ?, ?)",
                [(deployment, copy, *source) for copy, source in cursor.sources.items()],
            )
        return True
