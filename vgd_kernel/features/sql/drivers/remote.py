"""The SQLAlchemy driver for database servers, such as PostgreSQL, MySQL and SQL Server.

SQLAlchemy provides URLs, the pool and the catalog for every server. PostgreSQL's statements go
straight to psycopg, for speed and for COPY; `_cursor` makes its errors look like SQLAlchemy's.

The module also detects the result columns whose values change on their way into Python.
"""

import contextlib
import importlib.util
import math
import re
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from decimal import Decimal
from functools import lru_cache, partial
from itertools import groupby
from typing import Any

import sqlalchemy
from sqlalchemy import exc

from vgd_kernel.features.sql.drivers import server_states
from vgd_kernel.features.sql.drivers.driver import Driver
from vgd_kernel.features.sql.drivers.postgres_parameters import (
    copied_rows,
    describe,
    parameters_of,
    posix_zone,
    takes_json,
    with_intervals,
)
from vgd_kernel.features.sql.drivers.results import ARRAY_OF, Fetched
from vgd_kernel.features.sql.model import (
    NO_RESPONSE,
    Database,
    ServerState,
    SqlError,
    Wait,
    read_only_error,
    too_slow,
)
from vgd_kernel.features.sql.statements.column_use import aliases_of
from vgd_kernel.features.sql.statements.effects import LASTING, session_part
from vgd_kernel.features.sql.statements.splitting import Script, Statement, unquoted, words_of
from vgd_kernel.features.sql.writing import mysql_tables
from vgd_kernel.features.sql.writing.incoming import (
    WIDEN,
    Incoming,
    as_json,
    clock_duration,
    folded,
    quoted,
)
from vgd_kernel.features.tables.json_columns import Documents
from vgd_kernel.features.tables.stored_times import fits_float
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.path_templates import VARIABLE
from vgd_kernel.toolkit.security.redaction import conceal

CONNECT_S = 10

_READ_ONLY = {
    **dict.fromkeys(("postgresql", "oracle"), "SET TRANSACTION READ ONLY"),
    "mysql": "SET SESSION TRANSACTION READ ONLY",  # CREATE would end a read-only transaction
    "sqlite": "PRAGMA query_only = ON",
}
"""Elsewhere only the first word of a statement is checked, and the transaction is rolled back."""

_COMMAND_OK = 1  # libpq's status of a result
_DECLARE = "DECLARE vgd_rows NO SCROLL CURSOR FOR "
_CATALOGS = frozenset({"information_schema", "mysql", "performance_schema", "sys"})
_REFUSED_AS_READ_ONLY, _CANCELLED, _LOCK_TIMEOUT = "25006", "57014", "55P03"  # SQLSTATE
_UNDEFINED_NAMES = ("42703", "42P01", "3F000")  # a column, a table or a schema
_TYPE_MISMATCHES = ("42883", "42804")  # of a function or an operator, and of a column
_MYSQL_REFUSALS = (1044, 1045, 1049, 1698)  # the account or the database name is wrong
_MYSQL_READ_ONLY = 1792
_MYSQL_NO_TABLE = 1146
_MYSQL_DUPLICATE = 1062  # what INSERT IGNORE is meant to skip
_MYSQL_COMMITS = frozenset({"create", "alter", "drop", "truncate", "rename"})
_MYSQL_TYPES = {(1, 1): "BOOLEAN", 4: "FLOAT", 11: "TIME", 245: "JSON"}  # by code (and length)
_MYSQL_PLAIN_TYPES = {
    **dict.fromkeys((1, 2, 3, 8, 9, 13), "BIGINT"), 5: "DOUBLE", 7: "TIMESTAMP", 10: "DATE",
    12: "TIMESTAMP", 16: "BLOB",
}  # fmt: skip
_MYSQL_DECIMAL, _MYSQL_STRINGS, _MYSQL_BINARY = 246, range(247, 256), 63  # the last is a charset
_IN_DOUBT = (
    "If this message writes rows, they may already be stored, so check before you resend it. "
    '"Write each message exactly once" makes future writes safe to repeat.'
)
_NO_ZONES = "This server's times have no zone. Convert them to UTC without a zone, or to text."
_UNTYPED = (
    "(An empty incoming column is text, and codes may have been read as numbers. PostgreSQL "
    'converts neither: set the types in "read table". For ISO dates in text, use CAST or '
    "Write to table.)"
)
_RECREATED = (
    "The connection was replaced, and the setup has created its temporary tables again. They lack "
    "the rows that earlier messages added."
)
_FIRST_RESULT = "The procedure returned several results. Only the first one is sent on."
_DOMAINS = "SELECT typname, format_type(typbasetype, typtypmod) FROM pg_type WHERE typtype = 'd'"

_FIND_TABLE = """SELECT CASE WHEN %(schema)s = '' THEN relname ELSE nspname || '.' || relname END
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE lower(relname) = lower(%(table)s) AND relkind IN ('r', 'p', 'v', 'm', 'f') AND CASE
        WHEN %(schema)s = '' THEN pg_table_is_visible(c.oid)
        ELSE lower(nspname) = lower(%(schema)s) END
    ORDER BY nspname <> %(schema)s, relname <> %(table)s, relname DESC"""
