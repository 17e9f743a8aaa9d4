"""`Condition`: a test of a column that is chosen in a form, and compiled like a formula."""

from typing import Literal

from pydantic import Field

from vgd_kernel.features.tables.formulas.compiler import (
    operate,
)
from vgd_kernel.features.tables.formulas.functions import call
from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps.columns import looks_like_numbers, read_date, read_number
from vgd_kernel.features.tables.steps.table import ColumnTypeError, Table
from vgd_kernel.model.fields import Item, Text

_BOOLEANS = ("true", "false")

Test = Literal[
    "==", "!=", "<", "<=", ">", ">=", "between", "in", "not in", "contains", "not contains",
    "starts", "ends", "matches", "empty", "not empty",
]  # fmt: skip

_FUNCTIONS = {
    "contains": "contains", "starts": "starts_with", "ends": "ends_with", "matches": "matches",
}  # fmt: skip


class Condition(Item):
    """One test of a column."""

    column: Text = Field(default="", title="Column")
    test: Test = Field(default="==", title="Condition")
    value: Text = Field(default="", title="Value")
    value2: Text = Field(default="", title="And")
    values: list[Text] = Field(default=[], title="Values")

    @property
    def is_complete(self) -> bool:
        """Whether it has a column, and the value that its test needs."""
        test = self.test.removeprefix("not ")
        needed = {"empty": True, "in": self.values, "between": self.value or self.value2}
        return bool(self.column and needed.get(test, self.value))

    def write(self, table: Table, field: str) -> Value | None:
        """Return the row mask, or None if the rule is incomplete.

        Raises:
            FieldError: The column is missing, or the value does not fit its type.
        """
        if not self.column:
            return None
        scope = Scope(table, f"{field}.column")
        column = scope.column(self.column, None)
        test = self.test.removeprefix("not ")
        scope.field = f"{field}.{'values' if test == 'in' else 'value'}"
        try:
            claim = self._predicate(scope, test, column)
        except RefusalError as error:
            error.field = f"{field}.column"
            raise
        except ColumnTypeError as error:
            raise FieldError(str(error), field=f"{field}.column") from None
        except FieldError as error:
            raise FieldError(f'Column "{self.column}": {error}', field=error.field) from None
        return claim if claim is None or test == self.test else operate(scope, "not", [claim])

    def _predicate(self, scope: Scope, test: str, column: Value) -> Value | None:
        if test == "empty":
            return call(scope, "is_empty", [column], None)
        if test == "in":
            items = [self._typed(scope.table, text) for text in self.values]
            return operate(scope, "in", [column, *items]) if items else None
        if test == "between":
            ends = ((">=", self.value), ("<=", self.value2))
            claims = [self._compared(scope, sign, column, text) for sign, text in ends if text]
            return operate(scope, "and", claims) if claims else None
        if not self.value:
            return None
        if test in _FUNCTIONS:
            return call(scope, _FUNCTIONS[test], [column, constant(self.value)], None)
        return self._compared(scope, test, column, self.value)

    def _compared(self, scope: Scope, sign: str, column: Value, text: str) -> Value:
        is_order, table_is_unknown = sign not in ("==", "!="), scope.table.frame is None
        if text in column.order:
            return operate(scope, sign, [column, constant(text)])
        if not is_order and text.lower() in _BOOLEANS and self._is_mostly_boolean(scope.table):
            column, text = call(scope, "lower", [column], None), text.lower()
        may_be_dates = table_is_unknown or (is_order and column.kind == "text")
        if may_be_dates and read_date(text) is not None:
            column = scope.to("date", column)
        elif is_order and read_number(text) is not None:
            column = scope.guarded(column)
        return operate(scope, sign, [column, self._typed(scope.table, text, is_order=is_order)])

    def _is_mostly_boolean(self, table: Table) -> bool:
        """Return whether a true/false column is text because of a few cells."""
        if table.frame is None or table.kind(self.column) != "text":
            return False
        column = table.frame[self.column]
        is_boolean = column.astype("string").str.lower().isin(_BOOLEANS).to_numpy(bool)
        is_other = column.notna().to_numpy() & ~is_boolean
        return bool(0 < is_other.sum() < is_boolean.sum())

    def _typed(self, table: Table, text: str, *, is_order: bool = False) -> Value:
        """Return a form value as a constant; the comparison converts it to the column's type."""
        kind, number = table.kind(self.column), read_number(text)
        is_number = kind in ("unknown", "other") or (
            is_order and kind == "text" and looks_like_numbers(table, self.column)
        )
        return constant(number if is_number and number is not None else text or None)
