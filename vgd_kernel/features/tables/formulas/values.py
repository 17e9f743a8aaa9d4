"""`Value` and `Scope`: the compiled parts of a formula, and the table that it is compiled for.

`Scope` looks up columns, converts values between types and reports errors.
"""

import ast
import datetime
import math
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from enum import IntEnum
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formulas.parser import Span, wrong
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps import columns
from vgd_kernel.features.tables.steps.code_tree import calls_in, columns_in
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Kind, MissingColumnError, Table, literal
from vgd_kernel.features.tables.steps.unreadable import checked_code, require_values
from vgd_kernel.model import UNDEFINED

_CLOCK_TIME = r"([01]?\d|2[0-3]):[0-5]\d(:[0-5]\d(\.\d{1,6})?)?"
_DECIMAL_MATH = 'decimal_math({}, "{}", {})'
_SHORT_CODE = 1000
"""A longer chain of `decimal_math` calls might be nested too deeply for Python."""

_PARSERS = {
    "number": "parse_numbers(plain_numbers({}))",
    "date": "parse_times(iso_dates({}))",
    "duration": "parse_durations({})",
}

_NOUNS: dict[Kind, str] = {
    "number": "a number", "text": "text", "date": "a date", "boolean": "true or false",
    "other": "a value of another type", "unknown": "an empty value", "duration": "a duration",
}  # fmt: skip
_ADVICE: dict[Kind, str] = {
    "number": "Write it as 1234.5.",
    "date": "Write it as 2024-01-31, or 2024-01-31 08:30.",
    "duration": "Write it as 7:30 or 90min.",
    "boolean": "Compare it with something: price > 5.",
    "text": "Convert it with text(…).",
}


class Binding(IntEnum):
    """Python's precedence of the outermost operator in generated code."""

    COMPARISON = 1
    OR = 2
    AND = 3
    SUM = 4
    PRODUCT = 5
    SIGN = 6
    POWER = 7
    ATOM = 8


@dataclass(frozen=True, slots=True)
class Value:
    """The pandas code of a subexpression.

    Attributes:
        code: Evaluates to a Series, or to a scalar if ``is_single``.
        kind: Its type.
        binding: The code's precedence, for parentheses.
        is_single: It is a scalar.
        constant: The value if it does not depend on the table, else UNDEFINED.
        column: The name, if it is a bare column.
        has_zone: Its dates have a time zone.
        array: Shorter code for an array, which is enough to assign a new column.
        span: Its position in the formula.
        is_whole: It holds 64-bit integers; None if not checked yet.
        bound: An upper bound of their absolute values; None if not checked yet.
        is_decimal: It holds Decimals, which become floats where a plain number is needed.
        has_gaps: It is a computed boolean that may be missing.
        is_three_valued: Such a boolean is also missing after ``not``, as in polars.
        condition: Its code where it must be true or false, if a missing one is not simply false.
        is_numeral: It is a cell of a numeric text column, and converts like that column.
        is_day: It stands for declared dates without a time, and is stored as those.
        is_python_date: It was converted from a column of Python dates, as ``.dt.date`` returns.
        order: The declared order of its strings, from lowest to highest.
    """

    code: str
    kind: Kind
    binding: Binding = Binding.ATOM
    is_single: bool = False
    constant: Any = UNDEFINED
    column: str | None = None
    has_zone: bool = False
    array: str = ""
    span: Span | None = None
    is_whole: bool | None = None
    bound: int | None = None
    is_decimal: bool = False
    has_gaps: bool = False
    is_three_valued: bool = False
    condition: str = ""
    is_numeral: bool = False
    is_day: bool = False
    is_python_date: bool = False
    order: tuple[str, ...] = ()

    @property
    def has_no_time(self) -> bool:
        """Whether it stands for days, to which no time zone applies."""
        return self.is_day or self.is_python_date

    def like(self, code: str) -> Value:
        """Return a column of the same type."""
        value = Value(code, self.kind, has_zone=self.has_zone, span=self.span)
        return replace(value, is_decimal=self.is_decimal, is_day=self.is_day)

    def within(self, binding: int = Binding.ATOM) -> str:
        """Return the code, in parentheses if its precedence is below ``binding``."""
        return self.code if self.binding >= binding else f"({self.code})"


