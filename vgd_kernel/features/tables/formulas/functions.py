"""The basic functions of the formula language, and `call`, which writes the code of any."""

import datetime
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.formulas.alternatives import in_common_type
from vgd_kernel.features.tables.formulas.catalog import catalog, find_function
from vgd_kernel.features.tables.formulas.declaration import Function, checked_arguments
from vgd_kernel.features.tables.formulas.other_names import advice_for
from vgd_kernel.features.tables.formulas.parser import Span, wrong
from vgd_kernel.features.tables.formulas.quotients import ROUNDINGS
from vgd_kernel.features.tables.formulas.values import Binding, Scope, Value, constant
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.columns import (
    comparable,
    has_lists,
)
from vgd_kernel.features.tables.steps.integers import bound_of, fitting, operand
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Kind, literal
from vgd_kernel.features.tables.steps.warned_cells import cells as named_cells
from vgd_kernel.model import UNDEFINED

_MAX_COUNT = 10_000
_NOISE_PLACES = 8
"""So many places beyond those that are kept, the noise of a float factor must not decide a tie."""

_ATOM = r"(?:\\.|\[[^\]]*\]|[^\\()\[|])"
_NESTED_REPETITION = re.compile(rf"(?<!\\)\((?:\?:)?{_ATOM}[+*](?:{_ATOM}[?*])*\)[+*]")
"""``(a+)+`` and ``(\\w+ ?)*``: the slow patterns that people write by accident."""

_LIKE_PARTS = re.compile(r"\\[%_\\]|%+|[_.^$*+?{}\[\]\\|()]")

_KINDS: dict[str, Kind] = {
    "number": "number",
    "text": "text",
    "date": "date",
    "duration": "duration",
}
_COUNTS = ("count", "digits", "start")
_BY_ROW = ("contains", "ends_with", "left", "right", "starts_with", "substring")
"""Text functions whose further arguments may differ from row to row."""

_GROWING = ("abs", "round", "round_even", "running_sum", "sum")
"""Functions whose integer results can overflow."""

_UNCHECKED = {"sum": "{0}.sum()", "running_sum": "{0}.cumsum()"}
"""Code that shows whether integers overflow, which the helpers would hide."""

_OF_DURATIONS = ("abs", "mean", "median", "running_sum", "std", "sum")
"""Functions that return a duration for a duration."""


Write = Callable[..., Value]


def function_named(scope: Scope, name: str, span: Span | None) -> Function:
    """Return the function of a call.

    Raises:
        FieldError: There is none of that name.
    """
    if function := find_function(name):
        return function
    operators = {"is_in": "x in (1, 2)", "is_between": "x between 1 and 3"}
    spellings = {each: each for each in catalog()} | operators
    advice = advice_for(name, spellings, "See the node's help for the available functions.")
    raise scope.wrong(f"Unknown function {name}", advice, span and (span[0], span[0] + len(name)))


def call(
    scope: Scope,
    name: str,
    arguments: Sequence[Any],
    span: Span | None,
    named: Mapping[str, Any] | None = None,
) -> Value:
    """Return the code of a call, whose arguments are values, or lists or dicts of values.

    Raises:
        FieldError: No such function, or arguments that it does not take.
    """
    function = function_named(scope, name, span)
    bound = checked_arguments(scope, function, arguments, named or {}, span)
    arguments, named = bound.args, bound.kwargs
    if name in ("min", "max") and (order := scope.shared_order(arguments)):
        columns = ", ".join(scope.series(each).code for each in arguments)
        scope.may_be_na = True
        code = f'declared_extreme("{name}", {literal(list(order))}, {columns})'
        return Value(code, "text", order=order)
    if not isinstance(function.code, str):
        write, value = function.code, function.code(scope, *arguments, **named)
        choices = {"if": arguments[1:], "coalesce": arguments}
        if order := scope.shared_order(choices.get(name, ()), is_closed=True):
            value = replace(value, order=order)
        if name in ("if", "coalesce", "min", "max") and value.kind == "number":
            scope.note_decimal_form(value, arguments, lambda exact: write(scope, *exact))
        return value
    if name in _BY_ROW and any(each.constant is UNDEFINED for each in arguments[1:]):
        return _by_row(scope, name, arguments)
    return from_template(scope, name, function.code, [*arguments, *named.values()])


