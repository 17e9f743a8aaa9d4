"""Finds the group key of the table that reaches a chart, from the settings of the earlier steps."""

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.features.tables.steps.row_relations import GroupedRows
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.model import Node
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError

Senders = Callable[[str], Mapping[str, Node | None]]
"""Returns the configs of the nodes that are wired to a node, by ID."""


def group_key(id: str, senders_of: Senders) -> str:
    """Return the only key of the last grouping before a node; empty if it has none or several."""
    later_steps: dict[str, Any] = {}
    while True:
        senders = dict(senders_of(id))
        if builtin_type(later_steps.get(id)) == "join tables":
            senders.pop(later_steps[id].right, None)  # the second table only adds columns
        if len(senders) != 1:
            return ""
        [(id, step)] = senders.items()
        if id in later_steps or not _hands_on_rows(step):
            return ""
        try:
            if isinstance(step, TableStep) and isinstance(step.row_relation(), GroupedRows):
                keys = step.result_keys()
                return _renamed(keys[0], later_steps) if len(keys) == 1 else ""
        except FlowError:  # the step reports its invalid formula itself
            return ""
        later_steps[id] = step


def _hands_on_rows(step: Node | None) -> bool:
    """Return whether a node's output is known to come from its input, unlike that of code."""
    if step is None:
        return False
    is_table_node = isinstance(step, TableStep) or builtin_type(step) == "write table"
    return is_table_node or step.spec.passes_through


def _renamed(key: str, later_steps: Mapping[str, Any]) -> str:
    for step in reversed(list(later_steps.values())):
        if builtin_type(step) == "select columns":
            key = step.new_name(key)
    return key
