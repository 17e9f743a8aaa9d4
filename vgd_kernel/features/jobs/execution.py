"""Executes queued runs: starts them, records their outcome, and queues retries."""

import asyncio
import logging
import secrets
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Protocol, TypeVar

from vgd_kernel.features.jobs.datasets.revisions import revision_of, uses_due_time
from vgd_kernel.features.jobs.decisions import (
    Limits,
    follows,
    new_run,
    next_try_s,
)
from vgd_kernel.features.jobs.follow_up import completed_days, day_update
from vgd_kernel.features.jobs.histories import trim_histories
from vgd_kernel.features.jobs.launcher import RunLauncher, reason_of
from vgd_kernel.features.jobs.model import (
    ALREADY_APPENDED,
    COMPLETION,
    ENDED,
    Job,
    JobRun,
    Progress,
    RunState,
    fills_failed_runs,
)
from vgd_kernel.features.jobs.notifier import Notifier, notices
from vgd_kernel.features.jobs.outside_values import message_refusal
from vgd_kernel.features.jobs.repeats import RepeatGuard
from vgd_kernel.features.jobs.run_queue import QueuedRun, RunQueue
from vgd_kernel.features.jobs.running.parameters import failure_of
from vgd_kernel.features.jobs.store.datasets import RunDatasets
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.store.watermarks import WatermarkTable
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.store import Store
from vgd_kernel.system.sqlite import UnwritableError
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS, WatermarkLog

T = TypeVar("T")

STOPPED = "The server stopped during the run."

MOVED = "The folder of this run was moved or renamed while it ran. Run the job again."

NOT_COMPLETED = (
    "No new rows were loaded, because the rows that a failed run has appended must pass the "
    "other steps first. Fix the error, and run the job again."
)

MAX_RESTARTS = 3
"""Extra attempts for a run that a stopping server interrupts; the run may be the cause."""

HOLD_S = 600.0
"""Time for a server to stop after it has waited for its runs."""

WRITE_AGAIN_S = 5.0
"""Delay before retrying a failed write to the store."""

logger = logging.getLogger(__name__)


class ClosingError(Exception):
    """The server is stopping before a write to the store has succeeded."""


class Leadership(Protocol):
    """Prevents two servers that share their state from executing the same run."""

    async def deposed(self) -> None:
        """Return when this server must stop its runs, because another may be the leader."""

    def handover_s(self) -> float:
        """Return how long the previous leader's runs may still be active."""


