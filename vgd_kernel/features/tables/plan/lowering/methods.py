"""Translates the pandas methods that table steps call into polars expressions.

Each entry takes a `Term` for the receiver and for each argument. A call that does not fit its
signature, or for which it returns None, is not translated.
"""

import re
from collections.abc import Callable

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.formulas.catalog import catalog
from vgd_kernel.features.tables.formulas.declaration import Function
from vgd_kernel.features.tables.plan.lowering.dtypes import is_text, polars_type
from vgd_kernel.features.tables.plan.lowering.floats import (
    divide,
    drop_noise,
    float_sum,
    round_half_up,
)
from vgd_kernel.features.tables.plan.lowering.terms import Term, compare, in_one_unit, operator_of
from vgd_kernel.features.tables.steps.table import kind_of
from vgd_kernel.model.errors import PlatformError

Method = Callable[..., pl.Expr | None]

_SPACES = "".join(filter(str.isspace, map(chr, range(0x3001))))
_EMPTY, _TRUE = Term(None), Term(True)
_PLAIN_PATTERN = re.compile(r"(\(\?[is]+\))?([^\\\[{($]|\\[ -/?\[-^{-~])*(?P<end>\\Z)?")
"""Without classes, counts, groups and ``$``, a pattern means the same to pandas and polars."""
_PERIODS = {"h": "1h", "D": "1d", "W": "1w", "M": "1mo", "Q": "1q", "Y": "1y"}


def lowercase(text: pl.Expr, dtype: object) -> pl.Expr:
    """Return text in lowercase as pandas does; Arrow looks at one letter at a time."""
    if _is_arrow(dtype):
        text = text.str.replace_many(["Σ", "İ"], ["σ", "i"])
    return text.str.to_lowercase()


def _is_arrow(dtype: object) -> bool:
    """Return whether Arrow runs a dtype's string methods, and not Python."""
    return getattr(dtype, "storage", "python") != "python"


def _astype(column: Term, dtype: Term) -> pl.Expr | None:
    target = polars_type(pd.api.types.pandas_dtype(dtype.value))
    if target == pl.String and is_text(column.value):
        return column.raw
    source = polars_type(column.dtype)
    if source == pl.Boolean and target == pl.String:
        return column.exact.cast(pl.String).str.to_titlecase()
    if source is None or target is None:
        return None
    return column.exact if source in (target, pl.Boolean) or source.is_integer() else None


def _as_type(column: Term, dtype: Term) -> pl.Expr | None:
    target = polars_type(pd.api.types.pandas_dtype(dtype.value))
    if isinstance(own := column.type, pl.Datetime) and isinstance(target, pl.Datetime):
        may_overflow = target.time_unit == "ns" != own.time_unit and column.source is not None
        return None if may_overflow or own.time_zone != target.time_zone else column.raw
    return column.exact


def _isin(column: Term, items: Term) -> pl.Expr | None:
    kind, values = column.type, items.value
    is_local = isinstance(kind, pl.Datetime) and not kind.time_zone
    if is_local and values and all(isinstance(x, pd.Timestamp) and not x.tz for x in values):
        equals = (compare(operator_of("=="), column, Term(each), True).exact for each in values)
        return pl.any_horizontal(equals)
    if kind.is_temporal() or any(pd.isna(each) for each in values):
        return None
    if kind.is_numeric():
        are_whole = kind.is_integer() and all(isinstance(each, int) for each in values)
        kind = pl.Int64() if are_whole else pl.Float64()
    return column.exact.cast(kind).is_in(pl.Series(values, dtype=kind).implode()).fill_null(False)


def _where(column: Term, condition: Term, other: Term = _EMPTY) -> pl.Expr:
    then, otherwise = in_one_unit(column, other)
    return pl.when(condition.raw).then(then).otherwise(otherwise)


def _slice(text: Term, start: Term, stop: Term = _EMPTY) -> pl.Expr | None:
    if start.value < 0:
        return text.raw.str.tail(-start.value) if stop is _EMPTY else None
    return None if stop is _EMPTY else text.raw.str.slice(start.value, stop.value - start.value)


