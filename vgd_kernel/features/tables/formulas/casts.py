"""The formula functions that convert and replace values, such as ``cast``."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.formats.options import digits_of
from vgd_kernel.features.tables.formulas.compiler import operate
from vgd_kernel.features.tables.formulas.declaration import IN_BATCHES, Function
from vgd_kernel.features.tables.formulas.functions import call
from vgd_kernel.features.tables.formulas.strictness import require_filled
from vgd_kernel.features.tables.formulas.values import Scope, Value, common_kind, constant
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import literal
from vgd_kernel.features.tables.steps.type_names import EXPECTED_TYPES, column_type
from vgd_kernel.model import UNDEFINED

_INSTEAD = {
    ("date", "number"): "Extract a part of it, such as dt.year.",
    ("duration", "number"): "State the unit, as with dt.total_days or dt.total_seconds.",
    ("number", "date"): "Cast it to text, and parse that with str.to_date.",
    ("text", "boolean"): 'Compare it with a value, such as "yes".',
    ("text", "duration"): "Use duration.",
    ("number", "duration"): 'Multiply it by a duration, such as that of "1h".',
}
"""The advice for each cast from one kind to another that is refused."""


def _cast(scope: Scope, value: Value, dtype: str, *, strict: bool = True) -> Value:
    name = column_type(dtype)
    if name is None:
        raise scope.wrong(f'Unknown type "{dtype:.40}"', f"Use {EXPECTED_TYPES}.", value.span)
    if digits := digits_of(name):
        result = _to_decimal(scope, value, digits[1])
    else:
        result = _CASTS[name](scope, value)
    may_lose_values = value.kind == "text" or (value.kind, name) == ("number", "integer")
    if not strict or not may_lose_values or name == "text":
        return replace(result, column=None)
    advice = "Clean the values first, or set strict to false to leave such cells empty."
    return require_filled(scope, result, value, f"Cannot cast {{cells}} to {name}", advice)


def _refusal(scope: Scope, value: Value, kind: str) -> FieldError:
    advice = _INSTEAD.get((value.kind, kind), "Cast it to text first.")
    return scope.wrong(f"Cannot cast this type ({value.kind}) to {kind}", advice, value.span)


def cast_to_text(scope: Scope, value: Value) -> Value:
    """Return any value as a column of strings."""
    if value.kind == "text":
        return scope.series(scope.to("text", value))
    scope.may_be_na = True
    return Value(f"cast_texts({scope.series(value).code})", "text")


def _numbers(scope: Scope, value: Value) -> str:
    """Return the code of a column of numbers, or of strings that are numbers."""
    if value.kind == "text":
        return f"numerals({cast_to_text(scope, value).code})"
    if value.kind not in ("number", "boolean", "unknown"):
        raise _refusal(scope, value, "number")
    return scope.series(scope.to("number", value)).code


def _to_float(scope: Scope, value: Value) -> Value:
    return Value(f"cast_floats({_numbers(scope, value)})", "number")


def _to_number(scope: Scope, value: Value) -> Value:
    return value if value.kind == "number" else _to_float(scope, value)


def _to_integer(scope: Scope, value: Value) -> Value:
    if value.is_decimal:  # by way of text, because floats would lose digits
        is_negative = operate(scope, "<", [value, constant(0)])
        roundings = [call(scope, name, [value], value.span) for name in ("ceil", "floor")]
        whole = call(scope, "if", [is_negative, *roundings], value.span)
        value = cast_to_text(scope, _to_decimal(scope, whole, 0))
    code = cast_to_text(scope, value).code if value.kind == "text" else _numbers(scope, value)
    scope.may_be_na = True
    return Value(f"cast_integers({code})", "number")


def _to_decimal(scope: Scope, value: Value, scale: int) -> Value:
    if not value.is_decimal:
        value = Value(f"as_decimals({_numbers(scope, value)})", "number", is_decimal=True)
    rounded = call(scope, "round_even", [value, constant(scale)], value.span)
    return call(scope, "decimal", [rounded, constant(scale)], value.span)


def _to_boolean(scope: Scope, value: Value) -> Value:
    if value.kind == "boolean":
        return value
    if value.kind not in ("number", "unknown"):
        raise _refusal(scope, value, "boolean")
    return empty_where_missing(scope, operate(scope, "!=", [value, constant(0)]), value)


def empty_where_missing(scope: Scope, test: Value, *operands: Value) -> Value:
    """Return a test that is missing where an operand is, and then after ``not`` too."""
    is_missing = operate(scope, "or", [operate(scope, "null", [each]) for each in operands])
    code = f"{scope.nullable(test)}.mask({is_missing.code})"
    return Value(code, "boolean", has_gaps=True, is_three_valued=True)


def _to_timestamp(scope: Scope, value: Value) -> Value:
    if value.kind == "text":
        code = f"parse_times({cast_to_text(scope, value).code})"
        frame = scope.table.frame
        dtype = None if frame is None else evaluate(code, {scope.table.name: frame}).dtype
        return Value(code, "date", has_zone=hasattr(dtype, "tz"))
    if value.kind not in ("date", "unknown"):
        raise _refusal(scope, value, "date")
    return replace(scope.to("date", value), is_day=False, constant=UNDEFINED)


def _to_day(scope: Scope, value: Value) -> Value:
    times = scope.series(_to_timestamp(scope, value))
    local = times.within() + (".dt.tz_localize(None)" if times.has_zone else "")
    return Value(f"{local}.dt.normalize()", "date", is_day=True)


def _to_duration(scope: Scope, value: Value) -> Value:
    if value.kind not in ("duration", "unknown"):
        raise _refusal(scope, value, "duration")
    return scope.to("duration", value)


_CASTS: dict[str, Callable[[Scope, Value], Value]] = {
    "text": cast_to_text,
    "number": _to_number,
    "integer": _to_integer,
    "float": _to_float,
    "boolean": _to_boolean,
    "date": _to_timestamp,
    "day": _to_day,
    "duration": _to_duration,
}


def text_wins(scope: Scope, *values: Value) -> Sequence[Value]:
    """Convert numbers and booleans to text if another of some alternatives is text."""
    if all(value.kind != "text" for value in values):
        return values
    return [cast_to_text(scope, x) if x.kind in ("number", "boolean") else x for x in values]


def _replace_value(scope: Scope, value: Value, old: Value, new: Value) -> Value:
    if value.kind == "text":
        value, new = text_wins(scope, value, new)
    if old.constant is None:
        return call(scope, "coalesce", [value, new], value.span)
    if old.constant is not UNDEFINED and value.kind != "unknown":
        try:
            old = scope.to(value.kind, old)
        except FieldError:  # no number is "n/a", which the column may have on another day
            return value
        if value.kind == "text" and old.constant:
            _warn_if_only_inside(scope, value, literal(old.constant))
    return call(scope, "if", [operate(scope, "==", [value, old]), new, value], value.span)


def _warn_if_only_inside(scope: Scope, text: Value, old: str) -> None:
    """Warn where a spreadsheet, which replaces parts too, would have changed something."""
    place = f' of column "{text.column}"' if text.column else ""
    scope.table.warn_if(
        f"inner_matches({scope.series(scope.to('text', text)).code}, {old})",
        f"replace changed nothing, because it takes whole values, and {old} occurs only inside "
        f"longer values{place}. For parts of text, use .str.replace_all({old}, …, literal=True).",
        is_of_all=True,
    )


def _inner_matches_in_polars(text: Any, part: Any) -> Any:
    import polars as pl

    return pl.when(text.raw.str.contains(part.value, literal=True)).then(text.raw != part.value)


def _replace_strict(
    scope: Scope,
    value: Value,
    old: Any,
    new: Any,
    *,
    default: Value | None,
    return_dtype: str | None,
) -> Value:
    old, new = _pairs(scope, value, old, new)
    subject, keys = _subject_and_keys(scope, value, old)
    result = _replaced(scope, subject, keys, new)
    marks = result
    if any(item.constant is None for item in new):  # then an empty result is no sign of a miss
        marks = _replaced(scope, subject, keys, [constant(1)] * len(new))
    is_missed = operate(scope, "null", [marks])
    if default is not None:
        result = call(scope, "if", [is_missed, *text_wins(scope, default, result)], value.span)
    else:
        where = f"{is_missed.code} & ~{subject.within()}.isna()"
        advice = "Add the missing values, or give a default."
        problem = "replace_strict has no replacement for {cells}"
        result = require_filled(scope, result, value, problem, advice, where=where)
    return _cast(scope, result, return_dtype) if return_dtype else result


def _pairs(scope: Scope, value: Value, old: Any, new: Any) -> tuple[list[Value], list[Value]]:
    """Return the old and the new values as two lists of constants, however they were given."""
    advice = 'Use a mapping such as {1: "web", 2: "shop"}, or two lists of the same length.'
    if isinstance(old, dict) != (new is None):
        raise scope.wrong("Invalid old and new values", advice, value.span)
    if isinstance(old, dict):
        old, new = list(old), list(old.values())
    old = old if isinstance(old, list) else [old]
    new = new if isinstance(new, list) else [new] * len(old)
    if len(old) != len(new):
        raise scope.wrong(f"There are {len(old)} old and {len(new)} new values", advice, value.span)
    for item in (*old, *new):
        if not isinstance(item, Value) or item.constant is UNDEFINED:
            advice = "Use only constants. To choose between columns, use when."
            raise scope.wrong("An old or new value is calculated", advice, value.span)
    return old, new


def _subject_and_keys(scope: Scope, value: Value, old: list[Value]) -> tuple[Value, list[Value]]:
    """Return a value as a column, and the old values in its type."""
    kind = common_kind(old) if value.kind == "unknown" else value.kind
    if kind == "boolean":
        subject = Value(scope.nullable(value), kind)
    elif kind in ("other", "unknown"):
        subject, kind = cast_to_text(scope, value), "text"
    else:
        subject = scope.series(scope.to(kind, value))
    keys = [key if key.constant is None else scope.to(kind, key) for key in old]
    seen = set()
    for key in keys:
        if key.constant in seen:
            raise scope.wrong("An old value is repeated", "List each value once.", key.span)
        seen.add(key.constant if key.constant is not UNDEFINED else key.code)
    return subject, keys


def _replaced(scope: Scope, subject: Value, keys: list[Value], new: list[Value]) -> Value:
    """Return the new value of each row, which is missing where no key matches."""
    kinds = {item.kind for item in new} - {"unknown"}
    kind = (
        "text" if "text" in kinds and "date" not in kinds else common_kind([*new, constant(None)])
    )
    new = [item if item.constant is None else scope.to(kind, item) for item in new]
    has_fractions = any(isinstance(item.constant, float) for item in new)
    dtypes = {"text": "string", "boolean": "boolean", "date": "datetime64[us]"}
    dtype = dtypes.get(kind, "float64" if has_fractions else "Int64")
    if any(item.has_zone for item in new):
        advice = "Leave it out, and set it afterwards with dt.replace_time_zone."
        raise scope.wrong("A new value has a time zone", advice, new[0].span)
    scope.may_be_na = True
    code = f"replace_values({subject.code}, {_listed(keys)}, {_listed(new)}, {literal(dtype)})"
    is_boolean = kind == "boolean"
    return Value(code, kind, has_gaps=is_boolean, is_three_valued=is_boolean)


def _listed(constants: list[Value]) -> str:
    return f"[{', '.join('None' if x.constant is None else x.code for x in constants)}]"


FUNCTIONS = (
    Function(
        "cast(value, dtype: DataType, *, strict: bool = True)",
        'Converts to a type, such as "integer", "float", "text", "boolean" or "day". A value that '
        "cannot be converted is an error, or without strict an empty cell.",
        "unknown",
        _cast,
        polars={
            "cast_floats": lambda values: values.exact.cast(float),
            "cast_integers": lambda values: values.exact.cast(int, strict=False),
            "cast_texts": IN_BATCHES,
            "numerals": IN_BATCHES,
        },
    ),
    Function(
        "replace_strict(value, old: list | dict | Any, new: list | Any = ..., *, default=..., "
        "return_dtype: DataType | None = None)",
        'Replaces whole values by a mapping such as {1: "web", 2: "shop"}, or by two lists. '
        "Any other value becomes the default, and is an error if there is none.",
        "unknown",
        _replace_strict,
        polars={"replace_values": IN_BATCHES},
    ),
    Function(
        "replace_value(value, old, new)",
        'Replaces whole values, as x.replace("male", "M") does in Python.',
        "unknown",
        _replace_value,
        polars={"inner_matches": _inner_matches_in_polars},
        offered_on=None,
    ),
)
