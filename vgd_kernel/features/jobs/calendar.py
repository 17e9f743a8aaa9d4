"""The runs of all jobs by time: those that were and those that the clock will start."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from itertools import pairwise

from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.preview import coming, count_coming
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.store import Store

MOST_RUNS = 5000
"""Past runs in one answer, the newest ones; `Calendar.days` counts all."""


class Calendar:
    """Looks runs up by time; changes nothing."""

    def __init__(
        self, store: Store, now: Callable[[JobRun], JobRun], clock: Callable[[], float]
    ) -> None:
        """Prepare.

        Args:
            store: Where jobs and runs are kept.
            now: Adds to a run how far it has come.
            clock: Wall-clock seconds.
        """
        self._store = store
        self._now = now
        self._clock = clock

    async def runs(self, begin: float, end: float) -> list[JobRun]:
        """Return the runs that were due in a span of time, newest first, at most `MOST_RUNS`."""
        runs = await asyncio.to_thread(self._store[RunTable].between, begin, end, most=MOST_RUNS)
        return [self._now(run) for run in runs]

    async def coming(self, begin: float, end: float) -> list[tuple[str, float]]:
        """Return the runs that the clock will start in a span of time; see `preview.coming`."""
        jobs = await asyncio.to_thread(self._jobs)
        return await asyncio.to_thread(coming, jobs, max(begin, self._clock()), end)

    async def days(self, bounds: Sequence[float]) -> list[dict[str, int]]:
        """Return how many runs there were and will be between each two moments.

        Args:
            bounds: Rising moments, seconds since the epoch; say those at which days begin.

        Returns:
            For each span the number of runs by their state, and as ``coming`` of those that the
            clock will start.
        """
        return await asyncio.to_thread(self._count, bounds, self._clock())

    def _count(self, bounds: Sequence[float], now: float) -> list[dict[str, int]]:
        jobs, days = self._jobs(), []
        for begin, end in pairwise(bounds):
            day = self._store[RunTable].count(begin, end)
            if end > now and (count := count_coming(jobs, max(begin, now), end)):
                day["coming"] = count
            days.append(day)
        return days

    def _jobs(self) -> list[Job]:
        return [each.job for each in self._store[JobTable].all() if each.due is not None]
