"""Translates the formulas that steps take in place of columns to polars."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from vgd_kernel.features.tables.formulas.calculated_columns import (
    Formula,
    warn_of_division,
    with_columns,
)
from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.features.tables.plan.lowering.dtypes import make_probe
from vgd_kernel.features.tables.plan.lowering.ordering import lower_sort
from vgd_kernel.features.tables.plan.lowering.query import Probes, Query
from vgd_kernel.features.tables.plan.lowering.reference import result_of
from vgd_kernel.features.tables.plan.lowering.row_steps import lower_code
from vgd_kernel.features.tables.steps.sort_fields import sort_columns
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.table import Table, literal


class _Calculation(TableStep):
    """The first stage of a step with formulas; see `with_calculated`."""

    formulas: Any
    aggregated: Any

    def write(self, table: Table) -> Iterator[str]:
        yield from with_columns(table, self.formulas)
        if self.aggregated:
            warn_of_division(table, self.formulas)
            yield f"{table}[{literal(list(self.aggregated))}]"


def with_calculated(
    source: Query, formulas: Mapping[str, Formula], *, aggregated: Sequence[str] = ()
) -> Query:
    """Return a query with a column for each formula, and with a sample for the next stage.

    Args:
        aggregated: For a grouping, the only columns to keep. It warns as `Grouping.prepare` does.
    """
    if not formulas:
        return source
    stage = _Calculation(formulas=formulas, aggregated=aggregated)
    result = result_of(stage, [source.sample])
    sample = make_probe(result, result.columns, origins=[source.sample])
    query = lower_code(stage, source, result=result)
    return Query(lambda table: table, [query], probes=Probes(sample, sample))


def lower_sort_by_formulas(step: SortRows, source: Query) -> Query:
    """Return the query for "sort rows", whose keys may be formulas."""
    keys, formulas = sort_columns(step.by, source.sample.columns, "by")
    query = lower_sort(step.model_copy(update={"by": keys}), with_calculated(source, formulas))
    return Query(lambda table: table.drop(*formulas), [query]) if formulas else query
