"""The errors of a job's target, and parameters that hold due times and objects. No I/O."""

import re
from collections.abc import Mapping
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import FlowError, error_type
from vgd_kernel.model.parameters import Parameter, ParameterError, fits, typed
from vgd_kernel.toolkit.security.redaction import redact

NOT_FOR_TIMES = ("bool", "list", "dict")
"""Kinds of parameters that cannot hold a due time."""

CONSTRUCTORS = {
    "date": '__import__("datetime").date.fromisoformat({!r})',
    "datetime": '__import__("datetime").datetime.fromisoformat({!r})',
    "Decimal": '__import__("decimal").Decimal({!r})',
    "Timestamp": '__import__("pandas").Timestamp({!r})',
}
"""They bind no names: a notebook's ``datetime`` may be the module or the class."""


class TargetError(FlowError):
    """A notebook or a flow that cannot be read or run.

    Attributes:
        step: The name of the node or the cell that failed, if that is known.
    """

    def __init__(self, text: str, *, step: str = "", original_type: str = "") -> None:
        super().__init__(text)
        self.step = step
        self.original_type = original_type


def failure_of(error: BaseException) -> dict[str, str]:
    """Return the keyword arguments with which a `TargetError` stands for an error elsewhere."""
    step = error.step if isinstance(error, TargetError) else ""
    return {"step": redact(step), "original_type": error_type(error)}


class NotebookError(TargetError):
    """A notebook that failed after it had started.

    Attributes:
        output: Its executed copy.
    """

    def __init__(self, text: str, *, output: Path, **failure: str) -> None:
        super().__init__(text, **failure)
        self.output = output


def type_warnings(
    known: Mapping[str, Parameter], arguments: Mapping[str, Any], due: str = ""
) -> list[str]:
    """Warn of values whose default has another type; ``due`` names the due time's parameter."""
    warnings = []
    for name, value in arguments.items():
        parameter = known.get(name)
        if parameter and parameter.is_inferred and not fits(parameter, typed(parameter, value)):
            warnings.append(
                f"The parameter {name!r} gets {value!r}, but its default {parameter.default!r} has "
                f"the type {parameter.kind}. The value is passed anyway. Check it for typos."
            )
        is_rounded = isinstance(value, float) and abs(value) >= 2**53
        if is_rounded and parameter and parameter.kind != "float":
            warnings.append(
                f"The parameter {name!r} gets the float {value:.0f}, whose last digits may have "
                "been rounded. Pass long IDs as strings."
            )
        kind = parameter.object_type if parameter and name != due and value is not None else ""
        if parameter and kind and not object_source(parameter, value):
            advice = "Check its format" if parameter.is_converted else f"Declare `{name}: {kind}`"
            warnings.append(
                f"The parameter {name!r} gets a {type(value).__name__}, not a {kind}. {advice}."
            )
    return warnings


def object_source(parameter: Parameter, value: Any) -> str:
    """Return Python code for a value as its declared ``object_type``; else an empty string."""
    if not parameter.is_converted:
        return ""
    parsers: dict[str, Any] = {"date": date.fromisoformat, "Decimal": Decimal}
    try:
        parsers.get(parameter.object_type, datetime.fromisoformat)(str(value))
    except ValueError, ArithmeticError:
        return ""
    return CONSTRUCTORS[parameter.object_type].format(str(value))


def due_value(parameter: Parameter | None, due_time: str) -> Any:
    """Return a due time as the JSON value of a parameter.

    A default that is a date (``"2026-01-31"``, ``"20260131"``, ``20260131``) sets the format. Other
    numbers get seconds since the epoch, and anything else gets the ISO text.

    >>> due = "2026-03-29T00:30:00+01:00"
    >>> [due_value(Parameter("day", each, type(each).__name__), due)
    ...  for each in ("unset", "2020-01-31", 20200131, 0)]
    ['2026-03-29T00:30:00+01:00', '2026-03-29', 20260329, 1774740600]

    A due time is ISO 8601 text with the UTC offset of the job's zone:
    ``2026-03-29T06:00:00+02:00``.

    Raises:
        ParameterError: The type of the parameter cannot hold a time.
    """
    format = due_format(parameter)
    if parameter is None or format == "iso":
        return due_time
    moment = datetime.fromisoformat(due_time)
    if format == "epoch":
        return moment.timestamp() if parameter.kind == "float" else int(moment.timestamp())
    text = moment.strftime(format)
    return int(text) if parameter.kind in ("int", "float") else text


def due_format(parameter: Parameter | None) -> str:
    """Return ``iso``, ``epoch`` or the ``strftime`` format in which a parameter gets a due time.

    Raises:
        ParameterError: The type of the parameter cannot hold a time.
    """
    if parameter is None:
        return "iso"
    if parameter.kind in NOT_FOR_TIMES:
        raise ParameterError(
            f"The parameter {parameter.name!r} is a {parameter.kind} and cannot hold the due "
            "time. Choose a string, number, date or datetime parameter.",
            name=parameter.name,
        )
    if parameter.time_type:
        return "%Y-%m-%d" if parameter.time_type == "date" else "iso"
    if pattern := parameter.time_format or date_format(parameter.default):
        return pattern
    return "epoch" if parameter.kind in ("int", "float") else "iso"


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
    except ValueError, TypeError:
        raise ParameterError(
            f"The parameter {parameter.name!r} must be a {parameter.time_type}, but got "
            f"{value!r}. Use the format 2026-01-31 or 2026-01-31T06:00.",
            name=parameter.name,
        ) from None
    text = (moment.date() if parameter.time_type == "date" else moment).isoformat()
    return CONSTRUCTORS[parameter.time_type].format(text)
