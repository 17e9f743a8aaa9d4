"""The table of the datasets of jobs; see `vgd_kernel.features.jobs.datasets`."""

import sqlite3
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

from vgd_kernel.features.jobs.datasets.local_files import with_gone_files
from vgd_kernel.features.jobs.datasets.records import JobDatasets, Write, with_moved_paths, with_run
from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.running.folder import APPENDS
from vgd_kernel.services.moves import Move
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.runtime.append_log import run_appends
from vgd_kernel.toolkit.runtime.datasets import DATASETS, DatasetAccess, read_accesses
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS, WatermarkLog


@dataclass(frozen=True, slots=True)
class RunDatasets:
    """The accesses of a run that are to be stored. ``root`` is the server's folder."""

    run: JobRun
    root: Path
    accesses: Sequence[DatasetAccess]
    doubled: Collection[str] = ()
    has_watermark: bool = False
    is_held: bool = False
    uses_due_time: bool = False
    period: str = ""

    @classmethod
    def read(cls, root: Path, run: JobRun) -> RunDatasets:
        """Read the files in a run's folder. Blocks."""
        accesses = read_accesses(root / run.folder / DATASETS) if run.folder else []
        if not accesses:
            return cls(run, root, accesses)
        doubled = []
        for append in run_appends(root / run.folder / APPENDS):
            names = [
                str(x.dataset) for x in accesses if (x.step, x.mode) == (append.step, "append")
            ]
            if append.is_doubled:  # a notebook is one step with several targets
                doubled += [name for name in names if name.endswith(f"/{append.target}")] or names
        watermarks = WatermarkLog(root / run.folder / WATERMARKS).read()
        is_held = not watermarks.held.keys().isdisjoint(watermarks.proposed)
        accesses = [with_gone_files(each) for each in accesses]
        return cls(run, root, accesses, doubled, bool(watermarks.proposed), is_held)

    def added_to(self, record: JobDatasets) -> JobDatasets:
        return with_run(
            record,
            self.run,
            self.accesses,
            self.doubled,
            has_watermark=self.has_watermark,
            is_held=self.is_held,
            uses_due_time=self.uses_due_time,
            period=self.period,
        )


def record_datasets(connection: sqlite3.Connection, datasets: RunDatasets) -> None:
    """Add a run's accesses to its job's record, within the transaction that ends the run."""
    run, root = datasets.run, datasets.root
    row = connection.execute(
        "SELECT json_extract(j.body, '$.name'), d.body FROM scheduled_job j "
        "LEFT JOIN job_datasets d ON d.job = j.id WHERE j.id = ?",
        (run.job,),
    ).fetchone()
    if row is None or not run.folder or not (row[1] or datasets.accesses):
        return
    record = datasets.added_to(_parsed(row[1] or "{}", root))
    body = record.model_copy(update={"name": row[0], "root": root.as_posix()}).model_dump_json()
    connection.execute("INSERT OR REPLACE INTO job_datasets VALUES (?, ?)", (run.job, body))


def _parsed(body: str, root: Path) -> JobDatasets:
    """Parse a record. Its folder may have been moved, restored, or be another server's."""
    record = JobDatasets.model_validate_json(body)
    if record.root in ("", root.as_posix()):
        return record
    return JobDatasets.model_validate_json(with_moved_paths(body, record.root, root.as_posix()))


class DatasetTable:
    """Reads, moves and deletes the records of jobs; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._cache: dict[tuple[str, Path], JobDatasets] = {}

    def all(self, root: Path) -> dict[str, JobDatasets]:
        """Return the record of each job by its ID, also of removed jobs."""
        rows = self._database.read("SELECT job, body FROM job_datasets ORDER BY job")
        cache = {(b, root): self._cache.get((b, root)) or _parsed(b, root) for _, b in rows}
        self._cache = cache
        return {job: cache[body, root] for job, body in rows}

    def remove(self, jobs: Collection[str]) -> None:
        """Delete some records. The refreshes go with the last job, which leaves the store empty."""
        with self._database.transaction() as connection:
            connection.executemany("DELETE FROM job_datasets WHERE job = ?", [(id,) for id in jobs])
            connection.execute(
                "DELETE FROM job_refresh WHERE NOT EXISTS (SELECT 1 FROM scheduled_job)"
            )

    def change_writes(self, name: str, root: Path, change: Callable[[str, Write], Write]) -> None:
        """Replace each job's write of a dataset with ``change(job ID, write)``."""
        with self._database.transaction() as connection:
            for job, body in connection.execute("SELECT job, body FROM job_datasets").fetchall():
                record = _parsed(body, root)
                if write := record.writes.get(name):
                    writes = record.writes | {name: change(job, write)}
                    cleared = record.model_copy(update={"writes": writes}).model_dump_json()
                    connection.execute(
                        "UPDATE job_datasets SET body = ? WHERE job = ?", (cleared, job)
                    )

    def follow_move(self, jobs: Collection[str], move: Move, root: Path) -> None:
        """Rename the datasets in a folder for the jobs that have moved with it."""
        with self._database.transaction() as connection:
            for job, body in connection.execute("SELECT job, body FROM job_datasets").fetchall():
                if job in jobs:
                    current = _parsed(body, root).model_dump_json()
                    moved = with_moved_paths(current, move.old.as_posix(), move.new.as_posix())
                    connection.execute(
                        "UPDATE job_datasets SET body = ? WHERE job = ?", (moved, job)
                    )
