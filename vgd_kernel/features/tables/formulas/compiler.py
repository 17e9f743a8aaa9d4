"""Compiles a parsed formula to pandas code for a table.

A comparison with a missing value is false, and ``!=`` true; so a condition and its negation share
all rows between them; only ``like`` and ``between`` follow SQL (`_opposite`). Arithmetic with a
missing value is missing, and so is logic with a missing boolean unless it serves as a condition.
Dates count in days.
"""

import ast
import datetime
import operator
import re
import uuid
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import Annotated, Any

from pydantic import AfterValidator, ValidationInfo

from vgd_kernel.features.tables.formulas.declaration import checked_arguments
from vgd_kernel.features.tables.formulas.functions import call, function_named, is_empty
from vgd_kernel.features.tables.formulas.parser import Span, Syntax, parse, split_arguments
from vgd_kernel.features.tables.formulas.quotients import (
    ROUNDINGS,
    float_quotient,
    rounded_quotient,
)
from vgd_kernel.features.tables.formulas.values import (
    Binding,
    Scope,
    Value,
    constant,
)
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.code_tree import callee, tree_of
from vgd_kernel.features.tables.steps.columns import (
    LongNumber,
    looks_like_numbers,
    read_number,
    warn_of_equal_numbers,
)
from vgd_kernel.features.tables.steps.integers import bound_of, fitting, operand, unsigned_division
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import literal
from vgd_kernel.features.tables.steps.unreadable import refusal
from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.fields import Text, has_environment, tolerant

_MAX_CODE_LENGTH = 50_000
"""Some functions write an argument twice, so that nesting them doubles the code each time."""

_SPARE_NESTING = 40
"""The levels that are left for the code around a formula; Python allows 200."""

_MAX_NESTED_CALLS = 10

_ARITHMETIC: dict[str, tuple[Binding, Callable[[Any, Any], Any]]] = {
    "+": (Binding.SUM, operator.add), "-": (Binding.SUM, operator.sub),
    "*": (Binding.PRODUCT, operator.mul), "/": (Binding.PRODUCT, operator.truediv),
    "//": (Binding.PRODUCT, operator.floordiv), "%": (Binding.PRODUCT, operator.mod),
    "**": (Binding.POWER, operator.pow),
}  # fmt: skip
_BOUNDS: dict[str, Callable[[int, int], int]] = {
    "+": operator.add, "-": operator.add, "*": operator.mul, "//": max, "%": max,
    "**": lambda base, _: max(base, 1) ** 2,
}  # fmt: skip
"""Computes the bound of an integer result from the bounds of the operands."""


_KEEP_DAYS = (
    "today", "due_date", "+", "-", "add_months", "if", "coalesce", "min", "max", "previous",
)  # fmt: skip
_DECIMAL_SIGNS = ("+", "-", "*", "/")
_MIRRORED = {"<": ">", "<=": ">=", ">": "<", ">=": "<=", "==": "==", "!=": "!="}


def _well_formed(text: str, info: ValidationInfo) -> str:
    if text.strip() and not (tolerant(info) or has_environment(text)):
        try:
            parse(text)
        except FieldError as error:
            raise ValueError(str(error)) from None
    return text


ExpressionText = Annotated[Text, AfterValidator(_well_formed)]
"""The type of a formula field; syntax errors are reported before the flow starts."""


def value_of(scope: Scope, syntax: Syntax, *, is_rounded: bool = False) -> Value:
    """Compile an expression; with ``is_rounded``, its last digit may decide a tie.

    Raises:
        FieldError: It does not fit the table. The error has the position.
    """
    if syntax.form == "constant":
        return constant(syntax.value, syntax.span)
    if syntax.form == "column":
        return scope.column(syntax.value, syntax.span)
    if _is_operator(syntax, "not") and (opposite := _opposite(syntax.parts[0])):
        return value_of(scope, opposite)
    if syntax.form == "call":
        conditions = scope.conditions
        if conditions and not function_named(scope, syntax.value, syntax.span).is_row_wise:
            scope.conditions = []  # it also needs the rows that "if" does not choose
        try:
            value = _call(scope, _by_position(scope, syntax), is_rounded=is_rounded)
        finally:
            scope.conditions = conditions
    else:
        value = _operation(scope, syntax, is_rounded=is_rounded)
    if _is_too_complex(value.code):
        advice = "Split it across several nodes."
        raise scope.wrong("The expression is too complex", advice, syntax.span)
    return replace(value, span=syntax.span)


