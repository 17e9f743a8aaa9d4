"""Reports *sql* nodes that write to memory, or would replace a table with an increment."""

from collections.abc import Iterator

from vgd_kernel.features.sql.model import KEEP_INCREMENTS
from vgd_kernel.features.sql.nodes.sql import Sql
from vgd_kernel.features.sql.running.replacements import replaces_with_increment
from vgd_kernel.features.sql.statements.splitting import parse_script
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
