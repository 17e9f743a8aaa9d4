"""Ends JavaScript that runs too long or holds too much: one thread for all isolates.

The thread looks at the calls in progress every `_LOOK_S`, and sleeps when there was none for
`_QUIET_S`. Only a call that begins then wakes it, so a call costs two set operations and a lock.
"""

from __future__ import annotations

import threading
from time import perf_counter
from typing import Protocol

_LOOK_S = 0.05
"""How often; a cancel that came in the moment in which a task begins is repeated as well."""

_QUIET_S = 10.0
"""After how long without a call the thread sleeps."""


class Cancellable(Protocol):
    """Something that runs."""

    def cancel(self) -> None:
        """End the call in progress."""

    def weigh(self) -> None:
        """End the call in progress when it holds too much memory."""


class Guard:
    """Knows the calls in progress."""

    def __init__(self) -> None:
        """Start without a thread."""
        self._active: dict[Cancellable, float] = {}
        self._ending = threading.Lock()
        self._asleep = False
        self._begun_s = 0.0
        self._wake = threading.Event()
        self._thread: threading.Thread | None = None

    def begin(self, isolate: Cancellable, timeout_s: float) -> float:
        """Take note of a call; return its deadline (of `perf_counter`)."""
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
        """Forget a call; from now on nothing that was meant for it reaches the isolate."""
        with self._ending:
            self._active.pop(isolate, None)

    def _look_at(self, isolate: Cancellable) -> None:
        with self._ending:  # or the next call could be ended for the deadline of this one
            deadline_s = self._active.get(isolate)
            if deadline_s is None:
                return
            if deadline_s <= perf_counter():
                isolate.cancel()
            else:
                isolate.weigh()

    def _watch(self) -> None:
        while True:
            now_s = perf_counter()
            for isolate in tuple(self._active):
                self._look_at(isolate)
            self._asleep = now_s - self._begun_s > _QUIET_S
            self._wake.wait(None if self._asleep and not self._active else _LOOK_S)
            self._wake.clear()
