"""The DuckDB driver, with the SQL functions that call models.

A process's connections to one file share an instance, including its settings and functions. They
must therefore all open it the same way, and each reaches its functions through temporary macros.

An ``INSERT … VALUES`` for many rows becomes one ``INSERT … SELECT``.
"""

import contextlib
import errno
import os
import re
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from datetime import time as time_of_day
from decimal import Decimal
from functools import lru_cache, wraps
from itertools import accumulate, count
from typing import Any

import duckdb
import numpy as np
import pyarrow

from vgd_kernel.features.sql.drivers.driver import Driver, SharingDriver
from vgd_kernel.features.sql.drivers.functions import ModelFunctions
from vgd_kernel.features.sql.drivers.results import NANOSECONDS, Fetched
from vgd_kernel.features.sql.drivers.times import named_zone
from vgd_kernel.features.sql.model import (
    BulkError,
    Database,
    SqlError,
    read_only_error,
    statement_refusal,
)
from vgd_kernel.features.sql.statements.column_use import placeholder_types
from vgd_kernel.features.sql.statements.splitting import Script, Statement, tokens_of, words_of
from vgd_kernel.features.sql.statements.syntax import tree_of, why_unparsed
from vgd_kernel.features.sql.writing.incoming import NUMERIC, SHARED_KEYS, Incoming, as_json, quoted
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.security.confinement import SandboxError, how_to_grant

_CONFINED: dict[str, Any] = {
    "threads": 1,
    "enable_external_access": False,
    "autoinstall_known_extensions": False,
    "autoload_known_extensions": False,
}
_READING = frozenset({"SELECT", "EXPLAIN", "PRAGMA", "MULTI"})
_COUNTING = frozenset({"INSERT", "UPDATE", "DELETE", "MERGE_INTO"})
_INSIDE = _READING | _COUNTING | {"CREATE", "CREATE_FUNC", "ALTER", "DROP"}
"""Statement types that write nowhere but to the database."""

_VEC0 = re.compile(r"(?is)\bCREATE\s+VIRTUAL\s+TABLE\s+([^(]{1,300}?)\sUSING\s+vec0\b")
_HAS_EFFECT = re.compile(r"(?i)\b(nextval|complete)\s*\(")
_MACROS = """
CREATE TEMP MACRO embed(text) AS {prefix}embed(text::VARCHAR);
CREATE TEMP MACRO complete(prompt) AS {prefix}complete(prompt::VARCHAR);
CREATE TEMP MACRO "similar"(value, text) AS {prefix}similar(
    CASE WHEN typeof(value) NOT LIKE '%]' THEN value::VARCHAR END,
    CASE WHEN typeof(value) LIKE '%]' THEN TRY_CAST(value AS FLOAT[]) END, text::VARCHAR);
CREATE TEMP MACRO vec_distance_cosine(a, b) AS list_cosine_distance(a::FLOAT[], b::FLOAT[]);
CREATE TEMP MACRO vec_distance_l2(a, b) AS list_distance(a::FLOAT[], b::FLOAT[]);
"""
_COLUMNS = """SELECT if(schema_name = 'main', '', schema_name || '.') || table_name, column_name,
    data_type FROM duckdb_columns() WHERE NOT internal ORDER BY 1, column_index"""
_HAS_TABLE = """SELECT table_name FROM information_schema.tables WHERE lower(table_name) = lower(?)
    AND table_schema IN ('main', current_schema())"""
_HAS_QUALIFIED_TABLE = """SELECT table_name FROM information_schema.tables WHERE lower(?) IN (
    lower(concat_ws('.', table_catalog, table_schema, table_name)),
    lower(concat_ws('.', nullif(table_catalog, current_database()), table_schema, table_name)),
    lower(concat_ws('.', table_catalog, nullif(table_schema, 'main'), table_name)))"""
_CONVERTED = 'Column "{}" is stored as {}, not {}, which may drop fields or change values.'
_UNCONVERTED = (
    "Lists and objects are not converted to JSON for text columns, nor zoned times to their own "
    "day for DATE columns, because {}. Convert such parameters before this node."
)
_ARROW_MARKERS = {"TIME WITH TIME ZONE": "TIME OFFSET", "UUID": "UUID TEXT"}
_NESTED_UUID = re.compile(r"\bUUID[\[,)]")
_numbers = count()
Rows = Sequence[Sequence[Any]]


SOURCE = "vgd_rows"

