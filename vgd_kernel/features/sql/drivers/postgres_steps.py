"""Turns a message into a PostgreSQL transaction that needs no reply before its COMMIT.

The ordinary path looks at the catalog in each transaction, and converts the result before it
commits. Here the catalog is cached. If a value is converted by its column's type, the pipeline has
a step that fails when the columns have changed. Other messages are left to the ordinary path.
"""

# ruff: noqa: S608 - all names are quoted

import time
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from itertools import zip_longest
from typing import Any, NamedTuple

from psycopg import Error
from psycopg.adapt import PyFormat, Transformer
from psycopg.sql import quote

from vgd_kernel.features.sql.drivers.postgres_parameters import copied_rows, has_terms, posix_zone
from vgd_kernel.features.sql.drivers.postgres_pipeline import Step, Transaction
from vgd_kernel.features.sql.model import Database, SqlError
from vgd_kernel.features.sql.statements.splitting import (
    Script,
    Statement,
    tokens_of,
    unquoted,
    words_of,
)
from vgd_kernel.features.sql.writing.incoming import SETS_ZONE, Bound, Incoming, folded, quoted
from vgd_kernel.features.sql.writing.upsert import checked_keys, fitted

Parameters = Callable[[Statement, Sequence[Any]], Sequence[tuple[int, str, Any]]]
"""Returns the number, cast and value for each placeholder."""

_PLAIN = frozenset({bool, int, float, str, type(None)})

_SIGNATURE = """(SELECT md5(array_agg((attrelid, attname, atttypid, atttypmod)
    ORDER BY attrelid, attnum)::text) FROM pg_attribute WHERE attrelid = {tables} AND attnum > 0)"""
_NAMED_TABLES = "ANY(ARRAY(SELECT oid FROM pg_class WHERE relname IN ({names})))"
_FACTS = """SELECT {signature},
    (SELECT bool_and(has_function_privilege(oid, 'EXECUTE')) FROM pg_proc
        WHERE proname = 'pg_logical_emit_message')
    AND NOT EXISTS (SELECT FROM pg_class WHERE oid = {tables}
        AND relnamespace <> 'information_schema'::regnamespace
        AND (relkind IN ('v', 'f') OR relpersistence <> 'p')),
    EXISTS (SELECT FROM pg_proc WHERE proname IN ({names}) AND provolatile = 'v')"""
_COLUMNS = """SELECT attname, format_type(coalesce(nullif(typbasetype, 0), atttypid), NULL),
        greatest(atttypmod, typtypmod) < 0 OR typcategory = 'S'
    FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN pg_class c ON c.oid = attrelid
    WHERE attrelid = {tables} AND attnum > 0
        AND relkind IN ('r', 'p') AND NOT (relhasrules OR relrowsecurity)"""
"""It finds none where INSERT differs from COPY."""


class Catalog(NamedTuple):
    """The cached facts about what a statement names.

    Attributes:
        check: A statement that fails if the columns have changed since.
        shares_flush: A changed row is sure to be logged, and the account can force a flush.
        is_volatile: The statement names a function that may write.
        target: The quoted table of *Write to table*.
        types: Its column types.
        exact_columns: Those of its columns that round no value, so that a key finds its row.
    """

    check: str
    shares_flush: bool
    is_volatile: bool
    target: str
    types: dict[str, str]
    exact_columns: set[str]


def fits_pipeline(script: Script, database: Database) -> bool:
    """Return whether a script can commit before its result is seen."""
    if database.table:
        return database.keeps_table
    if len(script.statements) != 1:
        return False
    [statement] = script.statements
    if statement.is_query:
        return True
    # a bulk change must not outlive a killed job, and too many rows must roll a change back
    if not statement.keys or statement.verb not in ("insert", "update", "delete", "merge"):
        return False
    words = words_of(statement.text, script.dialect)
    is_short = statement.verb == "insert" and "values" in words
    return "returning" not in words or (is_short and words.count("(") <= database.max_rows)


def read_catalog(cursor: Any, script: Script, table: str) -> Catalog:
    """Look up a script's names, or the stored ``table`` of *Write to table*."""
    tokens = tokens_of(script.statements[0].text, script.dialect)
    words = {unquoted(token) if token[0] == '"' else folded(token) for token in tokens}
    names = ", ".join(quote(word) for word in sorted(words) if len(word) < 64)
    target = ".".join(map(quoted, table.split("."))) if table else ""
    tables = f"to_regclass({quote(target)})" if table else _NAMED_TABLES.format(names=names)
    signature = _SIGNATURE.format(tables=tables)
    facts = _FACTS.format(signature=signature, tables=tables, names=names)
    digest, shares_flush, is_volatile = cursor.execute(facts, prepare=False).fetchone()
    query = _COLUMNS.format(tables=tables)
    columns = cursor.execute(query, prepare=False).fetchall() if table else []
    return Catalog(
        f"SELECT 1 / ({signature} IS NOT DISTINCT FROM {quote(digest)})::int AS same_columns",
        bool(shares_flush),
        is_volatile,
        target,
        {name: type for name, type, _ in columns},
        {name for name, _, is_exact in columns if is_exact},
    )