def _by_position(scope: Scope, syntax: Syntax) -> Syntax:
    """Drop the names of arguments that can do without, so that code finds them in their places."""
    parts = [part for part in syntax.parts if part.form != "keyword"]
    keywords = {part.value: part for part in syntax.parts if part.form == "keyword"}
    parameters = function_named(scope, syntax.value, syntax.span).parameters.values()
    for parameter in list(parameters)[len(parts) :]:
        if parameter.kind is not parameter.POSITIONAL_OR_KEYWORD or parameter.name not in keywords:
            break
        parts += keywords.pop(parameter.name).parts
    return replace(syntax, parts=(*parts, *keywords.values()))


def _call(scope: Scope, syntax: Syntax, *, is_rounded: bool) -> Value:
    function = function_named(scope, syntax.value, syntax.span)
    compiled = partial(value_of, scope, is_rounded=is_rounded or syntax.value in ROUNDINGS)
    if function.intercept and (value := function.intercept(scope, syntax)):
        return value
    if function.takes_syntax:
        assert callable(function.code), "a template has no use for syntax"
        arguments, named = split_arguments(syntax, lambda part: part)
        bound = checked_arguments(scope, function, arguments, named, syntax.span, compiled)
        return function.code(scope, *bound.args, **bound.kwargs)
    is_plain = all(part.form not in ("keyword", "list", "mapping") for part in syntax.parts)
    if syntax.value == "if" and len(syntax.parts) == 3 and is_plain:
        arguments, named = _branches(scope, syntax, is_rounded=is_rounded), {}
    else:
        arguments, named = split_arguments(syntax, compiled)
    if all(part.form == "constant" for part in syntax.parts):
        _warn_of_quoted_names(scope, syntax.parts)
    value = call(scope, syntax.value, arguments, syntax.span, named)
    if value.is_decimal and syntax.value in ROUNDINGS:
        return rounded_quotient(scope, syntax, partial(value_of, scope)) or value
    return value


def _operation(scope: Scope, syntax: Syntax, *, is_rounded: bool) -> Value:
    parts = [value_of(scope, part, is_rounded=is_rounded) for part in syntax.parts]
    if _is_operator(syntax, "and", "or", "not"):
        for at, part in enumerate(syntax.parts):
            if part.form == "call" and part.value == "previous":
                # "on and not previous(on)" holds in row 1 too
                parts[at] = condition(scope, parts[at])
    if all(part.form == "constant" for part in syntax.parts):
        _warn_of_quoted_names(scope, syntax.parts)
    if _is_operator(syntax, "between", "beyond"):
        return _range_test(scope, syntax, parts)
    value = operate(scope, syntax.value, parts, syntax.span)
    return (
        _precise_difference(scope, syntax, value) if is_rounded and syntax.value == "-" else value
    )


@lru_cache(maxsize=256)  # planning a query compiles each formula several times
def _is_too_complex(code: str) -> bool:
    """Return whether code is too long, or too close to Python's limit on nesting."""
    if len(code) > _MAX_CODE_LENGTH:
        return True
    try:
        ast.parse("(" * _SPARE_NESTING + code + ")" * _SPARE_NESTING, mode="eval")
    except SyntaxError, RecursionError, MemoryError:  # the last is the parser's stack overflow
        return True
    return False


def _precise_difference(scope: Scope, syntax: Syntax, value: Value) -> Value:
    def math(left: Value, sign: str, right: Value) -> Value:
        return operate(scope, sign, [left, right], syntax.span)

    if value.kind != "number" or value.is_decimal or value.is_single:
        return value
    quotient = float_quotient(scope, syntax, partial(value_of, scope), math)
    # the quotient of infinite values is empty
    return Value(f"{quotient}.fillna({value.code})", "number") if quotient else value


def _branches(scope: Scope, syntax: Syntax, *, is_rounded: bool) -> list[Value]:
    """Compile the parts of an ``if``, whose branches get to know its condition."""
    parts = [value_of(scope, syntax.parts[0])]
    for sign, branch in zip(("", "~"), syntax.parts[1:], strict=True):
        scope.conditions.append(sign + condition(scope, parts[0]).within())
        parts.append(value_of(scope, branch, is_rounded=is_rounded))
        scope.conditions.pop()
    return parts