def _by_row(scope: Scope, name: str, arguments: Sequence[Value]) -> Value:
    function = function_named(scope, name, None)
    columns = (
        scope.series(scope.to("number" if role in _COUNTS else "text", value)).code
        for role, value in zip(function.parameters, arguments, strict=True)
    )
    scope.may_be_na = True
    return Value(f'text_by_row("{name}", {", ".join(columns)})', function.kind)


def from_template(scope: Scope, name: str, template: str, arguments: Sequence[Any]) -> Value:
    function = function_named(scope, name, None)
    kind, codes, is_decimal = function.kind, [], False
    scope.may_gain_na |= function.is_integer
    if arguments:
        first = scope.as_time(arguments[0]) if name in _OF_DURATIONS else arguments[0]
        if first.kind == "duration" and name in _OF_DURATIONS:
            first, kind = scope.to("duration", first), "duration"
        elif first.is_decimal and name in (*_GROWING, "floor", "ceil"):
            exact = scope.decimals(first)
            if name in ROUNDINGS and scope.has_floats(exact):
                places = int(fixed_code(scope, "digits", arguments[1])) if arguments[1:] else 0
                exact = f"round_decimal({scope.padded(exact)}, {max(places, 0) + _NOISE_PLACES})"
                template = f"as_decimals({template}, (38, {max(places, 0)}))"
            first, is_decimal = Value(f"as_decimals({exact})", "number"), True
            template = "decimal_abs({0})" if name == "abs" else template
        else:
            first = _first_argument(scope, name, first)
        codes.append(scope.series(first).within())
    for role, argument in list(zip(function.parameters, arguments, strict=True))[1:]:
        is_checked = not isinstance(argument, Value)
        codes.append(literal(argument) if is_checked else fixed_code(scope, role, argument))
    if name in _GROWING and first.is_whole and scope.table.frame is not None:
        bound = bound_of(scope, first) * max(len(scope.table.frame), 10)
        first = fitting(
            scope,
            first,
            bound,
            lambda each: _UNCHECKED.get(name, template).format(
                scope.series(each).within(), *codes[1:]
            ),
        )
        codes[0] = scope.series(first).within()
        if name == "abs" and first.is_whole:
            codes[0] = f"expect_negatable({codes[0]})"
    if name in ("mean", "median", "std") and _lacks_values(scope, codes[0], 1 + (name == "std")):
        return Value(f'column_summary({codes[0]}, "{name}")', kind)
    code = template.format(*codes, table=scope.table)
    if function.is_integer:
        code = f"keep_integers({code})"
    if name in ROUNDINGS and not (is_decimal or operand(scope, first).is_whole):
        scope.note_rounding(code, max(0, int(codes[1])) if codes[1:] else 0)
    scope.may_be_na |= function.is_nullable
    if kind == "unknown":
        return replace(first.like(code), is_single=function.is_single)
    has_gaps = function.is_nullable and kind == "boolean"
    return Value(code, kind, is_single=function.is_single, is_decimal=is_decimal, has_gaps=has_gaps)


def _first_argument(scope: Scope, name: str, first: Value) -> Value:
    """Convert a function's first argument to the type that its template needs."""
    if name == "length" and first.column and has_lists(scope.table, first.column):
        return Value(f"as_objects({first.code}.to_frame())[{literal(first.column)}]", "text")
    if name in ("hour", "minute"):
        return scope.on_clock(first)
    if name in (*_GROWING, "sqrt", "exp", "log10"):  # of int8, NumPy's are float16
        return operand(scope, first, keeps_arrow=True)
    parameter = next(iter(function_named(scope, name, None).parameters))
    return scope.to(_KINDS[parameter], first) if parameter in _KINDS else first


def _lacks_values(scope: Scope, code: str, least: int = 1) -> bool:
    """Return whether a column has a type but too few values for an aggregate."""
    table = scope.table
    cells = None if table.frame is None else evaluate(code, {table.name: table.frame})
    return cells is not None and cells.dtype != object and cells.count() < least


def refuse_slow_pattern(pattern: str, field: str, span: Span | None) -> None:
    """Raise a `FieldError` if a regular expression has nested quantifiers."""
    if nested := _NESTED_REPETITION.search(pattern):
        advice = "Matching can take hours on a single string. Remove the outer quantifier."
        raise wrong(f"The pattern has nested quantifiers in {nested[0]}", advice, field, span)