def _contains(
    text: Term, part: Term, *, na: Term, case: Term = _TRUE, regex: Term = _TRUE
) -> pl.Expr | None:
    pattern = part.value if regex.value else pl.escape_regex(part.value)
    if not (_is_arrow(text.dtype) and (plain := _PLAIN_PATTERN.fullmatch(pattern))):
        return None
    pattern = pattern[:-1] + "z" if plain["end"] else pattern
    return text.raw.str.contains(pattern if case.value else f"(?i){pattern}").fill_null(na.raw)


def _replace(text: Term, old: Term, new: Term, *, regex: Term) -> pl.Expr | None:
    if regex.value or not old.value:
        return None
    return text.raw.str.replace_all(old.value, new.value, literal=True)


def _localize(dates: Term, zone: Term) -> pl.Expr | None:
    return dates.raw.dt.replace_time_zone(zone.value) if zone.value in (None, "UTC") else None


def _from_objects(kind: str, convert: Callable[[pl.Expr], pl.Expr]) -> Method:
    def method(column: Term, **_: Term) -> pl.Expr | None:
        fits = column.dtype.kind in "OM" and kind_of(column.value) == kind
        return convert(column.raw) if fits else None

    return method


def _date_part(name: str) -> Method:
    return lambda dates: getattr(dates.raw.dt, name)()


def _floats(column: Term) -> pl.Expr:
    return column.exact.cast(column.type).cast(pl.Float64)


def _widened(column: Term) -> pl.Expr:
    """Return decimals with room for a further digit, and other numbers as they are."""
    kind = column.type
    return (
        column.raw.cast(pl.Decimal(38, kind.scale)) if isinstance(kind, pl.Decimal) else column.raw
    )


def _round(column: Term, digits: Term) -> pl.Expr | None:
    if digits.value >= 0 and column.dtype != object and column.type.is_decimal():
        return _widened(column).round(digits.value, "half_away_from_zero")
    if digits.value < 0 or column.dtype.kind not in "if":
        return None
    return round_half_up(column.raw, digits.value) if column.type.is_float() else column.raw


def _compare_exactly(left: Term, sign: Term, right: Term) -> pl.Expr | None:
    if not {left.dtype.kind, right.dtype.kind} <= {"i", "f"}:
        return None
    return compare(operator_of(sign.value), left, right, True).exact


def _column_sum(column: Term, running: Term = _EMPTY) -> pl.Expr:
    add = pl.Expr.cum_sum if running.value else pl.Expr.sum
    return float_sum(column.exact, add) if column.type.is_float() else add(column.exact)


def _mean(floats: pl.Expr) -> pl.Expr:
    return drop_noise(divide(float_sum(floats), floats.count()))


