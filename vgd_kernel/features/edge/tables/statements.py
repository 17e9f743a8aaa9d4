"""Runs user SQL on the tables, with a time limit and access to rows only."""

import sqlite3
import time
from collections.abc import Collection, Mapping
from typing import Any

from vgd_kernel.features.edge.table_model import MAX_ROWS, Record
from vgd_kernel.model.errors import FlowError

LIMIT_S = 5.0
"""Time limit per statement, because it blocks all writers on the machine."""

_ROW_ACTIONS = (
    sqlite3.SQLITE_READ, sqlite3.SQLITE_INSERT, sqlite3.SQLITE_UPDATE, sqlite3.SQLITE_DELETE,
)  # fmt: skip
_FREE_ACTIONS = (sqlite3.SQLITE_SELECT, sqlite3.SQLITE_FUNCTION, sqlite3.SQLITE_RECURSIVE)
_USER_ERRORS = (
    sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_MISMATCH, sqlite3.SQLITE_TOOBIG,
)  # fmt: skip


def execute(
    connection: sqlite3.Connection, tables: Collection[str], sql: str, parameters: Any
) -> list[Record]:
    """Run one statement in the open transaction and return its rows.

    Raises:
        FlowError: It is invalid or not allowed, times out, or returns too many rows.
    """
    if not isinstance(parameters, (Mapping, list, tuple)):
        raise FlowError(f"The parameters must be an object or a list, but got {parameters!r:.80}.")

    def authorize(action: int, table: str | None, _: Any, __: Any, inner: str | None) -> int:
        name = (table or "").lower()
        if action == sqlite3.SQLITE_READ:  # also of WITH and json_each
            is_allowed = not name.startswith("vgd_")
        elif action in _ROW_ACTIONS:
            is_allowed = name in tables or (name == "vgd_touched" and inner is not None)
            # the first use of json_each asks for this; the schema itself stays read-only
            is_allowed |= (action, name) == (sqlite3.SQLITE_UPDATE, "sqlite_master")
        else:
            is_allowed = action in _FREE_ACTIONS
        return sqlite3.SQLITE_OK if is_allowed else sqlite3.SQLITE_DENY

    deadline_s = time.monotonic() + LIMIT_S
    connection.set_authorizer(authorize)
    connection.set_progress_handler(lambda: time.monotonic() > deadline_s, 10_000)
    try:
        return records(connection.execute(sql, parameters))
    except (sqlite3.Error, OverflowError, ValueError) as error:
        code = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_ERROR) & 0xFF
        if code == sqlite3.SQLITE_INTERRUPT:
            raise FlowError(f"The SQL statement timed out after {LIMIT_S:g} s.") from None
        if code not in (*_USER_ERRORS, sqlite3.SQLITE_AUTH):
            raise
        raise FlowError(
            f"The SQL statement was rejected: {str(error).rstrip('.')}. Use a single SELECT, "
            f"INSERT, UPDATE or DELETE on the tables {', '.join(tables)}."
        ) from None
    finally:
        connection.set_authorizer(None)
        connection.set_progress_handler(None, 0)


def records(cursor: sqlite3.Cursor) -> list[Record]:
    """Return a cursor's rows as dicts. Raises FlowError if there are too many."""
    rows = cursor.fetchmany(MAX_ROWS + 1)
    names = [column[0] for column in cursor.description or ()]
    cursor.close()
    if len(rows) > MAX_ROWS:
        raise FlowError(
            f"More than {MAX_ROWS:,} rows match, which is the limit for one message. Filter by "
            "more columns, or use SQL with LIMIT."
        )
    return [dict(zip(names, row, strict=True)) for row in rows]
