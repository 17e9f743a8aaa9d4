"""Defines the parameters of notebooks and flows, and converts values to their types. No I/O."""

import ast
import json
import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from keyword import iskeyword
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import FlowError, error_type
from vgd_kernel.toolkit.python.syntax import parse_python
from vgd_kernel.toolkit.security.redaction import redact

TYPES: dict[str, type] = {
    "bool": bool, "int": int, "float": float, "str": str, "list": list, "dict": dict,
}  # fmt: skip
"""Kinds of parameters whose values are checked."""


_WORDS = {"True": True, "False": False, "None": None}
"""Strings that papermill parses as constants; the string "False" would be true."""

_SHORT_NUMBER = re.compile(r"-?(\d+\.|\.\d+)([eE][+-]?\d+)?")
"""Numbers that Python takes and JSON does not."""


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


class ParameterError(FlowError):
    """A value that a parameter cannot take.

    Attributes:
        name: Name of the parameter.
    """

    def __init__(self, text: str, *, name: str) -> None:
        super().__init__(text)
        self.name = name


@dataclass(frozen=True, slots=True)
class Parameter:
    """One parameter.

    Attributes:
        default: Its value when none is given, None when that is not a plain value.
        kind: ``bool``, ``int``, ``float``, ``str``, ``list``, ``dict``, or empty: anything.
        help: What it is for; may be empty.
        optional: Whether it may be None: it has no annotation, or one that says so.
        time_type: ``date``, ``datetime`` or ``Timestamp`` when it is such an object, else empty.
        time_format: The ``strftime`` format in which its default is computed; may be empty.
        is_inferred: ``kind`` is only the type of the default, so other values are accepted too.
        object_type: Its ``time_type``, or ``Decimal``: a type that JSON lacks.
        is_converted: An annotation declares that type, and the default is not text or a number.
    """

    name: str
    default: Any
    kind: str
    help: str = ""
    optional: bool = False
    time_type: str = ""
    time_format: str = ""
    is_inferred: bool = False
    object_type: str = ""
    is_converted: bool = False


def read_text(text: str) -> Any:
    """Parse a string of unknown type as a Python constant or JSON, or return it unchanged.

    >>> [read_text(text) for text in ("False", "None", "null", "1.5", ".5", "[1, None]", "007")]
    [False, None, None, 1.5, 0.5, [1, None], '007']
    """
    if text in _WORDS:
        return _WORDS[text]
    if _SHORT_NUMBER.fullmatch(text):
        return float(text)
    try:
        return json.loads(text, parse_constant=_refuse_constant)
    except ValueError:
        return _literal(text)


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not valid JSON")


def _literal(text: str) -> Any:
    """Parse a Python list or dict literal; return any other string unchanged."""
    try:
        if text.strip()[:1] in ("[", "{"):
            value = ast.literal_eval(parse_python(text.strip(), mode="eval"))
            return json.loads(json.dumps(value, allow_nan=False))
    except (ValueError, TypeError, SyntaxError, MemoryError, RecursionError):
        pass  # no such thing: a text
    return text


def in_types(
    known: Mapping[str, Parameter], arguments: Mapping[str, Any], *, of: str, more: bool = False
) -> dict[str, Any]:
    """Convert values to the types of their parameters; strings from forms are parsed.

    ``of`` names the target in errors: ``the flow a.flow.json``. ``more`` accepts unknown names.

    Raises:
        ParameterError: No such parameter, or a value of another type than the declared one.
    """
    values: dict[str, Any] = {}
    for name, value in arguments.items():
        parameter = known.get(name)
        if parameter is None and more:
            parameter = Parameter(name, None, "")
            if not name.isidentifier() or iskeyword(name):
                raise ParameterError(
                    f"Cannot pass a parameter named {name!r} to {of}. Use a valid Python "
                    "identifier, such as site or day_1.",
                    name=name,
                )
        if parameter is None:
            names = ", ".join(known) or "none"
            raise ParameterError(
                f"{of} has no parameter {name!r}. Available parameters: {names}. Correct the "
                "name, or add it under Environment in Tab properties (right-click a tab), or call "
                f'flow["tab"].configure(parameters={{{name!r}: ""}}).',
                name=name,
            )
        values[name] = _typed(parameter, value)
    return values


def type_warnings(
    known: Mapping[str, Parameter], arguments: Mapping[str, Any], due: str = ""
) -> list[str]:
    """Warn of values whose default has another type; ``due`` names the due time's parameter."""
    warnings = []
    for name, value in arguments.items():
        parameter = known.get(name)
        if parameter and parameter.is_inferred and not _fits(parameter, _typed(parameter, value)):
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
    except (ValueError, ArithmeticError):
        return ""
    return CONSTRUCTORS[parameter.object_type].format(str(value))


def _fits(parameter: Parameter, value: Any) -> bool:
    if value is None:
        return parameter.optional
    if isinstance(value, bool):
        return parameter.kind == "bool"
    if parameter.is_inferred and parameter.kind == "int" and isinstance(value, float):
        return True
    return isinstance(value, TYPES[parameter.kind])


def _typed(parameter: Parameter, value: Any) -> Any:
    expected = TYPES.get(parameter.kind)
    if expected is None:
        return _WORDS.get(value, value) if isinstance(value, str) else value
    read = _read(expected, value) if isinstance(value, str) else value
    if expected is float and isinstance(read, int) and not isinstance(read, bool):
        return float(read) if float(read) == read else read  # a float would round an ID
    if expected is int and isinstance(read, float) and read.is_integer():
        return int(read)
    if _fits(parameter, read):
        return read
    if parameter.is_inferred:
        return value if isinstance(read, str) else read
    raise ParameterError(
        f"Invalid value {value!r} for the parameter {parameter.name!r}: expected "
        f"{parameter.kind}, like its default {parameter.default!r}. Correct the value, or change "
        "the parameter's declared type.",
        name=parameter.name,
    )


def _read(expected: type, text: str) -> Any:
    """Parse a string as a type, or return it unchanged."""
    if expected is str:
        return text
    try:  # as papermill: 007 is a number where one is expected
        number = expected(text) if expected in (int, float) else math.nan
    except ValueError:
        number = math.nan
    if math.isfinite(number):
        return int(text) if text.strip().lstrip("+").isdecimal() else number
    return read_text(text.strip().capitalize() if expected is bool else text)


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
    except (ValueError, TypeError):
        raise ParameterError(
            f"The parameter {parameter.name!r} must be a {parameter.time_type}, but got "
            f"{value!r}. Use the format 2026-01-31 or 2026-01-31T06:00.",
            name=parameter.name,
        ) from None
    text = (moment.date() if parameter.time_type == "date" else moment).isoformat()
    return CONSTRUCTORS[parameter.time_type].format(text)
