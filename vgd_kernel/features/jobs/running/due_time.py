"""Converts a run's due time to the value of a parameter. Pure.

A due time is ISO 8601 text with the UTC offset of the job's zone: ``2026-03-29T06:00:00+02:00``.
"""

import re
from datetime import date, datetime
from typing import Any

from vgd_kernel.features.jobs.running.parameters import Parameter, ParameterError

NOT_FOR_TIMES = ("bool", "list", "dict")
"""Kinds of parameters that cannot hold a due time."""

_CONSTRUCTORS = {
    "date": '__import__("datetime").date.fromisoformat({!r})',
    "datetime": '__import__("datetime").datetime.fromisoformat({!r})',
    "Timestamp": '__import__("pandas").Timestamp({!r})',
}
"""They bind no names: a notebook's ``datetime`` may be the module or the class."""


def due_value(parameter: Parameter | None, due_time: str) -> Any:
    """Return a due time as the JSON value of a parameter.

    A default that is a date (``"2026-01-31"``, ``"20260131"``, ``20260131``) sets the format. Other
    numbers get seconds since the epoch, and anything else gets the ISO text.

    >>> due = "2026-03-29T00:30:00+01:00"
    >>> [due_value(Parameter("day", each, type(each).__name__), due)
    ...  for each in ("unset", "2020-01-31", 20200131, 0)]
    ['2026-03-29T00:30:00+01:00', '2026-03-29', 20260329, 1774740600]

    Raises:
        ParameterError: The type of the parameter cannot hold a time.
    """
    if parameter is None:
        return due_time
    if parameter.kind in NOT_FOR_TIMES:
        raise ParameterError(
            f"The parameter {parameter.name!r} is a {parameter.kind} and cannot hold the due "
            "time. Choose a string, number, date or datetime parameter.",
            name=parameter.name,
        )
    moment, is_number = datetime.fromisoformat(due_time), parameter.kind in ("int", "float")
    if parameter.time_type:
        return moment.date().isoformat() if parameter.time_type == "date" else due_time
    if pattern := parameter.time_format or date_format(parameter.default):
        return int(moment.strftime(pattern)) if is_number else moment.strftime(pattern)
    if is_number:
        return moment.timestamp() if parameter.kind == "float" else int(moment.timestamp())
    return due_time


def date_format(value: Any) -> str:
    """Return the ``strftime`` format of a value that is a date without a time, else ``""``."""
    text = str(value).removesuffix(".0")
    if not re.fullmatch(r"\d{4}-\d\d-\d\d|\d{8}", text):
        return ""
    try:
        date.fromisoformat(text)
    except ValueError:
        return ""
    return "%Y-%m-%d" if "-" in text else "%Y%m%d"


def due_source(parameter: Parameter, value: Any) -> str:
    """Return Python code that builds the object for a parameter with a ``time_type``.

    Raises:
        ParameterError: The value is not an ISO date or time.
    """
    try:
        moment = datetime.fromisoformat(value)
    except (ValueError, TypeError):
        raise ParameterError(
            f"The parameter {parameter.name!r} must be a {parameter.time_type}, but got "
            f"{value!r}. Use the format 2026-01-31 or 2026-01-31T06:00.",
            name=parameter.name,
        ) from None
    text = (moment.date() if parameter.time_type == "date" else moment).isoformat()
    return _CONSTRUCTORS[parameter.time_type].format(text)
