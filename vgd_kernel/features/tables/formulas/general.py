"""The formula functions for missing values, for choices and across the columns of a row."""

import string
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import reduce
from typing import Any

from vgd_kernel.features.tables.formulas.casts import cast_to_text, text_wins
from vgd_kernel.features.tables.formulas.compiler import operate, value_of
from vgd_kernel.features.tables.formulas.declaration import IN_BATCHES, Function
from vgd_kernel.features.tables.formulas.functions import call
from vgd_kernel.features.tables.formulas.ordered import filled_by_strategy
from vgd_kernel.features.tables.formulas.parser import Syntax
from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.steps.table import literal


def _is_null(scope: Scope, value: Value) -> Value:
    return operate(scope, "null", [value])


def _is_not_null(scope: Scope, value: Value) -> Value:
    return operate(scope, "not", [_is_null(scope, value)])


def fill_null(scope: Scope, column: Value, value: Value) -> Value:
    """Return a column with a value in its empty cells."""
    return call(scope, "coalesce", text_wins(scope, column, value), column.span)


def _fill_null_by(
    scope: Scope, column: Value, value: Value | None, strategy: str | None, limit: int | None
) -> Value:
    if limit is not None and strategy not in ("forward", "backward"):
        advice = 'Use it with the strategy "forward" or "backward".'
        raise scope.wrong("limit has no effect", advice, column.span)
    if value is not None and strategy is None:
        return fill_null(scope, column, value)
    if value is None and strategy is not None:
        return filled_by_strategy(scope, column, strategy, limit)
    advice = 'Use fill_null(a, 0) or fill_null(a, strategy: "forward").'
    raise scope.wrong("fill_null needs either a value or a strategy", advice, column.span)


def _when(scope: Scope, *branches: Syntax, otherwise: Syntax | None) -> Value:
    if len(branches) % 2:
        advice = 'Give each condition a value: when(a > 9, "high", a > 1, "low", otherwise: "no").'
        raise scope.wrong("A condition has no value", advice, branches[-1].span)
    result = otherwise or Syntax("constant", None)
    columns = () if scope.table.frame is None else scope.table.frame.columns
    for value in (*branches[1::2], result):
        if value.has_double_quotes and value.value in columns:  # polars would take the column
            name = value.value
            advice = (
                f'Write col("{name}") for the column or col.lit("{name}") for the text; in a '
                f"formula, `{name}` or '{name}'."
            )
            raise scope.wrong(f'"{name}" could be a column or text', advice, value.span)
    for condition, value in reversed(list(zip(branches[::2], branches[1::2], strict=True))):
        result = Syntax("call", "if", (condition, value, result), value.span)
    return value_of(scope, result)


def _clip(
    scope: Scope, value: Value, lower_bound: Value | None, upper_bound: Value | None
) -> Value:
    result = value
    for sign, bound in ((">", upper_bound), ("<", lower_bound)):
        if bound is not None and bound.constant is not None:
            is_beyond = operate(scope, sign, [value, bound])
            result = call(scope, "if", [is_beyond, bound, result], value.span)
    return result


def _combined(scope: Scope, sign: str, values: Sequence[Value]) -> Value:
    return reduce(lambda left, right: operate(scope, sign, [left, right], right.span), values)


def _sum_horizontal(scope: Scope, *values: Value, ignore_nulls: bool) -> Value:
    numbers = [value if value.is_decimal else scope.to("number", value) for value in values]
    if ignore_nulls:
        numbers = [call(scope, "coalesce", [x, constant(0)], x.span) for x in numbers]
    return _combined(scope, "+", numbers)


def _mean_horizontal(scope: Scope, *values: Value, ignore_nulls: bool) -> Value:
    numbers = [scope.to("number", value) for value in values]
    counts = [scope.to("number", _is_not_null(scope, number)) for number in numbers]
    total = _sum_horizontal(scope, *numbers, ignore_nulls=ignore_nulls)
    return operate(scope, "/", [total, _combined(scope, "+", counts)])


def _extreme_horizontal(name: str) -> Callable[..., Value]:
    def write(scope: Scope, *values: Value) -> Value:
        if len(values) == 1:  # min and max would aggregate it
            return values[0]
        if any(value.kind != "text" or value.order for value in values):
            return call(scope, name, values, values[0].span)
        scope.may_be_na = True
        columns = ", ".join(cast_to_text(scope, value).code for value in values)
        return Value(f'extreme_texts("{name}", {columns})', "text")

    return write


