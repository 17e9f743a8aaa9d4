"""Calls a function once things are quiet."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable


class Alarm:
    """Calls a function some time after it was last set, but not for ever later than the first time.

    Attributes:
        quiet_s: How long nothing may have set it.
    """

    def __init__(self, call: Callable[[], object], *, quiet_s: float, latest_s: float) -> None:
        """Prepare.

        Args:
            call: What to call, on a thread of its own.
            quiet_s: How long nothing may have set it.
            latest_s: The longest wait, however often it is set.
        """
        self.quiet_s = quiet_s
        self._call = call
        self._latest_s = latest_s
        self._lock = threading.Lock()
        self._timer: threading.Timer | None = None
        self._first = self._last = 0.0

    def set(self) -> None:
        """Call later."""
        with self._lock:
            self._last = time.monotonic()
            if self._timer is None:
                self._first = self._last
                self._wait(self.quiet_s)

    def clear(self) -> None:
        """Do not call."""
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
