"""The migrations of stored *outbox* nodes, and that of a queue, which runs when it is opened."""

import sqlite3
from collections.abc import Callable, Mapping
from contextlib import closing
from pathlib import Path

from vgd_kernel.model.migrations.steps import Fields
from vgd_kernel.system.durable_log import DurableLog, LogInUseError
from vgd_kernel.system.sqlite import connect, lock

PAGE_BYTES = 4 << 20


def waiting_when_full(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Give an *outbox* node its new default, because the old one lost messages."""
    return {"when_full": "wait"} if entry.get("when_full") == "drop" else {}


def migrate_outbox(
    path: Path, log: DurableLog, append: Callable[[list[tuple[float, bytes]]], None]
) -> None:
    """Move the items in the SQLite file of release 0.2.0 into a log, and delete the file.

    They keep their numbers, by which receivers recognize repeats, unless the log has used these or
    there are gaps. Then they get numbers that no item has had.
    """
    if not path.is_file():
        return
    holder = lock(path.with_name(f"{path.name}.lock"))
    if holder is None:
        raise LogInUseError
    with closing(holder), closing(connect(path, access="rw")) as old:
        if old.execute("SELECT count(*) FROM sqlite_master").fetchone()[0]:  # else an empty file
            totals = "SELECT count(*), min(number) FROM item"
            count, first = old.execute(totals).fetchone()
            highest = "SELECT coalesce(max(seq), 0) FROM sqlite_sequence WHERE name = 'item'"
            (last,) = old.execute(highest).fetchone()
            if log.released == log.last:
                log.release(first - 1 if count and last - first + 1 == count else last)
            select = "SELECT number, time_s, data FROM item ORDER BY number LIMIT 1000"
            while rows := _fetch_page(old.execute(select)):
                append([(time_s, data) for _, time_s, data in rows])
                with old:
                    old.execute("DELETE FROM item WHERE number <= ?", (rows[-1][0],))
    for suffix in ("", "-wal", "-shm", ".lock"):
        path.with_name(path.name + suffix).unlink(missing_ok=True)


def _fetch_page(cursor: sqlite3.Cursor) -> list[tuple[int, float, bytes]]:
    """Fetch rows up to about `PAGE_BYTES`."""
    rows, size_bytes = [], 0
    with closing(cursor):
        for row in cursor:
            rows.append(row)
            size_bytes += len(row[2])
            if size_bytes >= PAGE_BYTES:
                break
    return rows
