"""Decides which statements and messages may be committed together."""

from itertools import pairwise
from typing import Any

from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.statements.splitting import parse_script, words_of
from vgd_kernel.features.sql.writing.incoming import is_table
from vgd_kernel.model.errors import FlowError

_DIALECTS = ("postgresql", "sqlite", "duckdb")
"""MariaDB's rollback leaves traces: in counters, and in tables without transactions."""

_MODEL_FUNCTIONS = frozenset({"embed", "similar", "complete"})


def can_group(sql: str, database: Database) -> bool:
    """Return whether a node only adds or upserts the rows that its messages bring."""
    if database.read_only or database.dialect not in _DIALECTS:
        return False
    if database.table:
        return database.keeps_table and database.if_deleted == "keep"
    try:
        script = parse_script(sql, database.dialect)
    except FlowError:
        return False  # the first message reports it
    if len(script.statements) != 1 or not script.keys or "payload" in script.sources:
        return False
    words = words_of(sql, database.dialect)
    calls = {word for word, after in pairwise(words) if after == "("}
    is_insert = script.statements[0].verb in ("insert", "replace", "merge")
    return is_insert and _MODEL_FUNCTIONS.isdisjoint(calls)


def is_one_row(value: Any) -> bool:
    """Return whether a payload or its parameters hold no table of several rows."""
    if isinstance(value, dict):
        return not any(hasattr(cell, "shape") and is_table(cell) for cell in value.values())
    return not is_table(value) or (isinstance(value, list) and len(value) == 1)
