"""`Frames`: the rows of sent tables, as they were retained or else computed again."""

from collections.abc import Sequence
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.lineage.sent_tables import SentTable
from vgd_kernel.features.tables.lineage.tracing import upstream_first
from vgd_kernel.features.tables.nodes.append_tables import AppendTables
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_objects
from vgd_kernel.features.tables.steps.file_rows import FileRead, read_of
from vgd_kernel.features.tables.steps.frames import table_payload, to_table
from vgd_kernel.features.tables.steps.step import plain_table
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.node_data import RetainedMessage
from vgd_kernel.toolkit.values.deferred import is_deferred


class Frames:
    """Caches the DataFrames of tables, in the form that a step works on. Its methods block.

    Attributes:
        notes: Sentences about tables that may not be what the run had.
    """

    def __init__(self) -> None:
        self.notes: list[str] = []
        self._frames: dict[SentTable, pd.DataFrame] = {}
        self._is_current: dict[SentTable, bool] = {}

    def note(self, text: str) -> None:
        if text not in self.notes:
            self.notes.append(text)

    def inputs(self, table: SentTable) -> Sequence[SentTable]:
        """Return a table's inputs, unless its node has sent a different table since."""
        return table.inputs if table.inputs and self.is_current(table) else ()

    def is_current(self, table: SentTable) -> bool:
        """Return whether a table is the one that its node's retained inputs have given."""
        if table not in self._is_current:
            self._is_current[table] = _is_same_table(table.message, table.latest)
        return self._is_current[table]

    def at_hand(self, table: SentTable) -> pd.DataFrame | None:
        """Return a table if that takes no computing."""
        if table not in self._frames and table.message and _is_whole(table.message):
            self._frames[table] = _frame_of(table_payload(table.message.msg))
        return self._frames.get(table)

    def get(self, table: SentTable) -> pd.DataFrame:
        """Return a table.

        Raises:
            FlowError: It was not retained, and cannot be computed again.
        """
        for each in upstream_first(table, self._missing_inputs):
            if self.at_hand(each) is None:
                self._frames[each] = self._compute(each)
        return self._frames[table]

    def _missing_inputs(self, table: SentTable) -> Sequence[SentTable]:
        return self.inputs(table) if self.at_hand(table) is None else ()

    def _compute(self, table: SentTable) -> pd.DataFrame:
        if inputs := [self._frames[each] for each in self.inputs(table)]:
            if table.step is None:
                return inputs[0]
            self.note_clock(table)
            return table.step.apply(*inputs)[0]
        assert table.message is not None, "a table without inputs is one that was received"
        payload: Any = table.message.msg.get("payload")
        read = file_read(table)
        has_changed = read is not None and bool(read.changed_files())
        if is_deferred(payload):
            try:
                return _frame_of(payload.compute())  # it can still read a file that has grown
            except FlowError:
                if not has_changed:
                    raise
        if has_changed:
            raise FlowError(
                f'The table of "{table.label}" was too large to retain, and its file has changed '
                "since it was read. Run the flow again."
            )
        if read is None or read.again is None:
            raise FlowError(
                f'The table of "{table.label}" was too large to retain, and that node is not '
                "repeated. Run the flow with keep_data=True."
            )
        return _frame_of(read.again().frame)

    def note_clock(self, table: SentTable) -> None:
        """Note that a step was repeated, if its result may depend on when it runs."""
        if table.step is not None and table.step.reads().clock:
            self.note(f'"{table.label}" uses the current date, and was computed again just now.')


def file_read(table: SentTable) -> FileRead | None:
    """Return how a table was read, if it comes straight from files."""
    return read_of(table.node, table.message.msg) if table.message else None


def _is_whole(message: RetainedMessage) -> bool:
    return not message.omitted and not is_deferred(message.msg.get("payload"))


def _frame_of(payload: Any) -> pd.DataFrame:
    """Convert a payload as a step does, so that a named index becomes columns."""
    if isinstance(payload, list) and payload and hasattr(payload[0], "columns"):
        return AppendTables().apply(*payload)[0]
    return plain_table(to_table(payload))


def _is_same_table(first: RetainedMessage | None, second: RetainedMessage | None) -> bool:
    """Compare two messages of a port; of truncated ones, only the beginning is known."""
    if first is None or second is None or first.msg is second.msg:
        return True
    payloads = [table_payload(each.msg) for each in (first, second)]
    frames = [_frame_of(each.compute() if is_deferred(each) else each) for each in payloads]
    if first.omitted or second.omitted:
        row_count = min(map(len, frames))
        frames = [frame.head(row_count) for frame in frames]
    return bool(frames[0].equals(frames[1]) or as_objects(frames[0]).equals(as_objects(frames[1])))
