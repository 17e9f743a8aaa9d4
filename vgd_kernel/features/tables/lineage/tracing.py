"""`Lineage`: the dropped, unmatched and source rows of a table, whatever has computed it."""

import operator
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from graphlib import TopologicalSorter
from typing import Literal, NamedTuple, Protocol, Self

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.formats.options import FilePart
from vgd_kernel.features.tables.formulas.calculated_columns import unused_name
from vgd_kernel.features.tables.lineage.links import NO_ROW, Link, Positions
from vgd_kernel.features.tables.lineage.source_rows import SourceRows, Trace, with_locations
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values.row_numbers import Jumps

Side = Literal["left", "right"]

SIDES = ("left", "right")
UNMATCHED_VIEWS = tuple(f"unmatched-{side}" for side in SIDES)


class TracedTable(Protocol):
    """A table on the path of a trace: the ID of its node, its label and the tables before it."""

    @property
    def node(self) -> str: ...
    @property
    def label(self) -> str: ...
    @property
    def inputs(self) -> Sequence[Self]: ...


class Output(NamedTuple):
    """A retained message: its sender, the output, and its number there."""

    node: str
    port: int
    number: int | None


@dataclass(frozen=True, slots=True)
class InputRows[T: TracedTable]:
    """Some rows of a step's input."""

    table: T
    positions: Positions


@dataclass(frozen=True, slots=True)
class Repeats[T: TracedTable]:
    """The rows that a join has repeated, because each has several matches.

    Attributes:
        count: The number of such rows in the first table.
        matches: Their matches in the second table, those of one key together.
    """

    count: int
    matches: InputRows[T]


def upstream_first[T: TracedTable](last: T, inputs_of: Callable[[T], Sequence[T]]) -> list[T]:
    """Return a table and those before it, each after its inputs."""
    graph: dict[T, Sequence[T]] = {}
    pending = [last]
    while pending:
        table = pending.pop()
        if table not in graph:
            graph[table] = inputs_of(table)
            pending += graph[table]
    return list(TopologicalSorter(graph).static_order())


