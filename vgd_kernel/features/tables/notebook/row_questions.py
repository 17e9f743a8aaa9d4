"""Answers the data panel's questions about dropped, unmatched, changed and traced rows.

| question | answer |
| --- | --- |
| ``data.counts`` | the numbers of a step's dropped or unmatched rows |
| ``data.refusal`` | the remedies of a node's last error, and the number of its rows |
| ``data.trace`` | the steps that lead to a row, with the number of its source rows at each |
| ``data.warned`` | the number of rows that each of a node's warnings is about |
| ``data.view`` | a summary of such rows, and a ``ref`` with which ``data.rows`` pages them |

Everything is computed on demand from the retained data. The next run discards it.
"""

import asyncio
import time
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Any, NamedTuple
from uuid import uuid4

from vgd_kernel.features.tables.inspection.changes import changes_view, pairing_of
from vgd_kernel.features.tables.inspection.refusals import describe_refusal
from vgd_kernel.features.tables.inspection.row_views import (
    RowView,
    left_out_view,
    refused_view,
    repeated_view,
    steps_of,
    traced_view,
    warned_view,
)
from vgd_kernel.features.tables.inspection.warned_rows import warned_rows
from vgd_kernel.features.tables.lineage.run_lineage import RunLineage, views_of
from vgd_kernel.features.tables.lineage.sent_tables import SentTable
from vgd_kernel.features.tables.lineage.source_rows import Trace
from vgd_kernel.features.tables.lineage.tracing import Lineage, Output
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.notebook.previous_results import PreviousResults, table_result
from vgd_kernel.services.inspection import Inspection, Questions
from vgd_kernel.services.inspection.node_data import ComputedTable, DataQuestions, port_of
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.deferred import is_deferred
from vgd_kernel.toolkit.values.row_numbers import jumps_of

MAX_VIEWS = 4
"""The number of recent views, and of recent traces, that can be paged. A canvas shows one."""

_TITLE_CELLS = 6


class _Traced(NamedTuple):
    lineage: Lineage[Any]
    trace: Trace


class RowQuestions(ABC):
    """The handlers for one canvas. They run on the engine's thread, and compute in others."""

    def __init__(self, data: DataQuestions) -> None:
        self._data = data
        self._views: dict[str, RowView] = {}
        self._traces: dict[str, _Traced] = {}

    @abstractmethod
    def _lineage(self, node: str, port: int = 0, number: int | None = None) -> Lineage[Any]: ...

    @abstractmethod
    def _left_out_kinds(self, node: str) -> Sequence[str]:
        """Return the kinds of dropped and unmatched rows that a node can have."""

    @abstractmethod
    async def _changes(self, node: str) -> RowView: ...

    def _has_inputs_in_memory(self, lineage: Lineage[Any]) -> bool:
        return True

    def questions(self) -> Questions:
        return Questions(
            {"data.counts": self.counts, "data.trace": self.trace, "data.view": self.view}
        )

    def _discard(self) -> None:
        self._views.clear()
        self._traces.clear()
        self._data.computed.clear()

    async def counts(self, node: str) -> dict[str, int | None]:
        """Count a step's dropped or unmatched rows. If that fails, `view` gives the reason."""
        counts: dict[str, int | None] = dict.fromkeys(self._left_out_kinds(node))
        if not counts:
            return counts
        try:
            lineage = self._lineage(node)
            if not self._has_inputs_in_memory(lineage):
                return counts  # merely selecting a node must not read large files
            for kind in counts:
                counts[kind] = len((await asyncio.to_thread(lineage.left_out, kind)).positions)
        except FlowError:
            return counts
        return counts

    async def view(self, node: str, kind: str, trace: str = "") -> dict[str, Any]:
        """Compute rows of a node: its ``changes``, or a kind of `counts`.

        The kinds ``traced`` and ``repeated`` need the ID of a ``trace``.
        """
        if kind == "changes":
            view = await self._changes(node)
        elif kind in ("traced", "repeated"):
            if trace not in self._traces:
                raise FlowError("This trace is out of date. Show the row's source rows again.")
            compute = traced_view if kind == "traced" else repeated_view
            traced = self._traces[trace]
            view = await asyncio.to_thread(compute, traced.lineage, traced.trace, node)
        elif kind in self._left_out_kinds(node):
            view = await asyncio.to_thread(left_out_view, self._lineage(node), kind)
        else:
            raise FlowError(f"This node has no {kind} rows.")
        return self._answer(view)

    def _answer(self, view: RowView) -> dict[str, Any]:
        notes = [redact(note) for note in view.notes]
        return {"ref": self._publish(view), "summary": redact(view.summary), "notes": notes}

    def _publish(self, view: RowView) -> str:
        """Let ``data.rows`` page a view, and return its ``ref``; empty if it has no rows."""
        if view.table is None:
            return ""
        ref = f"computed/{uuid4().hex}"
        self._views[ref] = view
        self._data.computed[ref] = ComputedTable(view.table, view.jumps)
        for old_ref in list(self._views)[:-MAX_VIEWS]:
            del self._views[old_ref], self._data.computed[old_ref]
        return ref

    async def trace(
        self,
        node: str,
        ref: str,
        row: int,
        *,
        sort: int | None = None,
        descending: bool = False,
        search: str = "",
    ) -> dict[str, Any]:
        """Trace the row at a place in a grid; the other arguments are those of ``data.rows``."""
        began_s, table = time.time(), self._data.view(node, ref)
        order: dict[str, Any] = {"sort": sort, "descending": descending, "search": search}
        position = await asyncio.to_thread(table.position, row, **order)
        window = await asyncio.to_thread(
            table.rows, range(position, position + 1), range(_TITLE_CELLS)
        )
        output, position = self._sent_row(node, ref, position)
        lineage = self._lineage(*output)
        trace = await asyncio.to_thread(lineage.trace, position)
        steps = await asyncio.to_thread(steps_of, lineage, trace)
        id = uuid4().hex
        self._traces[id] = _Traced(lineage, trace)
        for old_id in list(self._traces)[:-MAX_VIEWS]:
            del self._traces[old_id]
        return {
            "id": id,
            "time": began_s,
            "title": _title(window["cells"][0]),
            "steps": steps,
            "notes": [redact(note) for note in trace.notes],
        }

    def _sent_row(self, node: str, ref: str, position: int) -> tuple[Output, int]:
        """Return the output that has a row of a grid's table, and the row's position there."""
        if ref in self._views:
            view = self._views[ref]
            if view.output is None or view.positions[position] < 0:
                raise FlowError("Only a row that a step has in its current result can be traced.")
            return view.output, int(view.positions[position])
        sender, port = port_of(ref)
        is_output = ref.startswith("out/")
        if not is_output and not sender:
            raise FlowError("This table was sent directly to the node, so it has no source rows.")
        return Output(
            node if is_output else sender, port, self._data.find(node, ref).number
        ), position