def _logic_horizontal(sign: str) -> Callable[..., Value]:
    def write(scope: Scope, *conditions: Value) -> Value:
        result = operate(scope, sign, conditions)
        return replace(result, condition="", is_three_valued=result.has_gaps)

    return write


def _concat_str(
    scope: Scope, *values: Value, separator: str = "", ignore_nulls: bool = False
) -> Value:
    scope.may_be_na = True
    columns = ", ".join(cast_to_text(scope, value).code for value in values)
    options = f"separator={literal(separator)}, ignore_nulls={ignore_nulls}"
    return Value(f"join_texts({columns}, {options})", "text")


def _concat_str_in_polars(*texts: Any, separator: Any, ignore_nulls: Any) -> Any:
    import polars as pl

    columns = [text.raw for text in texts]
    return pl.concat_str(columns, separator=separator.value, ignore_nulls=ignore_nulls.value)


def _format(scope: Scope, f_string: str, *values: Value) -> Value:
    advice = "Write one {} for each value, and double other braces."
    try:
        pieces = list(string.Formatter().parse(f_string))
    except ValueError:
        raise scope.wrong("The format has a single brace", advice, None) from None
    places = [piece[1:] for piece in pieces if piece[1] is not None]
    if places != [("", "", None)] * len(values):
        raise scope.wrong("The format does not match its values", advice, None)
    parts, remaining = [], iter(values)
    for text, place, _, _ in pieces:
        if text:
            parts.append(constant(text))
        if place is not None:
            parts.append(next(remaining))
    return _concat_str(scope, *parts) if parts else constant("")


FUNCTIONS = (
    Function("is_null(value)", "True if the value is missing.", "boolean", _is_null),
    Function("is_not_null(value)", "True unless the value is missing.", "boolean", _is_not_null),
    Function(
        'fill_null(column, value=..., strategy: Literal["forward", "backward", "min", "max", '
        '"mean", "zero", "one"] = None, limit: int | None = None)',
        "Replaces missing values with a value, or by a strategy. A mean of integers keeps its "
        "fraction.",
        "unknown",
        _fill_null_by,
    ),
    Function(
        "when(*branches, otherwise=None)",
        "Takes conditions and values in turn, and returns the value after the first condition that "
        "holds.",
        "unknown",
        _when,
        takes_syntax=True,
        offered_on="col",
    ),
    Function(
        "clip(value, lower_bound: Key = None, upper_bound: Key = None)",
        "Replaces a value beyond a bound with that bound.",
        "unknown",
        _clip,
    ),
    Function(
        "sum_horizontal(*values: Key, ignore_nulls: bool = True)",
        "The sum of several values in each row.",
        "number",
        _sum_horizontal,
        offered_on="col",
    ),
    Function(
        "mean_horizontal(*values: Key, ignore_nulls: bool = True)",
        "The average of several values in each row.",
        "number",
        _mean_horizontal,
        offered_on="col",
    ),
    Function(
        "min_horizontal(*values: Key)",
        "The smallest of several values in each row, skipping missing ones.",
        "unknown",
        _extreme_horizontal("min"),
        polars={"extreme_texts": IN_BATCHES},
        offered_on="col",
    ),
    Function(
        "max_horizontal(*values: Key)",
        "The largest of several values in each row, skipping missing ones.",
        "unknown",
        _extreme_horizontal("max"),
        offered_on="col",
    ),
    Function(
        "any_horizontal(*conditions: Key)",
        "True if any of several conditions holds in the row.",
        "boolean",
        _logic_horizontal("or"),
        offered_on="col",
    ),
    Function(
        "all_horizontal(*conditions: Key)",
        "True if all of several conditions hold in the row.",
        "boolean",
        _logic_horizontal("and"),
        offered_on="col",
    ),
    Function(
        'concat_str(*values: Key, separator: str = "", ignore_nulls: bool = False)',
        "Joins values into one string, which is missing if a value is, unless those are ignored.",
        "text",
        _concat_str,
        polars={"join_texts": _concat_str_in_polars},
        offered_on="col",
    ),
    Function(
        "format(f_string: str, *values: Key)",
        "Puts each value in the place of a {} in a string.",
        "text",
        _format,
        offered_on="col",
    ),
)