_SCALARS = (int, float, str, bytes, date, time_of_day, timedelta, Decimal)
_ROW_BY_ROW = frozenset({"select", "from", "default", "complete"})
"""A subquery may read the rows before it, and a chat model must not be asked twice."""


class DuckDriver(Driver, SharingDriver):
    """The driver for DuckDB."""

    _connection: duckdb.DuckDBPyConnection

    def __init__(
        self, database: Database, functions: ModelFunctions, is_late: Callable[[], bool]
    ) -> None:
        self._database, self._functions, self._is_late = database, functions, is_late
        self._registered: list[str] = []
        self._loaded: dict[str, dict[str, str]] = {}
        self._own_zone: tuple[str, ...] = ()
        self._warnings: set[str] = set()
        self._kinds: dict[str, str] = {}
        self._targets = lru_cache(64)(self._find_targets)
        self._is_sealed = self._in_transaction = False

    def connect(self) -> None:
        self._is_sealed = self._in_transaction = False
        connection = self._connection = self._wait_for_file()
        prefix = f"vgd_{next(_numbers)}_"
        self._register(f"{prefix}embed", self._embed, ["VARCHAR"], "FLOAT[]")
        self._register(f"{prefix}complete", self._functions.complete, ["VARCHAR"], "VARCHAR")
        self._register(
            f"{prefix}similar", self._similar, ["VARCHAR", "FLOAT[]", "VARCHAR"], "DOUBLE"
        )
        connection.execute(_MACROS.format(prefix=prefix))
        connection.execute("SET python_enable_replacements = false")  # don't expose our variables
        if self._database.is_confined:
            if self._database.readable:  # DuckDB takes the list only while external access is on
                connection.execute("SET temp_directory = ?", [tempfile.gettempdir()])
                connection.execute("SET allowed_paths = ?", [list(self._database.readable)])
                connection.execute("SET enable_external_access = false")
            connection.execute("SET allowed_configs = ['TimeZone']")
            connection.execute("SET lock_configuration = true")

    def _wait_for_file(self) -> duckdb.DuckDBPyConnection:
        database = self._database
        memory = {"memory_limit": f"{database.memory_mib * 3 // 4}MiB"}  # the rest is Python's
        config = _CONFINED | memory if database.is_confined else {}
        if database.readable:
            del config["enable_external_access"]  # `connect` switches it off
        while True:
            try:
                if database.is_write_denied:  # even opening it otherwise may write a checkpoint
                    return duckdb.connect(database.file, read_only=True, config=config)
                try:
                    return duckdb.connect(database.file or ":memory:", config=config)
                except duckdb.IOException, duckdb.ConnectionException:
                    if not database.read_only:
                        raise
                    return duckdb.connect(database.file, read_only=True, config=config)
            except duckdb.IOException as error:
                if "lock" not in str(error) or database.is_preview or self._is_late():
                    raise
            time.sleep(0.02)  # poll: there is no notification when the lock is released

    def _register(
        self, name: str, function: Callable[..., list[Any]], parameters: list[Any], returns: Any
    ) -> None:
        @wraps(function)  # DuckDB counts the parameters
        def over_columns(*columns: Any) -> Any:
            try:
                return pyarrow.array(function(*(column.to_pylist() for column in columns)))
            except Exception as error:
                self._functions.failure = error
                raise

        options: dict[str, Any] = {
            "type": "arrow",
            "null_handling": "special",
            "side_effects": True,
        }
        self._connection.create_function(name, over_columns, parameters, returns, **options)
        self._registered.append(name)

    def _embed(self, texts: Sequence[Any]) -> list[Any]:
        return [each and np.frombuffer(each, np.float32) for each in self._functions.embed(texts)]

    def _similar(self, texts: list[Any], vectors: list[Any], questions: list[Any]) -> list[Any]:
        values = [vector or text for text, vector in zip(texts, vectors, strict=True)]
        return self._functions.similar(values, questions)

    def seal(self) -> None:
        self._is_sealed = True

    def begin(self, *, only_reads: bool) -> None:
        self._connection.execute("BEGIN TRANSACTION READ ONLY" if self._is_sealed else "BEGIN")
        self._in_transaction = True
        self._targets.cache_clear()

    def can_share(self, script: Script) -> bool:
        """Return whether the new rows consist of parameters alone.

        A default or a function may use the transaction's time, or a sequence, which has no
        rollback. An update would conflict with other nodes for longer.
        """
        [statement], table = script.statements, self._database.table
        names = table.lower().split(".") if table else words_of(statement.text, "duckdb")
        is_plain = (
            self._database.if_exists == "append" if table else _has_only_parameters(statement)
        )
        query = "SELECT sql FROM duckdb_tables() WHERE lower(table_name) IN ?"
        tables = self._connection.execute(query, [list(names)]).fetchall()
        return is_plain and not any("default" in words_of(x, "duckdb") for (x,) in tables)

    def end_message(self) -> None:
        """Do nothing: DuckDB defers no constraint."""

    def schema_version(self, names: object) -> object:
        return self._connection.execute("SELECT sql FROM duckdb_tables()").fetchall()

    def execute(self, statement: Statement, values: Sequence[Any], most: int) -> Fetched:
        statement, [values] = self._for_columns(statement, [values])
        numbers = {key: number for number, key in enumerate(dict.fromkeys(statement.keys), 1)}
        text = statement.with_marks(f"${numbers[key]} " for key in statement.keys)
        if statement.verb == "create":
            text = _VEC0.sub(r"CREATE TABLE \1", text, count=1)  # arrays need no extension here
        kind = self._kind(text, statement.verb)
        by_key = dict(zip(statement.keys, values, strict=True))
        values = [x.tolist() if hasattr(x, "tolist") else x for x in by_key.values()]
        if kind == "SELECT" or (kind == "MULTI" and statement.is_query):
            text = f"SELECT * FROM ({text}\n) LIMIT {most}"  # noqa: S608 - else all rows are made
            if self._database.output != "rows":
                return self._fetch_arrow(text, values)
        cursor = self._connection.execute(text, values)
        columns, declared = ([str(x[at]) for x in cursor.description or ()] for at in (0, 1))
        rows = cursor.fetchmany(most)
        if kind == "SELECT":
            self._mark_months(text, values, rows, declared)
            if rows and not _HAS_EFFECT.search(text):
                self._mark_changed_times(text, values, rows, declared)
        if not statement.may_only_read or kind in _COUNTING:
            if columns in (["Count"], ["Success"]):
                return Fetched(changed=rows[0][0] if rows and kind in _COUNTING else 0)
            return Fetched(columns, rows, len(rows) if kind in _COUNTING else 0)
        return Fetched(columns, rows, declared=declared)

    def _fetch_arrow(self, text: str, values: list[Any]) -> Fetched:
        """Run a query, and return its result as an Arrow table in which enums keep their order."""
        relation = self._connection.sql(text, params=values)
        declared, table = list(map(str, relation.types)), relation.to_arrow_table()
        for at in (at for at, type in enumerate(relation.types) if type.id == "enum"):
            own = table.field(at)
            ordered = pyarrow.dictionary(own.type.index_type, own.type.value_type, True)
            table = table.set_column(at, own.name, table[at].cast(ordered))
        declared = ["UUID" if _NESTED_UUID.search(type) else type for type in declared]
        declared = [_ARROW_MARKERS.get(type, type) for type in declared]
        return Fetched(table.column_names, table, declared=declared)

    def _mark_months(self, text: str, values: list[Any], rows: Rows, declared: list[str]) -> None:
        """Declare the interval columns that have months, which Python receives as days."""
        spans = [at for at, type in enumerate(declared) if type == "INTERVAL"]
        if any(row[at] and abs(row[at].days) >= 28 for at in spans for row in rows):
            table = self._connection.sql(text, params=values).to_arrow_table()  # it keeps months
            for at in (at for at in spans if any(x and x.months for x in table[at].to_pylist())):
                declared[at] = "MONTHS"

    def _mark_changed_times(self, text: str, values: Any, rows: Rows, declared: list[str]) -> None:
        """Mark columns with nanoseconds or infinite dates, which only DuckDB's text form shows."""
        for at, type in enumerate(declared):
            years = (getattr(row[at], "year", 0) for row in rows)
            suspects = {"NANOSECONDS": NANOSECONDS.pattern} if "_NS" in type else {}
            if type[:4] in ("DATE", "TIME") and not {1, 9999}.isdisjoint(years):
                suspects["INFINITY"] = "infinity"
            for marker, pattern in suspects.items():
                query = f"FROM ({text}) SELECT bool_or(#{at + 1}::TEXT ~ '.*{pattern}.*')"
                if self._connection.execute(query, values).fetchall()[0][0]:
                    declared[at] = marker

    def _for_columns(self, statement: Statement, rows: Rows) -> tuple[Statement, Rows]:
        """Convert parameters that DuckDB would alter: ["a"] to [a], or a date to another zone's."""
        keys, converted = list(statement.keys), list(map(list, rows))
        if statement.is_query:
            return replace(statement, keys=tuple(keys)), converted
        for row in converted:
            for at, value in enumerate(row):
                if isinstance(value, list | tuple | dict) or getattr(value, "tzinfo", None):
                    type = self._targets(statement).get(at)
                    if isinstance(value, datetime) and type == "DATE":
                        keys[at], row[at] = f"${at}", value.date()
                    elif not hasattr(value, "tzinfo") and type in ("VARCHAR", "JSON"):
                        keys[at], row[at] = f"${at}", as_json(value)
        return replace(statement, keys=tuple(keys)), converted

    def _find_targets(self, statement: Statement) -> dict[int, str]:
        """Return the type that stores each placeholder, by position."""
        if (tree := tree_of(statement, "duckdb")) is not None:
            return placeholder_types(tree, self._types())
        if statement.verb in ("insert", "update", "merge", "with"):
            self._warnings.add(_UNCONVERTED.format(why_unparsed()))
        return {}

    def take_notices(self) -> set[str]:
        """Return the warnings about parameters since the last call."""
        warnings, self._warnings = self._warnings, set()
        return warnings

    def _types(self) -> dict[str, dict[str, str]]:
        tables: dict[str, dict[str, str]] = {}
        for table, name, type in self.columns():
            tables.setdefault(table.lower().rpartition(".")[2], {})[name.lower()] = type
        return tables

    def execute_many(self, statement: Statement, rows: Rows) -> int | None:
        rows = self._for_columns(statement, rows)[1]
        if (text := as_select(statement)) is None or (table := as_table(rows)) is None:
            return None
        self._kind(statement.text, statement.verb)
        self.load(Incoming(SOURCE, {}, table))
        try:
            changed = self.execute(Statement((text,), (), "insert", is_query=False), (), 1).changed
        except duckdb.ConstraintException as error:
            if "foreign key" not in str(error):  # a row may refer to an earlier one
                raise
            raise BulkError from None
        except duckdb.ProgrammingError, duckdb.NotSupportedError:
            raise BulkError from None  # columns are typed more strictly than parameters
        is_all_ignored = not changed and not re.search(r"(?i)\bupdate\b", text)
        if changed != len(rows) and not is_all_ignored:  # rows may have conflicted with each other
            raise BulkError
        self.unload(SOURCE)
        return changed

    def stored_name(self, name: str) -> str:
        schema, dot, _ = name.rpartition(".")
        query = _HAS_QUALIFIED_TABLE if schema else _HAS_TABLE
        rows = self._connection.execute(query, [name]).fetchall()
        return f"{schema}{dot}{rows[0][0]}" if rows else ""

    def load(self, table: Incoming) -> None:
        """See `Driver`; the data is not copied."""
        self._connection.register(table.name, table.data)
        self._loaded[table.name] = table.columns

    @contextlib.contextmanager
    def in_zone(self, zone: str) -> Iterator[None]:
        """See `Driver`; after an error, `end` restores the zone."""
        [self._own_zone] = self._connection.execute("SELECT current_setting('TimeZone')").fetchall()
        self._connection.execute("SET SESSION TimeZone = ?", [named_zone(zone)])
        yield
        self._restore_zone()

    def _restore_zone(self) -> None:
        if self._own_zone:
            self._connection.execute("SET SESSION TimeZone = ?", self._own_zone)
            self._own_zone = ()

    def unload(self, name: str) -> None:
        self._loaded.pop(name, None)
        self._connection.unregister(name)

    def fit_documents(self, target: str, table: Incoming) -> Incoming:
        from vgd_kernel.features.sql.drivers.duckdb_documents import fit_documents  # needs pandas

        return fit_documents(self._connection, target, table)

    def write(self, target: str, table: Incoming, create: str) -> list[str]:
        self.load(table._replace(name=SOURCE))
        typed = ", ".join(
            f"{quoted(name)}::{type} AS {quoted(name)}"
            if name in table.documents
            or (type.startswith(("DECIMAL", "TEXT")) and "uuid" not in str(table.data[name].type))
            else quoted(name)
            for name, type in table.columns.items()
        )
        query = f"FROM {SOURCE} SELECT {typed} LIMIT 0"
        if table.primary_key:  # CREATE TABLE AS takes no constraints
            own_types = map(str, self._connection.sql(query).types)
            keyed = table.with_duckdb_types(own_types)
            self._connection.execute(f"{create} {target} ({keyed.definition})")
        else:
            self._connection.execute(f"{create} {target} AS {query}")
        stored = self._connection.sql(f"FROM {target} SELECT {table.names}").types
        types = dict(zip(table.columns, map(str, stored), strict=True))
        self._refuse_rounding(table, types)
        data = table.with_times_of_day(types).data
        as_text = {x: cells for x, cells in table.uneven.items() if types[x] in ("JSON", "VARCHAR")}
        for name, cells in as_text.items():
            data = data.set_column(data.column_names.index(name), name, pyarrow.array(cells))
        if data is not table.data:
            self.load(Incoming(SOURCE, {}, data))
        self._connection.execute(f"INSERT INTO {target} ({table.names}) FROM {SOURCE}")
        warnings = [SHARED_KEYS.format(name) for name in table.uneven if name not in as_text]
        for name in (name for name, own in table.columns.items() if own == "JSON"):
            warnings += self._changes(name, types[name], f"FROM {SOURCE} SELECT {quoted(name)}")
        self.unload(SOURCE)
        return warnings

    def _changes(self, name: str, type: str, query: str) -> list[str]:
        """Return a warning if casting a query's nested values to a column type changes them."""
        if type in ("", "JSON", "VARCHAR") or (NUMERIC.match(type) and type.endswith("[]")):
            return []  # `losses` checks numbers, and allows for binary noise
        cells, run = f"FROM ({query}) cells(cell) SELECT", self._connection.execute
        own = next((x for (x,) in run(f"{cells} typeof(cell) LIMIT 1").fetchall()), type)
        back = f"TRY(cast_to_type(cell::{type}, cell))"
        differs = f"{cells} 1 WHERE {back} IS DISTINCT FROM cell LIMIT 1"
        with contextlib.suppress(duckdb.BinderException):  # there is no way back
            if own == type or not run(differs).fetchall():
                return []
        return [_CONVERTED.format(name, type, own)]

    def _refuse_rounding(self, table: Incoming, types: dict[str, str]) -> None:
        """Raise if a column, which an earlier table may have created, has too few decimals."""
        table.check_types(types)
        for (name, own), type in zip(table.columns.items(), types.values(), strict=True):
            if own.startswith(("DOUBLE", "DECIMAL")) and re.fullmatch(
                r"\w*INT(EGER)?|DECIMAL\(.*\)", type
            ):
                noise = f"1e-15 * abs({quoted(name)})" if own.startswith("DOUBLE") else "0"
                differs = f"abs({quoted(name)}::{type}::{own} - {quoted(name)}) > {noise}"
                if self._connection.execute(
                    f"FROM {SOURCE} SELECT 1 WHERE {differs} LIMIT 1"
                ).fetchall():
                    raise SqlError(
                        f'Column "{name}" is stored as {type}, which would round its values. '
                        "Round them first, or change the type of the stored column."
                    )

    def _kind(self, text: str, verb: str) -> str:
        """Return DuckDB's type for a statement, or raise if it may not run."""
        database = self._database
        if text not in self._kinds:
            parsed = self._connection.extract_statements(text)
            if len(parsed) != 1 and verb not in ("pivot", "pragma"):
                raise SqlError(
                    "A comment makes the end of a statement ambiguous. Remove nested comments."
                )
            self._kinds[text] = parsed[-1].type.name
        kind = self._kinds[text]
        if database.is_confined and kind not in _INSIDE:
            raise SandboxError(
                statement_refusal(verb.upper()),
                "files" if kind in ("ATTACH", "COPY", "EXPORT") else "system",
            )
        is_analysis = kind == "EXPLAIN" and re.search(r"(?i)\banaly[sz]e\b", text)
        if database.read_only and (
            kind not in (_READING if self._is_sealed else _INSIDE)
            or is_analysis
            or verb == "pragma"
        ):  # both would run what a transaction does not undo, such as COPY or CHECKPOINT
            raise read_only_error(database, "EXPLAIN ANALYZE" if is_analysis else verb.upper())
        return kind

    def end(self, *, commit: bool) -> None:
        if not self._in_transaction:
            return
        self._in_transaction = False
        if commit:
            self._connection.commit()
        else:
            with contextlib.suppress(duckdb.TransactionException):  # already ended
                self._connection.rollback()
            with contextlib.suppress(duckdb.Error):
                self._restore_zone()
            for name in tuple(self._loaded):
                with contextlib.suppress(duckdb.Error):  # the first error is the one to report
                    self.unload(name)

    def columns(self) -> list[Sequence[str]]:
        return list(self._connection.execute(_COLUMNS).fetchall())

    def explain(self, error: Exception) -> FlowError:
        text = " ".join(str(error).partition("\nLINE ")[0].split())
        if self._database.is_confined and isinstance(error, duckdb.PermissionException):
            return SandboxError(
                f"The sandbox refused this file: {text}. Apart from its own database, sandboxed "
                "SQL can read only granted files that it names explicitly, as in FROM "
                "'sales.csv'. " + how_to_grant("read", "PATH"),
                "files",
            )
        if self._database.is_confined and isinstance(error, duckdb.OutOfMemoryException):
            return SandboxError(f"The SQL exceeded its memory limit. {text}", "memory")
        if (
            self._database.read_only
            and "read-only" in text
            and not isinstance(error, duckdb.IOException)
        ):
            return read_only_error(self._database)
        if "Could not set lock" in text:
            advice = "A DuckDB file can be open in only one process at a time."
            return SqlError(f"DuckDB: {text} {advice}", "sql-time").caused_by("locked")
        if re.search("Overflow in .*(DECIMAL|HUGEINT)", text):
            advice = "Round long decimals, such as quotients, first: decimal(…, 6) in a formula."
            text = f"{text.rstrip('.')}. It calculates with 38 digits. {advice}"
        failure = SqlError(f"DuckDB: {text}", is_undefined="does not exist" in text)
        is_full = isinstance(error, duckdb.OperationalError) and os.strerror(errno.ENOSPC) in text
        return failure.caused_by("disk full" if is_full else None)

    def interrupt(self) -> None:
        with contextlib.suppress(AttributeError, duckdb.ConnectionException):  # it is not open
            self._connection.interrupt()

    def close(self) -> None:
        while self._registered:
            with contextlib.suppress(duckdb.Error):  # after a fatal error only closing works
                self._connection.remove_function(self._registered.pop())
        if hasattr(self, "_connection"):
            self._connection.close()


