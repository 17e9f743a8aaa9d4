"""Plans the edits that let the steps after a renamed column use its new name."""

from collections.abc import Callable, Collection, Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from typing import Any

from vgd_kernel.features.tables.inspection.column_references import (
    Renames,
    output_renames,
    renamed_fields,
    renames_between,
)
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.nodes.pipe import Pipe
from vgd_kernel.features.tables.nodes.report import Report
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.wiring import reachable, wires_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import Registry

Fields = Mapping[str, Any]

InputColumns = Callable[[Fields], Mapping[str, Collection[str]]]
"""Returns the columns of a step's known tables: "" is the first, and "right" a join's second."""

_WITH_DECLARED_COLUMNS = ("plot", "write table")
"""Types besides the table steps whose forms declare all the columns that they read."""


def plan_renames(
    flow: Sequence[Fields], before: Fields, registry: Registry, input_columns: InputColumns
) -> dict[str, Any]:
    """Return what follows from the edit of a step, which the flow already has.

    Returns:
        ``renames`` by old name, the ``changes`` of the later steps by ID, and the labels of the
        steps that need a ``manual`` check. The steps after those are left alone.
    """
    planner = _Planner(flow, registry, input_columns)
    renames = planner.follow(before)
    return {"renames": renames, "changes": planner.changes, "manual": planner.manual}


class _Planner:
    def __init__(
        self, flow: Sequence[Fields], registry: Registry, input_columns: InputColumns
    ) -> None:
        self._entries = {entry["id"]: entry for entry in flow}
        self._registry = registry
        self._input_columns = input_columns
        self._senders: dict[str, set[str]] = {id: set() for id in self._entries}
        for id in self._entries:
            for target in self._targets(id):
                self._senders[target].add(id)
        self.changes: dict[str, Fields] = {}
        self.manual: list[str] = []

    def _targets(self, id: str) -> list[str]:
        return [target for _, target in wires_of(self._entries[id]) if target in self._entries]

    def follow(self, before: Fields) -> dict[str, str]:
        """Rewrite the steps after an edited one, and return the renames of that edit."""
        start, cls = before["id"], self._registry.get(before["type"])
        if cls is None or start not in self._entries:
            return {}
        old, new = cls.load(before), cls.load(self._entries[start])
        has_new_rules = getattr(old, "name_rules", []) != getattr(new, "name_rules", [])
        columns = self._input_columns(self._entries[start]).get("", ()) if has_new_rules else ()
        renames = renames_between(old, new, columns)
        if not renames:
            return renames
        outputs: dict[str, Renames] = {start: renames}
        for id in self._steps_after(start):
            inputs = {sender: outputs.get(sender, {}) for sender in self._senders[id]}
            if not any(inputs.values()):
                continue
            entry = self._entries[id]
            try:
                outputs[id] = self._rewrite(entry, inputs)
            except FlowError:
                self.manual.append(node_label(entry, self._registry.get(entry["type"])))
        return renames

    def _steps_after(self, start: str) -> list[str]:
        later = reachable([start], self._targets)[1:]
        graph = {id: self._senders[id].intersection(later) for id in later}
        try:
            return list(TopologicalSorter(graph).static_order())
        except CycleError:
            return later

    def _rewrite(self, entry: Fields, inputs: Mapping[str, Renames]) -> Renames:
        """Record the changes of a step, and return the renames in its output.

        Raises:
            FlowError: It cannot be rewritten.
        """
        renames, *others = inputs.values()
        is_uniform = all(each == renames for each in others)
        if entry["type"] == "junction" and is_uniform:
            return renames
        cls = self._registry.get(entry["type"])
        if cls is None:
            raise FlowError("The node type is unknown.")
        if builtin_type(cls) == "debug":
            return {}
        node = cls.load(entry)
        if isinstance(node, Report):
            self._rewrite_formats(entry, node, inputs)
            return {}
        if isinstance(node, JoinTables) and node.how != "append":
            return self._rewrite_join(entry, node, inputs)
        is_step = isinstance(node, TableStep) and bool(builtin_type(cls))
        if isinstance(node, Pipe) or not (is_step or builtin_type(cls) in _WITH_DECLARED_COLUMNS):
            raise FlowError("The node does not declare the columns that it reads.")
        if not is_uniform:
            raise FlowError("Only some of its input tables have the new name.")
        if fields := renamed_fields(node, renames):
            self.changes[entry["id"]] = fields
        return output_renames(node, cls.load({**entry, **fields}), renames)

    def _rewrite_formats(self, entry: Fields, node: Report, inputs: Mapping[str, Renames]) -> None:
        """Let a report's formats follow their columns, in whichever of its tables."""
        renames = {old: new for each in inputs.values() for old, new in each.items()}
        columns = [renames.get(row.column, row.column) for row in node.formats]
        named = [column for column in columns if column]
        if len(set(named)) < len(named):
            raise FlowError("The new name has a format already.")
        if any(row.column in renames for row in node.formats):
            rows = zip(node.formats, columns, strict=True)
            formats = [{**row.model_dump(), "column": column} for row, column in rows]
            self.changes[entry["id"]] = {"formats": formats}

    def _rewrite_join(
        self, entry: Fields, node: JoinTables, inputs: Mapping[str, Renames]
    ) -> Renames:
        firsts = [renames for sender, renames in inputs.items() if sender != node.right]
        columns = self._input_columns(entry)
        if node.right not in inputs or len(firsts) != 1 or len(columns) < 2:
            raise FlowError("The tables of the join are not known.")
        first, second = firsts[0], inputs[node.right]
        first_columns = _earlier_names(columns[""], first)
        second_columns = _earlier_names(columns["right"], second)
        common = [name for name in first_columns if name in second_columns]
        pairs = [(key.column, key.other or key.column) for key in node.keys if key.column]
        if not pairs and node.how != "cross":
            pairs = [(name, name) for name in common]
        renamed = [(first.get(left, left), second.get(right, right)) for left, right in pairs]
        if renamed != pairs:
            keys = [{"column": a, "other": "" if a == b else b} for a, b in renamed]
            self.changes[entry["id"]] = {"keys": keys}
        if node.how in ("semi", "anti"):
            return first
        # in the result, a name that both tables had belongs to the first one
        return {old: new for old, new in second.items() if old not in common} | dict(first)


def _earlier_names(columns: Collection[str], renames: Renames) -> list[str]:
    old_names = {new: old for old, new in renames.items()}
    return [old_names.get(name, name) for name in columns]
