"""The table of the watermarks of jobs; see `vgd_kernel.toolkit.runtime.watermarks`."""

import hashlib
import json
import sqlite3
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.model import FieldError, Job
from vgd_kernel.system.files import write_atomic
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.runtime.watermarks import (
    WATERMARKS,
    RunWatermarks,
    Watermark,
    WatermarkLog,
    is_one_step,
    watermarks_named,
)

MAX_SHOWN = 20
"""Watermarks in a job's description. A parameter that changes with every run adds one each time."""

_OF_JOB = (
    "SELECT source, step, field, value, seen, schema, details FROM job_watermark WHERE job = ?"
)


class WatermarkTable:
    """Reads and resets watermarks, and passes them to runs."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def of(self, job: str) -> dict[str, Watermark]:
        return _by_source(self._database.read(_OF_JOB, (job,)))

    def shown(self) -> dict[str, list[dict[str, str]]]:
        """Return the watermarks of each job as JSON, the one that advanced last first."""
        query = "SELECT job, step, field, value FROM job_watermark ORDER BY rowid DESC"
        by_job: dict[str, list[dict[str, str]]] = {}
        for job, step, column, value in self._database.read(query):
            by_job.setdefault(job, []).append({"step": step, "column": column, "value": value})
        return {job: watermarks[:MAX_SHOWN] for job, watermarks in by_job.items()}

    def listed(self, job: str) -> list[dict[str, str]]:
        """Return all watermarks of a job as JSON, in the order of their steps' names."""
        rows = [
            {"id": source, "step": each.step, "column": each.column, "value": each.value}
            for source, each in self.of(job).items()
        ]
        return sorted(rows, key=lambda row: (row["step"], row["id"]))

    def reset(self, job: str, step: str | None = None) -> None:
        """Delete the watermarks of one step, or all of a job.

        Raises:
            FieldError: No step or several have this name.
        """
        with self._database.transaction() as connection:
            stored = _by_source(connection.execute(_OF_JOB, (job,)).fetchall())
            for source in stored if step is None else _of_step(stored, step):
                query = "DELETE FROM job_watermark WHERE job = ? AND source = ?"
                connection.execute(query, (job, source))

    def begin_attempt(
        self, job: Job, folder: Path, overrides: Mapping[str, Any], continued: Path | None = None
    ) -> None:
        """Write a job's watermarks into a run's folder.

        The proposals of earlier attempts stay: a retry may skip the source, or else has to deliver
        the same records. ``overrides`` are the parameters in which the run differs from the job.
        ``continued`` is the folder of a failed run whose appends this one skips.
        """
        log, stored = WatermarkLog(folder / WATERMARKS), self.of(job.id)
        earlier = (WatermarkLog(continued / WATERMARKS) if continued else log).read()
        proposed = _current_proposals(earlier, stored)
        entry = RunWatermarks(stored, proposed, may_overlap=job.at_once > 1)
        if stored:
            entry.job = job.id
        if proposed:  # a retry may skip the source
            entry.doubts = earlier.doubts
        if overrides:
            text = json.dumps(overrides, sort_keys=True, default=str)
            entry.overrides = hashlib.sha256(text.encode()).hexdigest()
        if earlier.stored == stored:  # else another run may have written them since
            entry.files = earlier.files
        if entry != RunWatermarks() or log.file.exists():
            folder.mkdir(parents=True, exist_ok=True)
            write_atomic(log.file, entry.to_line())

    def has_moved_since(self, job: str, folder: Path) -> bool:
        """Return whether a watermark has changed since the run in a folder read its source."""
        run = WatermarkLog(folder / WATERMARKS).read()
        return _current_proposals(run, self.of(job)) != run.proposed


def advance_watermarks(connection: sqlite3.Connection, job: str, run: RunWatermarks) -> None:
    """Store the proposals of a run, within the transaction that records its success."""
    stored = _by_source(connection.execute(_OF_JOB, (job,)).fetchall())
    for source, new in _current_proposals(run, stored).items():
        if source not in run.held:
            seen, details = json.dumps(new.seen), json.dumps(new.details())
            connection.execute(
                "INSERT OR REPLACE INTO job_watermark "
                "SELECT id, ?, ?, ?, ?, ?, ?, ? FROM scheduled_job WHERE id = ?",
                (source, new.step, new.column, new.value, seen, new.schema, details, job),
            )


def _of_step(stored: dict[str, Watermark], step: str) -> dict[str, Watermark]:
    named = watermarks_named(stored, step)
    if not named:
        steps = ", ".join(sorted({f'"{each.step}"' for each in stored.values()}))
        known = f"These steps have one: {steps}." if steps else "The job has none."
        raise FieldError(("step", f'There is no watermark of a step "{step}". {known}'))
    if not is_one_step(named):
        ids = ", ".join(f"{key} ({each.column} = {each.value})" for key, each in named.items())
        text = f'Several steps are named "{step}". Pass the ID of one watermark instead: {ids}.'
        raise FieldError(("step", text))
    return named


def _current_proposals(run: RunWatermarks, stored: dict[str, Watermark]) -> dict[str, Watermark]:
    """Return the proposals that neither a reset nor another run has overtaken."""
    return {
        source: proposal
        for source, proposal in run.proposed.items()
        if run.stored.get(source) == stored.get(source)
    }


def _by_source(rows: Sequence[Sequence[str]]) -> dict[str, Watermark]:
    return {
        source: Watermark(step, column, value, json.loads(seen), schema, **json.loads(details))
        for source, step, column, value, seen, schema, details in rows
    }
