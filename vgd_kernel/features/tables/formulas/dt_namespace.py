"""The ``dt`` namespace: functions of dates and durations, as polars names and defines them."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.formulas.declaration import IN_BATCHES, Function
from vgd_kernel.features.tables.formulas.namespaces import (
    argument_code,
    nullable_value,
    with_constants,
)
from vgd_kernel.features.tables.formulas.strictness import require_filled
from vgd_kernel.features.tables.formulas.values import Scope, Value
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.columns import is_time_format, zone_literal
from vgd_kernel.features.tables.steps.table import literal

Write = Callable[..., Value]

_INTERVAL_ADVICE = 'Use a count and one of y, q, mo, w, d, h, m, s, ms, us and ns, such as "1mo".'


def _dates(scope: Scope, value: Value) -> Value:
    """Return the subject of a function as a column of timestamps."""
    dates = scope.series(scope.to("date", value))
    if dates.kind != "date":  # it is a list, a time of day, or has no values
        raise scope.wrong("Expected a date", "Parse text with str.to_date.", value.span)
    return replace(dates, is_day=dates.has_no_time)


def _clock(scope: Scope, value: Value) -> Value:
    """Like `_dates`, for a function that also takes times of day."""
    return _dates(scope, scope.on_clock(value))


def zone_code(scope: Scope, zone: str | None) -> str:
    """Return the code of a time zone's name, or of None."""
    return "None" if zone is None else zone_literal(zone, scope.field)


def day_of(scope: Scope, date: Value) -> Value:
    """Return the local dates without their times."""
    code = f"{_dates(scope, date).within()}.dt.tz_localize(None).dt.normalize()"
    return Value(code, "date", is_day=True)


def clock_time(scope: Scope, date: Value) -> Value:
    """Return the local times without their dates."""
    return Value(f"time_of_day({_clock(scope, date).code})", "other")


def _part(template: str, *, is_of_time: bool = False) -> Write:
    def write(scope: Scope, date: Value) -> Value:
        dates = _clock(scope, date) if is_of_time else _dates(scope, date)
        scope.may_gain_na = True
        return Value(f"keep_integers({template.format(dates.within())})", "number")

    return write


def _subsecond(unit: str) -> Write:
    def write(scope: Scope, date: Value) -> Value:
        return nullable_value(scope, f'subseconds({_clock(scope, date).code}, "{unit}")', "number")

    return write


def _is_leap_year(scope: Scope, date: Value) -> Value:
    return nullable_value(scope, f"in_leap_year({_dates(scope, date).code})", "boolean")


def _to_string(scope: Scope, date: Value, format: str | None) -> Value:
    import pandas as pd

    is_standard = format in (None, "iso", "iso:strict")
    is_clock = scope.is_clock(date) or (not is_standard and is_time_format(str(format)))
    dates = _clock(scope, date) if is_clock else _dates(scope, date)
    if is_standard and is_clock:
        format = "%T%.f"
    elif is_standard:
        gap = "T" if format == "iso:strict" else " "
        offset = "%:z" if dates.has_zone else ""
        format = "%F" if dates.is_day else f"%F{gap}%T%.6f{offset}"
    try:
        dtype = "datetime64[us, UTC]" if dates.has_zone else "datetime64[us]"
        functions()["format_dates"](pd.Series([], dtype=dtype), format)
    except ValueError as error:
        advice = 'For example, "%d.%m.%Y %H:%M" gives 31.01.2024 08:30.'
        raise scope.wrong(str(error), advice, date.span) from None
    return nullable_value(scope, f"format_dates({dates.code}, {literal(format)})", "text")


def _interval(scope: Scope, text: str, subject: Value) -> tuple[int, int, int, int]:
    parts: tuple[int, int, int, int] | None = functions()["parse_interval"](text)
    if parts is None:
        raise scope.wrong(f'Invalid interval "{text[:40]}"', _INTERVAL_ADVICE, subject.span)
    return parts


def _moved(dates: Value, code: str) -> Value:
    """Return dates of the same type; those without a time get none."""
    return dates.like(f"{code}.dt.normalize()" if dates.is_day else code)


def _to_period(verb: str) -> Write:
    def write(scope: Scope, date: Value, every: str) -> Value:
        months, weeks, days, elapsed = _interval(scope, every, date)
        if sorted((months, weeks, days + elapsed))[1] or max(months, weeks, days, elapsed) <= 0:
            advice = "Use a positive length, and do not mix months or weeks with other units."
            raise scope.wrong(f'Cannot {verb} to "{every}"', advice, date.span)
        dates = _dates(scope, date)
        return _moved(dates, f"{verb}_dates({dates.code}, {literal(every)})")

    return write


