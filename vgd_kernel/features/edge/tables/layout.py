"""Creates the SQLite schema of edge tables: plain tables for any program, plus row versions.

Triggers only record the keys of modified rows (``vgd_touched``). `replica` compares those rows with
their versions to find what was written.
"""

import json
import sqlite3
from collections.abc import Iterable

from vgd_kernel.features.edge.table_model import MAX_COLUMNS, MAX_VALUE_BYTES, ColumnType, Schema
from vgd_kernel.model.errors import FlowError

MIGRATIONS = (
    """
    CREATE TABLE vgd_file (id TEXT NOT NULL, clock_us INTEGER NOT NULL, seq INTEGER NOT NULL);
    INSERT INTO vgd_file VALUES (lower(hex(randomblob(8))), 0, 0);
    CREATE TABLE vgd_schema (name TEXT PRIMARY KEY, columns TEXT NOT NULL, key TEXT NOT NULL);
    CREATE TABLE vgd_touched (name TEXT NOT NULL, key TEXT NOT NULL);
    CREATE TABLE vgd_version (
        name TEXT NOT NULL,
        key TEXT NOT NULL,
        version TEXT NOT NULL,
        seq INTEGER NOT NULL,
        conflict_us INTEGER,
        PRIMARY KEY (name, key)
    );
    CREATE INDEX vgd_version_seq ON vgd_version (name, seq);
    CREATE INDEX vgd_version_conflict ON vgd_version (conflict_us) WHERE conflict_us IS NOT NULL;
    CREATE TABLE vgd_cursor (
        peer TEXT NOT NULL,
        name TEXT NOT NULL,
        file TEXT NOT NULL,
        seq INTEGER NOT NULL,
        PRIMARY KEY (peer, name)
    );
    """,
)

_SHORT = f"length(CAST({{0}} AS BLOB)) <= {MAX_VALUE_BYTES}"
_DECLARATIONS: dict[ColumnType, tuple[str, str]] = {
    "text": ("TEXT", "typeof({0}) = 'text' AND " + _SHORT),
    "integer": ("INTEGER", "typeof({0}) = 'integer'"),
    "number": ("REAL", "typeof({0}) = 'real' AND abs({0}) < 9e999"),
    "boolean": ("INTEGER", "{0} IN (0, 1)"),
    "json": ("TEXT", "typeof({0}) = 'text' AND json_valid({0}) AND " + _SHORT),
}
"""Each column type's affinity and CHECK, so that SQL cannot store what other workers reject."""


def quoted(name: str) -> str:
    """Quote a table or column name. `Schema` does not allow quotes in names."""
    return f'"{name}"'


def listed(columns: Iterable[str]) -> str:
    """Return a comma-separated list of quoted columns."""
    return ", ".join(map(quoted, columns))


def matching(columns: Iterable[str]) -> str:
    """Return a condition that compares each column with a parameter."""
    return " AND ".join(f"{quoted(column)} IS ?" for column in columns) or "1"


def schemas(connection: sqlite3.Connection) -> dict[str, Schema]:
    rows = connection.execute("SELECT name, columns, key FROM vgd_schema ORDER BY name")
    return {n: Schema(n, json.loads(columns), tuple(json.loads(key))) for n, columns, key in rows}


def ensure_table(connection: sqlite3.Connection, schema: Schema, before: Schema | None) -> Schema:
    """Create a table or add its missing columns, and return the resulting schema.

    Raises:
        FlowError: The table exists with a different key or column type.
    """
    if before is None:
        _create(connection, schema)
        combined = schema
    else:
        added = _added(schema, before)
        if not added:
            return before
        for column, kind in added.items():
            connection.execute(f"ALTER TABLE {quoted(schema.name)} ADD {_declared(column, kind)}")
        combined = Schema(schema.name, {**before.columns, **added}, before.key)
    connection.execute(
        "INSERT OR REPLACE INTO vgd_schema VALUES (?, ?, ?)",
        (combined.name, json.dumps(combined.columns), json.dumps(combined.key)),
    )
    return combined


def _added(schema: Schema, before: Schema) -> dict[str, ColumnType]:
    if schema.key_text != before.key_text:
        raise FlowError(
            f"Table {schema.name} on this machine has the key ({before.key_text}), but this node "
            f"specifies ({schema.key_text}). A key cannot be changed, so use another table name."
        )
    kinds = {column.lower(): kind for column, kind in before.columns.items()}
    for column, kind in schema.columns.items():
        if kinds.get(column.lower(), kind) != kind:
            raise FlowError(
                f"Column {column} of table {schema.name} is {kinds[column.lower()]} on this "
                f"machine, but this node specifies {kind}. A type cannot be changed, so use "
                "another column name."
            )
    added = {column: kind for column, kind in schema.columns.items() if column.lower() not in kinds}
    if len(kinds) + len(added) > MAX_COLUMNS:
        raise FlowError(
            f"Table {schema.name} would have {len(kinds) + len(added)} columns in total, which "
            f"exceeds the limit of {MAX_COLUMNS}. Use another table name."
        )
    return added


def _declared(column: str, kind: ColumnType) -> str:
    affinity, check = _DECLARATIONS[kind]
    name, rule = quoted(column), quoted(f"{column} must be {kind}")
    return f"{name} {affinity} CONSTRAINT {rule} CHECK ({name} IS NULL OR {check.format(name)})"


def _create(connection: sqlite3.Connection, schema: Schema) -> None:
    table = quoted(schema.name)
    columns = ", ".join(_declared(column, kind) for column, kind in schema.columns.items())
    connection.execute(
        f"CREATE TABLE {table} ({columns}, PRIMARY KEY ({listed(schema.key)})) WITHOUT ROWID"
    )
    for event, rows in (("insert", ["NEW"]), ("update", ["OLD", "NEW"]), ("delete", ["OLD"])):
        keys = (", ".join(f"{row}.{quoted(column)}" for column in schema.key) for row in rows)
        notes = ", ".join(f"('{schema.name}', json_array({key}))" for key in keys)
        connection.execute(
            f"CREATE TRIGGER {quoted(f'vgd_{event}_{schema.name}')} AFTER {event} ON {table} "  # noqa: S608 - checked names
            f"BEGIN INSERT INTO vgd_touched VALUES {notes}; END"
        )
