"""The formula functions that look at earlier or later rows, or compare a row with the others."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from vgd_kernel.features.tables.formulas.aggregates import summary
from vgd_kernel.features.tables.formulas.compiler import operate
from vgd_kernel.features.tables.formulas.declaration import Function
from vgd_kernel.features.tables.formulas.functions import call, fixed_code, from_template, with_gaps
from vgd_kernel.features.tables.formulas.values import Binding, Scope, Value, Window, constant
from vgd_kernel.features.tables.formulas.windows import column_code, sortable, window_arguments
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.integers import (
    LARGEST,
    bound_of,
    fitting,
    operand,
    warn_if_sums_are_rounded,
)
from vgd_kernel.features.tables.steps.table import Kind, literal

_MAX_ROWS = 10**9


def _over_rows(scope: Scope, values: str, helper: str, *keys: str, **options: Any) -> str:
    """Return the code that applies a helper to the window; ``reverse`` is only named if set."""
    if not options.get("reverse"):
        options.pop("reverse", None)
    arguments = [values, f"apply={helper}", *window_arguments(scope.window, *keys)]
    arguments += (f"{name}={literal(value)}" for name, value in options.items())
    scope.may_gain_na = True
    return f"over_rows({', '.join(arguments)})"


def _check_range(scope: Scope, name: str, number: int, low: int, high: int, value: Value) -> None:
    if not low <= number <= high:
        advice = f"Use an integer from {low:,} to {high:,}."
        raise scope.wrong(f"Invalid {name} argument", advice, value.span)


def _of_other_rows(scope: Scope, value: Value, helper: str, **options: Any) -> Value:
    """Return values that a helper takes from other rows, and which therefore keep their type."""
    cells = with_gaps(scope, value)
    return replace(cells, code=_over_rows(scope, cells.code, helper, **options), order=value.order)


def _row_number(scope: Scope, *, reverse: bool = False) -> Value:
    ones = scope.series(constant(1)).code
    if scope.window == Window() and not reverse:
        return Value(f"{ones}.cumsum()", "number")
    return Value(_over_rows(scope, ones, "row_numbers", reverse=reverse), "number")


def _shift(scope: Scope, value: Value, n: int, *, fill_value: Value | None = None) -> Value:
    _check_range(scope, "n", n, -_MAX_ROWS, _MAX_ROWS, value)
    if scope.window == Window():
        cells = with_gaps(scope, value)
        shifted = replace(cells, code=f"{cells.code}.shift({n})", order=value.order)
    else:
        shifted = _of_other_rows(scope, value, "shifted", count=n)
    if fill_value is None:
        return shifted
    is_vacant = operate(scope, "<=", [_row_number(scope, reverse=n < 0), constant(abs(n))])
    return call(scope, "if", [is_vacant, fill_value, shifted], value.span)


def _previous(scope: Scope, value: Value, count: Value) -> Value:
    return _shift(scope, value, int(fixed_code(scope, "count", count)))


def _diff(scope: Scope, value: Value, n: int) -> Value:
    value = scope.as_time(value)
    if value.kind == "date":  # the operator would give a number of days
        dates = scope.series(scope.to("date", value))
        code = f"{dates.within(Binding.SUM)} - {_shift(scope, dates, n).code}"
        return Value(code, "duration", Binding.SUM)
    if value.kind == "duration" or value.is_decimal:
        return operate(scope, "-", [value, _shift(scope, value, n)], value.span)
    numbers = operand(scope, value)
    bound = bound_of(scope, numbers) if numbers.is_whole else None
    # with these facts, the subtraction need not calculate the earlier values to check them
    earlier = replace(_shift(scope, numbers, n), is_whole=numbers.is_whole, bound=bound)
    return operate(scope, "-", [numbers, earlier], value.span)


def _cum_sum(scope: Scope, value: Value, *, reverse: bool = False) -> Value:
    value = scope.as_time(value)
    if value.is_decimal:
        numbers = value.like(f"as_decimals({scope.decimals(value)})")
    elif value.kind == "duration":
        numbers = scope.to("duration", value)
    else:
        numbers = operand(scope, value, keeps_arrow=True)
    values = scope.series(numbers).code
    code = _over_rows(scope, values, "running_sums", reverse=reverse)
    warn_if_sums_are_rounded(scope.table, values, code)
    return numbers.like(code)


def _running_sum(scope: Scope, value: Value) -> Value:
    if scope.window != Window():
        return _cum_sum(scope, value)
    return from_template(scope, "running_sum", "column_sum({0}, running=True)", [value])


def _without_overflow(
    scope: Scope, value: Value, factor: int, helper: str, **options: Any
) -> Value:
    """Apply a helper whose results are at most ``factor`` times as large as the values."""

    def write(numbers: Value) -> str:
        return _over_rows(scope, scope.series(numbers).code, helper, **options)

    numbers = operand(scope, value)
    if numbers.is_whole and scope.table.frame is not None:
        numbers = fitting(scope, numbers, bound_of(scope, numbers) * factor, write)
    return Value(write(numbers), "number")


def _cum_prod(scope: Scope, value: Value, *, reverse: bool) -> Value:
    return _without_overflow(scope, value, LARGEST, "running_products", reverse=reverse)


def _cum_count(scope: Scope, value: Value, *, reverse: bool) -> Value:
    code = _over_rows(scope, column_code(scope, value), "running_counts", reverse=reverse)
    return Value(code, "number")


def _comparable(scope: Scope, value: Value) -> Value:
    """Return text as the dates, durations or numbers that it spells."""
    value = scope.as_time(value)
    return scope.to("number", value) if value.kind == "text" else value


def _cum_extreme(function: str, scope: Scope, value: Value, *, reverse: bool) -> Value:
    value = _comparable(scope, value)
    return _of_other_rows(scope, value, "running_extremes", function=function, reverse=reverse)


def _rolling(
    function: str,
    scope: Scope,
    value: Value,
    window_size: int,
    *,
    min_samples: int | None,
    center: bool,
) -> Value:
    least = window_size if min_samples is None else min_samples
    _check_range(scope, "window_size", window_size, 1, _MAX_ROWS, value)
    _check_range(scope, "min_samples", least, 1, window_size, value)
    options: dict[str, Any] = {"size": window_size, "least": least, "center": center}
    if function == "sum":
        return _without_overflow(scope, value, window_size, "moving_sums", **options)
    if function in ("min", "max"):
        value = _comparable(scope, value)
        return _of_other_rows(scope, value, "moving_extremes", function=function, **options)
    numbers = scope.series(scope.to("number", value)).code
    if function == "mean":
        return Value(_over_rows(scope, numbers, "moving_means", **options), "number")
    code = _over_rows(scope, numbers, "moving_statistics", function=function, **options)
    return Value(code, "number")


def _ewm_mean(
    scope: Scope,
    value: Value,
    *,
    adjust: bool,
    min_samples: int,
    ignore_nulls: bool,
    **decays: float | None,
) -> Value:
    # pandas spells half_life as one word
    decay = {name.replace("_", ""): each for name, each in decays.items() if each is not None}
    if len(decay) != 1:
        advice = "Give exactly one of com, span, half_life and alpha."
        raise scope.wrong("ewm_mean has no clear decay", advice, value.span)
    numbers = scope.series(scope.to("number", value)).code
    options = {**decay, "adjust": adjust, "min_periods": min_samples, "ignore_na": ignore_nulls}
    return Value(_over_rows(scope, numbers, "weighted_means", **options), "number")


def _carried(scope: Scope, value: Value, limit: int | None, *, reverse: bool) -> Value:
    if limit is not None:
        _check_range(scope, "limit", limit, 1, _MAX_ROWS, value)
    return _of_other_rows(scope, value, "carried_forward", limit=limit, reverse=reverse)


def filled_by_strategy(scope: Scope, value: Value, strategy: str, limit: int | None) -> Value:
    """Return a value whose empty cells are filled as by polars' ``fill_null(strategy=…)``."""
    if strategy in ("forward", "backward"):
        return _carried(scope, value, limit, reverse=strategy == "backward")
    if strategy in ("zero", "one"):
        fill = constant(int(strategy == "one"))
    else:
        fill = summary(scope, strategy, value, "the result")
    return call(scope, "coalesce", [value, fill], value.span)


