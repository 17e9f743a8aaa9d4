"""The aggregates as formula functions, which give each row the value of its window or column.

They run the code of "group rows", so an aggregate is the same wherever it is used.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.formulas.calculated_columns import label_of
from vgd_kernel.features.tables.formulas.compiler import value_of
from vgd_kernel.features.tables.formulas.declaration import Function
from vgd_kernel.features.tables.formulas.functions import call, extreme
from vgd_kernel.features.tables.formulas.grouped import aggregation_of, is_aggregate
from vgd_kernel.features.tables.formulas.parser import Syntax
from vgd_kernel.features.tables.formulas.values import Scope, Value, Window, constant
from vgd_kernel.features.tables.formulas.windows import as_column, column_code, window_arguments
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.integers import warn_if_sums_are_rounded
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.summaries import METHODS, operand_code
from vgd_kernel.features.tables.steps.table import Kind, kind_of, literal

_KINDS: dict[str, Kind] = {
    "count": "number", "filled": "number", "distinct": "number", "correlation": "number",
    "any": "boolean", "all": "boolean", "join": "text", "skew": "number", "kurtosis": "number",
}  # fmt: skip
"""The types of the results that do not depend on the type of the values."""

_PICKS = ("min", "max", "first", "last", "mode")
_ORDERED = ("first", "last", "join", "mode")


def _aggregate(scope: Scope, syntax: Syntax) -> Value:
    inputs: dict[str, Syntax] = {}

    def column_of(part: Syntax) -> str:
        inputs[key := str(len(inputs) + 1)] = part
        return key

    aggregation = aggregation_of(syntax, scope.field, column_of)
    function = aggregation.function
    if function == "count":
        return summary(scope, function, constant(1), "1")
    arguments = []
    if aggregation.other:
        other = inputs[aggregation.other]
        role = "any" if function == "mode" else function  # the rows of a mode are booleans
        arguments.append(_operand(scope, role, value_of(scope, other), label_of(other)))
    elif function in ("quantile", "join"):
        is_quantile = function == "quantile"
        arguments.append(literal(aggregation.fraction if is_quantile else aggregation.separator))
    arguments += map(literal, aggregation.settings)
    values = inputs[aggregation.column]
    return summary(scope, function, value_of(scope, values), label_of(values), arguments)


def summary(
    scope: Scope, function: str, value: Value, label: str, arguments: Sequence[str] = ()
) -> Value:
    """Return an `Aggregation.function` of a value; errors call a calculated one ``label``."""
    if value.kind in ("date", "duration"):
        value = scope.to(value.kind, value)
    operand = _operand(scope, function, value, label)
    window = window_arguments(scope.window, is_ordered=function in _ORDERED)
    method = literal(METHODS.get(function, function))
    code = f"summary_by_row({', '.join([operand, method, *arguments, *window])})"
    scope.may_gain_na = True
    if function in _KINDS:
        return Value(code, _KINDS[function])
    kind, table = value.kind, scope.table
    if table.frame is not None:  # text may have been converted
        kind = kind_of(evaluate(operand, {table.name: table.frame}))
    if function == "sum":
        warn_if_sums_are_rounded(table, operand, code)
    if function in _PICKS:
        code += '.astype("boolean")' if kind == "boolean" else ""
        return replace(value.like(code), kind=kind, order=value.order, has_gaps=kind == "boolean")
    is_decimal = value.is_decimal and function == "sum"
    kind = kind if kind in ("date", "duration") else "number"
    return Value(code, kind, has_zone=value.has_zone, is_decimal=is_decimal)


def _operand(scope: Scope, function: str, value: Value, label: str) -> str:
    if function == "count":
        return column_code(scope, value)
    if value.order and not value.column:
        value = Value(scope.stored(value), "text")
    return operand_code(*as_column(scope, value, label), function, scope.field)


def _unless_whole_column(scope: Scope, syntax: Syntax) -> Value | None:
    """Compile an aggregate, unless it is of a whole column, for which one value is enough."""
    is_whole_column = scope.window == Window() and not syntax.has("call", "filter")
    if syntax.value == "std" and len(syntax.parts) > 1:  # the shorter code has no ddof
        return _aggregate(scope, syntax)
    if not is_aggregate(syntax) or (is_whole_column and syntax.value not in ("min", "max")):
        return None
    if not is_whole_column:
        return _aggregate(scope, syntax)
    if syntax.parts[0].form in ("keyword", "list", "mapping"):
        return None  # which reports it
    value = value_of(scope, syntax.parts[0])
    try:
        return call(scope, syntax.value, [value], syntax.span)
    except FieldError:
        if value.kind != "text":
            raise
    return summary(scope, syntax.value, value, label_of(syntax.parts[0]))  # words, not numbers


def aggregate_function(signature: str, help: str, kind: Kind = "number") -> Function:
    """Return the declaration of an aggregate."""
    name = signature.partition("(")[0]

    def write(scope: Scope, *arguments: Any, **named: Any) -> Value:
        present = (each for each in arguments if each is not None)
        parts = [x if isinstance(x, Syntax) else Syntax("constant", x) for x in present]
        parts += (Syntax("keyword", x, (Syntax("constant", y),)) for x, y in named.items())
        return _aggregate(
            scope, Syntax("call", name, tuple(parts), parts[0].span if parts else None)
        )

    return Function(
        signature, help, kind, write,
        is_row_wise=False, uses_order=name.removeprefix("str.") in _ORDERED, takes_syntax=True,
    )  # fmt: skip


def _with_column_code(signature: str, help: str, code: Any) -> Function:
    """Return an aggregate that has shorter code for a whole column."""
    return Function(
        signature, help, "number" if isinstance(code, str) else "unknown", code,
        is_single=True, is_row_wise=False, intercept=_unless_whole_column,
    )  # fmt: skip


def _misplaced_filter(scope: Scope, value: Syntax, *conditions: Syntax) -> Value:
    advice = 'Aggregate its result, as in sum(filter(a, b > 1)). To remove rows, use "filter rows".'
    raise scope.wrong("filter is used outside of an aggregate", advice, value.span)


FUNCTIONS = (
    _with_column_code("sum(number)", "The sum; 0 if there are no values.", "column_sum({0})"),
    _with_column_code("mean(number)", "The average.", "column_mean({0})"),
    _with_column_code("median(number)", "The median.", "column_median({0})"),
    _with_column_code(
        "std(number, ddof: int = 1)",
        "The standard deviation of a sample; with a ddof of 0, that of a whole population.",
        "{0}.std()",
    ),
    aggregate_function(
        "var(number, ddof: int = 1)",
        "The variance of a sample; with a ddof of 0, that of a whole population.",
    ),
    aggregate_function(
        "skew(number, *, bias: bool = True)",
        "The skewness. If bias is false, it is corrected for a sample, as in pandas.",
    ),
    aggregate_function(
        "kurtosis(number, *, fisher: bool = True, bias: bool = True)",
        "The kurtosis, less 3 unless fisher is false. If bias is false, it is corrected for a "
        "sample, as in pandas.",
    ),
    _with_column_code(
        "min(value, *others)",
        "The smallest value of a column, or of several values.",
        extreme("min"),
    ),
    _with_column_code(
        "max(value, *others)",
        "The largest value of a column, or of several values.",
        extreme("max"),
    ),
    aggregate_function(
        "count(value=None)", "The number of values that are not missing, or else of rows."
    ),
    aggregate_function(
        "len(value=None)", "The number of rows, including those with a missing value."
    ),
    aggregate_function("n_unique(value)", "The number of distinct values that are not missing."),
    aggregate_function("first(value)", "The first value that is not missing.", "unknown"),
    aggregate_function("last(value)", "The last value that is not missing.", "unknown"),
    aggregate_function("any_value(value)", "One of the values that are not missing.", "unknown"),
    aggregate_function(
        "any(condition)", "True if a condition holds in at least one row.", "boolean"
    ),
    aggregate_function("all(condition)", "True if a condition fails in no row.", "boolean"),
    aggregate_function(
        "mode(value)", "The most frequent value; the earliest one wins a tie.", "unknown"
    ),
    aggregate_function(
        "quantile(number, fraction: float, "
        'interpolation: Literal["linear", "nearest", "lower", "higher", "midpoint"] = "linear")',
        "A quantile, such as 0.9 for the 90th percentile. By default it is interpolated.",
    ),
    aggregate_function("corr(number, other: Key)", "Pearson's correlation with another column."),
    aggregate_function(
        'join(text, separator: str = ", ")', "The values as one string, in order.", "text"
    ),
    Function(
        "filter(value, *conditions)",
        "Limits the aggregate around it to the rows in which the conditions hold.",
        "unknown",
        _misplaced_filter,
        takes_syntax=True,
    ),
)
