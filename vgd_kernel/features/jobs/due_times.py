"""The scheduler's timer: queues the runs that are due, and sleeps until the next due time."""

import asyncio
import logging
import secrets
from collections.abc import Callable
from functools import partial

from vgd_kernel.features.jobs.decisions import Limits, decide_due, due_by
from vgd_kernel.features.jobs.execution import Execution
from vgd_kernel.features.jobs.store.jobs import DueJob, DueUpdate, JobTable
from vgd_kernel.features.jobs.timetable import CronError
from vgd_kernel.system.sqlite import UnwritableError
from vgd_kernel.system.tasks import cancel_and_wait, wait_for_event

MAX_SLEEP_S = 60.0
"""Maximum sleep, so that a changed system time is noticed."""

RETRY_S = 1.0
"""Delay after a failed write to the store."""

READY_S = 10.0
"""A run's process starts this long before its due time, which a busy machine needs."""

MAX_BATCH = 500
"""Maximum due jobs per transaction."""

logger = logging.getLogger(__name__)


class DueTimes:
    """Queues runs as their due times arrive; `Execution.changed` wakes it early."""

    def __init__(
        self, jobs: JobTable, execution: Execution, limits: Limits, clock: Callable[[], float]
    ) -> None:
        self._jobs = jobs
        self._execution = execution
        self._queue = execution.line
        self._limits = limits
        self._clock = clock
        self._timer: asyncio.Task[None] | None = None

    async def start(self) -> None:
        """Start the timer. The clock may have been set back while no server ran."""
        await self._align(self._clock())
        self._timer = asyncio.get_running_loop().create_task(self._watch_clock())

    async def close(self) -> None:
        await cancel_and_wait(self._timer)

    async def _watch_clock(self) -> None:
        """Queue due runs, then sleep until the next due time or a change of the jobs."""
        last_check, is_logged = self._clock(), False
        while True:
            self._execution.changed.clear()
            now = self._clock()
            upcoming = [now + MAX_SLEEP_S]
            try:
                if now < last_check:
                    self._queue.clock_set_back(last_check - now)
                    await self._align(now)
                upcoming.append(await self._take_due(now))
            except UnwritableError as error:
                if not is_logged:
                    logger.error("%s Due runs will start as soon as possible.", error)
                is_logged = True
                upcoming.append(now + RETRY_S)
            else:
                is_logged = False
            last_check = now
            self._execution.start_ready()
            ready = self._queue.next_ready()
            if ready is not None:
                upcoming.append(ready)
            await wait_for_event(self._execution.changed, max(0.0, min(upcoming) - self._clock()))

    async def _take_due(self, now: float) -> float:
        """Store and queue the runs that are due; return when to check again."""
        rows = await asyncio.to_thread(self._jobs.due, now, most=MAX_BATCH)
        if rows:
            turns = [self._decide(each, now) for each in rows]
            taken = {run.id for run in await asyncio.to_thread(self._jobs.take, turns)}
            for each in turns:
                self._execution.add(each.found.job, [r for r in each.runs if r.id in taken])
        return await self._expect(now)

    async def _expect(self, now: float) -> float:
        """Prestart processes for runs that are due soon; return when to check again."""
        soon = await asyncio.to_thread(
            self._jobs.due_between, 0, now + READY_S, most=self._queue.at_once
        )
        self._execution.expect([row.job for row in soon])
        later = await asyncio.to_thread(self._jobs.next_due, now + READY_S)
        upcoming = [row.due for row in soon if row.due is not None]
        if later is not None:
            upcoming.append(later - READY_S)
        return min(upcoming, default=now + MAX_SLEEP_S)

    def _decide(self, row: DueJob, now: float) -> DueUpdate:
        busy = self._queue.busy(row.job.id)
        try:
            return decide_due(
                row, now, busy=busy, limits=self._limits, new_id=partial(secrets.token_hex, 8)
            )
        except CronError as error:  # it was valid, so this machine's time zones have changed
            logger.warning("Job %s is never due: %s", row.job.name, error)
            return DueUpdate(row, (), None, row.had)

    async def _align(self, now: float) -> None:
        """Recompute due times after the clock was set back."""
        turns = []
        for row in await asyncio.to_thread(self._jobs.all):
            try:
                due = due_by(row, now)
            except CronError as error:
                logger.warning("Job %s is never due: %s", row.job.name, error)
                due = None
            if due != row.due:
                turns.append(DueUpdate(row, (), due, row.had))
        if turns:
            await asyncio.to_thread(self._jobs.take, turns)