def constant(value: Any, span: Span | None = None) -> Value:
    """Return a number, string, boolean or None as a `Value`."""
    kinds: dict[type, Kind] = {bool: "boolean", int: "number", float: "number", str: "text"}
    code = "np.nan" if value is None else literal(value)
    is_negative = isinstance(value, int | float) and math.copysign(1, value) < 0
    binding = Binding.SIGN if is_negative else Binding.ATOM
    kind = kinds.get(float if isinstance(value, float) else type(value), "unknown")
    return Value(code, kind, binding, is_single=True, constant=value, span=span)


def common_kind(values: Sequence[Value]) -> Kind:
    """Return the kind that the other values are converted to."""
    order = ("other", "date", "duration", "number", "boolean", "text", "unknown")
    return min((value.kind for value in values), key=order.index)


@dataclass(frozen=True, slots=True)
class Window:
    """The rows that aggregates and ordered functions see; by default all, in the table's order.

    Attributes:
        keys: The code of the columns whose values form the groups.
        order: The code of a (column, ascending) pair for each sort key.
        nulls_last: Rows with an empty sort key come last instead of first.
    """

    keys: tuple[str, ...] = ()
    order: tuple[str, ...] = ()
    nulls_last: bool = False


class Scope:
    """The table and the field that an expression is written for.

    Attributes:
        may_be_na: Something in the expression has one of pandas' types with ``pd.NA``, whose
            comparisons are missing too, not false.
        may_gain_na: Something gets such a type when the data has an empty cell.
        conditions: The code of those under which the current part is chosen by ``if``.
        window: What ``over`` has set for the current part.
    """

    def __init__(self, table: Table, field: str) -> None:
        self.table = table
        self.field = field
        self.may_be_na = self.may_gain_na = False
        self._decimal_forms: dict[str, Callable[[], Value]] = {}
        self.conditions: list[str] = []
        self.window = Window()
        self._operands: dict[str, tuple[str, str, str]] = {}

    @property
    def chosen_rows(self) -> Table:
        """The table, of which a conversion needs only the rows that ``if`` has chosen."""
        return replace(self.table, row_conditions=tuple(self.conditions))

    @contextmanager
    def ignoring_strays(self) -> Iterator[None]:
        """Let a test for equality convert numbers and dates, which no other text equals."""
        table, self.table = self.table, replace(self.table, strays="ignore")
        try:
            yield
        finally:
            self.table = table

    def by_value(self, value: Value, *, meets_date: bool = False) -> Value:
        """Return text for ``<`` or ``>``, after checking any numbers or dates that it holds.

        Args:
            meets_date: The other side is a date, so the numbers are the cells that do not fit.
        """
        if value.column is None:
            return value
        kind = "date" if meets_date and self.holds_numbers(value) else ""
        require_values(self.chosen_rows, value.column, self.field, kind)
        return replace(value, code=checked_code(self.chosen_rows, value.code, kind))

    def wrong(self, problem: str, advice: str, span: Span | None) -> FieldError:
        """Return the error for a part of the expression."""
        return wrong(problem, advice, self.field, span)

    def placed(self, error: FieldError, span: Span | None) -> FieldError:
        """Add the position in the expression to an error about a column."""
        if isinstance(error, RefusalError):  # its rows matter, and not where it is used
            error.span = span
            return error
        placed = self.wrong(f"{error.seen}, used" if span else error.seen, error.remedy, span)
        copy = type(error)(str(placed), field=placed.field, span=placed.span)
        if isinstance(copy, MissingColumnError) and isinstance(error, MissingColumnError):
            copy.column = error.column
        return copy

    def column(self, name: str, span: Span | None) -> Value:
        """Return a column.

        Raises:
            FieldError: It is not there.
        """
        import pandas as pd

        table = self.table
        try:
            table.need([name], self.field)
        except FieldError as error:
            raise self.placed(error, span) from None
        dtype = None if table.frame is None else table.frame[name].dtype
        self.may_be_na |= getattr(dtype, "na_value", None) is pd.NA
        self.may_gain_na |= dtype is not None and dtype.kind in "iub"
        is_decimal = columns.is_decimal(table, name)
        kind = table.kind(name)
        order = columns.declared_order(dtype) if kind == "text" else ()
        return Value(
            table.column(name), kind, column=name, span=span, is_decimal=is_decimal, order=order
        )

    def shared_order(self, values: Sequence[Value], *, is_closed: bool = False) -> tuple[str, ...]:
        """Return the declared order that holds for some values, or warn that none does.

        Args:
            is_closed: It must have every string of the values, whatever the rows are.
        """
        values = [each for each in values if each.kind != "unknown"]
        orders = [each.order for each in values if each.order]
        if not orders or any(each.kind != "text" for each in values):
            return ()
        name = next((x.column for x in values if x.order and x.column), "the result")
        order = tuple(functions()["common_order"](orders))
        others = [x for x in values if not x.order and x.constant not in order]
        if any(is_closed or each.constant is not UNDEFINED for each in others):
            order = ()
        self.table.warn(*columns.order_warnings(name, orders, order))
        if not order:
            return ()
        for each in others:
            self.table.warn_if(
                f"{self.ranks(each, order)}.isna() & ~{self.series(each).within()}.isna()",
                f'Column "{name}" is compared with text that is not in its declared order, which '
                "counts as empty. To compare it as text, put it in text(…).",
            )
        return order

    def ranks(self, value: Value, order: Sequence[str]) -> str:
        """Return the code of the places that a value's strings have in a declared order."""
        return f"declared_rank({self.series(value).code}, {literal(list(order))})"

    def holds_numbers(self, value: Value) -> bool:
        """Return whether a value is a text column of numbers."""
        if value.kind != "text" or value.column is None:
            return False
        return columns.looks_like_numbers(self.table, value.column)

    def is_clock(self, value: Value) -> bool:
        """Return whether a value holds times of day, which calculate as durations from midnight."""
        if value.kind != "other" or (frame := self.table.frame) is None:
            return False
        cells = evaluate(self.series(value).code, {self.table.name: frame})
        return bool(functions()["is_time_of_day"](cells))

    def holds_times(self, value: Value) -> bool:
        """Like `is_clock`, but also for a column that has them as text, as CSV files do."""
        if value.column is None:
            return self.is_clock(value)
        return columns.looks_like_durations(self.table, value.column)

    def may_be_empty(self, value: Value) -> bool:
        """Return whether a value that is used as a boolean can also be missing."""
        if value.column is None or self.table.frame is None:
            return value.has_gaps or value.constant is None
        return value.kind in ("boolean", "unknown") and self.table.frame[value.column].dtype != bool

    def nullable(self, value: Value) -> str:
        """Return the code of a value as a column of booleans that keeps its empty cells."""
        self.may_gain_na = True
        value = value if self.may_be_empty(value) else self.to("boolean", value)
        return f'{self.series(value).within()}.astype("boolean")'

    def as_time(self, value: Value) -> Value:
        """Parse a text column of dates or durations; return other values unchanged."""
        if self.holds_times(value):
            return self._duration(value)
        if value.kind != "text" or value.column is None or self.table.frame is None:
            return value
        kind = functions()["order_kind"](self.table.frame[value.column])
        return self.to(kind, value) if kind == "date" else value

    def guarded(self, value: Value) -> Value:
        """Add a check for exported code that raises if `holds_numbers` is no longer the same."""
        if value.kind != "text" or value.column is None:
            return value
        return replace(
            value, code=f"expect_text({value.code}, numeric={self.holds_numbers(value)})"
        )

    def exact(self, value: Value) -> str:
        """Return the code of a column of numbers with all their digits, for the decimal helpers."""
        number = value if value.is_decimal else self.to("number", value, is_check=True)
        if isinstance(number.constant, columns.LongNumber):
            number = constant(number.constant.digits)
        if value.kind == "text" and value.column:
            return f"plain_numbers({checked_code(self.chosen_rows, value.code, 'number')})"
        return self.series(number).within()

    def note_decimal_form(
        self, choice: Value, options: Sequence[Value], write: Callable[[list[Value]], Value]
    ) -> None:
        """Record a decimal version of a conditional with floats, for later use with decimals."""
        marks = [isinstance(x.constant, float) or x.code in self._decimal_forms for x in options]
        if any(marks) and not choice.is_decimal:
            pairs = list(zip(options, marks, strict=True))
            self._decimal_forms[choice.code] = lambda: write(
                [
                    Value(self.decimals(x), "number", is_decimal=True) if own else x
                    for x, own in pairs
                ]
            )

    def note_decimal_math(self, result: Value, left: Value, sign: str, right: Value) -> None:
        """Likewise for arithmetic on integers and typed-out fractions, such as ``1 - n * 0.05``."""

        def is_exact(value: Value) -> bool:
            if isinstance(value.constant, float):
                return round(value.constant, 8) == value.constant
            return bool(value.is_whole) or value.code in self._decimal_forms

        is_floats = not (result.is_whole or result.is_single) and len(result.code) < _SHORT_CODE
        if is_floats and sign in ("+", "-", "*") and is_exact(left) and is_exact(right):
            self._decimal_forms[result.code] = lambda: self.decimal_math(left, sign, right)

    def note_rounding(self, code: str, places: int) -> None:
        """Likewise for floats that have been rounded to some places."""
        rounded = f"round_decimal(as_decimals(padded_decimals({code})), {places})"
        exact = Value(f"as_decimals({rounded}, (38, {places}))", "number", is_decimal=True)
        self._decimal_forms[code] = lambda: exact

    def decimals(self, value: Value) -> str:
        """Like `exact`, for a value that is combined with decimals."""
        if value.code in self._decimal_forms:
            return self._decimal_forms[value.code]().code
        if value.is_single and value.is_decimal:
            return f"repeat_decimal({value.code}, {self.table}.index, 38)"
        if value.constant is UNDEFINED or value.constant is None:
            return self.exact(value)
        number = self.to("number", value).constant
        return f"repeat_decimal({literal(getattr(number, 'digits', number))}, {self.table}.index)"

    def decimal_math(self, left: Value, sign: str, right: Value) -> Value:
        """Return the exact sum, difference or product of two values."""
        operands = self.decimals(left), sign, self.decimals(right)
        code = _DECIMAL_MATH.format(*operands)
        self._operands[code] = operands
        return Value(code, "number", is_decimal=True)

    def padded(self, code: str) -> str:
        """Return `decimal_math` code that is fast for floats too, but adds trailing zeros."""
        if (frame := self.table.frame) is None or code not in self._operands:
            return code

        def operand(own: str) -> str:
            if own in self._operands:
                return self.padded(own)
            is_float = evaluate(own, {self.table.name: frame}).dtype in ("float64", "Float64")
            return f"padded_decimals({own})" if is_float else own

        left, sign, right = self._operands[code]
        return _DECIMAL_MATH.format(operand(left), sign, operand(right))

    def has_floats(self, code: str) -> bool:
        """Return whether some part of the code calculates with both decimals and floats."""
        parts = (ast.get_source_segment(code, call) for call in calls_in(code, "decimal_math"))
        return any(part and self.padded(part) != part for part in parts)

    def series(self, value: Value) -> Value:
        """Broadcast a scalar value to a Series."""
        code = f"pd.Series({value.code}, index={self.table}.index)"
        return value.like(code) if value.is_single else value

    def stored(self, value: Value) -> str:
        """Return the code of a value as a column of the table."""
        if value.order and not value.column:
            return f"with_order({self.series(value).code}, {literal(list(value.order))})"
        if value.is_day:
            return f'as_type({self.series(value).code}, "date32[pyarrow]")'
        return self.decimals(value) if value.is_decimal else value.array or value.code

    def to(self, kind: Kind, value: Value, *, is_check: bool = False) -> Value:
        """Convert a value to a type, where users would expect an implicit conversion.

        Raises:
            FieldError: It cannot be converted.
        """
        if kind == "duration":
            return self._duration(value)
        if value.kind == "duration" and kind != "text":
            raise self._type_error(kind, value)
        if value.column is not None:
            try:
                return self._column_to(kind, value, value.column, is_check=is_check)
            except FieldError as error:
                raise (error if error.span else self.placed(error, value.span)) from None
        return self._calculated_to(kind, value)

    def parsed(self, kind: Kind, text: Value) -> Value:
        """Parse calculated strings like a column."""
        self.may_gain_na, table = True, self.table
        if table.frame is None:
            return Value(_PARSERS[kind].format(text.code), kind)
        texts = evaluate(text.code, {table.name: table.frame}).astype("string")
        names = table.frame.columns.tolist()
        name = f"{next(iter(columns_in(text.code)), 'result')} (calculated)"
        frame = table.frame.assign(**{name: texts})
        self.table = replace(table, frame=frame, input_columns=table.input_columns or names)
        try:
            return self.to(kind, replace(text, column=name))
        finally:
            self.table = table

    def _duration(self, value: Value) -> Value:
        if isinstance(value.constant, str):
            if (duration := columns.read_duration(value.constant)) is None:
                raise self._type_error("duration", value)
            code = f"pd.Timedelta({literal(str(duration))})"
        elif value.kind == "number":
            if value.constant and value.constant is not UNDEFINED and value.constant % 0.25 == 0:
                self.table.warn(
                    f"The number {value.constant} is used as a duration in days. For hours, "
                    f'write "{value.constant}h".'
                )
            elif value.column:
                self.table.warn(
                    f'Column "{value.column}" is used as a duration in days. To state its unit, '
                    'multiply it by duration("1min"), duration("1h") or duration("1d").'
                )
            days = self.to("number", value).within()
            code = f'pd.to_timedelta(np.round({days} * 864e8), unit="us")'
        elif value.kind == "text":
            if value.column is None:
                return self.parsed("duration", self.series(value))
            table, advice = self.chosen_rows, _ADVICE["duration"]
            code = f"parse_durations({checked_code(table, value.code, 'duration')})"
            columns.converted(table, value.column, code, "duration", advice, self.field)
        elif self.is_clock(value):
            return Value(f"since_midnight({self.series(value).code})", "duration", span=value.span)
        elif value.kind in ("duration", "unknown"):
            code, frame = f"pd.to_timedelta({value.code})", self.table.frame
            if frame is not None and value.column and "pyarrow" in frame[value.column].dtype.name:
                code += '.astype("timedelta64[ns]")'  # Arrow's cannot be multiplied by floats
            code += columns.finer_unit(self.table, value.column) if value.column else ""
        else:
            raise self._type_error("duration", value)
        return Value(code, "duration", is_single=value.is_single, span=value.span)

    def _calculated_to(self, kind: Kind, value: Value) -> Value:
        if value.is_numeral and kind == "number":
            columns.warn_of_rounding(self.table, self.series(value).code)
            return Value(f"parse_numbers({self.series(value).code})", kind, span=value.span)
        if value.is_decimal and kind == "number":
            return Value(
                f"decimal_floats({self.padded(self.decimals(value))})", kind, span=value.span
            )
        if value.condition and kind == "boolean":
            return Value(value.condition, kind, span=value.span)
        if value.has_gaps and kind != "text":
            method = '.astype("Int64")' if kind == "number" else ".fillna(False)"
            value = Value(
                value.within() + method, kind if kind == "number" else "boolean", span=value.span
            )
        if value.constant is None:
            return self._missing(kind, value)
        if value.kind == kind or value.kind in ("unknown", "other"):
            return value
        if isinstance(value.constant, str):
            return self._text_to(kind, value)
        if kind == "text":
            if value.constant is not UNDEFINED:
                return constant(str(value.constant), value.span)
            self.may_be_na = True
            return Value(f"spell_cells({self.series(value).code})", kind, span=value.span)
        if kind == "number" and isinstance(value.constant, bool):
            return constant(int(value.constant), value.span)
        if kind == "number" and value.kind == "boolean":
            return Value(f'{self.series(value).within()}.astype("int64")', kind, span=value.span)
        raise self._type_error(kind, value)

    def alike(self, *values: Value) -> list[Value]:
        """Convert values to a common type in which they can be compared or combined.

        Raises:
            FieldError: There is none.
        """
        kind = common_kind(values)
        if kind in ("other", "unknown"):
            return list(values)
        same = [self.to(kind, value) for value in values]
        if len({value.has_zone for value in same}) > 1:  # then both are read off the wall clock
            if any(not (x.has_zone or x.is_single or x.has_no_time) for x in same):
                names = (name for each in same for name in columns_in(each.code))
                self.table.warn(columns.zone_warning(names))
            typed = [x.code for x in same if x.constant is not UNDEFINED and not x.has_zone]
            zoned = next(value for value in same if value.has_zone)
            columns.warn_of_repeated_times(self.table, typed, self.series(zoned).code)
            same = [self._without_zone(value) for value in same]
        return same

    def clock_time(self, value: Value, others: Sequence[Value]) -> Value:
        """Return one of some alternatives in a type that suits the times of day among them."""
        if self.is_clock(value) and any(
            x.kind == "duration" or (x.kind == "text" and self.holds_times(x)) for x in others
        ):
            return self._duration(value)
        if any(x.kind == "duration" for x in others):
            return value
        if not (re.fullmatch(_CLOCK_TIME, str(value.constant)) and any(map(self.is_clock, others))):
            return value
        code = f"pd.Timestamp({literal(f'1970-01-01 {value.constant}')}).time()"
        return Value(code, "other", is_single=True, span=value.span)

    def on_clock(self, value: Value) -> Value:
        """Return dates, times of day or durations as timestamps, of which only the time counts."""
        if value.kind != "duration" and not self.holds_times(value):
            return self.to("date", value)
        spans = self.series(self._duration(value)).within()
        return Value(f'(pd.Timestamp("1970-01-01") + {spans})', "date")

    def _without_zone(self, value: Value) -> Value:
        if not value.has_zone:
            return value
        code = f"{self.series(value).within()}.dt.tz_localize(None)"
        return Value(code, "date", span=value.span)

    def _missing(self, kind: Kind, value: Value) -> Value:
        if kind == "boolean":
            return constant(False, value.span)
        if kind == "text":
            self.may_be_na = True
            code = f'pd.Series(None, index={self.table}.index, dtype="string")'
            return Value(code, kind, span=value.span)
        return Value(
            "pd.NaT" if kind == "date" else "np.nan", kind, is_single=True, span=value.span
        )

    def _column_to(self, kind: Kind, value: Value, name: str, *, is_check: bool) -> Value:
        table = replace(self.chosen_rows, column_codes={name: value.code})  # it may have a guard
        code, has_zone = value.code, False
        if table.frame is None:
            return Value(
                f"pd.to_datetime({code})" if kind == "date" else code, kind, span=value.span
            )
        dtype = table.frame[name].dtype
        if kind == "number":
            code = columns.numbers(table, name, self.field, is_check=is_check)
            if value.kind == "boolean" or dtype.name == "null[pyarrow]":
                code += '.astype("int64")' if dtype.name == "bool" else '.astype("Int64")'
            self.may_be_na |= code != table.column(name) and dtype.name != "bool"
        elif kind == "date":
            code = columns.dates(table, name, self.field)
            has_zone = evaluate(code, {table.name: table.frame}).dt.tz is not None
        elif kind == "text":
            code = columns.texts(table, name)
            self.may_be_na |= code != value.code
        elif value.kind == "text" and not len(table.frame):  # as a header without rows is read
            code += '.astype("bool")'
        elif value.kind not in ("boolean", "unknown"):
            raise self._type_error(kind, value)
        elif dtype.name != "bool":
            code += '.astype("boolean").fillna(False)'
        else:
            code += ".fillna(False)"
        is_day = kind == "date" and dtype.name.startswith("date32")
        converted = Value(code, kind, has_zone=has_zone, span=value.span, is_day=is_day)
        if kind == "date" and dtype.name == "object":
            is_python_date = all(type(cell) is datetime.date for cell in table.frame[name].dropna())
            return replace(converted, is_python_date=is_python_date)
        return converted

    def _text_to(self, kind: Kind, value: Value) -> Value:
        text = value.constant
        if kind == "date" and (moment := columns.read_date(text)) is not None:
            is_day = len(text.strip()) <= len("2024-01-31")
            written = moment.date().isoformat() if is_day else moment.isoformat(" ")
            return Value(
                f"pd.Timestamp({literal(written)})",
                kind,
                is_single=True,
                constant=moment.date() if is_day else moment,
                has_zone=moment.tzinfo is not None,
                span=value.span,
            )
        read = columns.read_number(text) if kind == "number" else columns.read_boolean(text)
        if kind == "date" or read is None:
            raise self._type_error(kind, replace(value, kind="text"))
        return constant(read, value.span)

    def _type_error(self, kind: Kind, value: Value) -> FieldError:
        seen, advice, frame = _NOUNS[value.kind], _ADVICE[kind], self.table.frame
        if isinstance(value.constant, str):
            seen = f'the text "{value.constant[:40]}"'
            if value.span and frame is not None and value.constant in frame.columns:
                advice = f"To refer to the column, use `{value.constant}`."
            elif kind == "boolean":
                advice = "Use true or false."
        elif value.kind == "text" and kind != "boolean":
            advice = f"Convert it with {kind}(…)."
        elif value.kind == "duration" and kind == "number":
            advice = "Convert it with hours(…)."
        elif value.kind == "date" and kind == "number":
            advice = "Extract a part of it, such as year(…)."
        return self.wrong(f"Expected {_NOUNS[kind]} but got {seen}", advice, value.span)
