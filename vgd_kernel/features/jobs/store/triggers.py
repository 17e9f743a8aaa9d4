"""Database tables of trigger state: the files that a job has seen, and handled messages."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Mapping

from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.store.runs import insert_run
from vgd_kernel.model.net.mqtt import MqttMessage
from vgd_kernel.system.sqlite import Database

Marks = Mapping[str, tuple[int, int]]
"""Path of a file to its time of change in nanoseconds and its size in bytes."""


class JobFileTable:
    """Reads and writes what jobs have seen; every method is one transaction."""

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