class Binder:
    """Turns statements and their values into steps."""

    def __init__(self, connection: Any, keys: Sequence[str | int], parameters: Parameters) -> None:
        """``keys`` name the values of a row, each once."""
        self._keys, self._parameters = keys, parameters
        self._transformer, self._encoding = Transformer(connection), connection.info.encoding
        self._plain_texts: dict[tuple[type, ...], str] = {}  # where only the types decide

    def for_row(self, statement: Statement, row: list[Any]) -> Step:
        return self._step(*self._bound(statement, row))

    def _bound(self, statement: Statement, row: list[Any]) -> tuple[str, list[Any]]:
        """Return the text and the parameters for the values in the order of the keys."""
        kinds = tuple(map(type, row))
        if kinds in self._plain_texts:
            return self._plain_texts[kinds], row
        by_key = dict(zip(self._keys, row, strict=True))
        values = [by_key[key] for key in statement.keys]
        expanded, items = statement.expand_lists(values, "postgresql")
        parameters = self._parameters(expanded, items)
        text = expanded.with_marks(f"${number + 1} {cast}" for number, cast, _ in parameters)
        is_plain = _PLAIN.issuperset(kinds) and statement.keys == self._keys
        if is_plain and not has_terms(statement) and len(self._plain_texts) < 256:
            self._plain_texts[kinds] = text
        return text, list({number: value for number, _, value in parameters}.values())

    def _step(self, text: str, values: Sequence[Any] = ()) -> Step:
        transformer = self._transformer
        cells = transformer.dump_sequence(values, [PyFormat.AUTO] * len(values))
        return Step(text.encode(self._encoding), cells, transformer.types, transformer.formats)


class Steps(Binder):
    """Builds the transactions of one script on one connection."""

    def __init__(
        self,
        connection: Any,
        database: Database,
        script: Script,
        catalog: Catalog,
        parameters: Parameters,
        preamble: Sequence[str],
    ) -> None:
        self.connection, self.script, self.catalog = connection, script, catalog
        super().__init__(connection, script.keys, parameters)
        self._database = database
        self._preamble = list(map(self._step, preamble))

    def transactions(self, messages: Sequence[Bound], ids: Sequence[str]) -> Iterator[Transaction]:
        """Yield the transactions of the messages before the first that needs the ordinary path."""
        is_checked = False
        for message, id in zip_longest(messages, ids):
            preamble = self._preamble.copy()
            if not is_checked and _depends_on_types(message):
                preamble.append(self._step(self.catalog.check))
                is_checked = True
            if id is not None:  # a repeat fails here
                text = "INSERT INTO vgd_message_ids VALUES ($1, $2)"
                preamble.append(self._step(text, [id, int(time.time())]))
            try:
                if self._database.table:
                    body = self._for_table(message.tables[0], preamble)
                else:
                    body = self._for_statement(message)
            except Error, SqlError, TypeError, ValueError:
                return  # the ordinary path reports it, if the current catalog agrees
            if not body:
                return
            yield Transaction(preamble, body)

    def _for_statement(self, message: Bound) -> list[Step]:
        [statement] = self.script.statements
        if message.tables or len(message.rows) != 1:
            return []
        if statement.is_query and self.catalog.is_volatile and not self._database.read_only:
            return []
        text, values = self._bound(statement, message.rows[0])
        if not statement.is_query:
            return [self._step(text, values)]
        return [
            self._step(f"DECLARE vgd_rows NO SCROLL CURSOR FOR {text}", values),
            self._step(f"FETCH {self._database.max_rows + 1} FROM vgd_rows"),
        ]

    def _for_table(self, table: Incoming, preamble: list[Step]) -> list[Step]:
        """Return the steps for one row, whose values are untyped text as in COPY."""
        target, types = self.catalog.target, self.catalog.types
        if len(table.data) != 1:
            return []
        table, [row] = copied_rows(table, types)
        if not table.columns.keys() <= types.keys():
            return []
        if len(set(table.zones)) == 1 and not SETS_ZONE.search(self._database.setup):
            zone = posix_zone(table.zones[0])
            preamble.append(self._step("SELECT set_config('TimeZone', $1, true)", [zone]))
        cells = self._transformer.dump_sequence(row, [PyFormat.TEXT] * len(row))
        marks = ", ".join(f"${number + 1}" for number in range(len(row)))
        insert = f"INSERT INTO {target} ({table.names})"
        if self._database.if_exists == "append":
            return [self._untyped(f"{insert} OVERRIDING SYSTEM VALUE VALUES ({marks})", cells)]

        # the statements of `Upsert`, with parameters in place of its temporary table
        keys = checked_keys(table, self._database.key_columns)
        _, cleared = fitted(table, list(types))
        if cleared or not self.catalog.exact_columns.issuperset(keys):
            return []
        preamble.append(self._step("SELECT pg_advisory_xact_lock(hashtext($1))", [target]))
        others = dict(zip(table.columns, cells, strict=True))
        key_cells = [others.pop(key) for key in keys]
        steps = []
        if others:
            changes = ", ".join(_equations(list(others), 0))
            same_key = " AND ".join(_equations(keys, len(others)))
            update = f"UPDATE {target} SET {changes} WHERE {same_key}"
            steps.append(self._untyped(update, [*others.values(), *key_cells]))
        same_key = " AND ".join(_equations(keys, len(row)))
        insert += f" SELECT {marks} WHERE NOT EXISTS (SELECT FROM {target} WHERE {same_key})"
        return [*steps, self._untyped(insert, [*cells, *key_cells])]

    def _untyped(self, text: str, cells: Sequence[Any]) -> Step:
        return Step(text.encode(self._encoding), cells)


def _equations(columns: Sequence[str], skipped: int) -> Iterator[str]:
    return (f"{quoted(name)} = ${number}" for number, name in enumerate(columns, skipped + 1))


def _depends_on_types(message: Bound) -> bool:
    return bool(message.tables) or any(map(has_converted_value, message.rows))


def has_converted_value(row: Sequence[Any]) -> bool:
    """Return whether a value is converted by its column's type; see `parameters_of`."""
    values = (value for value in row if type(value) not in _PLAIN)
    return any(isinstance(x, (list, datetime)) or hasattr(x, "tolist") for x in values)
