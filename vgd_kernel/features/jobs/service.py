"""The job scheduler's entry point: manages jobs and their runs, and starts the triggers."""

import asyncio
import contextlib
import json
import logging
import secrets
import time
from collections.abc import Callable, Mapping
from datetime import datetime, tzinfo
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.approvals import Approvals
from vgd_kernel.features.jobs.backfill import Backfills
from vgd_kernel.features.jobs.datasets.catalog import Catalog
from vgd_kernel.features.jobs.datasets.refreshes import Refreshes
from vgd_kernel.features.jobs.decisions import Limits, overwrite_warning
from vgd_kernel.features.jobs.delivery import SendToFlow
from vgd_kernel.features.jobs.due_times import DueTimes
from vgd_kernel.features.jobs.errors import RepeatedAppendError
from vgd_kernel.features.jobs.execution import Execution, Leadership
from vgd_kernel.features.jobs.file_trigger import FileTriggers, scan_files
from vgd_kernel.features.jobs.following import RunDays
from vgd_kernel.features.jobs.histories import prepare_retry, remove_histories
from vgd_kernel.features.jobs.launcher import RunLauncher
from vgd_kernel.features.jobs.model import (
    FieldError,
    FileTrigger,
    Job,
    JobRun,
    JobsTrigger,
    Progress,
    TimeTrigger,
    UnknownJobError,
    parents_of,
)
from vgd_kernel.features.jobs.notifier import Notifier
from vgd_kernel.features.jobs.parents import with_checked_parents
from vgd_kernel.features.jobs.preview import Calendar, Preview, describe, headlines, preview
from vgd_kernel.features.jobs.running import JobRunner
from vgd_kernel.features.jobs.running.parameters import date_format
from vgd_kernel.features.jobs.running.targets import kind_of
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.store.datasets import DatasetTable
from vgd_kernel.features.jobs.store.days import DayTable
from vgd_kernel.features.jobs.store.jobs import DueJob, JobFileTable, JobTable
from vgd_kernel.features.jobs.store.runs import NoticeTable, RunTable
from vgd_kernel.features.jobs.store.watermarks import WatermarkTable
from vgd_kernel.features.jobs.timetable import due_text, next_due, read_time
from vgd_kernel.features.jobs.topics import Topics
from vgd_kernel.features.jobs.validation import JobValidator, in_its_zone, read_job
from vgd_kernel.model.parameters import Parameter
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.moves import Move
from vgd_kernel.services.network.mqtt_client import OwnMqttConnector
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.store import Store

READ_ONLY = frozenset({"id", "owner", "created"})
"""Read-only fields, which the scheduler sets."""


def allow_all(_: str) -> str | None:
    """Let every owner run jobs."""
    return None


logger = logging.getLogger(__name__)


