"""The daily usage ledger, a SQLite file that outlives flows, and the ``/usage`` report."""

import contextlib
import math
from collections.abc import Iterable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any

from vgd_kernel.features.hub.usage.limits import RESOURCES
from vgd_kernel.system.sqlite import Database

SUMS = ("cpu_s", "memory_byte_s", "worker_s", "runs", "run_s")
PEAKS = ("memory_peak", "disk_peak")

_KEY = ("day", "space", "kind", "name")
_COLUMNS = (*_KEY, *SUMS, *PEAKS, "note")

_MIGRATIONS = (
    """
    CREATE TABLE usage (
        day TEXT NOT NULL, space TEXT NOT NULL, kind TEXT NOT NULL, name TEXT NOT NULL,
        cpu_s REAL NOT NULL, memory_byte_s REAL NOT NULL, worker_s REAL NOT NULL,
        runs INTEGER NOT NULL, run_s REAL NOT NULL,
        memory_peak REAL NOT NULL, disk_peak REAL NOT NULL, note TEXT NOT NULL,
        PRIMARY KEY (day, space, kind, name)
    ) STRICT, WITHOUT ROWID
    """,
)

Day = dict[str, Any]
"""A ledger row: ``day`` (local, ISO), ``space``, ``kind``, ``name``, `SUMS`, `PEAKS`, and ``note``,
which describes the day's last limit enforcement."""


def day_of(moment_s: float) -> str:
    return datetime.fromtimestamp(max(0.0, min(moment_s, 1e11))).astimezone().date().isoformat()


def days_of(begin_s: float, end_s: float, now_s: float) -> tuple[str, str]:
    """Return the first and last day of a time range, which may be open-ended."""
    return day_of(begin_s), day_of(now_s if math.isinf(end_s) else max(begin_s, end_s - 1))


def new_day(day: str, space: str, kind: str, name: str) -> Day:
    """Return a ledger row for one day, with zero usage."""
    key = dict(zip(_KEY, (day, space, kind, name), strict=True))
    return {**key, **dict.fromkeys((*SUMS, *PEAKS), 0), "note": ""}


class Ledger:
    """Daily usage of a server or hub. Methods block, and raise `PlatformError` on failure."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def add(self, days: Iterable[Day]) -> None:
        """Add what was used since the last call."""
        self._write(days, "{0} + excluded.{0}")

    def merge(self, days: Iterable[Day]) -> None:
        """Merge the totals of another ledger; stored values never decrease."""
        self._write(days, "max({0}, excluded.{0})")

    def between(self, first: str, last: str) -> list[Day]:
        """Return the days from one to another, both included, in order."""
        if not self._path.exists():
            return []
        query = f"SELECT {', '.join(_COLUMNS)} FROM usage WHERE day BETWEEN ? AND ? ORDER BY day"  # noqa: S608 - constants
        with contextlib.closing(Database(self._path, _MIGRATIONS)) as database:
            rows = database.read(query, (first, last))
        return [dict(zip(_COLUMNS, row, strict=True)) for row in rows]

    def _write(self, days: Iterable[Day], of_sums: str) -> None:
        rows = [[day[column] for column in _COLUMNS] for day in days]
        if not rows:
            return
        updates = (
            *(f"{column} = {of_sums.format(column)}" for column in SUMS),
            *(f"{column} = max({column}, excluded.{column})" for column in PEAKS),
            "note = iif(excluded.note = '', note, excluded.note)",
        )
        statement = (
            f"INSERT INTO usage VALUES ({', '.join('?' * len(_COLUMNS))}) "  # noqa: S608 - constants
            f"ON CONFLICT ({', '.join(_KEY)}) DO UPDATE SET {', '.join(updates)}"
        )
        with (
            contextlib.closing(Database(self._path, _MIGRATIONS)) as database,
            database.transaction() as connection,
        ):
            connection.executemany(statement, rows)


def report(span: tuple[str, str], days: list[Day], present: Iterable[Mapping[str, Any]]) -> Day:
    """Return the ``/usage`` response, with a row for each current or past space and flow.

    Args:
        span: The first and last day.
        days: The ledger rows in that span, in order.
        present: The ``space``, ``kind``, ``name``, ``now`` and ``limits`` of current items.
    """
    rows: dict[tuple[str, ...], Day] = {}

    def row_of(of: Mapping[str, Any]) -> Day:
        names = {column: of[column] for column in _KEY[1:]}
        used = dict.fromkeys((*SUMS, *PEAKS), 0)
        empty = {
            **names,
            "now": dict.fromkeys(RESOURCES, 0),
            "limits": {},
            "used": used,
            "note": "",
        }
        return rows.setdefault((of["space"], str(of["kind"] != "space"), *names.values()), empty)

    for each in present:
        row_of(each).update(now=each["now"], limits=each["limits"])
    for day in days:
        row = row_of(day)
        row["used"] |= {column: row["used"][column] + day[column] for column in SUMS}
        row["used"] |= {column: max(row["used"][column], day[column]) for column in PEAKS}
        row["note"] = f"{day['day']}: {day['note']}" if day["note"] else row["note"]
    return {
        "first": span[0],
        "last": span[1],
        "rows": [rows[k] for k in sorted(rows)],
        "days": days,
    }
