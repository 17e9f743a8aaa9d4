"""The window node: ranks, running sums and other values from the rows of a group."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Literal

from pydantic import Field

from vgd_kernel.features.tables.formulas.aggregates import summary
from vgd_kernel.features.tables.formulas.calculated_columns import (
    Formula,
    label_of,
    reads_of,
    unused_name,
    with_columns,
)
from vgd_kernel.features.tables.formulas.compiler import ExpressionText
from vgd_kernel.features.tables.formulas.values import Scope
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import exact_numbers, numbers, warn_of_merged_keys
from vgd_kernel.features.tables.steps.integers import warn_if_rounded
from vgd_kernel.features.tables.steps.key_fields import KEY_FORMULA_ROWS, KeyFormula, default_name
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import ChosenRows, RowRelation, SameRows
from vgd_kernel.features.tables.steps.sort_fields import SORT_KEY_ROWS, SortKey, sort_columns
from vgd_kernel.features.tables.steps.step import ColumnNames, TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.features.tables.steps.text_order import sort_key
from vgd_kernel.model import Label, Phrase, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint

Function = Literal[
    "rank", "dense rank", "row number", "running sum", "previous", "next", "moving average",
    "share", "top", "sum", "mean", "median", "min", "max",
]  # fmt: skip

_LABELS = {
    "rank": "Rank (1, 2, 2, 4)",
    "dense rank": "Dense rank (1, 2, 2, 3)",
    "row number": "Row number",
    "running sum": "Running sum",
    "previous": "Previous value",
    "next": "Next value",
    "moving average": "Moving average",
    "share": "Share of the total",
    "sum": "Sum of the group",
    "mean": "Average of the group",
    "median": "Median of the group",
    "min": "Smallest of the group",
    "max": "Largest of the group",
    "top": "Keep the top rows",
}
_AGGREGATES = ("sum", "mean", "median", "min", "max")
_RANKINGS = ("rank", "dense rank", "row number", "top")
_ROWS = {"order": SORT_KEY_ROWS, "keyFormulas": KEY_FORMULA_ROWS}
_GROUPS = "[ per {by}][ per {keyFormulas}]"
_LARGEST_FIRST = {"descending": [True]}


class Window(TableStep):
    """Adds a rank, running sum, moving average or share by group, or keeps each group's top rows.

    Rows with the same values in the **Group by** columns form a group. **Order by** sets the order
    within a group, with missing values last. Without it, the table's order is used.

    - **Rank**, **dense rank**, **row number** and **top rows** use the **column**, largest first,
      and then **Order by**. Turn off **Largest first** for the smallest. Of tied top rows,
      the earlier ones are kept.
    - **Running sum** and **moving average** skip missing values. The average covers the current
      row and those before it, so it has fewer rows at the start of a group.
    - **Previous** and **next** take the value from another row of the group.
    - **Share** is a fraction of the group's total, or missing if the total is 0.
    - **Sum**, **average**, **median**, **smallest** and **largest** put the group's value in each
      of its rows.

    The column and the keys can be **expressions**. *Add column* has more functions, with `over`.

    **Input**: a table in `payload`. **Output**: the message with the updated table. The rows keep
    their original order.
    """

    spec = step_spec(
        "window",
        icon="range",
        summary=(
            Phrase("top {size}[ of {column}][ of {expression}][ by {order}]" + _GROUPS,
                   {"function": ["top"], **_LARGEST_FIRST}, _ROWS),
            Phrase("bottom {size}[ of {column}][ of {expression}]" + _GROUPS,
                   {"function": ["top"]}, _ROWS),
            Phrase("{size}-row average of {column}" + _GROUPS,
                   {"function": ["moving average"]}, _ROWS),
            Phrase("{function}[ by {order}]" + _GROUPS, {"function": ["row number"]}, _ROWS),
            Phrase("{function} of {column}" + _GROUPS, _LARGEST_FIRST, _ROWS),
            Phrase("ascending {function} of {column}" + _GROUPS, rows=_ROWS),
            Phrase("{function} of {expression}" + _GROUPS, rows=_ROWS),
            Phrase("{function} by {order}" + _GROUPS, rows=_ROWS),
        ),
        summary_replaces_label=True,
        needs=("function", "column"),
        tags=(
            *("rank", "running sum", "running total", "cumulative", "cumsum", "previous", "next"),
            *("lag", "lead", "moving average", "rolling", "share", "percent of total", "top n"),
            *("partition by", "row number", "window function"),
        ),
        labels=(Label("top {size} rows", {"function": ["top"]}), Label("{function} of {column}")),
        form={
            "function": hint(labels=_LABELS, half=True),
            "column": hint(widget="column", empty="an expression", half=True),
            "expression": hint(widget="expression", when={"column": [""]}),
            "descending": hint(when={"function": list(_RANKINGS)}),
            "size": hint(when={"function": ["moving average", "top"]}),
            "offset": hint(when={"function": ["previous", "next"]}),
            "by": hint(widget="columns", empty="entire table"),
            "keyFormulas.expression": hint(widget="expression"),
            "keyFormulas.name": hint(widget="hidden"),
            "keyFormulas.position": hint(widget="hidden"),
            "order": hint(
                when={"function": [name for name in _LABELS if name not in ("share", *_AGGREGATES)]}
            ),
            "order.column": hint(widget="column", empty="an expression", half=True),
            "order.order": hint(half=True),
            "order.expression": hint(widget="expression", when={"column": [""]}),
            "to": hint(when={"function": [name for name in _LABELS if name != "top"]}),
        },
    )  # fmt: skip

    function: Function = Field(default="rank", title="Function")
    column: Text = text_field("", title="Column")
    expression: ExpressionText = text_field("", title="Expression")
    descending: bool = Field(default=True, title="Largest first")
    size: int = Field(default=3, ge=1, le=10**9, title="Rows")
    offset: int = Field(default=1, ge=1, le=10**9, title="Rows away")
    by: ColumnNames = Field(default=[], title="Group by")
    key_formulas: list[KeyFormula] = Field(default=[], alias="keyFormulas", title="Calculated keys")
    order: list[SortKey] = Field(default=[], title="Order by")
    to: Text = text_field(
        "", title="New column", description="Leave empty for a default such as price_rank."
    )

    @property
    def formula(self) -> str:
        """The expression, unless a column is chosen."""
        return "" if self.column else self.expression.strip()

    @property
    def is_aggregate(self) -> bool:
        """Whether all rows of a group get the same value."""
        return self.function in _AGGREGATES

    @property
    def has_direction(self) -> bool:
        """Whether ``descending`` has an effect."""
        return self.function in _RANKINGS and bool(self.column or self.formula)

    def formulas(self) -> list[str]:
        """Return the formulas in its fields, of which some may be empty."""
        keys = [key.expression for key in self.key_formulas]
        return [self.formula, *keys, *(key.formula for key in self.order)]

    def reads(self) -> Reads:
        columns = (self.column, *self.by, *(key.column for key in self.order))
        return reads_of(columns, self.formulas())

    def missing_setting(self) -> tuple[str, str] | None:
        has_order = any(key.column or key.formula for key in self.order)
        is_ranked = self.function in _RANKINGS and has_order
        if self.column or self.formula or is_ranked or self.function in ("row number", "top"):
            return None
        return "column", "Choose the column to calculate with."

    def with_plain_columns(self, table: Table) -> tuple[Window, dict[str, Formula]]:
        """Return the step with a temporary column for each formula, and those formulas."""
        if not any(map(str.strip, self.formulas())):
            return self, {}
        name = "" if self.function == "top" else self._name(table)
        taken = {name, *(() if table.frame is None else table.frame.columns)}
        order, formulas = sort_columns(self.order, taken, "order")

        def temporary(text: str, field: str) -> str:
            formula = Formula.of_text(text, field)
            label = unused_name(label_of(formula.syntax), {*taken, *formula.columns, *formulas})
            formulas[label] = formula
            return label

        keys = [
            temporary(key.expression, f"keyFormulas.{at}.expression")
            for at, key in enumerate(self.key_formulas)
            if key.expression.strip()
        ]
        column = temporary(self.expression, "expression") if self.formula else self.column
        fields = {"column": column, "by": [*self.by, *keys], "order": order, "to": name}
        return self.model_copy(update={**fields, "key_formulas": []}), formulas

    def row_relation(self) -> RowRelation:
        if self.function == "top":
            return ChosenRows(removes_rows=True, formulas=self.formulas())
        return SameRows(reads_other_rows=True)

    def write(self, table: Table) -> Iterator[str]:
        """Yield the table with the new column, or its top rows."""
        step, formulas = self.with_plain_columns(table)
        yield from with_columns(table, formulas)
        yield from step._write_aggregate(table) if self.is_aggregate else step._write_rows(table)
        if formulas:
            yield f"{table}.drop(columns={literal(list(formulas))})"

    def _write_aggregate(self, table: Table) -> Iterator[str]:
        if not self.column:
            return
        warn_of_merged_keys(table, self.by)
        scope = Scope(table, "column")
        keys = tuple(map(table.column, table.need(self.by, "by")))
        scope.window = replace(scope.window, keys=keys)
        value = summary(scope, self.function, scope.column(self.column, None), self.column)
        yield table.assign({self._name(table): scope.stored(value)})

    def _write_rows(self, table: Table) -> Iterator[str]:
        function = "row number" if self.function == "top" else self.function
        order = [
            _order(table, key.column, f"order.{at}.column", ascends=key.order == "ascending")
            for at, key in enumerate(self.order)
            if key.column
        ]
        arguments = [table.name, literal(function)]
        if not self.column:
            if function != "row number" and not (order and function in _RANKINGS):
                return
        elif function in _RANKINGS:
            order.insert(0, _order(table, self.column, "column", ascends=not self.descending))
        else:
            arguments += self._arguments(table)
        if self.by:
            warn_of_merged_keys(table, self.by)
            arguments.append(f"by={literal(table.need(self.by, 'by'))}")
        if order:
            arguments.append(f"order=[{', '.join(order)}]")
        code = f"over_window({', '.join(arguments)})"
        if self.function == "top":
            yield f"{table}[{code} <= {self.size}]"
            return
        name, before = self._name(table), table.frame
        yield table.assign({name: code})
        if function == "running sum":
            warn_if_rounded(table, name, before, self.column)

    def _arguments(self, table: Table) -> list[str]:
        table.need([self.column], "column")
        if self.function in ("previous", "next"):
            return [table.column(self.column), f"size={self.offset}"]
        if self.function == "moving average":
            return [numbers(table, self.column, "column"), f"size={self.size}"]
        return [exact_numbers(table, self.column, "column")]

    def _name(self, table: Table) -> str:
        if self.to.strip():
            return self.to.strip()
        subject = default_name(self.formula) if self.formula else self.column
        name = "_".join(filter(None, [subject, *self.function.split()]))
        if table.frame is not None and name in table.frame.columns:
            raise FieldError(f'Column "{name}" already exists. Name the new column.', field="to")
        return name


def _order(table: Table, name: str, field: str, *, ascends: bool) -> str:
    return f"({sort_key(table, name, field, ascends=ascends)}, {ascends})"
