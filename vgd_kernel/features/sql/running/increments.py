"""Reads only the rows of a query that a job has not loaded yet.

The database returns the rows from a lower bound on. The watermark's `Window` then selects among
them, so the bound may be too low, but never too high.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.sql.model import Arguments, Database, Result
from vgd_kernel.features.sql.running.source_columns import changes_between, column_kinds, remembered
from vgd_kernel.features.sql.statements.splitting import parse_script, scalar, tokens_of
from vgd_kernel.features.sql.writing.incoming import quoted
from vgd_kernel.features.tables.incremental.column_changes import ColumnChanges
from vgd_kernel.features.tables.incremental.deletions import key_names
from vgd_kernel.features.tables.incremental.load import Increment, IncrementalLoad
from vgd_kernel.features.tables.incremental.window import Window, digest
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.table import counted, no_column
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.path_templates import expand_path
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.watermarks import Watermark

if TYPE_CHECKING:
    from vgd_kernel.features.sql.nodes.sql import Sql

RunQuery = Callable[[str], Awaitable[list[Result]]]

_TIMESTAMP = "timestamp"
"""The `Watermark.schema` of a column that the database compares as times, and not as text."""


class Increments:
    """The incremental load of a running sql node."""

    def __init__(self, node: Sql, ctx: Context, database: Database) -> None:
        self._node, self._ctx, self._database = node, platform(ctx), database
        self._load = IncrementalLoad(ctx, node.since)

    def offer_keys(self, run: RunQuery) -> None:
        """Offer the keys of a query without placeholders before a message has started it."""
        self._load.offer_keys(lambda keys: self._keys(run, keys, None, keys))

    async def read(self, arguments: Arguments, run: RunQuery) -> Result:
        """Return the new and changed rows, and propose the watermark after them."""
        node, ctx, dialect = self._node, self._ctx, self._database.dialect
        first_value = expand_path(node.since_start, ctx.env, ctx.time())
        increment = await self._load.begin(self._request(arguments), first_value, node.lookback)
        [result] = await run(bounded_query(node.query, increment.window, dialect))
        stored = increment.stored.columns if increment.stored else {}
        changes = changes_between(stored, column_kinds(result))
        if changes.missing:
            ctx.status("red", "ring", "a column is missing")
            raise FlowError(f"Nothing was loaded. {changes.describe(increment.reset_command)}")
        select = partial(_selected, result, increment.window, ctx.label, changes.added)
        result, proposal = await asyncio.to_thread(select)
        if proposal and dialect == "sqlite":  # it stores all times as text
            proposal = replace(proposal, schema="")
        summary = counted(result.count, "row") + increment.describe(proposal)
        ctx.log(f"Read {summary}.")
        warnings = self._warnings(increment, result, proposal, changes)
        for warning in warnings:
            ctx.log(warning, level="warn")
        await self._load.warn(warnings)
        await self._load.propose(increment, _with_columns(increment, result, proposal))
        self._load.offer_keys(partial(self._keys, run, result.columns, increment))
        ctx.status("yellow" if warnings else "green", "dot", summary)
        return result

    async def _keys(
        self,
        run: RunQuery,
        columns: Sequence[str],
        increment: Increment | None,
        keys: Sequence[str],
    ) -> list[Any]:
        """Return the key columns of all the query's rows; see `ReadKeys`."""
        dialect = self._database.dialect
        names = [f"vgd_increment.{quoted(name, dialect)}" for name in key_names(keys, columns)]
        has_key = " AND ".join(f"{name} IS NOT NULL" for name in names)
        rows = _subquery(self._node.query, dialect)
        query = f"SELECT {', '.join(names)} FROM {rows} WHERE {has_key}"  # noqa: S608 - the user's own SQL
        results = await run(query)
        if increment and increment.follows_full_load:
            column = f"vgd_increment.{quoted(self._node.since, dialect)}"
            bound = _bound_literal(increment.window, dialect)
            results += await run(f"{query} AND {column} < {bound}")
        return [result.rows for result in results]

    def _warnings(
        self,
        increment: Increment,
        result: Result,
        proposal: Watermark | None,
        changes: ColumnChanges,
    ) -> list[str]:
        """Return the reasons why a copy may differ from the source."""
        rows = result.rows
        values = _cells(rows, self._node.since) if proposal and proposal.future else []
        warnings = self._load.time_warnings(increment, proposal, values, partial(_row_at, rows))
        return list(filter(None, [*warnings, changes.describe(increment.reset_command)]))

    def _request(self, arguments: Arguments) -> str:
        """Return what identifies the rows. The login is left out, because it is rotated."""
        node, database = self._node, self._database
        server = re.sub(r"^[\w+]+://(.*@)?", "", database.url).partition("?")[0]
        values = parse_script(node.query, database.dialect).rows_of(arguments.values)
        return json.dumps([server, node.database().file, node.query.strip(), values], default=str)


