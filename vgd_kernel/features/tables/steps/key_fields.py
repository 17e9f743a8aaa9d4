"""The calculated keys, and other rows with a formula, in the forms of table steps.

A step stores the keys that are columns as names, and the others as rows in ``keyFormulas``.
"""

from collections.abc import Sequence
from typing import Any

from pydantic import Field, SerializerFunctionWrapHandler, model_serializer

from vgd_kernel.features.tables.formulas.calculated_columns import Formula
from vgd_kernel.features.tables.formulas.compiler import ExpressionText
from vgd_kernel.features.tables.formulas.grouped import is_summary
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model import Phrase, Rows
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint

KEY_FORMULAS_FORM = {
    "keyFormulas": hint(),
    "keyFormulas.expression": hint(description="For example, year(sold).", widget="expression"),
    "keyFormulas.name": hint(half=True),
    "keyFormulas.position": hint(half=True),
}


class ExpressionRow(Item):
    """A row that is stored without ``expression`` unless it was given one."""

    @model_serializer(mode="wrap")
    def _without_empty(self, handler: SerializerFunctionWrapHandler) -> dict[str, Any]:
        dumped = {key: value for key, value in handler(self).items() if value is not None}
        if "expression" not in self.model_fields_set:
            dumped.pop("expression", None)
        return dumped


class KeyFormula(Item):
    """A key that is calculated from the columns."""

    expression: ExpressionText = Field(default="", title="Expression")
    name: Text = Field(default="", title="Name", description="Leave empty for its first column's.")
    position: int = Field(
        default=0, ge=0, title="Position", description="Among all keys; 0: after the columns."
    )

    @property
    def result_name(self) -> str:
        """The name of the column in the result."""
        return self.name.strip() or default_name(self.expression)


KEY_FORMULA_ROWS = Rows(KeyFormula, (Phrase("{expression}"),))
"""The calculated keys in a node's second line."""


def default_name(expression: str) -> str:
    """Return the name that polars gives to the result of a formula: its leftmost column's."""
    syntax = parse(expression)
    counts = (call for call in syntax.find("call") if call.value in ("count", "len"))
    candidates = [*syntax.find("column"), *counts]
    return str(candidates[0].value) if candidates else "literal"


def in_key_order(columns: Sequence[str], formulas: Sequence[KeyFormula]) -> list[str | KeyFormula]:
    """Return the columns and the formulas that are filled in, in the order of the keys."""
    keys: list[str | KeyFormula] = [*columns]
    filled = [formula for formula in formulas if formula.expression.strip()]
    keys += [formula for formula in filled if not formula.position]
    positioned = [formula for formula in filled if formula.position]
    for formula in sorted(positioned, key=lambda formula: formula.position):
        keys.insert(formula.position - 1, formula)
    return keys


def keys_of(
    columns: Sequence[str],
    formulas: Sequence[KeyFormula],
    field: str = "by",
    *,
    taken: Sequence[str] = (),
) -> dict[str, Formula]:
    """Return all keys in their order, by their names in the result.

    Args:
        field: The form field that lists the columns, for errors.
        taken: The names of the step's other keys.

    Raises:
        FieldError: A formula is invalid, is an aggregate, or has the name of another key.
    """
    keys = {}
    for key in in_key_order(list(dict.fromkeys(columns)), formulas):
        if isinstance(key, str):
            keys[key] = Formula.of_column(key, field)
            continue
        place = f"keyFormulas.{formulas.index(key)}"
        formula = Formula.of_text(key.expression, f"{place}.expression")
        if is_summary(formula.syntax):
            raise FieldError(
                f"{key.expression} has the same value for all rows, so it makes no groups. Use it "
                "as an aggregation instead.",
                field=formula.field,
            )
        if key.result_name in (*keys, *columns, *taken):
            raise FieldError(
                f'Two keys would be named "{key.result_name}". Give this one a different name; in '
                "Python, use .alias().",
                field=f"{place}.name",
            )
        keys[key.result_name] = formula
    return keys
