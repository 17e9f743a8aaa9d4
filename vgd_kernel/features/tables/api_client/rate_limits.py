"""Reads how long a server asks a client to wait."""

import contextlib
import re
from datetime import datetime

from vgd_kernel.system.retry import parse_retry_after
from vgd_kernel.toolkit.net.http import HttpAnswer

_PREFIXES = ("x-ratelimit-", "ratelimit-", "x-rate-limit-")
"""The spellings of the headers ``reset`` and ``remaining``."""

_LEAST_UNIX_TIME_S = 10**9
"""A reset below this (in the year 2001) is a number of seconds to wait."""


def requested_delay_s(answer: HttpAnswer, now_s: float) -> float | None:
    """Return the wait that an error response asks for; None if it names none."""
    delay_s = parse_retry_after(answer.headers.get("retry-after", ""), now_s)
    if delay_s is not None or answer.status not in (403, 429):
        return delay_s
    for prefix in _PREFIXES:
        remaining = answer.headers.get(f"{prefix}remaining", "").strip()
        # Servers send these headers with every response, also with a 403 for a wrong token.
        is_used_up = remaining == "0" or (not remaining and answer.status == 429)
        if is_used_up and (reset := answer.headers.get(f"{prefix}reset", "").strip()):
            return _seconds_until(reset, _server_time_s(answer, now_s))
    return None


def _server_time_s(answer: HttpAnswer, now_s: float) -> float:
    """Return the time by the server's clock, to which a reset refers."""
    return parse_retry_after(answer.headers.get("date", ""), 0) or now_s


def _seconds_until(reset: str, now_s: float) -> float | None:
    """Parse a number of seconds, a Unix time in seconds or milliseconds, or a date."""
    if re.fullmatch(r"[0-9]{1,15}(\.[0-9]+)?", reset):
        number = float(reset)
        if number < _LEAST_UNIX_TIME_S:
            return number
        reset_s = number / 1000 if number >= _LEAST_UNIX_TIME_S * 1000 else number
        return max(reset_s - now_s, 1.0)  # the limit still applies, so never retry at once
    with contextlib.suppress(ValueError):
        return max(datetime.fromisoformat(reset).timestamp() - now_s, 1.0)
    return parse_retry_after(reset, now_s)