class Lineage[T: TracedTable](ABC):
    """Answers questions about one table. A subclass provides the tables and their `Link`s.

    Its methods block, and raise `FlowError` if there is no answer. The DataFrames may share memory
    with the retained tables.

    Attributes:
        table: The table in question, whose ``inputs`` lead to all tables before it.
    """

    table: T

    @property
    @abstractmethod
    def notes(self) -> list[str]:
        """Sentences about tables that may no longer be what they were."""

    @abstractmethod
    def rows(self, table: T, positions: Positions) -> pd.DataFrame:
        """Return some rows of `table`, or of a table before it, with the types that users get."""

    @abstractmethod
    def left_out(self, view: str) -> InputRows[T]:
        """Return the rows of a view: ``dropped``, or one of `UNMATCHED_VIEWS`."""

    @abstractmethod
    def deciding_columns(self, table: T, side: int) -> Collection[str]:
        """Return the columns of a step's first (0) or second input (1) that choose its rows."""

    @abstractmethod
    def pairs_rows(self, table: T) -> bool:
        """Return whether each row of a table combines rows of its inputs, as in a join."""

    @abstractmethod
    def has_keys(self, table: T) -> bool:
        """Return whether a table pairs the rows of two inputs by their keys."""

    @abstractmethod
    def origin(self, table: T) -> tuple[Output, Jumps] | None:
        """Return the output that shows a table, and the lines of its rows in a file."""

    @abstractmethod
    def _row_count(self, table: T) -> int: ...

    @abstractmethod
    def _links_of(self, table: T) -> Sequence[Link]:
        """Return a link for each of a table's inputs."""

    @abstractmethod
    def _followed_inputs(self, table: T) -> Sequence[T]:
        """Return a table's inputs; nothing at a source, and where a trace stops."""

    @abstractmethod
    def _stop(self, table: T) -> str:
        """Return why a trace stops at a table that is no source, to follow "because"."""

    @abstractmethod
    def _reads_other_rows(self, table: T) -> bool:
        """Return whether a row's values depend on rows that its links do not lead to."""

    @abstractmethod
    def _source_name(self, table: T) -> str: ...

    @abstractmethod
    def _file_parts(self, table: T) -> Sequence[FilePart]:
        """Return where a source's rows are in its files; nothing if that is unknown."""

    def dropped_rows(self) -> pd.DataFrame:
        """Return the rows of the step's first input that are not in its result."""
        dropped = self.left_out("dropped")
        return self.rows(dropped.table, dropped.positions)

    def unmatched_rows(self, side: Side = "left") -> pd.DataFrame:
        """Return the rows of one table of a join that have no match in the other."""
        if side not in SIDES:
            raise FlowError(f'Invalid side {side!r}; expected "left" or "right".')
        unmatched = self.left_out(f"unmatched-{side}")
        return self.rows(unmatched.table, unmatched.positions)

    def repeats(self, table: T, positions: Positions) -> Repeats[T] | None:
        """Return the repeats among some rows of a join on keys; None if there are none."""
        if len(positions) < 2 or not self.has_keys(table):
            return None
        first, second = (link.rows[positions] for link in self._links_of(table))
        is_repeated = pd.Index(first).duplicated(keep=False) & (first != NO_ROW)
        if not is_repeated.any():
            return None
        matches = InputRows(table.inputs[1], pd.unique(second[is_repeated]))
        return Repeats(len(pd.unique(first[is_repeated])), matches)

    def trace(self, position: int | Iterable[int]) -> Trace:
        """Return the rows behind one or several rows of the table; negative ones count back."""
        last = self.table
        path = upstream_first(last, self._followed_inputs)
        positions = {last: _checked_positions(position, self._row_count(last))}
        notes = []
        for table in reversed(path):
            for earlier, rows in self._rows_behind(table, positions[table]):
                positions[earlier] = _union(positions.get(earlier), rows)
            if len(positions[table]):
                notes += self._notes_about(table)
        by_node: dict[str, Positions] = {}
        for table in path:
            if table.node:
                by_node[table.node] = _union(by_node.get(table.node), positions[table])
        notes = list(dict.fromkeys([*reversed(notes), *self.notes]))
        return Trace(self._sources(positions), by_node, notes)

    def _rows_behind(self, table: T, positions: Positions) -> Iterable[tuple[T, Positions]]:
        inputs = self._followed_inputs(table)
        if not inputs or not len(positions):
            return [(each, positions) for each in inputs]
        return zip(inputs, self._follow(table, positions), strict=True)

    def _follow(self, table: T, positions: Positions) -> list[Positions]:
        """Return the rows of each input that are behind some rows of a table."""
        return [link.follow(positions) for link in self._links_of(table)]

    def _notes_about(self, table: T) -> list[str]:
        if reason := self._stop(table):
            return [f'The trace stops at "{table.label}", because {reason}.']
        if self._reads_other_rows(table):
            return [
                f'"{table.label}" also reads other rows. The trace follows only the row itself.'
            ]
        return []

    def _sources(self, positions: dict[T, Positions]) -> list[SourceRows]:
        """Return the rows of the tables without inputs, first tables first."""
        origins: dict[object, tuple[T, Positions | None]] = {}
        pending, visited = [self.table], set()
        while pending:
            table = pending.pop()
            if table in visited:
                continue
            visited.add(table)
            inputs = self._followed_inputs(table)
            pending += reversed(inputs)
            if not inputs:
                first, rows = origins.get(key := self._origin_key(table), (table, None))
                origins[key] = first, _union(rows, positions[table])
        sources: dict[str, SourceRows] = {}
        for table, rows in origins.values():
            assert rows is not None, "each origin has rows"
            name = unused_name(self._source_name(table), sources)
            located = with_locations(self._source_rows(table, rows), rows, self._file_parts(table))
            sources[name] = SourceRows(table.node, name, located, bool(self._stop(table)))
        return list(sources.values())

    def _source_rows(self, table: T, positions: Positions) -> pd.DataFrame:
        """Return rows of a source, whose index is about to be replaced by their places."""
        return self.rows(table, positions)

    def _origin_key(self, table: T) -> object:
        """Return a key that the copies of one table in several branches share."""
        return table


def _checked_positions(position: int | Iterable[int], row_count: int) -> Positions:
    items = position if isinstance(position, Iterable) else [position]
    positions = []
    for item in items:
        if isinstance(item, bool) or not hasattr(item, "__index__"):
            raise FlowError(f"Invalid position {position!r}; expected an integer, such as 0.")
        if not -row_count <= item < row_count:
            raise FlowError(
                f"There is no row at position {item}. The table has {counted(row_count, 'row')}, "
                "and positions start at 0."
            )
        positions.append(operator.index(item) % row_count)
    return np.unique(np.array(positions, "int64"))


def _union(known: Positions | None, more: Positions) -> Positions:
    return more if known is None else np.union1d(known, more)