def _warn_of_quoted_names(scope: Scope, constants: Sequence[Syntax]) -> None:
    columns = () if scope.table.frame is None else scope.table.frame.columns
    for name in (x.value for x in constants if x.has_double_quotes and x.value in columns):
        scope.table.warn(
            f'"{name}" is text, not the column. For the column, write `{name}` in backticks. '
            "For the text, use single quotes."
        )


def _is_operator(syntax: Syntax, *signs: str) -> bool:
    return syntax.form == "operator" and syntax.value in signs


def _opposite(claim: Syntax) -> Syntax | None:
    """Return the negation of a condition with ``like`` or ``between``; None for other conditions.

    As in SQL, neither such a test nor its negation holds for a missing value.
    """

    def node(sign: str, *parts: Syntax) -> Syntax:
        return Syntax("operator", sign, parts, claim.span)

    if claim.form == "call" and claim.value in ("like", "ilike") and claim.parts:
        return node("neither", claim, node("null", claim.parts[0]))
    if _is_operator(claim, "between"):
        value, low, high = claim.parts
        return node("or", node("<", value, low), node("beyond", value, high))
    if not _is_operator(claim, "and", "or", "not") or not any(map(_opposite, claim.parts)):
        return None
    if claim.value == "not":
        return claim.parts[0]
    return node("or" if claim.value == "and" else "and", *(node("not", x) for x in claim.parts))


def _range_test(scope: Scope, syntax: Syntax, parts: Sequence[Value]) -> Value:
    """Test whether a value is between two bounds, or above the upper one, which may be a day."""
    # "beyond" has no lower bound; see `_opposite`.
    value, *low, high = parts
    starts = [_compare(scope, ">=", value, each) for each in low]
    is_date = high.kind == "date" and value.kind in ("date", "text", "unknown")
    if is_date and high.constant is UNDEFINED and _is_day(scope, syntax.parts[-1]):
        value, high = scope.alike(value, high)
        value = Value(f"{scope.series(value).within()}.dt.normalize()", "date")
    return operate(scope, "and", [*starts, _compare(scope, "<=" if low else ">", value, high)])


def _is_day(scope: Scope, syntax: Syntax) -> bool:
    """Return whether a date or a number is known to be in whole days, whatever the data."""
    if (value := value_of(scope, syntax)).kind == "number":
        return bool(operand(scope, value).is_whole)
    if syntax.form in ("call", "operator") and syntax.value in _KEEP_DAYS:
        operands = syntax.parts[1:] if syntax.value == "if" else syntax.parts  # not its condition
        return all(_is_day(scope, part) for part in operands)
    date = scope.to("date", value) if value.kind == "date" else value
    is_typed_out = bool(re.fullmatch(r"\d{4}-\d\d-\d\d", str(date.constant)))
    return date.is_day or is_typed_out or _cell_type(scope, replace(value, kind="text")) == "date"


def operate(scope: Scope, sign: str, parts: Sequence[Value], span: Span | None = None) -> Value:
    """Return the code of an operator.

    Raises:
        FieldError: The operands do not suit it.
    """
    if sign in ("and", "or", "not") and any(map(scope.may_be_empty, parts)):
        # The result has two forms: as a value it may be missing, and as a condition it is not.
        joint = " | " if sign == "or" else " & "
        code = joint.join(map(scope.nullable, parts))
        if sign == "not":
            code = f"~{code}"
        if any(part.is_three_valued for part in parts):
            return Value(code, "boolean", Binding.OR, has_gaps=True, is_three_valued=True)
        strict = operate(scope, sign, [condition(scope, part) for part in parts])
        return Value(code, "boolean", Binding.OR, has_gaps=True, condition=strict.within())
    if sign in ("and", "or"):
        binding, joint = (Binding.AND, " & ") if sign == "and" else (Binding.OR, " | ")
        least = Binding.SUM  # brackets around "a & b" in "a & b | c" help the reader
        terms = [condition(scope, part) for part in parts]
        codes = [claim.code if claim.binding == binding else claim.within(least) for claim in terms]
        return Value(joint.join(codes), "boolean", binding) if len(terms) > 1 else terms[0]
    if sign == "not":
        return Value(f"~{condition(scope, parts[0]).within()}", "boolean", Binding.SIGN)
    if sign == "negative":
        if parts[0].is_decimal or parts[0].kind == "duration":
            return operate(scope, "-", [constant(0), parts[0]], span)
        if isinstance(fixed := parts[0].constant, LongNumber) and fixed > 0:
            return constant(read_number(f"-{fixed.digits}"))
        number = operand(scope, parts[0])
        if number.constant is not UNDEFINED:
            return constant(-number.constant)
        bound = bound_of(scope, number) if number.is_whole else 0
        number = fitting(scope, number, bound, _negated)
        return replace(number, code=_negated(number), binding=Binding.SIGN, column=None, array="")
    if sign == "neither":
        return operate(scope, "not", [operate(scope, "or", parts)])
    if sign == "null":
        return Value(f"{scope.series(parts[0]).within()}.isna()", "boolean")
    if sign == "in":
        with scope.ignoring_strays():
            return _membership(scope, parts[0], parts[1:])
    return _binary(scope, sign, parts, span)


