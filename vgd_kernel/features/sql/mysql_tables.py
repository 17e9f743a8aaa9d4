"""Stores incoming tables on MariaDB and MySQL."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from itertools import islice
from typing import Any

from vgd_kernel.features.sql.incoming import Incoming, clock_duration, quoted

_TYPES = {
    "TEXT": "MEDIUMTEXT COLLATE utf8mb4_bin",  # "a" is not "A", as in the other databases
    "TIMESTAMP": "DATETIME(6)", "TIMESTAMPTZ": "DATETIME(6)", "TIME": "TIME(6)",
    "INTERVAL": "TIME(6)", "BYTEA": "LONGBLOB",
}  # fmt: skip

FIND_TABLE = """SELECT if(%(schema)s = '', table_name, concat(table_schema, '.', table_name))
    FROM information_schema.tables WHERE lower(table_name) = lower(%(table)s)
    AND lower(table_schema) = lower(if(%(schema)s = '', database(), %(schema)s))
    ORDER BY table_name <> CAST(%(table)s AS BINARY)"""


def write(cursor: Any, target: str, table: Incoming, create: str, rows: Iterator[Any]) -> None:
    """Create a table unless ``create`` is empty, and insert many rows with each statement."""
    types = {quoted(name, "mysql"): _TYPES.get(x, x) for name, x in table.columns.items()}
    for at, (name, type) in enumerate(types.items()) if "TEMPORARY" in create else ():
        if "TEXT" in type and (size := max((len(x[at] or "") for x in table.data), default=0)) < 99:
            types[name] = type.replace("MEDIUMTEXT", f"VARCHAR({size + 1})")  # a join can index it
    if create:
        cursor.execute(f"{create} {target} ({', '.join(map(' '.join, types.items()))})")
    cursor.execute(f"SHOW COLUMNS FROM {target}")
    table.check_types({row[0]: row[1].upper() for row in cursor.fetchall()}, casts=True)
    insert = f"INSERT INTO {target} ({', '.join(types)})".replace("%", "%%")
    while chunk := list(map(_cells, islice(rows, 2000))):
        cursor.executemany(f"{insert} VALUES ({', '.join(['%s'] * len(types))})", chunk)


def _cells(row: Sequence[Any]) -> list[Any]:
    cells = (x.replace(tzinfo=None) if isinstance(x, datetime) else x for x in row)
    return [clock_duration(x) if isinstance(x, timedelta) else x for x in cells]
