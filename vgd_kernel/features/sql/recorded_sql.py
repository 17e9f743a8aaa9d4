"""Names the tables of SQL that a recorded notebook runs on its own connection.

It asks the database's catalog as the *sql* node does, so both give a table the same name.
"""

import re
import sqlite3
from collections.abc import Callable, Coroutine
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

from vgd_kernel.features.sql.model import Connection, Database
from vgd_kernel.features.sql.running.datasets import SqlDatasets, file_stamps
from vgd_kernel.features.sql.writing.incoming import quoted
from vgd_kernel.toolkit.runtime.dataset_recording import DatasetRecorder
from vgd_kernel.toolkit.runtime.datasets import DatasetAccess

_PLACEHOLDER = re.compile(r"%\(\w+\)s|%s")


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
    catalog = _Catalog(connection)
    database = _database(catalog, url)
    name = ".".join(quoted(part, database.dialect) for part in table if part)
    if name:
        sql = f"INSERT INTO {name} VALUES (0)" if mode else f"SELECT * FROM {name}"  # noqa: S608 - it is only parsed
    analysis = _Analysis(
        cast("DatasetRecorder", None),
        cast("Connection", catalog),
        database,
        _PLACEHOLDER.sub("0", sql),
        str(Path.cwd()),
    )
    analyzed = _finish(analysis.accesses())
    return [replace(x, mode=mode) if mode and x.action == "write" else x for x in analyzed]


class _Catalog:
    """Queries the user's own connection, which alone sees its search path and transaction."""

    def __init__(self, connection: Any) -> None:
        self.connection = connection

    def rows(self, sql: str) -> list[Any]:
        with closing(self.connection.cursor()) as cursor:
            if isinstance(cursor, sqlite3.Cursor):
                cursor.row_factory = None
            cursor.execute(sql)
            return [tuple(x.values() if isinstance(x, dict) else x) for x in cursor.fetchall()]

    async def catalog(self, sql: str) -> list[Any]:
        return self.rows(sql)


def _database(catalog: _Catalog, url: str) -> Database:
    connection = catalog.connection
    if isinstance(connection, sqlite3.Connection):
        return Database("sqlite", catalog.rows("PRAGMA database_list")[0][2])
    if "duckdb" in (url or type(connection).__module__).partition(":")[0]:
        own = "SELECT path FROM duckdb_databases() WHERE database_name = current_database()"
        return Database("duckdb", catalog.rows(own)[0][0] or "")
    if not url:  # psycopg; other drivers do not say where they are connected
        info = connection.info
        url = f"postgresql://{info.host}:{info.port}/{info.dbname}"
    return Database("server", url=url)


class _Analysis(SqlDatasets):
    """Never waits, because a connection may belong to its thread, where a loop may be running."""

    @staticmethod
    async def _in_thread[T](function: Callable[..., T], /, *args: Any, **kwargs: Any) -> T:
        return function(*args, **kwargs)

    async def accesses(self) -> list[DatasetAccess]:
        await self._catalog.open(has_attachments=True)
        plan = await self._analyzed(self._sql)
        own = DatasetAccess(self._catalog.own_dataset, "read", "", 0, unknown=plan.unknown)
        accesses = [own] if plan.unknown else []
        for dataset, source in plan.reads.items():
            files = file_stamps((dataset, *source.tables))
            accesses.append(
                replace(
                    own, dataset=dataset, tables=source.tables, files=files, unknown=source.unknown
                )
            )
        for dataset, target in plan.writes.items():
            mode, tables = target.mode, target.source.tables
            accesses.append(
                DatasetAccess(dataset, "write", "", 0, None, mode, mode != "create", tables=tables)
            )
        return accesses


def _finish[T](coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast("T", end.value)
    raise AssertionError("the analysis never waits")
