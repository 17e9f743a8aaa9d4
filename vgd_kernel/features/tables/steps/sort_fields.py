"""The sort keys in the forms of *sort rows* and *window*."""

from collections.abc import Iterable, Sequence
from typing import Literal

from pydantic import Field

from vgd_kernel.features.tables.formulas.calculated_columns import Formula, label_of, unused_name
from vgd_kernel.features.tables.formulas.compiler import ExpressionText
from vgd_kernel.features.tables.steps.key_fields import ExpressionRow
from vgd_kernel.model import Phrase, Rows
from vgd_kernel.model.fields import Text


class SortKey(ExpressionRow):
    """A column or a formula, and its direction."""

    column: Text = Field(default="", title="Column")
    order: Literal["ascending", "descending"] = Field(default="ascending", title="Order")
    expression: ExpressionText = Field(default="", title="Expression")

    @property
    def formula(self) -> str:
        """The formula, unless a column is chosen."""
        return "" if self.column or not self.expression.strip() else self.expression


SORT_KEY_ROWS = Rows(
    SortKey,
    (
        Phrase("{column} descending", {"order": ["descending"]}),
        Phrase("{column}"),
        Phrase("{expression} descending", {"order": ["descending"]}),
        Phrase("{expression}"),
    ),
)
"""The sort keys in a node's second line."""


def sort_columns(
    keys: Sequence[SortKey], columns: Iterable[str], field: str
) -> tuple[list[SortKey], dict[str, Formula]]:
    """Return the keys with a temporary column in the place of each formula, and those formulas.

    Args:
        columns: The table's columns, whose names are taken.
        field: The form field that lists the keys, for errors.
    """
    plain_keys, taken = list(keys), set(columns)
    formulas: dict[str, Formula] = {}
    for at, key in enumerate(keys):
        if not key.formula:
            continue
        formula = Formula.of_text(key.formula, f"{field}.{at}.expression")
        name = unused_name(label_of(formula.syntax), {*taken, *formula.columns, *formulas})
        formulas[name] = formula
        plain_keys[at] = SortKey(column=name, order=key.order)
    return plain_keys, formulas