def check_pattern(pattern: str, field: str, span: Span | None = None) -> re.Pattern[str]:
    """Compile a regular expression.

    Raises:
        FieldError: It is invalid or has nested quantifiers.
    """
    refuse_slow_pattern(pattern, field, span)
    try:
        return re.compile(pattern)
    except (re.error, OverflowError, RecursionError) as error:
        advice = "Escape special characters with a backslash."
        raise wrong(f"Invalid regular expression ({error})", advice, field, span) from None


def fixed_code(scope: Scope, role: str, value: Value) -> str:
    """Return the code of an argument that has to be the same for all rows."""
    fixed = value.constant
    if role in _COUNTS:
        minimum = {"digits": -15, "start": 1, "count": 1}[role]
        maximum = 22 if role == "digits" else _MAX_COUNT  # 1e22 is the last exact power of ten
        if type(fixed) is not int or not minimum <= fixed <= maximum:
            advice = f"Use an integer from {minimum} to {maximum:,}, the same for all rows."
            raise scope.wrong(f"Invalid {role} argument", advice, value.span)
        return str(fixed)
    if fixed is UNDEFINED or fixed is None:
        advice = "Put it in quotes. To match a column, use starts_with, ends_with or contains."
        raise scope.wrong(f"The {role} argument is not a string literal", advice, value.span)
    return literal(str(fixed).lower() if role in ("prefix", "suffix") else str(fixed))


def _if(scope: Scope, *arguments: Value) -> Value:
    condition = scope.series(scope.to("boolean", arguments[0])).code
    then, otherwise = (scope.clock_time(each, arguments[1:]) for each in arguments[1:])
    if "other" in (then.kind, otherwise.kind) and not _has_string(then, otherwise):
        cells = ", ".join(scope.series(value).code for value in (then, otherwise))
        return Value(f"choose_cells({condition}, {cells})", "other")
    if then.constant is None or otherwise.constant is None:
        method, value = ("mask", otherwise) if then.constant is None else ("where", then)
        value = with_gaps(scope, value)
        return replace(value, code=f"{value.within()}.{method}({condition})", binding=Binding.ATOM)
    if _are_nullable_booleans(scope, then, otherwise):
        code = f"{scope.nullable(then)}.where({condition}, {scope.nullable(otherwise)})"
        return Value(code, "boolean", has_gaps=True)
    then, otherwise = _to_common_type(scope, then, otherwise)
    if then.is_single and otherwise.is_single and then.kind not in ("date", "duration"):
        array = f"np.where({condition}, {then.code}, {otherwise.code})"
        return Value(f"pd.Series({array}, index={scope.table}.index)", then.kind, array=array)
    code = f"{scope.series(then).within()}.where({condition}, {otherwise.code})"
    return then.like(code)


def _are_nullable_booleans(scope: Scope, *values: Value) -> bool:
    kinds = {value.kind for value in values} - {"unknown"}
    return kinds == {"boolean"} and any(map(scope.may_be_empty, values))


def with_gaps(scope: Scope, value: Value) -> Value:
    """Return a value as a column in a type that can hold empty cells."""
    if not value.is_decimal and value.kind != "boolean":
        (value,) = scope.alike(value)
    code = scope.series(value).within()
    if value.kind == "boolean":
        code += '.astype("boolean")'
    elif value.kind in ("number", "unknown"):
        code = f"allow_gaps({code})"
    scope.may_gain_na = True
    return replace(value.like(code), has_gaps=value.kind == "boolean")


def _decimal(scope: Scope, number: Value, digits: Value) -> Value:
    if number.kind == "text":
        number = Value(f"as_decimals({scope.exact(number)})", "number", is_decimal=True)
    rounded = call(scope, "round", [number, digits], number.span)
    code = f"as_decimals({scope.decimals(rounded)}, (38, {max(digits.constant, 0)}))"
    return Value(code, "number", is_decimal=True)


def _add_months(scope: Scope, *arguments: Value) -> Value:
    date, months = scope.to("date", arguments[0]), scope.to("number", arguments[1])
    code = f"add_months({scope.series(date).code}, {scope.series(months).code})"
    return Value(code, "date", has_zone=date.has_zone)


def _unset_variable(scope: Scope, *arguments: Value) -> Value:
    """Raise; a variable that is set has become a constant when the flow was compiled."""
    advice = 'Declare it as a flow parameter, and put its name in quotes: env("LIMIT").'
    problem = f"The variable {arguments[0].code} has no string, number or boolean value"
    raise scope.wrong(problem, advice, arguments[0].span)


def _has_string(*values: Value) -> bool:
    return any(value.kind == "text" and value.column is None for value in values)


