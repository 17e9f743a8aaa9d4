"""Exponential back-off and ``Retry-After``."""

from __future__ import annotations

import pytest

from vgd_kernel.system.retry import backoff_s, parse_retry_after


def test_delays_grow_by_their_factor_up_to_the_cap():
    assert [backoff_s(attempt, 1, 20, factor=3) for attempt in range(4)] == [1, 3, 9, 20]


def test_any_number_of_attempts_gives_the_cap():
    assert backoff_s(100_000, 0.25, 30) == 30


@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        (" 7 ", 7),
        ("1.5", 1.5),
        ("Thu, 01 Jan 1970 00:02:00 GMT", 20),
        ("Thursday, 01-Jan-70 00:02:00 GMT", 20),
        ("Thu Jan  1 00:02:00 1970", 20),
        ("Thu, 01 Jan 1970 00:00:00 GMT", 0),
        ("Thu, 01 Jan 99999 00:00:00 GMT", None),
        ("nan", None),
        ("-1", None),
        ("²", None),
        ("", None),
    ],
)
def test_retry_after_is_seconds_or_a_date(header, seconds):
    assert parse_retry_after(header, 100) == seconds
