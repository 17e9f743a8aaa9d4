"""Rounds decimal formulas with divisions exactly, by dividing last: ``round(p * (1 / 12), 2)``."""

from __future__ import annotations

from collections.abc import Callable

from vgd_kernel.features.tables.nodes._expression_parser import Syntax
from vgd_kernel.features.tables.nodes._expression_values import Scope, Value, constant

ROUNDINGS = {"round": "HALF_UP", "round_even": "HALF_EVEN", "floor": "FLOOR", "ceil": "CEILING"}

_ONE = constant(1)
_MAX_OPERATORS = 24
"""Each sum repeats the denominators. In a longer formula, the quotients stay floats."""


def rounded_quotient(
    scope: Scope, call: Syntax, value_of: Callable[[Syntax], Value]
) -> Value | None:
    """Return the result of one of the `ROUNDINGS`; None if its argument has no division."""

    def times(left: Value, right: Value) -> Value:
        if left is _ONE or right is _ONE:
            return right if left is _ONE else left
        return scope.decimal_math(left, "*", right)

    def fraction(syntax: Syntax) -> tuple[Value, Value]:
        if "/" not in _signs(syntax) or any(value_of(x).kind != "number" for x in syntax.parts):
            return value_of(syntax), _ONE
        (a, b), (c, d) = map(fraction, syntax.parts)
        if syntax.value == "*":
            return times(a, c), times(b, d)
        if syntax.value == "/":
            return times(a, d), times(b, c)
        return scope.decimal_math(times(a, d), syntax.value, times(c, b)), times(b, d)

    number, *digits = call.parts
    if "/" not in (signs := _signs(number)) or len(signs) > _MAX_OPERATORS:
        return None
    sides = ", ".join(scope.padded(scope.decimals(side)) for side in fraction(number))
    places = value_of(digits[0]).constant if digits else 0
    is_used = " & ".join(scope.conditions) or "True"
    code = f'round_quotient({sides}, {places}, "{ROUNDINGS[call.value]}", {is_used})'
    return Value(code, "number", is_decimal=True)


def _signs(syntax: Syntax) -> list[str]:
    """Return the basic operators that are not inside a call or another kind of operation."""
    if syntax.form != "operator" or syntax.value not in ("+", "-", "*", "/"):
        return []
    return [syntax.value, *_signs(syntax.parts[0]), *_signs(syntax.parts[1])]