def _to_common_type(scope: Scope, *values: Value) -> list[Value]:
    """Convert values to a common type, which is text if one is a string and not a column."""
    if _has_string(*values) and not {value.kind for value in values} & {"date", "duration"}:
        values = tuple(scope.to("text", value) for value in values)
    return in_common_type(scope, values)


def _coalesce(scope: Scope, *arguments: Value) -> Value:
    if not arguments[1:]:
        return arguments[0]
    arguments = tuple(scope.clock_time(each, arguments) for each in arguments)
    if any(value.kind == "other" for value in arguments) and not _has_string(*arguments):
        rest = _coalesce(scope, *arguments[1:])
        return _if(scope, is_empty(scope, arguments[0]), rest, arguments[0])
    is_boolean = arguments[0].kind == "boolean" and (arguments[0].column or arguments[0].has_gaps)
    if is_boolean or _are_nullable_booleans(scope, *arguments):
        start, *fills = map(scope.nullable, arguments)
        return Value(start + "".join(f".fillna({x})" for x in fills), "boolean", has_gaps=True)
    first, *others = _to_common_type(scope, *arguments)
    code = scope.series(first).within() + "".join(f".fillna({other.code})" for other in others)
    return first.like(code)


def _concat(scope: Scope, *arguments: Value) -> Value:
    parts = [scope.to("text", value) for value in arguments]
    if all(isinstance(part.constant, str) for part in parts):
        return constant("".join(part.constant for part in parts))
    codes = [
        part.code
        if isinstance(part.constant, str) and not part.constant.endswith("\0")  # NumPy drops it
        else f'{scope.series(part).within()}.fillna("")'
        for part in parts
    ]
    return Value(" + ".join(codes), "text", Binding.SUM)


def _matches(scope: Scope, *arguments: Value) -> Value:
    code = scope.series(scope.to("text", arguments[0])).within()
    pattern = fixed_code(scope, "pattern", arguments[1])
    compiled = check_pattern(str(arguments[1].constant), scope.field, arguments[1].span)
    if re.search(r"\\[bwBW]", compiled.pattern):  # for Arrow, ö is no letter
        code += '.astype("string[python]")'
    if compiled.groups:  # contains() would warn of them
        return Value(f"{code}.str.count({pattern}).fillna(0) > 0", "boolean", Binding.COMPARISON)
    return Value(f"{code}.str.contains({pattern}, na=False)", "boolean")


def _replace(scope: Scope, text: Value, old: Value, new: Value) -> Value:
    if old.constant is UNDEFINED or new.constant is UNDEFINED:
        return _by_row(scope, "replace", [text, old, new])
    return from_template(scope, "replace", _REPLACE, [text, old, new])


def _like(flags: str) -> Write:
    def write(scope: Scope, text: Value, pattern: Value) -> Value:
        fixed_code(scope, "pattern", pattern)
        parts = _LIKE_PARTS.sub(_like_part, str(pattern.constant))
        anchored = re.sub(r"^\^\.\*|(?<!\\)\.\*\\Z$", "", rf"^{parts}\Z")
        return _matches(scope, text, constant(f"(?{flags}){anchored}", pattern.span))

    return write


def _like_part(match: re.Match[str]) -> str:
    """Return the regular expression for a wildcard, an escaped wildcard or a special character."""
    part = match[0]
    if part[0] == "%":
        return ".*"
    return "." if part == "_" else re.escape(part[-1])


def _day(scope: Scope, value: Value) -> Value:
    times = _TO_DATE(scope, value)
    if times.kind != "date" or type(times.constant) is datetime.date:
        return times
    if isinstance(times.constant, datetime.datetime):
        return _TO_DATE(scope, constant(times.constant.date().isoformat(), value.span))
    return call(scope, "dt.date", [times], value.span)


def _date(scope: Scope, *arguments: Value) -> Value:
    if len(arguments) == 1:
        return _day(scope, *arguments)
    if len(arguments) != 3:
        problem = f"date was called with {len(arguments)} arguments"
        raise scope.wrong(problem, "Use date(text) or date(year, month, day).", arguments[0].span)
    parts = [scope.series(scope.to("number", value)).code for value in arguments]
    code, table = f"make_dates({', '.join(parts)})", scope.table
    if table.frame is not None:
        dates, *numbers = (evaluate(each, {table.name: table.frame}) for each in (code, *parts))
        has_parts = numbers[0].notna() & numbers[1].notna() & numbers[2].notna()
        if (is_lost := has_parts & dates.isna()).any():
            year, month, day = map(functions()["spell_cells"], numbers)
            places = named_cells(year + "-" + month + "-" + day, is_lost.to_numpy())
            table.warn(f"date(…) is empty where its parts are no date: {places}.")
    return Value(code, "date", is_day=True)


