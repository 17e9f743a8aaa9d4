"""Prepares an sql node's input tables: collects named tables, and adjusts column types.

Text that the SQL uses as numbers is converted, and empty columns get their stored types.
"""

from __future__ import annotations

import asyncio
import contextlib
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import Any

from vgd_kernel.features.sql.incoming import NUMERIC, TEMPORAL, is_table
from vgd_kernel.features.sql.model import Arguments, Connection, Database, Result, SqlError
from vgd_kernel.features.sql.nodes._empty_tables import incomplete_tables, with_columns
from vgd_kernel.features.sql.statements import (
    calculated_names,
    function_arguments,
    inserted_names,
    parse_script,
    ranked_names,
    sorted_names,
    words_of,
    written_tables,
)
from vgd_kernel.features.tables.empty_lists import is_blank, is_from_sql_change, is_named
from vgd_kernel.features.tables.nodes._frames import table_payload
from vgd_kernel.features.tables.stray_text import (
    clock_text_columns,
    numeric_text_columns,
    with_numbers,
)
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import SENDER, step_results
from vgd_kernel.model.runtime.platform_context import platform

MAX_WAITING = 100
"""Maximum number of waiting tables per name."""

_NO_RESULT = (
    'The incoming table is empty and has no columns, because the "sql" node before returns no '
    "rows. Wire this node to the node before that one, or read the stored table."
)

INSERTS = re.compile(r"(?i)insert|\breplace\s+into\b")
_DTYPES = ((NUMERIC, "float64"), (TEMPORAL, "datetime64[us]"), (re.compile("BOOL"), "boolean"))
_AS_TEXT = r"(?i){0}\s*(not\s+)?([=<>!|]+\s*'|in\s*\(\s*'|i?like\b)|(lower|upper|trim)\({0}"


class InputTables:
    """Matches tables by their message id, or else in the order of arrival.

    Names whose tables have once shared an id are matched only by id from then on, so that a branch
    that fails does not shift all later rounds.
    """

    def __init__(self, ctx: Context, names: Sequence[str]) -> None:
        """Restore the tables that were waiting before a restart."""
        self._ctx = ctx
        self._waiting: dict[str, list[Message]] = {name: [] for name in names}
        self._twins: set[frozenset[str]] = set()
        self._in_use: dict[int, list[tuple[str, Message]]] = {}
        for name, msg in ctx.keep(self._held):
            self._waiting.get(name, []).append(msg)

    def _held(self) -> Iterator[Sequence[object]]:
        yield from (list(pair) for partners in self._in_use.values() for pair in partners)
        yield from ([name, msg] for name, waiting in self._waiting.items() for msg in waiting)

    @contextlib.contextmanager
    def adding(self, msg: Message) -> Iterator[Message | None]:
        """Yield the first table's message with all tables as its payload, once all are there.

        The other tables stay stored meanwhile, because a restart delivers only this one again.

        Raises:
            MessageError: The message has none of the tables.
        """
        try:
            yield self._add(msg)
        finally:
            self._in_use.pop(id(msg), None)

    def _add(self, msg: Message) -> Message | None:
        own = self._name_of(msg)
        chosen = {own: msg}
        for name in self._waiting:
            if name != own and (partner := self._partner(name, chosen)) is not None:
                chosen[name] = partner
        if missing := ", ".join(name for name in self._waiting if name not in chosen):
            self._waiting[own].append(msg)
            if len(self._waiting[own]) > MAX_WAITING:
                text = f"{MAX_WAITING} tables are waiting for {missing}, so the oldest was dropped."
                self._ctx.error(MessageError(text), self._waiting[own].pop(0))
            self._ctx.status("blue", "ring", f"waiting for {missing}")
            return None
        self._ctx.status()
        self._in_use[id(msg)] = list(chosen.items())[1:]
        for name, waiting in self._waiting.items():
            waiting[:] = [each for each in waiting if each is not chosen[name]]
            if waiting and frozenset((name, own)) not in self._twins:
                text = f"A newer table {name} is waiting. Tables are matched in arrival order."
                self._ctx.log(text, level="warn")
        first = chosen[next(iter(self._waiting))]
        merged = {**first, "payload": {name: table_payload(each) for name, each in chosen.items()}}
        merged |= step_results(chosen.values())
        lists = [
            each["warnings"] for each in chosen.values() if isinstance(each.get("warnings"), list)
        ]
        if lists:
            merged["warnings"] = [warning for each in lists for warning in each]
        return merged

    def _partner(self, name: str, chosen: dict[str, Message]) -> Message | None:
        for other, msg in chosen.items():
            pair = frozenset((name, other))
            for each in self._waiting[name]:
                if each.get("_msgid") == msg.get("_msgid"):
                    self._twins.add(pair)
                    return each
            if pair in self._twins:
                return None
        return next(iter(self._waiting[name]), None)

    def _name_of(self, msg: Message) -> str:
        sender = msg.get(SENDER, "")
        labels = dict(platform(self._ctx).senders).get(sender), sender, msg.get("topic")
        name = next(
            (each for each in labels if isinstance(each, str) and each in self._waiting), ""
        ) or self._inherited_name(sender)
        if not name:
            raise MessageError(
                f"The message is none of the input tables ({', '.join(self._waiting)}). Give the "
                "sending node one of these names, or set msg.topic to it."
            )
        if not is_table(msg.get("payload")):
            raise MessageError(f"The payload for {name} must be a table or a list of objects.")
        return name

    def _inherited_name(self, sender: str) -> str:
        """Return the name of the input table upstream of a sender, or "" if it is ambiguous."""
        nodes = platform(self._ctx).upstream()

        def nearest(start: str) -> set[str]:
            names, reached = set[str](), [start]
            for id in reached:
                own = {id, getattr(nodes[id].config, "name", "")} & self._waiting.keys()
                names |= own
                reached += [each for each in nodes[id].senders if not own and each not in reached]
            return names

        by_sender = {id: nearest(id) for id in nodes[self._ctx.id].senders}
        names = by_sender.pop(sender, set())
        names -= {name for each in by_sender.values() if len(each) == 1 for name in each}
        return names.pop() if len(names) == 1 else ""


