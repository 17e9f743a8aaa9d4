"""Gives a run a warning when a rollout that it has started is rejected, even after its end."""

import asyncio
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from vgd_kernel.features.deployments.rollouts.job_log import logged_rollouts
from vgd_kernel.features.deployments.rollouts.verdicts import is_rejected, verdict_line
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.jobs.execution import Execution
from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import TaskSet

POLL_S = 1.0
"""A rollout is judged every second."""

Rollouts = Sequence[tuple[str, int]]
"""The deployment and the revision of each rollout."""


class RolloutWarnings:
    """Watches the rollouts of finished runs. Use it on the server's loop."""

    def __init__(
        self, store: Store, root: Path, deployments: Deployments, execution: Execution
    ) -> None:
        self._store = store
        self._root = root
        self._deployments = deployments
        self._execution = execution
        self._tasks = TaskSet("rollout warnings")

    async def resume(self) -> None:
        """Watch the rollouts that were in progress when the previous server stopped."""
        rollouts = self._deployments.rollouts
        names = [each["name"] for each in self._deployments.all(with_details=False)]
        outcomes = [rollouts.outcome(name) for name in names if rollouts.in_progress(name)]
        if starts := [outcome.created for outcome in outcomes if outcome]:
            for run in await asyncio.to_thread(self._finished_since, min(starts)):
                await self.review(run)

    async def close(self) -> None:
        await self._tasks.close()

    async def review(self, run: JobRun) -> JobRun:
        """Return an ending run with the verdicts so far, and wait for the others in a task."""
        if not run.folder:
            return run
        rollouts = await asyncio.to_thread(logged_rollouts, self._root / run.folder)
        if self._is_pending(rollouts):
            self._tasks.spawn(self._warn_later(run.id, rollouts))
        return self._with_warnings(run, rollouts)

    def _finished_since(self, time: float) -> list[JobRun]:
        jobs = [row.job for row in self._store[JobTable].all()]
        runs = [run for job in jobs for run in self._store[RunTable].of(job.id)]
        return [run for run in runs if run.finished is not None and run.finished >= time]

    def _is_pending(self, rollouts: Rollouts) -> bool:
        return any(self._is_active(name, number) for name, number in rollouts)

    def _is_active(self, name: str, number: int) -> bool:
        rollout = self._deployments.rollouts.rollout(name)
        return rollout is not None and rollout["revision"] == number

    def _with_warnings(self, run: JobRun, rollouts: Rollouts) -> JobRun:
        warning = run.warning
        for name, number in rollouts:
            if self._deployments.rollouts.outcome(name) is None or self._is_active(name, number):
                continue
            revisions = self._deployments.rollouts.history(name)["revisions"]
            if not is_rejected(revisions, number):
                continue
            if (line := verdict_line(revisions[number - 1])) not in warning:
                warning = f"{warning} {line}".lstrip()
        return run.model_copy(update={"warning": warning})

    async def _warn_later(self, id: str, rollouts: Rollouts) -> None:
        runs = self._store[RunTable]
        await self._execution.wait(id, timeout_s=float("inf"))  # until its end is stored
        while True:
            is_last = not self._is_pending(rollouts)
            if (run := await asyncio.to_thread(runs.get, id)) is None:
                return
            if (warned := self._with_warnings(run, rollouts)) != run:
                await self._execution.write(partial(runs.save, warned))
            if is_last:
                return
            await asyncio.sleep(POLL_S)