def extreme(name: str) -> Write:
    def write(scope: Scope, *arguments: Value) -> Value:
        arguments = tuple(scope.as_time(value) for value in arguments)
        kinds = {value.kind for value in arguments}
        kind: Kind = "number"
        if "date" in kinds:
            kind = "date"
        elif "duration" in kinds:
            kind = "duration"
        frame, first = scope.table.frame, arguments[0]
        if arguments[1:]:
            same = in_common_type(scope, arguments, kind)
        else:
            same = [first if first.is_decimal else scope.to(kind, first)]
        if same[0].is_decimal:
            return same[0].like(
                f'decimal_extreme("{name}", {", ".join(map(scope.decimals, same))})'
            )
        column = scope.series(same[0]).within()
        if same[1:]:
            columns = ", ".join(scope.series(value).code for value in same)
            code = f"pd.concat([{columns}], axis=1).{name}(axis=1)"
            if frame is not None and not len(frame):  # pandas would give floats
                code = f"common_type({code}.astype('object'), {column})[0]"
            return same[0].like(code)
        if kinds != {"text"} and _lacks_values(scope, column):
            return same[0].like(f'column_summary({column}, "{name}")')
        if kinds == {"text"} and frame is not None and first.column:
            is_code = functions()["has_codes"](frame[first.column])
            code = f"{comparable(scope.table, first.column, scope.field)}.{name}()"
            return Value(code, "text" if is_code else "number", is_single=True, is_numeral=is_code)
        return replace(same[0].like(f"{column}.{name}()"), is_single=True)

    return write


def is_empty(scope: Scope, value: Value) -> Value:
    value = scope.series(value)
    if value.kind != "text":
        return Value(f"{value.within()}.isna()", "boolean")
    code = f'{value.within()}.isna() | ({value.within(Binding.SUM)} == "")'
    return Value(code, "boolean", Binding.OR)


def _converter(kind: Kind) -> Write:
    def write(scope: Scope, value: Value) -> Value:
        if value.kind == "text" and value.column is None and not value.is_single:
            return Value(value.within(), kind) if kind == "text" else scope.parsed(kind, value)
        if (value.kind, kind) == ("number", "duration"):  # stated, so it needs no warning
            value = replace(scope.to("number", value), column=None)
        return replace(scope.to(kind, value), column=None, is_day=False, order=())

    return write


def _number(scope: Scope, value: Value, *, strict: bool = True) -> Value:
    if strict or value.kind != "text":
        return _converter("number")(scope, value)
    scope.may_be_na = True
    return Value(
        f"parse_numbers(plain_numbers({scope.series(scope.to('text', value)).code}))", "number"
    )


_TO_DATE = _converter("date")
_CONTAINS = "{0}.str.contains({1}, case=False, regex=False, na=False)"
_REPLACE = "{0}.str.replace({1}, {2}, regex=False)"
_F = Function