_NAMED_COLUMNS = {
    "postgresql": """SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute
        WHERE attrelid = ANY(ARRAY(SELECT oid FROM pg_class WHERE relname IN :names)) AND attnum > 0
        ORDER BY attrelid, attnum""",
    "mysql": """SELECT lower(column_name), column_type FROM information_schema.columns
        WHERE table_name IN :names AND (table_schema = database() OR table_schema IN :names)""",
}
_HAS_TABLE = """SELECT FROM pg_class
    WHERE oid = to_regclass(%s) AND relkind IN ('r', 'p', 'v', 'm', 'f')"""
_COLUMN_TYPES = """SELECT attname, format_type(coalesce(
        (SELECT nullif(typbasetype, 0) FROM pg_type WHERE oid = atttypid), atttypid), NULL)
    FROM pg_attribute WHERE attrelid = to_regclass(%s) AND attnum > 0 AND NOT attisdropped"""
"""It has no join, because behind a pooler it is planned for each message."""


_PLAIN_TYPES = {
    "bool": "BOOLEAN", "int2": "BIGINT", "int4": "BIGINT", "int8": "BIGINT", "oid": "BIGINT",
    "float4": "DOUBLE", "float8": "DOUBLE", "json": "", "jsonb": "", "record": "",
    **{x: x.upper() for x in ("date", "time", "timestamp", "interval", "bytea", "uuid")},
}  # fmt: skip
"""PostgreSQL's types by name; "" if the values decide. The others are returned as text."""

_INTERVALS, _JSON = (1186, 1187), (114, 199, 3802, 3807)  # with their arrays
_DOCUMENT_TYPES = {114: "json", 3802: "jsonb"}
_QUOTED_JSON = re.compile(rb'\s*"\s*(-?\d[\d.eE+-]*\s*"|(true|false|null)\s*"|[\[{]|\\")')
_LONG_FRACTION = re.compile(rb'(?<![\w."-])-?(?=[\d.]{17})\d+\.\d+(?![\w."])')