def _binary(scope: Scope, sign: str, parts: Sequence[Value], span: Span | None) -> Value:
    left, right = parts
    if sign in ("==", "!="):
        with scope.ignoring_strays():
            return _compare(scope, sign, left, right)
    if sign in _MIRRORED:
        return _compare(scope, sign, left, right)
    if sign == "-" or (sign == "+" and {"date", "number"} & {left.kind, right.kind}):
        left, right = scope.as_time(left), scope.as_time(right)
    if sign in "+-" and "date" in (left.kind, right.kind):
        return _shift(scope, sign, left, right)
    if "duration" in (left.kind, right.kind):
        return _with_duration(scope, sign, left, right, span)
    if sign == "+":
        left, right = scope.guarded(left), scope.guarded(right)
        if _joins_texts(scope, left, right):
            is_certain = any(part.kind == "text" and part.column is None for part in parts)
            return call(scope, "concat", parts if is_certain else [left, right], span)
        if all(part.kind == "text" for part in parts) and (name := left.column or right.column):
            scope.table.warn(
                f'The text in "{name}" looks like numbers, so + adds it; with other rows it may '
                "join the strings. Use concat(…) to join them, or number(…) to add them."
            )
    # Decimals are handled before the general case, in which they would become floats.
    if sign in ("+", "-", "*") and (left.is_decimal or right.is_decimal):
        return scope.decimal_math(left, sign, right)
    if sign == "%" and (left.is_decimal or right.is_decimal) and right.constant != 0:
        code = f"decimal_remainder({scope.decimals(left)}, {scope.decimals(right)})"
        return Value(code, "number", is_decimal=True)
    if sign in ("//", "%") and (exact := unsigned_division(scope, left, sign, right)):
        return exact
    left, right = operand(scope, left), operand(scope, right)
    result = _calculate(scope, sign, left, right, span)
    scope.note_decimal_math(result, left, sign, right)
    return result


def condition(scope: Scope, value: Value) -> Value:
    """Return a value as true or false for each row.

    Raises:
        FieldError: It is something else.
    """
    return scope.series(scope.to("boolean", value))


def _joins_texts(scope: Scope, *values: Value) -> bool:
    """Return whether ``+`` concatenates strings rather than adding numeric text."""
    has_words = any(
        value.kind == "text"
        and not value.is_numeral
        and (value.column is None or not looks_like_numbers(scope.table, value.column))
        for value in values
    )
    return has_words and all(value.kind != "number" or value.column is not None for value in values)


def _with_duration(scope: Scope, sign: str, left: Value, right: Value, span: Span | None) -> Value:
    if sign == "*" and left.kind != "duration":
        left, right = right, left
    if sign not in ("+", "-", "*", "/", "//", "%") or (
        sign not in "+-" and left.kind != "duration"
    ):
        raise scope.wrong(
            f"Cannot use {sign} with a duration here", "Convert it with hours(…).", span
        )
    is_scaled = sign == "*" or (sign in ("/", "//") and right.kind == "number")
    left = scope.to("duration", left)
    right = scope.to("number" if is_scaled else "duration", right)
    is_ratio = sign in ("/", "//") and not is_scaled
    factor = right.within()
    if is_scaled and not right.is_single:
        factor += '.astype("float64")'
    return Value(
        f"{left.within()} {sign} {factor}",
        "number" if is_ratio else "duration",
        _ARITHMETIC[sign][0],
        is_single=left.is_single and right.is_single,
    )


