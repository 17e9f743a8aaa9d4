"""The tables of job runs and of their pending notifications."""

import json
import sqlite3
from collections.abc import Callable, Iterable
from itertools import takewhile
from typing import NamedTuple

from vgd_kernel.features.jobs.model import ALREADY_APPENDED, Job, JobRun, Keep, Notice
from vgd_kernel.features.jobs.store.datasets import RunDatasets, record_datasets
from vgd_kernel.features.jobs.store.days import DayUpdate, record_day
from vgd_kernel.features.jobs.store.watermarks import advance_watermarks
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.runtime.watermarks import RunWatermarks

DAY_S = 86400.0

_BACKFILL = "ifnull(json_extract(body, '$.backfill'), '')"

_IS_NO_REPEAT = f"ifnull(json_extract(body, '$.error_type'), '') != '{ALREADY_APPENDED}'"

_EXPIRED = f"""
    WITH run AS MATERIALIZED (
        SELECT rowid AS number, id, scheduled, {_BACKFILL} AS backfill,
            state IN ('queued', 'running') OR id = ?2 AS is_needed
        FROM scheduled_run WHERE job = ?1
    ), ranked AS (
        SELECT *, is_needed OR scheduled >= ifnull(?3, scheduled) AND ?4 >= row_number() OVER (
            PARTITION BY backfill = '' ORDER BY scheduled DESC, number DESC
        ) AS stays FROM run
    )
    SELECT rowid, body FROM scheduled_run WHERE rowid IN (
        SELECT number FROM ranked WHERE NOT stays AND backfill NOT IN
            (SELECT backfill FROM ranked WHERE stays AND backfill != '')
    )
"""  # noqa: S608 - constant texts
"""The runs that a job no longer keeps. Backfills are counted separately, so that they do not push
out the regular history, and each stays whole as long as one of its runs stays."""


def insert_notice(connection: sqlite3.Connection, notice: Notice) -> None:
    connection.execute("INSERT INTO job_notice (body) VALUES (?)", (notice.model_dump_json(),))