def _has_only_parameters(statement: Statement) -> bool:
    """Return whether it is an ``INSERT INTO`` that ends with ``VALUES`` and placeholders."""
    words = words_of(statement.text, "duckdb")
    if words[:2] != ("insert", "into") or "values" not in words or "select" in words:
        return False
    return {*words[words.index("values") + 1 :]} <= {"(", "?", ",", ")"}


def as_select(statement: Statement) -> str | None:
    """Return the statement with `SOURCE` in place of its one row; None if it has another form."""
    text = statement.with_marks(f" {SOURCE}.p{at} " for at in range(len(statement.keys)))
    tokens = tokens_of(text, "duckdb")
    words = [token.lower() for token in tokens]
    if statement.verb != "insert" or words.count("values") != 1 or _ROW_BY_ROW & {*words}:
        return None
    at = words.index("values")
    try:
        start = words.index("(", at)
        end = start + list(accumulate((w == "(") - (w == ")") for w in words[start:])).index(0)
    except ValueError:
        return None
    head, row, tail = map("".join, (tokens[:at], tokens[start + 1 : end], tokens[end + 1 :]))
    if SOURCE in tail or tail.lower().split()[:2] not in ([], ["on", "conflict"]):
        return None
    return f"{head} SELECT {row} FROM {SOURCE} {tail}"  # noqa: S608 - the node's own SQL


def as_table(rows: Sequence[Sequence[Any]]) -> Any:
    """Return rows as an Arrow table; None if that would convert a value."""
    arrays = {}
    for at, cells in enumerate(zip(*rows, strict=True)):
        kinds = set(map(type, cells)) - {type(None)}
        if len(kinds) > 1 or not all(issubclass(kind, _SCALARS) for kind in kinds):
            return None
        if any(issubclass(kind, (datetime, time_of_day)) for kind in kinds):
            zoned = {cell.tzinfo is not None for cell in cells if cell is not None}
            if True in zoned and (len(zoned) > 1 or time_of_day in kinds):
                return None
        try:
            arrays[f"p{at}"] = pyarrow.array(cells)
        except pyarrow.ArrowException, OverflowError, TypeError:
            return None
    return pyarrow.table(arrays)
