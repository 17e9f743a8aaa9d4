"""Spreads the long tier's lists of random cases over five consecutive days.

The variable ``ROTATION_DAY`` replaces today with a day from 0 to 4, or with ``all``.
"""

import os
from collections.abc import Sequence
from datetime import UTC, datetime

CYCLE_DAYS = 5


def day() -> str:
    today = datetime.now(UTC).toordinal() % CYCLE_DAYS
    return os.environ.get("ROTATION_DAY") or str(today)


def todays[T](cases: Sequence[T]) -> Sequence[T]:
    """Return every fifth case. Of fewer than five, some run on two days."""
    if day() == "all" or not cases:
        return cases
    first = int(day()) % min(len(cases), CYCLE_DAYS)
    return cases[first::CYCLE_DAYS]


def announce() -> None:
    """Print the day, and fix it for child processes, which may start after midnight."""
    os.environ["ROTATION_DAY"] = day()
    print(f"The random cases are those of ROTATION_DAY={day()}.", flush=True)
