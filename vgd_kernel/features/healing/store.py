"""The tables of incidents, healing rules and dead letters."""

import json
import shutil
import threading
from collections.abc import Collection, Iterable, Mapping
from itertools import accumulate
from typing import Any

from vgd_kernel.system.sqlite import Database

Json = dict[str, Any]

MAX_QUEUE_BYTES = 1 << 30
"""The size of a deployment's dead-letter queue, which is that of a wire's log."""

PAGE_SIZE, PAGE_BYTES = 10_000, 128 << 20
"""Limits of the dead letters that are read together."""


class HealingTables:
    """Reads and writes the healing tables; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._sizes: dict[str, int] = {}  # of the queues; adding them up would read every message
        self._sizing = threading.Lock()

    def incidents(self) -> list[Json]:
        """Return all incidents, oldest first."""
        rows = self._database.read("SELECT body FROM incident ORDER BY id")
        return [json.loads(body) for (body,) in rows]

    def put_incidents(self, incidents: Iterable[Mapping[str, Any]], *, most: int) -> None:
        """Add or replace incidents, and delete closed ones beyond the last ``most``."""
        rows = [(row["id"], row["closed"], json.dumps(row)) for row in incidents]
        with self._database.transaction() as connection:
            connection.executemany("INSERT OR REPLACE INTO incident VALUES (?, ?, ?)", rows)
            connection.execute(
                "DELETE FROM incident WHERE closed IS NOT NULL "
                "AND id <= (SELECT max(id) FROM incident) - ?",
                (most,),
            )

    def rules(self) -> list[Json]:
        """Return the rules: ``flow``, ``remedy``, ``mode`` and ``by``."""
        rows = self._database.read("SELECT * FROM healing_rule ORDER BY deployment, remedy")
        return [dict(zip(("flow", "remedy", "mode", "by"), row, strict=True)) for row in rows]

    def put_rule(self, flow: str, remedy: str, mode: str | None, by: str) -> None:
        """Set a rule; None as its mode removes it."""
        with self._database.transaction() as connection:
            connection.execute(
                "DELETE FROM healing_rule WHERE deployment = ? AND remedy = ?", (flow, remedy)
            )
            if mode is not None:
                connection.execute(
                    "INSERT INTO healing_rule VALUES (?, ?, ?, ?)", (flow, remedy, mode, by)
                )

    def counts(self) -> dict[str, int]:
        with self._sizing:
            select = "SELECT deployment, count(*) FROM set_aside GROUP BY 1"
            counts = dict(self._database.read(select))
            self._sizes = {name: size for name, size in self._sizes.items() if name in counts}
            for name in counts.keys() - self._sizes.keys():
                select = "SELECT total(length(body)) FROM set_aside WHERE deployment = ?"
                self._sizes[name] = int(self._database.read(select, (name,))[0][0])
        return counts

    def usage(self) -> dict[str, float]:
        """Return how full each queue from `counts` is. It may take half the free space."""
        free = shutil.disk_usage(self._database.path.parent).free
        with self._sizing:
            sizes = self._sizes.items()
            return {name: n / max(1, min(MAX_QUEUE_BYTES, (n + free) / 2)) for name, n in sizes}

    def messages(self, deployment: str, first: int = 0, last: int = 2**63 - 1) -> list[Json]:
        """Return a page of a deployment's dead letters, oldest first, within a range of IDs."""
        where = "FROM set_aside WHERE deployment = ? AND id BETWEEN ? AND ? ORDER BY id LIMIT ?"
        read, bounds = self._database.read, (deployment, first, last)
        sizes = read(f"SELECT length(body) {where}", (*bounds, PAGE_SIZE))
        count = sum(total <= PAGE_BYTES for total in accumulate(size for (size,) in sizes))
        rows = read(f"SELECT id, body {where}", (*bounds, max(1, count)))
        return [{"id": id, "flow": deployment, **json.loads(body)} for id, body in rows]

    def revision_at(self, deployment: str, time_s: float) -> int:
        """Return the revision that was the newest at a time; 0 if there was none."""
        select = "SELECT max(number) FROM revision WHERE deployment = ? AND created <= ?"
        return int(self._database.read(select, (deployment, time_s))[0][0] or 0)

    def add_messages(self, deployment: str, messages: Iterable[Mapping[str, Any]]) -> None:
        """Store dead letters, unless the deployment was removed meanwhile."""
        bodies = [json.dumps(message) for message in messages]
        with self._sizing:
            with self._database.transaction() as connection:
                connection.executemany(
                    "INSERT INTO set_aside (deployment, body) "
                    "SELECT name, ? FROM deployment WHERE name = ?",
                    [(body, deployment) for body in bodies],
                )
            if deployment in self._sizes:
                self._sizes[deployment] += sum(map(len, bodies))

    def message_ids(self, deployment: str, first: int = 0, last: int = 2**63 - 1) -> set[int]:
        select = "SELECT id FROM set_aside WHERE deployment = ? AND id BETWEEN ? AND ?"
        return {id for (id,) in self._database.read(select, (deployment, first, last))}

    def has_author(self, deployment: str, node: str) -> bool:
        """Return whether a dead letter has failed at a node."""
        select = (
            "SELECT 1 FROM set_aside WHERE deployment = ? AND json_extract(body, '$.author') = ?"
        )
        return bool(self._database.read(f"{select} LIMIT 1", (deployment, node)))

    def remove_messages(self, ids: Collection[int]) -> None:
        select = "SELECT deployment, length(body) FROM set_aside WHERE id = ?"
        with self._sizing:
            removed = [row for id in ids for row in self._database.read(select, (id,))]
            with self._database.transaction() as connection:
                connection.executemany("DELETE FROM set_aside WHERE id = ?", [(id,) for id in ids])
            for deployment, size in removed:
                if deployment in self._sizes:
                    self._sizes[deployment] -= size
