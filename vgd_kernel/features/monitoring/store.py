"""Alerts, silences and undelivered letters: one JSON document, replaced when they change."""

from __future__ import annotations

import json
from typing import Any

from vgd_kernel.system.sqlite import Database


class AlertTable:
    """Reads and writes that document."""

    def __init__(self, database: Database) -> None:
        """Use an open database."""
        self._database = database

    def read(self) -> dict[str, Any] | None:
        """Return the document, None when none was written yet."""
        rows = self._database.read("SELECT body FROM alerting")
        return dict(json.loads(rows[0][0])) if rows else None

    def write(self, document: dict[str, Any]) -> None:
        """Replace the document."""
        with self._database.transaction() as connection:
            connection.execute("REPLACE INTO alerting VALUES (1, ?)", (json.dumps(document),))