def _negated(number: Value) -> str:
    if number.is_whole:
        return f"-expect_negatable({number.code})"
    return f"-{number.within(Binding.POWER)}"


def _calculate(scope: Scope, sign: str, left: Value, right: Value, span: Span | None) -> Value:
    binding = _ARITHMETIC[sign][0]
    if sign in ("/", "//", "%") and right.constant == 0:
        raise scope.wrong("Division by zero", "Change the divisor.", right.span)
    fixed: Any = UNDEFINED
    if left.constant is not UNDEFINED and right.constant is not UNDEFINED:
        fixed, is_literal = _fold_constants(scope, sign, left.constant, right.constant, span)
        if is_literal:
            return constant(fixed)
        left = replace(left, is_whole=isinstance(fixed, int))  # 2 ^ -1 is not
    else:
        right = _right_operand(scope, sign, left, right)
    # These decide which operands need parentheses. A power groups from the right, and the other
    # operators from the left, as in a - (b - c).
    before, behind = (Binding.ATOM, Binding.SIGN) if sign == "**" else (binding, binding + 1)

    def write(first: Value) -> str:
        return f"{first.within(before)} {sign} {right.within(behind)}"

    # NumPy's integers wrap around silently, so the largest possible result is tracked.
    bound = None
    if left.is_whole and right.is_whole and sign != "/":
        if fixed is UNDEFINED:
            bound = _BOUNDS[sign](bound_of(scope, left), bound_of(scope, right))
            left = fitting(scope, left, bound, write)
        else:
            bound = abs(fixed)
    code = write(left)
    is_whole = bound is not None and left.is_whole
    if fixed is UNDEFINED:
        if is_whole and sign not in ("//", "%"):
            code, binding = _chained("integer_math", left, sign, right), Binding.ATOM
        elif sign in _DECIMAL_SIGNS:
            code, binding = _chained("float_math", left, sign, right), Binding.ATOM
        elif sign == "**":
            code, binding = f'float_math({code}, "*", 1)', Binding.ATOM
        elif sign in ("//", "%"):
            code, binding = f'float_divmod({left.code}, "{sign}", {right.code})', Binding.ATOM
    return Value(
        code,
        "number",
        binding,
        is_single=left.is_single and right.is_single,
        constant=fixed,
        is_whole=is_whole,
        bound=bound,
    )


def _fold_constants(
    scope: Scope, sign: str, left: Any, right: Any, span: Span | None
) -> tuple[Any, bool]:
    """Return the result for two constants, and whether it replaces the operation in the code."""
    work = _ARITHMETIC[sign][1]
    try:  # in floats first: 9 ^ 9 ^ 9 in integers takes hours
        fixed = float(work(float(left), float(right)))
    except ArithmeticError, TypeError:
        fixed = float("inf")
    if not abs(fixed) < float("inf"):
        raise scope.wrong(
            "The result is not a finite number", "Use smaller or different values.", span
        )
    # Near the limit of 64-bit integers, the result stays a float.
    if abs(fixed) >= 2**62:
        return fixed, True
    fixed = work(left, right)
    # Constants go through the same helpers as columns, so that both round alike.
    if isinstance(fixed, float) and sign in (*_DECIMAL_SIGNS, "**"):
        parts = (fixed, "*", 1) if sign == "**" else (left, sign, right)
        return float(functions()["float_math"](*parts)), True
    if isinstance(fixed, float) and sign in ("//", "%"):
        return float(functions()["float_divmod"](left, sign, right)), True
    return fixed, False


def _right_operand(scope: Scope, sign: str, left: Value, right: Value) -> Value:
    """Return the right operand, converted if it is an exponent or an integer divisor."""
    if sign == "**" and right.constant not in (0, 1, 2):  # integers overflow, or refuse -1
        if right.constant is UNDEFINED:
            return Value(f'{scope.series(right).within()}.astype("float64")', "number")
        return constant(float(right.constant))
    if sign in ("//", "%") and left.is_whole and right.is_whole and right.constant is UNDEFINED:
        has_gaps = sign == "%" and not right.is_single
        scope.may_gain_na |= has_gaps
        options = ", has_gaps=True" if has_gaps else ""
        divisor = f"integer_divisor({right.code}{options})"
        return operand(scope, Value(divisor, "number", is_single=right.is_single))
    return right


