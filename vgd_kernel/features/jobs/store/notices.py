"""What somebody is to be told of runs, until he was."""

from __future__ import annotations

import sqlite3

from vgd_kernel.features.jobs.model import Notice
from vgd_kernel.system.sqlite import Database


def insert_notice(connection: sqlite3.Connection, notice: Notice) -> None:
    """Add a notice within a transaction."""
    connection.execute("INSERT INTO job_notice (body) VALUES (?)", (notice.model_dump_json(),))


class NoticeTable:
    """Reads and writes notices; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        """Use an open database."""
        self._database = database

    def all(self) -> dict[int, Notice]:
        """Return what nobody was told yet, by number, oldest first."""
        rows = self._database.read("SELECT number, body FROM job_notice ORDER BY number")
        return {number: Notice.model_validate_json(body) for number, body in rows}

    def remove(self, number: int) -> None:
        """Forget a notice."""
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM job_notice WHERE number = ?", (number,))


__all__ = ("NoticeTable", "insert_notice")