def _rank(scope: Scope, value: Value, method: str, *, descending: bool) -> Value:
    if value.order:
        values = scope.ranks(value, value.order)
    elif value.is_decimal:
        values = scope.decimals(value)
    elif value.kind in ("date", "duration"):
        values = scope.series(scope.to(value.kind, value)).code
    else:
        try:
            values = scope.series(scope.to("number", value)).code
        except FieldError:  # they are words
            values = sortable(scope, value, "the result", ascends=not descending)
    return Value(
        _over_rows(scope, values, "ranked", method=method, descending=descending), "number"
    )


def _occurrences(sign: str, scope: Scope, value: Value) -> Value:
    values = column_code(scope, value)
    window = ", ".join(window_arguments(scope.window, values, is_ordered=False))
    code = f'summary_by_row({values}, "size", {window}) {sign} 1'
    return Value(code, "boolean", Binding.COMPARISON)


def _is_distinct(scope: Scope, value: Value, *, reverse: bool) -> Value:
    values = column_code(scope, value)
    numbers = _over_rows(scope, values, "row_numbers", values, reverse=reverse)
    return Value(f"{numbers} == 1", "boolean", Binding.COMPARISON)


def _ordered(signature: str, help: str, kind: Kind, code: Callable[..., Value]) -> Function:
    return Function(signature, help, kind, code, is_row_wise=False, uses_order=True)


