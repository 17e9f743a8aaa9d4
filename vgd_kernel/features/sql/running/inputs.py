"""Adjusts the column types of an sql node's incoming tables.

Text that the SQL uses as numbers is converted, and empty columns get their stored types.
"""

import asyncio
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any

from vgd_kernel.features.sql.model import Arguments, Connection, Database, Result, SqlError
from vgd_kernel.features.sql.running.empty_tables import incomplete_tables, with_columns
from vgd_kernel.features.sql.statements.column_use import (
    StoredTypes,
    bounded_names,
    calculated_names,
    duckdb_arguments,
    inserted_types,
    ranked_names,
    summed_names,
    text_names,
)
from vgd_kernel.features.sql.statements.splitting import parse_script, words_of
from vgd_kernel.features.sql.statements.syntax import tree_of, why_unparsed
from vgd_kernel.features.sql.writing.incoming import NUMERIC, TEMPORAL, is_table
from vgd_kernel.features.tables.empty_lists import (
    is_blank,
    is_from_sql_change,
    is_named,
    lacks_columns,
)
from vgd_kernel.features.tables.http_errors import http_error_warnings
from vgd_kernel.features.tables.json_columns import notes_in
from vgd_kernel.features.tables.steps.file_rows import input_jumps, numbered_by
from vgd_kernel.features.tables.steps.frames import table_payload
from vgd_kernel.features.tables.steps.table import quoted
from vgd_kernel.features.tables.stray_text import (
    numeric_text_columns,
    require_readable,
    require_unmerged,
    with_numbers,
)
from vgd_kernel.model import Context, Message

_NO_RESULT = (
    'The incoming table is empty and has no columns, because the "sql" node before returns no '
    "rows. Wire this node to the node before that one, or read the stored table."
)

_STAYS_TEXT = (
    'Column "{}" is passed as text, because {}. If the SQL needs numbers, convert it with '
    '"clean table".'
)
_DTYPES = ((NUMERIC, "float64"), (TEMPORAL, "datetime64[us]"), (re.compile("BOOL"), "boolean"))


async def typed_payload(
    ctx: Context,
    msg: Message,
    sql: str,
    database: Database,
    connection: Connection,
    warn: Callable[[str], None],
) -> Any:
    """Return the payload, converting only the text columns that the SQL uses as numbers."""
    words = words_of(sql, database.dialect)

    async def typed(frame: Any, table: str = "payload") -> Any:
        if not _is_frame(frame):
            return frame
        if not database.table:
            if not await asyncio.to_thread(_uses_rows, sql, database.dialect, table):
                return frame
            with numbered_by(input_jumps(ctx, msg)):
                await asyncio.to_thread(_require_readable, frame, sql, database.dialect)
                if frame is msg.get("payload"):
                    await require_unmerged(ctx, msg, partial(summed_names, sql, database.dialect))
        empty = [] if database.table else _empty_columns(frame, "f")  # pandas' default type
        if any(str(name).lower() in words for name in empty):
            texts = await asyncio.to_thread(text_names, sql, database.dialect)
            frame = frame.astype({name: "string" for name in empty if str(name).lower() in texts})
        if not (names := await asyncio.to_thread(numeric_text_columns, frame)):
            return frame
        is_stored = database.keeps_table if database.table else "into" in words
        tables = await stored_types(connection) if is_stored else {}
        needed, is_certain = await asyncio.to_thread(_used_as_numbers, frame, sql, database, tables)
        for name in names:
            if (
                not is_certain
                and name.lower() not in needed
                and (is_stored or name.lower() in words)
            ):
                warn(_STAYS_TEXT.format(name, why_unparsed()))
        return await with_numbers(ctx, msg, frame, [x for x in names if x.lower() in needed])

    payload = table_payload(msg)
    if database.table or "payload" in words:
        for text in http_error_warnings(msg):
            warn(text)
    if database.table:
        if not await _should_store(ctx, msg, payload, database, connection):
            return []
    elif payload is not msg.get("payload"):
        is_queried = "payload" in parse_script(sql, database.dialect).sources
        payload = payload if is_queried else msg["payload"]
    if not database.table and incomplete_tables(payload, sql, database.dialect):
        if is_blank(payload) and is_from_sql_change(ctx, msg):
            raise SqlError(_NO_RESULT)
        stored = await stored_types(connection)
        payload = await asyncio.to_thread(with_columns, payload, sql, database.dialect, stored)
    if _is_frame(payload) and database.dialect == "postgresql" and "insert" in words:
        payload = await _as_inserted(payload, sql, database.dialect, connection)
    if isinstance(payload, dict) and any(map(_is_frame, payload.values())):
        return {name: await typed(value, name) for name, value in payload.items()}
    return await typed(payload) if _is_frame(payload) else payload


def _uses_rows(sql: str, dialect: str, table: str) -> bool:
    """Return whether SQL names an incoming table, or has placeholders for its rows."""
    has_keys = any(statement.keys for statement in parse_script(sql, dialect).statements)
    return has_keys or str(table).lower() in sql.lower()


