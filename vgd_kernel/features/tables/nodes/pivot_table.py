"""The pivot table node: values of a column become columns, or columns become rows."""

from collections.abc import Iterator
from typing import Literal

from pydantic import Field

from vgd_kernel.features.tables.formulas.calculated_columns import (
    Formula,
    label_of,
    reads_of,
    unused_name,
    with_columns,
)
from vgd_kernel.features.tables.formulas.compiler import ExpressionText
from vgd_kernel.features.tables.formulas.grouped import AGGREGATES, Grouping, is_summary
from vgd_kernel.features.tables.formulas.parser import Syntax
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import texts, type_warnings
from vgd_kernel.features.tables.steps.key_fields import (
    KEY_FORMULA_ROWS,
    KEY_FORMULAS_FORM,
    KeyFormula,
    keys_of,
)
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import (
    GroupedRows,
    RowRelation,
    SameRows,
    UnpivotedRows,
)
from vgd_kernel.features.tables.steps.step import ColumnNames, TableStep, step_spec
from vgd_kernel.features.tables.steps.summaries import (
    SUMMARY_LABELS,
    Aggregation,
    Summary,
)
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.features.tables.steps.text_order import (
    groups_in_order,
    label_order_form,
    labels_to_order,
    with_ordered_labels,
    with_plain_labels,
)
from vgd_kernel.model import Label, Phrase, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint

MAX_COLUMNS = 2000
MAX_CELLS = 200_000_000
"""1.6 GB of numbers."""

_NO_HEADING = "(empty)"
_PIVOTS = {"action": ["pivot"]}
_UNPIVOTS = {"action": ["unpivot"]}
_KEYS = {"keyFormulas": KEY_FORMULA_ROWS}
_BY_COLUMN = "[{rows} ][{keyFormulas} ]by {column}"
_BY_FORMULA = "[{rows} ][{keyFormulas} ]by {columnExpression}"


