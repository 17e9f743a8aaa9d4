"""The clean table node: empty cells, stray spaces, wrong values and wrong types."""

from __future__ import annotations

from collections.abc import Iterator

from pydantic import Field

from vgd_kernel.features.tables.nodes._cleaning import Cleaning
from vgd_kernel.features.tables.nodes._step import TableStep, step_spec
from vgd_kernel.features.tables.nodes._step_forms import CLEAN_TABLE
from vgd_kernel.features.tables.nodes._table import Table


class CleanTable(TableStep):
    """Fills or removes empty cells, trims and replaces values, and converts texts to numbers.

    The **rules** are applied from top to bottom. A rule without chosen columns takes all that it
    suits: filling with `0` takes the columns of numbers, filling with `unknown` those of texts.

    - **Fill** empty cells with a value, the one above or below, the average, the median, or a value
      on the line between their neighbours
    - **Remove** rows with an empty cell, rows that are all empty, or columns that are
    - **Trim** spaces, or **replace** whole cells: `-999` or `n/a` with nothing
    - **Convert** to numbers, also from `1.234,50 €`, or to texts

    **Input**: a table in `payload`. **Output**: the message with the cleaned table. A text that
    cannot become a number becomes empty, and a warning names its row.
    """

    spec = step_spec(
        "clean table",
        label="fill and clean",
        icon="heal",
        tags=(
            *("missing", "empty", "null", "nan", "blank", "fillna", "dropna", "impute", "replace"),
            *("trim", "convert", "type", "cast", "interpolate"),
        ),
        form=CLEAN_TABLE,
    )

    rules: list[Cleaning] = Field(default=[Cleaning()], title="Rules")

    def write(self, table: Table) -> Iterator[str]:
        """Yield the table after each rule."""
        for at, rule in enumerate(self.rules):
            yield rule.write(table, f"rules.{at}")