ROW_WISE: dict[str, Method] = {
    "astype": _astype,
    "as_type": _as_type,
    "spell_cells": lambda x: _astype(x, Term("string")),
    "abs": lambda x: x.raw.abs(),
    "isna": lambda x: x.exact.is_null(),
    "isin": _isin,
    "fillna": lambda x, y: pl.coalesce(in_one_unit(x, y)),
    "where": _where,
    "replace_cells": lambda x, replacements: x.raw.replace(replacements.value),
    "mask": lambda x, condition, other=_EMPTY: _where(other, condition, x),
    "np.where": lambda condition, then, other: _where(then, condition, other),
    "round_down": lambda x: _widened(x).floor(),
    "round_up": lambda x: _widened(x).ceil(),
    "np.sqrt": lambda x: _floats(x).sqrt(),
    "pd.to_datetime": _from_objects("date", lambda dates: dates),
    "parse_times": _from_objects("date", lambda dates: dates),
    "pd.to_timedelta": lambda x: x.raw if isinstance(x.type, pl.Duration) else None,
    "since_midnight": lambda x: x.raw.to_physical() // 1000,
    "keep_integers": lambda x: x.exact,
    "nan_as_empty": lambda x: x.raw,
    "allow_gaps": lambda x: x.exact,
    "as_decimals": lambda x, digits=None: x.raw if digits or x.type.is_decimal() else None,
    "decimal_objects": lambda x: x.raw if x.type.is_decimal() else None,
    "decimal_abs": lambda x: x.raw.abs(),
    "decimal_floats": lambda x: x.raw,
    "round_decimal": _round,
    "compare_exactly": _compare_exactly,
    "parse_numbers": _from_objects("number", lambda decimals: decimals.cast(pl.String)),
    "str.lower": lambda x: lowercase(x.raw, x.dtype),
    "str.strip": lambda x: x.raw.str.strip_chars(_SPACES),
    "str.len": lambda x: x.raw.str.len_chars(),
    "str.slice": _slice,
    "str.contains": _contains,
    "str.replace": _replace,
    "str.startswith": lambda x, part, na: x.raw.str.starts_with(part.value).fill_null(na.raw),
    "str.endswith": lambda x, part, na: x.raw.str.ends_with(part.value).fill_null(na.raw),
    **{
        f"dt.{name}": _date_part(name)
        for name in ("year", "quarter", "month", "day", "hour", "minute")
    },
    "dt.day_of_week": lambda x: x.raw.dt.weekday() - 1,
    "dt.isocalendar.week": _date_part("week"),
    "dt.isocalendar.year": _date_part("iso_year"),
    "dt.day_name": lambda x: x.raw.dt.strftime("%A"),
    "dt.month_name": lambda x: x.raw.dt.strftime("%B"),
    "dt.normalize": lambda x: None if x.type.time_zone else x.raw.dt.truncate("1d"),
    "dt.to_period.dt.start_time": lambda x, period: x.raw.dt.truncate(_PERIODS[period.value]),
    "dt.tz_localize": _localize,
    "dt.tz_convert": lambda x, zone: x.raw.dt.convert_time_zone(zone.value),
}

COLUMN_WISE: dict[str, Method] = {
    "column_sum": _column_sum,
    "column_mean": lambda x: _mean(_floats(x)) if x.type.is_numeric() else None,
    "column_median": lambda x: drop_noise(_floats(x).median()) if x.type.is_numeric() else None,
    "std": lambda x: _floats(x).std() if x.type.is_numeric() else None,
    "min": lambda x: x.exact.min(),
    "max": lambda x: x.exact.max(),
    "cumsum": lambda x: _column_sum(x, _TRUE),
    "shift": lambda x, count: x.exact.shift(count.value),
    "ffill": lambda x: x.exact.forward_fill(),
    "bfill": lambda x: x.exact.backward_fill(),
}
"""Methods that need the other rows."""

IN_BATCHES = set(
    """
    exp log log10 round isin to_timedelta str upper title casefold contains count extract get split
    replace zfill dt strftime normalize tz_localize total_seconds
    add_days add_months compare_exactly decimal_math float_divmod key_text number_text round_decimal
    day_spans decimal_remainder is_among make_dates padded_decimals period_start spell_cells
    as_decimals as_timestamps compare_clock decimal_abs decimal_floats number_units
    round_down round_quotient round_up text_by_row
    """.split()  # noqa: SIM905 - a list would take a line for each
)
"""Row-wise methods and helpers that polars lacks or does differently: pandas runs each batch."""


def add_translations(function: Function) -> None:
    """Add the translations that a function of the catalog brings.

    Raises:
        PlatformError: One of its helpers or methods has a translation already.
    """
    translations = ROW_WISE if function.is_row_wise else COLUMN_WISE
    for path, method in function.polars.items():
        if method is not None:
            if path in ROW_WISE or path in COLUMN_WISE:
                raise PlatformError(
                    f"The function {function.name} translates {path} a second time. Use the "
                    "existing translation, or call a helper with another name."
                )
            translations[path] = method
        if function.is_row_wise:  # also for the arguments that its translation refuses
            IN_BATCHES.add(path)


for _function in catalog().values():
    add_translations(_function)