FUNCTIONS = (
    _F("if(condition, then, otherwise)", "Returns one of two values, depending on a condition.",
       "unknown", _if, offered_on=None),
    _F("coalesce(value, *others)", "Returns the first non-missing value.", "unknown", _coalesce),
    _F("is_empty(value)", "True if the value is missing or an empty string.", "boolean", is_empty),
    _F("number(text, *, strict: bool = True)", "Converts text to a number. Other text is an error, "
       "or without strict an empty cell.", "number", _number),
    _F("decimal(number, digits)", "Rounds to an exact decimal type.", "number", _decimal),
    _F("text(value)", "Converts any value to text.", "text", _converter("text")),
    _F("date(text, *parts)", 'The day of a timestamp or of text such as "2024-01-31"; or '
       "date(year, month, day).", "date", _date),
    _F("datetime(text)", 'Parses text such as "2024-01-31 09:30", and keeps its time of day.',
       "date", _TO_DATE),
    _F("round(number, digits=0)", "Rounds as Excel does; ties round away from zero.", "number",
       "round_decimal({0}, {1})"),
    _F("round_even(number, digits=0)", "Rounds ties to the even digit (banker's rounding).",
       "number", "round_decimal({0}, {1}, half_even=True)"),
    _F("floor(number)", "Rounds down.", "number", "round_down({0})"),
    _F("ceil(number)", "Rounds up.", "number", "round_up({0})"),
    _F("abs(number)", "The absolute value.", "number", "{0}.abs()"),
    _F("sqrt(number)", "The square root.", "number", "nan_as_empty(np.sqrt({0}))"),
    _F("exp(number)", "e to the power of the number.", "number", "np.exp({0})"),
    _F("log10(number)", "The base-10 logarithm.", "number", "nan_as_empty(np.log10({0}))"),
    _F("concat(*values)", "Concatenates values into one string; a missing one adds nothing.",
       "text", _concat, offered_on="col"),
    _F("lower(text)", "Converts to lowercase.", "text", "{0}.str.lower()"),
    _F("upper(text)", "Converts to uppercase.", "text", "{0}.str.upper()"),
    _F("trim(text)", "Removes leading and trailing spaces.", "text", "{0}.str.strip()"),
    _F("length(text)", "The number of characters, or of list items.", "number",
       "{0}.str.len()", is_integer=True),
    _F("left(text, count)", "The first characters.", "text", "{0}.str.slice(0, {1})"),
    _F("right(text, count)", "The last characters.", "text", "{0}.str.slice(-{1})"),
    _F("substring(text, start, count)", "Extracts a substring; positions start at 1.", "text",
       "{0}.str.slice({1} - 1, {1} - 1 + {2})"),
    _F("replace(text, old, new)", "Replaces every occurrence of a substring. Python's x.replace is "
       "replace_value.", "text", _replace, offered_on=None),
    _F("contains(text, part)", (
"True if the text contains the substring (ignores case)."
), "boolean", _CONTAINS),
    _F("starts_with(text, prefix)", (
"True if the text starts with the prefix (ignores case)."
), "boolean",
       "{0}.str.lower().str.startswith({1}, na=False)"),
    _F("ends_with(text, suffix)", (
"True if the text ends with the suffix (ignores case)."
), "boolean",
       "{0}.str.lower().str.endswith({1}, na=False)"),
    _F("matches(text, pattern)", "True if the text matches the regular expression.", "boolean",
       _matches),
    _F("like(text, pattern)", "SQL's LIKE: % is any text and _ any character; case matters.",
       "boolean", _like("s")),
    _F("ilike(text, pattern)", "The same as like, but ignores case.", "boolean", _like("si")),
    _F("year(date)", "The year.", "number", "{0}.dt.year", is_integer=True),
    _F("quarter(date)", "The quarter, 1 to 4.", "number", "{0}.dt.quarter", is_integer=True),
    _F("month(date)", "The month, 1 to 12.", "number", "{0}.dt.month", is_integer=True),
    _F("day(date)", "The day of the month.", "number", "{0}.dt.day", is_integer=True),
    _F("weekday(date)", (
"The day of the week: 1 (Monday) to 7 (Sunday)."
), "number", "{0}.dt.day_of_week + 1", is_integer=True),
    _F("hour(date)", "The hour, 0 to 23.", "number", "{0}.dt.hour", is_integer=True),
    _F("minute(date)", "The minute, 0 to 59.", "number", "{0}.dt.minute", is_integer=True),
    _F("week(date)", "The ISO week, 1 to 53.", "number",
       "{0}.dt.isocalendar().week", is_integer=True),
    _F("iso_year(date)", "The year that the ISO week belongs to.", "number",
       "{0}.dt.isocalendar().year", is_integer=True),
    _F("add_months(date, months)", "Adds months; January 31 plus 1 is the end of February.",
       "date", _add_months),
    _F("duration(text)", 'Parses text such as "7:30" or "90min"; a number is days.', "duration",
       _converter("duration")),
    _F("hours(duration)", "A duration in hours: 7:30 is 7.5.", "number",
       "({0}.dt.total_seconds() / 3600)"),
    _F("env(name)", "A flow parameter or environment variable.", "unknown", _unset_variable,
       offered_on=None),
    _F("due_date()", "The due date of a job's run, also in a backfill; otherwise today.", "date",
       "pd.Timestamp.now().normalize()", True, offered_on="col"),
    _F("today()", "Today's date, also in a backfill; today() - 7 is a week ago.", "date",
       "pd.Timestamp.now().normalize()", True, offered_on="col"),
)  # fmt: skip
