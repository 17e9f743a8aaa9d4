"""Parses dates in many locales: ``31.01.2024``, ``1/31/24 2:30 PM``, ``31 janv. 2024``.

It also gives a common time zone to files with different UTC offsets.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterable
from typing import Any

import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.numbers import count, matches
from vgd_kernel.features.tables.formats.options import DateOrder, Rule
from vgd_kernel.features.tables.formats.script_reading import has_full_year, local_times
from vgd_kernel.features.tables.pandas_helpers.notation import NULL_MARKERS
from vgd_kernel.features.tables.pandas_helpers.times import read_times, zone_of

UTC = "Z|[+]00(?::?00)?"

SAME_DIGITS = bytes.maketrans(b"0123456789", b"3" * 10)
"""Gives the shape of a cell, which decides whether it looks like a number or a date."""

_MONTH_NAMES = (
    "january januar jänner janvier enero gennaio januari janeiro",
    "february februar février febrero febbraio februari fevereiro",
    "march märz mrz mars marzo maart mrt março",
    "april avril abril aprile",
    "may mai mayo maggio mei maio maj",
    "june juni juin junio giugno junho",
    "july juli juillet julio luglio julho",
    "august août agosto augustus augusti",
    "september septembre septiembre settembre setembro",
    "october oktober octobre octubre ottobre outubro",
    "november novembre noviembre novembro",
    "december dezember décembre diciembre dicembre dezembro",
)
"""English, German, French, Spanish, Italian, Dutch, Portuguese and Swedish."""

_MONTHS = {
    name[:length]: names.split()[0]
    for names in _MONTH_NAMES
    for name in names.split()
    for length in (3, 4, len(name))
    if name[:length] != "jui"  # June or July
}
_WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")

DATE_WORDS = (*_MONTHS, *_WEEKDAYS, *(day[:3] for day in _WEEKDAYS), "de|st|nd|rd|th|er|am|utc|gmt")

_TIME = re.compile(
    r"(?P<gap>T|,? +)\d{1,2}:\d\d(?P<seconds>:\d\d(?:(?P<mark>[.,])\d{1,9})?)?"
    r"(?P<half> ?[AaPp][Mm])?(?P<zone> ?(?:Z|UTC|GMT|[-+]\d\d(?::?\d\d)?))?$"
)
_YEAR_FIRST = re.compile(r"\d{4}([-/.年] ?)\d{1,2}([-/.月] ?)\d{1,2}([.日]?)")
_YEAR_LAST = re.compile(
    r"\d{1,2}([-/]|\. ?)\d{1,2}\1(\d{4})|\d{1,2}([-/])\d{1,2}\3\d\d|\d\d(\.)\d\d\.\d\d"
)
_ROUGHLY = re.compile(r"(?=.{6,59}$)(?!\d*[.,]?\d*$)\D*\d+\D+\d")
_WORD = re.compile(r"[^\W\d_]+")
_ORDINAL = r"(\d)(?:st|nd|rd|th|er)\b"


class MixedDatesError(Exception):
    """The dates of a column contradict each other; the argument says how."""


def looks_like_date(text: str) -> bool:
    return bool(_ROUGHLY.match(text)) and bool(_format_of(re.sub(_ORDINAL, r"\1", text), "dmy"))


def read_dates(
    texts: Any, order: DateOrder, *, is_forced: bool, is_local: bool = False
) -> tuple[Any, Rule]:
    """Parse a column as dates, preserving local times; invalid cells become null.

    Args:
        texts: The trimmed cells.
        order: The day and month order; if empty, the one that fits all cells.
        is_forced: The user set the type to date, so ``20240131`` is accepted.
        is_local: Offsets that fit no single time zone are dropped, not converted to UTC.

    Returns:
        The values, or None if several orders fit (`Rule.doubt`), and the parsing rule.

    Raises:
        MixedDatesError: No order fits all cells, or only some have a time zone.
    """
    if plain := _plain_dates(_without_markers(texts), is_forced=is_forced):
        return plain
    distinct = pc.unique(texts).drop_null()
    cells = pd.Series(distinct.to_pylist(), dtype=object)
    steps = _to_english(cells)
    for pattern, replacement in steps:
        cells = cells.str.replace(pattern, replacement, regex=True)
    first = order or "dmy"
    tries = {first: _parse(cells, first, is_forced=is_forced)}
    formats = " ".join(tries[first][1])
    has_order = bool(re.search(r"%[dm]\W+%[dm]\W+%[yY]|%y\W%m", formats))
    caveat = ""
    if has_order and not order:
        tries["mdy"] = _parse(cells, "mdy", is_forced=is_forced)
        if "%y" in formats:
            reverse = _parse(cells, "ymd", is_forced=is_forced)
            if "%m-%y" in formats or _is_closer(reverse[0], [each for each, _ in tries.values()]):
                tries["ymd"] = reverse
            elif "/%y" in formats and reverse[0].count() == len(cells) == 1:
                caveat = (
                    f'was read with the year last, but "{cells[0]}" may start with it. Choose the '
                    "date order"
                )
        by_order = {each: dates for each, (dates, _) in tries.items()}
        if is_forced or not _are_codes(texts, distinct, by_order.values()):
            first = _choose(cells, by_order, formats)
        if not first:
            return None, Rule(doubt="dateOrder")
    dates, used = tries[first]
    rule = Rule("date", steps, formats=used, order=first if has_order else "", caveat=caveat)
    if dates.dt.tz is not None and (zone := zone_of(dates, local_times(cells, dates))):
        dates = dates.dt.tz_convert(zone)
    elif dates.dt.tz is not None and is_local:
        dates = local_times(cells, dates)
    elif dates.dt.tz is not None:
        rule.caveat = MIXED_ZONES
    return pa.array(dates).take(pc.index_in(texts, value_set=distinct)), rule


def _are_codes(texts: Any, distinct: Any, tries: Iterable[pd.Series[Any]]) -> bool:
    """Return whether most cells that are written like dates are none in any order: 95-98-82.

    Args:
        tries: For each order, the dates of the ``distinct`` cells.
    """
    is_date = pd.concat([dates.notna() for dates in tries], axis=1).any(axis=1)
    dates = distinct.filter(pa.array(is_date))
    others = distinct.filter(pa.array(~is_date))
    codes = others.filter(matches(others, r"\d[-/.] ?\d"))
    return count(pc.is_in(texts, value_set=codes)) > count(pc.is_in(texts, value_set=dates))


def _is_closer(dates: pd.Series[Any], others: list[pd.Series[Any]]) -> bool:
    """Return whether these dates span less time than in the other field orders."""
    best = max(others, key=lambda each: each.count())
    if dates.count() < best.count() or 2 * best.count() <= dates.count():
        return dates.count() > best.count()
    return bool(dates.max() - dates.min() < best.max() - best.min())


def _without_markers(texts: Any) -> Any:
    """Return the cells with null in place of markers such as NA."""
    is_short = pc.less_equal(pc.binary_length(texts), max(map(len, NULL_MARKERS)))
    short_cells = pc.unique(texts.filter(is_short)).to_pylist()
    if short_cells and all(cell.lower() in NULL_MARKERS for cell in short_cells):
        return pc.if_else(is_short, None, texts)
    return texts


def _plain_dates(texts: Any, *, is_forced: bool) -> tuple[Any, Rule] | None:
    """Fast path: parse a column of only ISO dates, or of ISO times that are local or in UTC."""
    first = str(texts.drop_null()[:1].to_pylist())[2:-2]
    pattern, zone = r"^[1-9]\d{3}-\d\d-\d\d", "UTC" if re.search(f":.*({UTC})$", first) else None
    if is_forced and not zone:
        pattern = r"^(?:[1-9]\d{3}|0[1-9]\d\d|00[1-9]\d|000[1-9])-\d\d-\d\d"
    if first[10:11] in ("T", " "):
        pattern += first[10] + r"\d\d:\d\d:[0-5]\d(\.\d{1,9})?"
        if zone:
            pattern += f"({UTC})"
    if not pc.all(pc.match_substring_regex(texts, pattern + "$")).as_py():
        return None
    others = texts.filter(pc.not_equal(pc.binary_length(texts), len(first)))
    others = others.filter(pc.not_equal(pc.match_substring(others, "."), "." in first))
    formats = [_format_of(each, "dmy") for each in (first, *others[:1].to_pylist())]
    for unit in ("us", "ns"):
        if unit == "ns" and not "1678" < pc.min(texts).as_py() <= pc.max(texts).as_py() < "2262":
            break  # Arrow 18 would wrap around
        with contextlib.suppress(pa.ArrowInvalid):
            dates = texts.cast(pa.timestamp(unit, zone))
            with contextlib.suppress(pa.ArrowInvalid):  # unless it has nanoseconds
                dates = dates.cast(pa.timestamp("us", zone))
            return dates, Rule("date", formats=formats)
    return None


def plain_utc_times(texts: Any, kind: Any) -> Any:
    """Fast path: parse ISO times that all end in the same name for UTC; otherwise return None."""
    texts = texts.cast(pa.large_string(), safe=False)
    for suffix in ("Z", "+00:00", "+00", "+0000"):
        if pc.all(pc.ends_with(texts, suffix), min_count=0).as_py():
            with contextlib.suppress(pa.ArrowInvalid):
                return texts.cast(kind)
    return None


def _choose(cells: pd.Series[Any], tries: dict[Any, pd.Series[Any]], formats: str) -> Any:
    """Return the order that parses the most cells, or "" if tied orders disagree."""
    best = max(tries, key=lambda order: tries[order].count())
    for order, dates in tries.items():
        left_over = cells[dates.notna() & tries[best].isna()]
        if len(left_over) and order != "ymd" and best != "ymd":
            example = cells[dates.isna() & tries[best].notna()].iloc[0]
            raise MixedDatesError(
                f'"{example}" and "{left_over.iloc[0]}" use different day and month orders'
            )
    rivals = [dates for dates in tries.values() if dates.count() == tries[best].count()]
    is_dotted = not re.search(r"%m[-/]%[yY]", formats)  # no country writes month.day.year
    is_dotted &= "ymd" not in tries
    return best if is_dotted or all(dates.equals(tries[best]) for dates in rivals) else ""


def _parse(
    cells: pd.Series[Any], order: DateOrder, *, is_forced: bool
) -> tuple[pd.Series[Any], list[str]]:
    """Return the dates of the cells, and the formats that it took."""
    formats: list[str] = []
    parts = []
    rest = cells[~cells.isin(("now", "today"))]  # pandas takes them for dates in any format
    shapes = dict.fromkeys(cell.encode().translate(SAME_DIGITS) for cell in rest)
    for shape in shapes:
        format = _format_of(shape.decode(), order, is_forced=is_forced)
        if not len(rest):
            break
        if not format or format in formats:
            continue
        formats.append(format)
        is_utc = format.endswith(("%z", "UTC", "GMT"))
        dates = read_times(rest, format, utc=is_utc)
        # %Y takes a year of two digits, too
        dates = dates[has_full_year(rest, dates) if is_forced else dates.dt.year >= 1000]
        if len(dates):
            parts.append(dates if dates.dt.nanosecond.any() else dates.dt.as_unit("us"))
            rest = rest.drop(dates.index)
    if len({part.dt.tz is None for part in parts}) > 1:
        raise MixedDatesError("only some of its timestamps have a time zone")
    if any(part.dt.unit == "ns" for part in parts):  # dates that these cannot hold stay unparsed
        ends = pd.Timestamp.min.ceil("us").as_unit("us"), pd.Timestamp.max.floor("us").as_unit("us")
        parts = [x[x.dt.tz_localize(None).between(*ends)].dt.as_unit("ns") for x in parts]
    parsed = pd.concat(parts) if parts else pd.Series([], dtype="datetime64[us]")
    return parsed.reindex(cells.index), formats


def _format_of(text: str, order: DateOrder, *, is_forced: bool = False) -> str:
    """Return a cell's strptime format, or "" if it is not a date."""
    clock = ""
    if len(text) > 60:
        return ""
    if time := _TIME.search(text):
        text, half, zone = text[: time.start()], time["half"] or "", time["zone"] or ""
        clock = f"{time['gap']}{'%I' if half else '%H'}:%M{':%S' if time['seconds'] else ''}"
        clock += f"{time['mark']}%f" if time["mark"] else ""
        clock += re.sub(r"\w+", "%p", half) + re.sub(r"Z|[-+].*", "%z", zone)
    if match := _YEAR_FIRST.fullmatch(text):
        return f"%Y{match[1]}%m{match[2]}%d{match[3]}{clock}"
    if match := _YEAR_LAST.fullmatch(text):
        parts = ("%d", "%m") if order != "mdy" else ("%m", "%d")
        parts_with_year = (*parts, "%Y" if match[2] else "%y")
        is_reversed = order == "ymd" and not match[2]
        mark = match[1] or match[3] or match[4]
        return mark.join(parts_with_year[:: -1 if is_reversed else 1]) + clock
    if is_forced and text.isdigit():
        return {8: "%Y%m%d", 14: "%Y%m%d%H%M%S", 4: "%Y"}.get(len(text), "")
    if is_forced and (match := re.fullmatch(r"\d{4}([-/.])\d\d|\d\d?([-/.])\d{4}", text)):
        return f"%Y{match[1]}%m" if match[1] else f"%m{match[2]}%Y"
    named = _named_format(text)
    return named and named + clock