def _chained(helper: str, left: Value, sign: str, right: Value) -> str:
    """Return a call of a helper. Python limits nesting, so a long chain extends the last call."""
    node, depth = tree_of(left.code), 0
    while isinstance(node, ast.Call) and callee(node) == helper:
        node, depth = node.args[0], depth + 1
    if depth >= _MAX_NESTED_CALLS:
        return f'{left.code[:-1]}, "{sign}", {right.code})'
    return f'{helper}({left.code}, "{sign}", {right.code})'


def _is_typed_time(text: Value, other: Value) -> bool:
    """Return whether a column of text meets a constant such as "8:00"."""
    from vgd_kernel.features.tables.pandas_helpers.notation import CLOCK  # it loads pandas

    is_column = text.kind == "text" and not text.is_single
    return is_column and re.fullmatch(CLOCK, str(other.constant)) is not None


def _may_compare_by_value(sign: str, left: Value, right: Value) -> bool:
    """Return whether two texts could be dates, times or numbers, which have their own order."""
    if left.column is None or (left.kind, right.kind) != ("text", "text"):
        return False
    text = right.constant if isinstance(right.constant, str) else ""
    if re.match(r"\d{4}-\d\d-\d\d", text):
        return True
    from vgd_kernel.features.tables.pandas_helpers.notation import DATE_TEXT  # it loads pandas

    is_time = re.match(rf"-?\d+:\d\d|{DATE_TEXT}", text)
    return sign not in ("==", "!=") and bool(right.column or is_time)


def _shift(scope: Scope, sign: str, left: Value, right: Value) -> Value:
    """Return a date plus or minus days, or the days between two dates."""
    if sign == "+" and left.kind != "date":
        left, right = right, left
    is_single = left.is_single and right.is_single
    if sign == "-" and right.kind in ("date", "text"):
        left, right = scope.alike(scope.to("date", left), scope.to("date", right))
        code = f"({left.within(Binding.SUM)} - {right.within()}) / pd.Timedelta(days=1)"
        if left.is_day and right.is_day and not is_single:
            scope.note_rounding(code, 0)
        return Value(code, "number", Binding.PRODUCT, is_single=left.is_single and right.is_single)
    if sign == "-" and right.kind == "unknown" and right.column and scope.table.frame is not None:
        return right  # it has no values, which may be dates or days
    date = scope.to("date", left)
    span = right.within()
    if right.kind == "duration" or scope.is_clock(right):
        span = scope.to("duration", right).code
    elif right.kind != "other":
        if date.has_zone:
            return _add_local_days(scope, scope.series(date), sign, scope.to("number", right))
        days = scope.to("number", right).code
        span = f'pd.to_timedelta({days}, unit="D")' if right.is_single else f"day_spans({days})"
    code = f"{date.within(Binding.SUM)} {sign} {span}"
    return Value(code, "date", Binding.SUM, is_single=is_single, has_zone=date.has_zone)


def _add_local_days(scope: Scope, date: Value, sign: str, count: Value) -> Value:
    days = scope.series(count).within()
    if sign == "-":
        days += " * -1.0"
    return Value(f"add_days({date.code}, {days})", "date", has_zone=True)


