"""Calls a function once things are quiet."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable


class Alarm:
    """Calls a function on a timer thread once `set` has not been called for a while.

    Attributes:
        quiet_s: The pause that triggers the call.
    """

    def __init__(self, call: Callable[[], object], *, quiet_s: float, latest_s: float) -> None:
        """``latest_s`` is the longest delay, however often `set` is called."""
        self.quiet_s = quiet_s
        self._call = call
        self._latest_s = latest_s
        self._lock = threading.Lock()
        self._timer: threading.Timer | None = None
        self._first = self._last = 0.0

    def set(self) -> None:
        """Schedule or postpone the call."""
        with self._lock:
            self._last = time.monotonic()
            if self._timer is None:
                self._first = self._last
                self._wait(self.quiet_s)

    def clear(self) -> None:
        """Cancel the pending call."""
        with self._lock:
            if self._timer is not None:
                self._timer.cancel()
                self._timer = None

    def _wait(self, seconds: float) -> None:
        self._timer = threading.Timer(seconds, self._ring)
        self._timer.daemon = True
        self._timer.start()

    def _ring(self) -> None:
        with self._lock:
            now = time.monotonic()
            left = min(self._last + self.quiet_s, self._first + self._latest_s) - now
            if self._timer is None:
                return
            if left > 0:
                self._wait(left)
                return
            self._timer = None
        self._call()
