"""Times in words."""

import math
from datetime import datetime

import pytest

from vgd_kernel.features.audit.periods import bounds, period
from vgd_kernel.model.errors import FlowError

at = datetime.fromisoformat
TUESDAY = at("2026-03-31 09:30")


@pytest.mark.parametrize(
    ("words", "first", "after"),
    [
        ("today", "2026-03-31", "2026-04-01"),
        ("Yesterday", "2026-03-30", "2026-03-31"),
        (" last  week", "2026-03-23", "2026-03-30"),
        ("this week", "2026-03-30", "2026-04-06"),
        ("last month", "2026-02-01", "2026-03-01"),
        ("last year", "2025-01-01", "2026-01-01"),
        ("past month", "2026-02-28 09:30", "2026-03-31 09:30"),
        ("the last 3 days", "2026-03-28 09:30", "2026-03-31 09:30"),
        ("2h", "2026-03-31 07:30", "2026-03-31 09:30"),
        ("2 weeks ago", "2026-03-16", "2026-03-23"),
        ("an hour ago", "2026-03-31 08:30", "2026-03-31 08:30"),
        ("friday", "2026-03-27", "2026-03-28"),
        ("tue", "2026-03-31", "2026-04-01"),
        ("last tuesday", "2026-03-24", "2026-03-25"),
        ("december", "2025-12-01", "2026-01-01"),
        ("2025-12", "2025-12-01", "2026-01-01"),
        ("2025-12-24", "2025-12-24", "2025-12-25"),
        ("2025-12-24T18:00", "2025-12-24 18:00", "2025-12-24 18:00"),
    ],
)
def test_words_mean_a_period(words, first, after):
    assert period(words, TUESDAY) == (at(first), at(after))


@pytest.mark.parametrize("words", ["soon", "7", "2026-13", "01/02/2026", "9" * 30 + " days", "99y"])
def test_other_words_are_refused_with_examples(words):
    with pytest.raises(FlowError, match="Use a phrase such as today"):
        period(words, TUESDAY)


def test_since_takes_the_begin_and_until_the_end():
    now_s = TUESDAY.timestamp()
    assert bounds(now_s, since="last week") == (at("2026-03-23").timestamp(), math.inf)
    assert bounds(now_s, until="yesterday") == (-math.inf, at("2026-03-31").timestamp())
    assert bounds(now_s, since="1700000000", until="2 hours") == (1.7e9, now_s - 7200)
    with pytest.raises(FlowError, match="ends before it starts"):
        bounds(now_s, since="today", until="last month")
