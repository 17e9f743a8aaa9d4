"""The filter rows node: the rows of a table that meet conditions."""

from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.tables.formulas.compiler import (
    ExpressionText,
    condition,
    operate,
    value_of,
)
from vgd_kernel.features.tables.formulas.conditions import Condition
from vgd_kernel.features.tables.formulas.parser import COLUMNS_HELP, parse
from vgd_kernel.features.tables.formulas.values import Scope
from vgd_kernel.features.tables.preview import Arrival, FieldError, Preview
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import ChosenRows, RowRelation
from vgd_kernel.features.tables.steps.step import TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.model import Label, Phrase, Rows, text_field
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.form import hint

_TESTS = {
    "==": "is",
    "!=": "is not",
    "<": "is less than",
    "<=": "is at most",
    ">": "is greater than",
    ">=": "is at least",
    "between": "is between",
    "in": "is one of",
    "not in": "is not one of",
    "contains": "contains",
    "not contains": "does not contain",
    "starts": "starts with",
    "ends": "ends with",
    "matches": "matches the pattern",
    "empty": "is empty",
    "not empty": "is not empty",
}
_WITH_VALUE = [test for test in _TESTS if test.removeprefix("not ") not in ("in", "empty")]
_BY_RULES = {"mode": ["rules"]}


_RULE = (
    Phrase("{column} is {test}", {"test": ["empty", "not empty"]}),
    Phrase("{column} {test} ({values})", {"test": ["in", "not in"]}),
    Phrase("{column} between {value} and {value2}", {"test": ["between"]}),
    Phrase("{column} >= {value}", {"test": ["between"]}),
    Phrase("{column} <= {value2}", {"test": ["between"]}),
    Phrase("{column} {test} with {value}", {"test": ["starts", "ends"]}),
    Phrase("{column} does not contain {value}", {"test": ["not contains"]}),
    Phrase("{column} {test} {value}", {"test": _WITH_VALUE}),
)
_ALL_RULES = {"rules": Rows(Condition, _RULE, " and ")}
_ANY_RULE = {"rules": Rows(Condition, _RULE, " or ")}
_INFIXES = {
    "contains": "contains",
    "contains_match": "contains",
    "starts_with": "starts with",
    "has_prefix": "starts with",
    "ends_with": "ends with",
    "has_suffix": "ends with",
    "matches": "matches",
}
_SUMMARY = (
    Phrase("{expression}", {"mode": ["expression"], "action": ["keep"]}, infixes=_INFIXES),
    Phrase("remove {expression}", {"mode": ["expression"]}, infixes=_INFIXES),
    Phrase("{rules}", {**_BY_RULES, "action": ["keep"], "match": ["all"]}, _ALL_RULES),
    Phrase("{rules}", {**_BY_RULES, "action": ["keep"], "match": ["any"]}, _ANY_RULE),
    Phrase("remove {rules}", {**_BY_RULES, "match": ["all"]}, _ALL_RULES),
    Phrase("remove {rules}", {**_BY_RULES, "match": ["any"]}, _ANY_RULE),
)


