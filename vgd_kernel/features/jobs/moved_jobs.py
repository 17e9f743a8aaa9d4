"""Updates the paths in jobs and their runs after a file or folder has moved. Blocks."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.file_trigger import scan_files
from vgd_kernel.features.jobs.model import FileTrigger, Job, JobRun
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.store.triggers import JobFileTable
from vgd_kernel.services.moves.move import Move
from vgd_kernel.services.store import Store


def move_jobs(store: Store, move: Move, root: Path) -> None:
    """Update targets, watched paths and the files of runs; ``root`` is the server's folder."""
    jobs = {row.job.id: row.job for row in store[JobTable].all()}
    for job in jobs.values():
        moved = _moved_job(job, move, root)
        if moved != job:
            store[JobTable].change(moved)
        if isinstance(job.trigger, FileTrigger) and isinstance(moved.trigger, FileTrigger):
            _move_marks(store, job.id, job.trigger.path, moved.trigger.path, move, root)
    store[RunTable].rewrite(
        move.old.name, lambda run: _moved_run(run, jobs.get(run.job), move, root)
    )


def _moved_job(job: Job, move: Move, root: Path) -> Job:
    changes: dict[str, Any] = {"target": move.apply_below(root, job.target)}
    if isinstance(job.trigger, FileTrigger):
        pattern = move.apply_to_pattern(root, job.trigger.path)
        changes["trigger"] = job.trigger.model_copy(update={"path": pattern})
    return job.model_copy(update=changes)


def _move_marks(store: Store, job: str, before: str, after: str, move: Move, root: Path) -> None:
    """Carry over which files a job has seen, so that moving them does not start it."""
    if before != after:
        seen = store[JobFileTable].get(job, before) or {}
        marks = {move.apply_below(root, path): mark for path, mark in seen.items()}
        # the watcher forgets all files if it looks between the move and now
        store[JobFileTable].put(job, after, marks or scan_files(root, after))


def _moved_run(run: JobRun, job: Job | None, move: Move, root: Path) -> JobRun:
    changes: dict[str, Any] = {
        "folder": move.apply_below(root, run.folder),
        "output": move.apply_below(root, run.output),
        "files": tuple(move.apply_below(root, file) for file in run.files),
    }
    if run.state == "queued" and job is not None and isinstance(job.trigger, FileTrigger):
        name = job.trigger.parameter
        if isinstance(paths := run.parameters.get(name), list):
            moved = [_moved_value(path, move) for path in paths]
            changes["parameters"] = {**run.parameters, name: moved}
    return run.model_copy(update=changes)


def _moved_value(value: Any, move: Move) -> Any:
    is_moved = isinstance(value, str) and Path(value).is_relative_to(move.old)
    return str(move.apply(Path(value))) if is_moved else value