def _named_format(text: str) -> str:
    """Return the format of a date whose month is a word."""
    tokens = re.findall(r"\d+|[^\W\d_]+|[ ,./-]+|.", text)
    for at, token in enumerate(tokens):
        word = token.lower()
        if word.isdigit():
            tokens[at] = {4: "%Y", 1: "%d", 2: "%y" if "%d" in tokens else "%d"}.get(len(word), "?")
        elif word in _MONTHS:
            tokens[at] = "%b" if len(word) == 3 else "%B"
        elif any(word in (day, day[:3]) for day in _WEEKDAYS):
            tokens[at] = "%a" if len(word) == 3 else "%A"
        elif word != "de" and word.strip(" ,./-"):
            return ""
    fields = sorted(token.lower() for token in tokens if token[0] in "%?")
    is_date = fields in (["%b", "%d", "%y"], ["%a", "%b", "%d", "%y"])
    return "".join(tokens) if is_date else ""


def _to_english(cells: pd.Series[Any]) -> list[tuple[str, str]]:
    """Return the replacements after which ``strptime`` knows the words of the cells."""
    text = "\n".join(cells)
    steps = [(_ORDINAL, r"\1")] if re.search(_ORDINAL, text) else []
    for word in sorted(set(_WORD.findall(text)), key=lambda word: (-len(word), word)):
        month = _MONTHS.get(word.lower(), "")
        if month and word.lower() not in (month, month[:3]):
            steps.append((rf"(^|[\d\W]){word}($|[\d\W])", rf"\1{month[:3].title()}\2"))
    return steps


