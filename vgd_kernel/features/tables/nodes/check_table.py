"""The check table node: validates a table, and fails or routes its bad rows to output 2."""

import asyncio
from collections.abc import Iterator, Sequence
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.features.tables.empty_lists import is_blank, lacks_columns
from vgd_kernel.features.tables.formulas.compiler import operate
from vgd_kernel.features.tables.formulas.conditions import Condition
from vgd_kernel.features.tables.formulas.functions import is_empty
from vgd_kernel.features.tables.formulas.values import Scope, Value
from vgd_kernel.features.tables.preview import Arrival, FieldError, Preview
from vgd_kernel.features.tables.refusal import RECORDED_ROWS, refused_rows
from vgd_kernel.features.tables.steps.columns import read_number
from vgd_kernel.features.tables.steps.file_rows import row_name
from vgd_kernel.features.tables.steps.frames import table_payload
from vgd_kernel.features.tables.steps.handover import convert_payload
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import ChosenRows, RowRelation
from vgd_kernel.features.tables.steps.step import ColumnNames, TableStep, step_spec
from vgd_kernel.features.tables.steps.table import CheckedRows, Table, counted, literal, quoted
from vgd_kernel.model import Context, Message, Phrase, Receive, Rows
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import clone
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.values.deep_copies import unsealed

_TESTS = {
    "not empty": "Values are not empty",
    "unique": "Values are unique",
    "in range": "Values are in a range",
    "in list": "Values are in a list",
    "row count": "The row count is in a range",
    "has columns": "The columns exist",
    "exact columns": "These are the only columns",
}
_OF_TABLE = ("row count", "has columns", "exact columns")
_RANGES = {"test": ["in range", "row count"]}


class Check(Item):
    """One rule for a table."""

    test: Literal[
        "not empty", "unique", "in range", "in list", "row count", "has columns", "exact columns"
    ] = Field(default="not empty", title="Check")
    columns: ColumnNames = Field(default=[], title="Columns")
    min: Text = Field(default="", title="At least")
    max: Text = Field(default="", title="At most")
    values: list[Text] = Field(default=[], title="Allowed values")

    def require_complete(self, field: str) -> None:
        """Raise a `FieldError` if the rule is not filled in, because any table would pass."""
        if self.test not in ("not empty", "unique", "row count") and not self.columns:
            raise FieldError("Choose the columns to check.", field=f"{field}.columns")
        if self.test in _RANGES["test"] and not (self.min or self.max):
            raise FieldError("Enter a minimum, a maximum or both.", field=f"{field}.min")
        if self.test == "in list" and not self.values:
            raise FieldError("Enter the allowed values.", field=f"{field}.values")

    def of_table(self, table: Table, field: str) -> str:
        """Return the code of a rule about the entire table.

        Raises:
            FieldError: The table breaks it.
        """
        if self.test == "row count":
            for key, text in (("min", self.min), ("max", self.max)):
                if text and not isinstance(read_number(text), int):
                    raise FieldError(f'"{text}" is not an integer.', field=f"{field}.{key}")
            code = f"require_row_count({table}, {read_number(self.min)}, {read_number(self.max)})"
        else:
            exactly = ", exactly=True" if self.test == "exact columns" else ""
            code = f"require_columns({table}, {literal(list(self.columns))}{exactly})"
        try:
            if table.frame is not None:
                evaluate(code, {table.name: table.frame})
        except ValueError as error:
            advice = "Check the source, or change the rule."
            raise FieldError(f"{error} {advice}", field=f"{field}.test") from None
        return code

    def problems(self, table: Table, field: str) -> Iterator[tuple[str, str]]:
        """Yield the description of each problem, and the code that marks its rows."""
        names = table.need(self.columns, f"{field}.columns")
        if self.test == "unique":
            if names:
                keys = f"{table}[{literal(names)}]"
                code = f"{keys}.duplicated(keep=False) & (~{keys}.isna()).any(axis=1)"
                yield f"{quoted(names)} is not unique", code
            else:
                yield "The row is a duplicate", f"{table}.duplicated(keep=False)"
            return
        if not names:
            yield "A cell is empty", f"has_empty_cell({table})"
        for name in names:
            scope = Scope(table, f"{field}.columns")
            empty = is_empty(scope, scope.column(name, None))
            if self.test == "not empty":
                yield f'"{name}" is empty', empty.code
            else:
                passes = operate(scope, "or", [empty, self._passes(table, name, field)])
                yield f'"{name}" is not {self._expected()}', operate(scope, "not", [passes]).code

    def _passes(self, table: Table, name: str, field: str) -> Value:
        is_list = self.test == "in list"
        rule = Condition(
            column=name,
            test="in" if is_list else "between",
            value=self.min,
            value2=self.max,
            values=self.values,
        )
        quiet = Table(table.name, table.frame, strays="warn")  # bad cells fail: no warning
        try:
            claim = rule.write(quiet, field)
        except FieldError as error:
            error.field = f"{field}.{'values' if is_list else 'min'}"
            raise
        for condition, warning in quiet.conditions.items():
            table.warn_if(condition.code, warning, is_of_variety=condition.is_of_variety)
        assert claim is not None, "the rule is complete"
        return claim

    def _expected(self) -> str:
        if self.test == "in list":
            return f"one of {quoted(self.values)}"
        if self.min and self.max:
            return f"between {self.min} and {self.max}"
        return f"at least {self.min}" if self.min else f"at most {self.max}"