class ServerDriver(Driver):
    """The driver for any server that SQLAlchemy supports."""

    _engine: sqlalchemy.Engine

    def __init__(self, database: Database, is_late: Callable[[], bool]) -> None:
        self._database, self._is_late = database, is_late
        self._connection: sqlalchemy.Connection | None = None
        self._idle: sqlalchemy.Connection | None = None  # psycopg's, between two transactions
        self._raw: Any = None
        self._settings: list[Statement] = []
        self._described = lru_cache(64)(self._describe)
        self._originals: dict[tuple[int, str], str] = {}  # incoming columns by table OID and name
        self._temporary: list[str] = []  # MySQL's rollback does not drop these tables
        self._is_mysql = database.dialect == "mysql"
        self._columns: Sequence[Any] = ()  # names and types, of the tables that the SQL names
        self._mysql_id = 0  # of the open transaction's connection
        self._connected_s = 0.0  # when it last took a connection from the pool
        self._was_read_only = False  # when the server was last asked
        self._verbs: list[str] = []  # of the transaction so far
        self._may_have_committed = False  # it has sent COMMIT, or runs outside a transaction
        self._notices: set[str] = set()
        self._warnings: dict[int | str, str] = {}  # the first of each code, since they quote values

    def connect(self) -> None:
        """See `Driver`; each transaction gets a connection that was just seen to work."""
        if unset := VARIABLE.search(self._database.url):
            raise SqlError(
                f"The database URL uses the variable {unset['name']}, which is not set. Set it in "
                "the environment, or declare it as a parameter of the flow."
            )
        try:
            url = sqlalchemy.make_url(self._database.url)
        except exc.ArgumentError, ValueError:
            raise SqlError(
                "The database URL is missing or invalid. Under Credentials, enter a URL such as "
                "postgresql://USER:PASSWORD@HOST/NAME."
            ) from None
        self.close()  # `explain` may have connected after a setup failed
        conceal(url.password or "")
        # SQLAlchemy would default to psycopg2 and mysqlclient, which the sql extra does not install
        if url.drivername in ("postgres", "postgresql"):
            url = url.set(drivername="postgresql+psycopg")
        if url.drivername in ("mysql", "mariadb") and not importlib.util.find_spec("MySQLdb"):
            url = url.set(drivername=f"{url.drivername}+pymysql")
        options = self._psycopg_options(url) if url.drivername == "postgresql+psycopg" else {}
        # `interrupt` opens a second connection, which lacks the temporary tables
        pool = {"pool_use_lifo": True} if self._is_mysql else {}
        try:
            self._engine = sqlalchemy.create_engine(
                url, connect_args=options, pool_pre_ping=True, **pool
            )
        except (ImportError, exc.NoSuchModuleError) as error:
            raise SqlError(
                f"No driver is installed for {url.drivername} ({error}). Install it with pip."
            ) from None

    def _psycopg_options(self, url: sqlalchemy.URL) -> dict[str, Any]:
        database = self._database
        options: dict[str, Any] = {"prepare_threshold": None}  # until it is known to be direct
        if "connect_timeout" not in url.query:
            options["connect_timeout"] = math.ceil(min(CONNECT_S, database.timeout_s))
        if database.is_confined:  # libpq would default to this account's credentials
            options |= {"password": url.password or "", "port": url.port or 5432}
            options |= dict.fromkeys(("passfile", "sslcert", "sslkey"), "/nonexistent")
        return options

    def seal(self) -> None:
        """See `Driver`; `begin` sets read-only mode for each transaction instead."""

    def begin(self, *, only_reads: bool) -> None:
        if self._idle and not self._database.read_only and self._resume(self._idle):
            return
        connection, dialect = self._connected(), self._database.dialect
        if self._database.read_only and dialect in _READ_ONLY:
            connection.exec_driver_sql(_READ_ONLY[dialect])
        self._send_preamble(connection)
        # ask now, because the connection is busy when `interrupt` needs its ID
        if dialect == "mysql":
            self._mysql_id = connection.exec_driver_sql("SELECT connection_id()").scalar_one()

    def _preamble(self) -> list[str]:
        """Return PostgreSQL's first statements; its timeout holds even if this process is gone."""
        return [f"SET LOCAL statement_timeout = {math.ceil(self._database.timeout_s * 1000)}"]

    def _send_preamble(self, connection: sqlalchemy.Connection) -> None:
        if self._database.dialect == "postgresql":
            options: Any = {"no_parameters": True}
            connection.exec_driver_sql("; ".join(self._preamble()), execution_options=options)

    def _resume(self, idle: sqlalchemy.Connection) -> bool:
        """Begin on the last connection, in one round trip that also shows whether it works."""
        raw: Any = idle.connection.dbapi_connection
        with contextlib.suppress(self._engine.dialect.loaded_dbapi.Error):
            start = "; ".join(["BEGIN", *self._preamble()]).encode(raw.info.encoding)
            if raw.pgconn.exec_(start).status == _COMMAND_OK:
                idle.begin()
                self._connection, self._idle, self._raw, self._verbs = idle, None, raw, []
                return True
        idle.invalidate()
        return False

    def _release(self) -> None:
        idle, self._idle = self._idle, None
        if idle is not None:
            idle.close()

    def schema_version(self, names: Iterable[str]) -> object:
        if self._connection and (query := _NAMED_COLUMNS.get(self._database.dialect)):
            columns = self._named_columns(query, frozenset(names))
            if columns != self._columns:
                self._described.cache_clear()  # describing also drops prepared statements
            self._columns = columns
        return self._columns

    def _named_columns(self, query: str, names: frozenset[str]) -> Sequence[Any]:
        assert self._connection is not None, "a transaction is open"
        if self._engine.driver == "psycopg":  # without parameters, the server keeps its plan
            with self._cursor() as cursor:
                return list(cursor.execute(_with_names(query, names)).fetchall())
        bound: Any = sqlalchemy.bindparam("names", _spellings(names), expanding=True)
        return self._connection.execute(sqlalchemy.text(query).bindparams(bound)).all()

    def keep_settings(self, setup: Script) -> None:
        """Repeat the setup's session settings and temporary tables after each reconnect."""
        statements = session_part(setup).statements
        self._settings = [
            x for x in statements if _is_setting(x, setup.dialect) or x.verb in LASTING
        ]

    def _connected(self) -> sqlalchemy.Connection:
        self._release()
        self._may_have_committed = False
        try:
            self._connection = self._engine.connect()
        except exc.DBAPIError as error:
            raise self._unreachable(error) from None
        self._raw, self._verbs = self._connection.connection.dbapi_connection, []
        self._connected_s = time.monotonic()
        self._adopt(self._connection)
        if self._settings and not self._connection.info.get("has_settings"):  # it is a new one
            self._repeat_setup(self._connection)
            self._notices.update(_RECREATED for each in self._settings if each.verb in LASTING)
        self._connection.info["has_settings"] = True
        return self._connection

    def _adopt(self, connection: sqlalchemy.Connection) -> None:
        """Prepare a connection that comes from the pool, and may be new."""

    def _repeat_setup(self, connection: sqlalchemy.Connection) -> None:
        for statement in self._settings:
            connection.execute(sqlalchemy.text(self._bind(statement, ())[0])).close()
        connection.commit()

    def _note(self, info: dict[str, Any], notice: Any) -> None:
        if notice.severity_nonlocalized == "FATAL":
            info["has_ended"] = True
        elif notice.severity_nonlocalized == "WARNING":
            text = f"Server warning: {notice.message_primary}"
            self._notices.add(self._warnings.setdefault(notice.sqlstate, text))

    def _has_ended(self, connection: sqlalchemy.Connection) -> bool:
        """Return whether PostgreSQL has said goodbye, so that nothing sent from now on will run.

        A goodbye that arrives together with the last reply is only a notice to libpq. The next
        statement then meets the bare end of the stream, which alone would leave it in doubt.
        """
        return not connection.invalidated and "has_ended" in connection.info

    def take_notices(self) -> set[str]:
        """Return the warnings that PostgreSQL has sent since the last call."""
        notices, self._notices = self._notices, set()
        return notices

    def execute(self, statement: Statement, values: Sequence[Any], most: int) -> Fetched:
        """See `Driver`; the rows of a query stay on the server until they are fetched."""
        connection = self._connection or self._connected().execution_options(
            isolation_level="AUTOCOMMIT"
        )
        self._may_have_committed = bool(connection.get_execution_options())
        text, parameters = self._bind(statement, values)
        # `explain` needs them to say whether MySQL has committed halfway
        self._verbs.append(statement.verb)
        if self._database.dialect == "mssql":
            return self._execute_batch(text, parameters, most)
        if self._engine.driver == "psycopg":
            return self._execute_directly(statement, text, parameters, most)
        is_mysql = self._is_mysql
        options = {"stream_results": statement.is_query}
        with connection.execute(
            sqlalchemy.text(text), parameters, execution_options=options
        ) as result:
            changed = 0 if statement.may_only_read and result.returns_rows else result.rowcount
            fetched = Fetched(changed=max(changed, 0))
            if is_mysql:
                for key, value in zip(statement.keys, values, strict=True):
                    if getattr(value, "tzinfo", None):
                        mark = f":{key}" if isinstance(key, str) else f"? number {key + 1}"
                        fetched.warnings.add(f"The time zone of {mark} is ignored. {_NO_ZONES}")
            if result.returns_rows:
                description = result.cursor.description
                fields = getattr(getattr(result.cursor, "_result", None), "fields", ())  # PyMySQL's
                fetched.columns = list(result.keys())
                is_call = is_mysql and not statement.is_query  # it may have several results
                fetched.rows = list((result.cursor if is_call else result).fetchmany(most))
                while is_call and result.cursor.nextset():  # closing would swallow a later error
                    if result.cursor.description:
                        fetched.warnings.add(_FIRST_RESULT)
                if is_mysql:
                    fetched.declared = list(_mysql_types(description, fetched.rows, fields))
        # SHOW WARNINGS would reset the counts; only PyMySQL says whether there are any
        may_warn = is_mysql and getattr(result.context.cursor, "warning_count", True)
        if may_warn and not statement.precedes_count:
            for level, code, text in connection.exec_driver_sql("SHOW WARNINGS").all():
                if level != "Note" and code != _MYSQL_DUPLICATE:
                    fetched.warnings.add(self._warnings.setdefault(code, f"Server warning: {text}"))
        return fetched

    def _execute_directly(
        self, statement: Statement, text: str, parameters: dict[str, Any], most: int
    ) -> Fetched:
        """Run a statement with psycopg alone, which takes a third of SQLAlchemy's time."""
        sql = _compiled(text, self._engine.dialect)
        with self._cursor(text) as cursor:
            if statement.is_query:  # the binary protocol admits no second statement
                cursor.execute(_DECLARE + sql, parameters, prepare=False, binary=True)
                cursor.execute(f"FETCH {most} FROM vgd_rows; CLOSE vgd_rows", prepare=False)
            else:
                self._send(cursor, statement, sql, parameters)
            has_rows = cursor.description is not None
            changed = 0 if statement.may_only_read and has_rows else max(cursor.rowcount, 0)
            if not has_rows:
                return Fetched(changed=changed)
            return self._fetched(statement, cursor.pgresult, changed, most)

    def _send(self, cursor: Any, statement: Statement, sql: str, parameters: Any) -> None:
        """Run a statement that is no query; ``sql`` is its text for psycopg."""
        cursor.execute(sql, parameters)

    def _decoding(self) -> tuple[Any, str]:
        """Return psycopg's transformer for a result, and the name of the session's time zone."""
        from psycopg import adapt

        zone = "UTC" if self._raw.closed else str(self._raw.info.timezone)
        return adapt.Transformer(self._raw), zone

    def _fetched(self, statement: Statement, result: Any, changed: int, most: int) -> Fetched:
        """Convert a result of libpq that has columns."""
        from psycopg import DataError

        (transformer, zone), positions = self._decoding(), range(result.nfields)
        transformer.set_pgresult(result)
        names = [result.fname(at).decode(transformer.encoding) for at in positions]
        fetched = Fetched(self._names(names, statement, result), changed=changed)
        try:
            fetched.rows = transformer.load_rows(0, min(most, result.ntuples), tuple)
        except DataError:
            _name_unreadable_column(result, transformer, fetched.columns)
            raise
        fetched.declared = [declared_type(result, at, zone) for at in positions]
        for at in (at for at in positions if result.ftype(at) in _DOCUMENT_TYPES):
            fetched.documents[at] = _documents(result, at, len(fetched.rows), transformer.encoding)
        if self._database.output != "rows":
            fetched.narrow_types = _narrow_types(fetched.columns, result)
        return fetched

    def _names(self, names: list[str], statement: Statement, raw: Any) -> list[str]:
        """Return a result's column names, restoring the case of those from input tables.

        An alias stays in PostgreSQL's lowercase, because flows read that name.
        """
        if not self._originals:
            return names
        for at, name in enumerate(names):
            original = self._originals.get((raw.ftable(at), name), name)
            if original != name:
                alias = aliases_of(statement, "postgresql").get(name.lower(), "")
                names[at] = name if folded(alias) == name else original
        return names

    def mysql_dialect(self) -> str:
        """Return the syntax of strings in the connection's SQL mode."""
        try:
            mode = self._connected().exec_driver_sql("SELECT @@sql_mode").scalar_one()
        finally:
            self.end(commit=False)
        return "mysql-no-escapes" if "NO_BACKSLASH_ESCAPES" in mode else "mysql"

    def _bind(self, statement: Statement, values: Sequence[Any]) -> tuple[str, dict[str, Any]]:
        """Return a statement's text and parameters for SQLAlchemy."""
        bound = self._parameters(statement, values)
        text = _escaped(statement).with_marks(f":p{number} {cast}" for number, cast, _ in bound)
        return text, {f"p{number}": value for number, _, value in bound}

    def _parameters(
        self, statement: Statement, values: Sequence[Any]
    ) -> list[tuple[int, str, Any]]:
        """Return each placeholder's parameter number, cast and value."""
        dialect = self._database.dialect
        values = [_bound(value, dialect) for value in values]
        if self._engine.driver == "psycopg2":
            for at, value in enumerate(values):
                if isinstance(value, list):
                    with self._cursor() as cursor:
                        if takes_json(cursor, statement, at):
                            values[at] = as_json(value)
                values[at] = with_intervals(values[at])
        if values and self._engine.driver == "psycopg":
            return list(parameters_of(statement, values, self._described))
        return [(number, "", value) for number, value in enumerate(values)]

    def _describe(self, *arguments: Any, shares_all: bool) -> list[tuple[int, int]]:
        with self._cursor():
            return describe(self._raw, *arguments, shares_all=shares_all)

    def _execute_batch(self, text: str, parameters: dict[str, Any], most: int) -> Fetched:
        """Read every result of a batch, because its later rows and errors come only then."""
        compiled, fetched = sqlalchemy.text(text).compile(self._engine), Fetched()
        in_order = [parameters[name] for name in compiled.positiontup or ()]
        with self._cursor() as cursor:
            cursor.execute(str(compiled), in_order if compiled.positional else parameters)
            while True:
                if cursor.description:
                    fetched.columns = [column[0] for column in cursor.description]
                    fetched.rows = list(cursor.fetchmany(most))
                else:
                    fetched.changed += max(cursor.rowcount, 0)
                if not cursor.nextset():
                    return fetched

    def execute_many(self, statement: Statement, rows: Sequence[Sequence[Any]]) -> int | None:
        """See `Driver`; psycopg sends all rows without waiting for each response."""
        if self._engine.driver != "psycopg":
            return None
        bound, changed = [self._bind(statement, row) for row in self._in_time(rows)], 0
        with self._cursor() as cursor:
            for text, group in groupby(bound, lambda pair: pair[0]):
                compiled = _compiled(text, self._engine.dialect)
                cursor.executemany(compiled, (row for _, row in self._in_time(group)))
                changed += max(cursor.rowcount, 0)
        return changed

    def stored_name(self, name: str) -> str:
        """See `Driver`; this is the first step for each incoming table."""
        if self._engine.driver != "psycopg" and not self._is_mysql:
            raise SqlError(
                "Incoming tables require SQLite, DuckDB, PostgreSQL, MariaDB or MySQL. Use INSERT "
                "with :name placeholders, or for PostgreSQL begin the URL with just postgresql://."
            )
        query = mysql_tables.FIND_TABLE if self._is_mysql else _FIND_TABLE
        schema, _, table = name.rpartition(".")
        with self._cursor() as cursor:
            if name == self._database.table and not (self._is_mysql or "." in schema):
                target = ".".join(map(quoted, name.split(".")))
                if cursor.execute(_HAS_TABLE, [target]).rowcount:  # faster than the search
                    return name
            cursor.execute(query, {"schema": schema, "table": table})
            return next((row[0] for row in cursor.fetchall()), "")

    def load(self, table: Incoming) -> None:
        """See `Driver`; a column that the SQL names without quotes gets that spelling."""
        if self._is_mysql:  # its table names depend on case
            for name in {x.strip("`") for x in table.mentions}:
                if name.lower() == table.name.lower():
                    self._temporary.append(quoted(name, "mysql"))
                    self.write(self._temporary[-1], table, "CREATE TEMPORARY TABLE")
            return
        spellings = {name.lower(): folded(name) for name in table.mentions}
        unquoted = (name for name in table.columns if quoted(name) not in table.mentions)
        names = {name: spellings.get(name.lower(), name) for name in unquoted}
        target = f"pg_temp.{quoted(folded(table.name))}"
        self.write(target, table.renamed(names), "CREATE TABLE")
        with self._cursor() as cursor:
            [oid] = cursor.execute("SELECT to_regclass(%s)::oid", [target]).fetchone()
        # the results of a UNION come from table 0
        self._originals |= {(source, new): old for old, new in names.items() for source in (oid, 0)}

    @contextlib.contextmanager
    def in_zone(self, zone: str) -> Iterator[None]:
        """See `Driver`; after an error, the rollback restores the zone."""
        change = "SELECT set_config('TimeZone', %s, true)"
        with self._cursor() as cursor:
            before = cursor.execute("SHOW TimeZone").fetchone()
            cursor.execute(change, [posix_zone(zone)])
            yield
            cursor.execute(change, before)

    def unload(self, name: str) -> None:
        self._originals.clear()
        with self._cursor() as cursor:
            while self._temporary:
                cursor.execute(f"DROP TEMPORARY TABLE {self._temporary.pop()}")
            if not self._is_mysql:
                cursor.execute(f"DROP TABLE IF EXISTS pg_temp.{quoted(folded(name))}")

    def write(self, target: str, table: Incoming, create: str) -> None:
        with self._cursor() as cursor:
            if self._is_mysql:  # CREATE would commit, even if the table exists
                exists = create.endswith("IF NOT EXISTS") and self.stored_name(table.name)
                create = "" if exists else create
                mysql_tables.write(cursor, target, table, create, self._in_time(table.data))
                return
            # an account that only appends may lack the right to create
            may_exist = create.endswith("IF NOT EXISTS")
            types = dict(cursor.execute(_COLUMN_TYPES, [target]).fetchall()) if may_exist else {}
            if not types:
                cursor.execute(f"{create} {target} ({table.definition})")
                types = dict(cursor.execute(_COLUMN_TYPES, [target]).fetchall())
            table, rows = copied_rows(table, types)
            with cursor.copy(f"COPY {target} ({table.names}) FROM STDIN") as copy:
                for row in self._in_time(rows):
                    copy.write_row(row)

    def _in_time(self, rows: Iterable[Any]) -> Iterator[Any]:
        """Yield rows until the deadline; the server's timeout starts anew with each statement."""
        for row in rows:
            if self._is_late():
                raise too_slow(self._database.timeout_s)
            yield row

    @contextlib.contextmanager
    def _cursor(self, statement: str = "") -> Iterator[Any]:
        """Yield a cursor of the server's own library in the open transaction."""
        try:
            with contextlib.closing(self._raw.cursor()) as cursor:
                yield cursor
        except self._engine.dialect.loaded_dbapi.Error as error:
            is_lost = self._engine.dialect.is_disconnect(error, self._raw, None)
            if self._connection is None or not is_lost:
                vars(error)["statement"] = statement  # for `explain`, as on SQLAlchemy's errors
                raise
            self._connection.invalidate()
            raise exc.DBAPIError(None, None, error, connection_invalidated=True) from None

    def end(self, *, commit: bool) -> None:
        connection, self._connection, self._raw, self._mysql_id = self._connection, None, None, 0
        self._originals.clear()
        if connection is not None:
            with contextlib.ExitStack() as closing:
                closing.enter_context(connection)
                if commit:
                    self._may_have_committed = not self._has_ended(connection)
                    connection.commit()
                    self._may_have_committed = False
                    if self._engine.driver == "psycopg" and not connection.get_execution_options():
                        # keep it out of the pool, whose ping would cost each message a round trip
                        self._idle = connection
                        closing.pop_all()
                elif self._temporary:
                    # only the end of the connection is sure to drop MySQL's temporary tables
                    self._temporary.clear()
                    connection.invalidate()

    def columns(self) -> list[Sequence[str]]:
        try:
            connection, dialect = self._connected(), self._database.dialect
            self._send_preamble(connection)
            inspector = sqlalchemy.inspect(connection)
            domains = connection.exec_driver_sql(_DOMAINS).all() if dialect == "postgresql" else ()
            type_name = partial(_type_name, dialect, {row[0]: row[1] for row in domains})
            others = {*inspector.get_schema_names()} - _CATALOGS - {inspector.default_schema_name}
            kind = sqlalchemy.engine.ObjectKind.ANY
            return [
                (f"{schema}.{table}" if schema else table, column["name"], type_name(column))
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
        self._described.cache_clear()  # a table may have changed
        if isinstance(error, exc.DBAPIError) and error.connection_invalidated:
            return self._unreachable(error)
        cause = getattr(error, "orig", error)
        state = getattr(cause, "sqlstate", "")
        if self._is_mysql and cause.args[:1] == (_MYSQL_READ_ONLY,):  # older drivers have no state
            state = _REFUSED_AS_READ_ONLY
        if state == _REFUSED_AS_READ_ONLY and self._database.read_only:
            return read_only_error(self._database)
        if state == _CANCELLED and "timeout" in str(cause):
            return too_slow(self._database.timeout_s)
        text = f"{self._database.address}: {_one_line(cause)}"
        words = re.findall(r"\w+", getattr(error, "statement", None) or "")
        has_capitals = any(re.search(rf'[".]{folded(x)}\b', text) for x in words if x != folded(x))
        if state in _UNDEFINED_NAMES and has_capitals:
            text += " (PostgreSQL reads unquoted names as lowercase; quote tables and columns.)"
        if re.search(r'for type (bigint|integer|smallint): "-?\d*\.\d+"', text):
            text += f". {WIDEN}"
        if state in _TYPE_MISMATCHES and "payload" in map(str.lower, words) and "text" in text:
            text += f" {_UNTYPED}"
        if re.search(r"Incorrect (date|\w*time) value: '[^']*:\d\d[.\d]*(Z|[-+][\d:]+)'", text):
            text += f" {_NO_ZONES}"
        if self._is_mysql and _MYSQL_COMMITS & {*self._verbs[1:]}:
            text += " Earlier changes were kept, because this server commits when a table changes."
        is_undefined = state in _UNDEFINED_NAMES or cause.args[:1] == (_MYSQL_NO_TABLE,)
        return SqlError(text, is_undefined=is_undefined).caused_by(self._server_state(cause))

    def _server_state(self, cause: Exception) -> ServerState | None:
        """Return the state of the server that has caused a statement's error, if one has."""
        dialect, waited_s = self._database.dialect, time.monotonic() - self._connected_s
        state: ServerState | None = None
        try:
            if server_states.is_default_lock_timeout(cause, dialect, self._query, waited_s):
                state = "locked"
            elif not server_states.may_mean_read_only(cause, dialect):
                state = server_states.exhausted_resource(cause, dialect, self._query)
            elif not (self._database.read_only or self._connection) and self._is_read_only():
                state = "read-only"
        except exc.DBAPIError as error:
            is_gone = error.connection_invalidated or error.statement is None
            state = "connection lost" if is_gone else None
        is_refused_at_once = state == "read-only" and len(self._verbs) <= 1
        return state if is_refused_at_once or self.can_repeat() else None

    def _is_read_only(self) -> bool:
        """Ask in the session that was refused, and end it if the server is read-only."""
        was_read_only = self._was_read_only  # it may have been promoted since it refused
        self._was_read_only = server_states.is_read_only(self._database.dialect, self._query)
        if self._was_read_only:  # the address may lead to the new primary by now
            self.close()
        return self._was_read_only or was_read_only

    def _query(self, sql: str) -> Sequence[Any]:
        self._release()
        with self._engine.connect() as connection:
            return connection.exec_driver_sql(sql).all()

    def can_repeat(self) -> bool:
        """See `Driver`; MySQL commits when a table changes, and a procedure may commit too."""
        if not self._is_mysql or self._database.table:
            return True
        return "call" not in self._verbs and _MYSQL_COMMITS.isdisjoint(self._verbs[1:])

    def may_commit(self) -> bool:
        return self._may_have_committed

    def observe_wait(self) -> Wait | None:
        raw, dialect = self._raw, self._database.dialect
        if dialect not in ("postgresql", "mysql"):
            return None
        session = self._mysql_id or getattr(getattr(raw, "info", None), "backend_pid", 0)
        with contextlib.ExitStack() as stack:
            pool = self._engine.pool.recreate()  # transactions must not get this connection
            stack.callback(pool.dispose)
            connection = stack.enter_context(contextlib.closing(pool.connect()))
            cursor = stack.enter_context(contextlib.closing(connection.cursor()))

            def query(sql: str) -> Sequence[Any]:
                cursor.execute(sql)
                return cursor.fetchall()

            try:
                return server_states.wait_of(session, dialect, query)
            except self._engine.dialect.loaded_dbapi.DatabaseError as error:
                if not self._engine.dialect.is_disconnect(error, connection, cursor):
                    return None  # another product that speaks the protocol may lack the views
                # a pooler without a server ends new sessions, but may still hold the call
                connection.invalidate()
                return NO_RESPONSE

    def limit_lock_waits(self, limit_ms: int) -> None:
        if self._database.dialect == "postgresql":
            with self._cursor() as cursor:
                cursor.execute("SHOW lock_timeout")
                if cursor.fetchone()[0] == "0":
                    cursor.execute(f"SET LOCAL lock_timeout = {limit_ms}")

    def is_lock_timeout(self, error: Exception) -> bool:
        diagnostic = getattr(getattr(error, "orig", error), "diag", None)
        return diagnostic is not None and diagnostic.sqlstate == _LOCK_TIMEOUT

    def _unreachable(self, error: exc.DBAPIError) -> SqlError:
        text, address = _one_line(error.orig), self._database.address
        if error.connection_invalidated:
            # elsewhere, a statement may commit by itself, or change a table that has no rollback
            is_atomic = self._database.dialect == "postgresql" or not self._verbs
            is_open = not self._may_have_committed or self._is_rejection(error.orig)
            return self._lost(error.orig, is_uncommitted=is_atomic and is_open)
        code = next(iter(getattr(error.orig, "args", ())), None)
        # a server that refuses the login is up, so the circuit breaker must not count it
        is_refusal = "FATAL" in text or code in _MYSQL_REFUSALS
        failure = SqlError(
            f"Could not connect to {address}: {_sentence(text)} Check the server and the URL.",
            "sql" if is_refusal else "sql-unreachable",
        )
        return failure.caused_by("connection refused" if is_refusal else "no connection")

    def _lost(self, cause: object, *, is_uncommitted: bool = False) -> SqlError:
        text = f"The connection to {self._database.address} was lost"
        if not (is_uncommitted or self._database.read_only):
            text += f". {_IN_DOUBT} Details"  # first, since lists shorten the text
        text += f": {_sentence(_one_line(cause))}"
        if self._is_mysql:
            text += " If the statement is large, check max_allowed_packet."
        error = SqlError(text, "sql-unreachable")
        if not is_uncommitted:
            return error.in_doubt()
        is_held = server_states.is_never_forwarded(cause)
        return error.caused_by("no connection" if is_held else "connection lost")

    def _is_rejection(self, error: Any) -> bool:
        """Return whether an error in reply to COMMIT proves that it has failed."""
        return False

    def interrupt(self) -> None:
        """See `Driver`; MySQL's protocol needs a second connection for it."""
        raw, mysql_id = self._raw, self._mysql_id
        with contextlib.suppress(Exception):  # of any driver; the caller gives up waiting anyway
            if mysql_id:
                with self._engine.connect() as other:
                    other.exec_driver_sql(f"KILL QUERY {mysql_id}")
            elif hasattr(raw, "cancel_safe"):
                raw.cancel_safe(timeout=1)
            else:
                (getattr(raw, "cancel", None) or raw.interrupt)()

    def close(self) -> None:
        if hasattr(self, "_engine"):
            self._release()
            self._engine.dispose()


def _sentence(text: str) -> str:
    return text if text.endswith((".", "?")) else f"{text}."


def _is_setting(statement: Statement, dialect: str) -> bool:
    match words_of(statement.text, dialect)[:2]:
        case ("set", scope):
            return scope not in ("global", "statement", "password")
        case ("use", _) | ("select", "set_config"):
            return True
        case ("reset", _):
            return dialect == "postgresql"
    return False


def _name_unreadable_column(result: Any, transformer: Any, names: Sequence[str]) -> None:
    """Raise `SqlError` for the first column with a value that Python lacks, such as infinity."""
    from psycopg import DataError, pq

    for at, name in enumerate(names):
        load = transformer.get_loader(result.ftype(at), pq.Format(result.fformat(at))).load
        cells = (result.get_value(row, at) for row in range(result.ntuples))
        try:
            for cell in filter(None, cells):
                load(cell)
        except DataError as error:
            raise SqlError(
                f'Column "{name}" has a value that Python cannot hold: {error}. CAST it AS TEXT.'
            ) from None


def _spellings(names: Iterable[str]) -> list[str]:
    spellings = sorted({x for name in map(unquoted, names) for x in (name, name.lower())})
    return [x for x in spellings if not x.startswith("'") and len(x) <= 64][:5000] or [""]


@lru_cache(64)
def _with_names(query: str, names: frozenset[str]) -> str:
    from psycopg import sql

    return query.replace(":names", f"({', '.join(map(sql.quote, _spellings(names)))})")


@lru_cache(64)
def _escaped(statement: Statement) -> Statement:
    """Escape the colons that are no placeholders, since SQLAlchemy parses the text again."""
    return replace(statement, pieces=tuple(x.replace(":", r"\:") for x in statement.pieces))


@lru_cache(64)
def _compiled(text: str, dialect: Any) -> str:
    return str(sqlalchemy.text(text).compile(dialect=dialect))


def _type_name(dialect: str, domains: Mapping[str, str], column: Mapping[str, Any]) -> str:
    """Return a column's type name, with the details that affect stored values."""
    type = column["type"]
    if hasattr(type, "data_type") and type.name in domains:
        return domains[type.name].upper()
    name = f"{type.item_type}[]" if hasattr(type, "item_type") else str(type)
    if hasattr(type, "timezone"):
        digits = getattr(type, "fsp", getattr(type, "precision", None))  # of a second
        if digits is not None:
            name += f"({digits})"
        if type.timezone:
            name += " WITH TIME ZONE"
    if dialect == "mysql":
        if name.startswith("TIMESTAMP") and not column["nullable"]:
            name += " NOT NULL"
        if column.get("autoincrement"):
            name += " AUTO_INCREMENT"
    return name


def _one_line(error: object) -> str:
    match getattr(error, "args", ()):
        case (int(code), str(text)):  # MySQL's drivers would show a tuple
            error = f"{text} (error {code})"
    return " ".join(str(error).partition("\nLINE ")[0].split())


def _mysql_types(
    description: Sequence[Any], rows: Sequence[Any], fields: Sequence[Any]
) -> Iterator[str]:
    """Yield `Fetched.declared` for MySQL; MariaDB reports JSON as LONGTEXT."""
    for at, (_, code, _, length, _, scale, *_) in enumerate(description):
        cells = (str(row[at]) for row in rows)
        if length >= 2**30 and any(x.startswith(("{", "[")) for x in cells):
            yield "JSON"
        elif code == _MYSQL_DECIMAL:
            yield f"DECIMAL(38, {scale})"
        elif code in _MYSQL_STRINGS and at < len(fields):
            yield "BLOB" if fields[at].charsetnr == _MYSQL_BINARY else "TEXT"
        else:
            odd = _MYSQL_TYPES.get(code) or _MYSQL_TYPES.get((code, length))
            yield odd or _MYSQL_PLAIN_TYPES.get(code, "")


def _bound(value: Any, dialect: str) -> Any:
    if type(value) in (int, float, str):
        return value
    value = value.tolist() if hasattr(value, "tolist") else value
    if dialect == "mysql" and isinstance(value, timedelta):  # PyMySQL misspells some
        return clock_duration(value)
    is_json = isinstance(value, list | tuple) and (
        dialect in ("mysql", "mssql", "sqlite") or any(isinstance(item, Mapping) for item in value)
    )
    return as_json(value) if is_json or isinstance(value, Mapping) else value


def _narrow_types(names: Sequence[str], result: Any) -> dict[str, str]:
    """Return the types of psycopg's columns whose declared size a result does not keep."""
    from psycopg import postgres

    types = {
        name: type.get_type_display(oid=result.ftype(at), fmod=result.fmod(at))
        for at, name in enumerate(names)
        if (type := postgres.types.get(result.ftype(at)))
    }
    return {
        x: own for x, own in types.items() if re.match(r"int[24]$|float4$|numeric\((?!38)", own)
    }


def _documents(result: Any, at: int, count: int, encoding: str) -> Documents:
    cells = (result.get_value(row, at) for row in range(count))
    texts = [None if cell is None else str(cell, encoding) for cell in cells]
    return Documents(_DOCUMENT_TYPES[result.ftype(at)], texts, is_stored=bool(result.ftable(at)))


def declared_type(result: Any, at: int, zone: str) -> str:
    """Return a psycopg column's `Fetched.declared`: its type, or a marker of altered values."""
    oid = result.ftype(at)
    cells = (bytes(result.get_value(row, at) or b"") for row in range(result.ntuples))
    if oid in _INTERVALS and any(b"mon" in cell or b"year" in cell for cell in cells):
        return "MONTHS"
    if oid in _JSON:
        for cell in cells:
            if _QUOTED_JSON.match(cell):
                return "JSON STRING"
            if not all(fits_float(Decimal(x.decode())) for x in _LONG_FRACTION.findall(cell)):
                return "JSON DECIMAL"
    return _type_by_oid(oid, result.fmod(at), zone, is_stored=bool(result.ftable(at)))


@lru_cache(256)
def _type_by_oid(oid: int, modifier: int, zone: str, *, is_stored: bool) -> str:
    from psycopg.postgres import types

    if (type := types.get(oid)) is None:  # such as an enum
        return "TEXT"
    prefix = ARRAY_OF if oid == type.array_oid else ""
    if type.name == "timestamptz":
        return f"{prefix}TIMESTAMPTZ {zone}"
    if type.name != "numeric":
        return prefix + _PLAIN_TYPES.get(type.name, "TEXT")
    name = "DECIMAL" if is_stored or prefix else "NUMERIC"  # the latter may be a quotient
    scale = (modifier - 4) & 0xFFFF  # too large if it is negative or not declared
    return f"{prefix}{name}(38, {scale})" if scale <= 38 else prefix + name
