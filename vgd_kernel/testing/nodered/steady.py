"""An event loop whose clock pauses while work is running, for timing-sensitive cases.

A case may require that a message follows another after 20 ms, with a timer firing in between. On a
busy machine, the first message could still be in flight when the second is due. Here time passes
only while the loop waits, and never by more than it asked for, so earlier events finish before
later ones on any machine. On Linux, it also pauses while other threads or child processes are busy.
"""

from __future__ import annotations

import asyncio
import selectors
from time import monotonic, thread_time

from vgd_kernel.testing.nodered.neighbours import Neighbours

BUSY_S = 2.0
"""After this much uninterrupted CPU time the clock runs anyway, so that cycles end."""

LOOK_S = 0.01
"""The most loop time between two checks of threads and processes. One takes up to 1 ms."""

STAND_S = 0.02
"""The real time between two checks while they are busy."""

PATIENCE_S = 20.0
"""The clock resumes after they have been busy this long, because one may never finish."""


class _Waits(selectors.DefaultSelector):
    """A selector that adds up the time that the loop has waited, in ``passed_s``."""

    def __init__(self) -> None:
        super().__init__()
        self.passed_s = 0.0
        self._seen_cpu_s = self._rested_cpu_s = thread_time()
        self._neighbours = Neighbours()
        self._look_s = 0.0
        self._stood_s = 0.0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        """Wait for at most the requested time."""
        cpu_s = thread_time()
        if cpu_s - self._rested_cpu_s > BUSY_S:
            self.passed_s += cpu_s - self._seen_cpu_s
        self._seen_cpu_s = cpu_s
        if timeout is not None and timeout <= 0:
            return super().select(0)
        self._rested_cpu_s = cpu_s
        if self._stands_still():
            began_s = monotonic()
            ready = super().select(STAND_S)
            self._stood_s += min(monotonic() - began_s, STAND_S)
            return ready
        most_s, began_s = min(timeout or LOOK_S, LOOK_S), monotonic()
        ready = super().select(most_s)
        self.passed_s += min(monotonic() - began_s, most_s)
        return ready

    def _stands_still(self) -> bool:
        if self.passed_s < self._look_s:
            return False
        if not self._neighbours.are_at_work():
            self._stood_s = 0.0
        elif self._stood_s < PATIENCE_S:
            return True
        self._look_s = self.passed_s + LOOK_S
        return False


class SteadyLoop(asyncio.SelectorEventLoop):
    """An event loop with a pausing clock. Other threads and processes sleep in real time."""

    def __init__(self) -> None:
        self._waits = _Waits()
        super().__init__(self._waits)

    def time(self) -> float:
        """Return how many seconds the loop has waited."""
        return self._waits.passed_s
