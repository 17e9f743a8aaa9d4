"""Tells the grid which columns are amounts and which are keys, as a report knows it."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from vgd_kernel.features.tables.reports.column_roles import ColumnRoles, role_in_text, roles_by_node
from vgd_kernel.services.inspection.node_data import DataSource
from vgd_kernel.services.inspection.table_view import RoleOf


class _Step(NamedTuple):
    config: Any
    senders: Sequence[str]


def number_roles(source: DataSource, node: str) -> RoleOf:
    """Return the roles of the columns that a node has sent."""
    steps: dict[str, _Step] = {}
    ids = [node]
    for id in ids:
        if id not in steps:
            data = source.node_data(id)
            senders = [port.sender for port in data.inputs if port.sender] if data else []
            steps[id] = _Step(data.plan.config if data and data.plan else None, senders)
            ids += senders
    roles = roles_by_node(steps).get(node, ColumnRoles())
    return lambda name: role_in_text(name, roles.of(name))
