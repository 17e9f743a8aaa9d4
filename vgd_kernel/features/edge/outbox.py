"""The outbox: a queue in an SQLite file, for what must wait until its receiver is back.

Unlike the spill of a wire and the outbox of an MQTT session, it outlives its process. It holds no
times but those that it is given, so a clock that jumps changes neither order nor content.
"""

from __future__ import annotations

import threading
from collections.abc import Collection, Sequence
from pathlib import Path

from vgd_kernel.features.edge.model import Stored
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.sqlite import Database, lock

READ_BYTES = 4 << 20
"""No further items are read when so much has been."""

_MIGRATIONS = (
    """
    CREATE TABLE item (
        number INTEGER PRIMARY KEY AUTOINCREMENT,
        time_s REAL NOT NULL,
        data BLOB NOT NULL
    ) STRICT;
    """,
)


class Outbox:
    """Implements `vgd_kernel.features.edge.model.Queue`; any thread may call it."""

    def __init__(self, path: Path) -> None:
        """Open the file, and make it when it is not there.

        Raises:
            PlatformError: It cannot be read, or somebody else has it open.
        """
        self._database = Database(path, _MIGRATIONS)
        holder = lock(path.with_name(f"{path.name}.lock"))
        if holder is None:
            self._database.close()
            raise PlatformError(
                f"the outbox {path} is open in another flow or process; expected one user at a "
                "time. Stop the other one, or give this outbox a file of its own."
            )
        self._holder = holder
        self._lock = threading.RLock()
        totals = "SELECT count(*), coalesce(sum(length(data)), 0) FROM item"
        self.count: int
        self.size_bytes: int
        self.count, self.size_bytes = self._database.read(totals)[0]

    def put(self, items: Sequence[tuple[float, bytes]]) -> None:
        """Add times and data; they are on the disk when this returns."""
        with self._lock:
            with self._database.transaction() as connection:
                connection.executemany("INSERT INTO item (time_s, data) VALUES (?, ?)", items)
            self.count += len(items)
            self.size_bytes += sum(len(data) for _, data in items)

    def first(self, most: int) -> list[Stored]:
        """Return the oldest items, which stay."""
        with self._lock:
            last, size_bytes = 0, 0
            for number, length in self._oldest(most):
                if size_bytes >= READ_BYTES:
                    break
                last, size_bytes = number, size_bytes + length
            select = "SELECT number, time_s, data FROM item WHERE number <= ? ORDER BY number"
            return [Stored(*row) for row in self._database.read(select, (last,))]

    def _oldest(self, most: int) -> list[tuple[int, int]]:
        select = "SELECT number, length(data) FROM item ORDER BY number LIMIT ?"
        return self._database.read(select, (most,))

    def remove(self, numbers: Collection[int]) -> None:
        """Forget items."""
        with self._lock:
            lengths = []
            with self._database.transaction() as connection:
                for number in numbers:
                    select = "SELECT length(data) FROM item WHERE number = ?"
                    lengths += [row[0] for row in connection.execute(select, (number,))]
                    connection.execute("DELETE FROM item WHERE number = ?", (number,))
            self.count -= len(lengths)
            self.size_bytes -= sum(lengths)

    def trim(self, size_bytes: int) -> int:
        """Forget the oldest items until the others fit into a size; return how many."""
        with self._lock:
            before = self.count
            while (excess := self.size_bytes - size_bytes) > 0:
                numbers = []
                for number, length in self._oldest(1000):
                    if excess > 0:
                        numbers.append(number)
                        excess -= length
                self.remove(numbers)
            return before - self.count

    def close(self) -> None:
        """Let others have it."""
        with self._lock:
            self._database.close()
            self._holder.close()


__all__ = ("Outbox",)
