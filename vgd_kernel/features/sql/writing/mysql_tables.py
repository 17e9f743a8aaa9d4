"""Stores incoming tables on MariaDB and MySQL."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from itertools import islice, product
from typing import Any

from vgd_kernel.features.sql.writing.incoming import Incoming, clock_duration, quoted

_TYPES = {
    "TEXT": "MEDIUMTEXT COLLATE utf8mb4_bin",  # "a" is not "A", as in the other databases
    "TIMESTAMP": "DATETIME(6)", "TIMESTAMPTZ": "DATETIME(6)", "TIME": "TIME(6)",
    "INTERVAL": "TIME(6)", "BYTEA": "LONGBLOB",
}  # fmt: skip

_KEY_CHARACTERS = 700
"""InnoDB's keys have at most 3,072 bytes, and a character takes four."""

FIND_TABLE = """SELECT if(%(schema)s = '', table_name, concat(table_schema, '.', table_name))
    FROM information_schema.tables WHERE lower(table_name) = lower(%(table)s)
    AND lower(table_schema) = lower(if(%(schema)s = '', database(), %(schema)s))
    ORDER BY table_name <> CAST(%(table)s AS BINARY)"""
_COLLATIONS = """SELECT lower(column_name), collation_name FROM information_schema.columns
    WHERE table_name IN %(names)s AND (table_schema = database() OR table_schema IN %(names)s)
    AND collation_name IS NOT NULL ORDER BY column_key = '', table_name, ordinal_position"""


def column_type(type: str) -> str:
    """Return MySQL's type for that of an incoming column."""
    return _TYPES.get(type, type)


def write(cursor: Any, target: str, table: Incoming, create: str, rows: Iterator[Any]) -> None:
    """Create a table unless ``create`` is empty, and insert many rows with each statement."""
    types = {quoted(name, "mysql"): column_type(x) for name, x in table.columns.items()}
    if "TEMPORARY" in create:
        types |= _text_types(cursor, table)
    text_keys = [name for name in table.primary_key if table.columns[name] == "TEXT"]
    for name in text_keys:  # a key cannot be MEDIUMTEXT
        size = _KEY_CHARACTERS // len(text_keys)
        types[quoted(name, "mysql")] = f"VARCHAR({size}) COLLATE utf8mb4_bin"
    if create:
        for name in table.comments.keys() & table.columns.keys():
            types[quoted(name, "mysql")] += cursor.mogrify(" COMMENT %s", [table.comments[name]])
        columns = ", ".join(map(" ".join, types.items()))
        cursor.execute(f"{create} {target} ({columns}{table.key_clause('mysql')})")
    cursor.execute(f"SHOW COLUMNS FROM {target}")
    stored = {row[0].lower(): row[1].upper() for row in cursor.fetchall()}
    table.check_types(stored, casts=True)
    text_times = [
        at
        for at, (name, type) in enumerate(table.columns.items())
        if type == "TEXT" and stored.get(name.lower(), "").startswith(("DATETIME", "TIMESTAMP"))
    ]
    insert = f"INSERT INTO {target} ({', '.join(types)})".replace("%", "%%")
    while chunk := list(map(_cells, islice(rows, 2000))):
        for row, at in product(chunk, text_times):
            row[at] = _without_offset(row[at])
        cursor.executemany(f"{insert} VALUES ({', '.join(['%s'] * len(types))})", chunk)


def _text_types(cursor: Any, table: Incoming) -> dict[str, str]:
    """Return types with which incoming text is compared as the SQL's stored tables compare it.

    A binary collation would override theirs in a join. A column gets that of the stored column with
    its name, or else that of the first text key.
    """
    cursor.execute(_COLLATIONS, {"names": [name.strip("`") for name in table.mentions]})
    stored, types = cursor.fetchall(), {}
    for at, (name, type) in enumerate(table.columns.items()):
        if type == "TEXT":
            cells = [row[at] or "" for row in table.data]
            choices = [row for row in stored if row[0] == name.lower()] or stored
            collation = choices[0][1] if choices else "utf8mb4_bin"
            if not _can_hold(collation, "".join(cells)):
                collation = "utf8mb4_general_ci" if collation.endswith("_ci") else "utf8mb4_bin"
            size = max(map(len, cells), default=0) + 1
            text = f"VARCHAR({size})" if size < 100 else "MEDIUMTEXT"  # a join can index a VARCHAR
            types[quoted(name, "mysql")] = f"{text} COLLATE {collation}"
    return types


def _can_hold(collation: str, text: str) -> bool:
    if collation.startswith("latin1"):  # the server's latin1 is Windows-1252
        return text.encode("cp1252", "ignore").decode("cp1252") == text
    return collation.startswith("utf8mb4") or text.isascii()


def _without_offset(text: str | None) -> str | datetime | None:
    """Convert ISO text with an offset or Z, which MariaDB refuses, to UTC."""
    with suppress(ValueError):  # the server judges any other text
        if text and (moment := datetime.fromisoformat(text)).tzinfo:
            return moment.astimezone(UTC).replace(tzinfo=None)
    return text


def _cells(row: Sequence[Any]) -> list[Any]:
    cells = (x.replace(tzinfo=None) if isinstance(x, datetime) else x for x in row)
    return [clock_duration(x) if isinstance(x, timedelta) else x for x in cells]
