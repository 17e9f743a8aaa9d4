"""Past and upcoming runs of all jobs, for the calendar view."""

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
"""Limit on past runs in one response; `Calendar.days` counts all of them."""


class Calendar:
    """Looks up past and upcoming runs by time; ``now`` adds its progress to a run."""

    def __init__(
        self, store: Store, now: Callable[[JobRun], JobRun], clock: Callable[[], float]
    ) -> None:
        self._store = store
        self._now = now
        self._clock = clock

    async def runs(self, begin: float, end: float) -> list[JobRun]:
        """Return the runs that were due in a time range, newest first, at most `MAX_RUNS`."""
        runs = await asyncio.to_thread(self._store[RunTable].between, begin, end, most=MOST_RUNS)
        return [self._now(run) for run in runs]

    async def coming(self, begin: float, end: float) -> list[tuple[str, float]]:
        """Return the scheduled runs in a time range as pairs of job id and due time."""
        jobs = await asyncio.to_thread(self._jobs)
        return await asyncio.to_thread(coming, jobs, max(begin, self._clock()), end)

    async def days(self, bounds: Sequence[float]) -> list[dict[str, int]]:
        """Count the runs between consecutive ``bounds`` (ascending epoch seconds).

        Each range has a count per state, and the number of scheduled runs as ``coming``.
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
