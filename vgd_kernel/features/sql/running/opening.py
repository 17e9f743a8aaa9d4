"""Locates an sql node's database, applies the sandbox's grants, and opens it."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING

from vgd_kernel.features.sql.model import AskModel, Connection, Database, Databases
from vgd_kernel.features.sql.statements.access import all_statements, data_files, writes
from vgd_kernel.features.sql.statements.syntax import tree_of
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.python.code_analysis import quoted_paths
from vgd_kernel.toolkit.runtime.folders import absolute_file, folder_of, refuse_url
from vgd_kernel.toolkit.security.confinement import Policy, Sandboxes
from vgd_kernel.toolkit.security.guard import guard_of

if TYPE_CHECKING:
    from vgd_kernel.features.sql.nodes.sql import Sql


def located(database: Database, service: FindService) -> Database:
    """Return a database with the absolute path of its file."""
    if not database.file:
        return database
    refuse_url(database.file, "To use a database server, enter its URL under Credentials (url=).")
    return replace(database, file=str(absolute_file(service, database.file, checked=False)))


def guarded(node: Sql, database: Database, policy: Policy, service: FindService) -> Database:
    """Return a database with the files that the guard allows; other files are refused when used.

    Raises:
        SandboxError: The guard refuses the database's own file.
    """
    guard = guard_of(service).under(policy)
    if not guard.is_active or database.engine == "server":
        return database
    if database.file and not policy.allows_type("sql"):
        guard.check_path(database.file, write=writes(node))
        database = replace(database, is_file_granted=True)
        if not guard.allows_path(database.file, write=True):
            database = replace(database, read_only=True, is_write_denied=True)
    if database.engine != "duckdb":
        return database
    names = data_files(node)
    for statement in all_statements(node):
        strings = list(quoted_paths(statement.text))
        if strings and tree_of(statement, "duckdb") is None:  # any of them may name a file
            names += strings
    folder = folder_of(service).path.absolute()
    paths = (os.path.normpath(folder / name) for name in names)
    readable = tuple(path for path in paths if "*" not in path and guard.allows_path(path))
    return replace(database, readable=readable, directory=str(folder) if readable else "")


def open_database(
    database: Database, ask: AskModel, policy: Policy, service: FindService
) -> Connection:
    databases: Databases = service(Databases)
    needs_worker = policy.confined and database.engine != "server"
    return databases.open(database, ask, policy, service(Sandboxes) if needs_worker else None)
