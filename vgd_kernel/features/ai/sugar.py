"""Lets the methods of model nodes take dictionaries and Python types."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.builder.parameters import ClassCode, Fields, Parameter, Sugar, rows_of
from vgd_kernel.toolkit.builder.symbols import as_list
from vgd_kernel.toolkit.llm.class_validators import ANSWER_CLASS, classes_in, validator_names
from vgd_kernel.toolkit.llm.python_types import choices_of, schema_of


def json_text(value: Any) -> Any:
    """Return a mapping as JSON; other values as they are."""
    return json.dumps(dict(value)) if isinstance(value, Mapping) else value


_OPTIONS = Parameter(
    "options",
    "Mapping[str, Any] | str",
    ("options",),
    lambda value: {"options": json_text(value)},
    lambda entry: entry["options"],
    'Further request fields, such as {"top_p": 0.9}.',
)
_HEADERS = Parameter(
    "headers",
    "Mapping[str, str] | str",
    (),
    lambda value: {"credentials": {"headers": json_text(value)}},
    lambda entry: entry["credentials"]["headers"],
    "HTTP headers for each request. They are a secret, saved outside the flow file.",
)


def _property_rows() -> tuple[str, Callable[[Any], Any], Callable[[Any], Any]]:
    from vgd_kernel.toolkit.llm.schemas import Property

    return rows_of(Property)


def _category_rows() -> tuple[str, Callable[[Any], Any], Callable[[Any], Any]]:
    from vgd_kernel.features.ai.nodes.classify import Category

    return rows_of(Category)


def _write_properties(value: Any) -> Fields:
    if isinstance(value, type):
        return {"json_schema": json.dumps(schema_of(value), indent=2, ensure_ascii=False)}
    _, write, _ = _property_rows()
    return {"properties": write([_with_choice_type(row) for row in as_list(value)])}


def _with_choice_type(row: Any) -> Any:
    """Spell out a row whose type is a ``Literal`` or an ``Enum``."""
    if (
        isinstance(row, Mapping)
        and not isinstance(kind := row.get("type"), list)
        and choices_of(kind)
    ):
        return {**row, "type": "choice", "choices": kind}
    return row


def _read_properties(entry: Fields) -> Any:
    _, _, read = _property_rows()
    return read(entry["properties"])


def _carry_validators(arguments: Fields, code_of: ClassCode) -> Fields:
    """Add the code of a class that has validators, or of any class for ``validate=True``."""
    kind, validate = arguments.get("properties"), arguments.get("validate")
    if not isinstance(kind, type) or validate not in (True, None):
        return {}
    try:
        schema_of(kind)
    except ValueError:
        return {}  # writing the properties reports it
    if not validate and not validator_names(kind):
        return {"validate": False}  # configure() must not keep those of an earlier class
    try:
        code = code_of(classes_in(kind))
    except FlowError as error:
        raise FlowError(
            f"The flow cannot store the validators of {kind.__name__}. {error} To use only the "
            "class's JSON Schema, pass validate=False."
        ) from error
    return {"validate": f"{code}\n\n\n{ANSWER_CLASS} = {kind.__name__}\n"}


def _write_validate(value: Any) -> Fields:
    if value is False or isinstance(value, str):
        return {"code": value or ""}
    raise ValueError(
        "It takes True together with a class, as in structured_output(Invoice, validate=True)."
    )


def _write_categories(value: Any) -> Fields:
    _, write, _ = _category_rows()
    if not isinstance(value, list | tuple):  # its items may have descriptions
        value = choices_of(value) or value
    return {"categories": write(value)}


def _read_categories(entry: Fields) -> Any:
    _, _, read = _category_rows()
    return read(entry["categories"])


_PROPERTIES = Parameter(
    "properties",
    "str | Sequence[str | PropertyRow] | type",
    ("properties",),
    _write_properties,
    _read_properties,
    "The properties, or a Pydantic model, a dataclass or a TypedDict.",
)
_VALIDATE = Parameter(
    "validate",
    "bool | str",
    ("code",),
    _write_validate,
    lambda entry: entry["code"] or None,
    "A class's validators run on each answer, and the flow stores their code. If False, only its "
    "JSON Schema applies. True also runs a class without validators. A string is such code.",
)
_CATEGORIES = Parameter(
    "categories",
    "str | Sequence[str | CategoryRow] | Mapping[str, str] | Any",
    ("categories",),
    _write_categories,
    _read_categories,
    "A list, a Literal, an Enum, or a dictionary of names and descriptions.",
)


SUGAR = {
    "chat model": Sugar(parameters=(_OPTIONS, _HEADERS)),
    "classify": Sugar(parameters=(_CATEGORIES,)),
    "structured output": Sugar(
        parameters=(_PROPERTIES, _VALIDATE), hidden=("code",), carry_classes=_carry_validators
    ),
}
