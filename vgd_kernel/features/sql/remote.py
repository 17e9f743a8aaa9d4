"""The driver for database servers, based on SQLAlchemy."""

from __future__ import annotations

import contextlib
import json
import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import sqlalchemy
from sqlalchemy import exc

from vgd_kernel.features.sql.incoming import Incoming, quoted
from vgd_kernel.features.sql.model import Database, SqlError, read_only_error, too_slow
from vgd_kernel.features.sql.results import Fetched
from vgd_kernel.features.sql.statements import Statement
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.security.redaction import conceal

CONNECT_S = 10

_READ_ONLY = dict.fromkeys(
    ("postgresql", "mysql", "mariadb", "oracle"), "SET TRANSACTION READ ONLY"
)
_READ_ONLY["sqlite"] = "PRAGMA query_only = ON"
"""Elsewhere only the first word of a statement is checked, and the transaction is rolled back."""

_CATALOGS = frozenset({"information_schema", "mysql", "performance_schema", "sys"})
_REFUSED_AS_READ_ONLY, _CANCELLED = "25006", "57014"  # SQLSTATE


class ServerDriver:
    """Implements `vgd_kernel.features.sql.session.Driver`."""

    _engine: sqlalchemy.Engine

    def __init__(self, database: Database, is_late: Callable[[], bool]) -> None:
        self._database, self._is_late = database, is_late
        self._connection: sqlalchemy.Connection | None = None
        self._raw: Any = None

    def connect(self) -> None:
        """See `Driver`; each transaction gets a connection that was just seen to work."""
        try:
            url = sqlalchemy.make_url(self._database.url)
        except (exc.ArgumentError, ValueError):
            raise SqlError(
                "The database URL is missing or invalid. Under Credentials, enter a URL such as "
                "postgresql://USER:PASSWORD@HOST/NAME."
            ) from None
        conceal(url.password or "")
        if url.drivername in ("postgres", "postgresql"):
            url = url.set(drivername="postgresql+psycopg")
        options = self._psycopg_options(url) if url.drivername == "postgresql+psycopg" else {}
        try:
            self._engine = sqlalchemy.create_engine(url, connect_args=options, pool_pre_ping=True)
        except (ImportError, exc.NoSuchModuleError) as error:
            raise SqlError(
                f"No driver is installed for {url.drivername} ({error}). Install it with pip."
            ) from None

    def _psycopg_options(self, url: sqlalchemy.URL) -> dict[str, Any]:
        database = self._database
        options: dict[str, Any] = {}
        if "connect_timeout" not in url.query:
            options["connect_timeout"] = math.ceil(min(CONNECT_S, database.timeout_s))
        if database.read_only:
            options["prepare_threshold"] = 0  # a prepared query cannot hide a second statement
        if database.is_confined:  # libpq would default to this account's credentials
            options |= {"password": url.password or "", "port": url.port or 5432}
            options |= dict.fromkeys(("passfile", "sslcert", "sslkey"), "/nonexistent")
        return options

    def seal(self) -> None:
        """See `Driver`; `begin` sets read-only mode for each transaction instead."""

    def begin(self, *, only_reads: bool) -> None:
        """See `Driver`."""
        connection, dialect = self._connected(), self._engine.dialect.name
        if self._database.read_only and dialect in _READ_ONLY:
            connection.exec_driver_sql(_READ_ONLY[dialect])
        if dialect == "postgresql":  # holds even when this process is gone
            limit_ms = math.ceil(self._database.timeout_s * 1000)
            connection.exec_driver_sql(f"SET LOCAL statement_timeout = {limit_ms}")

    def _connected(self) -> sqlalchemy.Connection:
        try:
            self._connection = self._engine.connect()
        except exc.DBAPIError as error:
            raise self._unreachable(error) from None
        self._raw = self._connection.connection.dbapi_connection
        return self._connection

    def execute(self, statement: Statement, values: Sequence[Any], most: int) -> Fetched:
        """See `Driver`; the rows of a query stay on the server until they are fetched."""
        connection = self._connection or self._connected().execution_options(
            isolation_level="AUTOCOMMIT"
        )
        first, *others = (piece.replace(":", r"\:") for piece in statement.pieces)
        text = first + "".join(f":p{number} {piece}" for number, piece in enumerate(others))
        with connection.execute(
            sqlalchemy.text(text),
            {f"p{number}": _bound(value) for number, value in enumerate(values)},
            execution_options={"stream_results": statement.is_query},
        ) as result:
            changed = 0 if statement.may_only_read and result.returns_rows else result.rowcount
            if not result.returns_rows:
                return Fetched(changed=max(changed, 0))
            return Fetched(list(result.keys()), list(result.fetchmany(most)), max(changed, 0))

    def execute_many(self, statement: Statement, rows: Sequence[Sequence[Any]]) -> int | None:
        """See `Driver`; psycopg sends all rows without waiting for each response."""
        if self._engine.driver != "psycopg":
            return None
        text = "%s ".join(piece.replace("%", "%%") for piece in statement.pieces)
        with self._cursor() as cursor:
            cursor.executemany(text, (list(map(_bound, row)) for row in self._in_time(rows)))
            return max(int(cursor.rowcount), 0)

    def has_table(self, name: str) -> bool:
        """See `Driver`."""
        if self._engine.driver != "psycopg":
            return bool(self._connection and sqlalchemy.inspect(self._connection).has_table(name))
        with self._cursor() as cursor:
            query = "SELECT coalesce(to_regclass(%s), to_regclass(%s))"
            return bool(cursor.execute(query, [quoted(name), quoted(name.lower())]).fetchone()[0])

    def load(self, table: Incoming) -> None:
        """See `Driver`."""
        self.write(f"pg_temp.{quoted(table.name.lower())}", table, "CREATE TABLE")

    @contextlib.contextmanager
    def in_zone(self, zone: str) -> Iterator[None]:
        """See `Driver`; after an error, the rollback restores the zone."""
        change = "SELECT set_config('TimeZone', %s, true)"
        posix = {"+": "UTC-", "-": "UTC+"}.get(zone[0], zone[0]) + zone[1:]
        with self._cursor() as cursor:
            before = cursor.execute("SHOW TimeZone").fetchone()
            cursor.execute(change, [posix])
            yield
            cursor.execute(change, before)

    def unload(self, name: str) -> None:
        """See `Driver`."""
        with self._cursor() as cursor:
            cursor.execute(f"DROP TABLE IF EXISTS pg_temp.{quoted(name.lower())}")

    def write(self, target: str, table: Incoming, create: str) -> None:
        """See `Driver`."""
        with self._cursor() as cursor:
            # an account that only appends may lack the right to create
            [existing] = cursor.execute("SELECT to_regclass(%s)", [target]).fetchone()
            if not (existing and create.endswith("IF NOT EXISTS")):
                cursor.execute(f"{create} {target} ({table.definition})")
            types = (
                "SELECT attname, format_type(atttypid, NULL) FROM pg_attribute WHERE attrelid = "
            )
            table.check_types(dict(cursor.execute(types + "to_regclass(%s)", [target]).fetchall()))
            with cursor.copy(f"COPY {target} ({table.names}) FROM STDIN") as copy:
                for row in self._in_time(table.data):
                    copy.write_row(row)

    def _in_time(self, rows: Sequence[Sequence[Any]]) -> Iterator[Sequence[Any]]:
        for row in rows:
            if self._is_late():
                raise too_slow(self._database.timeout_s)
            yield row

    @contextlib.contextmanager
    def _cursor(self) -> Iterator[Any]:
        """Yield a cursor of psycopg in the open transaction."""
        if self._engine.driver != "psycopg":
            raise SqlError(
                "Incoming tables require SQLite, DuckDB or PostgreSQL. On this server, use INSERT "
                "with :name placeholders."
            )
        try:
            with self._raw.cursor() as cursor:
                yield cursor
        except Exception as error:
            if self._connection is None or not self._raw.broken:
                raise
            self._connection.invalidate()
            raise exc.DBAPIError(None, None, error, connection_invalidated=True) from None

    def end(self, *, commit: bool) -> None:
        """See `Driver`."""
        connection, self._connection, self._raw = self._connection, None, None
        if connection is not None:
            with connection:
                if commit:
                    connection.commit()

    def columns(self) -> list[Sequence[str]]:
        """See `Driver`."""
        try:
            inspector = sqlalchemy.inspect(self._connected())
            others = {*inspector.get_schema_names()} - _CATALOGS - {inspector.default_schema_name}
            kind = sqlalchemy.engine.ObjectKind.ANY
            return [
                (f"{schema}.{table}" if schema else table, column["name"], str(column["type"]))
                for schema in (None, *sorted(others))
                for (_, table), columns in sorted(
                    inspector.get_multi_columns(schema, kind=kind).items()
                )
                for column in columns
            ]
        finally:
            self.end(commit=False)

    def explain(self, error: Exception) -> FlowError:
        """See `Driver`; SQLAlchemy's own message would reveal the parameter values."""
        if isinstance(error, exc.DBAPIError) and error.connection_invalidated:
            return self._unreachable(error)
        cause = getattr(error, "orig", error)
        state = getattr(cause, "sqlstate", "")
        if state == _REFUSED_AS_READ_ONLY and self._database.read_only:
            return read_only_error(self._database)
        if state == _CANCELLED and "timeout" in str(cause):
            return too_slow(self._database.timeout_s)
        return SqlError(f"{self._database.address}: {_one_line(cause)}")

    def _unreachable(self, error: exc.DBAPIError) -> SqlError:
        text = _one_line(error.orig)
        is_refusal = "FATAL" in text and not error.connection_invalidated
        return SqlError(
            f"Could not connect to {self._database.address}: {text} Check the server and the URL.",
            "sql" if is_refusal else "sql-unreachable",
        )

    def interrupt(self) -> None:
        """See `Driver`."""
        raw = self._raw
        with contextlib.suppress(Exception):  # of any driver; the caller gives up waiting anyway
            if hasattr(raw, "cancel_safe"):
                raw.cancel_safe(timeout=1)
            else:
                (getattr(raw, "cancel", None) or raw.interrupt)()

    def close(self) -> None:
        """See `Driver`."""
        if hasattr(self, "_engine"):
            self._engine.dispose()


def _one_line(error: object) -> str:
    return " ".join(str(error).partition("\nLINE ")[0].split())


def _bound(value: Any) -> Any:
    if isinstance(value, Mapping):
        return json.dumps(value, ensure_ascii=False, default=str)
    return value.tolist() if hasattr(value, "tolist") else value