class FilterRows(TableStep):
    """Keeps or removes the rows of a table that match conditions.

    Choose a column, a condition and a value for each **rule**. *Contains*, *starts with* and *ends
    with* are case-insensitive. Write dates as `2024-01-31`; a date matches the entire day. An empty
    cell matches only *is empty* and negated conditions, except `not between` and `not like`. An
    unfinished rule fails the run, but one whose value is an empty field of a form is left out.

    For more complex conditions, write an **expression**: `price * quantity > 100 and city in
    ("Bonn", "Lyon")`. Put column names that contain spaces in backticks. See *add column* for the
    available functions. The tests in `str`, such as `str.contains`, are unknown for an empty cell,
    also after `not`. Such a row does not match, and the status counts it as *dropped as unknown*.

    A date from another column means midnight, and not the entire day. Times with and without a zone
    are compared by their local time. In a numeric column, `"3.10"` matches 3.1, so read version
    numbers as text. In a text column, `s > 50` compares numbers, and `s > "50"` compares text. In
    `like`, a backslash escapes the next character.

    **Input**: a table in `payload`. **Output**: the message with the remaining rows. Text in a
    numeric column fails `<` and `>`, and the error gives the row.
    """

    spec = step_spec(
        "filter rows",
        icon="filter",
        summary=_SUMMARY,
        summary_replaces_label=True,
        needs=("rules", "expression", *(f"rules.{name}" for name in Condition.model_fields)),
        tags=(
            "filter",
            "where",
            "query",
            "subset",
            "keep",
            "remove",
            "exclude",
            "condition",
            "row splitter",
        ),
        best_for=("row filter",),
        labels=(
            Label("keep {expression}", {"mode": ["expression"], "action": ["keep"]}),
            Label("remove {expression}", {"mode": ["expression"]}),
            Label("filter by {rules.0.column}"),
        ),
        form={
            "rules": hint(when=_BY_RULES),
            "rules.column": hint(widget="column", half=True),
            "rules.test": hint(labels=_TESTS, half=True),
            "rules.value": hint(widget="value", of="column", when={"test": _WITH_VALUE}),
            "rules.value2": hint(widget="value", of="column", when={"test": ["between"]}),
            "rules.values": hint(widget="values", of="column", when={"test": ["in", "not in"]}),
            "match": hint(labels={"all": "all rules", "any": "at least one rule"}, when=_BY_RULES),
            "expression": hint(
                description=f'For example, price > 100 and city = "Bonn". {COLUMNS_HELP}',
                widget="expression",
                when={"mode": ["expression"]},
            ),
            "action": hint(labels={"keep": "are kept", "drop": "are removed"}, half=True),
            "mode": hint(labels={"rules": "Rules", "expression": "An expression"}, half=True),
        },
    )
    free_text_fields: ClassVar[Sequence[str]] = ("rules",)

    action: Literal["keep", "drop"] = Field(default="keep", title="Matching rows")
    mode: Literal["rules", "expression"] = Field(default="rules", title="Match by")
    rules: list[Condition] = Field(default=[Condition()], title="Rules")
    match: Literal["all", "any"] = Field(default="all", title="Keep rows that match")
    expression: ExpressionText = text_field("", title="Expression")

    @classmethod
    def _with_variables(
        cls, entry: Any, lookup: Callable[[str], Any], optional: Container[str] = ()
    ) -> Any:
        """Leave out the rules whose fields a visitor has left empty, to ask for all rows."""
        entry = super()._with_variables(entry, lookup, optional)
        names = optional if isinstance(optional, Iterable) else ()
        if any(lookup(name) in (None, "", []) for name in names):
            with suppress(NodeConfigError):  # the caller reports it
                step = cls.parse(entry)
                if step.mode == "rules" and any(rule.column for rule in step.rules):
                    return {**entry, **step._finished().to_raw()}
        return entry

    def _finished(self) -> Self:
        """Return the step without its unfinished rules. If none is left, it keeps all rows."""
        rules = [rule for rule in self.rules if rule.is_complete]
        if rules if self.mode == "rules" else self.expression.strip():
            return self.model_copy(update={"rules": rules})
        every_row = {"mode": "expression", "expression": "true", "action": "keep"}
        return self.model_copy(update=every_row)

    def unfinished(self) -> FieldError | None:
        if self.mode == "rules":
            for at, rule in enumerate(self.rules):
                if not rule.is_complete and (rule.column or rule.value or rule.values):
                    part = "value" if rule.column else "column"
                    field = "values" if rule.column and rule.test.endswith("in") else part
                    return FieldError(
                        f"Rule {at + 1} of the filter has no {part}. Complete it, or remove it.",
                        field=f"rules.{at}.{field}",
                    )
            if any(rule.is_complete for rule in self.rules):
                return None
        elif self.expression.strip():
            return None
        return FieldError(
            "The filter has no condition. Add one, or delete the step.", field=self.mode
        )

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Apply what is finished, so that the form shows the rows to choose from."""
        if (error := self.unfinished()) is None:
            return super().preview(arrivals)
        preview = self._finished().preview(arrivals)
        return replace(preview, notes=[f"{error.seen}, so a run would fail.", *preview.notes])

    def reads(self) -> Reads:
        if self.mode == "expression":
            return Reads.of_formula(self.expression)
        return Reads({rule.column for rule in self.rules})

    def row_relation(self) -> RowRelation:
        formulas = [self.expression] if self.mode == "expression" else []
        return ChosenRows(removes_rows=True, formulas=formulas)

    def write(self, table: Table) -> Iterator[str]:
        if error := self.unfinished():
            raise error
        scope = Scope(table, "expression")
        if self.mode == "rules":
            written = (rule.write(table, f"rules.{at}") for at, rule in enumerate(self.rules))
            claims = [claim for claim in written if claim is not None]
        else:
            claims = [value_of(scope, parse(self.expression))]
        tests = [condition(scope, claim) for claim in claims]
        rows = operate(scope, "and" if self.match == "all" else "or", tests)
        rows = rows if self.action == "keep" else operate(scope, "not", [rows])
        if self.action == "keep" and claims[0].is_three_valued:
            table.count_dropped(operate(scope, "null", [claims[0]]).code, "as unknown")
        yield f"{table}[{rows.code}]"
