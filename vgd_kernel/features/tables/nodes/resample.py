"""The resample node: one row for each period of time, including periods without data."""

from collections.abc import Iterator
from typing import Literal

from pydantic import Field

from vgd_kernel.features.tables.formulas.calculated_columns import Formula, reads_of
from vgd_kernel.features.tables.formulas.grouped import Grouping
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import dates, without_zone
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
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.features.tables.steps.text_order import groups_in_order
from vgd_kernel.model import Label, Phrase, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint

_CLOCK_PERIODS = {"second": ("s", 60), "minute": ("min", 60), "hour": ("h", 24)}
"""The unit in pandas, and how many of it make the next one."""


_FIGURES = {"summaries": FIGURE_ROWS, "keyFormulas": KEY_FORMULA_ROWS}
_GROUPS = "[ by {by}][ by {keyFormulas}][: {summaries}]"


class Resample(TableStep):
    """Aggregates a time series by minute, hour, day, week or month, including empty periods.

    Periods follow the time zone of the **time column** and are labeled with their start. Periods
    above an hour lose the zone, with a warning, unless you choose to keep it. Weeks start on
    Monday. Each group gets every period from its first to its last; counts are 0 in **empty
    periods**. Rows without a time form their own row, so totals stay correct. The aggregations,
    calculated keys and `dropna` are those of *group rows*.

    **Input**: a table in `payload`. **Output**: the message with one row per group and period.
    """

    spec = step_spec(
        "resample",
        icon="clock",
        summary=(
            Phrase("{column} per {period}" + _GROUPS, {"every": [1]}, _FIGURES),
            Phrase("{column} per {every} {period}s" + _GROUPS, rows=_FIGURES),
        ),
        summary_replaces_label=True,
        needs=("column", "period", "summaries", "summaries.function", "summaries.column"),
        tags=("downsample", "upsample", "time bucket", "per day", "per month", "fill gaps"),
        labels=(Label("resample {column} by {period}"),),
        form={
            "column": hint(widget="column"),
            "period": hint(half=True),
            "every": hint(half=True),
            "periodZone": hint(
                labels={"warn": "Keep it up to an hour", "keep": "Keep it", "drop": "Drop it"}
            ),
            "by": hint(widget="columns", empty="entire table"),
            **KEY_FORMULAS_FORM,
            **SUMMARIES_FORM,
            "fill": hint(
                labels={
                    "empty": "Leave the values empty",
                    "zero": "Fill with 0",
                    "previous": "Repeat the previous values",
                    "skip": "Omit the row",
                }
            ),
        },
    )

    column: Text = text_field("", title="Time column")
    period: Literal["second", "minute", "hour", "day", "week", "month", "quarter", "year"] = Field(
        default="day", title="Period"
    )
    every: int = Field(
        default=1, ge=1, le=60, title="Length", description="For example, 15 minutes."
    )
    by: ColumnNames = Field(default=[], title="Group by")
    key_formulas: list[KeyFormula] = Field(default=[], alias="keyFormulas", title="Calculated keys")
    summaries: list[Figure] = Field(default=[Figure()], title="Aggregations")
    fill: Literal["empty", "zero", "previous", "skip"] = Field(
        default="empty", title="Empty periods"
    )
    period_zone: Literal["warn", "keep", "drop"] = Field(
        default="warn", alias="periodZone", title="Time zone of the period"
    )
    dropna: bool = Field(default=False, title="Drop rows with an empty time or key")

    def reads(self) -> Reads:
        summarized = (name for each in self.summaries for name in (each.column, each.other))
        return reads_of([self.column, *self.by, *summarized], self.formulas())

    def formulas(self) -> list[str]:
        """Return the formulas in its fields, of which some may be empty."""
        keys = (key.expression for key in self.key_formulas)
        return [*keys, *(each.formula for each in self.summaries)]

    def missing_setting(self) -> tuple[str, str] | None:
        return None if self.column else ("column", "Choose the column with the times.")

    def result_keys(self) -> list[str]:
        if not self.column:
            return []
        by = [name for name in self.by if name != self.column]
        return [*keys_of(by, self.key_formulas, taken=[self.column]), self.column]

    def row_relation(self) -> RowRelation:
        if not self.column:
            return SameRows()
        return GroupedRows(
            removes_rows=self.dropna,
            write_keys=self._write_keys,
            with_minimum=self._with_minimum,
            reads_other_rows=self.fill == "previous",
            formulas=[key.expression for key in self.key_formulas],
        )

    def _write_keys(self, table: Table) -> Iterator[str]:
        yield self._with_periods(table)
        yield from Grouping(self._keys(), {}, dropna=self.dropna).write_keys(table)

    def _with_minimum(self, column: str) -> Resample:
        fill = "skip" if self.fill == "skip" else "empty"  # an empty period has no minimum
        summaries = [Figure(function="min", column=column)]
        return self.model_copy(update={"summaries": summaries, "fill": fill})

    def write(self, table: Table) -> Iterator[str]:
        """Yield the groups, and then those with the missing periods."""
        if not self.column:
            return
        table.need([self.column], "column")
        table.need(self.by, "by")
        period = literal(self._frequency())
        key_formulas = self._keys()
        keys = list(key_formulas)
        summaries = summaries_of(self.summaries, keys)
        grouping = Grouping(key_formulas, summaries, dropna=self.dropna)
        yield self._with_periods(table)
        yield from grouping.prepare(table)
        yield from grouping.aggregate(table)
        yield from grouping.finish(table)
        if self.fill != "skip":
            zeros = [
                name
                for name in summaries
                if grouping.is_count(name)
                or (self.fill == "zero" and table.kind(name) in ("number", "duration", "unknown"))
            ]
            carry = ", carry=True" if self.fill == "previous" else ""
            yield f"fill_periods({table}, {literal(keys)}, {period}, {literal(zeros)}{carry})"
        yield groups_in_order(table, keys)

    @property
    def _period_column(self) -> str:
        return f"{self.column} (period)"

    def _keys(self) -> dict[str, Formula]:
        by = [name for name in dict.fromkeys(self.by) if name != self.column]
        keys = keys_of(by, self.key_formulas, taken=[self.column])
        keys[self.column] = Formula.of_column(self._period_column, "column")
        return keys

    def _with_periods(self, table: Table) -> str:
        starts = f"period_start({self._times(table, self.column)}, {literal(self._frequency())})"
        return table.assign({self._period_column: starts})

    def _times(self, table: Table, name: str) -> str:
        """Return the code of the times, with their zone if the periods keep it."""
        times = dates(table, name, "column")
        is_long = not functions()["is_elapsed_period"](self._frequency())
        if self.period_zone == "keep" or (self.period_zone == "warn" and not is_long):
            return times
        subject = f'The periods of column "{name}"'
        return without_zone(table, times, subject, "", warns=self.period_zone == "warn")

    def _frequency(self) -> str:
        unit, limit = _CLOCK_PERIODS.get(self.period, ("", 1))
        if limit % self.every:
            allowed = ", ".join(str(n) for n in range(1, limit + 1) if not limit % n)
            raise FieldError(
                f"Periods of {self.every} {self.period}s are not supported. "
                f"Allowed lengths: {allowed}.",
                field="every",
            )
        return f"{self.every}{unit}" if unit else self.period[0].upper()
