"""The watchdog, which interrupts synchronous handlers that run too long or flood the queue.

A node that never returns blocks the event loop, so only another thread can notice. Several times a
second, one daemon thread per process checks the position of each running slice's queue iterator, at
no cost to the hot path. If it has not moved for the time limit, one handler has been running
throughout, and an exception is raised in its thread. The same happens to a handler that fills the
queue without returning between two checks. Handlers that always return, such as the csv node's,
have no time limit. A run without a time limit uses the same mechanism to cancel its handler.

The exception must hit only that handler, which two facts guarantee. A thread releases the GIL and
receives asynchronous exceptions at the same bytecode points (or releases it inside a C call, and
gets the exception right after), so what the watchdog saw is still true when the exception is
raised. And the watchdog compares the position and raises within one expression of C functions,
during which no other thread can run bytecode. Source: CPython, ``Python/ceval_gil.c``,
``_Py_HandlePending``.

A C call has no such points, and a backtracking regular expression does not even release the GIL,
which blocks every thread. But both check for signals in the main thread, and entering a Python
signal handler is such a point. So a process whose main thread runs flows gets a signal after every
0.1 s of CPU time, and another when a handler is interrupted, in case it is sleeping or waiting for
the network.
"""

import asyncio
import ctypes
import operator
import threading
import time
import weakref
from collections.abc import Callable, Sized
from itertools import compress
from typing import Any

from vgd_kernel.system.signals import signal_main_thread, start_cpu_ticks, stop_cpu_ticks

_set_exception = ctypes.pythonapi.PyThreadState_SetAsyncExc
_set_exception.argtypes = (ctypes.c_ulong, ctypes.py_object)
_set_exception.restype = ctypes.c_int

CHECKS_PER_LIMIT = 10
"""Checks per time limit, which makes the limit accurate to 10 %."""

MIN_CHECK_S, MAX_CHECK_S = 0.01, 0.1
"""Bounds of the check interval. A check costs 2 us and one thread switch. In the longest interval,
a handler can queue about a million messages."""

REST_S = 5.0
"""The check interval while no handler runs; the next slice wakes the watchdog."""

AGAIN_S = 1.0
"""The delay before a flooding handler is interrupted again: the exception may have hit a callback
in which Python prints it and continues."""

STALL_S = 1.0
"""A longer gap between checks means that a call held the GIL. That call has finished, and may have
been another thread's, so the handler gets this much extra time, once, to return."""

CLEANUP_S = 10.0
"""The time that a canceled handler has for its ``finally`` blocks, before another interruption."""

TURN_S = 0.1
"""The CPU time after which other threads get to run, whatever the main thread is doing."""


class Interrupted(BaseException):
    """Raised in a handler that took too long; ``except Exception`` does not catch it."""


def is_node_error(error: BaseException) -> bool:
    """Return whether a node's code failed, as opposed to being canceled or stopped by Ctrl+C."""
    if isinstance(error, asyncio.CancelledError):  # it may have awaited something canceled
        task = asyncio.current_task()
        return task is None or not task.cancelling()
    if isinstance(error, KeyboardInterrupt):
        return threading.current_thread() is not threading.main_thread()
    return not isinstance(error, GeneratorExit | Interrupted)


