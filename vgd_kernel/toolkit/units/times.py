"""Parses and formats durations, such as ``1h30m``, and formats local times and zone names.

This belongs to `model` rather than `system` because jobs, rollouts and periods are parsed here.
"""

import contextlib
import re
from collections.abc import Sequence
from datetime import datetime, timedelta, timezone, tzinfo
from functools import partial
from typing import Annotated, Any, overload

from pydantic import BeforeValidator

UNITS_S: dict[str, float] = {
    name: size_s
    for names, size_s in (
        ("ms millisecond milliseconds", 0.001),
        ("s sec secs second seconds", 1),
        ("m min mins minute minutes", 60),
        ("h hr hrs hour hours", 3600),
        ("d day days", 86_400),
        ("w week weeks", 7 * 86_400),
        ("y year years", 365 * 86_400),
    )
    for name in names.split()
}
"""Seconds per unit. Case is ignored, so ``M`` is a minute too; a month has no fixed length."""

Duration = float | str | timedelta
"""An argument that takes seconds, a string such as ``"1h30m"``, or a `timedelta`."""

_PART = re.compile(r"(\d+(?:\.\d+)?|\.\d+)\s*([a-z]+)\s*")
_PARTS = re.compile(f"(?:{_PART.pattern})+")


def parse_duration(text: str, unit: str = "s", *, allow_bare: bool = True) -> float:
    """Return a duration as a number of ``unit``, which is also the unit of a bare number.

    The caller checks the range: a bare number is anything that `float` accepts.

    >>> parse_duration("1h30m"), parse_duration("15 min"), parse_duration("36h", "d")
    (5400.0, 900.0, 1.5)

    Raises:
        ValueError: The text is not a duration.
    """
    words = text.strip().lower()
    with contextlib.suppress(KeyError, ValueError):
        if _PARTS.fullmatch(words):
            parts = _PART.findall(words)
            return sum(float(count) * UNITS_S[name] for count, name in parts) / UNITS_S[unit]
        if allow_bare:
            return float(words)
    raise ValueError(
        f"{text[:80]!r} is not a valid duration; expected a value such as 90s, 15m, 1h30m or 1d"
    )


def parse_ago(text: str) -> float:
    """Return the seconds in ``10m``, ``-10m`` or ``10m ago``; see `parse_duration`."""
    return parse_duration(text.lower().removeprefix("-").removesuffix(" ago"), allow_bare=False)


def to_number(value: Any, unit: str = "s") -> Any:
    """Convert a duration string or a `timedelta` to a number of ``unit``; return others unchanged.

    >>> to_number("2m"), to_number(timedelta(days=1), "h"), to_number(5), to_number("soon")
    (120.0, 24.0, 5, 'soon')
    """
    if isinstance(value, timedelta):
        return value.total_seconds() / UNITS_S[unit]
    if isinstance(value, str):
        with contextlib.suppress(ValueError):  # the caller's own validation reports it
            return parse_duration(value, unit)
    return value


@overload
def to_seconds(duration: Duration) -> float: ...
@overload
def to_seconds(duration: None) -> None: ...
def to_seconds(duration: Duration | None) -> float | None:
    """Return the seconds of a Python argument; None, which means no limit, stays None.

    Raises:
        ValueError: A string is not a duration.
    """
    return parse_duration(duration) if isinstance(duration, str) else to_number(duration)


_IN_SECONDS, _IN_HOURS, _IN_DAYS = (BeforeValidator(partial(to_number, unit=u)) for u in "shd")

Seconds = Annotated[float, _IN_SECONDS]
"""A field that holds seconds and also accepts a duration such as ``"1h30m"``."""

WholeSeconds = Annotated[int, _IN_SECONDS]
Hours = Annotated[float, _IN_HOURS]
Days = Annotated[float, _IN_DAYS]

# With `Seconds | None`, pydantic would leave a field's limits out of its JSON schema.
OptionalSeconds = Annotated[float | None, _IN_SECONDS]
OptionalDays = Annotated[float | None, _IN_DAYS]


def format_duration(
    seconds: float,
    units: Sequence[str] = ("days", "h", "min", "s"),
    *,
    at_least: float = 2,
    decimals: int = 0,
) -> str:
    """Return a rounded duration in the first of the units that fits ``at_least`` times.

    >>> format_duration(100), format_duration(11_000), format_duration(400_000, decimals=1)
    ('100 s', '3 h', '4.6 days')
    """
    unit = next((each for each in units if seconds >= at_least * UNITS_S[each]), units[-1])
    return f"{seconds / UNITS_S[unit]:,.{decimals}f} {unit}"


def exact_duration(seconds: float, units: Sequence[str]) -> tuple[float, str]:
    """Return a duration in the first of the units that divides it, or else in the last.

    >>> exact_duration(5400, ("h", "min", "s")), exact_duration(1.5, ("h", "min", "s"))
    ((90, 'min'), (1.5, 's'))
    """
    for unit in units:
        if seconds and seconds % UNITS_S[unit] == 0:
            return int(seconds // UNITS_S[unit]), unit
    return seconds / UNITS_S[units[-1]], units[-1]


def zone_name(zone: tzinfo) -> str:
    """Return a name that pandas accepts; the fixed offsets of pytz have none."""
    if str(zone).startswith("pytz.") and (offset := zone.utcoffset(None)) is not None:
        zone = timezone(offset)
    return str(zone)


def local_time(epoch_s: float) -> str:
    return f"{datetime.fromtimestamp(epoch_s).astimezone():%Y-%m-%d %H:%M:%S}"
