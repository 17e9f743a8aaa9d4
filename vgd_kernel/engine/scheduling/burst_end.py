"""Tracks the last messages of a burst through the queue, without slowing down the others.

The queue handles a burst one wire at a time, so what the last entries cause becomes the last
entries again. Two marks enclose them: the first announces them, and the second moves both marks to
the new end of the queue. Messages that wait elsewhere (in tasks, in a switch that takes turns) are
not followed.
"""

from collections.abc import Callable
from typing import Any

from vgd_kernel.engine.scheduling.scheduler import Scheduler

TAIL = 8
"""Deliveries at the end of a burst that are announced."""


class BurstEnd:
    """Follows the end of the most recent burst.

    Attributes:
        announce: Called before the last deliveries on each wire; returns False to stop following.
        passed: The number of markers taken from the queue, which do not count as messages.
    """

    def __init__(self, scheduler: Scheduler) -> None:
        self._scheduler = scheduler
        self._burst: object | None = None
        self._front, self._back = self._at_front, self._at_back
        self.announce: Callable[[], bool] = lambda: False
        self.passed = 0

    @property
    def is_following(self) -> bool:
        """Whether a burst is passing through the queue."""
        return self._burst is not None

    def follow(self) -> None:
        """Follow the entries that are last in the queue once the current handler returns."""
        self._burst = object()
        self._scheduler.queue_first(self._back, self._burst)

    def expect(self) -> None:
        """Note that a burst has begun whose last entries will be given to `enclose`."""
        self._burst = object()

    def enclose(self, entries: list[Any]) -> None:
        """Put the marks around the end of entries that are about to be queued."""
        self._burst = object()
        self._mark(entries, first=0)

    def forget(self) -> None:
        self._burst = None

    def _mark(self, entries: list[Any], first: int) -> None:
        # A delivery takes two entries of the flat queue.
        position = max(first, len(entries) - 2 * TAIL)
        entries[position:position] = self._front, self._burst
        entries += self._back, self._burst

    def _at_front(self, burst: object) -> None:
        self.passed += 1
        if burst is self._burst and not self.announce():
            self._burst = None

    def _at_back(self, burst: object) -> None:
        self.passed += 1
        # The markers of an earlier burst stay in the queue, and have no effect.
        if burst is not self._burst:
            return
        if self._scheduler.behind() > 2 * TAIL:
            self._scheduler.edit(self._mark)
        else:
            self._burst = None
            self.announce()