async def typed_payload(
    ctx: Context, msg: Message, sql: str, database: Database, connection: Connection
) -> Any:
    """Return the payload, converting only the text columns that the SQL uses as numbers."""

    async def typed(frame: Any) -> Any:
        for name in _empty_columns(frame, "f") if _is_frame(frame) else ():  # pandas' default type
            if re.search(_AS_TEXT.format(rf'["`]?\b{re.escape(str(name))}\b["`]?'), sql):
                frame = frame.astype({name: "string"})
        if _is_frame(frame) and not database.table:
            for text in await asyncio.to_thread(_clock_warnings, frame, sql, database.dialect):
                ctx.log(text, level="warn")
        if not (names := await asyncio.to_thread(numeric_text_columns, frame)):
            return frame
        needed = set() if database.table else calculated_names(sql, database.dialect)
        if database.if_exists == "append" if database.table else "into" in sql.lower():
            needed |= _stored_as_numbers(frame, sql, database, await stored_types(connection))
        for name in names:
            if name.lower() in sorted_names(sql, database.dialect) - needed:
                text = f'Column "{name}" is sorted as text. Convert it with "clean table".'
                ctx.log(text, level="warn")
        return await with_numbers(ctx, msg, frame, [x for x in names if x.lower() in needed])

    payload = table_payload(msg)
    if database.table:
        is_empty_list = is_blank(payload) or is_named(payload)
        if database.if_exists != "append" and is_empty_list and is_from_sql_change(ctx, msg):
            raise SqlError(_NO_RESULT)
        untyped = _untyped_columns(payload)
        is_untyped = is_named(payload) or _is_untyped_query(msg, payload, untyped)
        if database.if_exists == "append" and is_untyped:
            return []  # the first rows will create the table, with their types
        if database.if_exists == "append" or (untyped and not len(payload)):
            await _warn_of_untyped(ctx, payload, untyped, database, connection)
    elif payload is not msg.get("payload"):
        is_queried = "payload" in parse_script(sql, database.dialect).sources
        payload = payload if is_queried else msg["payload"]
    if not database.table and incomplete_tables(payload, sql, database.dialect):
        if is_blank(payload) and is_from_sql_change(ctx, msg):
            raise SqlError(_NO_RESULT)
        payload = with_columns(payload, sql, database.dialect, await stored_types(connection))
    if _is_frame(payload) and database.dialect == "postgresql" and INSERTS.search(sql):
        payload = await _as_inserted(payload, sql, database.dialect, connection)
    if isinstance(payload, dict) and any(map(_is_frame, payload.values())):
        return {name: await typed(value) for name, value in payload.items()}
    return await typed(payload) if _is_frame(payload) else payload


