"""Gathers the facts about datasets from the store, the active runs and the disk. Blocks."""

from collections.abc import Callable, Collection
from pathlib import Path

from vgd_kernel.features.jobs.datasets.lineage import Lineage
from vgd_kernel.features.jobs.datasets.local_files import LocalFiles
from vgd_kernel.features.jobs.datasets.records import (
    JobDatasets,
    Write,
    adds_rows,
    dated_reads,
    earlier_paths,
)
from vgd_kernel.features.jobs.datasets.revisions import revision_of, uses_due_time
from vgd_kernel.features.jobs.datasets.staleness import JobStatus, Staleness, missed_due_time
from vgd_kernel.features.jobs.datasets.views import View
from vgd_kernel.features.jobs.model import ALREADY_APPENDED, Job
from vgd_kernel.features.jobs.store.datasets import DatasetTable, RunDatasets
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.store.watermarks import WatermarkTable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.store import Store


class Catalog:
    """The datasets of a server's jobs."""

    def __init__(self, store: Store, root: Path, clock: Callable[[], float]) -> None:
        self._store = store
        self._root = root
        self._clock = clock

    def forget_removed_jobs(self) -> None:
        """Delete the records of removed jobs, unless one has the last change of a used dataset."""
        view = self.view()
        lineage = view.states.lineage
        used = (writers for name, writers in lineage.writers.items() if name in view.labels)
        needed = {max(writers, key=lambda each: each.write.changed).job for writers in used}
        self._store[DatasetTable].remove(lineage.records.keys() - view.states.jobs.keys() - needed)

    def view(self, only: Collection[str] | None = None) -> View:
        """Return the present states, as a user sees them who may see ``only`` some jobs."""
        runs = self._store[RunTable]
        # first, so that a run that ends meanwhile is in the records
        unfinished = [run for run, _ in runs.unfinished()]
        records = self._store[DatasetTable].all(self._root)
        for active in unfinished:  # what they have committed counts already
            record = records.get(active.job) or JobDatasets()
            own = RunDatasets.read(self._root, active)
            if own.accesses and active.id not in record.runs:
                records[active.job] = own.added_to(record)

        busy, last = {run.job for run in unfinished}, runs.last()
        successes, now = runs.newest_times("succeeded"), self._clock()
        incremental = self._store[WatermarkTable].shown().keys()
        jobs = {}
        for job in (row.job for row in self._store[JobTable].all()):
            record, run = records.get(job.id) or JobDatasets(), last.get(job.id)
            missed = missed_due_time(job, successes.get(job.id), now)
            is_loaded = run and run.error_type == ALREADY_APPENDED and run.due_time == missed
            failed = runs.failed_days(job.id) if adds_rows(record.writes) else []
            is_daily = bool(failed or earlier_paths(record)) and self._uses_due_time(job, record)
            jobs[job.id] = JobStatus(
                job,
                last_run=run,
                last_end=runs.last_end(job.id, with_repeats=False),
                missed="" if is_loaded else missed,
                is_busy=job.id in busy,
                has_watermark=job.id in incremental,
                failed_days=failed if is_daily else (),
                earlier_paths=earlier_paths(record) if is_daily else (),
                revision=revision_of(job, self._store, self._root) if record.writes else "",
            )
        states = Staleness(Lineage(records, jobs), jobs, LocalFiles())
        return View(states, self._root.as_posix(), only)

    def clear_doubled(self, text: str) -> str:
        """Record that a user has checked a dataset's doubled or older rows; return its full name.

        Raises:
            FlowError: There is no such dataset, or it is not marked.
        """
        view = self.view()
        name = view.find(text)
        states = view.states
        writers = [each.job for each in states.reasons[name] if each.kind == "doubled"]
        current = (each for each in states.lineage.current_writers(name) if each.job in states.jobs)
        writers += [each.job for each in current if states.older_rows(name, each)]
        if not writers:
            raise FlowError(
                f"{view.labels[name]} is not marked as doubled. If it is built from a doubled "
                "dataset, clear that one."
            )
        if any(states.jobs[id].is_busy for id in writers if id in states.jobs):
            raise FlowError(f"A job is writing {view.labels[name]}. Wait until its run has ended.")

        def clear(job: str, write: Write) -> Write:
            if status := states.jobs.get(job):
                write = write.accepted(status.revision, status.job.parameters)
            return write.cleared(self._clock())

        self._store[DatasetTable].change_writes(name, self._root, clear)
        return name

    def _uses_due_time(self, job: Job, record: JobDatasets) -> bool:
        has_days = any(write.days for write in record.writes.values())
        if has_days or any(map(dated_reads, record.runs.values())):
            return True
        return uses_due_time(self._root / job.target)
