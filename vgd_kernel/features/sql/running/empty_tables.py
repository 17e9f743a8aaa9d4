"""Lets SQL run on an incoming table that has no rows, and so lacks columns or their types.

The statements still run, because ``DELETE`` and ``count(*)`` matter on a day without rows too. A
table that lacks columns gets one for each name in the SQL that could be its column. A surplus
column has no effect, unless ``*`` selects it.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.sql.model import NO_COLUMNS, Result, SqlError
from vgd_kernel.features.sql.statements.column_use import (
    column_candidates,
    selects_all,
    star_target,
)
from vgd_kernel.features.sql.statements.splitting import parse_script
from vgd_kernel.features.tables.empty_lists import is_blank, lacks_columns, named_table

_PLACEHOLDER = "vgd_unknown_columns"
"""A column that stands for the unknown ones; it shows whether a result depends on them."""

StoredColumns = Mapping[str, Collection[str]]
"""The lowercase column names of each table, by its lowercase name."""


def incomplete_tables(payload: Any, sql: str, dialect: str) -> list[str]:
    """Return the names of the incoming tables that the SQL reads and that lack columns."""
    tables = payload if isinstance(payload, dict) else {"payload": payload}
    names = [name for name, table in tables.items() if lacks_columns(table)]
    sources = parse_script(sql, dialect).sources if names else ()
    return [name for name in names if isinstance(name, str) and name.lower() in sources]


def with_columns(payload: Any, sql: str, dialect: str, stored: StoredColumns) -> Any:
    """Return the payload with the columns that the SQL needs in its `incomplete_tables`."""
    tables = dict(payload) if isinstance(payload, dict) else {"payload": payload}
    sources = parse_script(sql, dialect).sources
    for name in incomplete_tables(payload, sql, dialect):
        if name.lower() in stored:
            continue  # the list is a parameter, or the session reports the conflict
        others = {column for source in sources for column in stored.get(source, ())}
        for other, table in tables.items():
            if other != name and str(other).lower() in sources:
                others.update(str(column).lower() for column in _columns_of(table))
        tables[name] = _completed(tables[name], name, sql, dialect, stored, others)
    return tables if isinstance(payload, dict) else tables["payload"]


def _completed(
    table: Any, name: str, sql: str, dialect: str, stored: StoredColumns, others: Collection[str]
) -> Any:
    """Return a table with its missing columns; ``others`` are those of the other sources."""
    target = star_target(sql, dialect, stored)
    if target is not None:
        return named_table(target) if target else table
    if is_blank(table):
        table = named_table([_PLACEHOLDER])
    elif selects_all(sql, dialect):
        return table  # surplus columns would be part of the result
    columns = {str(column).lower(): column for column in table.columns}
    missing = {}
    for candidate in column_candidates(sql, dialect, name, others):
        if candidate.lower() not in columns:
            missing[candidate] = table.index.to_series().astype(object)
    return table.assign(**missing)


def _columns_of(table: Any) -> Iterator[Any]:
    if isinstance(table, list):
        yield from (name for row in table if isinstance(row, Mapping) for name in row)
    else:
        yield from getattr(table, "column_names", getattr(table, "columns", ()))


def has_unknown_columns(columns: Sequence[str]) -> bool:
    """Return whether a query has selected all columns of a blank table."""
    return _PLACEHOLDER in columns


def as_blank(result: Result) -> Result:
    """Return a result that `has_unknown_columns` as a blank table in the same format.

    Raises:
        SqlError: It has rows, as after an outer join.
    """
    if result.count:
        raise SqlError(NO_COLUMNS)
    rows = result.rows
    if hasattr(rows, "itertuples"):
        rows = rows[[]]
    elif not isinstance(rows, list):
        rows = rows.select([])
    return replace(result, columns=[], rows=rows)