async def run_script(
    connection: Connection,
    database: Database,
    sql: str,
    values: Sequence[Arguments],
    ids: Sequence[str],
) -> list[Result]:
    """Like `Connection.run`, but retry with types for the untyped columns of empty tables.

    DuckDB and PostgreSQL refuse to calculate with text, or to compare it with a number or a date.
    Both have rolled the first attempt back.
    """
    try:
        return await connection.run(sql, values, ids)
    except SqlError as error:
        is_strict = database.dialect in ("duckdb", "postgresql") and not database.table
        tables = (table for each in values for table in _tables_in(each.payload))
        if error.code != "sql" or not is_strict or not any(map(_columns_to_type, tables)):
            raise
    dtypes = await _needed_dtypes(sql, database.dialect, connection)

    def typed(table: Any) -> Any:
        names = {name: str(name).lower() for name in _columns_to_type(table)}
        changes = {name: dtypes[lower] for name, lower in names.items() if lower in dtypes}
        return table.astype(changes) if changes else table

    retried = []
    for each in values:
        if isinstance(each.payload, dict):
            payload = {name: typed(table) for name, table in each.payload.items()}
        else:
            payload = typed(each.payload)
        retried.append(replace(each, payload=payload))
    return await connection.run(sql, retried, ids)


def _tables_in(payload: Any) -> Iterable[Any]:
    return payload.values() if isinstance(payload, dict) else [payload]


def _columns_to_type(table: Any) -> list[Any]:
    return _untyped_columns(table) if _is_frame(table) and not len(table) else []


async def _needed_dtypes(sql: str, dialect: str, connection: Connection) -> dict[str, str]:
    """Return the pandas type that suits each lowercase name, judged by its use in the SQL."""
    dtypes: dict[str, str] = {}
    if dialect == "duckdb":  # an object column has the type NULL, which compares with any other
        dtypes = dict.fromkeys(ranked_names(sql, dialect), "object")
    dtypes |= dict.fromkeys(calculated_names(sql, dialect), "float64")
    tables = await stored_types(connection)
    for word in words_of(sql, dialect):
        for name, type in tables.get(word, {}).items():
            matches = (dtype for pattern, dtype in _DTYPES if pattern.match(type.upper()))
            if "[" not in type and (dtype := next(matches, "")):
                dtypes[name] = dtype
    date_functions = await asyncio.to_thread(_date_functions) if dialect == "duckdb" else ()
    for function, name in function_arguments(sql, dialect):
        if function in date_functions:
            dtypes[name] = "datetime64[us]"
    return dtypes


@cache
def _date_functions() -> frozenset[str]:
    """Return DuckDB's functions that take a timestamp, but no number."""
    import duckdb

    query = """
        SELECT function_name FROM duckdb_functions() GROUP BY function_name
        HAVING bool_or('TIMESTAMP' IN parameter_types) AND NOT bool_or('DOUBLE' IN parameter_types)
            AND NOT bool_or('ANY' IN parameter_types)
    """
    with duckdb.connect() as database:
        return frozenset(name for (name,) in database.sql(query).fetchall())


def _clock_warnings(frame: Any, sql: str, dialect: str) -> list[str]:
    """Return warnings about text such as 7:45 that the SQL calculates with or orders."""
    calculated = calculated_names(sql, dialect) if dialect in ("sqlite", "mysql") else ()
    effects = dict.fromkeys(clock_text_columns(frame, calculated), "calculates with 7:45 as 7")
    for name in clock_text_columns(frame, ranked_names(sql, dialect)):
        if frame[name].str.contains(r"^\d:|^\d{3}|\d.?[AaPp]", na=False).any():
            effects[name] = "orders 12:00 before 7:45"
    return [
        f'Column "{name}" is text, so SQL {effect}. Convert it with hours(…) in a formula first.'
        for name, effect in effects.items()
    ]


