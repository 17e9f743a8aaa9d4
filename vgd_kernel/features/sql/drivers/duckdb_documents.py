"""Stores a column of JSON documents in DuckDB, in the type that `json_types` chooses."""

from functools import partial
from typing import Any

import duckdb
import pyarrow

from vgd_kernel.features.sql.writing.incoming import Incoming, as_json, quoted
from vgd_kernel.features.tables.json_types import BECAME_TEXT, fit_column

_INFERRED = {"struct", "list", "bigint", "double", "varchar", "boolean", "null"}
"""The types that documents get. A column with any other was declared by its user."""


def fit_documents(connection: duckdb.DuckDBPyConnection, target: str, table: Incoming) -> Incoming:
    """Convert a table's documents, or the stored columns of ``target`` ("" if it is replaced)."""
    stored = _stored_types(connection, target) if target else {}
    for name in table.documents:
        type, kind = stored.get(name.lower(), (None, None))
        if str(type) == "JSON":
            continue
        column = quoted(name)
        kinds = [kind] if type is not None and _is_inferred(type) else []
        read = partial(_stored_values, connection, target, column)
        array, converts = fit_column(table.cells(name), kinds, read)
        alter = f"ALTER TABLE {target} ALTER {column} TYPE"
        if needed := _type_of(connection, array):
            if kinds and array.type != kind:  # a cast would need a field in common
                structure = as_json(needed).replace("'", "''")
                connection.execute(
                    f"{alter} {needed} USING from_json(to_json({column}), '{structure}')"
                )
            table = table.with_values(name, array)
        elif converts or (type is not None and str(type) != "VARCHAR"):
            connection.execute(f"{alter} JSON USING to_json({column})")
            table = table._replace(losses=[*table.losses, BECAME_TEXT.format(name, type)])
    return table


def _is_inferred(type: Any) -> bool:
    children = type.children if type.id in ("struct", "list") else ()
    is_plain = type.id in _INFERRED and str(type) != "JSON"
    return is_plain and all(_is_inferred(child) for _, child in children)


def _type_of(connection: duckdb.DuckDBPyConnection, array: Any) -> str:
    """Return DuckDB's type for an array; "" if it has none, as for the keys "a" and "A"."""
    if array is None:
        return ""
    try:
        [type] = connection.from_arrow(pyarrow.table({"cells": array})).types
        return str(connection.sqltype(str(type)))
    except duckdb.Error:
        return ""


def _stored_values(connection: duckdb.DuckDBPyConnection, target: str, column: str) -> Any:
    result = connection.execute(f"FROM {target} SELECT {column} WHERE {column} IS NOT NULL")
    while rows := result.fetchmany(1000):
        yield from (cell for (cell,) in rows)


def _stored_types(connection: duckdb.DuckDBPyConnection, target: str) -> dict[str, tuple[Any, Any]]:
    """Return DuckDB's and Arrow's type of each column, by lowercase name."""
    try:
        relation = connection.sql(f"FROM {target} LIMIT 0")
    except duckdb.CatalogException:
        return {}
    pairs = zip(relation.types, relation.to_arrow_table().schema, strict=True)
    return {field.name.lower(): (type, field.type) for type, field in pairs}
