"""`StepLineage`: the dropped, unmatched and source rows of a watched step."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import PurePath
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.formats.options import FilePart
from vgd_kernel.features.tables.inspection.row_views import RowView, moved_to_front
from vgd_kernel.features.tables.lineage.links import Link, Positions
from vgd_kernel.features.tables.lineage.tracing import UNMATCHED_VIEWS, InputRows, Lineage, Output
from vgd_kernel.features.tables.watching.file_lines import file_part, row_lines
from vgd_kernel.features.tables.watching.findings import Finding
from vgd_kernel.features.tables.watching.relations import relation_of
from vgd_kernel.features.tables.watching.relations.relation import Relation
from vgd_kernel.features.tables.watching.relations.request import GONE, as_frame
from vgd_kernel.features.tables.watching.steps import Step
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.table_view import TableView
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.row_numbers import Jumps

_LABEL_CHARACTERS = 40


@dataclass(frozen=True, slots=True)
class WatchedTable:
    """A step on the path of a trace."""

    step: Step

    @property
    def node(self) -> str:
        # After a rerun, an earlier step with the same ID may be on the same path.
        return f"{self.step.id}/{id(self.step)}" if self.step.is_replaced else self.step.id

    @property
    def label(self) -> str:
        return label_of(self.step)

    @property
    def inputs(self) -> list[WatchedTable]:
        """The tables that a trace follows to."""
        if _stop_reason(self.step):
            return []
        return [WatchedTable(step) for step in relation_of(self.step).inputs]


def label_of(step: Step) -> str:
    """Return a step's variable, or else the beginning of its code."""
    text = step.variable or " ".join(redact(step.code).split())
    return text if len(text) <= _LABEL_CHARACTERS else f"{text[: _LABEL_CHARACTERS - 1]}…"


def table_of(step: Step) -> Any:
    """Return a step's recorded table or Series, which must not be changed."""
    table = step.table
    if step.operation.kind == "missed":
        raise FlowError(f'"{label_of(step)}" ran in code that was not watched, so it has no table.')
    if table is None:
        raise FlowError(
            f'The table of "{label_of(step)}" was dropped to save memory. Run its code again.'
        )
    return table


def _stop_reason(step: Step) -> str:
    relation = relation_of(step)
    is_gone = any(each.table is None for each in relation.inputs)
    return GONE if is_gone or len(relation.links) < len(relation.inputs) else relation.reason


def views_of(step: Step) -> tuple[str, ...]:
    """Return the views that a step offers: ``dropped`` and the `UNMATCHED_VIEWS`. It blocks."""
    relation = relation_of(step)
    if not relation.links:
        return ()
    has_dropped = relation.name == "chosen" or len(relation.links[0].unused())
    return (*(["dropped"] if has_dropped else []), *(UNMATCHED_VIEWS if relation.matches else ()))


def finding_view(finding: Finding) -> RowView:
    """Return the rows of a finding for the data panel."""
    try:
        rows = finding.rows()
    except FlowError as error:
        return RowView(finding.text, notes=[str(error)])
    view, step = TableView(moved_to_front(rows, finding.columns)), finding.table
    if step is None or step.table is None:
        notes = [f"Their table was dropped to save memory, and {len(rows):,} of them were kept."]
        return RowView(finding.text, view, notes=notes if len(rows) < finding.count else ())
    return RowView(finding.text, view, row_lines(step), _output_of(step), finding.positions)


def _output_of(step: Step) -> Output:
    return Output(WatchedTable(step).node, 0, None)


class StepLineage(Lineage[WatchedTable]):
    """The lineage of one watched step, whose links are those of the steps' relations."""

    def __init__(self, step: Step) -> None:
        self.table = WatchedTable(step)

    @property
    def notes(self) -> list[str]:
        if not self.table.step.is_stale:
            return []
        return ["An earlier cell has run again since. These are the rows that this step had."]

    def rows(self, table: WatchedTable, positions: Positions) -> pd.DataFrame:
        rows: pd.DataFrame = as_frame(table_of(table.step)).take(positions)
        return rows

    def left_out(self, view: str) -> InputRows[WatchedTable]:
        table, relation = self.table, relation_of(self.table.step)
        if reason := _stop_reason(table.step):
            raise FlowError(f'The rows of "{table.label}" cannot be followed, because {reason}.')
        if not relation.inputs:
            raise FlowError(f'"{table.label}" is a source, so it has received no rows.')
        if view == "dropped":
            return InputRows(table.inputs[0], relation.links[0].unused())
        if not relation.matches:
            raise FlowError(f'"{table.label}" does not merge on keys, so it has no unmatched rows.')
        side = UNMATCHED_VIEWS.index(view)
        return InputRows(table.inputs[side], relation.matches[side].unused())

    def deciding_columns(self, table: WatchedTable, side: int) -> Collection[str]:
        keys = _relation(table).keys
        return keys[side] if keys else ()

    def pairs_rows(self, table: WatchedTable) -> bool:
        return _relation(table).name == "paired"

    def has_keys(self, table: WatchedTable) -> bool:
        return bool(table.inputs and _relation(table).matches)

    def origin(self, table: WatchedTable) -> tuple[Output, Jumps]:
        return _output_of(table.step), row_lines(table.step)

    def _row_count(self, table: WatchedTable) -> int:
        return table.step.row_count

    def _links_of(self, table: WatchedTable) -> Sequence[Link]:
        return _relation(table).links

    def _followed_inputs(self, table: WatchedTable) -> Sequence[WatchedTable]:
        return table.inputs

    def _stop(self, table: WatchedTable) -> str:
        return _stop_reason(table.step)

    def _reads_other_rows(self, table: WatchedTable) -> bool:
        return _relation(table).reads_other_rows

    def _source_name(self, table: WatchedTable) -> str:
        paths = [use.path for use in table.step.files if not use.is_written]
        if len(paths) == 1 and "://" not in paths[0] and not self._stop(table):
            return PurePath(paths[0]).name
        return table.label

    def _source_rows(self, table: WatchedTable, positions: Positions) -> pd.DataFrame:
        rows = self.rows(table, positions)
        # A named index holds data, such as a file's first column or the keys of groups.
        levels = [at for at, name in enumerate(rows.index.names) if name is not None]
        return rows.reset_index(levels, allow_duplicates=True) if levels else rows

    def _file_parts(self, table: WatchedTable) -> Sequence[FilePart]:
        part = file_part(table.step)
        return [part] if part else ()


def _relation(table: WatchedTable) -> Relation:
    return relation_of(table.step)
