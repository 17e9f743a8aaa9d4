"""Spreads cases that are too many for one run over five turns.

The commit chooses the turn of the integration tier's corner cases, and the day that of the long
tier's random cases. The variable ``ROTATION`` replaces either with 0 to 4, or with ``all``.
"""

import os
import subprocess
import sys
import zlib
from collections.abc import Sequence
from datetime import UTC, datetime

TURNS = 5


def of_day() -> int:
    return datetime.now(UTC).toordinal() % TURNS


def of_commit() -> int:
    """Return the turn of the commit that is checked out; outside a repository, it is 0."""
    git = subprocess.run(["git", "rev-parse", "--verify", "HEAD"], capture_output=True, text=True)
    return int(git.stdout or "0", 16) % TURNS


def turn() -> str:
    chosen = os.environ.get("ROTATION") or str(of_day())
    if chosen not in ("all", *map(str, range(TURNS))):
        sys.exit(f"ROTATION={chosen} is neither a number from 0 to {TURNS - 1} nor `all`.")
    return chosen


def todays[T](cases: Sequence[T]) -> Sequence[T]:
    """Return every fifth case. Of fewer than five, some run on two days."""
    if turn() == "all" or not cases:
        return cases
    first = int(turn()) % min(len(cases), TURNS)
    return cases[first::TURNS]


def due[T](file: str, cases: Sequence[T]) -> Sequence[T]:
    """Return every fifth of a file's cases. Its name decides which turn has the first one."""
    if turn() == "all":
        return cases
    return cases[(int(turn()) + zlib.crc32(file.encode())) % TURNS :: TURNS]


def announce(cases: str, default: int) -> None:
    """Print the turn, and fix it for child processes, which may start after midnight."""
    os.environ["ROTATION"] = os.environ.get("ROTATION") or str(default)
    print(f"The {cases} cases are those of ROTATION={turn()}.", flush=True)
