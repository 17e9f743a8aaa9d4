"""Portable clocks: the time since boot, and dates before 1970."""

import sys
import time
from datetime import UTC, datetime, timedelta


def boot_clock() -> float:
    """Return the seconds of a monotonic clock that keeps counting during suspend."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(time.CLOCK_MONOTONIC)


def utc_datetime(time_s: float) -> datetime:
    """Like `datetime.fromtimestamp`, which on Windows refuses dates before 1970."""
    if sys.platform == "win32":
        return datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=time_s)
    return datetime.fromtimestamp(time_s, UTC)
