"""The tables of incidents, healing rules and dead letters."""

import json
from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.system.sqlite import Database

Json = dict[str, Any]


class HealingTables:
    """Reads and writes the healing tables; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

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
        return dict(self._database.read("SELECT deployment, count(*) FROM set_aside GROUP BY 1"))

    def messages(self, deployment: str, id: int | None = None) -> list[Json]:
        """Return a deployment's dead letters, oldest first, or the one with an id."""
        rows = self._database.read(
            "SELECT id, body FROM set_aside WHERE deployment = ? AND id = coalesce(?, id) "
            "ORDER BY id",
            (deployment, id),
        )
        return [{"id": id, "flow": deployment, **json.loads(body)} for id, body in rows]

    def add_messages(self, deployment: str, messages: Iterable[Mapping[str, Any]]) -> None:
        """Store dead letters, unless the deployment was removed meanwhile."""
        with self._database.transaction() as connection:
            connection.executemany(
                "INSERT INTO set_aside (deployment, body) "
                "SELECT name, ? FROM deployment WHERE name = ?",
                [(json.dumps(message), deployment) for message in messages],
            )

    def message_ids(self, deployment: str) -> set[int]:
        rows = self._database.read("SELECT id FROM set_aside WHERE deployment = ?", (deployment,))
        return {id for (id,) in rows}

    def remove_messages(self, ids: Iterable[int]) -> None:
        with self._database.transaction() as connection:
            connection.executemany("DELETE FROM set_aside WHERE id = ?", [(id,) for id in ids])
