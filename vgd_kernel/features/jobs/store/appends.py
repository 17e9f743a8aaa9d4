"""The table of what jobs have appended for each due time. It outlives their runs."""

import json
from collections.abc import Collection, Mapping
from typing import NamedTuple

from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.system.sqlite import Database

MAX_ROWS = 10_000
"""Appends that a job remembers: more than a year of an hourly load."""


class Appended(NamedTuple):
    """One run's append to a dataset. ``parameters`` has a digest of each of the run's values."""

    run: str
    dataset: str
    label: str
    parameters: Mapping[str, str]


class AppendTable:
    """Reads and writes the appends of jobs; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def between(self, job: str, first_s: int, last_s: int) -> list[Appended]:
        """Return the appends for the due times in an inclusive range, oldest first."""
        rows = self._database.read(
            "SELECT run, dataset, label, parameters FROM job_append "
            "WHERE job = ? AND due BETWEEN ? AND ? ORDER BY rowid",
            (job, first_s, last_s),
        )
        return [Appended(run, name, label, json.loads(text)) for run, name, label, text in rows]

    def newest(self, job: str) -> Appended | None:
        rows = self._database.read("SELECT max(due) FROM job_append WHERE job = ?", (job,))
        return None if rows[0][0] is None else self.between(job, rows[0][0], rows[0][0])[-1]

    def record(self, run: JobRun, appends: Collection[Appended], forget: Collection[str]) -> None:
        """Add a run's appends, and delete all of its job's appends to the datasets ``forget``."""
        with self._database.transaction() as connection:
            connection.executemany(
                "DELETE FROM job_append WHERE job = ? AND dataset = ?",
                [(run.job, name) for name in forget],
            )
            connection.executemany(
                "INSERT OR REPLACE INTO job_append "
                "SELECT id, ?, ?, ?, ?, ? FROM scheduled_job WHERE id = ?",
                [(run.due_s, *each[:3], json.dumps(each.parameters), run.job) for each in appends],
            )
            connection.execute(
                "DELETE FROM job_append WHERE job = ?1 AND due < (SELECT due FROM job_append "
                "WHERE job = ?1 ORDER BY due DESC LIMIT 1 OFFSET ?2)",
                (run.job, MAX_ROWS),
            )