def _offset_by(scope: Scope, date: Value, by: Value) -> Value:
    if by.kind not in ("text", "unknown"):
        raise scope.wrong("The interval is not text", _INTERVAL_ADVICE, by.span)
    dates = _dates(scope, date)
    moved = _moved(dates, f"offset_dates({dates.code}, {argument_code(scope, 'text', by)})")
    if isinstance(by.constant, str):
        _interval(scope, by.constant, by)
        return moved
    has_both = f"~{dates.within()}.isna() & ~{scope.series(by).within()}.isna()"
    problem = "Invalid interval {cells}"
    return require_filled(scope, moved, by, problem, _INTERVAL_ADVICE, where=has_both)


def _month_edge(edge: str) -> Write:
    def write(scope: Scope, date: Value) -> Value:
        dates = _dates(scope, date)
        return dates.like(f'month_edge({dates.code}, "{edge}")')

    return write


def _since_epoch(scope: Scope, date: Value, time_unit: str) -> Value:
    return nullable_value(
        scope, f'since_epoch({_dates(scope, date).code}, "{time_unit}")', "number"
    )


def _total(unit: str) -> Write:
    def write(scope: Scope, duration: Value, *, fractional: bool) -> Value:
        spans = scope.to("number" if duration.kind == "number" else "duration", duration)
        arguments = f'{scope.series(spans).code}, "{unit}"'
        if fractional:
            arguments += ", True"
        return nullable_value(scope, f"total_units({arguments})", "number")

    return write


def _convert_time_zone(scope: Scope, date: Value, time_zone: str) -> Value:
    dates = _dates(scope, date)
    code = dates.within() if dates.has_zone else f'{dates.within()}.dt.tz_localize("UTC")'
    zone = zone_code(scope, time_zone)
    return Value(f"{code}.dt.tz_convert({zone})", "date", has_zone=True)


def _replace_time_zone(
    scope: Scope, date: Value, time_zone: str | None, *, ambiguous: str, non_existent: str
) -> Value:
    dates, zone = _dates(scope, date), zone_code(scope, time_zone)
    if time_zone is None:
        return Value(f"{dates.within()}.dt.tz_localize(None)", "date")
    result = Value(f'replace_zone({dates.code}, {zone}, "{ambiguous}")', "date", has_zone=True)
    is_missing = f'replace_zone({dates.code}, {zone}, "earliest").isna()'
    if ambiguous == "raise":
        problem = f"The clocks in {zone} repeat {{cells}}"
        advice = 'Set ambiguous to "earliest", "latest" or "null".'
        result = require_filled(scope, result, dates, problem, advice, where=f"~{is_missing}")
    if non_existent == "raise":
        problem = f"The clocks in {zone} skip {{cells}}"
        advice = 'Set non_existent to "null" to get empty cells.'
        is_skipped = f"{is_missing} & ~{dates.within()}.isna()"
        result = require_filled(scope, result, dates, problem, advice, where=is_skipped)
    return result


def _polars_local(form: Callable[..., Any]) -> Callable[..., Any]:
    """Return a polars form for times without a zone; pandas runs the others on each batch.

    polars resolves a repeated time in its own way, and does not report that nanoseconds overflow.
    """

    def translate(dates: Any, *arguments: Any) -> Any:
        if dates.type.time_zone or dates.type.time_unit == "ns":
            return None
        in_microseconds = replace(dates, source=dates.raw.dt.cast_time_unit("us"))
        return with_constants(form)(in_microseconds, *arguments)

    return translate


def _part_function(name: str, help: str, template: str, **options: Any) -> Function:
    is_of_time = name in ("hour", "minute", "second")
    write = _part(template, is_of_time=is_of_time)
    return Function(f"dt.{name}(date)", help, "number", write, **options)


def _total_function(units: str, unit: str) -> Function:
    return Function(
        f"dt.total_{units}(duration, *, fractional: bool = False)",
        f"The whole {units} in a duration, or in the difference of two dates.",
        "number",
        _total(unit),
        polars={"total_units": IN_BATCHES},
    )


