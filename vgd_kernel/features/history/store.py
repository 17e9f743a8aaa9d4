"""The table of recorded messages of deployments."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable
from typing import Any

from vgd_kernel.model.document.history_limits import HistoryLimits
from vgd_kernel.system.sqlite import Database

Json = dict[str, Any]


class MessageHistoryTable:
    """Reads and writes recorded messages; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def summaries(self, deployment: str) -> list[Json]:
        """Return the summary of each message with its ``id``, newest first."""
        rows = self._database.read(
            "SELECT id, summary FROM message_history WHERE deployment = ? ORDER BY started DESC",
            (deployment,),
        )
        return [{"id": id, **json.loads(summary)} for id, summary in rows]

    def get(self, deployment: str, id: str) -> Json | None:
        """Return the ``index`` and the ``values`` of a message, or None."""
        rows = self._database.read(
            "SELECT body FROM message_history WHERE deployment = ? AND id = ?", (deployment, id)
        )
        return json.loads(rows[0][0]) if rows else None

    def put(
        self, deployment: str, messages: Iterable[tuple[str, Json, Json]], limits: HistoryLimits
    ) -> None:
        """Add or replace messages, each as id, summary and body; drop those beyond the limits."""
        with self._database.transaction(local=True) as connection:
            for id, summary, body in messages:
                text, is_failed = json.dumps(body), summary["state"] == "failed"
                connection.execute(
                    "INSERT OR REPLACE INTO message_history "
                    "SELECT name, ?, ?, ?, ?, ?, ? FROM deployment WHERE name = ?",
                    (
                        id, summary["started"], is_failed, len(text), json.dumps(summary), text,
                        deployment,
                    ),
                )  # fmt: skip
            rows = connection.execute(
                "SELECT id, is_failed, bytes FROM message_history WHERE deployment = ? "
                "ORDER BY is_failed DESC, started DESC",
                (deployment,),
            ).fetchall()
            counts, size, expired = Counter[int](), 0, []
            for id, is_failed, own_size in rows:
                counts[is_failed] += 1
                fits = counts[is_failed] <= limits.runs and size + own_size <= limits.max_mb * 1e6
                if fits and limits.enabled:
                    size += own_size
                else:
                    expired.append((deployment, id))
            connection.executemany(
                "DELETE FROM message_history WHERE deployment = ? AND id = ?", expired
            )
