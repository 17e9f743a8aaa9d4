"""Serves the data panel from a recording: the table of each step, and its rows."""

import asyncio
import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Any
from weakref import WeakKeyDictionary

import pandas as pd

from vgd_kernel.features.tables.inspection.changes import Pairing, changes_view
from vgd_kernel.features.tables.inspection.row_views import RowView
from vgd_kernel.features.tables.lineage.links import Positions
from vgd_kernel.features.tables.lineage.tracing import Output
from vgd_kernel.features.tables.notebook.row_questions import RowQuestions
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.features.tables.watching.file_lines import row_lines
from vgd_kernel.features.tables.watching.findings import findings_of, summed
from vgd_kernel.features.tables.watching.relations import relation_of
from vgd_kernel.features.tables.watching.relations.request import as_frame
from vgd_kernel.features.tables.watching.step_lineage import (
    StepLineage,
    WatchedTable,
    finding_view,
    table_of,
    views_of,
)
from vgd_kernel.features.tables.watching.steps import Recording, Step, Table, turn_text
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.node_data import (
    DataQuestions,
    NodeData,
    PortData,
    RetainedMessage,
)
from vgd_kernel.services.inspection.table_view import TableView

_STALE = "Stale: a cell before this step has run again. Run this step's cell to update it."
_INPUT_GONE = "An input of this step is no longer in memory."


class RecordedData:
    """The `DataSource` of a recording."""

    def __init__(self, recording: Recording) -> None:
        self._recording = recording
        self._times_s: WeakKeyDictionary[Step, float] = WeakKeyDictionary()

    def note_new_steps(self) -> None:
        """Give the new steps a time, by which the panel notices that a table has changed."""
        for step in self._recording.steps:
            self._times_s.setdefault(step, time.time())

    def steps_at(self, node: str) -> list[Step]:
        """Return the steps that a node shows, one for each output; a loop may have several."""
        return [step for step in self._recording.steps if node in (step.node, step.id)]

    def repeated(self) -> dict[str, list[Step]]:
        return self._recording.repeated()

    def step(self, node: str, port: int = 0) -> Step:
        """Return the step of an output, or the replaced one that a stale step has read."""
        steps = self.steps_at(node) or [
            earlier
            for step in self._recording.steps
            for earlier in step.ancestors()
            if WatchedTable(earlier).node == node
        ]
        if port >= len(steps):
            raise FlowError("This step has been replaced, because its cell has run again.")
        return steps[port]

    def node_data(self, node: str, /) -> NodeData | None:
        """Return the tables of a node.

        Raises:
            FlowError: Its tables are gone.
        """
        steps = self.steps_at(node)
        if not steps:
            return None
        if steps[0].operation.kind == "missed":
            table_of(steps[0])  # raises the reason
        outputs = [self._port(step, port) for port, step in enumerate(steps)]
        if not any(outputs):
            raise FlowError(
                f"This step's table of {counted(steps[0].row_count, 'row')} is no longer in "
                "memory, because newer tables have taken its place. Run its code again to see it."
            )
        sources = dict.fromkeys(source for step in steps for source in step.inputs)
        senders = self._senders()
        inputs = [
            self._port(source, *senders.get(source, (0, WatchedTable(source).node)))
            for source in sources
        ]
        notes = [_STALE if steps[0].is_stale else "", "" if all(inputs) else _INPUT_GONE]
        return NodeData(
            inputs=[port for port in inputs if port],
            outputs=[port for port in outputs if port],
            note=" ".join(filter(None, notes)),
        )

    def _senders(self) -> dict[Step, tuple[int, str]]:
        """Return the output and the node that show each current step."""
        senders: dict[Step, tuple[int, str]] = {}
        counts = Counter[str]()
        for step in self._recording.steps:
            senders[step] = counts[step.node], step.node
            counts[step.node] += 1
        return senders

    def _port(self, step: Step, port: int, sender: str = "") -> PortData | None:
        table = step.table
        if table is None:
            return None
        time_s = self._times_s.get(step, 0.0)
        message = RetainedMessage({"payload": table}, time_s=time_s, jumps=row_lines(step))
        return PortData(1, [message], port, sender)