def _compare(scope: Scope, sign: str, left: Value, right: Value) -> Value:
    # The cases below expect the column on the left. They go from special types to general ones.
    if left.is_single and not right.is_single:
        left, right, sign = right, left, _MIRRORED[sign]
    if right.constant is None and sign in ("==", "!="):
        empty = is_empty(scope, left)
        return empty if sign == "==" else operate(scope, "not", [empty])
    # Ordered categories compare by their declared rank, not by their text.
    if sign not in ("==", "!=") and (order := scope.shared_order([left, right])):
        code = f"{scope.ranks(left, order)} {sign} {scope.ranks(right, order)}"
        return Value(code, "boolean", Binding.COMPARISON)
    if _is_typed_time(left, right):
        return _compare_clock(sign, left, [right])
    if any(map(scope.is_clock, (left, right))):
        left, right = scope.to("duration", left), scope.to("duration", right)
    left, right = _comparable(scope, sign, left, right)
    if left.kind == right.kind == "boolean" and not (right.is_single and sign in ("==", "!=")):
        left, right = scope.to("number", left), scope.to("number", right)  # which may be missing
    if (
        left.kind == "boolean"
        and (left.column or left.has_gaps)
        and right.kind in ("boolean", "text")
    ):
        right = scope.to("boolean", right)  # a missing boolean is neither true nor false
        if sign in ("==", "!=") and right.is_single:
            among = Value(f"{left.within()}.isin([{right.code}])", "boolean")
            return among if sign == "==" else operate(scope, "not", [among])
    if _needs_all_digits(scope, left, right):
        exact = scope.decimals if left.is_decimal or right.is_decimal else scope.exact
        return Value(f'compare_exactly({exact(left)}, "{sign}", {exact(right)})', "boolean")
    if _may_compare_by_value(sign, left, right):
        _check_text_readings(scope, left, right)
        if sign not in ("==", "!="):
            is_date = bool(re.match(r"\d{4}-\d\d-\d\d", str(right.constant)))
            left, right = scope.by_value(left, meets_date=is_date), scope.by_value(right)
        left, right = scope.alike(left, right)
        return Value(f'compare_text({left.code}, "{sign}", {right.code})', "boolean")
    return _compare_with_operator(scope, sign, left, right)


def _compare_with_operator(scope: Scope, sign: str, left: Value, right: Value) -> Value:
    """Return a comparison for which pandas' own operator is right."""
    left, right = scope.alike(left, right)
    left = scope.series(left)
    if type(right.constant) is datetime.date:  # a day stands for all of its hours
        day = right.constant
        if sign in ("==", "!="):
            left = Value(f"{left.within()}.dt.normalize()", "date")
        elif sign in ("<=", ">") and day < datetime.date.max:
            # "Up to a day" means "before the next one".
            sign = "<" if sign == "<=" else ">="
            day += datetime.timedelta(days=1)
        right = constant(day.isoformat())
    code = f"{left.within(Binding.SUM)} {sign} {right.within(Binding.SUM)}"
    # Nullable columns compare to NA, which must become false, or true for "!=".
    if scope.may_be_na or scope.may_gain_na:
        return Value(f"({code}).fillna({sign == '!='})", "boolean")
    return Value(code, "boolean", Binding.COMPARISON)


def _check_text_readings(scope: Scope, *values: Value) -> None:
    """Refuse unclear dates in text that is compared by value, and warn of equal numbers."""
    table = scope.table
    if table.frame is None:
        return
    names = [value.column for value in values if value.column]
    for name in names:
        column = table.frame[name]
        if (
            functions()["lacks_day_order"](column)
            and (mask := functions()["unclear_dates"](column)).any()
        ):
            raise refusal(table, name, scope.field, "order", mask)
    if len(names) == 2 and all(map(scope.holds_numbers, values)):
        warn_of_equal_numbers(table, *names)


def _compare_clock(sign: str, text: Value, times: Sequence[Value]) -> Value:
    codes = ", ".join(each.code for each in times)
    return Value(f'compare_clock({text.code}, "{sign}", {codes})', "boolean")


def _comparable(scope: Scope, sign: str, *values: Value) -> Sequence[Value]:
    """Return UUIDs, bytes and lists as text; refuse types that pandas would call unequal."""
    types = [_cell_type(scope, value) for value in values]
    present = set(types) - {"unknown"}
    if not (unusual := present - {"text", "number", "date", "duration", "boolean"}):
        return values
    is_nested = "list or object" in unusual
    if unusual <= {"Period", "complex", "complex128"} or (len(present) == 1 and not is_nested):
        return values  # pandas compares these properly
    if len(present - {"text"}) > 1 or (is_nested and sign not in ("==", "!=")):
        problem = f"Cannot use {sign} with these types: {', '.join(sorted(present))}"
        raise scope.wrong(problem, "Convert both sides with text(…).", values[0].span)
    texts = [scope.to("text", value) for value in values]
    return [_as_uuid(scope, text) for text in texts] if "UUID" in unusual else texts


