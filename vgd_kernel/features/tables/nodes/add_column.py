"""The add column node: a column that is calculated from others."""

import math
from collections.abc import Iterator
from typing import Literal

from pydantic import Field, ValidationInfo, field_validator

from vgd_kernel.features.tables.formulas.compiler import ExpressionText, operate, value_of
from vgd_kernel.features.tables.formulas.parser import COLUMNS_HELP, parse
from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.code_tree import calls_in
from vgd_kernel.features.tables.steps.columns import read_number
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import RowRelation, SameRows
from vgd_kernel.features.tables.steps.step import TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.features.tables.steps.warned_cells import cells
from vgd_kernel.model import Label, Phrase, Rows, text_field
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint

_FORMULA = {"mode": ["expression"]}
_CASES = {
    "lowercase": r"lower|str\.to_lowercase",
    "uppercase": r"upper|str\.to_uppercase",
    "capitalize": r"str\.to_titlecase",
}
_USES_COLUMN = (
    r"""(?:"[^"]*"|'[^']*'|`[^`]*`|[^"'`])*?"""
    r"(?:`{column}`|(?<![\w.\x80-\uffff]){column}(?![\w.(\x80-\uffff]))"
)
"""A formula that has the new column's name outside of strings and of other names."""

_CALCULATES = {"mode": ["calculate"]}
_HOW_TO_ADD = (
    'Give the new column a value, as in add_column(total=col("a") * 2). The arguments name, id and '
    'number are settings of the step; for a column with such a name, write name=col.lit("text").'
)


class NewColumn(Item):
    """A further column, whose formula can use the earlier ones."""

    column: Text = Field(default="", title="New column")
    expression: ExpressionText = Field(default="", title="Expression")


_MORE = {"more": Rows(NewColumn, (Phrase("{column} = {expression}"),))}


