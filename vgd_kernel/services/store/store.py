"""The store as a whole: the database, its tables, and the lock that says whose it is."""

from __future__ import annotations

import contextlib
import os
import secrets
import sqlite3
from pathlib import Path

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.store.alerts import AlertTable
from vgd_kernel.services.store.config import StoreSettings
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.sqlite import Database, Sequencer, lock

SEAT = Path("servers", "seat.json")
"""Lies in the state folder of a server that is one of several."""


class StateInUseError(PlatformError):
    """Another process holds the state folder."""


class Store:
    """An open state folder. One process at a time: a lock file is held until `close`.

    Attributes:
        folder: The state folder.
        deployments: Deployments and revisions.
        alerts: What fires, and what is silenced.
        outcomes: How each revision did.
        copies: Where their copies were started last.
        journal: Messages and log lines of deployments.
        jobs: Jobs, and when they are due.
        runs: Runs of jobs.
        job_files: Files that started jobs.
        job_messages: Messages of a broker that started jobs.
        notices: What somebody is to be told of runs.
        healing: Incidents, rules for remedies, and messages that are set aside.
        state: Node states and contexts of deployments.
    """

    def __init__(
        self,
        folder: Path,
        settings: StoreSettings | None = None,
        *,
        sequencer: Sequencer | None = None,
    ) -> None:
        """Open a state folder, made when it is not there.

        Args:
            folder: The state folder.
            settings: How much is kept.
            sequencer: Commits on several servers; needed when the folder belongs to one of them.

        Raises:
            StateInUseError: Another process holds it.
            PlatformError: The database cannot be read.
        """
        from vgd_kernel.features.deployments.store.copies import CopyTable
        from vgd_kernel.features.deployments.store.deployments import DeploymentTable
        from vgd_kernel.features.deployments.store.journal import JournalTable
        from vgd_kernel.features.deployments.store.outcomes import OutcomeTable
        from vgd_kernel.features.deployments.store.state import StateTable
        from vgd_kernel.features.healing.store import HealingTables
        from vgd_kernel.features.jobs.store.job_files import JobFileTable
        from vgd_kernel.features.jobs.store.job_messages import JobMessageTable
        from vgd_kernel.features.jobs.store.jobs import JobTable
        from vgd_kernel.features.jobs.store.notices import NoticeTable
        from vgd_kernel.features.jobs.store.runs import RunTable

        settings = settings or StoreSettings()
        self.folder = folder
        if sequencer is None and is_replica(folder):
            raise StateInUseError(
                f"the state folder {folder} belongs to one of several servers; expected it to be "
                "changed through the one that leads. Start `vgd serve` here and use that."
            )
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        self._lock = _hold(folder)
        try:
            self._database = Database(folder / "vgd.sqlite", MIGRATIONS, sequencer=sequencer)
        except BaseException:
            self._lock.close()
            raise
        (folder / "pid").write_text(str(os.getpid()), encoding="ascii")
        self.deployments = DeploymentTable(self._database)
        self.alerts = AlertTable(self._database)
        self.outcomes = OutcomeTable(self._database)
        self.copies = CopyTable(self._database)
        self.journal = JournalTable(self._database, settings.journal_size)
        self.jobs = JobTable(self._database)
        self.runs = RunTable(self._database)
        self.job_files = JobFileTable(self._database)
        self.job_messages = JobMessageTable(self._database)
        self.notices = NoticeTable(self._database)
        self.healing = HealingTables(self._database)
        self.state = StateTable(self._database)

    @property
    def written(self) -> int:
        """How many transactions were kept; while it stays the same, so does what was read."""
        return self._database.written

    def cluster_id(self) -> str:
        """Return what tells this state from that of other servers; made at the first call."""
        if rows := self._database.read("SELECT id FROM cluster"):
            return str(rows[0][0])
        id = secrets.token_hex(8)
        with self._database.transaction() as connection:
            connection.execute("INSERT INTO cluster VALUES (?)", (id,))
        return id

    def sequence_by(self, sequencer: Sequencer | None) -> None:
        """Commit on several servers from now on; with None, here alone."""
        self._database.sequence_by(sequencer)

    def close(self) -> None:
        """Close the files and give the folder free."""
        self._database.close()
        self._lock.close()


def _hold(folder: Path) -> sqlite3.Connection:
    """Hold a state folder until the connection is closed or the process ends."""
    held = lock(folder / "lock.sqlite")
    if held is None:
        holder = "unknown"
        with contextlib.suppress(OSError):
            holder = (folder / "pid").read_text(encoding="ascii")
        raise StateInUseError(
            f"the state folder {folder} is in use by another server (process {holder}); "
            "expected one server per folder. Use that server, stop it, or set VGD_STATE_DIR to "
            "another folder."
        )
    return held


def is_replica(folder: Path) -> bool:
    """Tell whether a state folder belongs to one of several servers."""
    return (folder / SEAT).exists()


__all__ = ("SEAT", "StateInUseError", "Store", "is_replica")