def _cell_type(scope: Scope, value: Value) -> str:
    """Return a value's kind, or the name of its cells' type if formulas have no kind for it."""
    table = scope.table
    if table.frame is None or not (
        value.kind == "other" or (value.kind == "text" and value.column)
    ):
        return value.kind
    cells = evaluate(scope.series(value).code, {table.name: table.frame})
    if value.kind == "text" and cells.dtype != object:
        return value.kind
    first = next(iter(cells.dropna()), None)
    if value.kind == "text" and (isinstance(first, str) or len({*map(type, cells.dropna())}) > 1):
        return "text"  # as are objects of several types
    name = "unknown" if first is None else type(first).__name__
    return "list or object" if name in ("list", "ndarray", "dict") else name


def _as_uuid(scope: Scope, text: Value) -> Value:
    """Normalize text to the standard UUID format."""
    if not isinstance(text.constant, str):
        return Value(f"{text.within()}.str.lower()", "text")
    try:
        return constant(str(uuid.UUID(text.constant)), text.span)
    except ValueError:
        advice = "Write all 32 digits, or convert the column with text(…)."
        raise scope.wrong(f'"{text.constant[:40]}" is not a UUID', advice, text.span) from None


def _needs_all_digits(scope: Scope, *values: Value) -> bool:
    """Return whether comparing values as floats could make different numbers equal."""
    table = scope.table
    if table.frame is None or {each.kind for each in values} - {"text"} != {"number"}:
        return False
    for each in values:
        fixed = read_number(each.constant) if isinstance(each.constant, str) else each.constant
        # From 2**53 on, a float cannot tell neighboring integers apart.
        is_long = isinstance(fixed, int | float) and abs(fixed) >= 2**53
        if is_long or each.is_decimal or (each.kind == "text" and each.column is not None):
            return True
    codes = [scope.series(each).code for each in values if each.constant is UNDEFINED]
    if len(codes) < 2:
        return False
    return len({evaluate(code, {table.name: table.frame}).dtype.kind for code in codes}) > 1


def _membership(scope: Scope, value: Value, items: Sequence[Value]) -> Value:
    for item in items:
        if item.constant is UNDEFINED:
            advice = 'Use only constants in a list. To compare with columns, use "=" and "or".'
            raise scope.wrong("The list contains a calculated value", advice, item.span)
    if times := [item for item in items if _is_typed_time(value, item)]:
        others = [item for item in items if item not in times]
        claims = [_membership(scope, value, others)] if others else []
        return operate(scope, "or", [*claims, _compare_clock("==", value, times)])
    value = scope.to("duration", value) if scope.is_clock(value) else value
    filled = [item for item in items if item.constant is not None]
    value, *filled = _comparable(scope, "==", value, *filled)
    is_boolean = value.kind == "boolean" and (value.column is not None or value.has_gaps)
    if not is_boolean and _needs_all_digits(scope, value, *filled):
        numbers = [scope.to("number", item).constant for item in filled]
        digits = (f"to_decimal({literal(getattr(each, 'digits', each))})" for each in numbers)
        code = f"is_among({scope.exact(value)}, [{', '.join(digits)}])"
    else:
        if is_boolean:
            subject, filled = value, [scope.to("boolean", item) for item in filled]
        else:
            subject, *filled = scope.alike(value, *filled)
        code = _isin_code(scope, value, subject, filled)
    among = Value(code, "boolean")
    if len(filled) == len(items):
        return among
    # The list has null, which stands for the empty cells.
    return operate(scope, "or", [among, is_empty(scope, value)])


def _isin_code(scope: Scope, value: Value, subject: Value, items: Sequence[Value]) -> str:
    """Return the call of ``isin``; `subject` is `value` converted to the type of the items."""
    code = scope.series(subject).within()
    if items and all(type(item.constant) is datetime.date for item in items):
        code += ".dt.normalize()"
    dates = [item.code for item in items if _may_compare_by_value("==", value, item)]
    if dates:
        _check_text_readings(scope, value)
        code = f"as_listed_dates({code}, [{', '.join(dates)}])"
    items_code = f"[{', '.join(item.code for item in items)}]"
    frame = scope.table.frame
    dtype = frame[value.column].dtype.name if value.column and frame is not None else ""
    if dtype == "float16":
        code += '.astype("float32")'
    if dtype in ("float16", "float32"):  # 0.1 is then as short as in =
        items_code = f"np.{dtype}({items_code})"
    return f"{code}.isin({items_code})"
