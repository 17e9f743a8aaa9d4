"""The deferred result of a Python function that the cluster applies to each part of a table.

Its result for the first rows gives the columns and types with which the later steps are planned.
"""

import uuid
from collections.abc import Callable, Sequence
from typing import Any

import pandas as pd
import polars as pl
from pandas.api.types import is_object_dtype

from vgd_kernel.features.tables.pandas_helpers.arrow_columns import held_columns
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.plan.files import SAMPLE_ROWS
from vgd_kernel.features.tables.plan.lowering.dtypes import from_pandas, make_probe
from vgd_kernel.features.tables.plan.lowering.query import NotLowered, PartCall, Probes, Query
from vgd_kernel.features.tables.plan.part_calls import (
    Signature,
    is_renumbered,
    keeps_labels,
    result_of,
)
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.table import LazyTable, SourceTable, StepTable
from vgd_kernel.features.tables.steps.planning import PartFunction
from vgd_kernel.features.tables.steps.step import StepResult, TableStep
from vgd_kernel.features.tables.steps.table import Matches, counted
from vgd_kernel.model.errors import ExpressionError


class _FunctionStep(TableStep):
    """A function in the place of a step. It never gets made-up rows."""

    function: Callable[[Any], Any]
    probe: Any

    def apply(self, *values: Any) -> tuple[pd.DataFrame, list[str]]:
        return self.probe, []

    def compute(self, *values: Any) -> StepResult:
        try:
            frame = result_of(self.function, values[0])
        except Exception as error:  # the user's code
            raise ExpressionError(f"{type(error).__name__}: {error}") from error
        return StepResult(frame, [], counted(len(frame), "row"), Matches())


class FunctionTable(StepTable):
    """Only the cluster runs its query. Elsewhere, the function gets the whole table."""

    def __init__(
        self, source: LazyTable, function: PartFunction, signature: Signature, probes: Probes
    ) -> None:
        self._signature, self._packed, self._probes = signature, function.packed, probes
        step = _FunctionStep(function=function.local, probe=probes.narrow)
        super().__init__(step, [source], source.settings)
        self._is_row_wise = False  # its first rows are unknown

    def _lowered(self, inputs: Sequence[Query]) -> Query:
        signature = self._signature
        call = Query(
            signature.no_rows,
            inputs,
            reads=None,
            passes=False,
            renumbers=signature.renumbers,
            step=self.step,
            function=PartCall(signature.id, self._packed, signature.apply),
            needs_workers=True,
        )
        return Query(
            lambda table: table, [call], step=self.step, probes=self._probes, arguments=inputs
        )

    @property
    def key(self) -> tuple[Any, ...]:
        return (self._signature.id,)


def plan_function(source: LazyTable, function: PartFunction, work: Work) -> FunctionTable:
    """Try a function on the first rows of a table.

    Raises:
        NotLowered: It has to get the whole table on this machine.
    """
    from vgd_kernel.features.tables.plan.cluster.distribution import GATHERED, stays_on_workers

    if not source.asks_for_cluster:  # the flow was edited meanwhile
        raise NotLowered("Its table is not on the cluster.")
    if isinstance(client := source.connect(work), str):
        raise NotLowered(client)
    if not stays_on_workers(source.query):
        raise NotLowered(GATHERED)
    sample, input_dtypes = _sample(source, work)
    # These labels cannot be mistaken for new ones.
    labels = pd.RangeIndex(len(sample), 2 * len(sample))
    try:
        result = result_of(function.local, sample.set_axis(labels).copy())
    except Exception as error:  # noqa: BLE001 - the user's code
        raise NotLowered(f"It failed on a sample ({type(error).__name__}: {error}).") from None
    renumbers = len(result) > 0 and is_renumbered(result)
    if not (renumbers or keeps_labels(result, labels)):
        raise NotLowered("It sorts or repeats rows, or sets an index.")
    query = _as_query(result, sample)
    assert query.probes is not None, "it is a source"
    dtypes, schema = dict(result.dtypes.items()), query.build().collect_schema()
    signature = Signature(uuid.uuid4().hex, input_dtypes, source.origins, dtypes, schema, renumbers)
    return FunctionTable(source, function, signature, query.probes)


def _sample(table: LazyTable, work: Work) -> tuple[pd.DataFrame, dict[Any, Any]]:
    """Return the first rows of a table, and the dtypes that all of its rows have."""
    if isinstance(table, SourceTable):
        rows = table.first_rows if len(table.first_rows) else table.scan.reading.frame
        dtypes = dict(rows.dtypes.items())
    else:
        with table.spooled(work, _head, _head) as result:
            if result is None:
                raise NotLowered("An earlier step runs in memory.")
            (rows,), dtypes = result.batches(2 * SAMPLE_ROWS), result.dtypes
    if not len(rows):
        raise NotLowered("The table has no rows.")
    return rows, dtypes


def _head(table: pl.LazyFrame) -> pl.LazyFrame:
    return table.head(SAMPLE_ROWS)


def _as_query(result: pd.DataFrame, sample: pd.DataFrame) -> Query:
    """Return a function's result as a source, if a query gives back its columns unchanged."""
    if not (result.columns.is_unique and all(isinstance(x, str) for x in result.columns)):
        raise NotLowered("Its columns have repeated names, or names that are no strings.")
    if not len(result):  # a column of objects has no type without values
        result = make_probe(result, origins=[sample])
    rows, held = from_pandas(result), held_columns(result)
    for at, (name, dtype) in enumerate(result.dtypes.items()):
        kind = rows.dtypes[at]
        is_plain = kind in (pl.String, pl.Date) if is_object_dtype(dtype) else not kind.is_nested()
        if at in held or not is_plain or kind in (pl.Null, pl.Object):
            raise NotLowered(f'Column "{name}" has values such as decimals, lists or objects.')
    return lowering.scan(rows.lazy(), result)
