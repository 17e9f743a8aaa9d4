"""Warns of SQL comparisons whose result depends on the database, and of rows that upserts skip."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Any

from vgd_kernel.features.sql.losses import TEXT, columns_of
from vgd_kernel.features.sql.model import Arguments, Database, Result
from vgd_kernel.features.sql.statements import compared_names, words_of

_AS_NUMBER = "is compared as a number, so 7 also matches '007'. Send the value as text"
_AS_DAY = "each database compares with a time of day in its own way. Send only the day"
_HAS_TIME = re.compile(r"\d{4}-\d\d-\d\d[T ](?:[0:.]*[1-9]|.*[-+][0:]*[1-9])")
_UPSERT = re.compile(r"\bfrom payload (where true )?on conflict\b(?!.*\bwhere\b).* do update ")
_REPLACE = re.compile(r"\bor replace into\b.* from payload( ;)?$")
_KEEPS_FIRST = (
    "DuckDB stored only the first of the incoming rows with the same key. Remove the others."
)


def suspects(message: Arguments, sql: str, database: Database) -> list[tuple[str, str]]:
    """Return the columns that are compared with a number or a time, each with its risk."""
    if database.table:
        return []
    pairs, casts = compared_names(sql, database.dialect), database.dialect in ("duckdb", "mysql")
    samples = _samples(message.values) if pairs else {}
    numbers = [(x, _AS_NUMBER) for x, name in pairs if casts and _is_number(samples.get(name))]
    return numbers + [(x, _AS_DAY) for x, name in pairs if _HAS_TIME.match(str(samples.get(name)))]


def mismatches(
    risks: Sequence[tuple[str, str]], sql: str, database: Database, tables: Mapping[str, Any]
) -> list[str]:
    """Return the warnings for `suspects`; ``tables`` has the column types, by lowercase names."""
    return [
        f'Column "{name}" is stored as {type}, which {risk}.'
        for table in tables.keys() & words_of(sql, database.dialect)
        for name, type in tables[table].items()
        for risk in [_AS_NUMBER if TEXT.match(type) else _AS_DAY if type.upper() == "DATE" else ""]
        if (name, risk) in risks
    ]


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


def _is_number(cell: Any) -> bool:
    return not isinstance(cell, str) and bool(re.fullmatch(r"-?[\d.]+", str(cell)))
