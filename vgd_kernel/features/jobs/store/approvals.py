"""The database table of the approved revisions of jobs."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass

from vgd_kernel.system.sqlite import Database


@dataclass(frozen=True, slots=True)
class Approval:
    """The code that a job may run.

    Attributes:
        text: Content of its notebook or flow; empty if the file could not be read.
        uses: Digests of the other code files that it uses, by path below the server's root.
        by: Who approved it; empty if it was taken as it was.
        at: When, in seconds since the epoch.
    """

    text: str
    uses: dict[str, str]
    by: str
    at: float


class ApprovalTable:
    """Reads and writes approvals; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def get(self, job: str) -> Approval | None:
        """Return the approval of a job; None if the job follows its file."""
        rows = self._database.read("SELECT body FROM job_approval WHERE job = ?", (job,))
        return Approval(**json.loads(rows[0][0])) if rows else None

    def jobs(self) -> list[str]:
        return [job for (job,) in self._database.read("SELECT job FROM job_approval")]

    def put(self, job: str, approval: Approval | None) -> None:
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM job_approval WHERE job = ?", (job,))
            if approval is not None:
                connection.execute(
                    "INSERT INTO job_approval SELECT id, ? FROM scheduled_job WHERE id = ?",
                    (json.dumps(asdict(approval)), job),
                )