class Execution:
    """Manages queued and active runs. Use it on one event loop.

    Attributes:
        line: The queue of runs.
        changed: Set when the queue has changed.
        refusal: Returns why a job may not run now, or None.
        repeats: Finds the runs that would append rows twice.
        review: Adds warnings to a run whose end is about to be stored.
    """

    def __init__(
        self,
        store: Store,
        launcher: RunLauncher,
        notifier: Notifier,
        *,
        at_once: int,
        limits: Limits,
        clock: Callable[[], float],
        may_run: Callable[[str], str | None],
        leading: Leadership | None = None,
    ) -> None:
        """Allow ``at_once`` concurrent runs; call `recover` next.

        ``may_run`` returns why an owner may not run jobs, or None. ``leading`` is needed where
        other servers may take over.
        """
        self._store = store
        self._launcher = launcher
        self._notifier = notifier
        self._limits = limits
        self._clock = clock
        self._may_run = may_run
        self._leading = leading
        self._at_once = at_once
        self._explained: list[str] = []
        self.refusal: Callable[[Job], str | None] = lambda job: None
        self.review: Callable[[JobRun], Awaitable[JobRun]] | None = None
        self.repeats = RepeatGuard(store, launcher, clock)
        self.line = RunQueue(at_once)
        self.changed = asyncio.Event()
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._active: dict[str, asyncio.Task[dict[str, Any]]] = {}
        self._begun: dict[str, JobRun] = {}
        self._cancelled: dict[str, str] = {}
        self._ends: dict[str, asyncio.Event] = {}
        self._is_stopping = False
        self._closing = asyncio.Event()
        # Two parents that end together would each see the other as running, and start nothing.
        self._ending = asyncio.Lock()

    async def recover(self) -> None:
        """Requeue the stored runs that are queued, or that a stopped server interrupted."""
        wait_s = 0.0 if self._leading is None else self._leading.handover_s()
        jobs = {row.job.id: row.job for row in await asyncio.to_thread(self._store[JobTable].all)}
        unfinished = await asyncio.to_thread(self._store[RunTable].unfinished)
        # runs that fail come last: they may start other jobs, whose own runs must be queued by then
        failing = {
            run.id
            for run, _ in unfinished
            if run.state == "running" and await self.reason_not_to_repeat(jobs[run.job], run)
        }
        unfinished.sort(key=lambda each: each[0].id in failing)
        for run, ready in unfinished:
            job, was_running = jobs[run.job], run.state == "running"
            again = await self._interrupted(job, run, wait_s) if was_running else ready
            if again is not None:
                self._wait(job, run, again, is_retry=was_running or run.attempt > 1)
        self.start_ready()

    async def drain(self, wait_s: float) -> None:
        """Start no more runs, and wait for the active ones, for a server that is stopping."""
        self._is_stopping = True
        self.hold(wait_s + HOLD_S)
        if self._tasks:
            await asyncio.wait(self._tasks.values(), timeout=wait_s)

    async def close(self) -> None:
        """Cancel active runs; the next server recovers them as it would after a crash."""
        self._closing.set()
        for task in self._active.values():
            task.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)

    # -- the queue -----------------------------------------------------------------------------

    def add(self, job: Job, runs: Iterable[JobRun]) -> None:
        """Queue runs that are already stored."""
        for run in runs:
            if run.state == "queued":
                self._wait(job, run, run.scheduled)
        self.start_ready()

    def _wait(self, job: Job, run: JobRun, ready: float, *, is_retry: bool = False) -> None:
        self._ends.setdefault(run.id, asyncio.Event())
        waiting = QueuedRun(
            run.id, job.id, job.at_once, awaited=bool(run.within), name=job.name,
            is_backfill=bool(run.backfill), is_retry=is_retry,
        )  # fmt: skip
        self.line.add(waiting, ready=ready, now=self._clock())
        self.changed.set()

    def limit(self, at_once: int | None, of_jobs: Mapping[str, int]) -> None:
        """Lower the concurrency limits: overall, and for jobs by id."""
        bounds = min(self._at_once, at_once or self._at_once), of_jobs
        if bounds != (self.line.at_once, self.line.job_limits):
            self.line.at_once, self.line.job_limits = bounds
            self.start_ready()

    def hold(self, seconds: float) -> None:
        """Start no runs for a while, except those that active runs wait for."""
        self.line.held_until = self._clock() + seconds
        self.changed.set()

    def explain_waits(self, reason: Callable[[str], str]) -> None:
        """Show ``reason(job name)`` as the progress of each queued run."""
        progress = self._launcher.progress
        for run in self._explained:
            if run in progress and not progress[run].of:
                del progress[run]
        texts = {each.run: text for each in self.line.ready() if (text := reason(each.name))}
        progress.update({run: Progress(done=0, of=0, text=text) for run, text in texts.items()})
        self._explained = list(texts)

    def expect(self, jobs: Iterable[Job]) -> None:
        """Prestart processes for runs of these jobs, which will begin within seconds."""
        self._launcher.expect(jobs)

    def start_ready(self) -> None:
        while not self._closing.is_set() and (waiting := self.line.next(self._clock())):
            task = asyncio.get_running_loop().create_task(self._take(waiting))
            self._tasks[waiting.run] = task

    async def wait(self, run_id: str, *, timeout_s: float) -> None:
        """Wait until a run has ended or the timeout expires."""
        end = self._ends.get(run_id)
        if end is not None:
            await wait_for_event(end, timeout_s)

    async def cancel(self, run_id: str, reason: str) -> None:
        """Cancel a queued or active run, without retries; a finished run is unaffected."""
        if self.line.leave(run_id):
            run = await asyncio.to_thread(self._store[RunTable].get, run_id)
            if run is not None:
                await self._ended(run, "cancelled", error=reason)
            self.start_ready()  # later runs may have waited for its retry
        elif run_id in self._tasks:
            for id in (id for id, task in self._tasks.items() if task is self._tasks[run_id]):
                self._cancelled[id] = reason  # a completion shares the task of its new run
                if id in self._active:
                    self._active[id].cancel()
            await asyncio.wait({self._tasks[run_id]})
            await self.cancel(run_id, reason)  # it may just have failed, and wait for a retry

    async def cancel_all(self, runs: Sequence[JobRun], reason: str) -> None:
        """Cancel many runs. Those that were queued trigger no downstream jobs."""
        ended = {"state": "cancelled", "finished": self._clock(), "error": reason}
        queued = [run.model_copy(update=ended) for run in runs if self.line.leave(run.id)]
        attempted = [await self._datasets(run) for run in queued if run.folder]
        await self.write(partial(self._store[RunTable].save_all, queued, attempted))
        for run in queued:
            self._ends.pop(run.id).set()
        await asyncio.gather(*(self.cancel(run.id, reason) for run in runs))
        self.start_ready()

    # -- one run -------------------------------------------------------------------------------

    async def _take(self, waiting: QueuedRun) -> None:
        again: float | None = None
        job = run = None
        try:
            row = await asyncio.to_thread(self._store[JobTable].get, waiting.job)
            async with self._ending:  # the run may be absorbing a trigger
                run = await asyncio.to_thread(self._store[RunTable].get, waiting.run)
            if row is not None and run is not None:  # else it was removed meanwhile
                job = row.job
                if await self._complete_failed_load(job, run):
                    again = await self._try(job, run)
        except ClosingError:
            pass
        except Exception:  # boundary: the other runs continue
            logger.exception("Run %s of job %s failed unexpectedly", waiting.run, waiting.job)
        finally:
            self._forget(waiting.run)
            self.line.ended(waiting.job, is_backfill=waiting.is_backfill)
            if again is not None and job is not None and run is not None:
                self._wait(job, run, again, is_retry=True)
            self.start_ready()
            self.changed.set()

    def _forget(self, run_id: str) -> None:
        del self._tasks[run_id]
        self._begun.pop(run_id, None)
        self._cancelled.pop(run_id, None)

    async def _complete_failed_load(self, job: Job, run: JobRun) -> bool:
        """Finish an increment that a failed run has appended; return whether a run may begin."""
        if run.folder or run.resumes or run.append_again or run.cause == COMPLETION:
            return True
        if (first := await asyncio.to_thread(self.repeats.completion, job, run)) is None:
            return True
        await self.write(partial(self._store[RunTable].add, first))
        self._tasks[first.id], self._ends[first.id] = self._tasks[run.id], asyncio.Event()
        try:
            await self._try(job, first)
        finally:
            self._forget(first.id)
        ended = await asyncio.to_thread(self._store[RunTable].get, first.id)
        if ended is None or ended.state not in ENDED:  # the next server continues both
            return False
        if ended.state != "succeeded":
            facts = ended.model_dump(include={"failed_step", "error_type"})
            await self._ended(run, ended.state, error=f"{ended.error}\n{NOT_COMPLETED}", **facts)
        return ended.state == "succeeded"

    async def _try(self, job: Job, run: JobRun) -> float | None:
        """Make one attempt and store its outcome; return the time of the retry, if any."""
        now = self._clock()
        run = run.model_copy(update={"failed_step": "", "error_type": ""})  # of the last attempt
        refused = self._may_run(job.owner) or self.refusal(job)
        if refused:
            await self._ended(run, "failed", error=refused, error_type="Run refused")
            return None
        running = [each for each in self._begun.values() if each.job == job.id]
        self._begun[run.id] = run
        if run.started is None and (
            earlier := await asyncio.to_thread(self.repeats.earlier, job, run, running)
        ):
            if not (run.append_again or run.refresh):  # a refresh's plan has checked that
                refused = await asyncio.to_thread(self.repeats.refusal, job, run, earlier)
                await self._ended(run, "failed", error=refused, error_type=ALREADY_APPENDED)
                return None
            datasets = tuple(dict.fromkeys(each.dataset for each in earlier))
            run = run.model_copy(update={"appended_before": datasets})
        # a retry of a flow resumes where the previous attempt failed
        resumes = run.id if run.folder else run.resumes
        folder = run.folder or self._launcher.new_folder(job)
        fills: list[str] = []
        if fills_failed_runs(run):
            fills = await asyncio.to_thread(self._store[RunTable].failed_for, job, run)
        try:
            run = await asyncio.to_thread(self._launcher.with_due_time, job, run)
        except VgdError as problem:
            return await self._failed(job, _with_failure(run, problem), str(problem))
        revision = await asyncio.to_thread(
            revision_of, job, self._store, self._launcher.root, is_starting=True
        )
        started = {"state": "running", "started": now, "folder": folder, "revision": revision}
        run = run.model_copy(update={**started, "error": ""})
        await self.write(partial(self._store[RunTable].save, run))
        task = asyncio.get_running_loop().create_task(self._call(job, run, resumes, fills))
        self._active[run.id] = task
        if self._closing.is_set() or run.id in self._cancelled:
            task.cancel()
        is_deposed = await self._follow(task)
        del self._active[run.id]
        stored = await asyncio.to_thread(self._store[RunTable].get, run.id)
        if stored is not None and stored.folder != run.folder:
            run = stored
            if not task.cancelled() and task.exception() is not None:
                return await self._failed(job, run, MOVED)
        if task.cancelled():
            if self._closing.is_set() and run.id not in self._cancelled:
                return None  # the next server recovers it
            if is_deposed and run.id not in self._cancelled:
                return await self._interrupted(job, run)  # written only if it leads again
            reason = self._cancelled.get(run.id, "The run was canceled.")
            left = await asyncio.to_thread(self._launcher.leftovers, job, run)
            await self.write(partial(self.repeats.record, job, run))
            await self._ended(run, "cancelled", error=reason, **left)
        elif (error := task.exception()) is not None:
            if self._is_stopping:  # it may have needed this server, or got the same signal
                return None
            return await self._failed(job, _with_failure(run, error), reason_of(job, error))
        else:
            facts = task.result()
            if await self.write(partial(self.repeats.record, job, run)):
                warn = partial(self.repeats.upcoming_warning, job, run, has_appended=True)
                facts["warning"] = f"{facts['warning']} {await asyncio.to_thread(warn)}".strip()
            await self._ended(run, "succeeded", **facts)
        return None

    async def _call(
        self, job: Job, run: JobRun, resumes: str, fills: Sequence[str]
    ) -> dict[str, Any]:
        """Run the target from the job's watermarks, and return the facts for `_ended`."""
        folder = self._launcher.root / run.folder
        overrides = await asyncio.to_thread(self._launcher.overrides, job, run)
        earlier = None
        if run.attempt == 1 and (run.resumes or run.cause == COMPLETION):
            earlier = await asyncio.to_thread(self._store[RunTable].get, resumes or fills[0])
        continued = self._launcher.root / earlier.folder if earlier else None
        begin = self._store[WatermarkTable].begin_attempt
        await asyncio.to_thread(begin, job, folder, overrides, continued)
        facts = await self._launcher.call(job, run, resumes, fills)
        watermarks = await asyncio.to_thread(WatermarkLog(folder / WATERMARKS).read)
        warning = watermarks.after_logged(facts["warning"])
        return facts | {"watermarks": watermarks, "warning": warning}

    async def _follow(self, task: asyncio.Task[dict[str, Any]]) -> bool:
        """Wait for a run; return whether it was stopped because leadership was lost."""
        deposed = asyncio.ensure_future(
            asyncio.Future[None]() if self._leading is None else self._leading.deposed()
        )
        try:
            await asyncio.wait({task, deposed}, return_when=asyncio.FIRST_COMPLETED)
        finally:
            deposed.cancel()
        is_deposed = task.cancel()
        await asyncio.wait({task})
        return is_deposed

    async def _failed(self, job: Job, run: JobRun, error: str) -> float | None:
        """Store a failed attempt; return the time of the retry, if any."""
        run = run.model_copy(update=await asyncio.to_thread(self._launcher.leftovers, job, run))
        await self.write(partial(self.repeats.record, job, run))
        wait_s = None if run.cause == COMPLETION else next_try_s(job, run)
        if wait_s is not None and (
            reason := await asyncio.to_thread(self.repeats.reason_not_to_repeat, run)
        ):
            wait_s, error = None, f"{error}\nThe run was not retried. {reason}"
        if wait_s is None:
            await self._ended(run, "failed", error=error)
            return None
        ready = self._clock() + wait_s
        run = run.model_copy(update={"state": "queued", "attempt": run.attempt + 1, "error": error})
        await self.write(partial(self._store[RunTable].save, run, ready=ready))
        return ready

    async def _interrupted(self, job: Job, run: JobRun, wait_s: float = 0.0) -> float | None:
        """Requeue or fail a run that a stopped server interrupted; return its next start time."""
        await self.write(partial(self.repeats.record, job, run))
        reason = await self.reason_not_to_repeat(job, run)
        if reason:  # the run's error gives the cause
            note = f"The interrupted attempt {run.attempt} was not repeated. {reason}"
        else:
            note = (
                f"The server stopped during attempt {run.attempt}. The run was restarted and may "
                "repeat work."
            )
        run = run.model_copy(update={"interruption": f"{run.interruption} {note}".lstrip()})
        if reason:
            left = await asyncio.to_thread(self._launcher.leftovers, job, run)
            await self._ended(run, "failed", error=STOPPED, error_type="Server stopped", **left)
            return None
        ready = self._clock() + wait_s
        facts = {"state": "queued", "attempt": run.attempt + 1, "error": STOPPED}
        await self.write(
            partial(self._store[RunTable].save, run.model_copy(update=facts), ready=ready)
        )
        return ready

    async def reason_not_to_repeat(self, job: Job, run: JobRun) -> str:
        """Return why a run must fail if its server stops while it is running; else empty."""
        if job.on_interrupt == "fail":
            return "The job is unsafe to repeat. Check what the run did before you run it again."
        if run.attempt > job.retries.times + MAX_RESTARTS:
            return "No attempts are left. Check whether the run itself stops the server."
        return await asyncio.to_thread(self.repeats.reason_not_to_repeat, run)

    async def _ended(self, run: JobRun, state: RunState, **facts: Any) -> None:
        unmasked = facts.pop("unmasked", {})
        watermarks = facts.pop("watermarks", None)
        run = run.model_copy(update={"state": state, "finished": self._clock(), **facts})
        if self.review is not None:
            run = await self.review(run)
        row = await asyncio.to_thread(self._store[JobTable].get, run.job)
        if row is not None:
            job = row.job
            datasets = await self._datasets(run)
            run = await asyncio.to_thread(self._launcher.with_outside_files, run, datasets.accesses)
            async with self._ending:
                after = await asyncio.to_thread(self._store[JobTable].after, job.id)
                revealed = run.model_copy(update={"results": run.results | unmasked})
                following, absorbing = await self._follow_up(job, revealed, after)
                before = await asyncio.to_thread(self._store[RunTable].last_end, job.id)
                is_reported = run.cause != COMPLETION or state == "succeeded"  # else the new run is
                pending = notices(job, run, before) if is_reported else []
                next_runs = [each for _, each in following]
                days = day_update(job, run, after, absorbing)
                end = partial(self._store[RunTable].end, run, job.keep, next_runs, pending)
                dropped = await self.write(partial(end, watermarks, datasets, days))
                for other, each in following:
                    self.add(other, [each])
            if pending:
                await self._notifier.send_pending()
            await asyncio.to_thread(self._launcher.remove, dropped)
            await asyncio.to_thread(trim_histories, self._launcher.root, job, self._store[RunTable])
        ended = self._ends.pop(run.id, None)
        if ended is not None:
            ended.set()

    async def _datasets(self, run: JobRun) -> RunDatasets:
        return await asyncio.to_thread(self._read_datasets, run)

    def _read_datasets(self, run: JobRun) -> RunDatasets:
        datasets = RunDatasets.read(self._launcher.root, run)
        if not datasets.accesses or (row := self._store[JobTable].get(run.job)) is None:
            return datasets
        target = self._launcher.root / row.job.target
        period = self.repeats.period(row.job, run.due_s)
        text = period.text if period else ""
        return replace(datasets, uses_due_time=uses_due_time(target), period=text)

    async def _follow_up(
        self, job: Job, run: JobRun, followers: Sequence[Job]
    ) -> tuple[list[tuple[Job, JobRun]], list[JobRun]]:
        """Return the new runs that a run's end triggers, and the queued ones that absorb it."""
        if run.refresh and run.state == "succeeded":  # its plan says which of them run
            return [], []
        if run.cause == COMPLETION:  # they follow the new run
            return [], []
        starting = [each for each in followers if follows(each, run.state)]
        following = self.new_runs(starting, f"after {job.name}", run.results, after=run)
        absorbing = []
        for day in await asyncio.to_thread(completed_days, self._store, run, followers):
            [(_, new)] = self.new_runs([day.job], day.cause, day.results, after=day.upstream)
            new = new.model_copy(update={"after": day.runs})
            queued = next((each for each in day.queued if each.id not in self._tasks), None)
            if queued is None:
                following.append((day.job, new))
                continue
            changes = new.model_dump(include={"due_time", "due_parameter", "after", "append_again"})
            if new.state == "queued":  # a run that was skipped as overlapping has no parameters
                changes["parameters"] = new.parameters
            absorbing.append(queued.model_copy(update=changes))
        return following, absorbing

    def new_runs(
        self, jobs: Iterable[Job], cause: str, value: Any, *, after: JobRun | None = None
    ) -> list[tuple[Job, JobRun]]:
        """Return a new, unstored run for each job that an event triggers.

        ``value`` goes to the parameter that a trigger names. ``after`` is the upstream run.
        """
        now = self._clock()
        return [
            (
                job,
                new_run(
                    job,
                    now,
                    id=secrets.token_hex(8),
                    cause=cause,
                    value=self._launcher.event_value(job, value),
                    after=after,
                    refusal=message_refusal(job, value),
                    busy=self.line.busy(job.id),
                    limits=self._limits,
                ),
            )
            for job in jobs
        ]

    async def write(self, write: Callable[[], T]) -> T:
        """Write to the store, retrying until the disk accepts it.

        Raises:
            ClosingError: The server stops meanwhile.
        """
        is_logged = False
        while True:
            try:
                return await asyncio.to_thread(write)
            except UnwritableError as error:
                if not is_logged:
                    logger.error("%s The run's result will be saved as soon as possible.", error)
                is_logged = True
            await wait_for_event(self._closing, WRITE_AGAIN_S)
            if self._closing.is_set():
                raise ClosingError


def _with_failure(run: JobRun, error: BaseException) -> JobRun:
    failure = failure_of(error)
    return run.model_copy(
        update={"failed_step": failure["step"], "error_type": failure["original_type"]}
    )
