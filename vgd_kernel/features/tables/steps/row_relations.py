"""The ways in which the rows of a step's result relate to those of its inputs.

A step declares one in `TableStep.row_relation`. The `lineage` package follows it on demand.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

from vgd_kernel._dataclasses import dataclass

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.tables.steps.step import TableStep
    from vgd_kernel.features.tables.steps.table import Table


@dataclass(frozen=True, slots=True, kw_only=True)
class RowRelation:
    """The base class of the relations.

    Attributes:
        removes_rows: The result may lack rows of the first input.
        reads_other_rows: A row's values, or whether it stays, depend on rows besides its own.
        formulas: The formulas that are calculated for each row, and may read other rows too.
    """

    removes_rows: bool = False
    reads_other_rows: bool = False
    formulas: Sequence[str] = ()


class SameRows(RowRelation):
    """Every row stays at its position."""


class ChosenRows(RowRelation):
    """The result has some or all of the rows in any order, each with its label in the index."""


class RepeatedRows(RowRelation):
    """A row becomes several, which keep the values of the columns that the step does not read."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UnpivotedRows(RowRelation):
    """All rows are repeated in their order, once for each of some columns."""

    name_column: str
    value_column: str


@dataclass(frozen=True, slots=True, kw_only=True)
class PairKeys:
    """How a row of one of two inputs finds its partners in the other.

    Attributes:
        columns: Returns the names of each input's keys.
        values: Returns each input's keys, in a form in which those of partners are equal.
        takes_closest: The last key matches the nearest value, as in an as-of join, so equal keys
            do not identify the partners.
        hides_partners: The result has no column of the second input.
    """

    columns: Callable[[Sequence[pd.DataFrame]], Sequence[Sequence[str]]]
    values: Callable[[Sequence[pd.DataFrame]], Sequence[pd.DataFrame]]
    takes_closest: bool = False
    hides_partners: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class PairedRows(RowRelation):
    """A row combines a row of each input, or of only one, and has their columns.

    Attributes:
        keeps_first_rows: The result has all rows of the first input in their order, and no others.
            It may repeat them.
        keys: None if every row is paired with every other.
    """

    keeps_first_rows: bool = False
    keys: PairKeys | None = None


class AppendedRows(RowRelation):
    """The rows of each input follow those of the one before."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupedRows(RowRelation):
    """A row stands for the input rows that have the same keys.

    Attributes:
        write_keys: Like `TableStep.write`, for a table of only the keys of each input row.
            Rows keep their labels, and those that the step drops are missing.
        with_minimum: Returns the step with only one aggregation: the minimum of the given column.
            Its result has the same rows, and no other columns but its ``result_keys``.
    """

    write_keys: Callable[[Table], Iterator[str]]
    with_minimum: Callable[[str], TableStep]
