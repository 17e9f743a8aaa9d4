"""The time since the machine started."""

from __future__ import annotations

import sys
import time


def boot_clock() -> float:
    """Return the seconds of a clock that nobody sets, and that also counts a suspension."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(time.CLOCK_MONOTONIC)


__all__ = ("boot_clock",)
