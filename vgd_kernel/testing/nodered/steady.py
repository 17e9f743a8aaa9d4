"""An event loop whose time stands still while it works, for cases that count milliseconds.

A case says that a message comes 20 ms after another one, and that a timer rings in between. On a
busy machine both are late, and what came of the first is still on its way when the second is due.
Here time passes only while the loop waits, and never longer than it wanted to: what is due earlier
has had all its consequences before what is due later, however slow the machine is. Nor does
it pass while a thread or a process of the cases has work to do, if the system tells (Linux).
"""

from __future__ import annotations

import asyncio
import selectors
from time import monotonic, thread_time

from vgd_kernel.testing.nodered.neighbours import Neighbours

BUSY_S = 2.0
"""After so much CPU time without a pause time passes while it works: else a circle had no end."""

LOOK_S = 0.01
"""Most time that passes between two looks at threads and processes; one takes up to 1 ms."""

STAND_S = 0.02
"""Real time between two looks while they work."""

PATIENCE_S = 20.0
"""Time passes again when threads and processes have had no pause for so long: one may never end."""


class _Waits(selectors.DefaultSelector):
    """Sums up how long a loop waited.

    Attributes:
        passed_s: Seconds in all.
    """

    def __init__(self) -> None:
        """Begin at 0 s."""
        super().__init__()
        self.passed_s = 0.0
        self._seen_cpu_s = self._rested_cpu_s = thread_time()
        self._neighbours = Neighbours()
        self._look_s = 0.0
        self._stood_s = 0.0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        """Wait as the loop wants to, or less."""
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
    """The loop; processes and threads that sleep do so in real time beside it."""

    def __init__(self) -> None:
        """Begin at 0 s."""
        self._waits = _Waits()
        super().__init__(self._waits)

    def time(self) -> float:
        """Return how many seconds the loop has waited."""
        return self._waits.passed_s
