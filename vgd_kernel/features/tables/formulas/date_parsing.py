"""The functions of the ``str`` namespace that parse dates and times."""

from dataclasses import replace

from vgd_kernel.features.tables.formulas.declaration import IN_BATCHES, Function
from vgd_kernel.features.tables.formulas.dt_namespace import (
    clock_time,
    day_of,
    zone_code,
)
from vgd_kernel.features.tables.formulas.str_namespace import text_column
from vgd_kernel.features.tables.formulas.strictness import require_filled
from vgd_kernel.features.tables.formulas.values import Scope, Value
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.table import literal
from vgd_kernel.features.tables.steps.type_names import column_type

_FORMAT_ADVICE = 'For example, "%d/%m/%Y %H:%M" reads 31/01/2024 08:30.'


def _format_code(scope: Scope, format: str | None, text: Value) -> str:
    if format is not None and format != "%s":
        try:
            functions()["python_formats"](format)
        except ValueError as error:
            raise scope.wrong(str(error), _FORMAT_ADVICE, text.span) from None
    return literal(format)


def _checked(scope: Scope, result: Value, texts: Value, format: str | None, strict: bool) -> Value:
    """Return parsed text, which with ``strict`` must not have lost a value."""
    if not strict:
        return result
    if format is None:
        problem = "A format is needed for {cells}"
        advice = f"{_FORMAT_ADVICE} Set strict to false to get empty cells instead."
    else:
        problem = f'The format "{format}" does not fit {{cells}}'
        advice = "Correct the format, or set strict to false to get empty cells."
    return require_filled(scope, result, texts, problem, advice)


def _to_date(scope: Scope, text: Value, format: str | None, *, strict: bool) -> Value:
    if text.kind == "date":  # the reader has parsed it
        return day_of(scope, text)
    texts = text_column(scope, text)
    code = f"parse_days({texts.code}, {_format_code(scope, format, text)})"
    return _checked(scope, Value(code, "date", is_day=True), texts, format, strict)


def _to_datetime(
    scope: Scope, text: Value, format: str | None, *, time_zone: str | None = None, strict: bool
) -> Value:
    zone = zone_code(scope, time_zone)
    if text.kind == "date":
        return _as_datetime(scope, scope.series(scope.to("date", text)), zone)
    texts = text_column(scope, text)
    code = f"parse_datetimes({texts.code}, {_format_code(scope, format, text)}, {zone})"
    has_zone = bool(time_zone or (format and functions()["has_offset_code"](format)))
    return _checked(scope, Value(code, "date", has_zone=has_zone), texts, format, strict)


def _as_datetime(scope: Scope, dates: Value, zone: str) -> Value:
    """Return what the reader has parsed as polars would have: UTC offsets give UTC."""
    if dates.has_zone:
        target = '"UTC"' if zone == "None" else zone
        return Value(f"{dates.within()}.dt.tz_convert({target})", "date", has_zone=True)
    if zone == "None":
        return replace(dates, is_day=False, column=None)
    zoned = Value(f'replace_zone({dates.code}, {zone}, "null")', "date", has_zone=True)
    problem = f"The clocks in {zone} repeat or skip {{cells}}"
    return require_filled(scope, zoned, dates, problem, "Use dt.replace_time_zone to resolve it.")


def _to_time(scope: Scope, text: Value, format: str | None, *, strict: bool) -> Value:
    if text.kind in ("date", "duration") or scope.is_clock(text):
        return clock_time(scope, text)
    texts = text_column(scope, text)
    own_format = _format_code(scope, format or "%H:%M:%S%.f", text)
    times = Value(f"time_of_day(parse_datetimes({texts.code}, {own_format}))", "other")
    return _checked(scope, times, texts, format, strict)


def _strptime(scope: Scope, text: Value, dtype: str, format: str | None, *, strict: bool) -> Value:
    kind = "time" if dtype.lower() == "time" else column_type(dtype)
    parse = {"day": _to_date, "date": _to_datetime, "time": _to_time}.get(str(kind))
    if parse is None:
        advice = 'Use "day" for a date alone, "datetime" or "time".'
        raise scope.wrong(f'str.strptime cannot give the type "{dtype}"', advice, text.span)
    return parse(scope, text, format, strict=strict)


FUNCTIONS = (
    Function(
        "str.to_date(text, format: str | None = None, *, strict: bool = True)",
        'Parses dates in a format such as "%d/%m/%Y"; without one, the year or the day is first. '
        "Other text is an error, or empty if strict is false.",
        "date",
        _to_date,
        polars={"parse_days": IN_BATCHES},
    ),
    Function(
        "str.to_datetime(text, format: str | None = None, *, time_zone: str | None = None, "
        "strict: bool = True)",
        'Parses dates with times in a format such as "%d/%m/%Y %H:%M". UTC offsets (%z) give UTC.',
        "date",
        _to_datetime,
        polars={"parse_datetimes": IN_BATCHES},
    ),
    Function(
        "str.to_time(text, format: str | None = None, *, strict: bool = True)",
        'Parses times of day such as 08:30:00, or in a format such as "%I:%M %p".',
        "other",
        _to_time,
    ),
    Function(
        "str.strptime(text, dtype: DataType, format: str | None = None, *, strict: bool = True)",
        'Parses text as the type "day", "datetime" or "time".',
        "date",
        _strptime,
    ),
)
