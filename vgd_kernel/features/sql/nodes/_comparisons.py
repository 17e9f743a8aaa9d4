"""Names the stored columns that a database compares with a message's values in its own way."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Mapping, Sequence
from datetime import datetime, time
from itertools import islice
from typing import Any

from vgd_kernel.features.sql.incoming import quoted
from vgd_kernel.features.sql.model import Arguments, Connection, Database, Result
from vgd_kernel.features.sql.nodes._losses import TEXT, columns_of
from vgd_kernel.features.sql.statements import compared_names, words_of
from vgd_kernel.model.errors import VgdError

_AS_NUMBER = "is compared as a number, so 7 also matches '007'. Send the value as text"
_NOT_A_DAY = "does not match a date with a time, as in pandas. Write date() around each use of it"
_DATE_CALL = re.compile(r"(?i)\b(date|datetime|julianday|strftime|substr)\s*\([^()]*\)")
_UPSERT = re.compile(r"\bfrom payload (where true )?on conflict\b(?!.*\bwhere\b).* do update ")
_REPLACE = re.compile(r"\bor replace into\b.* from payload( ;)?$")
_KEEPS_FIRST = (
    "DuckDB stored only the first of the incoming rows with the same key. Remove the others."
)


def suspects(message: Arguments, sql: str, database: Database) -> list[str]:
    """Return the columns that are compared with a number, or for SQLite the dates of a message."""
    if database.table:
        return []
    if database.dialect == "sqlite":
        bare = _DATE_CALL.sub("0", sql)
        words, samples = words_of(bare, "sqlite"), _samples(message.values)
        is_used = {"*", "?"} & {*words}
        converted = words_of(" ".join(call[0] for call in _DATE_CALL.finditer(sql)), "sqlite")
        named = {
            x for x in words if x not in converted or re.search(rf"(?i):{re.escape(x)}\b", bare)
        }
        return [x for x, cell in samples.items() if _is_day(cell) and (is_used or x in named)]
    pairs = compared_names(sql, database.dialect) if database.dialect in ("duckdb", "mysql") else ()
    samples = _samples(message.values) if pairs else {}
    return [column for column, name in pairs if _is_number(samples.get(name))]


async def mismatches(
    names: Sequence[str],
    sql: str,
    database: Database,
    tables: Mapping[str, Any],
    connection: Connection,
) -> list[str]:
    """Return the warnings for `suspects`; ``tables`` has the column types, by lowercase names."""
    if not names:
        return []
    if database.dialect == "sqlite":
        words = words_of(_DATE_CALL.sub("0", sql), "sqlite")
        return [
            f'Column "{name}" is stored as DATE, which in SQLite {_NOT_A_DAY}.'
            for name in await day_columns(sql, tables, connection)
            if name in words or "insert" in words
        ]
    return [
        f'Column "{name}" is stored as {type}, which {_AS_NUMBER}.'
        for table in tables.keys() & words_of(sql, database.dialect)
        for name, type in tables[table].items()
        if name in names and TEXT.match(type)
    ]


async def day_columns(sql: str, tables: Mapping[str, Any], connection: Connection) -> list[str]:
    """Return the ``DATE`` columns in the SQL's SQLite tables that do not hold times of day."""
    names = []
    for table in sorted(tables.keys() & words_of(sql, "sqlite")):
        for name in (name for name, type in tables[table].items() if type.upper() == "DATE"):
            first = f"SELECT {quoted(name)} AS d FROM {quoted(table)} WHERE {quoted(name)} NOT NULL"  # noqa: S608 - quoted
            query = f"SELECT 1 FROM ({first} LIMIT 1) WHERE length(d) > 10"  # noqa: S608
            with contextlib.suppress(VgdError):  # the SQL has dropped the table
                [result] = await connection.run(query, [Arguments({}, {})])
                names += [] if result.count else [name]
    return names


def dropped_rows(message: Arguments, sql: str, database: Database, result: Result) -> list[str]:
    """Return a warning if DuckDB's upsert has skipped rows, where others keep the last one."""
    text = " ".join(words_of(sql, "duckdb")) if database.engine == "duckdb" else ""
    is_table = isinstance(message.payload, list) or hasattr(message.payload, "columns")
    is_upsert = is_table and (_UPSERT.search(text) or _REPLACE.search(text))
    return [_KEEPS_FIRST] if is_upsert and 0 < result.changed < len(message.payload) else []


def _samples(values: Any) -> dict[str, Any]:
    """Return the first value of each column or parameter."""
    samples = {}
    for name, cells in columns_of(values[:1] if isinstance(values, list) else values).items():
        for cell in islice(cells, 1):
            is_list = isinstance(cell, list | tuple) or getattr(cell, "ndim", 0) == 1
            sample: Any = next(iter(cell), None) if is_list else cell
            samples[name] = sample.as_py() if hasattr(sample, "as_py") else sample
    return samples


def _is_day(cell: Any) -> bool:
    return isinstance(cell, datetime) and str(cell).endswith(str(time()))


def _is_number(cell: Any) -> bool:
    return not isinstance(cell, str) and bool(re.fullmatch(r"-?[\d.]+", str(cell)))
