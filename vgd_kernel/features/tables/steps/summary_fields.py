"""The aggregations in the forms of *group rows* and *resample*."""

from collections.abc import Collection, Sequence
from typing import Literal

from pydantic import Field

from vgd_kernel.features.tables.formulas.calculated_columns import Formula
from vgd_kernel.features.tables.formulas.compiler import ExpressionText
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.key_fields import ExpressionRow, default_name
from vgd_kernel.features.tables.steps.summaries import (
    SUMMARY_LABELS,
    Aggregation,
    Summary,
)
from vgd_kernel.model import Phrase, Rows
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint

FIGURE_LABELS = {
    **SUMMARY_LABELS,
    "quantile": "Quantile (percentile)",
    "correlation": "Correlation",
    "join": "Join as text",
    "expression": "An expression",
}

SUMMARIES_FORM = {
    "summaries": hint(),
    "summaries.function": hint(labels=FIGURE_LABELS, half=True),
    "summaries.column": hint(
        widget="column",
        when={"function": [name for name in FIGURE_LABELS if name not in ("count", "expression")]},
        half=True,
    ),
    "summaries.expression": hint(
        description="For example, sum(units * price) / sum(units).",
        widget="expression",
        when={"function": ["expression"]},
    ),
    "summaries.fraction": hint(when={"function": ["quantile"]}),
    "summaries.other": hint(widget="column", when={"function": ["correlation"]}),
    "summaries.separator": hint(when={"function": ["join"]}),
}


class Figure(ExpressionRow):
    """One column of the result."""

    function: Literal[Summary, "quantile", "correlation", "join", "expression"] = Field(
        default="sum", title="Aggregation"
    )
    column: Text = Field(default="", title="Of column")
    expression: ExpressionText = Field(default="", title="Expression")
    name: Text = Field(
        default="", title="Name", description="Leave empty for a default such as price_sum."
    )
    fraction: float = Field(
        default=0.5, ge=0, le=1, title="Quantile", description="0.9 is the 90th percentile."
    )
    other: Text = Field(default="", title="With column")
    separator: Text = Field(default=", ", title="Separator")

    @property
    def formula(self) -> str:
        """The formula, if the row has one in place of a function and a column."""
        return self.expression if self.function == "expression" else ""

    @property
    def is_filled(self) -> bool:
        """Whether it says what to compute; steps skip the other rows."""
        if self.function == "expression":
            return bool(self.expression.strip())
        return self.function == "count" or bool(self.column)

    @property
    def result_name(self) -> str:
        """The name of the column in the result."""
        if self.name.strip():
            return self.name.strip()
        if self.function == "count":
            return "count"
        if self.function == "expression":
            return default_name(self.expression)
        suffix = f"p{self.fraction * 100:g}" if self.function == "quantile" else self.function
        return f"{self.column}_{suffix}"


FIGURE_ROWS = Rows(
    Figure,
    (
        Phrase("count", {"function": ["count"]}),
        Phrase("count {column}", {"function": ["filled"]}),
        Phrase("{fraction} quantile {column}", {"function": ["quantile"]}),
        Phrase("correlation {column} with {other}", {"function": ["correlation"]}),
        Phrase("{expression}", {"function": ["expression"]}),
        Phrase("{function} {column}"),
    ),
)
"""The aggregations in a node's second line."""


def summaries_of(
    figures: Sequence[Figure], keys: Collection[str]
) -> dict[str, Aggregation | Formula]:
    """Return the summaries that are filled in, by the name of the result.

    Raises:
        FieldError: Two have the same name, or a correlation has only one column.
    """
    result: dict[str, Aggregation | Formula] = {}
    for at, figure in enumerate(figures):
        function, field = figure.function, f"summaries.{at}"
        if not figure.is_filled:
            continue
        if function == "correlation" and not figure.other:
            raise FieldError("Choose the second column of the correlation.", field=f"{field}.other")
        name = figure.result_name
        if name in result or name in keys:
            raise FieldError(
                f'Two columns would be named "{name}". Give this aggregation a different name.',
                field=f"{field}.name",
            )
        if figure.formula:
            result[name] = Formula.of_text(figure.formula, f"{field}.expression")
            continue
        result[name] = Aggregation(
            function,
            figure.column,
            f"{field}.column",
            figure.other,
            figure.fraction,
            figure.separator,
        )
    if keys and not result:
        # Without any aggregation, the rows of each group are counted.
        name = "rows" if "count" in keys else "count"
        return {name: Aggregation("count", "", "by")}
    return result
