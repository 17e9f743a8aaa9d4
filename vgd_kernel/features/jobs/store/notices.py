"""The table of pending job notifications."""

from __future__ import annotations

import sqlite3

from vgd_kernel.features.jobs.model import JobRun, Notice
from vgd_kernel.system.sqlite import Database


def insert_notice(connection: sqlite3.Connection, notice: Notice) -> None:
    connection.execute("INSERT INTO job_notice (body) VALUES (?)", (notice.model_dump_json(),))


class NoticeTable:
    """Reads and writes notices; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> dict[int, Notice]:
        """Return the pending notifications by number, oldest first."""
        rows = self._database.read("SELECT number, body FROM job_notice ORDER BY number")
        return {number: Notice.model_validate_json(body) for number, body in rows}

    def record_delivery(self, notice: Notice, problem: str) -> None:
        """Record in its run why a notice has not arrived; an empty text clears that."""
        with self._database.transaction() as connection:
            query = "SELECT body FROM scheduled_run WHERE id = ?"
            if (row := connection.execute(query, (notice.run.id,)).fetchone()) is None:
                return
            run = JobRun.model_validate_json(row[0])
            problems = {
                to: why for to, why in {**run.undelivered, notice.to: problem}.items() if why
            }
            if problems != run.undelivered:
                body = run.model_copy(update={"undelivered": problems}).model_dump_json()
                connection.execute("UPDATE scheduled_run SET body = ? WHERE id = ?", (body, run.id))

    def remove(self, number: int) -> None:
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM job_notice WHERE number = ?", (number,))
