"""Tells the errors that describe a server from those that describe a row or a statement.

A write that meets the first kind is retried until it succeeds, and holds up all later ones. So an
error counts only if it cannot be one write's own: a limit such as ``temp_file_limit``, a lock
timeout or a read-only account does not. The codes are from "PostgreSQL Error Codes" and from
MariaDB's "Error Code Reference", whose numbers below 1900 are MySQL's too.
"""

import re
from collections.abc import Callable, Sequence
from typing import Any

from vgd_kernel.features.sql.model import ServerState, Wait

Query = Callable[[str], Sequence[Sequence[Any]]]
"""Returns the rows of a statement."""

_POSTGRES_STATES: dict[str, ServerState] = {"53100": "disk full", "53300": "too many connections"}
_MYSQL_STATES: dict[int, ServerState] = {1021: "disk full", 1040: "too many connections"}

_READ_ONLY_ERRORS = ("25006", "0A000", "55000", 1036, 1290, 1792, 1836)
"""A standby refuses unlogged tables with 0A000, and some locks and functions with 55000."""

_IS_READ_ONLY = {
    # a default for the whole database is how hosted services close one that is over its quota
    "postgresql": """SELECT 1 FROM pg_settings WHERE name = 'default_transaction_read_only'
        AND (pg_is_in_recovery() OR setting = 'on'
            AND source IN ('configuration file', 'command line', 'global', 'database'))""",
    "mysql": """SHOW GLOBAL VARIABLES WHERE value <> 'OFF' AND variable_name
        IN ('read_only', 'innodb_read_only', 'tx_read_only', 'transaction_read_only')""",
}

_MYSQL_FILE_ERRORS = (3, 1004, 1005, 1026, 1030)
_NO_SPACE = re.compile(r"(?i)(errno:|errcode:|error) 28\b")
_MYSQL_TABLE_FULL = 1114
_INNODB_TABLES = "SELECT table_name FROM information_schema.tables WHERE engine = 'InnoDB'"

MYSQL_LOCK_WAIT_S = 50
"""The default of ``innodb_lock_wait_timeout``, which comes before a longer timeout of the node."""

_MYSQL_LOCK_TIMEOUT = 1205

_CONFLICTS = ("40001", "40P01", 1213)
"""A serialization failure or a deadlock, after which the whole transaction is rolled back."""

_PROTOCOL_VIOLATION = "08P01"
_NEVER_FORWARDED = ("query_wait_timeout", "server login has been failing", "pgbouncer cannot conn")

_POSTGRES_WAITS = """SELECT pid, wait_event_type = 'Lock', pg_blocking_pids(pid)
    FROM pg_stat_activity WHERE usename = session_user AND datname = current_database()
        AND (pid = {session:d} OR wait_event_type = 'Lock')"""
_MYSQL_STATE = "SELECT state FROM information_schema.processlist WHERE id = {session:d}"
_MYSQL_ROW_WAITS = "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'"


def exhausted_resource(error: Any, dialect: str, query: Query) -> ServerState | None:
    """Return what a server has run out of, according to the error of a statement."""
    code = _code_of(error, dialect)
    if isinstance(code, str):
        return _POSTGRES_STATES.get(code)
    if code in _MYSQL_FILE_ERRORS and _NO_SPACE.search(str(error)):
        return "disk full"
    if code == _MYSQL_TABLE_FULL:  # the tables of other engines have size limits of their own
        is_innodb = any(f"'{name}'" in error.args[1] for (name,) in query(_INNODB_TABLES))
        return "disk full" if is_innodb else None
    return _MYSQL_STATES.get(code)


def is_conflict(error: Any, dialect: str) -> bool:
    """Return whether a transaction has given way to another one, and may succeed if repeated."""
    return _code_of(error, dialect) in _CONFLICTS


def is_default_lock_timeout(error: Any, dialect: str, query: Query, waited_s: float) -> bool:
    """Return whether MySQL has ended a lock wait that neither NOWAIT nor the user has limited."""
    if _code_of(error, dialect) != _MYSQL_LOCK_TIMEOUT or waited_s < MYSQL_LOCK_WAIT_S:
        return False
    return bool(query("SELECT @@innodb_lock_wait_timeout")[0][0] == MYSQL_LOCK_WAIT_S)


def may_mean_read_only(error: Any, dialect: str) -> bool:
    """Return whether an error is one with which a read-only server refuses a write."""
    return _code_of(error, dialect) in _READ_ONLY_ERRORS


def is_read_only(dialect: str, query: Query) -> bool:
    """Return whether the server itself is read-only, rather than an account or a session."""
    return bool(query(_IS_READ_ONLY[dialect]))


def is_never_forwarded(error: Any) -> bool:
    """Return whether PgBouncer has given up on a query before it had a server for it."""
    is_from_pooler = _code_of(error, "postgresql") == _PROTOCOL_VIOLATION
    return is_from_pooler and str(error).startswith(_NEVER_FORWARDED)


def wait_of(session: int, dialect: str, query: Query) -> Wait | None:
    """Return the lock for which another session waits, given its process or connection ID."""
    if dialect == "mysql":
        state = "".join(state or "" for (state,) in query(_MYSQL_STATE.format(session=session)))
        if re.match("Waiting for .*lock|User lock", state):
            return Wait("locked", is_certain=True)
        # which session waits for a row is shown only with the PROCESS privilege
        has_row_waits = any(int(count) for _, count in query(_MYSQL_ROW_WAITS))
        is_working = state not in ("", "User sleep")
        return Wait("locked", is_certain=True) if is_working and has_row_waits else None
    sessions = query(_POSTGRES_WAITS.format(session=session))
    own = [row for row in sessions if row[0] == session]  # a pooler makes up its clients' IDs
    for _, is_waiting, holders in own or sessions:
        if is_waiting:
            return Wait("locked", is_certain=bool(own), holders=tuple(holders))
    return None


def _code_of(error: Any, dialect: str) -> str | int:
    if dialect == "mysql":
        return code if isinstance(code := next(iter(error.args), None), int) else ""
    if dialect == "postgresql":
        return getattr(getattr(error, "diag", None), "sqlstate", None) or ""
    return ""
