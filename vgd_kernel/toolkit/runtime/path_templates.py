"""Path templates such as ``${site}/{date-1:%Y/%m}.csv``, and the due time that they use.

A template is expanded in one pass, each time that it is used, so a deployment follows the calendar
and a value is never read as a template. Other braces are literal. A field that is only ``${NAME}``
has already been replaced by the engine, as in Node-RED, and may therefore be a whole path.
"""

import calendar
import re
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any, Literal
from urllib.parse import quote

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.services import DUE_TIME_VARIABLE
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.security.recognition import TOKEN, is_named_secret
from vgd_kernel.toolkit.security.redaction import redact

Lookup = Callable[[str], Any]
"""Returns the value of a variable, or UNDEFINED, as ``ctx.env`` does."""

DATE = re.compile(
    r"(?<!\$)\{date(?:(?P<days> *[-+] *[0-9]{1,5})|(?P<months> *[-+] *[0-9]{1,3})mo)?"
    r"(?::(?P<format>[^{}]+))?\}"
)
TEXT_DATE = re.compile(r"(?<!\{)(?=\{[^{}%]+%)" + DATE.pattern)
"""A date in a title or a message. It needs a ``%`` format, since prose has braces of its own."""

VARIABLE = re.compile(r"\$\{(?P<name>[^{}:/\\]+)\}")
PLACEHOLDER = re.compile(f"{VARIABLE.pattern}|{DATE.pattern}")
SINCE = re.compile(r"(?<!\$)\{(?P<since>since)(?::(?P<since_format>[^{}]+))?\}")
"""The watermark in a request of *read api*. In a path, it is literal."""

IN_PATH = "path:"
"""Before the name of a loop's value, it names its escaped text. No template can name that."""

_SEPARATOR = re.compile(r"[/\\]|::")  # fsspec chains URLs with two colons
_PARENT_OR_GLOB = re.compile(r"\.\.|[*?\[\]\x00-\x1f]")
_SPECIAL_FOLDER = re.compile(r"\.{0,2}|~.*|[A-Za-z]:.*")


def due_time(lookup: Lookup, now_s: float) -> datetime:
    """Return the due time of a job's run in the job's zone; outside of jobs, the local time.

    A node calls ``due_time(ctx.env, ctx.time())``.

    Raises:
        FlowError: The variable with the due time holds something else.
    """
    text = lookup(DUE_TIME_VARIABLE)
    if text is UNDEFINED or not text:
        return datetime.fromtimestamp(now_s, UTC).astimezone()
    try:
        return datetime.fromisoformat(str(text))
    except ValueError:
        raise FlowError(
            f"{DUE_TIME_VARIABLE} is {text!r}, which is not a valid date. Set it to an ISO 8601 "
            "date or time, or unset it."
        ) from None


def is_template(path: str) -> bool:
    """Return whether a path has a date or a variable, so that only a run knows its file."""
    return PLACEHOLDER.search(path) is not None


def expand_dates(text: str, lookup: Lookup, now_s: float) -> str:
    """Replace only the dates in a text.

    >>> expand_dates("{date-1}/{date:%Y/%m}/{id}", {"VGD_DUE_TIME": "2024-03-01"}.get, 0)
    '2024-02-29/2024/03/{id}'

    Raises:
        FlowError: The due time or a format is invalid.
    """
    return DATE.sub(lambda match: _date_text(match, due_time(lookup, now_s)), text)


def expand_text_dates(text: str, lookup: Lookup, now_s: float) -> str:
    """Replace the dates in a title or a message that a user has typed.

    >>> expand_text_dates("{date-1mo:%B %Y} {date}", {"VGD_DUE_TIME": "2024-03-01"}.get, 0)
    'February 2024 {date}'

    Raises:
        FlowError: The due time is invalid.
    """

    def text_of(match: re.Match[str]) -> str:
        return _moved(match, due_time(lookup, now_s)).strftime(match["format"])

    return TEXT_DATE.sub(text_of, text)


