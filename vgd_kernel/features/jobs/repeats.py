"""Keeps a job from appending the same rows twice.

A job with a schedule appends once for each *period* and set of parameters. The period is the day,
or the due time if the schedule has several times a day. A job that follows the successes of others
has their schedule. Any other job, and a load with a watermark, may run any number of times.
If such a load fails after an append, its next run is preceded by one that completes that increment.
"""

import hashlib
import json
import secrets
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from vgd_kernel.features.jobs.launcher import RunLauncher
from vgd_kernel.features.jobs.model import (
    COMPLETION,
    Job,
    JobRun,
    JobTrigger,
    TimeTrigger,
    continues_failed_runs,
    parents_of,
)
from vgd_kernel.features.jobs.running.flow_parameters import STARTING, read_flow
from vgd_kernel.features.jobs.running.folder import APPENDS
from vgd_kernel.features.jobs.store.appends import Appended, AppendTable
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.store.watermarks import WatermarkTable
from vgd_kernel.features.jobs.timetable import (
    day_around,
    due_between,
    due_text,
    is_due_several_times_a_day,
    zone_of,
)
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.registry import has_type
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.runtime.append_log import Append, run_appends
from vgd_kernel.toolkit.runtime.datasets import DATASETS, DatasetAccess, read_accesses
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS, WatermarkLog

HOW_TO_CONFIRM = (
    "To run it anyway, delete the earlier rows first. Then confirm the run in the Jobs panel, or "
    "pass append_again=True (--append-again in a terminal)."
)


class Period(NamedTuple):
    """The due times that count as one, from the first to the last second."""

    first_s: int
    last_s: int
    text: str


