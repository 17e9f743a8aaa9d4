"""Writes and parses dates with the format codes of polars, which are those of Rust's chrono.

Python's ``strftime`` lacks some of them, and depends on the operating system and the locale.
"""

import re
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.cells import map_cells
from vgd_kernel.features.tables.pandas_helpers.times import epoch_times, read_times

_FORMAT_CODE = r"(?s)(%(?:[-_0#:]|\.?[369]|\.)?.?)"
_COMPOUND_CODES = {
    "%D": "%m/%d/%y", "%x": "%m/%d/%y", "%F": "%Y-%m-%d", "%v": "%e-%b-%Y", "%R": "%H:%M",
    "%T": "%H:%M:%S", "%X": "%H:%M:%S", "%r": "%I:%M:%S %p", "%c": "%a %b %e %H:%M:%S %Y",
    "%+": "%Y-%m-%dT%H:%M:%S%.f%:z", "%h": "%b", "%n": "\n", "%t": "\t",
}  # fmt: skip
_NUMBER_CODES = {
    "Y": (4, "0", lambda clock: clock.year),
    "C": (2, "0", lambda clock: clock.year // 100),
    "y": (2, "0", lambda clock: clock.year % 100),
    "G": (4, "0", lambda clock: clock.isocalendar().year),
    "g": (2, "0", lambda clock: clock.isocalendar().year % 100),
    "q": (1, "0", lambda clock: clock.quarter),
    "m": (2, "0", lambda clock: clock.month),
    "V": (2, "0", lambda clock: clock.isocalendar().week),
    "U": (2, "0", lambda clock: (clock.day_of_year + 6 - (clock.day_of_week + 1) % 7) // 7),
    "W": (2, "0", lambda clock: (clock.day_of_year + 6 - clock.day_of_week) // 7),
    "j": (3, "0", lambda clock: clock.day_of_year),
    "d": (2, "0", lambda clock: clock.day),
    "e": (2, " ", lambda clock: clock.day),
    "u": (1, "0", lambda clock: clock.day_of_week + 1),
    "w": (1, "0", lambda clock: (clock.day_of_week + 1) % 7),
    "H": (2, "0", lambda clock: clock.hour),
    "k": (2, " ", lambda clock: clock.hour),
    "I": (2, "0", lambda clock: (clock.hour + 11) % 12 + 1),
    "l": (2, " ", lambda clock: (clock.hour + 11) % 12 + 1),
    "M": (2, "0", lambda clock: clock.minute),
    "S": (2, "0", lambda clock: clock.second),
}
"""Maps a code's letter to its width, its padding and a function of ``Series.dt``."""

_PARSED_AS = {
    "e": "%d", "k": "%H", "l": "%I", "P": "%p", "z": "%z", "f": "%f",
    **{letter: f"%{letter}" for letter in "YyGmVUWjduwHIMSpaAbB%"},
}  # fmt: skip
_UTC_OFFSET = r"(:\d\d(?:\.\d+)?) ?(?:Z|[-+]\d\d(?::?\d\d)?)$"


def format_parts(format: str) -> list[str]:
    """Split a format into single codes and the text between them."""
    expanded = re.sub(_FORMAT_CODE, lambda code: _COMPOUND_CODES.get(code[0], code[0]), format)
    return [part for part in re.split(_FORMAT_CODE, expanded) if part]


def _fraction_text(nanoseconds: float, code: str) -> str:
    digits = f"{int(nanoseconds):09d}"
    if code == "%.f":
        digits = re.sub(r"(?:000)+$", "", digits)
        return digits and f".{digits}"
    point = "." if "." in code else ""
    return point + digits[: int(code.strip("%.f") or 9)]


def _offset_text(seconds: float, colon: str) -> str:
    hours, minutes = divmod(round(abs(seconds) / 60), 60)
    return f"{'-' if seconds < 0 else '+'}{hours:02d}{colon}{minutes:02d}"


def _code_texts(dates: Any, code: str) -> Any:
    """Return what one format code stands for in each row."""
    clock, flag, letter = dates.dt, code[1:-1], code[-1]
    if letter in _NUMBER_CODES and flag in ("", "-", "_", "0"):
        part: Any
        width, padding, part = _NUMBER_CODES[letter]
        padding = {"_": " ", "0": "0"}.get(flag, padding)
        width = 0 if flag == "-" else width
        return map_cells(lambda number: str(int(number)).rjust(width, padding), "str", part(clock))
    if code in ("%a", "%A", "%b", "%B"):
        names = (clock.day_name() if letter in "aA" else clock.month_name()).astype("str")
        return names if letter.isupper() else names.str.slice(0, 3)
    if code in ("%p", "%P"):
        halves = ("AM", "PM") if code == "%p" else ("am", "pm")
        return map_cells(lambda hour: halves[hour >= 12], "str", clock.hour)
    if re.fullmatch(r"%\.?[369]?f", code):
        return map_cells(_fraction_text, "str", clock.microsecond * 1000 + clock.nanosecond, code)
    if code == "%s":
        return map_cells(lambda moment: str(int(moment.timestamp() // 1)), "str", dates)
    if code not in ("%z", "%:z", "%Z"):
        raise ValueError(f"Unknown format code {code}")
    if clock.tz is None:
        raise ValueError(f"The format code {code} needs times with a time zone")
    if code == "%Z":
        return map_cells(lambda moment: moment.tzname(), "str", dates)
    offsets = clock.tz_localize(None) - clock.tz_convert(None)
    return map_cells(_offset_text, "str", offsets.dt.total_seconds(), flag)


def format_dates(dates: Any, format: str) -> Any:
    """Write dates as text."""
    positions, distinct = pd.factorize(dates)
    moments = pd.Series(distinct)
    texts = pd.Series("", moments.index).astype("str")
    for part in format_parts(format):
        is_code = part.startswith("%") and part != "%%"
        texts = texts + (_code_texts(moments, part) if is_code else part.replace("%%", "%"))
    return pd.Series(texts.array.take(positions, allow_fill=True), dates.index)


def python_formats(format: str) -> list[str]:
    """Return the formats with which pandas parses what one format of polars accepts."""
    formats = [""]
    for part in format_parts(format):
        if not part.startswith("%"):
            choices = [part]
        elif part == "%.f":
            choices = [".%f", ""]
        elif part == "%B":
            choices = ["%B", "%b"]
        elif len(part) > 1 and part[-1] in _PARSED_AS:
            choices = ["." * part.count(".") + _PARSED_AS[part[-1]]]
        else:
            raise ValueError(f"The format code {part} cannot be used for parsing")
        formats = [start + choice for start in formats for choice in choices][:4]
    return formats


def _in_format(texts: Any, format: str) -> Any:
    if format == "%s":
        seconds = pd.to_numeric(texts.where(texts.str.fullmatch(r"-?\d{1,12}", na=False)))
        return epoch_times(seconds.astype("float64"), "s")
    is_utc = has_offset_code(format)
    dates = pd.Series(pd.NaT, texts.index, "datetime64[us, UTC]" if is_utc else "datetime64[us]")
    for each in python_formats(format):
        unread = texts.where(dates.isna())
        dates = dates.fillna(read_times(unread, each, utc=is_utc).dt.as_unit("us"))
    if "%y" in format_parts(format):  # for polars, 69 is in this century
        dates = dates.mask(dates.dt.year == 1969, dates + pd.DateOffset(years=100))
    return dates


def has_offset_code(format: str) -> bool:
    """Return whether a format has a UTC offset."""
    return any(re.fullmatch(r"%[:#]?z", part) for part in format_parts(format))


def _in_usual_format(texts: Any, zone: str | None) -> Any:
    """Parse dates that start with the year, or else with the day. An offset needs a zone."""
    texts = texts.str.replace(r"^(\d\d?)[-./](\d\d?)[-./](\d{4})\b", r"\3-\2-\1", regex=True)
    texts = texts.where(texts.str.match(r"\d{4}(?:[-./]\d\d?[-./]\d|\d{4})", na=False))
    has_offset = texts.str.count(_UTC_OFFSET).fillna(0) > 0
    local = read_times(texts.mask(has_offset), "ISO8601").dt.as_unit("us")
    if zone is None:
        return local
    moments = read_times(texts.where(has_offset), "ISO8601", utc=True).dt.as_unit("us")
    return replace_zone(local, zone).fillna(moments.dt.tz_convert(zone))


def parse_datetimes(texts: Any, format: str | None, zone: str | None = None) -> Any:
    """Parse dates with times; other text becomes empty. Offsets give UTC, or else the zone."""
    positions, distinct = pd.factorize(texts)
    cells = pd.Series(distinct).astype("str").str.lstrip()
    cells = cells.where(cells.str.contains(r"\d"))  # pandas would parse "now"
    dates = _in_usual_format(cells, zone) if format is None else _in_format(cells, format)
    if zone is not None:
        dates = dates.dt.tz_convert(zone) if dates.dt.tz else replace_zone(dates, zone)
    return pd.Series(dates.array.take(positions, allow_fill=True), texts.index)


def parse_days(texts: Any, format: str | None) -> Any:
    """Parse dates as they are written, without their time of day and UTC offset."""
    if format is None or has_offset_code(format):
        texts = texts.astype("str").str.replace(_UTC_OFFSET, r"\1", regex=True)
        format = format and re.sub(r" ?%[:#]?z", "", "".join(format_parts(format)))
    return parse_datetimes(texts, format).dt.normalize()


def replace_zone(dates: Any, zone: str | None, ambiguous: str = "null") -> Any:
    """Give clock times another zone. One that its clocks skip becomes empty.

    Args:
        ambiguous: The ``earliest`` or ``latest`` reading of a repeated time; otherwise it is empty.
    """
    choice: Any = "NaT"
    if ambiguous in ("earliest", "latest"):
        choice = [ambiguous == "earliest"] * len(dates)
    return dates.dt.tz_localize(None).dt.tz_localize(zone, ambiguous=choice, nonexistent="NaT")


__all__ = (
    "format_dates",
    "format_parts",
    "has_offset_code",
    "parse_datetimes",
    "parse_days",
    "python_formats",
    "replace_zone",
)
