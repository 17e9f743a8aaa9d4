"""The formula functions of numbers that are spelled as in polars."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from vgd_kernel.features.tables.formulas.casts import empty_where_missing
from vgd_kernel.features.tables.formulas.compiler import operate
from vgd_kernel.features.tables.formulas.declaration import IN_BATCHES, Function
from vgd_kernel.features.tables.formulas.functions import call
from vgd_kernel.features.tables.formulas.strictness import require_filled
from vgd_kernel.features.tables.formulas.values import Binding, Scope, Value, constant
from vgd_kernel.features.tables.formulas.windows import window_arguments
from vgd_kernel.features.tables.steps.integers import operand
from vgd_kernel.features.tables.steps.table import literal

_MAX_FACTORS = 63
"""A higher power of 2 is no 64-bit integer."""


def _numpy(name: str) -> Callable[[Scope, Value], Value]:
    def write(scope: Scope, number: Value) -> Value:
        wide = scope.series(operand(scope, number, keeps_arrow=True))  # of int8, they are float16
        return Value(f"nan_as_empty(np.{name}({wide.within()}))", "number")

    return write


def _log(scope: Scope, number: Value, base: Value | None) -> Value:
    natural = _numpy("log")
    if base is None:
        return natural(scope, number)
    return Value(
        f"nan_as_empty({natural(scope, number).code} / {natural(scope, base).code})", "number"
    )


def _pow(scope: Scope, number: Value, exponent: Value) -> Value:
    base, count = operand(scope, number), exponent.constant
    if not (base.is_whole and type(count) is int and 2 < count <= _MAX_FACTORS):
        return operate(scope, "**", [base, exponent], number.span)
    power = base
    for _ in range(count - 1):  # the operator ** would give floats
        power = operate(scope, "*", [power, base], number.span)
    return power


def _floats(scope: Scope, number: Value) -> str:
    return f"cast_floats({scope.series(scope.to('number', number)).code})"


def _is_nan(scope: Scope, number: Value) -> Value:
    return operate(scope, "null", [scope.to("number", number)])


def _fill_nan(scope: Scope, number: Value, value: Value) -> Value:
    return call(scope, "coalesce", [scope.to("number", number), value], number.span)


def _size_test(sign: str) -> Callable[[Scope, Value], Value]:
    def write(scope: Scope, number: Value) -> Value:
        floats = Value(_floats(scope, number), "number")
        test = Value(f"{floats.code}.abs() {sign} np.inf", "boolean", Binding.COMPARISON)
        return empty_where_missing(scope, test, floats)

    return write


def _is_close(
    scope: Scope, number: Value, other: Value, *, abs_tol: float, rel_tol: float
) -> Value:
    if min(abs_tol, rel_tol) < 0:
        raise scope.wrong("A tolerance is negative", "Use 0 or more.", number.span)
    sides = [Value(_floats(scope, each), "number") for each in (number, other)]
    code = f"are_close({sides[0].code}, {sides[1].code}, {literal(abs_tol)}, {literal(rel_tol)})"
    return empty_where_missing(scope, Value(code, "boolean"), *sides)


def _sign(scope: Scope, number: Value) -> Value:
    number = operand(scope, number)
    for sign, result in ((">", 1), ("<", -1)):
        is_beyond = operate(scope, sign, [number, constant(0)])
        number = call(scope, "if", [is_beyond, constant(result), number], number.span)
    return number


def _arctan2(scope: Scope, y: Value, x: Value) -> Value:
    return Value(f"np.arctan2({_floats(scope, y)}, {_floats(scope, x)})", "number")


def _check_bins(scope: Scope, number: Value, edges: Sequence[float], labels: Sequence[str]) -> None:
    if len(set(edges)) < len(edges):
        raise scope.wrong("Two bins have the same edge", "List each edge once.", number.span)
    if len(labels) != len(edges) + 1 or len(set(labels)) < len(labels):
        advice = f"Give {len(edges) + 1} different labels, one for each bin."
        raise scope.wrong("The labels do not match the bins", advice, number.span)


def _interval_labels(breaks: Sequence[float], *, left_closed: bool) -> list[str]:
    edges = ["-inf", *(repr(each).removesuffix(".0") for each in breaks), "inf"]
    template = "[{}, {})" if left_closed else "({}, {}]"
    return list(map(template.format, edges, edges[1:]))


def _cut(
    scope: Scope, number: Value, breaks: list[float], *, labels: list[str] | None, left_closed: bool
) -> Value:
    breaks = sorted(breaks)
    if labels is None:
        labels = _interval_labels(breaks, left_closed=left_closed)
    _check_bins(scope, number, breaks, labels)
    scope.may_be_na = True
    arguments = ", ".join(map(literal, (breaks, labels, left_closed)))
    return Value(f"bin_labels({_floats(scope, number)}, {arguments})", "text", order=tuple(labels))


def _qcut(
    scope: Scope,
    number: Value,
    quantiles: list[float] | int,
    *,
    labels: list[str] | None,
    left_closed: bool,
    allow_duplicates: bool,
) -> Value:
    if labels is None:  # the order of a result's labels must be known before its rows are
        advice = 'Give a label for each bin, as in qcut(a, 2, labels: ["low", "high"]).'
        raise scope.wrong("qcut has no labels", advice, number.span)
    if isinstance(quantiles, int):
        if quantiles != len(labels):
            advice = "Give one label for each bin."
            raise scope.wrong("The labels do not match the bins", advice, number.span)
        quantiles = [at / quantiles for at in range(1, quantiles)]
    if not all(0 <= each <= 1 for each in quantiles):
        raise scope.wrong("Invalid quantile", "Use numbers from 0 to 1.", number.span)
    _check_bins(scope, number, quantiles, labels)
    scope.may_be_na = True
    floats = Value(_floats(scope, number), "number", span=number.span)
    arguments = [
        floats.code,
        "apply=quantile_labels",
        *window_arguments(scope.window, is_ordered=False),
        f"fractions={literal(sorted(quantiles))}",
        f"labels={literal(labels)}",
        f"left_closed={left_closed}",
        f"allow_duplicates={allow_duplicates}",
    ]
    bins = Value(f"over_rows({', '.join(arguments)})", "text")
    if not allow_duplicates:
        problem = "qcut finds equal quantiles for {cells}"
        advice = "Use fewer bins, or set allow_duplicates to true."
        bins = require_filled(scope, bins, floats, problem, advice)
    return replace(bins, order=tuple(labels))


FUNCTIONS = (
    Function("log(number, base: Key = None)", "The logarithm, by default the natural one.",
             "number", _log),
    Function("log1p(number)", "The natural logarithm of 1 plus the number.", "number",
             _numpy("log1p"), polars={"log1p": IN_BATCHES}),
    Function("pow(number, exponent: Key)", "Raises the number to a power.", "number", _pow),
    Function("sign(number)", "1 for a positive number, -1 for a negative one, and 0 for 0.",
             "number", _sign),
    Function("sin(number)", "The sine of an angle in radians.", "number", _numpy("sin"),
             polars={"sin": IN_BATCHES}),
    Function("cos(number)", "The cosine of an angle in radians.", "number", _numpy("cos"),
             polars={"cos": IN_BATCHES}),
    Function("tan(number)", "The tangent of an angle in radians.", "number", _numpy("tan"),
             polars={"tan": IN_BATCHES}),
    Function("arcsin(number)", "The angle in radians that has this sine.", "number",
             _numpy("arcsin"), polars={"arcsin": IN_BATCHES}),
    Function("arccos(number)", "The angle in radians that has this cosine.", "number",
             _numpy("arccos"), polars={"arccos": IN_BATCHES}),
    Function("arctan(number)", "The angle in radians that has this tangent.", "number",
             _numpy("arctan"), polars={"arctan": IN_BATCHES}),
    Function("arctan2(y: Key, x: Key)", "The angle in radians from the x-axis to a point.",
             "number", _arctan2, polars={"arctan2": IN_BATCHES}, offered_on="col"),
    Function("radians(number)", "Converts degrees to radians.", "number", _numpy("radians"),
             polars={"radians": IN_BATCHES}),
    Function("degrees(number)", "Converts radians to degrees.", "number", _numpy("degrees"),
             polars={"degrees": IN_BATCHES}),
    Function("cut(number, breaks: list[float], *, labels: list[str] | None = None, "
             "left_closed: bool = False)",
             "The label of the number's bin; there is one more bin than breaks. A break belongs "
             "to the bin below it, unless left_closed is true. Labels sort in the order of their "
             "bins, and a column of them is calculated in memory.", "text", _cut,
             polars={"bin_labels": IN_BATCHES}),
    Function("qcut(number, quantiles: list[float] | int, *, labels: list[str] | None = None, "
             "left_closed: bool = False, allow_duplicates: bool = False)",
             "Like cut, with breaks at quantiles: a list of fractions, or a number of equally "
             "filled bins. It needs labels.", "text", _qcut, is_row_wise=False),
    Function("is_nan(number)", "True for NaN and for a missing number, which are the same here.",
             "boolean", _is_nan),
    Function("fill_nan(number, value)", "Replaces NaN, and with it missing numbers.",
             "number", _fill_nan),
    Function("is_finite(number)", "True unless the number is infinite.", "boolean",
             _size_test("<")),
    Function("is_infinite(number)", "True if the number is infinite.", "boolean",
             _size_test("==")),
    Function("is_close(number, other: Key, *, abs_tol: float = 0.0, rel_tol: float = 1e-09)",
             "True if two numbers differ by no more than one of the tolerances.", "boolean",
             _is_close, polars={"are_close": IN_BATCHES}),
)  # fmt: skip
