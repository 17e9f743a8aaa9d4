"""The database tables of jobs and of their triggers' state.

``due`` is the next unhandled due time, and ``had`` the last handled one. ``due`` advances in the
transaction that stores its runs, and only if it is unchanged since it was read. So a process that
dies at any point, or a second process, neither loses nor duplicates a run.
"""

import hashlib
import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.store.runs import insert_run
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.net.mqtt import MqttMessage

Marks = Mapping[str, tuple[int, int]]
"""Path of a file to its time of change in nanoseconds and its size in bytes."""


class JobFileTable:
    """Stores the files that each file trigger has seen; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def get(self, job: str, pattern: str) -> Marks | None:
        """Return the files that a job has seen; None when it never looked for this pattern."""
        rows = self._database.read(
            "SELECT files FROM job_files WHERE job = ? AND pattern = ?", (job, pattern)
        )
        if not rows:
            return None
        return {path: (changed, size) for path, (changed, size) in json.loads(rows[0][0]).items()}

    def put(self, job: str, pattern: str, files: Marks, runs: Iterable[JobRun] = ()) -> None:
        """Store the files that a job has seen, with the runs that they trigger."""
        with self._database.transaction() as connection:
            connection.execute(
                "INSERT OR REPLACE INTO job_files SELECT id, ?, ? FROM scheduled_job WHERE id = ?",
                (pattern, json.dumps(files), job),
            )
            for run in runs:
                insert_run(connection, run)


class JobMessageTable:
    """Records handled MQTT messages, so that a redelivered one starts no jobs.

    A broker reuses a packet number only after its acknowledgment, so a row is valid until the
    number recurs. Every method is one transaction.
    """

    def __init__(self, database: Database) -> None:
        self._database = database

    def take(self, message: MqttMessage, runs: Iterable[JobRun]) -> bool:
        """Store the runs that a message starts; return False for a duplicate."""
        digest = hashlib.sha256(message.topic.encode() + b"\0" + message.payload).hexdigest()
        with self._database.transaction() as connection:
            known = connection.execute(
                "SELECT 1 FROM job_message WHERE number = ? AND digest = ?",
                (message.number, digest),
            ).fetchone()
            if known and message.again:
                return False
            connection.execute(
                "INSERT OR REPLACE INTO job_message VALUES (?, ?)", (message.number, digest)
            )
            for run in runs:
                insert_run(connection, run)
        return True


@dataclass(frozen=True, slots=True)
class DueJob:
    """A stored job with its due times.

    Attributes:
        due: Its next due time in seconds since the epoch, if any.
        had: Its last handled due time, if any.
    """

    job: Job
    due: float | None
    had: float | None = None


@dataclass(frozen=True, slots=True)
class DueUpdate:
    """The update to store when a job is due.

    Attributes:
        found: The job's row when the update was decided.
        runs: Its new runs.
        due: Its next due time, if any.
        had: The last due time that this update handles.
    """

    found: DueJob
    runs: Sequence[JobRun]
    due: float | None
    had: float | None


class JobTable:
    """Reads and writes jobs; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> list[DueJob]:
        """Return all jobs, oldest first."""
        rows = self._database.read(
            "SELECT body, due, had FROM scheduled_job ORDER BY created, rowid"
        )
        return [_read(*row) for row in rows]

    def get(self, id: str) -> DueJob | None:
        rows = self._database.read("SELECT body, due, had FROM scheduled_job WHERE id = ?", (id,))
        return _read(*rows[0]) if rows else None

    def after(self, id: str) -> list[Job]:
        """Return the jobs that are triggered when a job ends, oldest first."""
        rows = self._database.read(
            "SELECT body, due, had FROM scheduled_job "
            "WHERE json_extract(body, '$.trigger.job') = ?1 "
            "OR ?1 IN (SELECT value FROM json_each(body, '$.trigger.jobs')) "
            "ORDER BY created, rowid",
            (id,),
        )
        return [_read(*row).job for row in rows]

    def of_kind(self, kind: str) -> list[Job]:
        """Return the jobs with a kind of trigger, oldest first."""
        rows = self._database.read(
            "SELECT body, due, had FROM scheduled_job "
            "WHERE json_extract(body, '$.trigger.kind') = ? ORDER BY created, rowid",
            (kind,),
        )
        return [_read(*row).job for row in rows]

    def change(self, job: Job) -> None:
        """Replace the job with the same id, leaving its due time unchanged."""
        with self._database.transaction() as connection:
            connection.execute(
                "UPDATE scheduled_job SET body = ? WHERE id = ?", (job.model_dump_json(), job.id)
            )

    def put(self, job: Job, *, due: float | None) -> None:
        """Add a job, or replace the one with its id, and say when it is due next."""
        with self._database.transaction() as connection:
            connection.execute(
                "INSERT INTO scheduled_job (id, created, due, body) VALUES (?, ?, ?, ?) "
                "ON CONFLICT (id) DO UPDATE SET due = excluded.due, body = excluded.body",
                (job.id, job.created, due, job.model_dump_json()),
            )

    def remove(self, id: str) -> None:
        """Delete a job and its runs; executed copies remain."""
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM scheduled_job WHERE id = ?", (id,))

    def due(self, now: float, *, most: int) -> list[DueJob]:
        """Return jobs whose due time has come, the earliest first."""
        return self.due_between(0, now, most=most)

    def due_between(self, begin: float, end: float, *, most: int) -> list[DueJob]:
        """Return jobs that are due after a moment and until another one, the earliest first."""
        rows = self._database.read(
            "SELECT body, due, had FROM scheduled_job WHERE due > ? AND due <= ? "
            "ORDER BY due LIMIT ?",
            (begin, end, most),
        )
        return [_read(*row) for row in rows]

    def next_due(self, after: float = 0.0) -> float | None:
        """Return the earliest due time of all after a moment, None when there is none."""
        rows = self._database.read("SELECT min(due) FROM scheduled_job WHERE due > ?", (after,))
        due: float | None = rows[0][0]
        return due

    def waits(self) -> bool:
        """Return whether any job waits for a time, a file or a message."""
        rows = self._database.read(
            "SELECT EXISTS (SELECT 1 FROM scheduled_job WHERE due IS NOT NULL) OR EXISTS ("
            "SELECT 1 FROM scheduled_job WHERE json_extract(body, '$.trigger.kind') "
            "IN ('file', 'topic') AND NOT json_extract(body, '$.paused'))"
        )
        return bool(rows[0][0])

    def take(self, turns: Iterable[DueUpdate]) -> list[JobRun]:
        """Store updates and return their runs; skip jobs whose due time changed meanwhile."""
        taken: list[JobRun] = []
        with self._database.transaction() as connection:
            for turn in turns:
                moved = connection.execute(
                    "UPDATE scheduled_job SET due = ?, had = ? WHERE id = ? AND due IS ?",
                    (turn.due, turn.had, turn.found.job.id, turn.found.due),
                ).rowcount
                if moved:
                    for run in turn.runs:
                        insert_run(connection, run)
                    taken += turn.runs
        return taken


def _read(body: str, due: float | None, had: float | None) -> DueJob:
    return DueJob(Job.model_validate_json(body), due, had)