GUESSED_ZONE = "Column {} was read in the time zone {}, which has its UTC offsets."

MIXED_ZONES = (
    "has UTC offsets of several time zones, so its times were converted to UTC and may fall on "
    'other days. Choose a zone with "dates and text", or set the column type to text'
)
"""A warning, to follow the column's name."""


def wall_clock(times: Any) -> Any:
    """Return Arrow timestamps as local times; Arrow 18 cannot with a zone such as -05:00."""
    return pa.chunked_array([pa.array(times.to_pandas().dt.tz_localize(None))])


def align_zones(frames: list[pd.DataFrame]) -> list[str]:
    """Give files with different UTC offsets one zone; return columns that fell back to UTC."""
    zoned: dict[str, dict[int, pd.Series[Any]]] = {}
    for at, frame in enumerate(frames):
        for name, dtype in frame.dtypes.items():
            if isinstance(dtype, pd.DatetimeTZDtype):
                zoned.setdefault(str(name), {})[at] = frame[name]
    without_zone = []
    for name, columns in zoned.items():
        if len({str(column.dt.tz) for column in columns.values()}) > 1:
            moments = pd.concat(
                [c.dt.tz_convert("UTC") for c in columns.values()], ignore_index=True
            )
            local = pd.concat([c.dt.tz_localize(None) for c in columns.values()], ignore_index=True)
            zone = zone_of(moments, local)
            without_zone += [] if zone else [name]
            for at, column in columns.items():
                frames[at] = frames[at].copy(deep=False)
                frames[at][name] = column.dt.tz_convert(zone or "UTC")
    return without_zone