class NoticeTable:
    """Reads and writes notices; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> dict[int, Notice]:
        """Return the pending notifications by number, oldest first."""
        rows = self._database.read("SELECT number, body FROM job_notice ORDER BY number")
        return {number: Notice.model_validate_json(body) for number, body in rows}

    def record_delivery(self, notice: Notice, problem: str) -> None:
        """Record in its run why a notice has not arrived; an empty text clears that."""
        with self._database.transaction() as connection:
            query = "SELECT body FROM scheduled_run WHERE id = ?"
            if (row := connection.execute(query, (notice.run.id,)).fetchone()) is None:
                return
            run = JobRun.model_validate_json(row[0])
            problems = {
                to: why for to, why in {**run.undelivered, notice.to: problem}.items() if why
            }
            if problems != run.undelivered:
                body = run.model_copy(update={"undelivered": problems}).model_dump_json()
                connection.execute("UPDATE scheduled_run SET body = ? WHERE id = ?", (body, run.id))

    def remove(self, number: int) -> None:
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM job_notice WHERE number = ?", (number,))


def insert_run(connection: sqlite3.Connection, run: JobRun) -> bool:
    """Add a run within a transaction; False when its job is gone."""
    row = (run.id, run.job, run.state, run.scheduled, run.scheduled, run.model_dump_json())
    added = connection.execute(
        "INSERT INTO scheduled_run SELECT ?, ?, ?, ?, ?, ? "
        "WHERE EXISTS (SELECT 1 FROM scheduled_job WHERE id = ?)",
        (*row, run.job),
    )
    return added.rowcount == 1


class RunTimes(NamedTuple):
    """The state and times of a run, for metrics. A time is 0 until it is known."""

    job: str
    state: str
    ready_s: float
    started_s: float
    finished_s: float

    @property
    def duration_s(self) -> float:
        return self.finished_s - self.started_s if self.started_s else 0.0


class RunTable:
    """Reads and writes runs of jobs; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def get(self, id: str) -> JobRun | None:
        rows = self._database.read("SELECT body FROM scheduled_run WHERE id = ?", (id,))
        return JobRun.model_validate_json(rows[0][0]) if rows else None

    def of(self, job: str) -> list[JobRun]:
        """Return the runs of a job, newest first."""
        return self._read("WHERE job = ? ORDER BY scheduled DESC, rowid DESC", job)

    def folders(self, job: str, *, most: int) -> list[tuple[str, str]]:
        """Return the folder and the state of a job's runs, the one that ended last first."""
        rows = self._database.read(
            "SELECT json_extract(body, '$.folder'), state FROM scheduled_run WHERE job = ? "
            "AND state NOT IN ('queued', 'running', 'skipped') "
            "ORDER BY json_extract(body, '$.finished') DESC, rowid DESC LIMIT ?",
            (job, most),
        )
        return [(folder, state) for folder, state in rows if folder]

    def failed_for(self, job: Job, run: JobRun) -> list[str]:
        """Return the IDs of this due time's failed and canceled runs since its last success.

        The id ``expired`` stands for runs that the job may no longer keep.
        """
        rows = self._database.read(
            "SELECT id, state FROM scheduled_run WHERE job = ? "
            "AND state IN ('succeeded', 'failed', 'cancelled') "
            "AND json_extract(body, '$.folder') != '' "
            "AND strftime('%s', json_extract(body, '$.due_time')) = ? "
            "ORDER BY json_extract(body, '$.finished') DESC, rowid DESC",
            (job.id, str(run.due_s)),
        )
        ((count, oldest),) = self._database.read(
            "SELECT count(*), min(scheduled) FROM scheduled_run WHERE job = ? AND scheduled < ?",
            (job.id, run.scheduled),
        )
        is_old = job.keep.days is not None and run.scheduled - job.created > job.keep.days * DAY_S
        if not rows and count and run.due_s < oldest and (is_old or count >= job.keep.runs):
            return ["expired"]
        return [id for id, _ in takewhile(lambda row: row[1] != "succeeded", rows)]

    def of_backfills(self, job: str) -> list[JobRun]:
        """Return the runs of a job that belong to backfills, newest first."""
        return self._read(f"WHERE job = ? AND {_BACKFILL} != '' ORDER BY rowid DESC", job)

    def active_backfills(self) -> list[tuple[str, str, bool]]:
        """Return the job and backfill (or empty) of unfinished runs, and whether one is running."""
        return self._database.read(
            f"SELECT job, {_BACKFILL}, max(state = 'running') FROM scheduled_run "  # noqa: S608 - a constant text
            "WHERE state IN ('queued', 'running') GROUP BY 1, 2"
        )

    def backfill_counts(self, job: str, backfill: str) -> dict[str, int]:
        """Return the number of a backfill's runs in each state."""
        query = f"SELECT state, count(*) FROM scheduled_run WHERE job = ? AND {_BACKFILL} = ? "  # noqa: S608 - a constant text
        return dict(self._database.read(f"{query} GROUP BY state", (job, backfill)))

    def between(self, begin: float, end: float, *, most: int) -> list[JobRun]:
        """Return the runs of all jobs that were due in a span of time, newest first."""
        where = "WHERE scheduled >= ? AND scheduled < ? ORDER BY scheduled DESC LIMIT ?"
        return self._read(where, begin, end, most)

    def count(self, begin: float, end: float) -> dict[str, int]:
        """Return how many runs of all jobs were due in a span of time, by their states."""
        rows = self._database.read(
            "SELECT state, COUNT(*) FROM scheduled_run WHERE scheduled >= ? AND scheduled < ? "
            "GROUP BY state ORDER BY state",
            (begin, end),
        )
        return dict(rows)

    def states(self) -> list[tuple[str, str]]:
        return self._database.read("SELECT id, state FROM scheduled_run")

    def last(self) -> dict[str, JobRun]:
        newest = (
            "WHERE rowid IN (SELECT (SELECT r.rowid FROM scheduled_run r WHERE r.job = j.id "
            "ORDER BY r.scheduled DESC, r.rowid DESC LIMIT 1) FROM scheduled_job j)"
        )
        return {run.job: run for run in self._read(newest)}

    def last_of(self, job: str) -> JobRun | None:
        runs = self._read("WHERE job = ? ORDER BY scheduled DESC, rowid DESC LIMIT 1", job)
        return runs[0] if runs else None

    def last_end(self, job: str, *, with_repeats: bool = True) -> JobRun | None:
        """Return the newest run of a job that succeeded or failed, None when none has.

        ``with_repeats`` includes those that were refused because their day is loaded.
        """
        runs = self._read(
            "WHERE job = ? AND state IN ('succeeded', 'failed') "
            f"{'' if with_repeats else f'AND {_IS_NO_REPEAT}'} "
            "ORDER BY scheduled DESC, rowid DESC LIMIT 1",
            job,
        )
        return runs[0] if runs else None

    def last_attempted(self, job: str) -> JobRun | None:
        """Return the run of a job that ended last, among those that had started."""
        runs = self._read(
            "WHERE job = ? AND state IN ('succeeded', 'failed', 'cancelled') "
            "AND json_extract(body, '$.folder') != '' "
            "ORDER BY json_extract(body, '$.finished') DESC, rowid DESC LIMIT 1",
            job,
        )
        return runs[0] if runs else None

    def failed_days(self, job: str) -> list[JobRun]:
        """Return each due date's newest run that ended, if it failed or was canceled.

        A run that was canceled before it began counts only if its date has no other.
        """
        return self._read(
            "WHERE job = ?1 AND state != 'succeeded' AND rowid IN (SELECT first_value(rowid) OVER ("  # noqa: S608 - constant texts
            "PARTITION BY substr(json_extract(body, '$.due_time'), 1, 10) "
            "ORDER BY state = 'cancelled' AND json_extract(body, '$.folder') = '', "
            "scheduled DESC, rowid DESC) FROM scheduled_run WHERE job = ?1 "
            f"AND state IN ('succeeded', 'failed', 'cancelled') AND {_IS_NO_REPEAT} "
            "AND json_extract(body, '$.due_time') != '') ORDER BY scheduled, rowid",
            job,
        )

    def newest_times(self, *states: str) -> dict[str, RunTimes]:
        """Return each job's newest run in one of some states; by default, in any state."""
        condition = f"AND r.state IN ({', '.join('?' for _ in states)})" if states else ""
        newest = (
            "WHERE rowid IN (SELECT (SELECT r.rowid FROM scheduled_run r WHERE r.job = j.id "  # noqa: S608 - only placeholders
            f"{condition} ORDER BY r.scheduled DESC, r.rowid DESC LIMIT 1) FROM scheduled_job j)"
        )
        return {run.job: run for run in self._times(newest, *states)}

    def pending_times(self) -> list[RunTimes]:
        """Return the active runs, and the queued ones that are not part of a backfill."""
        return self._times(
            f"WHERE state IN ('queued', 'running') AND (state = 'running' OR {_BACKFILL} = '')"
        )

    def _times(self, rest: str, *parameters: str) -> list[RunTimes]:
        rows = self._database.read(
            "SELECT job, state, ready, ifnull(json_extract(body, '$.started'), 0), "  # noqa: S608 - constant texts
            f"ifnull(json_extract(body, '$.finished'), 0) FROM scheduled_run {rest}",
            parameters,
        )
        return [RunTimes(*row) for row in rows]

    def unfinished(self) -> list[tuple[JobRun, float]]:
        """Return the runs that have not ended, each with the moment from which it may start."""
        rows = self._database.read(
            "SELECT body, ready FROM scheduled_run WHERE state IN ('queued', 'running') "
            "ORDER BY ready, rowid"
        )
        return [(JobRun.model_validate_json(body), ready) for body, ready in rows]

    def add(self, run: JobRun) -> bool:
        """Add a run; False when its job is gone."""
        with self._database.transaction() as connection:
            return insert_run(connection, run)

    def add_all(self, runs: Iterable[JobRun]) -> None:
        """Add runs, all or none; those whose job is gone are left out."""
        with self._database.transaction() as connection:
            for run in runs:
                insert_run(connection, run)

    def save(self, run: JobRun, *, ready: float | None = None) -> None:
        """Update a run; ``ready`` sets the time of its next attempt."""
        with self._database.transaction() as connection:
            connection.execute(
                "UPDATE scheduled_run SET state = ?, ready = ifnull(?, ready), body = ? "
                "WHERE id = ?",
                (run.state, ready, run.model_dump_json(), run.id),
            )

    def save_all(self, runs: Iterable[JobRun], datasets: Iterable[RunDatasets] = ()) -> None:
        """Write the states of several runs and the datasets of those that end, all or none."""
        with self._database.transaction() as connection:
            for each in datasets:
                record_datasets(connection, each)
            connection.executemany(
                "UPDATE scheduled_run SET state = ?, body = ? WHERE id = ?",
                [(run.state, run.model_dump_json(), run.id) for run in runs],
            )

    def rewrite(self, text: str, change: Callable[[JobRun], JobRun]) -> None:
        """Replace each run that mentions a text with what a function makes of it."""
        quoted = json.dumps(text, ensure_ascii=False)[1:-1]
        with self._database.transaction() as connection:
            rows = connection.execute(
                "SELECT body FROM scheduled_run WHERE instr(body, ?)", (quoted,)
            ).fetchall()
            for run in (JobRun.model_validate_json(body) for (body,) in rows):
                if (changed := change(run)) != run:
                    connection.execute(
                        "UPDATE scheduled_run SET body = ? WHERE id = ?",
                        (changed.model_dump_json(), run.id),
                    )

    def end(
        self,
        run: JobRun,
        keep: Keep,
        following: Iterable[JobRun] = (),
        notices: Iterable[Notice] = (),
        watermarks: RunWatermarks | None = None,
        datasets: RunDatasets | None = None,
        days: DayUpdate | None = None,
    ) -> list[JobRun]:
        """Store a finished run, its downstream runs and notifications; return expired runs."""
        assert run.finished is not None, "a run that ends has a time of its end"
        oldest = run.finished - keep.days * DAY_S if keep.days is not None else None
        with self._database.transaction() as connection:
            connection.execute(
                "UPDATE scheduled_run SET state = ?, body = ? WHERE id = ?",
                (run.state, run.model_dump_json(), run.id),
            )
            if watermarks is not None:
                advance_watermarks(connection, run.job, watermarks)
            if datasets is not None:
                record_datasets(connection, datasets)
            if days is not None:
                record_day(connection, run, days)
            for each in following:
                insert_run(connection, each)
            for notice in notices:
                insert_notice(connection, notice)
            rows = connection.execute(_EXPIRED, (run.job, run.id, oldest, keep.runs)).fetchall()
            connection.executemany(
                "DELETE FROM scheduled_run WHERE rowid = ?", [(row,) for row, _ in rows]
            )
        return [JobRun.model_validate_json(body) for _, body in rows]

    def _read(self, rest: str, *parameters: str | float) -> list[JobRun]:
        rows = self._database.read(f"SELECT body FROM scheduled_run {rest}", parameters)  # noqa: S608 - constant texts
        return [JobRun.model_validate_json(body) for (body,) in rows]
