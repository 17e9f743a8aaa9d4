"""Holding back the garbage collector: while a flow is made, from what stays, during bursts.

What a stopped flow leaves is given back at once, by counts: nodes hold no cycles that their stop
does not cut, but for what authors' code and some libraries tie. So a process that only runs flows
may keep the collector away from all that a deployment made, and let it sweep once in a while.
"""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

YOUNG_OBJECTS = 20_000
"""New containers that are worth a look. A burst makes millions that are no garbage, and looking at
them takes as long as making them; so it waits until it is over and most of them are gone."""

MOST_YOUNG_OBJECTS = 3_000_000
"""New containers at which one waits no longer: some 600 MB, which take 0.2 s to look through."""

LOOK_S = 0.25
"""Between two looks at their number, which cost 60 ns."""

SHORT_QUEUE = 100
"""Messages that may wait while garbage is collected: their containers do not matter."""

FULL_EACH = 10
"""Every tenth collection looks at what is older, too; Python's own number."""

SWEEP_EACH = 4
"""Flows that are replaced until the collector walks all: 0.6 s with 25,000 nodes."""


@contextmanager
def without_collector() -> Iterator[None]:
    """Hold back the garbage collector: it would walk a growing flow again and again, in vain."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def give_back() -> None:
    """Give freed memory back to the system, where the C library can (glibc).

    After 25,000 nodes were read and started that is 10 MB; it takes a few milliseconds.
    """
    import ctypes  # only a process that serves needs it

    with suppress(OSError, AttributeError, TypeError):
        ctypes.CDLL(None).malloc_trim(0)


class SparedCollector:
    """The collector of a process that only runs flows; there is one of each.

    What stays there for long is looked at no more (a full collection takes tens of milliseconds
    with 5,000 nodes), and at new things when the queue is short, or when there are very many.
    """

    def __init__(self) -> None:
        """Leave the collector as it is."""
        self._replaced = 0
        self._spared = False
        self._sweeps = False
        self._collections = 0
        self._large = False
        self._waiting: Callable[[], int] = int
        self._timer: asyncio.TimerHandle | None = None

    def begin(self, waiting: Callable[[], int]) -> None:
        """Spare what is there now, and look for garbage on the running loop until `end`.

        Args:
            waiting: Tells how many messages wait in the flows.
        """
        self._waiting = waiting
        self.spare()
        give_back()
        self._ring()

    def spare(self) -> None:
        """Keep the collector away from what is there now; after the flows were started."""
        self._spared = True
        gc.freeze()
        gc.set_threshold(MOST_YOUNG_OBJECTS, 10, 10)

    def end(self) -> None:
        """Look for garbage no more."""
        if self._timer is not None:
            self._timer.cancel()

    def _ring(self) -> None:
        self.look()
        self._timer = asyncio.get_running_loop().call_later(LOOK_S, self._ring)

    def note_large(self) -> None:
        """Take note that something large comes and goes; its memory is given back soon."""
        self._large = True

    def look(self) -> None:
        """Collect, and give memory back, when it is worth it and disturbs nobody."""
        many = gc.get_count()[0] > YOUNG_OBJECTS
        if not (many or self._large or self._sweeps) or self._waiting() > SHORT_QUEUE:
            return
        if self._sweeps:
            self._sweeps = False
            gc.unfreeze()
            gc.collect()
            gc.freeze()
        elif many:
            self._collections += 1
            gc.collect(1 if self._collections % FULL_EACH else 2)
        if self._large:
            self._large = False
            give_back()

    def spare_deployed(self, stopped: int, running: int) -> None:
        """Keep it away from what a deployment made as well; sweep soon when much was replaced.

        Args:
            stopped: How many nodes the deployment stopped.
            running: How many run now.
        """
        if not self._spared:
            return
        self._replaced += stopped
        if self._replaced > SWEEP_EACH * max(running, 1):
            self._replaced = 0
            self._sweeps = True
        gc.freeze()


collector = SparedCollector()
"""Of this process."""
