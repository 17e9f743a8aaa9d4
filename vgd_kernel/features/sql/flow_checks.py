"""Reports an sql node that opens a file with DuckDB's extension in SQLite."""

from collections.abc import Iterator

from vgd_kernel.features.sql.nodes.sql import Sql
from vgd_kernel.model.checks.view import View, make_problem
from vgd_kernel.model.errors import Problem


def check(view: View) -> Iterator[Problem]:
    for entry in view.running():
        node = view.configs.get(entry["id"])
        if not isinstance(node, Sql) or node.engine != "sqlite":
            continue
        if node.file.strip().lower().endswith((".duckdb", ".ddb")):
            yield make_problem(
                entry,
                "engine",
                f"{node.file} is opened with SQLite, because the extension does not choose the "
                "database",
                "",
                'For DuckDB, set engine="duckdb". For SQLite, use the extension .sqlite.',
                code="config",
            )
