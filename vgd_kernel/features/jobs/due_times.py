"""The scheduler's timer: queues the runs that are due, and sleeps until the next due time."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import secrets
from collections.abc import Callable
from functools import partial

from vgd_kernel.features.jobs.decisions import Limits, due_by, turn
from vgd_kernel.features.jobs.execution import Execution
from vgd_kernel.features.jobs.store.jobs import DueJob, JobTable, Turn
from vgd_kernel.features.jobs.timetable import CronError
from vgd_kernel.system.sqlite import UnwritableError
from vgd_kernel.system.tasks import cancel_and_wait

LONGEST_WAIT_S = 60.0
"""Maximum sleep, so that a changed system time is noticed."""

LOOK_AGAIN_S = 1.0
"""Delay after a failed write to the store."""

READY_S = 10.0
"""A run's process starts this long before its due time, which a busy machine needs."""

MOST_TURNS = 500
"""Maximum due jobs per transaction."""

logger = logging.getLogger(__name__)


class DueTimes:
    """Queues runs as their due times arrive; `Execution.changed` wakes it early."""

    def __init__(
        self, jobs: JobTable, execution: Execution, limits: Limits, clock: Callable[[], float]
    ) -> None:
        self._jobs = jobs
        self._execution = execution
        self._line = execution.line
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
        looked, told = self._clock(), False
        while True:
            self._execution.changed.clear()
            now = self._clock()
            upcoming = [now + LONGEST_WAIT_S]
            try:
                if now < looked:
                    self._line.clock_set_back(looked - now)
                    await self._align(now)
                upcoming.append(await self._take_due(now))
            except UnwritableError as error:
                if not told:
                    logger.error("%s Due runs will start as soon as possible.", error)
                told = True
                upcoming.append(now + LOOK_AGAIN_S)
            else:
                told = False
            looked = now
            self._execution.go_on()
            ready = self._line.next_ready()
            if ready is not None:
                upcoming.append(ready)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(max(0.0, min(upcoming) - self._clock())):
                    await self._execution.changed.wait()

    async def _take_due(self, now: float) -> float:
        """Store and queue the runs that are due; return when to check again."""
        found = await asyncio.to_thread(self._jobs.due, now, most=MOST_TURNS)
        if found:
            turns = [self._turn(each, now) for each in found]
            taken = {run.id for run in await asyncio.to_thread(self._jobs.take, turns)}
            for each in turns:
                self._execution.add(each.found.job, [r for r in each.runs if r.id in taken])
        return await self._expect(now)

    async def _expect(self, now: float) -> float:
        """Prestart processes for runs that are due soon; return when to check again."""
        soon = await asyncio.to_thread(
            self._jobs.due_between, 0, now + READY_S, most=self._line.at_once
        )
        self._execution.expect([found.job for found in soon])
        later = await asyncio.to_thread(self._jobs.next_due, now + READY_S)
        upcoming = [found.due for found in soon if found.due is not None]
        if later is not None:
            upcoming.append(later - READY_S)
        return min(upcoming, default=now + LONGEST_WAIT_S)

    def _turn(self, found: DueJob, now: float) -> Turn:
        busy = self._line.busy(found.job.id)
        try:
            return turn(
                found, now, busy=busy, limits=self._limits, new_id=partial(secrets.token_hex, 8)
            )
        except CronError as error:  # it was valid, so this machine's time zones have changed
            logger.warning("Job %s is never due: %s", found.job.name, error)
            return Turn(found, (), None, found.had)

    async def _align(self, now: float) -> None:
        """Recompute due times after the clock was set back."""
        turns = []
        for found in await asyncio.to_thread(self._jobs.all):
            try:
                due = due_by(found, now)
            except CronError as error:
                logger.warning("Job %s is never due: %s", found.job.name, error)
                due = None
            if due != found.due:
                turns.append(Turn(found, (), due, found.had))
        if turns:
            await asyncio.to_thread(self._jobs.take, turns)
