"""The filter rows node: the rows of a table that meet conditions."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.tables.nodes._conditions import Condition
from vgd_kernel.features.tables.nodes._expression import (
    ExpressionText,
    condition,
    operate,
    value_of,
)
from vgd_kernel.features.tables.nodes._expression_functions import TERMS
from vgd_kernel.features.tables.nodes._expression_parser import parse
from vgd_kernel.features.tables.nodes._expression_values import Scope
from vgd_kernel.features.tables.nodes._step import TableStep, step_spec
from vgd_kernel.features.tables.nodes._step_forms import FILTER_ROWS
from vgd_kernel.features.tables.nodes._table import Table
from vgd_kernel.features.tables.preview import Term
from vgd_kernel.model import Label, text_field


class FilterRows(TableStep):
    """Keeps or removes the rows of a table that meet conditions.

    Choose a column, a test and a value for each **rule**. *Contains*, *starts with* and *ends with*
    ignore the case of letters. Write dates as `2024-01-31`; a day includes all its hours. An empty
    cell passes only *is empty* and the tests with *not*.

    An **expression** can say more: `price * quantity > 100 and city in ("Bonn", "Lyon")`. Put a
    name with spaces in backticks. The help of *add column* lists the functions.

    **Input**: a table in `payload`. **Output**: the message with the remaining rows. A text in a
    column of numbers counts as empty, and a warning names its row.
    """

    spec = step_spec(
        "filter rows",
        icon="filter",
        tags=("filter", "where", "query", "subset", "keep", "remove", "exclude", "condition"),
        labels=(
            Label("keep {expression}", {"mode": ["expression"], "action": ["keep"]}),
            Label("remove {expression}", {"mode": ["expression"]}),
            Label("filter by {rules.0.column}"),
        ),
        form=FILTER_ROWS,
    )
    terms: ClassVar[Sequence[Term]] = TERMS

    action: Literal["keep", "drop"] = Field(default="keep", title="Matching rows")
    mode: Literal["rules", "expression"] = Field(default="rules", title="Match by")
    rules: list[Condition] = Field(default=[Condition()], title="Rules")
    match: Literal["all", "any"] = Field(default="all", title="A row must meet")
    expression: ExpressionText = text_field("", title="Expression")

    def write(self, table: Table) -> Iterator[str]:
        """Yield the table indexed by the conditions."""
        scope = Scope(table, "expression")
        if self.mode == "rules":
            claims = [rule.write(table, f"rules.{at}") for at, rule in enumerate(self.rules)]
        else:
            claims = [value_of(scope, parse(self.expression))] if self.expression.strip() else []
        if filled := [condition(scope, claim) for claim in claims if claim is not None]:
            rows = operate(scope, "and" if self.match == "all" else "or", filled)
            rows = rows if self.action == "keep" else operate(scope, "not", [rows])
            yield f"{table}[{rows.code}]"
