"""Runs the steps of a refresh, one at a time.

A step is stored in the transaction that adds its run, so a restarted server continues the refresh
and runs no job twice.
"""

import asyncio
import secrets
from collections.abc import Callable, Collection
from functools import partial
from typing import Any

from vgd_kernel.features.jobs.datasets.catalog import Catalog
from vgd_kernel.features.jobs.datasets.listings import effects_text
from vgd_kernel.features.jobs.datasets.refresh_plan import Refresh, Step, plan_refresh
from vgd_kernel.features.jobs.execution import Execution
from vgd_kernel.features.jobs.following import RunDays
from vgd_kernel.features.jobs.model import (
    ENDED,
    Job,
    JobRun,
    JobsTrigger,
    JobTrigger,
    UnknownJobError,
    parents_of,
)
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.refreshes import RefreshTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import TaskSet

RECHECK_S = 60.0
"""How often a step reads its run's state, in case its end is not announced."""


class RefreshConflictError(FlowError):
    """A refresh lacks a confirmation, or another one is in progress."""

    http_status = 409


class Refreshes:
    """Plans, starts and continues refreshes. Use it only on the scheduler's event loop."""

    def __init__(
        self, store: Store, catalog: Catalog, execution: Execution, clock: Callable[[], float]
    ) -> None:
        self._store = store
        self._table = store[RefreshTable]
        self._catalog = catalog
        self._execution = execution
        self._clock = clock
        self._tasks = TaskSet("refresh")
        self._starting = asyncio.Lock()

    async def resume(self) -> None:
        """Continue the refresh of a stopped server, once its runs are recovered."""
        if refresh := await self.active():
            self._tasks.spawn(self._run(refresh))

    async def close(self) -> None:
        await self._tasks.close()

    async def active(self) -> Refresh | None:
        return await asyncio.to_thread(self._table.active)

    async def plan(self, names: Collection[str] = ()) -> Refresh:
        """Plan a refresh of some datasets, or of all; see `View.find` for the errors."""
        view = await asyncio.to_thread(self._catalog.view)
        days = await asyncio.to_thread(RunDays.of, self._store)
        full_names = [view.find(name) for name in names]
        refresh = await asyncio.to_thread(plan_refresh, view, days, self._loaded, full_names)
        for step in refresh.steps:
            step.parameters, _ = await asyncio.to_thread(
                self._parameters, step, view.states.jobs[step.job].job
            )
        return refresh

    async def start(
        self, names: Collection[str] = (), *, confirm: Collection[str] = (), cause: str = "refresh"
    ) -> Refresh:
        """Start the present plan. One without steps is only returned.

        Raises:
            RefreshConflictError: A job with effects is not in ``confirm``, or a refresh is running.
        """
        async with self._starting:
            if await self.active():
                raise RefreshConflictError("A refresh is already running. Wait until it has ended.")
            refresh = await self.plan(names)
            risky = [step for step in refresh.steps if step.effects and step.job not in confirm]
            if risky:
                effects = effects_text({"steps": [step.model_dump() for step in risky]})
                raise RefreshConflictError(
                    f"Nothing was started, because these jobs need confirmation. {effects} Review "
                    "the plan, and confirm them."
                )
            if refresh.steps:
                refresh.id, refresh.state, refresh.cause = secrets.token_hex(8), "running", cause
                await asyncio.to_thread(self._table.save, refresh)
                self._tasks.spawn(self._run(refresh.model_copy(deep=True)))
            return refresh

    async def get(self, id: str, *, wait_s: float = 0.0) -> Refresh:
        """Return a refresh, after waiting a while for its end, or raise `UnknownJobError`."""
        refresh = await asyncio.to_thread(self._table.get, id)
        if refresh is None:
            raise UnknownJobError(f"Refresh {id!r} was not found. See the runs of its jobs.")
        if refresh.state == "running" and wait_s:
            await self._tasks.wait(wait_s)
            return await self.get(id)
        return refresh

    async def _run(self, refresh: Refresh) -> None:
        for step in refresh.steps:
            before = (each for each in refresh.steps if each.job in step.after)
            blockers = [each.name for each in before if each.state != "succeeded"]
            if step.state == "planned" and blockers:
                step.state, step.error = "skipped", f"Job {blockers[0]} did not succeed."
            if step.state == "planned":
                await self._queue(refresh, step)
            if step.state == "running":
                await self._await_end(step)
        is_complete = all(step.state == "succeeded" for step in refresh.steps)
        refresh.state = "succeeded" if is_complete else "failed"
        await self._execution.write(partial(self._table.save, refresh))

    async def _queue(self, refresh: Refresh, step: Step) -> None:
        row = await asyncio.to_thread(self._store[JobTable].get, step.job)
        if row is None:
            step.state, step.error = "skipped", "The job was removed."
            return
        run = await asyncio.to_thread(self._new_run, refresh, step, row.job)
        step.state, step.run = "running", run.id
        if await self._execution.write(partial(self._table.save, refresh, run)):
            self._execution.add(row.job, [run])

    def _parameters(self, step: Step, job: Job) -> tuple[dict[str, Any], list[str]]:
        """Return a step's parameters, and the names of those that are not its job's.

        These were supplied to the stale run, as long as that is stored.
        """
        stale = self._store[RunTable].get(step.repeats)
        supplied = {}
        if stale is not None:
            supplied = {k: v for k, v in stale.parameters.items() if k in stale.supplied}
            if stale.due_time != step.due_time:
                supplied.pop(stale.due_parameter, None)
        is_follower = isinstance(job.trigger, JobTrigger | JobsTrigger)
        if is_follower and set(step.after) & set(parents_of(job.trigger)):
            supplied.pop(getattr(job.trigger, "parameter", ""), None)  # it gets the new results
        return job.parameters | supplied, list(supplied)

    def _new_run(self, refresh: Refresh, step: Step, job: Job) -> JobRun:
        runs = self._store[RunTable]
        earlier = (runs.get(step.repeats), runs.last_end(job.id))
        due_parameter = next((x.due_parameter for x in earlier if x and x.due_parameter), "")
        step.parameters, supplied = self._parameters(step, job)
        parameters = dict(step.parameters)
        name = job.trigger.parameter if isinstance(job.trigger, JobTrigger | JobsTrigger) else ""
        if name and name not in supplied:
            parameters[name] = self._results_of_parents(job)
            supplied.append(name)
        return JobRun(
            id=secrets.token_hex(8), job=job.id, scheduled=self._clock(), cause=refresh.cause,
            refresh=refresh.id, due_time=step.due_time, due_parameter=due_parameter,
            parameters=parameters, supplied=tuple(supplied),
        )  # fmt: skip

    def _loaded(self, step: Step, job: Job) -> set[str]:
        run = self._new_run(Refresh(), step, job)
        return {each.dataset for each in self._execution.repeats.earlier(job, run)}

    def _results_of_parents(self, job: Job) -> dict[str, Any]:
        """Return the latest results of the jobs that a job follows, as its trigger passes them."""
        rows = (self._store[JobTable].get(id) for id in parents_of(job.trigger))
        parents = [row.job for row in rows if row]
        runs = [self._store[RunTable].last_end(parent.id) for parent in parents]
        results = [run.results if run else {} for run in runs]
        if isinstance(job.trigger, JobTrigger):
            return results[0] if results else {}
        names = [parent.name for parent in parents]
        keys = [each.name if names.count(each.name) == 1 else each.id for each in parents]
        return dict(zip(keys, results, strict=True))

    async def _await_end(self, step: Step) -> None:
        runs = self._store[RunTable]
        while (run := await asyncio.to_thread(runs.get, step.run)) and run.state not in ENDED:
            await self._execution.wait(step.run, timeout_s=RECHECK_S)
        if run is None:
            step.state, step.error = "failed", "The job or its run was removed."
        else:
            assert run.state != "queued", "the run has ended"
            step.state, step.error = run.state, run.error
