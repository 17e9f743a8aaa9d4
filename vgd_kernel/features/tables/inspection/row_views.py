"""Presents dropped, unmatched and traced rows as tables and sentences for the data panel."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import PurePath
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.inspection.refusals import rows_of_error
from vgd_kernel.features.tables.inspection.warned_rows import warned_rows
from vgd_kernel.features.tables.lineage.links import Positions
from vgd_kernel.features.tables.lineage.run_lineage import RunLineage
from vgd_kernel.features.tables.lineage.source_rows import SourceRows, Trace
from vgd_kernel.features.tables.lineage.tracing import Lineage, Output, TracedTable, upstream_first
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.services.inspection.table_view import TableView
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.row_numbers import Jumps


@dataclass(frozen=True, slots=True)
class RowView:
    """Rows that were computed on demand.

    Attributes:
        summary: A sentence about them, or about why there are none.
        table: None if there are none.
        jumps: Their lines in the file.
        output: The message that they were taken from; None for the rows of a source.
        positions: The position of each in that message's table, or -1 if it is not in it.
    """

    summary: str
    table: TableView | None = None
    jumps: Jumps = ()
    output: Output | None = None
    positions: Positions | Sequence[int] = ()
    notes: Sequence[str] = ()


def left_out_view[T: TracedTable](lineage: Lineage[T], kind: str) -> RowView:
    """Return the rows that a step has dropped, or those of a join's side that have no match."""
    left_out = lineage.left_out(kind)
    count, label = len(left_out.positions), lineage.table.label
    amount = counted(count, "row") if count else "no rows"
    if kind == "dropped":
        summary = f'"{label}" dropped {amount}.'
    else:
        verb = "has" if count == 1 else "have"
        summary = f'{amount.capitalize()} from "{left_out.table.label}" {verb} no match.'
    columns = lineage.deciding_columns(lineage.table, 1 if kind == "unmatched-right" else 0)
    return _rows_of(lineage, left_out.table, left_out.positions, summary, lineage.notes, columns)


def warned_view(lineage: RunLineage, warning: str) -> RowView:
    """Return the rows with the cells that one of a node's warnings is about."""
    [rows] = warned_rows(lineage.table, [warning])
    if rows is None:
        return RowView("The rows of this warning are not known. Run the flow again.")
    summary = f'{counted(len(rows.positions), "row")} from "{rows.table.label}"'
    return _rows_of(lineage, rows.table, rows.positions, summary, first_columns=rows.columns)


def refused_view(error: VgdError | None) -> RowView:
    """Return the rows that have made a step fail."""
    rows, jumps = rows_of_error(error)
    if rows is None:
        return RowView("No rows make this step fail.")
    summary = counted(rows.count, "row")
    if len(rows.table) < rows.count:
        summary = f"The first {len(rows.table):,} of {summary}"
    return RowView(summary, TableView(moved_to_front(rows.table, [rows.column])), jumps)


def repeated_view[T: TracedTable](lineage: Lineage[T], trace: Trace, node: str) -> RowView:
    """Return the rows of a join's second table whose key has made it repeat traced rows."""
    join = _tables_on_path(lineage, trace).get(node)
    repeats = None if join is None else lineage.repeats(join, trace.positions[node])
    if join is None or repeats is None:
        raise FlowError("This node has not repeated any of the traced rows.")
    table, positions = repeats.matches.table, repeats.matches.positions
    summary = f'{counted(len(positions), "row")} from "{table.label}" have a duplicate key.'
    keys = lineage.deciding_columns(join, 1)
    return _rows_of(lineage, table, positions, summary, first_columns=keys)


def traced_view[T: TracedTable](lineage: Lineage[T], trace: Trace, node: str) -> RowView:
    """Return the rows of a node that are behind a traced row."""
    if source := _sources(trace).get(node):
        return _source_view(source)
    table = _tables_on_path(lineage, trace).get(node)
    if table is None:
        raise FlowError("This node is not on the path of the traced row.")
    positions = trace.positions[node]
    summary = f'{counted(len(positions), "row")} after "{table.label}"'
    return _rows_of(lineage, table, positions, summary)


def _rows_of[T: TracedTable](
    lineage: Lineage[T],
    table: T,
    positions: Positions,
    summary: str,
    notes: Sequence[str] = (),
    first_columns: Collection[str] = (),
) -> RowView:
    origin = lineage.origin(table)
    if not len(positions) or origin is None:
        return RowView(summary, notes=notes)
    rows = TableView(moved_to_front(lineage.rows(table, positions), first_columns))
    output, jumps = origin
    return RowView(summary, rows, jumps, output, positions, notes)


def moved_to_front(rows: pd.DataFrame, columns: Collection[str]) -> pd.DataFrame:
    """Put some columns first, because a narrow panel shows only two or three."""
    order = sorted(range(len(rows.columns)), key=lambda at: str(rows.columns[at]) not in columns)
    return rows.iloc[:, order]


def _source_view(source: SourceRows) -> RowView:
    """Name a single file and sheet in the summary, and several in columns."""
    rows = source.rows
    if rows.empty:
        return RowView(f'No row of "{source.name}" is behind this row.')
    *places, numbers = (rows.index.get_level_values(at) for at in range(rows.index.nlevels))
    table = rows.set_axis(numbers.rename(None) - 1)  # the grid shows the index plus one
    place = _single_place(source)
    if place is None:
        columns = pd.DataFrame({each.name: each for each in places}, index=table.index)
        table = pd.concat([columns, table], axis=1) if places else table
    summary = f"{counted(len(rows), 'row')} of {place or source.name}"
    return RowView(summary, TableView(table), jumps=[(0, 1)] if places else ())


def _single_place(source: SourceRows) -> str | None:
    """Return the file and sheet of a source's rows, if they are all from the same."""
    index = source.rows.index
    levels = [index.get_level_values(at).unique() for at in range(index.nlevels - 1)]
    if not levels or any(len(values) != 1 for values in levels):
        return None
    file, *sheet = (str(values[0]) for values in levels)
    name = PurePath(file).name
    return f"{name}, sheet {sheet[0]}" if sheet else name


def steps_of[T: TracedTable](lineage: Lineage[T], trace: Trace) -> list[dict[str, Any]]:
    """Return the path of a trace as JSON: its sources in their order, and then its steps."""
    sources, tables, counts = _sources(trace), _tables_on_path(lineage, trace), trace.counts
    steps: list[dict[str, Any]] = []
    for node, source in sources.items():
        name = redact(_single_place(source) or source.name)
        steps.append({"node": node, "count": len(source.rows), "source": name, "grown_from": None})
    for node, table in tables.items():
        if node in sources:
            continue
        inputs = table.inputs[:1] if lineage.pairs_rows(table) else table.inputs
        received = sum(counts.get(each.node, 0) for each in inputs)
        grown_from = received if 0 < received < counts[node] else None
        steps.append(
            {"node": node, "count": counts[node], "source": None, "grown_from": grown_from}
        )
        if repeats := lineage.repeats(table, trace.positions[node]):
            steps[-1]["repeated"] = repeats.count
    return steps


def _sources(trace: Trace) -> dict[str, SourceRows]:
    return {source.node: source for source in trace.sources}


def _tables_on_path[T: TracedTable](lineage: Lineage[T], trace: Trace) -> dict[str, T]:
    tables = upstream_first(lineage.table, lambda table: table.inputs)
    return {table.node: table for table in tables if table.node in trace.positions}
