"""Converts the text columns of incoming tables that the SQL uses as numbers."""

from __future__ import annotations

import asyncio
from typing import Any

from vgd_kernel.features.sql.incoming import NUMERIC
from vgd_kernel.features.sql.model import Connection, Database
from vgd_kernel.features.sql.statements import calculated_names, inserted_names, sorted_names
from vgd_kernel.features.tables.stray_text import numeric_text_columns, with_numbers
from vgd_kernel.model import Context, Message


async def typed_payload(
    ctx: Context, msg: Message, sql: str, database: Database, connection: Connection
) -> Any:
    """Return the payload, converting only the text columns that the SQL uses as numbers."""

    async def typed(frame: Any) -> Any:
        if not (names := await asyncio.to_thread(numeric_text_columns, frame)):
            return frame
        needed = set() if database.table else calculated_names(sql, database.engine)
        if database.if_exists == "append" if database.table else "into" in sql.lower():
            needed |= _stored_as_numbers(frame, sql, database, await connection.tables())
        for name in names:
            if name.lower() in sorted_names(sql, database.engine) - needed:
                text = f'Column "{name}" is sorted as text. Convert it with "clean table".'
                ctx.log(text, level="warn")
        return await with_numbers(ctx, msg, frame, [x for x in names if x.lower() in needed])

    payload = msg.get("payload")
    if database.table and database.if_exists == "append" and _is_frame(payload):
        await _warn_of_untyped(ctx, payload, database.table, connection)
    if isinstance(payload, dict) and any(map(_is_frame, payload.values())):
        return {name: await typed(value) for name, value in payload.items()}
    return await typed(payload) if _is_frame(payload) else payload


async def _warn_of_untyped(ctx: Context, frame: Any, table: str, connection: Connection) -> None:
    """Warn if a new table gets a TEXT column only because its first rows have no value there."""
    texts = ((name, cells) for name, cells in frame.items() if cells.dtype.kind == "O")
    empty = [name for name, cells in texts if not (cells.head(1).count() or cells.count())]
    stored = {each["name"].lower() for each in await connection.tables()} if empty else set()
    for name in empty if stored.isdisjoint((table.lower(), table.lower().split(".")[-1])) else ():
        ctx.log(
            f'Column "{name}" is empty, so a new table stores it as TEXT, and later numbers in it '
            'sort as text. Set its type in "read table", or create the table in the setup SQL.',
            level="warn",
        )


def _is_frame(value: Any) -> bool:
    return hasattr(value, "itertuples")


def _stored_as_numbers(frame: Any, sql: str, database: Database, stored: list[Any]) -> set[str]:
    tables = {
        each["name"].lower(): {name.lower(): type for name, type in each["columns"]}
        for each in stored
    }
    incoming = [str(name).lower() for name in frame.columns]
    types = tables.get(database.table.lower()) or dict(
        inserted_names(sql, database.engine, tables, incoming)
    )
    return {name for name, type in types.items() if NUMERIC.match(type)}
