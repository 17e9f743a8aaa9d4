"""The messages of a broker that started jobs, so that one that is sent again starts none."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable

from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.store.runs import insert_run
from vgd_kernel.model.mqtt import MqttMessage
from vgd_kernel.system.sqlite import Database


class JobMessageTable:
    """Records handled MQTT messages, so that a redelivered one starts no jobs.

    A broker reuses a packet number only after its acknowledgment, so a row is valid until the
    number recurs. Every method is one transaction.
    """

    def __init__(self, database: Database) -> None:
        self._database = database

    def take(self, message: MqttMessage, runs: Iterable[JobRun]) -> bool:
        """Store the runs that a message starts; return False for a duplicate."""
        whole = hashlib.sha256(message.topic.encode() + b"\0" + message.payload).hexdigest()
        with self._database.transaction() as connection:
            known = connection.execute(
                "SELECT 1 FROM job_message WHERE number = ? AND digest = ?", (message.number, whole)
            ).fetchone()
            if known and message.again:
                return False
            connection.execute(
                "INSERT OR REPLACE INTO job_message VALUES (?, ?)", (message.number, whole)
            )
            for run in runs:
                insert_run(connection, run)
        return True
