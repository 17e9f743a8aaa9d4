"""Path templates as Python code, for exported pandas scripts, which use today's date."""

import re
import time
from collections.abc import Callable

from vgd_kernel.features.tables.steps.table import literal
from vgd_kernel.toolkit.runtime.path_templates import (
    DATE,
    TEXT_DATE,
    date_format,
    date_offset,
    expand_dates,
)


def path_today(template: str) -> str:
    """Return the value that `path_code` has now."""
    return expand_dates(template, lambda name: None, time.time())


def path_code(template: str) -> str:
    """Return an expression for a path that may contain dates."""
    return _code(template, DATE, date_format)


def text_code(template: str) -> str:
    """Return an expression for a title that may contain dates."""
    return _code(template, TEXT_DATE, lambda match: match["format"])


def _code(template: str, dates: re.Pattern[str], format_of: Callable[[re.Match[str]], str]) -> str:
    parts, position = [], 0
    for match in dates.finditer(template):
        if before := template[position : match.start()]:
            parts.append(literal(before))
        day = "pd.Timestamp.now()"
        if days := date_offset(match, "days"):
            day = f"({day} + pd.Timedelta(days={days}))"
        if months := date_offset(match, "months"):
            day = f"({day} + pd.DateOffset(months={months}))"
        parts.append(f"{day}.strftime({literal(format_of(match))})")
        position = match.end()
    if rest := template[position:]:
        parts.append(literal(rest))
    return " + ".join(parts)
