"""The sort rows node: a table in the order of some columns."""

from collections.abc import Iterator

from pydantic import Field

from vgd_kernel.features.tables.formulas.calculated_columns import reads_of, with_columns
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import ChosenRows, RowRelation
from vgd_kernel.features.tables.steps.sort_fields import SORT_KEY_ROWS, SortKey, sort_columns
from vgd_kernel.features.tables.steps.step import TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.features.tables.steps.text_order import sorted_rows
from vgd_kernel.model import Label, Phrase
from vgd_kernel.model.form import hint


class SortRows(TableStep):
    """Sorts the rows of a table, and optionally keeps only the top rows.

    Later columns break ties, and the sort is stable. Missing values come last. Numeric strings are
    sorted as numbers, so 9 comes before 10. Other strings are sorted in dictionary order: `Äpfel`,
    `apple`, `Zebra`. Case and accents only break ties. With **Ignore case**, `Bonn` and `BONN` are
    equal.

    Ordered categories are sorted in their declared order. A key without a column can be an
    **expression**, such as `abs(change)`; it does not appear in the result.

    **Input**: a table in `payload`. **Output**: the message with the sorted table.
    """

    spec = step_spec(
        "sort rows",
        icon="sort",
        summary=(
            Phrase("by {by}", {"limit": [0]}, {"by": SORT_KEY_ROWS}),
            Phrase("first {limit} by {by}", rows={"by": SORT_KEY_ROWS}),
        ),
        summary_replaces_label=True,
        needs=("by", "by.column", "by.order"),
        tags=("order", "order by", "arrange", "rank", "top", "largest", "descending", "top k"),
        best_for=("sorter",),
        labels=(Label("sort by {by.0.column}"),),
        form={
            "by": hint(),
            "by.column": hint(widget="column", empty="an expression", half=True),
            "by.order": hint(
                labels={
                    "ascending": "Ascending (A to Z)",
                    "descending": "Descending (Z to A)",
                },
                half=True,
            ),
            "by.expression": hint(widget="expression", when={"column": [""]}),
        },
    )

    by: list[SortKey] = Field(default=[SortKey()], title="Sort by")
    ignoreCase: bool = Field(default=False, title="Ignore case")  # noqa: N815 - as in flow files
    limit: int = Field(default=0, ge=0, title="Keep the first", description="Rows; 0: all.")

    def reads(self) -> Reads:
        return reads_of((key.column for key in self.by), self.formulas())

    def formulas(self) -> list[str]:
        """Return the formulas in its fields, of which some may be empty."""
        return [key.formula for key in self.by]

    def missing_setting(self) -> tuple[str, str] | None:
        if self.limit or any(key.column or key.formula for key in self.by):
            return None
        return "by", "Choose the columns to sort by."

    def row_relation(self) -> RowRelation:
        return ChosenRows(removes_rows=bool(self.limit), formulas=self.formulas())

    def write(self, table: Table) -> Iterator[str]:
        # A key that is a formula gets a temporary column, which is dropped after sorting.
        columns = () if table.frame is None else table.frame.columns
        by, formulas = sort_columns(self.by, columns, "by")
        yield from with_columns(table, formulas)
        keys = [
            (key.column, key.order == "ascending", f"by.{at}.column")
            for at, key in enumerate(by)
            if key.column
        ]
        code = sorted_rows(table, keys, ignores_case=self.ignoreCase)
        if self.limit:
            code += f".head({literal(self.limit)})"
        if formulas:
            code += f".drop(columns={literal(list(formulas))})"
        yield code
