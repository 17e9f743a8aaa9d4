"""The group rows node: one row with sums, averages and counts for each group."""

from collections.abc import Iterator
from typing import Self

from pydantic import Field, model_validator

from vgd_kernel.features.tables.formulas.calculated_columns import reads_of
from vgd_kernel.features.tables.formulas.grouped import Grouping
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.key_fields import (
    KEY_FORMULA_ROWS,
    KEY_FORMULAS_FORM,
    KeyFormula,
    keys_of,
)
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import GroupedRows, RowRelation, SameRows
from vgd_kernel.features.tables.steps.step import ColumnNames, TableStep, step_spec
from vgd_kernel.features.tables.steps.summary_fields import (
    FIGURE_ROWS,
    SUMMARIES_FORM,
    Figure,
    summaries_of,
)
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.features.tables.steps.text_order import (
    groups_in_order,
    label_order_form,
    labels_to_order,
    with_ordered_labels,
    with_plain_labels,
)
from vgd_kernel.model import Label, Phrase
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint

_UNFINISHED = 'This step has no groups and no aggregations. To count all rows, choose "Row count".'
_ROWS = {"summaries": FIGURE_ROWS, "keyFormulas": KEY_FORMULA_ROWS}


class GroupRows(TableStep):
    """Groups rows and aggregates each group with sums, averages, counts and more.

    Rows with the same values in the **Group by** columns form a group. With no columns selected,
    the entire table is one group. Rows with a missing key form their own group, so totals stay
    correct. To **drop** them as pandas does, pass `dropna=True`; the status counts them.

    Aggregations ignore missing values, and a sum of none is 0. With groups but no
    aggregations, the node counts the rows; with neither, it warns and passes the table on.
    Quantiles are interpolated, like Excel's PERCENTILE. The correlation is Pearson's. *Join as
    text* lists a group's values in row order.

    An aggregation can be an **expression**, in which every column is a key or inside an aggregate:
    `sum(units * price) / sum(units)`, `mean(filter(price, units > 0))`, `any(late)`. **Calculated
    keys** group by expressions such as `year(sold)`. With **Order labels by**, keys such as month
    names follow the earliest of their dates in that column.

    **Input**: a table in `payload`. **Output**: the message with one row per group, sorted by key.
    Text in a numeric column fails a calculation, and the error gives the row. Integer sums above
    9.2e18 are rounded to 15 digits, with a warning.
    """

    spec = step_spec(
        "group rows",
        icon="group",
        summary=(
            Phrase("by {by}[, {keyFormulas}][: {summaries}]", rows=_ROWS),
            Phrase("by {keyFormulas}[: {summaries}]", rows=_ROWS),
            Phrase("{summaries}", rows=_ROWS),
        ),
        summary_replaces_label=True,
        needs=("by", "summaries", "summaries.function", "summaries.column"),
        tags=(
            *("groupby", "group by", "aggregate", "summarize", "summary", "sum", "total", "count"),
            *("average", "mean", "statistics", "quantile", "percentile", "correlation"),
            *("concatenate", "join strings", "string_agg"),
        ),
        best_for=("aggregate", "group by"),
        labels=(Label("group by {by.0}, {by.1}"), Label("group by {by.0}")),
        form={
            "by": hint(widget="columns", empty="entire table"),
            **SUMMARIES_FORM,
            **KEY_FORMULAS_FORM,
            "dropna": hint(),
            **label_order_form(),
        },
    )

    by: ColumnNames = Field(default=[], title="Group by")
    key_formulas: list[KeyFormula] = Field(default=[], alias="keyFormulas", title="Calculated keys")
    summaries: list[Figure] = Field(default=[Figure()], title="Aggregations")
    dropna: bool = Field(default=False, title="Drop rows with an empty key")
    order_by: Text = Field(default="", alias="orderBy", title="Order labels by")
    order_labels: Text = Field(default="", alias="orderLabels", title="Labels to order")

    @model_validator(mode="after")
    def _check_dropna(self) -> Self:
        if self.dropna and not (self.by or any(key.expression for key in self.key_formulas)):
            raise ValueError(
                'dropna has no effect without keys. Choose columns under "Group by", or turn off '
                '"Drop rows with an empty key".'
            )
        return self

    def reads(self) -> Reads:
        summarized = (name for each in self.summaries for name in (each.column, each.other))
        return reads_of([*self.by, *summarized, self.order_by], self.formulas())

    def formulas(self) -> list[str]:
        """Return the formulas in its fields, of which some may be empty."""
        keys = (key.expression for key in self.key_formulas)
        return [*keys, *(each.formula for each in self.summaries)]

    def grouping(self) -> Grouping:
        """Return the keys and aggregations.

        Raises:
            FieldError: They do not fit together.
        """
        keys = keys_of(self.by, self.key_formulas)
        summaries = summaries_of(self.summaries, keys)
        return Grouping(keys, summaries, dropna=self.dropna, other_columns=[self.order_by])

    def unfinished(self) -> FieldError | None:
        has_keys = self.by or any(key.expression.strip() for key in self.key_formulas)
        if has_keys or any(each.is_filled for each in self.summaries):
            return None
        return FieldError(_UNFINISHED, field="by")

    def result_keys(self) -> list[str]:
        return list(keys_of(self.by, self.key_formulas))

    def row_relation(self) -> RowRelation:
        if not self.grouping().results:
            return SameRows()
        keys = keys_of(self.by, self.key_formulas)
        return GroupedRows(
            removes_rows=self.dropna,
            write_keys=Grouping(keys, {}, dropna=self.dropna).write_keys,
            with_minimum=self._with_minimum,
            formulas=[key.expression for key in self.key_formulas],
        )

    def _with_minimum(self, column: str) -> GroupRows:
        return self.model_copy(update={"summaries": [Figure(function="min", column=column)]})

    def write(self, table: Table) -> Iterator[str]:
        grouping = self.grouping()
        if not grouping.results:
            return
        keys = keys_of(self.by, self.key_formulas)
        names = labels_to_order(table, keys, self.order_by, self.order_labels)
        labels = [grouping.key_column(name) for name in names]
        yield from grouping.prepare(table)
        yield with_ordered_labels(table, labels, self.order_by)
        yield from grouping.aggregate(table)
        yield groups_in_order(table, grouping.keys)
        yield with_plain_labels(table, labels)
        yield from grouping.finish(table)