class Watch:
    """One scheduler's state as the watchdog sees it. Only the scheduler's thread writes it.

    Attributes:
        may_last: Returns whether a target always returns, and so has no time limit.
        flooded: The most recently interrupted handler had filled the queue.
        is_canceled: `cancel` was called, so an interruption is no error of the node.
    """

    def __init__(
        self,
        limit_s: float | None,
        *,
        queue: Sized = (),
        max_entries: int | None = None,
    ) -> None:
        """Limit each handler to ``limit_s`` and the queue to ``max_entries``; None: no limit."""
        self.limit_s = limit_s
        self.queue = queue
        self.max_entries = max_entries
        self.flooded = self.is_canceled = False
        self.may_last: Callable[[Any], bool] = lambda target: False
        self.entries: Any = None
        # It holds the ID of the thread during a slice. As a list, `poll` can read it from C.
        self.running: list[int] = []
        self._seen: Any = None
        self._since_s = self._again_s = self._looked_s = 0.0
        self._had_grace = False
        if limit_s is not None or max_entries is not None:
            _watchdog.add(self)

    def begin(self, entries: Any) -> None:
        """Record that a slice starts iterating over its queue on this thread."""
        self.entries = entries
        self._seen = None
        self.running.append(threading.get_ident())
        if _watchdog.is_resting:
            _watchdog.wake()

    def end(self) -> None:
        self.running.clear()

    def close(self) -> None:
        _watchdog.remove(self)

    def cancel(self) -> None:
        """Interrupt the next handler that is seen to block, if there is no limit. Thread-safe."""
        if self.limit_s is None:
            self.is_canceled = True
            self.limit_s = MAX_CHECK_S

    def poll(self, now_s: float) -> None:
        """Interrupt the handler that runs for longer than the limit (called by the watchdog)."""
        entries, seen = self.entries, self._seen
        gap_s, self._looked_s = now_s - self._looked_s, now_s
        if not self.running:
            return
        # `__reduce__` gives the index of a list iterator without advancing it. The number of
        # entries left would not do, since it changes when a handler sends.
        place = (entries, entries.__reduce__())
        if seen is None or seen[0] is not entries or seen[1] != place[1]:
            # The queue has moved on, so the time of another handler starts.
            self._seen, self._since_s, self._had_grace = place, now_s, False
        elif gap_s > STALL_S and not self._had_grace and self._is_late(now_s + STALL_S, place[1]):
            # Move the start so that the limit is reached `STALL_S` from now.
            self._since_s = now_s + STALL_S - (self.limit_s or 0.0)
            self._had_grace = True
        elif self._floods(now_s) or self._is_late(now_s, place[1]):
            self.flooded = self._floods(now_s)
            self._since_s, self._again_s = now_s, now_s + AGAIN_S
            if self.is_canceled:
                self.limit_s = CLEANUP_S
            # compare and raise in C; see the module docstring
            still = map(operator.eq, map(operator.call, (entries.__reduce__,)), (place[1],))
            if list(map(_set_exception, compress(self.running, still), (Interrupted,))):
                _watchdog.reach_main_thread()

    def _is_late(self, now_s: float, position: Any) -> bool:
        if self.limit_s is None or now_s - self._since_s <= self.limit_s:
            return False
        _, (queue,), following = position
        # a call outside the queue (a close handler) has its own one-item iterator
        return following < 2 or not self.may_last(queue[following - 2])

    def _floods(self, now_s: float) -> bool:
        is_full = self.max_entries is not None and len(self.queue) > self.max_entries
        return is_full and now_s >= self._again_s


class _Watchdog:
    """The watchdog thread, which starts with the first watch and exits with the last."""

    def __init__(self) -> None:
        self._watches: weakref.WeakSet[Watch] = weakref.WeakSet()
        self._lock = threading.Lock()
        self._changed = threading.Event()
        self._thread: threading.Thread | None = None
        self._tick: int | None = None
        self.is_resting = False
        self._was_woken = False

    def wake(self) -> None:
        self.is_resting, self._was_woken = False, True
        self._changed.set()

    def add(self, watch: Watch) -> None:
        with self._lock:
            self._watches.add(watch)
            self._changed.set()
            if self._thread is None or not self._thread.is_alive():
                self._thread = threading.Thread(target=self._run, name="vgd-watchdog", daemon=True)
                self._thread.start()
            if self._tick is None and threading.current_thread() is threading.main_thread():
                self._tick = start_cpu_ticks(TURN_S)

    def has_unlimited_handler(self) -> bool:
        with self._lock:
            return any(watch.running and watch.limit_s is None for watch in self._watches)

    def reach_main_thread(self) -> None:
        """Make the main thread receive its exception now, even in a blocking call."""
        if (tick := self._tick) is not None:
            signal_main_thread(tick)

    def remove(self, watch: Watch) -> None:
        with self._lock:
            self._watches.discard(watch)
            self._changed.set()

    def _run(self) -> None:
        while (pause_s := self._poll()) is not None:
            self._changed.wait(pause_s)

    def _poll(self) -> float | None:
        """Check all watches; return the seconds until the next check, or None if there are none."""
        with self._lock:
            watches = list(self._watches)
            if not watches:
                self._thread = None
                if self._tick is not None:
                    stop_cpu_ticks()
                    self._tick = None
                return None
            self._changed.clear()
        now_s = time.monotonic()
        for watch in watches:
            watch.poll(now_s)
        was_woken, self._was_woken = self._was_woken, False
        self.is_resting = not was_woken  # set first, so that a later slice sees it
        if self.is_resting and not any(watch.running for watch in watches):
            return REST_S
        self.is_resting = False
        shortest_s = min(watch.limit_s or MAX_CHECK_S for watch in watches)
        return min(MAX_CHECK_S, max(MIN_CHECK_S, shortest_s / CHECKS_PER_LIMIT))


_watchdog = _Watchdog()


def is_unlimited_step_running() -> bool:
    """Return whether a handler that may take as long as it needs is running in this process."""
    return _watchdog.has_unlimited_handler()
