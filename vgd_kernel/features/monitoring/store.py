"""Stores alerts, silences and undelivered notifications as one JSON document."""

from __future__ import annotations

import json
from typing import Any

from vgd_kernel.system.sqlite import Database


class AlertTable:
    """Reads and writes the JSON document with the state of alerts."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def read(self) -> dict[str, Any] | None:
        """Return the document, None when none was written yet."""
        rows = self._database.read("SELECT body FROM alerting")
        return dict(json.loads(rows[0][0])) if rows else None

    def write(self, document: dict[str, Any]) -> None:
        with self._database.transaction() as connection:
            connection.execute("REPLACE INTO alerting VALUES (1, ?)", (json.dumps(document),))
