"""`RunLineage`: the dropped, unmatched and source rows of a node in a run."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from pathlib import PurePath
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.formats.options import FilePart
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.formulas.windows import uses_other_rows
from vgd_kernel.features.tables.lineage.frames import Frames, file_read
from vgd_kernel.features.tables.lineage.links import Link, Positions, links_of
from vgd_kernel.features.tables.lineage.loops import LoopPaths, Loops
from vgd_kernel.features.tables.lineage.sent_tables import SentTable, sent_table, traceable_step
from vgd_kernel.features.tables.lineage.source_rows import SourceRows, Trace
from vgd_kernel.features.tables.lineage.tracing import (
    UNMATCHED_VIEWS,
    InputRows,
    Lineage,
    Output,
    upstream_first,
)
from vgd_kernel.features.tables.lineage.unmatched import partner_positions, unmatched_positions
from vgd_kernel.features.tables.nodes.read_table import ReadTable
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_objects
from vgd_kernel.features.tables.steps.row_relations import PairedRows, PairKeys
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.node_data import DataSource, NodeData
from vgd_kernel.toolkit.values.deferred import is_deferred
from vgd_kernel.toolkit.values.row_numbers import Jumps, jumps_of


def views_of(data: NodeData | None) -> tuple[str, ...]:
    """Return the views that a node offers: ``dropped``, ``unmatched-left``, ``unmatched-right``."""
    step = traceable_step(data)
    if step is None or data is None or not data.inputs:
        return ()
    try:
        relation = step.row_relation()
    except FlowError:  # its fields do not fit together, so it has failed
        return ()
    views = ["dropped"] if relation and relation.removes_rows else []
    if _keys_of(step):
        views += UNMATCHED_VIEWS
    return tuple(views)


class RunLineage(Lineage[SentTable]):
    """The lineage of one table of a run, which caches what it computes. Create it on its loop."""

    def __init__(
        self,
        source: DataSource,
        node: str,
        port: int = 0,
        number: int | None = None,
        loops: Loops | None = None,
    ) -> None:
        """Choose a message of an output by its ``number``; by default the last one."""
        self.table = sent_table(source, node, port, number)
        self._frames = Frames()
        self._links: dict[SentTable, list[Link]] = {}
        self._loops = LoopPaths(source, self.table, loops or {}, self._frames)

    @property
    def notes(self) -> list[str]:
        """Sentences about sources that have changed, and steps that may give other rows now."""
        return list(self._frames.notes)

    def left_out(self, view: str) -> InputRows[SentTable]:
        table, step = self.table, self.table.step
        if view == "dropped":
            if not table.inputs and not table.stop:
                raise self._refusal("is a source. If it has skipped rows, run.logs() names them")
            if step is None:
                raise self._refusal("is not a built-in table step, so its dropped rows are unknown")
            at = 0
            positions = self._links_of(table)[0].unused()
        else:
            if step is None or (keys := _keys_of(step)) is None:
                raise self._refusal("does not join on keys, so it has no unmatched rows")
            at = UNMATCHED_VIEWS.index(view)
            positions = unmatched_positions(step, keys, self._input_frames(table), at)
        self._note_changed_files()
        return InputRows(table.inputs[at], positions)

    def deciding_columns(self, table: SentTable, side: int) -> Collection[str]:
        assert table.step is not None, "only a step chooses rows"
        if keys := _keys_of(table.step):
            return keys.columns(self._input_frames(table))[side]
        return table.step.reads().columns or ()

    def pairs_rows(self, table: SentTable) -> bool:
        return table.step is not None and isinstance(table.step.row_relation(), PairedRows)

    def has_keys(self, table: SentTable) -> bool:
        return _keys_of(table.step) is not None

    def origin(self, table: SentTable) -> tuple[Output, Jumps] | None:
        if table.message is None:
            return None
        # No message has the number 0; the node may show another item than the traced one.
        number = 0 if table in self._loops.inner else table.message.number
        output = Output(table.node, table.port, number)
        return output, jumps_of(table.node, table.message.msg)

    def _input_frames(self, table: SentTable) -> list[pd.DataFrame]:
        return [self._frames.get(each) for each in table.inputs]

    def _refusal(self, reason: str) -> FlowError:
        table = self.table
        if table.step is None and traceable_step(table.data):
            return FlowError(f'The input of "{table.label}" is not known. Run the flow again.')
        return FlowError(f'Node "{table.label}" {reason}.')

    def trace(self, position: int | Iterable[int]) -> Trace:
        if self.table.message is None:
            raise FlowError(f'Node "{self.table.label}" has sent no table.')
        position = list(position) if isinstance(position, Iterable) else position
        self._loops.reset()
        while True:
            self._note_changed_files()
            trace = super().trace(position)
            path = upstream_first(self.table, self._followed_inputs)
            if not self._loops.enter(path, trace.positions):
                return self._with_items_merged(trace)

    def _with_items_merged(self, trace: Trace) -> Trace:
        """Give a node that is on the path for several items one source, and no positions."""
        counts = Counter(table.node for table in self._loops.inner)
        outside = {x.inputs[0].node for x in self._loops.links if x in self._loops.inner}
        repeated = {node for node, count in counts.items() if count > 1} - outside
        sources: dict[object, SourceRows] = {}
        for each in trace.sources:
            key = each.node if each.node in repeated else each.name
            if first := sources.get(key):
                sources[key] = replace(first, rows=pd.concat([first.rows, each.rows]))
            else:
                sources[key] = each
        positions = {node: rows for node, rows in trace.positions.items() if node not in repeated}
        return Trace(list(sources.values()), positions, trace.notes)

    def _row_count(self, table: SentTable) -> int:
        if table.step is not None:
            return len(self._links_of(table)[0].rows)
        return len(self._frames.get(table))

    def _links_of(self, table: SentTable) -> list[Link]:
        assert table.step is not None, "only a step has links"
        if table not in self._links:
            inputs = self._input_frames(table)
            result = self._frames.at_hand(table)
            if result is None:
                self._frames.note_clock(table)
            links = links_of(table.step, inputs, result)
            row_count, sent_count = len(links[0].rows), _sent_row_count(table, result)
            if sent_count not in (None, row_count):
                raise FlowError(
                    f'"{table.label}" now gives {counted(row_count, "row")} instead of '
                    f"{sent_count:,}, so its rows cannot be followed. Run the flow again."
                )
            self._links[table] = links
        return self._links[table]

    def _followed_inputs(self, table: SentTable) -> Sequence[SentTable]:
        return self._frames.inputs(table)

    def _follow(self, table: SentTable, positions: Positions) -> list[Positions]:
        if links := self._loops.links.get(table):
            return [link.follow(positions) for link in links]
        if table.step is None:  # it has passed the table on
            return [positions]
        rows = super()._follow(table, positions)
        if (keys := _keys_of(table.step)) and keys.hides_partners:
            rows[1] = partner_positions(keys, self._input_frames(table), rows[0])
        return rows

    def _stop(self, table: SentTable) -> str:
        if table.inputs and not self._frames.inputs(table):
            return "it has run again since, with another result"
        return table.stop

    def _reads_other_rows(self, table: SentTable) -> bool:
        relation = table.step.row_relation() if table.step else None
        if relation is None:
            return False
        syntaxes = (parse(formula) for formula in relation.formulas if formula.strip())
        calls = (call for syntax in syntaxes for call in syntax.find("call"))
        return relation.reads_other_rows or any(map(uses_other_rows, calls))

    def _note_changed_files(self) -> None:
        for table in upstream_first(self.table, lambda each: each.inputs):
            read = file_read(table)
            if read is not None and (files := read.changed_files()):
                self._frames.note(
                    f"{min(files).name} has changed since it was read. These are the rows and row "
                    "numbers that it had then."
                )

    def _source_name(self, table: SentTable) -> str:
        """Return a node's label; for an unnamed reader, that is its file without the folders."""
        config = table.config
        if isinstance(config, ReadTable) and not config.name and "://" not in config.path:
            return PurePath(config.path).name or table.label
        return table.label

    def _origin_key(self, table: SentTable) -> object:
        if table.latest is not None and self._frames.is_current(table):
            return table.node, id(table.latest.msg)
        return table

    def _file_parts(self, table: SentTable) -> Sequence[FilePart]:
        if not isinstance(table.config, ReadTable) or table.message is None:
            return ()
        payload: Any = table.message.msg.get("payload")
        if is_deferred(payload):
            parts: Sequence[FilePart] = payload.parts
            return parts
        if (read := file_read(table)) is None:
            self._frames.note(
                f'The rows of "{table.label}" are counted from 1, because their places in the '
                "file are no longer known."
            )
            return ()
        return read.parts

    def rows(self, table: SentTable, positions: Positions) -> pd.DataFrame:
        rows: pd.DataFrame = as_objects(self._frames.get(table).take(positions))
        return rows


def _sent_row_count(table: SentTable, result: pd.DataFrame | None) -> int | None:
    """Return the number of rows that a table had in the run, if that is known."""
    payload: Any = table.message.msg.get("payload") if table.message else None
    if is_deferred(payload):
        known_rows: int | None = payload.known_rows
        return known_rows
    return None if result is None else len(result)


def _keys_of(step: TableStep | None) -> PairKeys | None:
    relation = step.row_relation() if step else None
    return relation.keys if isinstance(relation, PairedRows) else None