class Schedule:
    """Runs notebooks and flows on a schedule and on events. Use it on the loop of `start`.

    Attributes:
        approvals: The revisions that jobs may run.
        backfills: Runs for past ranges.
        calendar: The runs of all jobs by time.
        datasets: What the jobs read and write.
        execution: The queued and active runs.
        refreshes: Runs that bring stale datasets up to date.
    """

    def __init__(
        self,
        store: Store,
        runner: JobRunner,
        root: Path,
        settings: ScheduleSettings | None = None,
        *,
        clock: Callable[[], float] = time.time,
        may_run: Callable[[str], str | None] = allow_all,
        send: SendToFlow,
        leading: Leadership | None = None,
        has_editors: bool = False,
        secrets: SecretStore | None = None,
    ) -> None:
        """Set up the scheduler without starting it.

        Args:
            root: The folder of the targets; nothing outside of it runs.
            clock: Wall-clock seconds.
            may_run: Returns why an owner may not run jobs, or None.
            send: Sends a message to a node of a deployment.
            leading: Needed where other servers may take over.
            has_editors: Whether users who may not schedule can change the files below ``root``.
            secrets: Stores the secrets in parameters and in the URLs of notifications.
        """
        settings = settings or ScheduleSettings()
        self._store = store
        self._cached: tuple[object, dict[str, str], str] | None = None
        self._validator = JobValidator(root, secrets)
        self._clock = clock
        self._limits = Limits(settings.late_limit_s, settings.caught_up_runs, settings.waiting_runs)
        self.approvals = Approvals(
            store, self._validator.root, has_editors=has_editors, secrets=secrets
        )
        self.calls = self._launcher = RunLauncher(runner, self._validator, self.approvals)
        self._notifier = Notifier(store[NoticeTable], settings, send, root)
        if secrets is not None:
            self._notifier.sender.resolve = secrets.resolve
        self.execution = self._execution = Execution(
            store,
            self._launcher,
            self._notifier,
            at_once=settings.jobs_at_once,
            limits=self._limits,
            clock=clock,
            may_run=may_run,
            leading=leading,
        )
        self.backfills = Backfills(store, self._execution, self._validator, clock)
        self.calendar = Calendar(store, self._with_progress, clock)
        self.datasets = Catalog(store, self._validator.root, clock)
        self.refreshes = Refreshes(store, self.datasets, self._execution, clock)
        self._due = DueTimes(store[JobTable], self._execution, self._limits, clock)
        self._files = FileTriggers(
            self._validator.root, store, self._execution, settings.file_look_s
        )
        self._topics = Topics(
            store,
            self._execution,
            OwnMqttConnector(),
            settings.job_broker,
            settings.job_broker_relay,
        )

    async def start(self) -> None:
        """Recover the runs that a stopped server left, and start the triggers."""
        await asyncio.to_thread(self.approvals.adopt)
        await self._notifier.send_pending()
        await self._execution.recover()
        await self.refreshes.resume()
        await self._due.start()
        await self._files.start()
        await self._topics.refresh()

    async def close(self) -> None:
        await self._topics.close()
        await self._files.close()
        await self._due.close()
        await self.refreshes.close()
        await self._execution.close()
        await self._launcher.close()
        await self._notifier.close()

    # -- jobs ----------------------------------------------------------------------------------

    async def create(self, fields: Mapping[str, Any], *, owner: str = "") -> Job:
        """Add a job.

        Args:
            fields: As in `jobs.model.JobPlan`; ``target`` is the only one needed.

        Raises:
            FieldError: A field cannot be used; nothing was added.
        """
        now = self._clock()
        _refuse_read_only(fields)
        job = read_job({**fields, "id": _new_id(), "owner": owner, "created": now})
        job = await asyncio.to_thread(self._validator.check, job, now)
        job = await self._with_parents(job)
        due = None if job.paused else next_due(job, now)
        await asyncio.to_thread(self._store[JobTable].put, job, due=due)
        await asyncio.to_thread(self.approvals.approve, job, owner)
        await self._jobs_changed()
        return job

    async def change(self, id: str, fields: Mapping[str, Any], *, by: str = "") -> Job:
        """Change fields of a job; the same errors as `create`. A new target is approved."""
        now = self._clock()
        before = await self.get(id)
        _refuse_read_only(fields)
        job = read_job({**before.model_dump(), **in_its_zone(fields, before)})
        other_times = (job.trigger, job.paused) != (before.trigger, before.paused)
        job = await asyncio.to_thread(self._validator.check, job, now, stored=before)
        job = await self._with_parents(job)
        if other_times:
            due = None if job.paused else next_due(job, now)
            await asyncio.to_thread(self._store[JobTable].put, job, due=due)
        else:
            await asyncio.to_thread(self._store[JobTable].change, job)
        if job.target != before.target:
            await asyncio.to_thread(self.approvals.approve, job, by)
        await self._jobs_changed()
        return job

    async def pause(self, id: str, *, paused: bool) -> None:
        """Pause or resume a job, even if its target is missing.

        Raises:
            UnknownJobError: There is none.
        """
        job = await self.get(id)
        if job.paused != paused:
            job = job.model_copy(update={"paused": paused})
            due = None if paused else next_due(job, self._clock())
            await asyncio.to_thread(self._store[JobTable].put, job, due=due)
            await self._jobs_changed()

    async def watermarks(self, id: str) -> list[dict[str, str]]:
        """Return how far each of a job's incremental loads has read."""
        return await asyncio.to_thread(self._store[WatermarkTable].listed, (await self.get(id)).id)

    async def reset_watermarks(self, id: str, step: str | None = None) -> None:
        """Make a job's next run load all records again, or those of one step."""
        await asyncio.to_thread(self._store[WatermarkTable].reset, (await self.get(id)).id, step)

    async def follow_move(self, move: Move) -> None:
        """Update the paths that jobs and their runs hold after a file or folder has moved."""
        await asyncio.to_thread(move_jobs, self._store, move, self._validator.root)
        await asyncio.to_thread(self.approvals.follow_move, move)
        await self._jobs_changed()

    async def _jobs_changed(self) -> None:
        self._execution.changed.set()
        self._files.refresh()
        await self._topics.refresh()

    async def _with_parents(self, job: Job) -> Job:
        """Resolve the jobs that a job follows; refuse a cycle, or a job that is not there."""
        if not parents_of(job.trigger):
            return job
        rows = await asyncio.to_thread(self._store[JobTable].all)
        return with_checked_parents(job, {row.job.id: row.job for row in rows})

    async def remove(self, id: str, *, with_run_folders: bool = False) -> None:
        """Cancel a job's runs and delete it; by default, executed copies remain.

        Raises:
            FieldError: Other jobs start after it.
        """
        job = await self.get(id)
        after = await asyncio.to_thread(self._store[JobTable].after, id)
        if after:
            names = ", ".join(each.name for each in after)
            text = (
                f"Other jobs run after job {job.name}: {names}. Remove them first, or change "
                "their triggers."
            )
            raise FieldError(("id", text))
        runs = await asyncio.to_thread(self._store[RunTable].of, id)
        unfinished = [run for run in runs if run.finished is None]
        await self._execution.cancel_all(unfinished, "The job was removed.")
        runs = await asyncio.to_thread(self._store[RunTable].of, id)
        await asyncio.to_thread(self._store[JobTable].remove, id)
        await asyncio.to_thread(self.datasets.forget_removed_jobs)
        await asyncio.to_thread(
            remove_histories, self._validator.root, [run.folder for run in runs]
        )
        if with_run_folders:
            await asyncio.to_thread(self._launcher.remove, runs)
        await self._jobs_changed()

    async def get(self, id: str) -> Job:
        """Return a job, or raise `UnknownJobError`."""
        return (await self._row(id)).job

    async def _row(self, id: str) -> DueJob:
        row = await asyncio.to_thread(self._store[JobTable].get, id)
        if row is None:
            raise UnknownJobError(f"Job {id!r} was not found. List the jobs to see their IDs.")
        return row

    async def describe(self, id: str) -> dict[str, Any]:
        """Return a job as JSON, with its next due time and its last run."""
        row = await self._row(id)
        problem = await asyncio.to_thread(self._validator.problem, row.job.target)
        last = await asyncio.to_thread(self._store[RunTable].last_of, id)
        unapproved = await asyncio.to_thread(self.approvals.unapproved)
        watermarks = await asyncio.to_thread(self._store[WatermarkTable].shown)
        waits = []
        if isinstance(row.job.trigger, JobsTrigger):
            waits = await asyncio.to_thread(lambda: RunDays.of(self._store).waits(row.job))
        lines = await asyncio.to_thread(
            headlines, self._store[RunTable], {id: last} if last else {}
        )
        return describe(
            row, last, problem, unapproved.get(id, ()), watermarks.get(id), waits, lines.get(id)
        )

    async def describe_all(self) -> str:
        """Return all jobs as the text of a JSON array, oldest first.

        Every open panel polls it, so it is cached until the store or a job's problem changes.
        """
        return await asyncio.to_thread(self._describe_all)

    def _describe_all(self) -> str:
        unapproved, check = self.approvals.unapproved(), self._validator.problem
        written = self._store.written, unapproved
        if self._cached is not None:
            version, problems, text = self._cached
            if version == written and all(check(path) == was for path, was in problems.items()):
                return text
        last = self._store[RunTable].last()
        rows = self._store[JobTable].all()
        problems = {target: check(target) for target in {row.job.target for row in rows}}
        watermarks = self._store[WatermarkTable].shown()
        days = RunDays({row.job.id: row.job for row in rows}, self._store[DayTable].marks)
        lines = headlines(self._store[RunTable], last)
        text = json.dumps(
            [
                describe(
                    r,
                    last.get(r.job.id),
                    problems[r.job.target],
                    unapproved.get(r.job.id, ()),
                    watermarks.get(r.job.id),
                    days.waits(r.job),
                    lines.get(r.job.id),
                )
                for r in rows
            ]
        )
        self._cached = written, problems, text
        return text

    async def preview(self, fields: Mapping[str, Any]) -> Preview:
        """Validate an unsaved job without storing anything."""
        checks = JobValidator(self._validator.root)  # these store no secrets
        return await asyncio.to_thread(preview, fields, checks, self._clock())

    # -- runs ----------------------------------------------------------------------------------

    async def run_now(
        self,
        id: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        cause: str = "asked for",
        resumes: str = "",
        within: str = "",
        traceparent: str = "",
        due_time: str = "",
        repeats: str = "",
        append_again: bool = False,
        items: Mapping[str, list[int]] | None = None,
    ) -> JobRun:
        """Queue one run of a job, and return it.

        Args:
            parameters: Overrides for this run.
            cause: The reason that users see.
            resumes: Id of an earlier run, whose parameters are the defaults. Unchanged notebooks of
                a flow that have succeeded since then are not run again.
            within: Id of a run that waits for this one.
            traceparent: The trace that it belongs to.
            due_time: ISO date or time that the run is for. When empty, it is that of the run in
                ``resumes`` or ``within``, else the value of the due time's parameter, else now.
            repeats: Id of an earlier run, whose parameters are used instead of the job's.
            append_again: Run even if the job has appended for that day; see `repeats`.
            items: With ``resumes``, the numbers of the items to run again, by the ID of their loop.

        Raises:
            RepeatedAppendError: It has, and that is not confirmed.
            FieldError: A parameter is invalid, or the run would wait for itself.
            UnknownJobError: There is no such job, or no such earlier run of it.
        """
        job = await self.get(id)
        origin = await asyncio.to_thread(self._store[RunTable].get, within) if within else None
        if resumes:
            origin = await self.run(id, resumes)
            if kind_of(Path(job.target)) == "notebook":
                text = (
                    f"{job.target} is a notebook, and only flows can be resumed. Run it again "
                    "from the beginning."
                )
                raise FieldError(("resume", text))
        await self._check_waiting(job, within)
        values = await asyncio.to_thread(self._launcher.values, job, parameters or {})
        earlier = await self.run(id, resumes or repeats) if resumes or repeats else None
        defaults = dict((earlier or job).parameters)
        if earlier and due_time:
            defaults.pop(earlier.due_parameter, None)
        run = JobRun(
            id=_new_id(),
            job=id,
            scheduled=self._clock(),
            due_time=self._due_time(job, due_time, values, origin),
            due_parameter=origin.due_parameter if origin else "",
            cause=cause,
            resumes=resumes,
            repeated_items=dict(items or {}),
            within=within,
            supplied=tuple(dict.fromkeys([*(earlier.supplied if earlier else ()), *values])),
            traceparent=traceparent,
            parameters=defaults | values,
            append_again=append_again or bool(origin and origin.append_again),
        )
        if done := await asyncio.to_thread(self._refuse_repeat, job, run):
            return done
        await asyncio.to_thread(self._store[RunTable].add, run)
        self._execution.add(job, [run])
        return run

    def _refuse_repeat(self, job: Job, run: JobRun) -> JobRun | None:
        """Refuse a run that would double rows; a retried parent gets its finished run instead."""
        guard = self._execution.repeats
        if run.append_again or not (earlier := guard.earlier(job, run)):
            return None
        other = self._store[RunTable].get(earlier[-1].run)
        if other and run.within and (other.within, other.state) == (run.within, "succeeded"):
            return other
        raise RepeatedAppendError(guard.refusal(job, run, earlier))

    async def upcoming_warnings(self, id: str, run: JobRun | None = None) -> list[str]:
        """Warn if a manual run, by default one for now, makes a scheduled one a repeat."""
        job, guard = await self.get(id), self._execution.repeats
        run = run or JobRun(id="", job=id, scheduled=self._clock(), parameters=job.parameters)
        if not run.id and await asyncio.to_thread(lambda: bool(guard.earlier(job, run))):
            return []  # the request is refused, and says more
        warning = await asyncio.to_thread(guard.upcoming_warning, job, run)
        return [warning] if warning else []

    async def hold(self, seconds: float) -> dict[str, str]:
        """Start no runs for a while; return why active runs would fail in a restart, by ID."""
        self._execution.hold(seconds)
        reason_of = self._execution.reason_not_to_repeat
        reasons = {run.id: await reason_of(job, run) for job, run in await self.running()}
        return {run: reason for run, reason in reasons.items() if reason}

    async def running(self) -> list[tuple[Job, JobRun]]:
        """Return the active runs with their jobs."""
        unfinished = await asyncio.to_thread(self._store[RunTable].unfinished)
        jobs = {row.job.id: row.job for row in await asyncio.to_thread(self._store[JobTable].all)}
        return [(jobs[x.job], x) for x, _ in unfinished if x.state == "running" and x.job in jobs]

    async def names_on(self, card: WorkerCard) -> str:
        """Return the names of the running jobs whose placement allows a worker."""
        placements = {job.name: job.placement for job, _ in await self.running()}
        return ", ".join(
            name
            for name, x in placements.items()
            if x and x.names_a_worker and card.matches(x.labels)
        )

    async def drain(self, wait_s: float) -> None:
        """Wait for the running jobs before the server stops, and log those that it interrupts."""
        if names := ", ".join(dict.fromkeys(job.name for job, _ in await self.running())):
            logger.warning("Waiting up to %g s for these jobs to finish: %s.", wait_s, names)
        await self._execution.drain(wait_s)
        for job, run in await self.running():
            reason = await self._execution.reason_not_to_repeat(job, run)
            fate = f"It will not be repeated. {reason}" if reason else "The next start repeats it."
            logger.warning("Job %s is interrupted for %s. %s", job.name, run.due_time, fate)

    async def retry(self, job: Job, failed: JobRun, history: Path, *, cause: str) -> JobRun:
        """Queue a run that continues a failed one, for the same due time and parameters.

        ``history`` is the folder with the stored run of its flow.
        """
        folder = self._validator.root / failed.folder
        if await asyncio.to_thread(self._store[WatermarkTable].has_moved_since, job.id, folder):
            text = (
                "The job's watermark has changed since this run, so its stored records could "
                "overwrite newer ones. Start a new run, which loads whatever is missing."
            )
            raise FieldError(("run", text))
        same = {"job", "due_time", "due_parameter", "parameters", "append_again"}
        run = JobRun(
            id=_new_id(), scheduled=self._clock(), cause=cause, retry_of=failed.id,
            supplied=failed.supplied,
            folder=self._launcher.new_folder(job), **failed.model_dump(include=same),
        )  # fmt: skip
        await asyncio.to_thread(self._refuse_repeat, job, run)
        await asyncio.to_thread(prepare_retry, self._validator.root, failed, history, run.folder)
        await asyncio.to_thread(self._store[RunTable].add, run)
        self._execution.add(job, [run])
        return run

    async def retry_warnings(self, id: str, *, run: str = "", due_time: str = "") -> list[str]:
        """Return the warnings to show before a manual retry of a run, or of a past due time.

        A due time stands for the runs of its day, because users often give only the date.

        Raises:
            FieldError: The due time is invalid.
            UnknownJobError: There is no such job or run.
        """
        job, runs = await self.get(id), await self.runs(id)
        if due_time:
            due = self._due_time(job, due_time, {}, None)
            same_day = [each for each in runs if each.due_time[:10] == due[:10]]
            same = [each for each in same_day if each.due_time == due] or same_day
            retried = max(same, key=lambda each: (each.due_s, each.scheduled), default=None)
        else:
            retried = await self.run(id, run)
        warning = overwrite_warning(retried, runs) if retried else ""
        warnings = [warning] if warning else []
        if retried and run:
            warnings += await asyncio.to_thread(self._validator.default_warnings, job, retried)
        return warnings

    def _due_time(
        self, job: Job, requested: str, values: Mapping[str, Any], origin: JobRun | None
    ) -> str:
        """Return the due time of a run on demand; see `run_now`."""
        if origin is not None and origin.due_time and not requested:
            return origin.due_time
        if requested:
            due = read_time(job, requested, field="due_time")
            has_zone = isinstance(job.trigger, TimeTrigger | JobsTrigger)
            if not has_zone and (offset := _offset_of(requested)):
                return datetime.fromtimestamp(int(due), offset).isoformat()  # it has no zone
            return due_text(job, due)
        value = values.get(job.trigger.parameter) if isinstance(job.trigger, TimeTrigger) else None
        if value is not None:
            is_epoch = isinstance(value, int | float) and not date_format(value)
            with contextlib.suppress(FieldError, ValueError, OverflowError, OSError):  # no time
                text = str(value).removesuffix(".0")
                return due_text(job, value if is_epoch else read_time(job, text, field="due_time"))
        return due_text(job, origin.scheduled if origin else self._clock())

    async def trigger_topic(self, topic: str, value: Any) -> list[JobRun]:
        """Run the jobs that wait for a message on a topic, and return the runs."""
        return await self._topics.trigger_topic(topic, value)

    async def _check_waiting(self, job: Job, within: str) -> None:
        """Refuse to run a job from within its own run, directly or through other jobs."""
        while within and (outer := await asyncio.to_thread(self._store[RunTable].get, within)):
            if outer.job == job.id:
                text = (
                    f"Job {job.name} would start itself and wait forever. Choose another job in "
                    "the flow's job node."
                )
                raise FieldError(("within", text))
            within = outer.within

    async def runs(self, id: str) -> list[JobRun]:
        """Return the runs of a job, newest first."""
        await self.get(id)
        return [
            self._with_progress(run)
            for run in await asyncio.to_thread(self._store[RunTable].of, id)
        ]

    async def run(self, id: str, run_id: str) -> JobRun:
        """Return one run of a job, or raise `UnknownJobError`."""
        run = await asyncio.to_thread(self._store[RunTable].get, run_id)
        if run is None or run.job != id:
            raise UnknownJobError(
                f"Run {run_id!r} of job {id!r} was not found. List the runs to see their IDs."
            )
        return self._with_progress(run)

    def _with_progress(self, run: JobRun) -> JobRun:
        progress = self._launcher.progress.get(run.id)
        if earlier := self._execution.line.blocked_by(run.id):
            progress = Progress(done=0, of=0, text=f"waiting for the retry of run {earlier}")
        return run if progress is None else run.model_copy(update={"progress": progress})

    async def log(self, id: str, run_id: str, *, after: int = 0) -> dict[str, Any]:
        """Return a run's log from the byte offset ``after``: ``text``, and the ``next`` offset."""
        run = await self.run(id, run_id)
        text, upto = await asyncio.to_thread(self._launcher.log, run, after)
        return {"text": text, "next": upto}

    async def parameter_warnings(
        self, id: str, values: Mapping[str, Any] | None = None
    ) -> list[str]:
        """Warn of likely mistakes in parameter values (by default, the job's)."""
        job = await self.get(id)
        chosen = job.parameters if values is None else values
        return await asyncio.to_thread(self._validator.parameter_warnings, job, chosen)

    async def remarks(self, id: str) -> dict[str, Any]:
        """Return the nonempty ``warnings`` and ``watches`` for a job's author."""
        job = await self.get(id)
        misplaced = await asyncio.to_thread(self._validator.misplaced_pattern, job)
        losses = await asyncio.to_thread(self._validator.data_loss_warnings, job)
        remarks = {
            "warnings": [*await self.parameter_warnings(id), *misplaced, *losses],
            "watches": self._validator.watched(job),
        }
        return {name: value for name, value in remarks.items() if value}

    async def form(self, target: str) -> dict[str, Any]:
        """Return the ``kind`` and the ``parameters`` of a target.

        Raises:
            FieldError: The target cannot be used.
        """
        return await asyncio.to_thread(self._validator.form, target)

    async def form_parameters(self, job: Job) -> dict[str, Parameter]:
        """Return the parameters of the form that runs a job, or raise `TargetError`."""
        return await asyncio.to_thread(self._launcher.form_parameters, job)

    async def wait(self, run_id: str, *, timeout_s: float) -> None:
        await self._execution.wait(run_id, timeout_s=timeout_s)

    async def cancel(self, run_id: str, *, reason: str = "The run was canceled.") -> None:
        """Cancel a run and stop its processes; a finished run is unaffected."""
        await self._execution.cancel(run_id, reason)


def _offset_of(text: str) -> tzinfo | None:
    return datetime.fromisoformat(text.strip()).tzinfo


def _new_id() -> str:
    return secrets.token_hex(8)


def _refuse_read_only(fields: Mapping[str, Any]) -> None:
    wrong = sorted(READ_ONLY & fields.keys())
    if wrong:
        raise FieldError(*((name, f"The field {name} is read-only. Remove it.") for name in wrong))


def move_jobs(store: Store, move: Move, root: Path) -> None:
    """Update targets, watched paths and runs' files below ``root`` after a move. Blocks."""
    jobs = {row.job.id: row.job for row in store[JobTable].all()}
    for job in jobs.values():
        moved = _moved_job(job, move, root)
        if moved != job:
            store[JobTable].change(moved)
        if isinstance(job.trigger, FileTrigger) and isinstance(moved.trigger, FileTrigger):
            _move_marks(store, job.id, job.trigger.path, moved.trigger.path, move, root)
    moving = [id for id, job in jobs.items() if move.apply_below(root, job.target) != job.target]
    store[DatasetTable].follow_move(moving, move, root)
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
        "outside_files": tuple(move.apply_below(root, file) for file in run.outside_files),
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