def _cumulative(name: str, noun: str, kind: Kind, code: Callable[..., Value]) -> Function:
    signature = f"cum_{name}(value, *, reverse: bool = False)"
    return _ordered(
        signature, f"The {noun} up to this row, or with reverse from it on.", kind, code
    )


def _moving(name: str, noun: str) -> Function:
    return _ordered(
        f"rolling_{name}(value, window_size: int, *, min_samples: int | None = None, "
        "center: bool = False)",
        f"The {noun} of the last rows; missing unless all of them, or min_samples, have a value.",
        "number",
        partial(_rolling, name),
    )


FUNCTIONS = (
    _ordered("shift(value, n: int = 1, *, fill_value=None)",
             "The value n rows earlier, or later if n is negative.", "unknown", _shift),
    _ordered("previous(value, count=1)", "The value from a previous row.", "unknown", _previous),
    _ordered("diff(value, n: int = 1)",
             "The change since n rows earlier; a duration for dates.", "unknown", _diff),
    _cumulative("sum", "sum", "number", _cum_sum),
    _ordered("running_sum(number)", "The sum up to this row; missing where the value is.", "number",
             _running_sum),
    _cumulative("min", "smallest value", "unknown", partial(_cum_extreme, "min")),
    _cumulative("max", "largest value", "unknown", partial(_cum_extreme, "max")),
    _cumulative("prod", "product", "number", _cum_prod),
    _cumulative("count", "number of values", "number", _cum_count),
    _moving("sum", "sum"),
    _moving("mean", "average"),
    _moving("min", "smallest value"),
    _moving("max", "largest value"),
    _moving("std", "standard deviation"),
    _moving("var", "variance"),
    _ordered("ewm_mean(value, *, com: float | None = None, span: float | None = None, "
             "half_life: float | None = None, alpha: float | None = None, adjust: bool = True, "
             "min_samples: int = 1, ignore_nulls: bool = False)",
             "The exponentially weighted average up to this row.", "number", _ewm_mean),
    _ordered("forward_fill(value, limit: int | None = None)",
             "Fills empty cells with the last value before them.", "unknown",
             partial(_carried, reverse=False)),
    _ordered("backward_fill(value, limit: int | None = None)",
             "Fills empty cells with the next value after them.", "unknown",
             partial(_carried, reverse=True)),
    _ordered('rank(value, method: Literal["min", "max", "average", "dense", "ordinal"] = "min", *, '
             "descending: bool = True)",
             "The rank; the largest value is 1, unless descending is false.",
             "number", _rank),
    replace(_ordered("row_number()", "The row number, starting at 1.", "number", _row_number),
            offered_on="col"),
    Function("is_duplicated(value)", "True if another row has the same value.", "boolean",
             partial(_occurrences, ">"), is_row_wise=False),
    Function("is_unique(value)", "True if no other row has the same value.", "boolean",
             partial(_occurrences, "=="), is_row_wise=False),
    _ordered("is_first_distinct(value)", "True in the first row that has this value.", "boolean",
             partial(_is_distinct, reverse=False)),
    _ordered("is_last_distinct(value)", "True in the last row that has this value.", "boolean",
             partial(_is_distinct, reverse=True)),
)  # fmt: skip