async def _as_inserted(frame: Any, sql: str, dialect: str, connection: Connection) -> Any:
    """Give empty columns their stored type, since PostgreSQL refuses text for a number."""
    if not (names := _empty_columns(frame, "Of")):
        return frame
    tables = await stored_types(connection)
    types = dict(inserted_names(sql, dialect, tables, [str(x).lower() for x in frame.columns]))
    frame = frame.copy(deep=False)
    for name in names:
        cells, type = frame[name], types.get(str(name).lower(), "").upper()
        if "[" not in type:
            for dtype in (dtype for pattern, dtype in _DTYPES if pattern.match(type)):
                frame[name] = cells.astype(object).where(cells.notna(), None).astype(dtype)
    return frame


def _empty_columns(frame: Any, kinds: str) -> list[Any]:
    columns = ((name, cells) for name, cells in frame.items() if cells.dtype.kind in kinds)
    return [name for name, cells in columns if not (cells.head(1).count() or cells.count())]


def _untyped_columns(rows: Any) -> list[Any]:
    """Return the columns that have neither a value nor a declared type."""
    empty = []
    if _is_frame(rows):
        from vgd_kernel.features.tables.nodes._helpers.arrow_columns import (
            as_declared,
            has_source_type,
            is_unscaled,
        )

        rows = as_declared(rows) if _empty_columns(rows, "O") else rows
        empty = _empty_columns(rows, "Of" if len(rows) else "O")
        empty = [x for x in empty if not (has_source_type(rows, x) or is_unscaled(rows, x))]
    if isinstance(rows, list) and rows and is_table(rows):
        empty = [name for name in rows[0] if all(row.get(name) is None for row in rows)]
    return empty


def _is_untyped_query(msg: Message, rows: Any, untyped: Sequence[Any]) -> bool:
    """Return whether a table has only the column names of a query without rows."""
    sql = msg.get("sql")
    if not untyped or len(rows) or not isinstance(sql, dict) or sql.get("count") != 0:
        return False
    return all(name in untyped for name in sql.get("columns", ()) if name in rows)


async def _warn_of_untyped(
    ctx: Context, rows: Any, empty: Sequence[Any], database: Database, connection: Connection
) -> None:
    """Warn if a column of a new table gets its type although the first rows have no value there."""
    table, stored = database.table, set[str]()
    if empty and database.if_exists == "append":
        stored = {each["name"].lower() for each in await connection.tables()}
    for name in empty if stored.isdisjoint((table.lower(), table.lower().split(".")[-1])) else ():
        is_text = isinstance(rows, list) or rows[name].dtype.kind == "O"
        effect = "TEXT, and later numbers in it sort as text" if is_text else "numbers, not text"
        ctx.log(
            f'Column "{name}" is empty, so a new table stores it as {effect}. Set its type in '
            '"read table", or create the table in the setup SQL.',
            level="warn",
        )


def _is_frame(value: Any) -> bool:
    return hasattr(value, "itertuples")


async def stored_types(
    connection: Connection, sampled: Sequence[str] = ()
) -> dict[str, dict[str, str]]:
    """Return the column types of all tables, by lowercase names."""
    return {
        each["name"].lower(): {name.lower(): type for name, type in each["columns"]}
        for each in await connection.tables(sampled)
    }


def sampled_tables(sql: str, database: Database) -> list[str]:
    """Return the written tables whose date formats must be looked up; SQLite does that itself."""
    if database.dialect == "sqlite":
        return []
    return [database.table.lower()] if database.table else written_tables(sql, database.dialect)


def _stored_as_numbers(frame: Any, sql: str, database: Database, tables: Any) -> set[str]:
    incoming = [str(name).lower() for name in frame.columns]
    types = tables.get(database.table.lower()) or dict(
        inserted_names(sql, database.dialect, tables, incoming)
    )
    return {name for name, type in types.items() if NUMERIC.match(type)}