class StepRowQuestions(RowQuestions):
    """Answers from a recording. ``data.view`` also has the kind ``finding``, with an ``index``.

    The outputs of a loop's node are its turns. Its other views have the rows of all turns.
    """

    def __init__(self, data: DataQuestions, source: RecordedData) -> None:
        super().__init__(data)
        self._source = source

    def _lineage(self, node: str, port: int = 0, number: int | None = None) -> StepLineage:
        return StepLineage(self._source.step(node, port))

    def _left_out_kinds(self, node: str) -> tuple[str, ...]:
        return views_of(self._source.step(node))

    async def counts(self, node: str) -> dict[str, int | None]:
        totals: dict[str, int | None] = {}
        for id in [step.id for step in self._source.repeated().get(node, ())] or [node]:
            for kind, count in (await super().counts(id)).items():
                total = totals.get(kind, 0)
                totals[kind] = None if count is None or total is None else total + count
        return totals

    async def trace(self, node: str, ref: str, row: int, **order: Any) -> dict[str, Any]:
        """Give the turns on the path one item for their node, and one for each of its sources."""
        answer = await super().trace(node, ref, row, **order)
        nodes = {step.id: id for id, steps in self._source.repeated().items() for step in steps}
        by_node: dict[str, list[dict[str, Any]]] = {}
        for item in answer["steps"]:
            if item["count"] or item["node"] not in nodes:
                by_node.setdefault(nodes.get(item["node"], item["node"]), []).append(item)
        items: list[dict[str, Any]] = []
        for id, turns in by_node.items():
            if len(turns) == 1:
                items.append(turns[0] | {"node": id})
            else:
                count = sum(item["count"] for item in turns)
                items += [item for item in turns if item["source"] is not None]
                items.append({"node": id, "count": count, "source": None, "grown_from": None})
        return answer | {"steps": items}

    async def view(self, node: str, kind: str, trace: str = "", index: int = 0) -> dict[str, Any]:
        if kind == "finding":
            return self._answer(await asyncio.to_thread(self._finding, node, index))
        turns = self._source.repeated().get(node, [])
        positions = self._traces[trace].trace.positions if trace in self._traces else {}
        if kind in ("traced", "repeated"):
            turns = [step for step in turns if len(positions.get(step.id, ()))]
        if len(turns) < 2 or kind == "changes":
            return await super().view(turns[0].id if len(turns) == 1 else node, kind, trace)
        if kind == "traced":
            return self._answer(await asyncio.to_thread(_traced_turns, turns, positions))
        return self._answer(await asyncio.to_thread(_left_out_turns, turns, kind))

    def _finding(self, node: str, index: int) -> RowView:
        steps = self._source.steps_at(node)
        if len(steps) > 1 and steps[0].turn:
            for each in summed((step, findings_of(step)) for step in steps)[index : index + 1]:
                if len(each.parts) == 1:
                    return replace(finding_view(each.parts[0][1]), summary=each.text)
                return _by_turn([(step, part.rows()) for step, part in each.parts], each.text)
        else:
            findings = [finding for step in steps for finding in findings_of(step) or ()]
            if index < len(findings):
                return finding_view(findings[index])
        return RowView("This step no longer has that finding.")

    async def _changes(self, node: str) -> RowView:
        step = self._source.step(node)
        if step.previous is None:
            return RowView(
                "There is no previous result. After this step's cell runs again, its changes "
                "appear here."
            )
        before, after = step.previous.table, step.table
        if before is None or after is None:
            return RowView("The previous table is no longer in memory.")
        view = await asyncio.to_thread(_changes_between, before, after, step)
        if len(self._source.repeated().get(node, ())) > 1:
            return replace(view, notes=[*view.notes, f"Only turn {turn_text(step)} is compared."])
        return view


def _traced_turns(turns: list[Step], positions: Mapping[str, Positions]) -> RowView:
    tables = ((step, as_frame(table_of(step))) for step in turns)
    return _by_turn([(step, table.take(positions[step.id])) for step, table in tables])


def _left_out_turns(turns: list[Step], kind: str) -> RowView:
    parts = []
    for step in turns:
        if kind in views_of(step) or not relation_of(step).links:  # the latter raises the reason
            lineage = StepLineage(step)
            left_out = lineage.left_out(kind)
            parts.append((step, lineage.rows(left_out.table, left_out.positions)))
    return _by_turn(parts)


def _by_turn(parts: list[tuple[Step, pd.DataFrame]], summary: str = "") -> RowView:
    """Return the rows of several turns as one table, whose first column says which."""
    parts = [(step, rows) for step, rows in parts if len(rows)]
    if not parts:
        return RowView("No turn has such rows.")
    table = pd.concat([rows for _, rows in parts])
    turns = [turn_text(step) for step, rows in parts for _ in range(len(rows))]
    table.insert(0, "turn", turns, allow_duplicates=True)
    summary = summary or f"{counted(len(table), 'row')} in {counted(len(parts), 'turn')}"
    return RowView(summary, TableView(table))


def _changes_between(before: Table, after: Table, step: Step) -> RowView:
    """Pair rows by their index if it has labels, or else by the keys of their groups."""
    old, new = _with_index_columns(before), _with_index_columns(after)
    keys = [str(name) for name in new.columns[: new.shape[1] - pd.DataFrame(after).shape[1]]]
    relation = relation_of(step)
    if not keys and relation.name == "grouped" and relation.keys:
        keys = list(relation.keys[0])
    # two indexes that merely count their rows say nothing about which rows are the same
    is_renumbered = len(old) != len(new) and _counts_rows(old) and _counts_rows(new)
    pairing = Pairing(tuple(keys), has_stable_index=not is_renumbered)
    output = Output(step.id, 0, None)
    return changes_view(old, new, pairing, output, row_lines(step), since="the cell's previous run")


def _with_index_columns(table: Table) -> pd.DataFrame:
    frame = pd.DataFrame(table)
    is_numbered = frame.index.names == [None] and frame.index.dtype.kind in "iu"
    return frame if is_numbered else frame.reset_index(allow_duplicates=True)


def _counts_rows(table: pd.DataFrame) -> bool:
    return table.index.equals(pd.RangeIndex(len(table)))
