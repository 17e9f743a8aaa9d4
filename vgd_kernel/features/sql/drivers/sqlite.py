"""The sql node's SQLite driver, with sqlite-vec and the SQL functions that call models."""

import contextlib
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import date
from decimal import Decimal
from functools import lru_cache, partial
from itertools import islice
from pathlib import Path
from typing import Any

import apsw
import apsw.ext
import numpy as np
import sqlite_vec

from vgd_kernel.features.sql.drivers.driver import Driver, SharingDriver
from vgd_kernel.features.sql.drivers.functions import ModelFunctions
from vgd_kernel.features.sql.drivers.results import Fetched, plain
from vgd_kernel.features.sql.drivers.sqlite_times import (
    COLLATE,
    COLLATION,
    SPELLED,
    Column,
    Rewriter,
    catalog_of,
    columns_in,
    compare_times,
    spelling,
)
from vgd_kernel.features.sql.drivers.times import LOCAL_TIME, local_time, with_local_times
from vgd_kernel.features.sql.model import (
    BulkError,
    Database,
    SqlError,
    read_only_error,
    statement_refusal,
)
from vgd_kernel.features.sql.statements.splitting import Script, Statement, words_of
from vgd_kernel.features.sql.writing.incoming import TEMPORAL, Incoming, quoted
from vgd_kernel.features.tables.stored_times import (
    fits_float,
    spelled_like,
    with_stored_time_format,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.patches import connect_apsw, locks_are_shared
from vgd_kernel.system.sqlite_vectors import ALIAS, bound, unshadowed
from vgd_kernel.toolkit.security.confinement import SandboxError

STEPS_PER_CHECK = 20_000
"""SQLite VM steps between timeout checks (about 0.2 ms). Each check needs the GIL."""

_HARMLESS_PRAGMAS = frozenset({
    "data_version", "foreign_key_check", "foreign_key_list", "foreign_keys", "index_info",
    "index_list", "index_xinfo", "integrity_check", "quick_check", "table_info", "table_list",
    "table_xinfo",
})  # fmt: skip
_HARMLESS_TO_READ = {"journal_mode", "page_count", "page_size", "schema_version", "user_version"}
_COPIES = re.compile(r"(?i)\s*CREATE\s+(TEMP\w*\s+)?TABLE\s[^(]*\sAS\s")
_VIEW = re.compile(r"(?i)\s*CREATE\s+(TEMP\w*\s+)?VIEW\s")
_USES_ROWS = ("select", "with", "insert", "replace", "update", "delete")
_CHANGES_SCHEMA = ("create", "alter", "drop")
_ORDERS = frozenset({"order", "min", "max"})  # their rewriting depends on all stored times
_NATIVE = (int, float, str, bytes, type(None))
_COLUMNS = r"""SELECT t.name, c.name, c.type FROM pragma_table_list t, pragma_table_info(t.name) c
    WHERE t.type != 'shadow' AND t.name NOT LIKE 'sqlite\_%' ESCAPE '\' AND NOT EXISTS (
        SELECT 1 FROM pragma_table_list v
        WHERE v.type = 'virtual' AND t.name GLOB v.name || '_vector_chunks[0-9]*')
    ORDER BY t.name, c.cid"""
_REFERRERS = """SELECT t.name, k."from" FROM pragma_table_list t, pragma_foreign_key_list(t.name) k
    WHERE k."table" = ?1 COLLATE NOCASE AND t.name != ?1 COLLATE NOCASE"""
_OTHER_OFFSET = """SELECT 1 FROM {table}
    WHERE substr({name}, -5) != '00:00' AND substr({name}, -6) GLOB '[-+]??:??'"""
_RECHECKED_ROWS = 2000  # the newest ones, which may have been updated
_ROUNDED = (
    "A decimal parameter was rounded to about 15 digits, because SQLite has only floats. To keep "
    "all digits, send it as text for a TEXT column."
)
_AS_TEXT = "This statement treats the dates in {} as text, whose formats differ. Use datetime()."


class SqliteDriver(Driver, SharingDriver):
    """The driver for SQLite, with APSW."""

    _connection: apsw.Connection

    def __init__(
        self, database: Database, functions: ModelFunctions, is_late: Callable[[], bool]
    ) -> None:
        """``is_late`` returns whether the timeout has expired."""
        self._database, self._functions, self._is_late = database, functions, is_late
        self._refused = self._zone = ""
        self._warnings: set[str] = set()
        self._utc_rows: dict[tuple[Column, object], int] = {}  # the last rowid that was checked
        self._rewritten: dict[tuple[str, ...], tuple[str, Sequence[Any], set[str]]] = {}
        self._cached = lru_cache(64)(lambda read, *arguments: read(*arguments))
        """Calls a function whose result changes only with its arguments and the schema."""
        self._versions: list[object] = []  # of the schemas, when the last transaction began

    def connect(self) -> None:
        database, functions = self._database, self._functions
        flags = apsw.SQLITE_OPEN_READWRITE | apsw.SQLITE_OPEN_CREATE
        if database.file and database.read_only:
            flags = apsw.SQLITE_OPEN_READONLY
        is_new = database.file and not Path(database.file).exists()
        # a confined worker has no other user of the file
        connect = apsw.Connection if database.is_confined else connect_apsw
        connection = self._connection = connect(database.file or ":memory:", flags)
        self._cached.cache_clear()
        connection.set_busy_handler(self._wait)
        connection.enable_load_extension(True)
        connection.load_extension(sqlite_vec.loadable_path())
        connection.enable_load_extension(False)
        connection.config(apsw.SQLITE_DBCONFIG_DEFENSIVE, 1)
        connection.config(apsw.SQLITE_DBCONFIG_DQS_DML, 0)  # a misspelled "column" is an error
        connection.pragma("foreign_keys", True)
        if is_new and (database.is_confined or locks_are_shared()):
            with contextlib.suppress(apsw.BusyError):  # another node is creating the file too
                connection.pragma("journal_mode", "wal")  # readers do not block a writer
        connection.create_scalar_function("embed", partial(_for_one, functions.embed), 1)
        connection.create_scalar_function("complete", partial(_for_one, functions.complete), 1)
        connection.create_scalar_function("similar", partial(_for_one, functions.similar), 2)
        connection.create_scalar_function(LOCAL_TIME, lambda *t: local_time(t[0], self._zone), 1)
        connection.create_scalar_function(SPELLED, lambda *x: spelled_like(*x), 2)
        connection.create_collation(COLLATION, compare_times)
        connection.set_progress_handler(self._is_late, STEPS_PER_CHECK)
        if database.is_confined or database.read_only:
            connection.authorizer = self._authorize

    def _parameter(self, value: Any) -> Any:
        if isinstance(value, _NATIVE):
            return value
        converted = _bound(value)
        if isinstance(value, Decimal) and isinstance(converted, float) and not fits_float(value):
            self._warnings.add(_ROUNDED)
        return converted

    def take_notices(self) -> set[str]:
        """Return the warnings about the parameters that were converted since the last call."""
        warnings, self._warnings = self._warnings, set()
        return warnings

    def seal(self) -> None:
        self._set_query_only(True)

    def _set_query_only(self, is_on: bool) -> None:
        self._connection.authorizer = None
        try:  # a new statement is too short to be stopped by the timeout
            self._connection.execute(f"PRAGMA query_only = {is_on:d}", can_cache=False)
        finally:
            self._connection.authorizer = self._authorize

    def begin(self, *, only_reads: bool) -> None:
        """Begin a transaction. A writer takes its lock immediately, so it waits for others."""
        self._rewritten.clear()
        self._warnings.clear()
        is_reading = only_reads or self._database.read_only
        self._connection.execute("BEGIN" if is_reading else "BEGIN IMMEDIATE")
        pragmas = (f"PRAGMA {quoted(name)}.schema_version" for name in self._connection.db_names())
        versions = [self._connection.execute(pragma).get for pragma in pragmas]
        if versions != self._versions:
            self._versions = versions
            self._cached.cache_clear()

    def can_share(self, script: Script) -> bool:
        """Return True: the time is that of each statement, and a rollback leaves no trace."""
        return True

    def end_message(self) -> None:
        """Do between the messages of a shared transaction what COMMIT and BEGIN would do."""
        self._rewritten.clear()
        violations, _ = self._connection.status(apsw.SQLITE_DBSTATUS_DEFERRED_FKS)
        if violations:
            raise BulkError

    def schema_version(self, names: Iterable[str]) -> object:
        return self._connection.execute("PRAGMA schema_version").fetchall()

    def execute(self, statement: Statement, values: Sequence[Any], most: int) -> Fetched:
        connection, self._refused = self._connection, ""
        before = connection.total_changes()
        cursor = connection.cursor()
        values = list(map(self._parameter, values))
        text, described, warnings = self._with_times(statement, values)
        try:
            cursor.execute(text := unshadowed(connection, text), values)
            try:  # only the first step updates a cached statement whose tables have changed
                described = described or cursor.get_description()
            except apsw.ExecutionCompleteError:  # there are no rows
                returns = statement.verb in _USES_ROWS and "returning" in text.lower()
                if returns or statement.may_only_read:
                    described = apsw.ext.query_info(connection, text, values).description
            rows = list(islice(cursor, most))
        finally:
            cursor.close(force=True)
            if statement.verb not in _USES_ROWS:
                self._cached.cache_clear()
        has_changed = connection.total_changes() != before and statement.verb != "create"
        changed = connection.changes() if has_changed else 0
        names = [name.replace(ALIAS, "distance") for name, _ in described]
        types = [type or "" for _, type in described]
        return Fetched(names, rows, changed, declared=types, warnings=set(warnings))

    def _with_times(
        self, statement: Statement, values: Sequence[Any]
    ) -> tuple[str, Sequence[Any], set[str]]:
        """Return the SQL to run, the original's result columns if it differs, and warnings."""
        sql = statement.text
        if statement.verb in _CHANGES_SCHEMA:
            self._rewritten.clear()
        if (key := (sql, self._zone, *map(spelling, values))) in self._rewritten:
            return self._rewritten[key]
        if statement.verb not in _USES_ROWS and not (_COPIES.match(sql) or _VIEW.match(sql)):
            return sql, (), set()
        columns = self._columns_in(sql)
        if self._zone or not _ORDERS.isdisjoint(words_of(sql, "sqlite")):
            self._rewritten[key] = self._rewrite(statement, columns, key[2:])
        else:
            self._rewritten[key] = self._cached(self._rewrite, statement, columns, key[2:])
        return self._rewritten[key]

    def _columns_in(self, sql: str) -> tuple[Column, ...]:
        catalog = self._cached(catalog_of, sql, self._connection)
        return tuple(columns_in(sql, self._connection, catalog))

    def _rewrite(
        self, statement: Statement, columns: Sequence[Column], spellings: Sequence[str]
    ) -> tuple[str, Sequence[Any], set[str]]:
        connection, sql = self._connection, statement.text
        local = with_local_times(sql) if self._zone else sql
        rewriter = Rewriter(local, columns, self._has_offsets)
        text = rewriter.rewritten(spellings) or local
        warnings: set[str] = set()
        described: Sequence[Any] = ()
        if text != sql:
            describe = partial(apsw.ext.query_info, connection, bindings=[None] * len(spellings))
            described = describe(unshadowed(connection, sql)).description
            try:
                describe(unshadowed(connection, text))
            except apsw.SQLError:
                text = ""
            if not text or _VIEW.match(sql):  # other programs read the schema too
                text = sql if statement.verb in _CHANGES_SCHEMA else local
                warnings.add(_AS_TEXT.format(", ".join(sorted(rewriter.names)) or "its tables"))
        return text, described, warnings

    def _has_offsets(self, column: Column) -> bool:
        """Return whether a column has offsets other than UTC's; old rows are read only once."""
        execute, name = self._connection.execute, quoted(column.name)
        table = f"{quoted(column.schema)}.{quoted(column.table)}"
        query = _OTHER_OFFSET.format(table=table, name=name)
        try:
            last = execute(f"SELECT max(_rowid_) FROM {table}").get  # noqa: S608 - quoted
        except apsw.SQLError:  # a view, or WITHOUT ROWID
            last = None
        key = column._replace(time=""), repr(self.schema_version(()))
        if last is not None and key in self._utc_rows:
            query += f" AND _rowid_ > {min(self._utc_rows[key], last) - _RECHECKED_ROWS}"
        if execute(f"{query} LIMIT 1").fetchall():
            self._utc_rows.pop(key, None)
            return True
        if last is not None:
            self._utc_rows = {x: row for x, row in self._utc_rows.items() if x[1] == key[1]}
            self._utc_rows[key] = last
        return False

    def execute_many(self, statement: Statement, rows: Sequence[Sequence[Any]]) -> int | None:
        connection, self._refused, changed = self._connection, "", 0

        def counted() -> Iterator[list[Any]]:
            nonlocal changed
            for row in rows:
                yield list(map(self._parameter, row))
                changed += connection.changes()  # the total would include those of triggers

        text, _, warnings = self._with_times(statement, [*map(self._parameter, rows[0])])
        if warnings:  # only `execute` reports them
            return None
        connection.executemany(unshadowed(connection, text), counted())
        return changed

    def stored_name(self, name: str) -> str:
        return str(self._cached(self._find_table, name))

    def _find_table(self, name: str) -> str:
        query = "SELECT name FROM pragma_table_list WHERE name = ? COLLATE NOCASE"
        return next((str(row[0]) for row in self._connection.execute(query, [name]).fetchall()), "")

    def check_unreferenced(self, name: str) -> None:
        """Raise `SqlError` if dropping a table would delete or change the rows of another."""
        execute = self._connection.execute
        is_enforced = execute("PRAGMA foreign_keys").get
        if not is_enforced:
            return
        for row in execute(_REFERRERS, [name]).fetchall():
            table, key = map(str, row)
            query = f"SELECT 1 FROM {quoted(table)} WHERE {quoted(key)} NOT NULL LIMIT 1"  # noqa: S608 - quoted
            if execute(query).fetchall():
                raise SqlError(
                    f'Could not replace "{name}", because rows of "{table}" refer to it. Update it '
                    "with INSERT ... ON CONFLICT DO UPDATE instead."
                )

    def load(self, table: Incoming) -> None:
        columns = dict(table.columns)
        for name, type in table.columns.items():
            if type.startswith(("DATE", "TIME")):
                columns[name] += COLLATE
        with self._unsealed():
            self.write(
                f"temp.{quoted(table.name)}", table._replace(columns=columns), "CREATE TABLE"
            )

    @contextlib.contextmanager
    def in_zone(self, zone: str) -> Iterator[None]:
        self._zone = zone
        try:
            yield
        finally:
            self._zone = ""

    def unload(self, name: str) -> None:
        with self._unsealed():
            self._connection.execute(f"DROP TABLE IF EXISTS temp.{quoted(name)}")
        self._cached.cache_clear()

    def write(self, target: str, table: Incoming, create: str) -> list[str]:
        self._refused = ""
        self._rewritten.clear()
        is_append = create == "CREATE TABLE IF NOT EXISTS" and target == quoted(table.name)
        is_stored = is_append and self._cached(self._connection.table_exists, "main", table.name)
        if not is_stored:
            self._connection.execute(f"{create} {target} ({table.definition})")
            self._cached.cache_clear()
        destination = table.destination or target  # its types and its time format apply
        query = f"SELECT * FROM {destination}"  # noqa: S608 - quoted
        stored = self._cached(apsw.ext.query_info, self._connection, query).description
        types = {name.lower(): (type or "").upper() for name, type in stored}
        table.check_types(types)
        table = table.with_times_of_day(types)
        marks = ", ".join("?" * len(table.columns))
        insert = f"INSERT INTO {target} ({table.names}) VALUES ({marks})"  # noqa: S608 - quoted
        columns = enumerate(table.columns.items())
        times = {at: quoted(name) for at, (name, type) in columns if TEMPORAL.match(type)}
        if table.destination:  # a key must match, however the API or the file spells its time
            for at, (name, type) in enumerate(table.columns.items()):
                if type == "TEXT" and TEMPORAL.match(types[name.lower()]):
                    times[at] = quoted(name)
        try:
            rows, warnings = with_stored_time_format(
                table.data, self._connection, destination, times
            )
        except ValueError as error:
            raise SqlError(f"Could not append: {error}.") from None
        if not target.startswith("temp."):
            insert = self._cached(_with_stored_times, insert, self._columns_in(insert))
        self._connection.executemany(insert, rows)
        return warnings

    @contextlib.contextmanager
    def _unsealed(self) -> Iterator[None]:
        """Let a read-only node change its temporary tables. No user SQL runs meanwhile."""
        try:
            if self._database.read_only:
                self._set_query_only(False)
            yield
        finally:
            if self._database.read_only:
                self.seal()

    def end(self, *, commit: bool) -> None:
        is_committed = False
        try:
            if commit and self._connection.in_transaction:
                self._connection.execute("COMMIT")
                is_committed = True
        finally:
            if not is_committed:  # a change of the schema may be undone
                self._cached.cache_clear()
            if self._connection.in_transaction:
                self._connection.execute("ROLLBACK", can_cache=False)  # too short to be stopped

    def columns(self) -> list[Sequence[str]]:
        return list(self._connection.execute(_COLUMNS))

    def explain(self, error: Exception) -> FlowError:
        database = self._database
        if self._refused and database.is_confined:
            return SandboxError(
                statement_refusal(self._refused),
                "files" if self._refused == "ATTACH" else "system",
            )
        if database.is_confined and isinstance(error, apsw.NoMemError):
            return SandboxError(
                f"The SQL exceeded its memory limit of {database.memory_mib} MiB.", "memory"
            )
        if self._refused or (isinstance(error, apsw.ReadOnlyError) and database.read_only):
            return read_only_error(database, self._refused or "this statement")
        if isinstance(error, (apsw.CantOpenError, apsw.NotADBError, apsw.CorruptError)):
            return SqlError(
                f"Could not open {database.file or 'a file'}: {error}. Check that it is an SQLite "
                'database and that its folder exists. For a DuckDB file, set engine="duckdb".'
            )
        if isinstance(error, apsw.BusyError):
            return SqlError(
                f"{database.file} is locked. End the transaction in the process that is writing "
                "to it.",
                "sql-time",
            ).caused_by("locked")
        failure = SqlError(f"SQLite: {error}", is_undefined="no such " in str(error))
        return failure.caused_by("disk full" if isinstance(error, apsw.FullError) else None)

    def interrupt(self) -> None:
        """Do nothing: the progress handler checks the timeout."""

    def close(self) -> None:
        if hasattr(self, "_connection"):
            self._connection.close(force=True)

    def _wait(self, tries: int) -> bool:
        apsw.sleep(min(1 + tries, 20))
        return not self._is_late()

    def _authorize(self, action: int, first: str | None, second: str | None, *_: Any) -> int:
        name = (first or "").lower()
        if action == apsw.SQLITE_ATTACH and first != "":  # VACUUM attaches a nameless file
            self._refused = "ATTACH"
        elif action == apsw.SQLITE_FUNCTION and second in ("load_extension", "fts3_tokenizer"):
            self._refused = f"{second}()"
        elif action == apsw.SQLITE_PRAGMA and not (
            name in _HARMLESS_PRAGMAS or (name in _HARMLESS_TO_READ and second is None)
        ):
            self._refused = f"PRAGMA {name}"
        else:
            return apsw.SQLITE_OK
        return apsw.SQLITE_DENY


def _with_stored_times(insert: str, columns: Sequence[Column]) -> str:
    return Rewriter(insert, columns).rewritten(()) or insert


def _for_one(function: Callable[..., list[Any]], *values: Any) -> Any:
    """Call a vectorized function for a single row."""
    return function(*([value] for value in values))[0]


def _bound(value: Any) -> Any:
    """Convert a parameter for SQLite. Float lists become vectors, and other structures JSON."""
    if isinstance(value, _NATIVE):
        return value
    if isinstance(value, (np.ndarray, np.generic)):
        return bound(value)
    if isinstance(value, (list, tuple)):
        kinds = set(map(type, value))
        if float in kinds and kinds <= {int, float}:
            return bound(value)
    if isinstance(value, (list, tuple, Mapping)):
        return json.dumps(value, ensure_ascii=False, default=_bound)
    return value.isoformat() if isinstance(value, date) else plain(value)
