"""Finds the sql nodes that would replace their table with an increment."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import PurePath
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.sql.statements.splitting import tokens_of, unquoted
from vgd_kernel.features.tables.flow_checks import unmerged_apis
from vgd_kernel.features.tables.incremental.replacements import Replacements
from vgd_kernel.model import Context
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.toolkit.runtime.platform_context import platform

if TYPE_CHECKING:
    from vgd_kernel.features.sql.nodes.sql import Sql


def replacements_of(node: Sql, ctx: Context) -> Replacements | None:
    """Return the guard of a running node, if it needs one."""
    if node.if_exists != "replace":
        return None
    nodes = platform(ctx).upstream()
    configs = {id: each.config for id, each in nodes.items()} | {ctx.id: node}
    senders = {id: each.senders for id, each in nodes.items()}
    return Replacements(ctx) if replaces_with_increment(ctx.id, configs, senders) else None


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
    if builtin_type(node) != "sql":
        return False
    if node.engine != writer.engine or PurePath(node.database().file) != file:
        return False
    names = {unquoted(token).lower() for token in tokens_of(node.statements(), node.engine)}
    return table.rpartition(".")[2] in names
