"""Tunes the garbage collector and releases freed memory in processes that run flows.

Reference counting frees a stopped flow immediately, because stopping a node breaks its cycles,
except those created by user code and some libraries. A process that only runs flows can therefore
freeze everything that a deployment creates, and run a full collection only occasionally.
"""

import asyncio
import gc
from collections.abc import Callable
from contextlib import suppress

YOUNG_OBJECTS = 20_000
"""New containers that justify a collection. A burst creates millions of live ones, and scanning
them takes as long as creating them, so collection waits until the burst is over."""

MAX_YOUNG_OBJECTS = 3_000_000
"""New containers that force a collection: about 600 MB, which takes 0.2 s to scan."""

CHECK_S = 0.25
"""The interval between checks of that count, which cost 60 ns each."""

SHORT_QUEUE = 100
"""The longest queue at which garbage is still collected; so few messages add little work."""

FULL_EACH = 10
"""Every tenth collection includes older generations, as in Python's default."""

SWEEP_EACH = 4
"""Flow replacements until frozen objects are collected too: 0.6 s with 25,000 nodes."""


def trim_memory() -> None:
    """Return freed memory to the operating system, where the C library supports it (glibc).

    After starting 25,000 nodes this frees 10 MB and takes a few milliseconds.
    """
    import ctypes  # only a process that serves needs it

    with suppress(OSError, AttributeError, TypeError):
        ctypes.CDLL(None).malloc_trim(0)


class GcController:
    """Controls garbage collection in a process that only runs flows.

    Long-lived objects are frozen (a full collection takes tens of milliseconds with 5,000 nodes).
    New objects are collected when the queue is short, or when there are very many.
    """

    def __init__(self) -> None:
        self._replaced = 0
        self._is_frozen = False
        self._sweeps = False
        self._collections = 0
        self._large = False
        self._waiting: Callable[[], int] = int
        self._timer: asyncio.TimerHandle | None = None

    def begin(self, waiting: Callable[[], int]) -> None:
        """Freeze existing objects, and collect periodically on the running loop until `end`.

        ``waiting`` returns the number of queued messages.
        """
        self._waiting = waiting
        self.freeze()
        trim_memory()
        self._tick()

    def freeze(self) -> None:
        """Exclude existing objects from collection; call this after the flows have started."""
        self._is_frozen = True
        gc.freeze()
        gc.set_threshold(MAX_YOUNG_OBJECTS, 10, 10)

    def end(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _tick(self) -> None:
        self.collect_if_due()
        self._timer = asyncio.get_running_loop().call_later(CHECK_S, self._tick)

    def note_large(self) -> None:
        """Record a large temporary allocation, so that memory is trimmed soon."""
        self._large = True

    def collect_if_due(self) -> None:
        """Collect and trim memory if that is worthwhile and the queue is short."""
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
            trim_memory()

    def freeze_deployed(self, stopped: int, running: int) -> None:
        """Freeze a deployment's objects; schedule a full sweep once many nodes were replaced.

        ``stopped`` and ``running`` are numbers of nodes.
        """
        if not self._is_frozen:
            return
        self._replaced += stopped
        if self._replaced > SWEEP_EACH * max(running, 1):
            self._replaced = 0
            self._sweeps = True
        gc.freeze()


collector = GcController()
