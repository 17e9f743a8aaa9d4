"""Asks a database what the names in a node's SQL refer to, and gives them their dataset names."""

import os
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.statements.table_use import Name
from vgd_kernel.toolkit.runtime.dataset_names import embedded_table, server_at
from vgd_kernel.toolkit.runtime.datasets import Dataset

type Query = Callable[[str], list[Any]]
"""Returns the rows of a query, and blocks meanwhile."""


class Relation(NamedTuple):
    """A table, view or function of a database.

    Attributes:
        kind: ``table``, ``view``, ``materialized`` (view) or ``function``.
        is_visible: An unqualified name can refer to it.
        definition: The SQL of a view; empty if the user may not see it.
    """

    catalog: str
    schema: str
    name: str
    kind: str
    is_visible: bool
    is_temporary: bool
    definition: str


# Each query returns the fields of `Relation` for the lowercase names in {names}.
_SQLITE = """SELECT '', {schema}, name, type, 1, {schema} = 'temp', sql FROM {quoted}.sqlite_master
    WHERE type IN ('table', 'view') AND lower(name) IN ({{names}})"""
_RELATIONS = {
    "postgresql": """SELECT '', n.nspname::text, c.relname::text,
        CASE c.relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized' ELSE 'table' END,
        pg_table_is_visible(c.oid), c.relpersistence = 't',
        CASE WHEN c.relkind IN ('v', 'm') THEN pg_get_viewdef(c.oid) END
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm') AND lower(c.relname) IN ({names})
        AND n.nspname NOT IN ('pg_catalog', 'information_schema')
        UNION ALL SELECT '', n.nspname::text, p.proname::text, 'function', true, false, ''
        FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
        JOIN pg_language l ON l.oid = p.prolang
        WHERE lower(p.proname) IN ({names}) AND n.nspname <> 'pg_catalog'
        AND p.provolatile <> 'i' AND l.lanname NOT IN ('c', 'internal')""",
    "mysql": """SELECT '', t.table_schema, t.table_name,
        IF(t.table_type = 'VIEW', 'view', 'table'), t.table_schema = DATABASE(),
        t.table_type = 'TEMPORARY', (SELECT v.view_definition FROM information_schema.views v
        WHERE v.table_schema = t.table_schema AND v.table_name = t.table_name LIMIT 1)
        FROM information_schema.tables t
        WHERE lower(t.table_name) IN ({names}) AND t.table_type <> 'SYSTEM VIEW'
        UNION ALL SELECT '', routine_schema, routine_name, 'function', 1, 0, ''
        FROM information_schema.routines
        WHERE lower(routine_name) IN ({names}) AND is_deterministic = 'NO'""",
    "duckdb": """SELECT d, s, n, kind, in_search_path(d, s), d = 'temp', sql FROM (
        SELECT database_name d, schema_name s, table_name n, 'table' kind, '' AS sql
        FROM duckdb_tables() UNION ALL SELECT database_name, schema_name, view_name, 'view', sql
        FROM duckdb_views() WHERE NOT internal
        UNION ALL SELECT database_name, schema_name, function_name, 'function', ''
        FROM duckdb_functions() WHERE {has_calls} AND NOT internal AND function_type = 'table_macro'
        ) WHERE lower(n) IN ({names})""",
}
_STANDARD = """SELECT '', t.table_schema, t.table_name,
    CASE t.table_type WHEN 'VIEW' THEN 'view' ELSE 'table' END, 1, 0, v.view_definition
    FROM information_schema.tables t LEFT JOIN information_schema.views v
    ON v.table_schema = t.table_schema AND v.table_name = t.table_name
    WHERE lower(t.table_name) IN ({names})"""
_CURRENT = {
    "postgresql": "SELECT current_database(), current_schema()",
    "duckdb": "SELECT current_database(), current_schema()",
    "mysql": "SELECT '', DATABASE()",
}
_FILES = {
    "sqlite": "PRAGMA database_list",
    "duckdb": "SELECT type, database_name, path FROM duckdb_databases() WHERE NOT internal",
}


