"""Calls a Python function on one part of a table, and checks that all parts give the same types.

A part that fails or differs leaves the step to pandas, where the function gets the whole table.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import pandas as pd
import polars as pl
from pandas.api.types import is_object_dtype

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_objects, with_string_types
from vgd_kernel.features.tables.plan.lowering.dtypes import from_pandas, to_pandas
from vgd_kernel.features.tables.plan.lowering.query import LABEL, NotLowered
from vgd_kernel.features.tables.steps.function_step import with_declared_types
from vgd_kernel.services.heavy.work import load_work, perform


def result_of(function: Callable[[Any], Any], table: pd.DataFrame) -> pd.DataFrame:
    """Call a function with Python objects instead of Arrow's types, as it gets them in memory."""
    table = as_objects(table)
    notes = [dict(table.attrs)]
    return with_declared_types(perform(function, table), notes)


def keeps_labels(result: pd.DataFrame, labels: pd.Index[Any]) -> bool:
    """Return whether a result has some of its input's rows, each once and in their order."""
    index = result.index
    if index.dtype != "int64" or any(index.names):
        return False
    is_ordered = index.is_monotonic_increasing and index.is_unique
    return is_ordered and (index.equals(labels) or bool(index.isin(labels).all()))


def is_renumbered(result: pd.DataFrame) -> bool:
    return result.index.equals(pd.RangeIndex(len(result))) and not any(result.index.names)


@dataclass(frozen=True, slots=True)
class Signature:
    """The table that a function takes, and the one that it has returned for a sample.

    Attributes:
        origins: Have the notes on the input's string types.
        schema: The result's types in the query.
        renumbers: The result has a new index.
    """

    id: str
    input_dtypes: Mapping[Any, Any]
    origins: Sequence[pd.DataFrame]
    dtypes: Mapping[Any, Any]
    schema: pl.Schema
    renumbers: bool

    def no_rows(self, table: pl.LazyFrame) -> pl.LazyFrame:
        """Return the columns of the result."""
        has_labels = not self.renumbers and LABEL in table.collect_schema()
        return pl.LazyFrame(schema={**self.schema, **({LABEL: pl.Int64} if has_labels else {})})

    def apply(self, table: pl.LazyFrame, packed: bytes) -> pl.LazyFrame:
        """Return the result for a partition with labels; a worker unpickles the function once."""
        rows = table.collect(engine="streaming")
        try:
            return self._result(rows, packed).lazy() if rows.height else self.no_rows(table)
        except NotLowered as refusal:
            refusal.function_id = self.id
            raise

    def _result(self, rows: pl.DataFrame, packed: bytes) -> pl.DataFrame:
        frame = with_string_types(to_pandas(rows, self.input_dtypes), self.origins)
        labels = frame.index
        try:
            result = result_of(load_work(packed), frame)
        except Exception as error:  # noqa: BLE001 - the user's code
            raise NotLowered(f"It failed on a worker ({type(error).__name__}: {error}).") from None
        if list(result.columns) != list(self.dtypes):
            raise NotLowered("It returns other columns for some parts of the table.")
        if not len(result):
            return self.no_rows(rows.lazy()).collect()
        if not (is_renumbered(result) if self.renumbers else keeps_labels(result, labels)):
            raise NotLowered("It returns another index for some parts of the table.")
        columns = [self._column(name, result[[name]]) for name in self.dtypes]
        if not self.renumbers:
            columns.append(pl.Series(LABEL, result.index.to_numpy()))
        return pl.DataFrame(columns)

    def _column(self, name: str, cells: pd.DataFrame) -> pl.Series:
        dtype, kind = cells[name].dtype, self.schema[name]
        if dtype != self.dtypes[name]:
            raise NotLowered(
                f'It returns column "{name}" as {self.dtypes[name]} for some parts of the table, '
                f"and as {dtype} for others. Give it one type with astype."
            )
        if is_object_dtype(dtype) and not cells[name].count():
            return pl.Series(name, [None] * len(cells), kind)
        column = from_pandas(cells).to_series()
        if is_object_dtype(dtype) and column.dtype != kind:
            raise NotLowered(f'It returns values of several types in column "{name}".')
        return column.cast(kind)
