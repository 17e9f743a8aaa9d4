"""The result of a trace: the rows of each source, labeled with where they are."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.formats.options import FilePart
from vgd_kernel.features.tables.lineage.links import Positions
from vgd_kernel.toolkit.values.row_numbers import Jumps


@dataclass(frozen=True, slots=True)
class SourceRows:
    """The rows of one source that are behind a result.

    Attributes:
        node: The ID of the node that sent them.
        name: Its label, which is unique within the trace.
        rows: Their index has the levels ``file``, ``sheet`` and ``row``, as far as these apply.
        is_stop: The node had an input, to which the trace could not follow.
    """

    node: str
    name: str
    rows: pd.DataFrame
    is_stop: bool


@dataclass(frozen=True, slots=True)
class Trace:
    """The rows behind some rows of a result.

    Attributes:
        positions: By node on the path, the positions of those rows in its output.
        notes: Sentences about where the trace stops, and what it leaves out.
    """

    sources: list[SourceRows]
    positions: dict[str, Positions]
    notes: list[str]

    @property
    def counts(self) -> dict[str, int]:
        """The number of rows at each node on the path."""
        return {node: len(positions) for node, positions in self.positions.items()}


def with_locations(
    rows: pd.DataFrame, positions: Positions, parts: Sequence[FilePart]
) -> pd.DataFrame:
    """Return rows of a source with an index that says where they are; without parts, from 1."""
    levels = _file_levels(positions, parts) if parts else {"row": positions + 1}
    # pandas refuses to sort or group by a name that is both a column and a level
    names = [f"source {name}" if name in rows.columns else name for name in levels]
    if len(levels) == 1:
        return rows.set_axis(pd.Index(levels["row"], name=names[0]))
    return rows.set_axis(pd.MultiIndex.from_arrays(list(levels.values()), names=names))


def _file_levels(positions: Positions, parts: Sequence[FilePart]) -> dict[str, Any]:
    starts = np.cumsum([0, *(part.row_count for part in parts)])
    bounds = np.searchsorted(positions, starts)  # the positions are in order
    numbers = [
        _row_numbers(positions[bounds[at] : bounds[at + 1]] - starts[at], part.jumps)
        for at, part in enumerate(parts)
    ]
    part_numbers = np.repeat(np.arange(len(parts)), np.diff(bounds))
    levels: dict[str, Any] = {"file": pd.Index([part.file for part in parts]).take(part_numbers)}
    if any(part.sheet for part in parts):
        levels["sheet"] = pd.Index([part.sheet for part in parts]).take(part_numbers)
    levels["row"] = np.concatenate(numbers)
    return levels


def _row_numbers(positions: Positions, jumps: Jumps) -> Positions:
    """Like `row_number`, for many rows."""
    starts, numbers = np.array(jumps or [(0, 1)]).T
    passed = np.searchsorted(starts, positions, side="right") - 1
    row_numbers: Positions = numbers[passed] + positions - starts[passed]
    return row_numbers
