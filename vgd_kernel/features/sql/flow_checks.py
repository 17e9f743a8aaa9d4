"""Reports *sql* nodes that write to memory, or would replace a table with an increment."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import PurePath
from typing import Any

from vgd_kernel.features.sql.model import KEEP_INCREMENTS
from vgd_kernel.features.sql.nodes.sql import Sql
from vgd_kernel.features.sql.statements.splitting import parse_script, tokens_of, unquoted
from vgd_kernel.features.tables.flow_checks import unmerged_apis
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.checks.reachability import senders_of
from vgd_kernel.model.checks.view import View, make_problem
from vgd_kernel.model.errors import Problem


def check(view: View) -> Iterator[Problem]:
    for entry in view.running():
        node = view.configs.get(entry["id"])
        if not isinstance(node, Sql) or not node.table:
            continue
        if _is_in_memory(node):
            yield make_problem(
                entry,
                "file",
                f'The table "{node.table}" is written to an in-memory database that no other step '
                "can read, so its rows are lost when the run ends",
                "",
                'Set a file (file="data.db"), or use a server (engine="server" with a URL).',
                code="data-loss",
            )
        elif replaces_with_increment(entry["id"], view.configs, senders_of(view)):
            yield make_problem(
                entry,
                "if_exists",
                "A job gets only new records here, so its run fails if an earlier run has written "
                f'the table "{node.table}"',
                "",
                KEEP_INCREMENTS,
                code="data-loss",
            )


def _is_in_memory(node: Sql) -> bool:
    if node.engine == "server" or node.database().file:
        return False
    return all(each.verb != "attach" for each in parse_script(node.setup, node.engine).statements)


def replaces_with_increment(
    id: str, configs: Mapping[str, Any], senders: Mapping[str, Sequence[str]]
) -> bool:
    """Return whether a node replaces its table with the rows of a watermark, without consent."""
    node = configs[id]
    if node.if_exists != "replace" or node.replace_with_increment:
        return False
    apis = unmerged_apis(id, configs, senders, reads_target=partial(_reads_table_of, node))
    return any(api.since for api in apis)


def _reads_table_of(writer: Sql, node: Any) -> bool:
    """Return whether a node reads a writer's table. URLs are secrets, so servers count as one."""
    table, file = writer.table.lower(), PurePath(writer.database().file)
    if builtin_type(node) == "read table":
        return bool(node.path) and PurePath(node.path) == file and node.sheet.lower() in ("", table)
    if not isinstance(node, Sql):
        return False
    if node.engine != writer.engine or PurePath(node.database().file) != file:
        return False
    names = {unquoted(token).lower() for token in tokens_of(node.statements(), node.engine)}
    return table.rpartition(".")[2] in names
