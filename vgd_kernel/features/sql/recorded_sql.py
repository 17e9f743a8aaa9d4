"""Names the tables of SQL that a recorded notebook runs on its own connection.

It asks the database's catalog as the *sql* node does, so both give a table the same name.
"""

import sqlite3
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.running.datasets import Analysis, file_stamps
from vgd_kernel.features.sql.statements.splitting import controls_transaction, tokens_of
from vgd_kernel.features.sql.writing.incoming import quoted
from vgd_kernel.toolkit.runtime.datasets import DatasetAccess

_last_insert: dict[tuple[object, str], list[DatasetAccess]] = {}


def accesses(
    connection: Any, url: str, sql: str = "", table: tuple[str, ...] = (), mode: str = ""
) -> list[DatasetAccess]:
    """Return the accesses of a script, without their step and time.

    Args:
        connection: An open connection of a driver (PEP 249).
        url: Its SQLAlchemy URL, if it has one.
        table: Instead of ``sql``, the schema and name of a table that is read, or written in a
            ``mode``.

    Raises:
        Exception: The database is not known, or its catalog cannot be read.
    """
    if controls_transaction(sql[:100], ""):
        return []
    tokens = tokens_of(sql, "")
    if not tokens or tokens[0].lower() != "insert":
        return _accesses(connection, url, sql, table, mode)
    # a loop may insert a million rows one by one
    values = ("''" if x[0] == "'" else "0" if x.isdigit() or x == "NULL" else x for x in tokens)
    if (known := _last_insert.get(key := (connection, "".join(values)))) is None:
        _last_insert.clear()
        known = _last_insert[key] = _accesses(connection, url, sql, table, mode)
    return known


def _accesses(
    connection: Any, url: str, sql: str, table: tuple[str, ...], mode: str
) -> list[DatasetAccess]:
    database = _database(connection, url)
    if name := ".".join(quoted(part, database.dialect) for part in table if part):
        sql = f"INSERT INTO {name} VALUES (0)" if mode else f"SELECT * FROM {name}"  # noqa: S608 - it is only parsed
    analysis = Analysis(partial(_rows, connection), database, str(Path.cwd()))
    analysis.catalog.open(has_attachments=True)
    plan = analysis.plan(_without_placeholders(sql, database.dialect))
    own = DatasetAccess(analysis.catalog.own_dataset, "read", "", 0, unknown=plan.unknown)
    accesses = [own] if plan.unknown else []
    for dataset, source in plan.reads.items():
        files, tables = file_stamps((dataset, *source.tables)), source.tables
        accesses.append(
            replace(own, dataset=dataset, tables=tables, files=files, unknown=source.unknown)
        )
    for dataset, target in plan.writes.items():
        how, tables = mode or target.mode, target.source.tables
        accesses.append(
            DatasetAccess(dataset, "write", "", 0, None, how, how != "create", tables=tables)
        )
    return accesses


def _without_placeholders(sql: str, dialect: str) -> str:
    """Replace the ``%s`` and ``%(name)s`` of a driver with a value."""
    tokens: list[str] = []
    for token in tokens_of(sql, dialect):
        if token == "s" and tokens[-1:] == ["%"]:  # noqa: S105 - of SQL
            tokens[-1] = "0"
        elif token == "s" and tokens[-4:-2] == ["%", "("] and tokens[-1] == ")":  # noqa: S105
            tokens[-4:] = ["0"]
        else:
            tokens.append(token)
    return "".join(tokens)


def _rows(connection: Any, sql: str) -> list[Any]:
    """Query the user's own connection, which alone sees its search path and transaction."""
    with closing(connection.cursor()) as cursor:
        if isinstance(cursor, sqlite3.Cursor):
            cursor.row_factory = None
        cursor.execute(sql)
        return [tuple(x.values() if isinstance(x, dict) else x) for x in cursor.fetchall()]


def _database(connection: Any, url: str) -> Database:
    if isinstance(connection, sqlite3.Connection):
        return Database("sqlite", _rows(connection, "PRAGMA database_list")[0][2])
    if "duckdb" in (url or type(connection).__module__).partition(":")[0]:
        own = "SELECT path FROM duckdb_databases() WHERE database_name = current_database()"
        return Database("duckdb", _rows(connection, own)[0][0] or "")
    if not url:  # psycopg; other drivers do not say where they are connected
        info = connection.info
        url = f"postgresql://{info.host}:{info.port}/{info.dbname}"
    return Database("server", url=url)