class FlowRowQuestions(RowQuestions):
    """Answers from the retained data of a flow."""

    def __init__(self, inspection: Inspection, previous: PreviousResults) -> None:
        super().__init__(inspection.data)
        self._shown = inspection.shown
        self._previous = previous
        inspection.on_prepare(lambda run: self._discard())
        inspection.shown.on_choice.append(self._discard)

    def questions(self) -> Questions:
        questions = super().questions()
        questions.add({"data.refusal": self.refusal, "data.warned": self.warned})
        return questions

    def refusal(self, node: str) -> dict[str, Any]:
        return describe_refusal(self._last_error(node))

    def _last_error(self, node: str) -> VgdError | None:
        data = self._shown.node_data(node)
        return data.errors[-1].exception if data and data.errors else None

    async def warned(self, node: str, warnings: Sequence[str]) -> list[int]:
        """Count the rows of each of a node's warnings; 0 if it is not about cells."""
        rows = await asyncio.to_thread(warned_rows, self._lineage(node).table, warnings)
        return [len(each.positions) if each else 0 for each in rows]

    async def view(
        self, node: str, kind: str, trace: str = "", warning: str = ""
    ) -> dict[str, Any]:
        """Also compute the kinds ``refused`` and ``warned``, which needs a ``warning``."""
        if kind == "refused":
            return self._answer(refused_view(self._last_error(node)))
        if kind != "warned":
            return await super().view(node, kind, trace)
        return self._answer(await asyncio.to_thread(warned_view, self._lineage(node), warning))

    def _lineage(self, node: str, port: int = 0, number: int | None = None) -> RunLineage:
        return RunLineage(self._shown, node, port, number, self._shown.items)

    def _left_out_kinds(self, node: str) -> Sequence[str]:
        return views_of(self._shown.node_data(node))

    def _has_inputs_in_memory(self, lineage: Lineage[SentTable]) -> bool:
        return all(map(_is_in_memory, lineage.table.inputs))

    async def _changes(self, node: str) -> RowView:
        previous, result = self._previous.get(node), table_result(self._shown.node_data(node))
        if previous is None or result is None:
            return RowView(
                "There is no previous result. After you edit this step or one before it, its "
                "changes appear here."
            )
        if previous.message is None or result.omitted:
            return RowView("This table is too large to keep for a comparison.")
        if previous.message.msg is result.msg:
            return RowView("This step has not run since the edit. Run it to see its changes.")
        before, after = previous.message.msg["payload"], result.msg["payload"]
        if is_deferred(before) or is_deferred(after):
            return RowView("This table is streamed from its files, so its previous rows are gone.")
        pairing = pairing_of(self._shown, node, previous.edited)
        output, jumps = Output(node, 0, result.number), jumps_of(node, result.msg)
        return await asyncio.to_thread(changes_view, before, after, pairing, output, jumps)


def _is_in_memory(table: SentTable) -> bool:
    message = table.message
    return not (message is None or message.omitted or is_deferred(message.msg.get("payload")))


def _title(cells: Sequence[str | list[str]]) -> str:
    return " · ".join(cell if isinstance(cell, str) else "empty" for cell in cells)
