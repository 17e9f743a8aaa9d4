"""Finds the rows that a node's warnings are about, by repeating its step or its read."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.frames import Frames, file_read
from vgd_kernel.features.tables.lineage.links import Positions
from vgd_kernel.features.tables.lineage.sent_tables import SentTable
from vgd_kernel.features.tables.steps.file_rows import keeps_index, numbered_by
from vgd_kernel.features.tables.steps.warned_cells import WarnedCells, collecting
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.deferred import is_deferred
from vgd_kernel.toolkit.values.row_numbers import jumps_of


class WarnedRows(NamedTuple):
    """The rows of a step's input, or of a reader's result, that have the cells of a warning."""

    table: SentTable
    positions: Positions
    columns: Sequence[str]


def warned_rows(table: SentTable, warnings: Sequence[str]) -> list[WarnedRows | None]:
    """Return the rows of each warning, or None if it is not about cells; blocks.

    Raises:
        FlowError: The node's input cannot be computed again.
    """
    if any(map(_is_streamed, table.inputs if table.step else [table])):
        return [None] * len(warnings)  # it may not fit into memory
    noted = _of_step(table) if table.step else _of_reader(table)
    results: list[WarnedRows | None] = []
    for warning in warnings:
        parts = [rows for text, rows in noted if redact(text) in warning]
        parts = [rows for rows in parts if rows.table is parts[0].table]
        if not parts:
            results.append(None)
            continue
        positions = np.unique(np.concatenate([rows.positions for rows in parts]))
        columns = [name for rows in parts for name in rows.columns]
        results.append(WarnedRows(parts[0].table, positions, columns))
    return results


def _is_streamed(table: SentTable) -> bool:
    return table.message is not None and is_deferred(table.message.msg.get("payload"))


def _of_reader(table: SentTable) -> list[tuple[str, WarnedRows]]:
    read = file_read(table)
    if read is None or read.again is None or read.changed_files():
        return []
    with collecting() as collected:
        reading = read.again()
    return [
        (cells.text, WarnedRows(table, np.asarray(cells.positions, np.intp), cells.columns))
        for cells in collected
        if len(cells.index) == len(reading.frame)  # or they count the rows of one file of several
    ]


def _of_step(table: SentTable) -> list[tuple[str, WarnedRows]]:
    assert table.step is not None
    frames = Frames()
    inputs = [frames.get(each) for each in table.inputs]
    # the texts must name the rows as those of the run did
    jumps = [jumps_of(each.node, each.message.msg) if each.message else () for each in table.inputs]
    with collecting() as collected, numbered_by(*jumps):
        table.step.apply(*inputs)
    noted = []
    for cells in collected:
        at = 1 if cells.is_second else 0
        positions = _positions(cells, inputs[at].index, keeps_index=keeps_index(table.step))
        if positions is not None:
            noted.append((cells.text, WarnedRows(table.inputs[at], positions, cells.columns)))
    return noted


def _positions(cells: WarnedCells, index: pd.Index, *, keeps_index: bool) -> Positions | None:
    """Return the positions of cells in a step's input; None if they are in rows that it made."""
    if index.equals(cells.index):
        return np.asarray(cells.positions)
    if keeps_index and index.is_unique:  # an earlier rule has removed rows
        return index.get_indexer(cells.index[cells.positions])
    return None
