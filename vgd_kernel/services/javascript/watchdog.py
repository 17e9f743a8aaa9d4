"""A watchdog thread that terminates JavaScript calls that exceed their time or memory limit.

One thread checks all isolates every `_CHECK_S`, and sleeps after `_QUIET_S` without a call. Only a
call that starts then has to wake it, so a call costs two dict operations and a lock.
"""

import threading
from time import perf_counter
from typing import Protocol

_CHECK_S = 0.05
"""The check interval; a cancellation that a starting call missed is also repeated."""

_QUIET_S = 0.5
"""After how long without a call the thread sleeps."""


class Cancellable(Protocol):
    """An isolate whose calls the watchdog can terminate."""

    def cancel(self) -> None:
        """End the call in progress."""

    def enforce_memory_limit(self) -> None:
        """End the call in progress when it holds too much memory."""


class Watchdog:
    def __init__(self) -> None:
        self._active: dict[Cancellable, float] = {}
        self._ending = threading.Lock()
        self._asleep = False
        self._begun_s = 0.0
        self._wake = threading.Event()
        self._thread: threading.Thread | None = None

    def begin(self, isolate: Cancellable, timeout_s: float) -> float:
        """Register a call, and return its deadline on the `perf_counter` clock."""
        if self._thread is None:
            self._thread = threading.Thread(target=self._watch, name="vgd-javascript", daemon=True)
            self._thread.start()
        self._begun_s = now_s = perf_counter()
        deadline_s = now_s + timeout_s
        self._active[isolate] = deadline_s
        if self._asleep:
            self._wake.set()
        return deadline_s

    def end(self, isolate: Cancellable) -> None:
        """Unregister a call; no late cancellation reaches the isolate after this."""
        with self._ending:
            self._active.pop(isolate, None)

    def _check(self, isolate: Cancellable) -> None:
        with self._ending:  # or the next call could be ended for the deadline of this one
            deadline_s = self._active.get(isolate)
            if deadline_s is None:
                return
            if deadline_s <= perf_counter():
                isolate.cancel()
            else:
                isolate.enforce_memory_limit()

    def _watch(self) -> None:
        while True:
            now_s = perf_counter()
            for isolate in tuple(self._active):
                self._check(isolate)
            self._asleep = now_s - self._begun_s > _QUIET_S
            self._wake.wait(None if self._asleep and not self._active else _CHECK_S)
            self._wake.clear()
