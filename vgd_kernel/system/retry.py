"""Retry delays: exponential backoff and the ``Retry-After`` header."""

import re


def backoff_s(attempt: int, first_s: float, longest_s: float, *, factor: float = 2.0) -> float:
    """Return an exponentially growing delay; attempts count from 0, and there may be any number.

    >>> [backoff_s(attempt, 0.5, 3.0) for attempt in range(5)]
    [0.5, 1.0, 2.0, 3.0, 3.0]
    """
    try:
        return min(longest_s, first_s * factor**attempt)
    except OverflowError:
        return longest_s


def parse_retry_after(header: str, now_s: float) -> float | None:
    """Return the seconds that a ``Retry-After`` header asks for; None if it is empty or malformed.

    Args:
        header: A number of seconds or a date (RFC 9110, 10.2.3). Fractions are accepted too.
        now_s: Seconds since the epoch.
    """
    from email.utils import mktime_tz, parsedate_tz  # slow to import, and rarely needed

    if re.fullmatch(r"[0-9]+(\.[0-9]+)?", header.strip()):
        return float(header)
    try:
        date = parsedate_tz(header)
        return max(0.0, mktime_tz(date) - now_s) if date else None
    except ValueError, OverflowError:
        return None