def _require_readable(frame: Any, sql: str, dialect: str) -> None:
    if any(dtype.kind in "OU" for dtype in frame.dtypes):
        calculated = calculated_names(sql, dialect, with_extremes=False)
        require_readable(frame, calculated=calculated, compared=bounded_names(sql, dialect))


async def _should_store(
    ctx: Context, msg: Message, payload: Any, database: Database, connection: Connection
) -> bool:
    """Return whether a payload goes to the target table, and warn of columns without a type."""
    if database.if_exists == "upsert" and lacks_columns(payload):
        return False  # even its keys may be unknown
    is_empty_list = is_blank(payload) or is_named(payload)
    if not database.keeps_table and is_empty_list and is_from_sql_change(ctx, msg):
        raise SqlError(_NO_RESULT)
    untyped = [name for name in _untyped_columns(payload) if name not in notes_in(msg)]
    is_untyped = is_named(payload) or _is_untyped_query(msg, payload, untyped)
    if database.keeps_table and is_untyped:
        return False  # the first rows will create the table, with their types
    # an upsert adds such columns once they have values, and a table without rows says nothing
    if database.if_exists == "append" and untyped and len(payload):
        await _warn_of_untyped(ctx, payload, untyped, database, connection)
    return True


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
    stored = await stored_types(connection)
    dtypes = await asyncio.to_thread(_needed_dtypes, sql, database.dialect, stored)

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


def _needed_dtypes(sql: str, dialect: str, tables: StoredTypes) -> dict[str, str]:
    """Return the pandas type that suits each lowercase name, judged by its use in the SQL."""
    dtypes: dict[str, str] = {}
    if dialect == "duckdb":  # an object column has the type NULL, which compares with any other
        dtypes = dict.fromkeys(ranked_names(sql, dialect), "object")
    dtypes |= dict.fromkeys(calculated_names(sql, dialect), "float64")
    for word in words_of(sql, dialect):
        for name, type in tables.get(word, {}).items():
            matches = (dtype for pattern, dtype in _DTYPES if pattern.match(type.upper()))
            if "[" not in type and (dtype := next(matches, "")):
                dtypes[name] = dtype
    if dialect == "duckdb":
        dtypes |= dict.fromkeys(duckdb_arguments(sql, _date_functions()), "datetime64[us]")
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


async def _as_inserted(frame: Any, sql: str, dialect: str, connection: Connection) -> Any:
    """Give empty columns their stored type, since PostgreSQL refuses text for a number."""
    if not (names := _empty_columns(frame, "Of")):
        return frame
    tables = await stored_types(connection)
    incoming = [str(name).lower() for name in frame.columns]
    types = await asyncio.to_thread(inserted_types, sql, dialect, tables, incoming)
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
        from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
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
    names = (name for name in sql.get("columns", ()) if name not in notes_in(msg))
    return all(name in untyped for name in names if name in rows)


async def _warn_of_untyped(
    ctx: Context, rows: Any, empty: Sequence[Any], database: Database, connection: Connection
) -> None:
    """Warn if a column of a new table gets its type although the first rows have no value there."""
    table = database.table
    stored = {each["name"].lower() for each in await connection.tables()}
    if not stored.isdisjoint((table.lower(), table.lower().split(".")[-1])):
        return  # the table exists, so its columns have types
    texts = [name for name in empty if isinstance(rows, list) or rows[name].dtype.kind == "O"]
    for names, effect in (
        (texts, "TEXT, and later numbers there sort as text"),
        ([name for name in empty if name not in texts], "numbers, not text"),
    ):
        if names:
            subject = "Columns {} are" if names[1:] else "Column {} is"
            ctx.log(
                f"{subject.format(quoted(names))} empty, so a new table stores "
                f'{"them" if names[1:] else "it"} as {effect}. Set the type in "read table", or '
                "create the table in the setup SQL.",
                level="warn",
            )


def _is_frame(value: Any) -> bool:
    return hasattr(value, "itertuples")


async def stored_types(connection: Connection) -> dict[str, dict[str, str]]:
    """Return the column types of all tables, by lowercase names."""
    return {
        each["name"].lower(): {name.lower(): type for name, type in each["columns"]}
        for each in await connection.tables()
    }


def _used_as_numbers(
    frame: Any, sql: str, database: Database, tables: StoredTypes
) -> tuple[set[str], bool]:
    """Return the names that are calculated with or stored as numbers, and whether that is all."""
    if database.table:
        types = tables.get(database.table.lower(), {})
        return {name for name, type in types.items() if NUMERIC.match(type)}, True
    dialect = database.dialect
    types = inserted_types(sql, dialect, tables, [str(name).lower() for name in frame.columns])
    names = {name for name, type in types.items() if NUMERIC.match(type)}
    statements = parse_script(sql, dialect).statements
    users = (x for x in statements if x.keys or "from" in words_of(x.text, dialect))
    return names | calculated_names(sql, dialect), all(tree_of(x, dialect) for x in users)