class AddColumn(TableStep):
    """Adds a calculated column, or replaces an existing column with the same name.

    Choose two columns and an operator, or write an **expression**:
    `round(price * quantity * 1.19, 2)`, `if(age >= 18, "adult", "child")`, `price / sum(price)`.
    Put strings in quotes, and column names that contain spaces in backticks. Date arithmetic is in
    days: `delivered - ordered`, `today() - 7`. Each of the **more columns** can use earlier ones.

    - **Operators**: `+ - * / // % ^`, `= != < <= > >=`, `and or not`, `in (1, 2)`
    - **As in SQL**: `between 1 and 3`, `is null`, `case when … then … else … end`, and `like` or
      `ilike`, as in `name like "A%"`. A missing value fails `like`, `between` and their negations,
      but unlike in SQL it passes `!=`, `not in`, and `not` before any other condition
    - **Arguments** can be named, and can be lists or mappings: `over(sum(units), shop)`,
      `replace_strict(kind, {1: "web", 2: "shop"}, default: "other")`, `dt.strftime(sold, "%Y-%m")`
    - **Flow parameters and durations**: `price * env("RATE")`, `hours(worked)`, `worked > "8:00"`

    The field completes these functions:

    - **Basic functions**: `if`, `coalesce`, `is_empty`, `number`, `decimal`, `text`, `date`,
      `datetime`, `round`, `round_even`, `floor`, `ceil`, `abs`, `sqrt`, `exp`, `log10`, `concat`,
      `lower`, `upper`, `trim`, `length`, `left`, `right`, `substring`, `replace`, `contains`,
      `starts_with`, `ends_with`, `matches`, `like`, `ilike`, `year`, `quarter`, `month`, `day`,
      `weekday`, `hour`, `minute`, `week`, `iso_year`, `add_months`, `duration`, `hours`, `env`,
      `due_date`, `today`
    - **Missing values, choices and several columns**: `is_null`, `is_not_null`, `fill_null`,
      `when`, `clip`, `sum_horizontal`, `mean_horizontal`, `min_horizontal`, `max_horizontal`,
      `any_horizontal`, `all_horizontal`, `concat_str`, `format`
    - **Converting and replacing**: `cast`, `replace_strict`, `replace_value`
    - **Numbers**: `log`, `log1p`, `pow`, `sign`, `sin`, `cos`, `tan`, `arcsin`, `arccos`, `arctan`,
      `arctan2`, `radians`, `degrees`, `cut`, `qcut`, `is_nan`, `fill_nan`, `is_finite`,
      `is_infinite`, `is_close`
    - **Text: `str`**: `str.contains`, `str.contains_any`, `str.starts_with`, `str.ends_with`,
      `str.count_matches`, `str.find`, `str.extract`, `str.extract_all`, `str.replace`,
      `str.replace_all`, `str.len_chars`, `str.len_bytes`, `str.to_lowercase`, `str.to_uppercase`,
      `str.to_titlecase`, `str.strip_chars`, `str.strip_chars_start`, `str.strip_chars_end`,
      `str.strip_prefix`, `str.strip_suffix`, `str.slice`, `str.head`, `str.tail`, `str.pad_start`,
      `str.pad_end`, `str.zfill`, `str.reverse`, `str.split`, `str.join`, `str.to_integer`
    - **Parsing dates: `str`**: `str.to_date`, `str.to_datetime`, `str.to_time`, `str.strptime`
    - **Dates and durations: `dt`**: `dt.year`, `dt.iso_year`, `dt.quarter`, `dt.month`, `dt.week`,
      `dt.day`, `dt.weekday`, `dt.ordinal_day`, `dt.days_in_month`, `dt.hour`, `dt.minute`,
      `dt.second`, `dt.millisecond`, `dt.microsecond`, `dt.nanosecond`, `dt.is_leap_year`,
      `dt.date`, `dt.time`, `dt.strftime`, `dt.to_string`, `dt.truncate`, `dt.round`,
      `dt.offset_by`, `dt.month_start`, `dt.month_end`, `dt.total_days`, `dt.total_hours`,
      `dt.total_minutes`, `dt.total_seconds`, `dt.total_milliseconds`, `dt.total_microseconds`,
      `dt.total_nanoseconds`, `dt.epoch`, `dt.timestamp`, `dt.convert_time_zone`,
      `dt.replace_time_zone`
    - **Lists: `list`**: `list.get`, `list.first`, `list.last`, `list.len`, `list.contains`,
      `list.join`, `list.slice`, `list.sort`, `list.unique`, `list.min`, `list.max`, `list.sum`,
      `list.mean`, `list.median`
    - **Aggregates**: `sum`, `mean`, `median`, `std`, `var`, `skew`, `kurtosis`, `min`, `max`,
      `count`, `len`, `n_unique`, `first`, `last`, `any_value`, `any`, `all`, `mode`, `quantile`,
      `corr`, `join`, `filter`
    - **Values from other rows**: `shift`, `previous`, `diff`, `cum_sum`, `running_sum`, `cum_min`,
      `cum_max`, `cum_prod`, `cum_count`, `rolling_sum`, `rolling_mean`, `rolling_min`,
      `rolling_max`, `rolling_std`, `rolling_var`, `ewm_mean`, `forward_fill`, `backward_fill`,
      `rank`, `row_number`, `is_duplicated`, `is_unique`, `is_first_distinct`, `is_last_distinct`
    - **Groups**: `over`

    Floating-point error is removed from results with up to 8 decimal places, or fewer above a
    million. In a text column, the rows that arrive decide whether `1.200` is 1.2 or 1200. `//` and
    `%` round down, so `-7 % 3` is 2. The empty string is empty for `is_empty`, but not for
    `is null` and `coalesce`. The `str` functions see a number as its digits, and a date as
    `2024-01-31`.

    **Input**: a table in `payload`. **Output**: the message with the updated table. Arithmetic on a
    missing value gives a missing value. Text in a numeric column fails the step, and the
    error gives the row. Integers above 9.2e18 are rounded to 15 digits, with a warning.
    """

    spec = step_spec(
        "add column",
        icon="plus",
        summary=(
            Phrase("{column} = {expression}[, {more}]", {"mode": ["expression"]}, _MORE),
            Phrase("{column} = {left} {operator} {right}[, {more}]", _CALCULATES, _MORE),
            Phrase("{column} = {left} {operator} {number}[, {more}]", _CALCULATES, _MORE),
            Phrase("{more}", rows=_MORE),
        ),
        summary_replaces_label=True,
        needs=("left", "expression"),
        tags=(
            "formula",
            "calculate",
            "compute",
            "mutate",
            "assign",
            "derive",
            "expression",
            "new",
            "math formula",
            "rule engine",
            "calculated field",
            "constant value",
            "case when",
        ),
        best_for=("formula", "if"),
        labels=(
            *(
                Label(
                    f"{verb} {{column}}",
                    _FORMULA,
                    {"expression": rf"(?:{calls})\(`?{{column}}`?\)$"},
                )
                for verb, calls in _CASES.items()
            ),
            Label("change {column}", _FORMULA, {"expression": _USES_COLUMN}),
            Label("change {column}", _CALCULATES, {"left": "{column}$"}),
            Label("add {column}"),
        ),
        form={
            "column": hint(),
            "left": hint(widget="column", when=_CALCULATES, half=True),
            "operator": hint(
                labels={"+": "plus", "-": "minus", "*": "times", "/": "divided by"},
                when=_CALCULATES,
                half=True,
            ),
            "right": hint(widget="column", empty="a constant", when=_CALCULATES),
            "number": hint(when={**_CALCULATES, "right": [""]}),
            "expression": hint(
                description=f"For example, round(price * quantity, 2). {COLUMNS_HELP}",
                widget="expression",
                when={"mode": ["expression"]},
            ),
            "mode": hint(labels={"calculate": "A calculation", "expression": "An expression"}),
            "more.expression": hint(widget="expression"),
        },
    )

    column: Text = text_field("result", title="New column")
    mode: Literal["calculate", "expression"] = Field(default="calculate", title="Define with")
    left: Text = text_field("", title="Column")
    operator: Literal["+", "-", "*", "/"] = Field(default="*", title="Operator")
    right: Text = text_field("", title="Second column")
    number: Text = text_field("", title="Number")
    expression: ExpressionText = text_field("", title="Expression")
    more: list[NewColumn] = Field(default=[], title="More columns")

    @field_validator("more")
    @classmethod
    def _have_own_names(cls, rows: list[NewColumn], info: ValidationInfo) -> list[NewColumn]:
        names = [info.data.get("column", "").strip() or "result"]
        for row in (each for each in rows if each.column or each.expression):
            if not row.column.strip():
                raise ValueError("Give each new column a name.")
            if row.column.strip() in names:
                raise ValueError(f'Two columns would be named "{row.column}". Rename one of them.')
            names.append(row.column.strip())
        return rows

    def single_steps(self) -> list[AddColumn]:
        """Return steps that add one column each, and together do what this one does."""
        others = (
            AddColumn(column=row.column, mode="expression", expression=row.expression)
            for row in self.more
        )
        return [self.model_copy(update={"more": []}), *others]

    def reads(self) -> Reads:
        columns: set[str] = set()
        uses_clock = False
        for step in self.single_steps():
            if step.mode == "expression":
                reads = Reads.of_formula(step.expression)
            else:
                reads = Reads({step.left, step.right})
            columns.update(reads.columns or ())
            uses_clock |= reads.clock
        return Reads(columns, clock=uses_clock)

    def missing_setting(self) -> tuple[str, str] | None:
        if any(row.expression.strip() for row in self.more):
            return None
        if self.mode == "expression":
            return None if self.expression.strip() else ("expression", _HOW_TO_ADD)
        if not self.left:
            return "left", _HOW_TO_ADD
        has_operand = self.right or self.number.strip()
        return None if has_operand else ("right", "Choose a second column, or enter a number.")

    def unfinished(self) -> FieldError | None:
        for at, row in enumerate(self.more):
            if row.column.strip() and not row.expression.strip():
                text = f'Column "{row.column}" has no expression. Enter one, or remove the column.'
                return FieldError(text, field=f"more.{at}.expression")
        if missing := self.missing_setting():
            return FieldError(f"This step adds no column. {missing[1]}", field=missing[0])
        return None

    def row_relation(self) -> RowRelation:
        steps = self.single_steps()
        return SameRows(formulas=[step.expression for step in steps if step.mode == "expression"])

    def write(self, table: Table) -> Iterator[str]:
        first, *others = self.single_steps()
        yield from first._write_column(table, "expression")
        for at, step in enumerate(others):
            yield from step._write_column(table, f"more.{at}.expression")

    def _write_column(self, table: Table, field: str) -> Iterator[str]:
        """Yield the code of the first column; ``field`` gets the errors of its formula."""
        if self.mode == "calculate":
            value = self._calculated(table)
        elif self.expression.strip():
            value = value_of(Scope(table, field), parse(self.expression, field))
        else:
            return
        if value is None:
            return
        name, code = self.column.strip() or "result", Scope(table, "").stored(value)
        has_scale = value.is_decimal and self._reads_fixed_decimals(table)
        yield table.assign({name: code})
        if value.is_decimal and table.frame is not None and table.frame[name].dtype == object:
            is_infinite = table.frame[name].isin([math.inf, -math.inf]).to_numpy()
            if is_infinite.any() and (scale := self._declared_scale(table)) is not None:
                places, column = cells(table.frame[name], is_infinite), table.column(name)
                finite = f"{column}.mask(decimal_floats({column}).abs() > 1e308)"
                yield table.assign({name: f"as_decimals({finite}, (38, {scale}))"})
                table.warn(
                    f'Column "{name}" has empty cells, because a decimal cannot be infinite: '
                    f"{places}. Use if(…) there."
                )
            elif is_infinite.any():
                yield table.assign({name: f"decimal_floats({table.column(name)})"})
                table.warn(
                    f'Column "{name}" has floats of about 15 digits, because a decimal cannot be '
                    f"infinite: {cells(table.frame[name], is_infinite)}. Use if(…) there."
                )
        is_loose = has_scale and table.frame is not None and table.frame[name].dtype == object
        if is_loose and calls_in(code, "decimal_math", "decimal_remainder"):
            yield f"note_unscaled({table}, {literal(name)})"
        if self.divides() and table.frame is not None and table.frame[name].dtype.kind == "f":
            import numpy as np

            if (is_infinite := np.isinf(table.frame[name].to_numpy(float, na_value=np.nan))).any():
                places = cells(table.frame[name], is_infinite)
                table.warn(f'Division by zero in column "{name}": {places}.')

    def divides(self) -> bool:
        """Return whether the first column's calculation has a division."""
        if self.mode == "calculate":
            return self.operator == "/"
        return bool(self.expression.strip()) and parse(self.expression).has("operator", "/", "//")

    def _reads_fixed_decimals(self, table: Table) -> bool:
        """Return whether an operand has a declared number of places."""
        if table.frame is None:
            return False
        if self.mode == "expression" and parse(self.expression).has("call", "decimal"):
            return True
        names = filter(self.reads().includes, table.frame.columns)
        return any(table.frame[name].dtype.name.startswith("decimal") for name in names)

    def _declared_scale(self, table: Table) -> int | None:
        """Return the number of places if the formula is a call of ``decimal``."""
        syntax = None if self.mode == "calculate" else parse(self.expression)
        if syntax is None or (syntax.form, syntax.value) != ("call", "decimal"):
            return None
        return max(0, int(value_of(Scope(table, "expression"), syntax.parts[1]).constant))

    def _calculated(self, table: Table) -> Value | None:
        if not self.left or not (self.right or self.number.strip()):
            return None
        left = Scope(table, "left").column(self.left, None)
        if self.right:
            right = Scope(table, "right").column(self.right, None)
        elif (number := read_number(self.number)) is not None:
            right = constant(number)
        else:
            seen = f'"{self.number}" is not a number. Use a format such as 1234.5.'
            raise FieldError(seen, field="number")
        return operate(Scope(table, "operator"), self.operator, [left, right])