class PivotTable(TableStep):
    """Reshapes a table from long to wide (pivot) or from wide to long (unpivot).

    **Pivot** creates a column for each value in **Columns from** (up to 2,000), and a row for each
    combination of values in **Rows**. Each cell aggregates the matching **values**. With no value
    column, the rows are counted. Rows, headings and values can also be **expressions**, such as
    `year(sold)` or `units * price`. Values such as `sum(profit) / sum(revenue)` have their own
    aggregates, so the **aggregation** does not apply to them. An empty key or heading gets its own
    row or column. To **drop** these rows as pandas does, pass `dropna=True`. With **Order labels
    by**, headings or rows such as month names follow their earliest date in that column.

    **Unpivot** creates a row for each cell in the selected **columns**, with the column name and
    the value. The columns in **Rows** are repeated. If you select only one of the two, the other
    defaults to all remaining columns. In Python, write `unpivot(["a", "b"], index="id")`.

    **Input**: a table in `payload`. **Output**: the message with the reshaped table.
    """

    spec = step_spec(
        "pivot table",
        icon="grid",
        summary=(
            Phrase("unpivot[ {columns}] to {namesTo}, {valuesTo}", _UNPIVOTS),
            Phrase(_BY_COLUMN + ": {valuesExpression}", {"values": [""]}, _KEYS),
            Phrase(_BY_COLUMN + ": count", {"function": ["count"]}, _KEYS),
            Phrase(_BY_COLUMN + "[: {function} {values}]", rows=_KEYS),
            Phrase(_BY_FORMULA + "[: {function} {values}][: {valuesExpression}]", rows=_KEYS),
        ),
        summary_replaces_label=True,
        needs=("rows", "column", "values"),
        tags=(
            "melt",
            "reshape",
            "wide",
            "long",
            "crosstab",
            "spread",
            "gather",
            "stack",
            "unpivot",
            "pivoting",
        ),
        labels=(Label("unpivot", {"action": ["unpivot"]}), Label("pivot by {column}")),
        form={
            "action": hint(
                labels={
                    "pivot": "Pivot: values become columns",
                    "unpivot": "Unpivot: columns become rows",
                }
            ),
            "rows": hint(widget="columns"),
            **KEY_FORMULAS_FORM,
            "keyFormulas": hint(when=_PIVOTS),
            "column": hint(widget="column", empty="an expression", when=_PIVOTS),
            "columnExpression": hint(widget="expression", when={**_PIVOTS, "column": [""]}),
            "values": hint(widget="column", empty="row count", when=_PIVOTS, half=True),
            "function": hint(labels=SUMMARY_LABELS, when=_PIVOTS, half=True),
            "valuesExpression": hint(
                description="For example, units * price, or sum(profit) / sum(revenue).",
                widget="expression",
                when={**_PIVOTS, "values": [""]},
            ),
            "dropna": hint(when=_PIVOTS),
            **label_order_form(_PIVOTS),
            "columns": hint(widget="columns", empty="all others", when=_UNPIVOTS),
            "namesTo": hint(when=_UNPIVOTS, half=True),
            "valuesTo": hint(when=_UNPIVOTS, half=True),
        },
    )

    action: Literal["pivot", "unpivot"] = Field(default="pivot", title="Reshape")
    rows: ColumnNames = Field(default=[], title="Rows")
    key_formulas: list[KeyFormula] = Field(default=[], alias="keyFormulas", title="Calculated rows")
    column: Text = text_field("", title="Columns from")
    column_expression: ExpressionText = Field(
        default="", alias="columnExpression", title="Expression for the columns"
    )
    values: Text = text_field("", title="Values")
    function: Summary = Field(default="sum", title="Aggregation")
    values_expression: ExpressionText = Field(
        default="", alias="valuesExpression", title="Expression for the values"
    )
    columns: ColumnNames = Field(default=[], title="Columns to unpivot")
    namesTo: Text = text_field("name", title="Name column")  # noqa: N815 - as in flow files
    valuesTo: Text = text_field("value", title="Value column")  # noqa: N815 - likewise
    dropna: bool = Field(default=False, title="Drop rows with an empty key or heading")
    order_by: Text = Field(default="", alias="orderBy", title="Order labels by")
    order_labels: Text = Field(default="", alias="orderLabels", title="Labels to order")

    def reads(self) -> Reads:
        if self.action == "unpivot":
            return Reads(self.columns or None)
        return reads_of([*self.rows, self.column, self.values, self.order_by], self.formulas())

    def formulas(self) -> list[str]:
        """Return the formulas in its fields, of which some may be empty."""
        if self.action == "unpivot":
            return []
        formulas = [key.expression for key in self.key_formulas]
        formulas += [] if self.column else [self.column_expression]
        formulas += [] if self.values else [self.values_expression]
        return formulas

    @property
    def _has_headings(self) -> bool:
        return bool(self.column or self.column_expression.strip())

    @property
    def _names_to(self) -> str:
        return self.namesTo.strip() or "name"

    @property
    def _values_to(self) -> str:
        return self.valuesTo.strip() or "value"

    def missing_setting(self) -> tuple[str, str] | None:
        if self.action == "pivot":
            advice = "Choose the column with the new headings."
            return None if self._has_headings else ("column", advice)
        return None if self.rows or self.columns else ("columns", "Choose the columns to unpivot.")

    def result_keys(self) -> list[str]:
        if self.missing_setting():
            return []
        if self.action == "unpivot":
            return [*self.rows, self._names_to] if self.rows else []
        rows = [name for name in self.rows if name != self.column]
        return list(keys_of(rows, self.key_formulas, "rows"))

    def row_relation(self) -> RowRelation:
        if self.missing_setting():
            return SameRows()
        if self.action == "unpivot":
            return UnpivotedRows(name_column=self._names_to, value_column=self._values_to)
        return GroupedRows(
            removes_rows=self.dropna,
            write_keys=self._write_keys,
            with_minimum=self._with_minimum,
            formulas=[key.expression for key in self.key_formulas],
        )

    def takes_columns_from_values(self) -> bool:
        return self.action == "pivot"

    def _write_keys(self, table: Table) -> Iterator[str]:
        rows = [name for name in self.rows if name != self.column]
        keys = keys_of(rows, self.key_formulas, "rows")
        grouping = Grouping(keys, {})
        if not self.dropna:
            yield from grouping.write_keys(table)
            return
        heading = Formula.of_column(self.column, "column")
        if not self.column:
            heading = Formula.of_text(self.column_expression, "columnExpression")
        with_heading = Grouping({**keys, unused_name("(heading)", keys): heading}, {}, dropna=True)
        yield from with_heading.prepare(table)
        yield f"{table}[{literal(with_heading.keys[: len(grouping.keys)])}]"

    def _with_minimum(self, column: str) -> PivotTable:
        return self.model_copy(update={"values": column, "function": "min"})

    def write(self, table: Table) -> Iterator[str]:
        rows = table.need(self.rows, "rows")
        if self.action == "pivot" and self._has_headings:
            yield from self._pivot(table, [name for name in rows if name != self.column])
        elif self.action == "unpivot" and (rows or self.columns):
            before = table.frame
            yield self._unpivot(table, rows)
            if before is not None and table.frame is not None:
                parts = [before[name] for name in self.columns or before if name not in rows]
                name = self._values_to
                table.warn(*type_warnings(name, parts, table.frame[name].dtype))

    def _cell(self) -> Aggregation | Formula:
        if self.values or not self.values_expression.strip():
            return Aggregation(self.function if self.values else "count", self.values, "values")
        formula = Formula.of_text(self.values_expression, "valuesExpression")
        if is_summary(formula.syntax):
            return formula
        name = next(name for name, function in AGGREGATES.items() if function == self.function)
        return Formula(Syntax("call", name, (formula.syntax,), formula.syntax.span), formula.field)

    def _pivot(self, table: Table, row_columns: list[str]) -> Iterator[str]:
        row_keys = keys_of(row_columns, self.key_formulas, "rows")
        rows, heading = list(row_keys), self.column
        formula = Formula.of_column(heading, "column")
        if not heading:
            formula = Formula.of_text(self.column_expression, "columnExpression")
            heading = unused_name(label_of(formula.syntax), [*rows, *(self.reads().columns or ())])
            yield from with_columns(table, {heading: formula})
        table.need([heading], "column")
        labels = labels_to_order(
            table, {**row_keys, heading: formula}, self.order_by, self.order_labels
        )
        row_labels = [name for name in labels if name != heading]
        # these are ordered before they become texts
        is_ordered = table.kind(heading) in ("number", "duration") or (
            table.frame is not None and hasattr(table.frame[heading].dtype, "tz")
        )
        key, cell = f"{heading} (heading)", f"{self.values} (cell)"
        grouping = Grouping(
            {**row_keys, key: Formula.of_column(key, "column")},
            {cell: self._cell()},
            dropna=self.dropna,
            other_columns=[self.order_by],
        )
        yield table.assign({key: table.column(heading) if is_ordered else texts(table, heading)})
        keys = [*rows, key]
        yield from grouping.prepare(table)
        columns = [key if name == heading else grouping.key_column(name) for name in labels]
        yield with_ordered_labels(table, columns, self.order_by)
        self._check_size(table, grouping.keys[:-1], heading)
        yield from grouping.aggregate(table)
        yield from grouping.finish(table)
        code = f"{table}.groupby({literal(keys)}, dropna=False, observed=True)"
        code += f"[{literal(cell)}].first()"
        if not rows:
            code += ".to_frame().T"
        else:
            is_count = grouping.is_count(cell)
            code = f"{code}.unstack(fill_value=0)" if is_count else f"unstack_cells({code})"
        yield f"{code}.rename_axis(columns=None)"
        if table.frame is not None and not (is_ordered or heading in labels):
            are_values = functions()["order_kind"](table.frame.columns.to_series()) != "text"
            rank = ", text_rank" if are_values else ""
            yield f"sort_headings({table}{rank})"
        names = f"pd.Series({table}.columns)"
        names = f"plain_values({names})" if heading in labels else names
        names = f"spell_cells({names}).fillna({literal(_NO_HEADING)})"
        yield f"{table}.set_axis(list({names}), axis=1)"
        headings = [] if table.frame is None else [*rows, *table.frame.columns]
        if taken := next((name for name in headings if headings.count(name) > 1), None):
            raise FieldError(
                f'The value "{taken}" in column "{heading}" would give a second column with that '
                'name. Rename the other column, or replace the value with "clean table".',
                field="column",
            )
        yield f"{table}.reset_index({'' if rows else 'drop=True'})"
        yield groups_in_order(table, rows)
        yield with_plain_labels(table, row_labels)

    def _check_size(self, table: Table, rows: list[str], heading: str) -> None:
        if (frame := table.frame) is None:
            return
        width, height = frame[heading].nunique(), len(frame) if rows else 1
        if width <= MAX_COLUMNS and width * height > MAX_CELLS:
            height = len(frame[rows].drop_duplicates())
        if width > MAX_COLUMNS or width * height > MAX_CELLS:
            raise FieldError(
                f'Column "{heading}" has {width:,} distinct values, but a pivot can create at '
                f"most {min(MAX_COLUMNS, MAX_CELLS // height):,} columns here. Choose a column "
                "with fewer values, or filter the rows first.",
                field="column",
            )

    def _unpivot(self, table: Table, rows: list[str]) -> str:
        columns = [name for name in table.need(self.columns, "columns") if name not in rows]
        names, values = self._names_to, self._values_to
        present = [] if table.frame is None else list(table.frame.columns)
        staying = rows or [name for name in present if name not in columns]
        for field, name, taken in (("namesTo", names, staying), ("valuesTo", values, present)):
            if name in taken or names == values:
                raise FieldError(
                    f'A column named "{name}" already exists. Choose a different name.',
                    field=field,
                )
        ids = literal(rows) if rows else f"list({table}.columns.drop({literal(columns)}))"
        chosen = f", value_vars={literal(columns)}" if columns else ""
        labels = f"var_name={literal(names)}, value_name={literal(values)}"
        return f"melt_columns({table}, id_vars={ids}{chosen}, {labels})"
