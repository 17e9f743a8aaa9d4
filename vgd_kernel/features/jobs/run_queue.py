"""The queue of job runs, with concurrency limits. No I/O; the caller passes the time.

A run starts when its time has come and both the overall and its job's limit allow it. Runs start in
order, but a blocked run does not hold up others.

Runs of a backfill wait in a backlog and join the queue a few at a time. So they alternate with
other runs, and do not count as busy for the overlap rule and the queue limit.

In a job that has one run at a time, a run that waits for a retry holds up the job's other runs.
Otherwise its retry would overwrite their newer results.
"""

import heapq
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class QueuedRun:
    """A queued run.

    Attributes:
        at_once: The job's concurrency limit.
        awaited: Another run waits for it, so it ignores the overall limit to avoid a deadlock.
        is_retry: An earlier attempt of it has failed or was interrupted.
    """

    run: str
    job: str
    at_once: int
    awaited: bool = False
    name: str = ""
    is_backfill: bool = False
    is_retry: bool = False


class RunQueue:
    """Holds queued runs and counts active ones.

    Attributes:
        at_once: The overall concurrency limit.
        job_limits: Reduced limits for some jobs, by id.
        held_until: Until this time, the queue behaves as if the overall limit were reached.
    """

    def __init__(self, at_once: int) -> None:
        self.at_once = at_once
        self.job_limits: Mapping[str, int] = {}
        self.held_until: float | None = None
        self._waiting: dict[str, QueuedRun] = {}
        self._later: list[tuple[float, int, QueuedRun]] = []
        self._sequence = 0
        self._running: Counter[str] = Counter()
        self._of_job: Counter[str] = Counter()
        self._backlog: dict[str, dict[str, QueuedRun]] = {}
        self._admitted: Counter[str] = Counter()
        self._retries: dict[str, set[str]] = {}

    def add(self, waiting: QueuedRun, *, ready: float, now: float) -> None:
        """Queue a run that may start at the time ``ready``."""
        if not waiting.is_backfill:
            self._of_job[waiting.job] += 1
        if waiting.is_retry:
            self._retries.setdefault(waiting.job, set()).add(waiting.run)
        if ready <= now:
            self._enter(waiting)
        else:
            self._sequence += 1
            heapq.heappush(self._later, (ready, self._sequence, waiting))

    def _enter(self, waiting: QueuedRun) -> None:
        if waiting.is_backfill and not waiting.is_retry:
            self._backlog.setdefault(waiting.job, {})[waiting.run] = waiting
            return
        self._waiting[waiting.run] = waiting
        if waiting.is_backfill:
            self._admitted[waiting.job] += 1

    def _admit(self) -> None:
        """Move runs from each backlog into the queue, up to their job's concurrency limit."""
        for job, backlog in list(self._backlog.items()):
            while backlog and self._admitted[job] < (first := next(iter(backlog.values()))).at_once:
                self._waiting[first.run] = backlog.pop(first.run)
                self._admitted[job] += 1
            if not backlog:
                del self._backlog[job]

    def next(self, now: float) -> QueuedRun | None:
        """Remove and return a run that may start now, if any."""
        while self._later and self._later[0][0] <= now:
            _, _, waiting = heapq.heappop(self._later)
            self._enter(waiting)
        self._admit()
        if self.held_until is not None and self.held_until <= now:
            self.held_until = None
        full = self._running.total() >= self.at_once or self.held_until is not None
        for waiting in self._waiting.values():
            if (full and not self._is_awaited(waiting)) or self._blocking_retry(waiting):
                continue
            most = min(waiting.at_once, self.job_limits.get(waiting.job, waiting.at_once))
            if self._running[waiting.job] < most:
                del self._waiting[waiting.run]
                self._forget_retry(waiting)
                self._running[waiting.job] += 1
                return waiting
        return None

    def _is_awaited(self, waiting: QueuedRun) -> bool:
        """Return whether an active run waits for this run, or for a run that this retry blocks."""
        return waiting.awaited or (
            waiting.is_retry
            and any(each.awaited and each.job == waiting.job for each in self._waiting.values())
        )

    def _blocking_retry(self, waiting: QueuedRun) -> str:
        if waiting.at_once > 1 or waiting.is_retry:
            return ""
        return min(self._retries.get(waiting.job, ()), default="")

    def _forget_retry(self, waiting: QueuedRun) -> None:
        if waiting.is_retry:
            self._retries[waiting.job].remove(waiting.run)
            if not self._retries[waiting.job]:
                del self._retries[waiting.job]

    def blocked_by(self, run: str) -> str:
        """Return the id of the run whose retry a queued run waits for; empty if there is none."""
        return self._blocking_retry(self._waiting[run]) if run in self._waiting else ""

    def ended(self, job: str, *, is_backfill: bool = False) -> None:
        _decrement(self._running, job)
        _decrement(self._admitted if is_backfill else self._of_job, job)

    def leave(self, run: str) -> bool:
        """Remove a queued run; return False if it is not queued."""
        if waiting := self._waiting.pop(run, None):
            _decrement(self._admitted if waiting.is_backfill else self._of_job, waiting.job)
            self._forget_retry(waiting)
            return True
        if any(backlog.pop(run, None) for backlog in self._backlog.values()):
            return True
        later = next((entry for entry in self._later if entry[2].run == run), None)
        if later is None:
            return False
        self._later.remove(later)
        heapq.heapify(self._later)
        self._forget_retry(later[2])
        if not later[2].is_backfill:
            _decrement(self._of_job, later[2].job)
        return True

    def ready(self) -> list[QueuedRun]:
        """Return the runs that wait only for a free slot."""
        return [each for each in self._waiting.values() if not self._blocking_retry(each)]

    def busy(self, job: str) -> int:
        """Return the number of a job's active and queued runs."""
        return self._of_job[job]

    def next_ready(self) -> float | None:
        """Return the earliest start time of the delayed runs, if any."""
        times = [self.held_until, self._later[0][0] if self._later else None]
        return min((each for each in times if each is not None), default=None)

    def clock_set_back(self, seconds: float) -> None:
        """Shift the start times so that the remaining delays are unchanged."""
        self._later = [(ready - seconds, came, each) for ready, came, each in self._later]


def _decrement(counter: Counter[str], key: str) -> None:
    counter[key] -= 1
    assert counter[key] >= 0, "only what was counted ends"
    if not counter[key]:
        del counter[key]