FUNCTIONS = (
    _part_function("year", "The year.", "{}.dt.year"),
    _part_function(
        "iso_year", "The year that the ISO week belongs to.", "{}.dt.isocalendar().year"
    ),
    _part_function("quarter", "The quarter, 1 to 4.", "{}.dt.quarter"),
    _part_function("month", "The month, 1 to 12.", "{}.dt.month"),
    _part_function("week", "The ISO week, 1 to 53.", "{}.dt.isocalendar().week"),
    _part_function("day", "The day of the month.", "{}.dt.day"),
    _part_function("weekday", "The weekday, 1 (Monday) to 7 (Sunday).", "{}.dt.day_of_week + 1"),
    _part_function(
        "ordinal_day",
        "The day of the year, 1 to 366.",
        "{}.dt.day_of_year",
        polars={"dt.day_of_year": lambda dates: dates.raw.dt.ordinal_day()},
    ),
    _part_function(
        "days_in_month",
        "The number of days in the month.",
        "{}.dt.days_in_month",
        polars={"dt.days_in_month": lambda dates: dates.raw.dt.days_in_month()},
    ),
    _part_function("hour", "The hour, 0 to 23.", "{}.dt.hour"),
    _part_function("minute", "The minute, 0 to 59.", "{}.dt.minute"),
    _part_function(
        "second",
        "The second, 0 to 59.",
        "{}.dt.second",
        polars={"dt.second": lambda dates: dates.raw.dt.second()},
    ),
    Function(
        "dt.millisecond(date)",
        "The milliseconds since the last full second.",
        "number",
        _subsecond("ms"),
        polars={"subseconds": IN_BATCHES},
    ),
    Function(
        "dt.microsecond(date)",
        "The microseconds since the last full second.",
        "number",
        _subsecond("us"),
    ),
    Function(
        "dt.nanosecond(date)",
        "The nanoseconds since the last full second.",
        "number",
        _subsecond("ns"),
    ),
    Function(
        "dt.is_leap_year(date)",
        "True if the year has a February 29.",
        "boolean",
        _is_leap_year,
        polars={"in_leap_year": _polars_local(lambda dates: dates.dt.is_leap_year())},
    ),
    Function("dt.date(date)", "The date without its time of day.", "date", day_of),
    Function(
        "dt.time(date)",
        "The time of day without its date.",
        "other",
        clock_time,
        polars={"time_of_day": IN_BATCHES},
    ),
    Function(
        "dt.strftime(date, format: str)",
        'Writes dates as text: "%Y-%m" gives 2024-01, and "%A, %-d %B" gives Friday, 5 January.',
        "text",
        _to_string,
        polars={"format_dates": _polars_local(lambda dates, format: dates.dt.strftime(format))},
    ),
    Function(
        "dt.to_string(date, format: str | None = None)",
        "Writes dates as text in ISO format, or as dt.strftime does.",
        "text",
        _to_string,
    ),
    Function(
        "dt.truncate(date, every: str)",
        'Rounds down to the start of a period such as "15m", "1d", "1w", "1mo", "1q" or "1y".',
        "date",
        _to_period("truncate"),
        polars={"truncate_dates": _polars_local(lambda dates, every: dates.dt.truncate(every))},
    ),
    Function(
        "dt.round(date, every: str)",
        "Like dt.truncate, but the second half of a period rounds up to the next one.",
        "date",
        _to_period("round"),
        polars={"round_dates": IN_BATCHES},
    ),
    Function(
        "dt.offset_by(date, by)",
        'Adds an interval such as "3d", "-1mo" or "1h30m". January 31 plus "1mo" ends February.',
        "date",
        _offset_by,
        polars={"offset_dates": _polars_local(lambda x, by: x.dt.offset_by(by) if by else None)},
    ),
    Function(
        "dt.month_start(date)",
        "The first day of the month, at the same time of day.",
        "date",
        _month_edge("start"),
        polars={"month_edge": _polars_local(lambda x, edge: getattr(x.dt, f"month_{edge}")())},
    ),
    Function(
        "dt.month_end(date)",
        "The last day of the month, at the same time of day.",
        "date",
        _month_edge("end"),
    ),
    _total_function("days", "d"),
    _total_function("hours", "h"),
    _total_function("minutes", "m"),
    _total_function("seconds", "s"),
    _total_function("milliseconds", "ms"),
    _total_function("microseconds", "us"),
    _total_function("nanoseconds", "ns"),
    Function(
        'dt.epoch(date, time_unit: Literal["d", "s", "ms", "us", "ns"] = "us")',
        "The days, seconds or smaller units since 1970.",
        "number",
        _since_epoch,
        polars={"since_epoch": IN_BATCHES},
    ),
    Function(
        'dt.timestamp(date, time_unit: Literal["ms", "us", "ns"] = "us")',
        "The microseconds, milliseconds or nanoseconds since 1970.",
        "number",
        _since_epoch,
    ),
    Function(
        "dt.convert_time_zone(date, time_zone: str)",
        'The same moments in a zone such as "Europe/Paris". Times without a zone are UTC.',
        "date",
        _convert_time_zone,
    ),
    Function(
        "dt.replace_time_zone(date, time_zone: str | None, *, "
        'ambiguous: Literal["raise", "earliest", "latest", "null"] = "raise", '
        'non_existent: Literal["raise", "null"] = "raise")',
        "The same clock times in another zone, or without a zone.",
        "date",
        _replace_time_zone,
        polars={"replace_zone": IN_BATCHES},
    ),
)
