"""Defines the parameters of notebooks and flows, and converts values to their types. No I/O."""

import ast
import json
import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from keyword import iskeyword
from typing import Any

from vgd_kernel.model.errors import FlowError

TYPES: dict[str, type] = {
    "bool": bool, "int": int, "float": float, "str": str, "list": list, "dict": dict,
}  # fmt: skip
"""Kinds of parameters whose values are checked."""


_WORDS = {"True": True, "False": False, "None": None}
"""Strings that papermill parses as constants; the string "False" would be true."""


_SHORT_NUMBER = re.compile(r"-?(\d+\.|\.\d+)([eE][+-]?\d+)?")
"""Numbers that Python takes and JSON does not."""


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
            value = ast.literal_eval(ast.parse(text.strip(), mode="eval"))
            return json.loads(json.dumps(value, allow_nan=False))
    except ValueError, TypeError, SyntaxError, MemoryError, RecursionError:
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
        values[name] = typed(parameter, value)
    return values


def fits(parameter: Parameter, value: Any) -> bool:
    if value is None:
        return parameter.optional
    if isinstance(value, bool):
        return parameter.kind == "bool"
    if parameter.is_inferred and parameter.kind == "int" and isinstance(value, float):
        return True
    return isinstance(value, TYPES[parameter.kind])


def typed(parameter: Parameter, value: Any) -> Any:
    expected = TYPES.get(parameter.kind)
    if expected is None:
        return _WORDS.get(value, value) if isinstance(value, str) else value
    read = _read(expected, value) if isinstance(value, str) else value
    if expected is float and isinstance(read, int) and not isinstance(read, bool):
        return float(read) if float(read) == read else read  # a float would round an ID
    if expected is int and isinstance(read, float) and read.is_integer():
        return int(read)
    if fits(parameter, read):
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