class Catalog:
    """The part of a database's catalog that one node's SQL needs."""

    def __init__(self, query: Query, database: Database, folder: str) -> None:
        """``folder`` is the base of the relative paths of attached databases."""
        self._query, self._database, self._folder = query, database, folder
        self._relations: dict[str, list[Relation]] = {}
        self._current = "", "main" if database.engine == "sqlite" else ""
        self._files: dict[str, tuple[str, str]] = {"main": (database.engine, database.file)}

    @property
    def own_dataset(self) -> Dataset:
        """The database itself, which stands for the tables that are not known."""
        database = self._database
        if database.engine == "server":
            return Dataset("other", *server_at(database.url))
        file = database.file
        namespace = embedded_table(database.engine, file, "").namespace if file else ""
        return Dataset("other", namespace, "" if file else f"{database.engine} in memory")

    def open(self, *, has_attachments: bool) -> None:
        """Ask for the default schema, and the files of an embedded database."""
        dialect = self._database.dialect
        if query := _CURRENT.get(dialect):
            [(catalog, schema)] = self._query(query)
            self._current = catalog or "", schema or ""
        if dialect == "duckdb" or (dialect == "sqlite" and has_attachments):
            rows = self._query(_FILES[dialect])
            self._files = {
                name.lower(): (engine if dialect == "duckdb" else dialect, file or "")
                for engine, name, file in rows
            }

    def load(self, names: Iterable[str], *, has_calls: bool = False) -> None:
        """Look up those of some tables and functions that are not known yet."""
        missing = sorted({name.lower() for name in names} - self._relations.keys())
        if not missing:
            return
        dialect = self._database.dialect
        query = self._sqlite() if dialect == "sqlite" else _RELATIONS.get(dialect, _STANDARD)
        # a name with a backslash matches nothing, whichever way the server reads it
        literals = ", ".join(_literal(name.replace("\\", "")) for name in missing)
        query = query.replace("{has_calls}", str(has_calls)).replace("{names}", literals)
        rows = self._query(query)
        self._relations |= {name: [] for name in missing}
        for relation in map(_relation, rows):
            self._relations.setdefault(relation.name.lower(), []).append(relation)

    def has_function(self, name: str) -> bool:
        """Return whether a user has defined a function that may use tables."""
        return any(each.kind == "function" for each in self._relations.get(name, ()))

    def find(self, name: Name, within: Relation | None = None) -> Relation | None:
        """Return the table or view that a name in a statement, or ``within`` a view, refers to."""
        schema, catalog = name.schema.lower(), name.catalog.lower()
        home = (within.catalog, within.schema) if within else self._current

        def fits(relation: Relation) -> bool:
            own_catalog, own_schema = relation.catalog.lower(), relation.schema.lower()
            if relation.kind == "function" or (catalog and own_catalog not in ("", catalog)):
                return False
            if not schema:
                return relation.is_visible or relation[:2] == home
            return schema == own_schema or (not catalog and schema == own_catalog)

        def rank(relation: Relation) -> tuple[bool, ...]:
            is_home = relation.catalog == home[0], relation.schema == home[1]
            return relation.is_temporary, relation.name == name.name, *is_home

        return max(filter(fits, self._relations.get(name.name.lower(), ())), key=rank, default=None)

    def assumed(self, name: Name) -> Relation:
        """Return the table of a name that the database no longer has."""
        catalog, schema = name.catalog or self._current[0], name.schema or self._current[1]
        return Relation(catalog, schema, name.name, "table", True, False, "")

    def dataset(self, relation: Relation) -> Dataset | None:
        """Return the dataset of a table or view, unless it ends with the connection."""
        if relation.is_temporary:
            return None
        if self._database.engine == "server":
            server = server_at(self._database.url)
            if self._database.dialect == "mysql":  # its schemas are its databases
                is_own = relation.schema == self._current[1] and (
                    server.database or server.is_secret
                )
                parts = [server.database if is_own else relation.schema]
            else:
                database = "" if server.is_secret else server.database or self._current[0]
                parts = [database, relation.schema]
            return Dataset(
                "table", server.namespace, ".".join(filter(None, [*parts, relation.name]))
            )
        engine, file = self._files.get((relation.catalog or relation.schema).lower(), ("", ""))
        if not file:
            return None
        if engine not in ("sqlite", "duckdb"):  # an attached server, whose path has its password
            return Dataset("other", "", f"{engine}: {'.'.join(relation[:3])}")
        name = relation.name if engine == "sqlite" else f"{relation.schema}.{relation.name}"
        return embedded_table(engine, os.path.join(self._folder, file), name)  # noqa: PTH118 - it is text

    def _sqlite(self) -> str:
        return " UNION ALL ".join(
            _SQLITE.format(schema=_literal(schema), quoted='"' + schema.replace('"', '""') + '"')
            for schema in dict.fromkeys([*self._files, "temp"])
        )


def _literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def _relation(row: Sequence[Any]) -> Relation:
    catalog, schema, name, kind, is_visible, is_temporary, definition = row
    flags = bool(is_visible), bool(is_temporary)
    return Relation(catalog, schema, name, kind, *flags, definition or "")
