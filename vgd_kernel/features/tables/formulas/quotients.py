"""Rounds formulas with divisions exactly, by dividing last: ``round(p * (1 / 12), 2)``."""

from collections.abc import Callable
from functools import partial

from vgd_kernel.features.tables.formulas.parser import Syntax
from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.steps.integers import operand

ROUNDINGS = {
    "round": "HALF_UP",
    "decimal": "HALF_UP",
    "round_even": "HALF_EVEN",
    "floor": "FLOOR",
    "ceil": "CEILING",
}

_ONE = constant(1)
_MAX_OPERATORS, _MAX_FLOAT_OPERATORS = 24, 6
"""Each sum repeats the denominators. In a longer formula, the quotients stay floats."""


Compile = Callable[[Syntax], Value]
Calculate = Callable[[Value, str, Value], Value]


def rounded_quotient(scope: Scope, call: Syntax, value_of: Compile) -> Value | None:
    """Return one of the `ROUNDINGS` of decimals; None if its argument has no division."""
    number, *digits = call.parts
    if "/" not in (signs := _signs(number)) or len(signs) > _MAX_OPERATORS:
        return None
    fraction = _fraction(value_of, scope.decimal_math, number)
    sides = ", ".join(scope.padded(scope.decimals(side)) for side in fraction)
    places = value_of(digits[0]).constant if digits else 0
    is_used = " & ".join(scope.conditions) or "True"
    code = f'round_quotient({sides}, {places}, "{ROUNDINGS[call.value]}", {is_used})'
    return Value(code, "number", is_decimal=True)


def float_quotient(scope: Scope, number: Syntax, value_of: Compile, math: Calculate) -> str | None:
    """Return a difference of floats as one quotient; ``1 - 29 / 30`` would lose a digit."""

    def calculate(left: Value, sign: str, right: Value) -> Value:
        left, right = scope.to("number", left), scope.to("number", right)
        is_whole = operand(scope, left).is_whole  # and so might overflow
        return math(math(left, "*", constant(1.0)) if is_whole else left, sign, right)

    if not _has_quotient(number) or len(_signs(number)) > _MAX_FLOAT_OPERATORS:
        return None
    numerator, denominator = _fraction(value_of, calculate, number)
    if denominator is _ONE or denominator.constant == 0:
        return None
    return scope.series(math(numerator, "/", denominator)).within()


def _fraction(value_of: Compile, calculate: Calculate, syntax: Syntax) -> tuple[Value, Value]:
    """Return the numerator and the denominator of a formula."""

    def times(left: Value, right: Value) -> Value:
        if left is _ONE or right is _ONE:
            return right if left is _ONE else left
        return calculate(left, "*", right)

    if "/" not in _signs(syntax) or any(value_of(x).kind != "number" for x in syntax.parts):
        return value_of(syntax), _ONE
    (a, b), (c, d) = map(partial(_fraction, value_of, calculate), syntax.parts)
    if syntax.value == "*":
        return times(a, c), times(b, d)
    if syntax.value == "/":
        return times(a, d), times(b, c)
    return calculate(times(a, d), syntax.value, times(c, b)), times(b, d)


def _has_quotient(syntax: Syntax) -> bool:
    """Return whether a formula has a quotient other than a percentage, which is exact."""
    if not _signs(syntax):
        return False
    is_quotient = syntax.value == "/" and syntax.parts[1].value != 100
    return is_quotient or any(map(_has_quotient, syntax.parts))


def _signs(syntax: Syntax) -> list[str]:
    """Return the basic operators that are not inside a call or another kind of operation."""
    if syntax.form != "operator" or syntax.value not in ("+", "-", "*", "/"):
        return []
    return [syntax.value, *_signs(syntax.parts[0]), *_signs(syntax.parts[1])]