class RepeatGuard:
    """Records what runs have appended, and finds the runs that would repeat that. It blocks."""

    def __init__(self, store: Store, launcher: RunLauncher, clock: Callable[[], float]) -> None:
        self._store, self._table = store, store[AppendTable]
        self._launcher, self._clock = launcher, clock

    def record(self, job: Job, run: JobRun) -> bool:
        """Store the appends of a run's attempts so far; return whether any count for its period."""
        if not run.folder or not self._schedules(job):
            return False
        folder = self._launcher.root / run.folder
        watermarks, writes = WatermarkLog(folder / WATERMARKS).read(), self._writes(run)
        names: dict[str, str] = {}
        if not (watermarks.stored or watermarks.proposed):
            for append in self._appends(run, writes):
                own = [each for each in writes if (each.step, each.mode) == (append.step, "append")]
                datasets = [str(each.dataset) for each in own] or [append.target]
                names |= dict.fromkeys(datasets, append.target)
        # a job that now replaces or updates a dataset can no longer double it
        forget = {str(each.dataset) for each in writes if each.mode in ("replace", "upsert")}
        if names or (forget and self._table.newest(job.id)):
            digests = self._digests(job, run)
            appends = [Appended(run.id, name, label, digests) for name, label in names.items()]
            self._table.record(run, appends, forget - names.keys())
        return bool(names)

    def reason_not_to_repeat(self, run: JobRun) -> str:
        """Return why another attempt of a run would double rows; empty if it would not."""
        appends = self._appends(run, self._writes(run)) if run.folder else []
        if unguarded := next((each for each in appends if not each.is_guarded), None):
            return (
                f'"{unguarded.step}" has appended to {unguarded.target}, and another attempt would '
                "add those rows again. Check them before you run the job again."
            )
        return ""

    def completion(self, job: Job, run: JobRun) -> JobRun | None:
        """Return a run that must precede a new one, which would append a failed increment again."""
        failed = self._store[RunTable].last_attempted(job.id)
        if failed is None or failed.state == "succeeded":
            return None
        folder = self._launcher.root / failed.folder
        watermarks = WatermarkLog(folder / WATERMARKS).read()
        if not watermarks.proposed or watermarks.overrides or self._launcher.overrides(job, run):
            return None
        if not run_appends(folder / APPENDS) or self.reason_not_to_repeat(failed):
            return None
        if self._store[WatermarkTable].has_moved_since(job.id, folder):
            return None
        supplied = {k: v for k, v in failed.parameters.items() if k in failed.supplied}
        return JobRun(
            id=secrets.token_hex(8), job=job.id, cause=COMPLETION,
            scheduled=run.scheduled - 0.001,  # the new run stays the job's last one
            due_time=failed.due_time, due_parameter=failed.due_parameter,
            parameters=job.parameters | supplied, supplied=failed.supplied,
        )  # fmt: skip

    def _writes(self, run: JobRun) -> list[DatasetAccess]:
        """Return a run's writes, except those in its own folder, which no other run shares."""
        folder = self._launcher.root / run.folder
        return [
            each
            for each in read_accesses(folder / DATASETS)
            if each.action == "write" and not each.dataset.name.startswith(f"{folder.as_posix()}/")
        ]

    def _appends(self, run: JobRun, writes: Sequence[DatasetAccess]) -> list[Append]:
        """Return the appends in a run's log, and those that code has only recorded as datasets."""
        logged = run_appends(self._launcher.root / run.folder / APPENDS)
        steps = {each.step for each in logged}
        cleared = {each.dataset for each in writes if each.mode in ("replace", "delete", "drop")}
        return logged + [
            Append(each.step, each.dataset.name.rpartition("/")[2], False, False)
            for each in writes
            if each.mode == "append" and each.is_changed
            if each.step not in steps and each.dataset not in cleared
        ]

    def earlier(self, job: Job, run: JobRun, running: Iterable[JobRun] = ()) -> list[Appended]:
        """Return the appends that a new run would repeat, or that the ``running`` ones may make."""
        newest = self._table.newest(job.id)
        period = newest and self.period(job, run.due_s)
        if not (newest and period):
            return []
        appends = self._table.between(job.id, period.first_s, period.last_s)
        appends += [
            newest._replace(run=each.id, parameters=self._digests(job, each))
            for each in running
            if period.first_s <= each.due_s <= period.last_s
        ]
        digests = self._digests(job, run) if appends else {}
        appends = [each for each in appends if _are_same(each.parameters, digests)]
        skipped = self._continued(job, run) if appends else set()
        return [each for each in appends if each.run not in skipped]

    def _continued(self, job: Job, run: JobRun) -> set[str]:
        """Return the IDs of the failed runs whose appends a new run skips."""
        if not continues_failed_runs(run):
            return set()
        runs = self._store[RunTable]
        failed = [*filter(None, map(runs.get, runs.failed_for(job, run)))]
        last = run
        while run.repeated_items and (earlier := runs.get(last.resumes or last.retry_of)):
            failed.append(last := earlier)  # its appends are skipped too, although it has succeeded
        # a retry from the failed node does not reach the steps before it
        return {each.id for each in failed if run.retry_of or not self.reason_not_to_repeat(each)}

    def refusal(self, job: Job, run: JobRun, earlier: Sequence[Appended]) -> str:
        """Return the error for a run that would repeat the ``earlier`` appends."""
        period, other = self.period(job, run.due_s), self._store[RunTable].get(earlier[-1].run)
        assert period is not None, "only a job with a schedule has earlier appends"
        labels = ", ".join(dict.fromkeys(each.label for each in earlier))
        can_resume = other and other.state in ("failed", "cancelled")
        advice = ""
        if other and can_resume and not self.reason_not_to_repeat(other):
            advice = "Run that one again or resume it, which adds only what is missing. "
        return (
            f"Job {job.name} has already appended to {labels} for {period.text} (run "
            f"{earlier[-1].run}), so this run would add those rows twice. {advice}{HOW_TO_CONFIRM}"
        )

    def upcoming_warning(self, job: Job, run: JobRun, *, has_appended: bool = False) -> str:
        """Return a warning if a manual run makes a coming scheduled one a repeat."""
        now, period = self._clock(), self.period(job, run.due_s)
        if job.paused or period is None or period.last_s <= now:
            return ""
        first_s = max(now + 1, period.first_s)
        schedules = [each for each in self._schedules(job) if not each.paused]
        dues = [due for x in schedules for due in due_between(x, first_s, period.last_s, most=1)]
        scheduled = run.model_copy(update={"parameters": job.parameters})
        if not dues or not _are_same(self._digests(job, run), self._digests(job, scheduled)):
            return ""
        if not (has_appended or self._table.newest(job.id) or self._is_built_to_append(job)):
            return ""
        return (
            f"This run appends the rows for {period.text}. The scheduled run at "
            f"{due_text(job, max(dues))} would add them twice, so it will fail until you "
            "confirm it."
        )

    def _is_built_to_append(self, job: Job) -> bool:
        """Return whether a flow that has not run yet has a step that appends, and no watermark."""
        if self._store[RunTable].last_end(job.id):
            return False
        try:
            steps = [
                each for each in read_flow(self._launcher.root / job.target) if not each.get("d")
            ]
        except VgdError:  # a notebook
            return False
        return not any(each.get("since") for each in steps) and any(
            (has_type(each, "write table") and each.get("append"))
            or (has_type(each, "sql") and each.get("table") and each.get("if_exists") in _APPENDING)
            for each in steps
        )

    def period(self, job: Job, due_s: int) -> Period | None:
        """Return the period of a due time; None if the job has no schedule."""
        if not (schedules := self._schedules(job)):
            return None
        zoned = job if zone_of(job) else schedules[0]
        if any(is_due_several_times_a_day(each, due_s) for each in schedules):
            return Period(due_s, due_s, due_text(zoned, due_s))
        return Period(*day_around(zoned, due_s), due_text(zoned, due_s)[:10])

    def _schedules(self, job: Job) -> list[Job]:
        """Return the jobs whose schedules start a job; none if anything else can start it."""
        if isinstance(job.trigger, TimeTrigger):
            return [job]
        if isinstance(job.trigger, JobTrigger) and job.trigger.when != "success":
            return []
        rows = map(self._store[JobTable].get, parents_of(job.trigger))
        schedules = [self._schedules(row.job) if row else [] for row in rows]
        return [each for own in schedules for each in own] if all(schedules) else []

    def _digests(self, job: Job, run: JobRun) -> dict[str, str]:
        """Return a digest of each parameter but the due time's, since a default may be a secret."""
        known = dict(STARTING)
        with suppress(VgdError):  # the run reports it
            known |= self._launcher.form_parameters(job)
        defaults = {name: each.default for name, each in known.items()}
        due = job.trigger.parameter if isinstance(job.trigger, TimeTrigger) else run.due_parameter
        return {
            name: hashlib.sha256(json.dumps(value, default=repr).encode()).hexdigest()[:16]
            for name, value in (defaults | run.parameters).items()
            if name != due
        }


_APPENDING = (None, "append")
"""The values of an *sql* node's ``if_exists`` with which it appends."""


def _are_same(one: Mapping[str, str], other: Mapping[str, str]) -> bool:
    """Compare parameters. One that was declared or removed in between makes no difference."""
    return all(one[name] == other[name] for name in one.keys() & other.keys())
