"""Leads a trace through *collect* into the retained tables of its items, and out of the loop."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from vgd_kernel.features.tables.lineage.frames import Frames
from vgd_kernel.features.tables.lineage.links import NO_ROW, Link, Positions
from vgd_kernel.features.tables.lineage.sent_tables import SentTable, sent_table
from vgd_kernel.features.tables.lineage.tracing import upstream_first
from vgd_kernel.features.tables.loops.items import group_positions
from vgd_kernel.features.tables.nodes.collect import Collect
from vgd_kernel.features.tables.nodes.for_each import ForEach
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.node_data import DataSource, NodeData, PortData
from vgd_kernel.toolkit.runtime.items import ItemRecord
from vgd_kernel.toolkit.security.redaction import redact

Loops = Mapping[str, Sequence[ItemRecord]]
"""The items of each loop that has run, by the ID of its start."""


@dataclass(frozen=True, slots=True)
class _ItemSource:
    nodes: Mapping[str, NodeData]

    def node_data(self, node: str, /) -> NodeData | None:
        return self.nodes.get(node)


@dataclass(frozen=True, slots=True)
class _Loop:
    """A loop that has run once.

    Attributes:
        outside: The table that its start got, and those that other nodes sent to its steps, by ID.
    """

    start: str
    by: Sequence[str]
    records: Sequence[ItemRecord]
    outside: Mapping[str, SentTable]


class LoopPaths:
    """Gives *collect* the inputs that are behind the traced rows; all items would be too many.

    Attributes:
        links: Those of the tables that have got inputs in this way.
        inner: The tables of the items.
    """

    def __init__(self, source: DataSource, last: SentTable, loops: Loops, frames: Frames) -> None:
        """Find the loops before a table. Call it on the run's loop."""
        self.links: dict[SentTable, list[Link]] = {}
        self.inner: set[SentTable] = set()
        self._frames = frames
        self._loops: dict[SentTable, _Loop] = {}
        pending = [last]
        while pending:
            for table in upstream_first(pending.pop(), lambda each: each.inputs):
                if isinstance(table.config, Collect):
                    table.stop = "the tables of its items are not known"
                    if loop := _loop_of(source, table, loops):
                        self._loops[table] = loop
                        pending += loop.outside.values()

    def reset(self) -> None:
        """Forget the items of an earlier trace."""
        for table in self._loops:
            table.inputs, table.stop = [], "the tables of its items are not known"
        self.links, self.inner = {}, set()

    def enter(self, path: Sequence[SentTable], positions: Mapping[str, Positions]) -> bool:
        """Add the items behind the rows of the last *collect* of a path that has none yet."""
        for table in reversed(path):
            if table in self._loops and table not in self.links:
                self.links[table] = []
                try:
                    self._enter(table, self._loops[table], positions[table.node])
                except FlowError as error:
                    table.stop = str(error)
                return True
        return False

    def _enter(self, table: SentTable, loop: _Loop, positions: Positions) -> None:
        row_count = len(self._frames.get(table))
        bounds = np.cumsum([0, *(x.rows or 0 for x in loop.records)])
        if bounds[-1] != row_count:  # another collect has the other rows
            return
        inputs, links = [], []
        for at in np.unique(np.searchsorted(bounds, positions, side="right") - 1).tolist():
            count = int(bounds[at + 1] - bounds[at])
            inputs.append(self._result(table.node, loop, at, count))
            rows = np.full(row_count, NO_ROW)
            rows[bounds[at] : bounds[at + 1]] = np.arange(count)
            links.append(Link(count, rows))
        table.inputs, table.stop, self.links[table] = inputs, "", links

    def _result(self, end: str, loop: _Loop, at: int, count: int) -> SentTable:
        """Return the table that an item has sent to *collect*, with those before it."""
        record = loop.records[at]
        nodes = record.data.nodes if record.data else {}
        label = redact(record.label)
        if end not in nodes:
            raise FlowError(
                f"the tables of the item {label} were not retained. To get them, repeat the item, "
                f"as with run.repeat_items([{at}])"
            )
        wire = _only(nodes[end].inputs)
        payload: Any = wire.last.msg.get("payload") if wire and wire.last else None
        if wire is None or not hasattr(payload, "columns"):
            raise FlowError(f"the result of the item {label} is not one table")
        result = sent_table(_ItemSource(nodes), wire.sender, wire.port, None)
        if len(self._frames.get(result)) != count:
            raise FlowError(f"the result of the item {label} is no longer known")
        for table in upstream_first(result, lambda each: each.inputs):
            self.inner.add(table)
            if (outer := loop.outside.get(table.node)) is None:
                continue
            self._frames.get(table)  # once it has an input, that would be taken for its rows
            frame = self._frames.get(outer)
            rows = np.arange(len(frame))
            if table.node == loop.start:
                rows = group_positions(frame, loop.by)[at] if loop.by else rows[at : at + 1]
            table.inputs, table.stop, self.links[table] = [outer], "", [Link(len(frame), rows)]
        return result


def _only(ports: Sequence[PortData]) -> PortData | None:
    """Return the port that had a message, if there was only one in all."""
    return max(ports, key=lambda x: x.count) if sum(x.count for x in ports) == 1 else None


def _loop_of(source: DataSource, end: SentTable, loops: Loops) -> _Loop | None:
    """Return the loop of a *collect*, unless its records may be those of another round."""
    for start, records in loops.items():
        nodes = next((x.data.nodes for x in records if x.data and end.node in x.data.nodes), None)
        data = source.node_data(start)
        if nodes is None or data is None or data.plan is None:
            continue
        config, rounds = data.plan.config, sum(wire.count for wire in data.inputs)
        if not isinstance(config, ForEach) or rounds > 1 or _only(end.data.outputs) is None:
            return None
        wires = {start: _only(data.inputs)} if config.over == "table" else {}
        senders = {id: wire.sender for id, wire in wires.items() if wire}
        for id, own in nodes.items():
            is_shared = id != start and own.plan and own.plan.entry["type"] == "vgd:stand in"
            if is_shared and (outer := source.node_data(id)):
                wires[id], senders[id] = _only(outer.outputs), id
        outside = {
            id: sent_table(source, senders[id], wire.port, None)
            for id, wire in wires.items()
            if wire and wire.last and senders[id]
        }
        return _Loop(start, config.by, records, outside)
    return None