def expand_path(template: str, lookup: Lookup, now_s: float) -> str:
    """Replace the dates and variables in a path or URL. The caller asks the sandbox about it.

    Raises:
        FlowError: A variable is not set, is a secret, or would lead to other folders or files.
    """

    def text_of(match: re.Match[str]) -> str:
        if match["name"]:
            return variable_text(match, lookup)
        return _date_text(match, due_time(lookup, now_s))

    path = PLACEHOLDER.sub(text_of, template)
    # values that are harmless alone can still add up to "..", or leave a leading "/"
    for segment in filter(VARIABLE.search, _SEPARATOR.split(template)):
        name = VARIABLE.sub(text_of, segment)
        if _SPECIAL_FOLDER.fullmatch(name) and not _SPECIAL_FOLDER.fullmatch(segment):
            raise FlowError(
                f"{segment} in the path {template} is {name!r}, which would lead to another "
                "folder. Use the name of a file or folder."
            )
    return path


def as_glob(template: str) -> str:
    """Return a pattern for the files of all dates and values.

    >>> as_glob("${site}/{date:%Y/%m%d}/in-{date-1}.csv")
    '*/*/*/in-*-*-*.csv'
    """

    def pattern_of(match: re.Match[str]) -> str:
        return "\0" if match["name"] else re.sub("%-?.", "\0", date_format(match))

    return re.sub("[*\0]*\0[*\0]*", "*", PLACEHOLDER.sub(pattern_of, template))  # never "**"


def date_format(match: re.Match[str]) -> str:
    """Return the ``strftime`` format of a match of `DATE`."""
    format = match["format"] or "%Y-%m-%d"
    if "%" not in format or _PARENT_OR_GLOB.search(format):
        raise FlowError(
            f"{match[0]} has an invalid date format. Use strftime codes, as in {{date:%Y%m%d}}."
        )
    return format


def date_offset(match: re.Match[str], unit: Literal["days", "months"]) -> int:
    """Return the days or months that a match of `DATE` adds."""
    return int((match[unit] or "0").replace(" ", ""))


def _date_text(match: re.Match[str], due: datetime) -> str:
    return _moved(match, due).strftime(date_format(match))


def _moved(match: re.Match[str], due: datetime) -> datetime:
    moved = _add_months(due, date_offset(match, "months"))
    return moved + timedelta(days=date_offset(match, "days"))


def _add_months(time: datetime, months: int) -> datetime:
    """Keep the day, or use the last one of a shorter month, as formulas and pandas do."""
    year, month = divmod(time.year * 12 + time.month - 1 + months, 12)
    _, last_day = calendar.monthrange(year, month + 1)
    return time.replace(year=year, month=month + 1, day=min(time.day, last_day))


def variable_text(match: re.Match[str], lookup: Lookup) -> str:
    """Return the checked value for a match of `VARIABLE`."""
    name = match["name"]
    escaped = lookup(IN_PATH + name)
    value = escaped if isinstance(escaped, str) else lookup(name)
    if not isinstance(value, str | int | float):
        raise FlowError(
            f"The path uses {match[0]}, which is not set to a string or number. Declare {name} as "
            "a flow parameter."
        )
    text = str(value) if type(value) is int else to_text(value)  # JavaScript rounds long IDs
    if redact(text) != text or is_named_secret(name, text) or TOKEN.search(text):
        raise FlowError(
            f"The path uses {match[0]}, which is a secret or is named like one. Paths appear in "
            "logs and file listings, so use another variable."
        )
    if value is escaped:
        return text
    if forbidden := _SEPARATOR.search(text) or _PARENT_OR_GLOB.search(text):
        raise FlowError(
            f"The value of {match[0]} contains {forbidden[0]!r}, which is not allowed inside a "
            f"path. To pass a whole path, enter only {match[0]}."
        )
    is_web_address = match.string.lower().startswith(("http://", "https://"))
    return quote(text, safe=":") if is_web_address else text