def _with_columns(
    increment: Increment, result: Result, proposal: Watermark | None
) -> Watermark | None:
    """Return the watermark to propose. New columns need one even without rows."""
    stored = increment.stored
    columns = remembered(stored.columns if stored else {}, column_kinds(result))
    if proposal:
        return replace(proposal, columns=columns)
    return replace(stored, columns=columns) if stored and columns != stored.columns else None


def bounded_query(query: str, window: Window, dialect: str) -> str:
    """Return a query of the rows from a window's lower bound on.

    Rows without a value are returned too, so that they are an error and do not vanish.
    """
    sql = f"SELECT * FROM {_subquery(query, dialect)}"  # noqa: S608 - the user's own SQL
    if not window.is_bounded:
        return sql
    column = f"vgd_increment.{quoted(window.column, dialect)}"
    return f"{sql} WHERE {column} >= {_bound_literal(window, dialect)} OR {column} IS NULL"


def _subquery(query: str, dialect: str) -> str:
    inner = "".join(token for token in tokens_of(query, dialect) if token != ";")  # noqa: S105 - of SQL
    return f"(\n{inner}\n) vgd_increment"


def _bound_literal(window: Window, dialect: str) -> str:
    """Spell the lower bound. Unlike a parameter, a literal takes on the type of the column."""
    bound = window.lower_bound()
    assert bound is not None, "the window has a start"
    assert window.start is not None
    if isinstance(bound, Decimal):
        return f"{bound:f}"
    moment = bound.astimezone(UTC)
    if window.start.schema != _TIMESTAMP:
        # The day before is lower than the bound as a date, and as ISO text with any offset.
        day = max(moment.date(), datetime.min.date() + timedelta(days=1)) - timedelta(days=1)  # noqa: DTZ901 - a date
        return f"'{day}'"
    has_zone = datetime.fromisoformat(window.start.value).tzinfo is not None
    moment = moment.replace(microsecond=0, tzinfo=UTC if has_zone else None)
    return f"'{moment}'"


def _selected(
    result: Result, window: Window, step: str, new_columns: Sequence[str]
) -> tuple[Result, Watermark | None]:
    """Return a result with only the rows in a window, and the watermark after them."""
    rows = result.rows
    if window.column not in result.columns:
        raise no_column(window.column, result.columns, field="since")
    values = _cells(rows, window.column)
    _refuse_numbers_in_text(window.column, values)
    earlier = _fingerprints(rows, without=new_columns) if new_columns and values else None
    positions, proposal = window.select_rows(values, _fingerprints(rows), step, earlier)
    if proposal and window.start and proposal.value == window.first_value:
        proposal = replace(proposal, schema=window.start.schema)  # it is not the database's text
    elif proposal and values and isinstance(values[0], datetime):
        proposal = replace(proposal, schema=_TIMESTAMP)
    if len(positions) < len(values):
        result = replace(result, rows=_taken(rows, positions), count=len(positions))
    return result, proposal


def _refuse_numbers_in_text(column: str, values: Sequence[Any]) -> None:
    if values and isinstance(values[0], str) and values[0][4:5] != "-":
        raise FieldError(
            f'Column "{column}" has text such as "{values[0]:.40}", which the database does not '
            "sort as numbers or times. CAST it in the query, or choose another column.",
            field="since",
        )


def _cells(rows: Any, column: str) -> list[Any]:
    if isinstance(rows, list):
        return [row[column] for row in rows]
    if hasattr(rows, "to_pylist"):
        return list(rows[column].to_pylist())
    return list(map(scalar, rows[column].tolist()))


def _row_at(rows: Any, position: int) -> dict[str, Any]:
    row = _taken(rows, [position])
    if isinstance(row, list):
        return dict(row[0])
    names = row.column_names if hasattr(row, "to_pylist") else row.columns
    return {name: _cells(row, name)[0] for name in names}


def _taken(rows: Any, positions: list[int]) -> Any:
    if isinstance(rows, list):
        return [rows[position] for position in positions]
    if hasattr(rows, "to_pylist"):
        return rows.take(positions) if positions else rows.slice(0, 0)
    return rows.take(positions).reset_index(drop=True)


def _fingerprints(rows: Any, without: Sequence[str] = ()) -> Callable[[int], str]:
    """Return a function from the position of a row to its hash."""
    if isinstance(rows, list):
        return lambda at: digest(
            [_stable(x) for name, x in rows[at].items() if name not in without]
        )
    if hasattr(rows, "to_pylist"):
        arrays = rows.drop_columns(list(without)).columns
        return lambda at: digest([_stable(cells[at].as_py()) for cells in arrays])
    columns = [cells.array for name, cells in rows.items() if name not in without]
    return lambda at: digest([_stable(cells[at]) for cells in columns])


def _stable(cell: Any) -> str | None:
    """Spell a cell in a way that does not depend on the other rows, as its type in a table may."""
    cell = scalar(cell)
    if cell is None:
        return None
    if isinstance(cell, datetime) and cell.tzinfo:
        return str(cell.timestamp())
    if isinstance(cell, float | Decimal):
        return f"{Decimal(str(cell)).normalize():f}"
    return str(cell.tolist() if hasattr(cell, "tolist") else cell)