_RULE = (
    Phrase("{min} to {max} rows", {"test": ["row count"]}),
    Phrase("at least {min} rows", {"test": ["row count"]}),
    Phrase("at most {max} rows", {"test": ["row count"]}),
    Phrase("[{columns} ]between {min} and {max}", {"test": ["in range"]}),
    Phrase("[{columns} ]>= {min}", {"test": ["in range"]}),
    Phrase("[{columns} ]<= {max}", {"test": ["in range"]}),
    Phrase("[{columns} ]in ({values})", {"test": ["in list"]}),
    Phrase("has {columns}", {"test": ["has columns"]}),
    Phrase("has exactly {columns}", {"test": ["exact columns"]}),
    Phrase("[{columns} ]{test}", {"test": ["not empty", "unique"]}),
)


class CheckTable(TableStep):
    """Validates a table, and either fails or routes the bad rows to a second output.

    The **rules** check that values are not empty, unique, in a range or in a list, and that the
    table has the expected row count and columns. Ranges include their limits, which can be numbers,
    dates or durations. An empty cell fails only *not empty*. *Unique* checks the combination of the
    selected columns, and every occurrence of a duplicate fails.

    When the node fails, so does its job, and the run history shows the first bad rows. A wrong row
    count or wrong columns always fail the node. An empty list of rows has no columns to check, so
    it can fail only the row count.

    In Python, write `rule.unique("id")` or `rule.in_range("units", min=0)`. Type `rule.` and press
    Tab for the others.

    **Input**: a table in `payload`. **Outputs**: (1) the message with the valid rows. (2) If bad
    rows are routed, the message with those rows and a `problem` column; the table may be empty.
    """

    spec = step_spec(
        "check table",
        icon="flask",
        summary=(Phrase("{rules}", rows={"rules": Rows(Check, _RULE, "; ")}),),
        needs=("rules", "rules.test", "rules.values"),
        outputs=2,
        output_labels=("valid rows", "bad rows"),
        tags=(
            *("validate", "validation", "data quality", "expectations", "constraint", "not null"),
            *("quarantine", "reject", "row count", "table validator"),
        ),
        form={
            "rules": hint(),
            "rules.test": hint(labels=_TESTS),
            "rules.columns": hint(
                widget="columns", when={"test": [test for test in _TESTS if test != "row count"]}
            ),
            "rules.min": hint(when=_RANGES, half=True),
            "rules.max": hint(when=_RANGES, half=True),
            "rules.values": hint(when={"test": ["in list"]}),
            "action": hint(labels={"fail": "Fail the node", "route": "Go to the second output"}),
        },
    )

    rules: list[Check] = Field(default=[Check()], title="Rules")
    action: Literal["fail", "route"] = Field(default="fail", title="Bad rows")

    def _assignments(
        self, table: Table, others: Sequence[Table], result: str
    ) -> Iterator[tuple[Table, str, str]]:
        """Check an empty list of rows too, which other steps pass on."""
        if is_blank(table.frame):
            yield from ((table, result, code) for code in self._table_checks(table))
        yield from super()._assignments(table, others, result)

    def _table_checks(self, table: Table) -> Iterator[str]:
        for at, rule in enumerate(self.rules):
            rule.require_complete(f"rules.{at}")
            can_be_checked = rule.test == "row count" or not lacks_columns(table.frame)
            if rule.test in _OF_TABLE and can_be_checked:
                yield rule.of_table(table, f"rules.{at}")

    def reads(self) -> Reads:
        if not all(rule.columns for rule in self.rules):
            return Reads()
        return Reads({name for rule in self.rules for name in rule.columns})

    def row_relation(self) -> RowRelation:
        return ChosenRows(removes_rows=self.action == "route")

    def write(self, table: Table) -> Iterator[str]:
        """Yield the valid rows."""
        yield from self._table_checks(table)
        problems = _problems(self.rules, table)
        if table.frame is not None:
            self._report(table, evaluate(problems, {table.name: table.frame}))
        fail = ", fail=True" if self.action == "fail" else ""
        yield f"valid_rows({table}, {problems}{fail})"

    def _report(self, table: Table, problems: dict[str, Any]) -> None:
        import numpy as np

        failed = {text: flags.to_numpy(bool) for text, flags in problems.items() if flags.any()}
        if not failed or table.frame is None:
            return
        rows = refused_rows(table.frame, "", np.any(list(failed.values()), axis=0), RECORDED_ROWS)
        assert rows is not None, "a row has failed"
        details = "; ".join(
            f"{text} in {counted(flags.sum(), 'row')}" for text, flags in failed.items()
        )
        first = row_name(rows.table.index[0])
        seen = f"{counted(rows.count, 'row')} failed the check, starting at {first}: {details}."
        if self.action == "fail":
            error = ExpressionError(f"{seen} Fix the data, or route bad rows to the second output.")
            error.bad_rows = CheckedRows(rows.table, rows.column, rows.count)
            raise error
        table.warn(f"{seen} Bad rows go to the second output.")

    def second_output(self) -> TableStep | None:
        """Return the step that makes the table of the second output, if there is one."""
        return _BadRows(rules=self.rules) if self.action == "route" else None

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the valid rows, and the bad ones for the second output."""
        valid, step = super().preview(arrivals), self.second_output()
        ports = (valid.table, step.preview(arrivals).table) if step else ()
        return Preview(table=valid.table, notes=valid.notes, ports=ports, rows_text=valid.rows_text)

    def takes_deferred(self, sender: str) -> bool:
        """Accept a table that is not computed yet, unless its bad rows are routed."""
        return self.action == "fail"

    def start(self, ctx: Context) -> Receive:
        """Check one table at a time."""
        import_in_background("pandas")
        step = self.second_output()

        async def work(msg: Message) -> Message | None:
            table = table_payload(msg)
            valid = await self.execute(ctx, msg, table)
            if step is not None:
                rows, _ = await asyncio.to_thread(step.apply, table)
                await convert_payload(bad := {**msg, "payload": unsealed(rows)}, keeps_arrow=False)
                ctx.outputs[1](clone(bad))
            return valid

        return ctx.parallel(work, at_once=1)


class _BadRows(CheckTable):
    """The rows that break a rule."""

    def write(self, table: Table) -> Iterator[str]:
        yield f"invalid_rows({table}, {_problems(self.rules, table)})"


def _problems(rules: Sequence[Check], table: Table) -> str:
    """Return the code of a dict from each problem to the flags of its rows."""
    problems: dict[str, str] = {}
    for at, rule in enumerate(rules):
        if rule.test in _OF_TABLE:
            continue
        for text, code in rule.problems(table, f"rules.{at}"):
            problems[f"{text} (rule {at + 1})" if text in problems else text] = code
    return "{" + ", ".join(f"{literal(text)}: {code}" for text, code in problems.items()) + "}"
