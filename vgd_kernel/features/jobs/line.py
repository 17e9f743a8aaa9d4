"""The line in which runs wait for their turn. Pure: it is told the time.

A run leaves it when its moment has come, fewer runs than allowed go on in all, and fewer of its
job. Who came first goes first, but nobody waits for a run that may not go yet.

Runs of a backfill wait in a backlog and join the line a few at a time. So they take turns with the
other runs, and do not count as busy for the overlap rule and the queue limit.
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Waiting:
    """A run that waits.

    Attributes:
        run: Its id.
        job: Id of its job.
        at_once: Runs of this job that may go on side by side.
        awaited: Another run waits for its end; so it may go however many do, or both would wait.
        name: Of its job.
        is_backfill: It belongs to a backfill.
    """

    run: str
    job: str
    at_once: int
    awaited: bool = False
    name: str = ""
    is_backfill: bool = False


class Line:
    """Runs that wait, and how many go on.

    Attributes:
        at_once: Runs that may go on side by side.
        most_of: Lower numbers than their own for some jobs, by id.
    """

    def __init__(self, at_once: int) -> None:
        """Let at most so many runs go on side by side."""
        self.at_once = at_once
        self.most_of: Mapping[str, int] = {}
        self._waiting: dict[str, Waiting] = {}
        self._later: list[tuple[float, int, Waiting]] = []
        self._came = 0
        self._running: Counter[str] = Counter()
        self._of_job: Counter[str] = Counter()
        self._backlog: dict[str, dict[str, Waiting]] = {}
        self._admitted: Counter[str] = Counter()

    def add(self, waiting: Waiting, *, ready: float, now: float) -> None:
        """Let a run wait, from a moment on that may lie ahead."""
        if not waiting.is_backfill:
            self._of_job[waiting.job] += 1
        if ready <= now:
            self._enter(waiting)
        else:
            self._came += 1
            heapq.heappush(self._later, (ready, self._came, waiting))

    def _enter(self, waiting: Waiting) -> None:
        queue = self._backlog.setdefault(waiting.job, {}) if waiting.is_backfill else self._waiting
        queue[waiting.run] = waiting

    def _admit(self) -> None:
        """Move as many runs of each backlog into the line as their job may run at once."""
        for job, backlog in list(self._backlog.items()):
            while backlog and self._admitted[job] < (first := next(iter(backlog.values()))).at_once:
                self._waiting[first.run] = backlog.pop(first.run)
                self._admitted[job] += 1
            if not backlog:
                del self._backlog[job]

    def next(self, now: float) -> Waiting | None:
        """Take out the run that may go now; None when none may."""
        while self._later and self._later[0][0] <= now:
            _, _, waiting = heapq.heappop(self._later)
            self._enter(waiting)
        self._admit()
        full = self._running.total() >= self.at_once
        for waiting in self._waiting.values():
            if full and not waiting.awaited:
                continue
            most = min(waiting.at_once, self.most_of.get(waiting.job, waiting.at_once))
            if self._running[waiting.job] < most:
                del self._waiting[waiting.run]
                self._running[waiting.job] += 1
                return waiting
        return None

    def ended(self, job: str, *, is_backfill: bool = False) -> None:
        """A run of a job that `next` gave goes on no more."""
        _less(self._running, job)
        _less(self._admitted if is_backfill else self._of_job, job)

    def leave(self, run: str) -> bool:
        """Take out a run that waits; False when it does not."""
        if waiting := self._waiting.pop(run, None):
            _less(self._admitted if waiting.is_backfill else self._of_job, waiting.job)
            return True
        if any(backlog.pop(run, None) for backlog in self._backlog.values()):
            return True
        later = next((entry for entry in self._later if entry[2].run == run), None)
        if later is None:
            return False
        self._later.remove(later)
        heapq.heapify(self._later)
        if not later[2].is_backfill:
            _less(self._of_job, later[2].job)
        return True

    def ready(self) -> list[Waiting]:
        """Return the runs that wait for nothing but their turn."""
        return list(self._waiting.values())

    def busy(self, job: str) -> int:
        """Return how many runs of a job go on or wait."""
        return self._of_job[job]

    def next_ready(self) -> float | None:
        """Return when the next run that waits for its moment may go; None when none does."""
        return self._later[0][0] if self._later else None

    def clock_set_back(self, seconds: float) -> None:
        """Keep the waits as long as they were."""
        self._later = [(ready - seconds, came, each) for ready, came, each in self._later]


def _less(counter: Counter[str], key: str) -> None:
    counter[key] -= 1
    assert counter[key] >= 0, "only what was counted ends"
    if not counter[key]:
        del counter[key]
